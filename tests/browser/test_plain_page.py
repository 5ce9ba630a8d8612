"""Tests widgets in a page without JupyterLab's CSS variables or a kernel.

Several tests use a hand-written update for a protocol that has no terms, leaders, logs or timers.
"""

import json
import re

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, run
from groupkit.pictures.page import html_page
from groupkit.pictures.page.json_data import run_facts
from groupkit.sim.recorder import Recorder
from groupkit_widgets import Dashboard, Replay
from groupkit_widgets.saved import PICTURE
from tests.page import modules

pytestmark = pytest.mark.browser

PEERS = ["boss", "x", "y"]
FACTS = run_facts(Recorder(float, {"peers": PEERS}), PEERS)
PROTOCOL = {"has": [], "records": ["state", "fault"], "messages": [], "timeouts": None, "menu": FACTS["menu"]}
# A full update for a cluster in which boss has sent a message to x, and y is down.
FULL = {
    "k": "full", "n": 1, "t": 1.0, "pace": 1, "paused": True, "ended": "", "faults": None, "script": [],
    "meta": {**FACTS, **PROTOCOL, "latency": [0.1, 0.1], "latencies": {}, "places": []},
    "base": {"boss": {}, "x": {"role": None, "term": None, "committed": None}, "y": {"role": "down"}},
    "rows": [[0.5, "fault", "y", "kill"]], "wires": [], "since": 0, "oldest": 0, "mail": 0, "late": [], "fates": [],
    "msgs": [[7, 0.95, 1.05, "boss", "x", "can_commit", None, None, 0, "value=3"]],
    "says": [[0.5, "fault", ["y"], "y was killed", None]],
}  # fmt: skip
LIVE = """async ([source, parts, full]) => {
  const module = await import(URL.createObjectURL(new Blob([source], { type: "text/javascript" })));
  const listeners = [];
  const traits = { _uid: "1", _parts: parts, _show: ["spacetime", "timeline", "logs", "feed"] };
  const model = { get: (name) => traits[name], send() {},
    on: (name, callback) => { if (name === "msg:custom") listeners.push(callback); } };
  await module.default.render({ model, el: document.body });
  for (const receive of listeners) receive(full);
}"""
# Returns the theme's colours that a canvas rejects as invalid.
REFUSED = """async (source) => {
  const theme = (await import(`${source}/base/drawing.js`)).themeOf(document.querySelector(".gk"));
  const context = document.createElement("canvas").getContext("2d");
  return Object.values(theme).flat().filter((colour) => {
    if (!/^#|\\(/.test(colour)) return false;
    return ["#123456", "#654321"].some((before) => {
      context.fillStyle = before;
      context.fillStyle = colour;
      return context.fillStyle === before;
    });
  });
}"""
REPLAY = (
    """async ([source, data]) => { (await import(`${source}/replay/replay.js`)).startReplay(document.body, data); }"""
)
COUNT_FRAMES = """() => {
  const request = requestAnimationFrame;
  window.requested = 0;
  window.requestAnimationFrame = (callback) => ((window.requested += 1), request(callback));
}"""
VISIBLE = """() => ["ring", "spacetime", "sentences", "timeline", "leadership", "logs"]
  .filter((name) => document.querySelector(`.gk-${name}`)?.checkVisibility())"""
TEXTS = """() => [document.body.innerText, ...[...document.querySelectorAll("[aria-label], [title]")]
  .filter((e) => e.checkVisibility()).flatMap((e) => [e.ariaLabel, e.title])].join("\\n")"""


@pytest.fixture
def page(page):
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on("console", lambda message: errors.append(message.text))
    page.set_content("<!DOCTYPE html><html><body></body></html>")
    yield page
    assert not errors


def check_texts(page):
    text = page.evaluate(TEXTS)
    for word in ("term", "undefined", "null", "NaN", "leader", "follower", "election", "♛"):
        assert word not in text.replace("elections and votes", ""), word


def show_dashboard(page):
    page.add_style_tag(content=str(Dashboard._css))
    page.evaluate(LIVE, [str(Dashboard._esm), list(Dashboard.parts), FULL])
    page.locator(".gk[data-state=paused]").wait_for()


def test_theme_colours_are_valid_without_the_css_variables_of_jupyterlab(page):
    show_dashboard(page)
    assert page.evaluate(REFUSED, modules(page)) == []


@pytest.mark.parametrize("text, theme", [("#222", "light"), ("#ddd", "dark"), ("color(display-p3 0.1 0 0)", "light")])
def test_dashboard_infers_the_light_or_dark_theme_from_the_text_colour_of_the_page(page, text, theme):
    """The text colour is the only sign of the theme that all front ends have in common."""
    page.add_style_tag(content=f"body {{ color: {text}; }}")
    show_dashboard(page)
    assert page.locator(".gk").get_attribute("data-theme") == theme


def test_dashboard_of_a_protocol_other_than_raft_uses_no_raft_terminology(page):
    show_dashboard(page)
    assert page.evaluate(VISIBLE) == ["ring", "spacetime", "sentences", "timeline"]
    ring, messages, feed = [page.locator(f".gk-{name}").bounding_box() for name in ("ring", "spacetime", "sentences")]
    assert messages["x"] == feed["x"] > ring["x"] + ring["width"]
    page.locator("[data-do=more]").click()
    page.get_by_role("menuitemcheckbox", name="Legend").click()
    page.locator(".gk-legend li").first.wait_for()
    check_texts(page)
    assert page.locator("[data-peer=boss]").get_attribute("aria-label").startswith("boss: up. ")
    assert page.locator("[data-peer=y]").get_attribute("aria-label").startswith("y: down. ")
    page.locator("[data-peer=x]").press("m")
    assert page.locator(".gk-menu button").all_inner_texts() == [
        "Kill", "Freeze", "Isolate", "Select for partition", "Other actions…",
    ]  # fmt: skip
    page.get_by_text("Other actions…").click()
    assert page.locator(".gk-menu button").all_inner_texts() == [
        "Slow clock (half speed)", "Slow disk (1 s per write)", "Unsynced disk (syncs 30 s late)",
    ]  # fmt: skip
    page.keyboard.press("Escape")
    page.locator("[data-message='7']").press("Enter")
    assert page.locator(".gk-menu-title").inner_text().startswith("can commit from boss to x (message 7)\n")
    assert "Drop it" in page.locator(".gk-menu button").all_inner_texts()
    check_texts(page)


def without_raft(timeline):
    """The run as if its protocol had only messages."""
    data = json.loads(html_page.data(timeline))
    data["rows"] = [row for row in data["rows"] if row[1] in ("fault", "wires")]
    data["msgs"] = [[*message[:5], "ping", None, None, 0, ""] for message in data["msgs"]]
    data["says"], data["line"], data["base"] = [], "3 peers", {name: {} for name in PEERS}
    data["meta"].update(config={}, voters=[], **PROTOCOL)
    return data


def test_replay_of_a_protocol_other_than_raft_shows_no_raft_panels_or_roles(page):
    async def main():
        async with Cluster(PEERS) as cluster:
            await cluster.clock.advance(3.0)
            return cluster.timeline

    page.add_style_tag(content=str(Replay._css))
    page.evaluate(REPLAY, [modules(page), without_raft(run(main, seed=1))])
    page.locator(".gk-replay[data-state=paused]").wait_for()
    page.locator("[data-do=step]").click()
    page.locator("[data-do=end]").click()
    page.locator(".gk-replay[data-state=ended]").wait_for()
    assert page.evaluate(VISIBLE) == ["ring", "spacetime", "sentences", "timeline"]
    assert page.locator("[data-peer=x]").get_attribute("aria-label") == "x: up"


def crossing(page):
    """Where the links a – c and b – d of four peers cross."""
    a, b = [page.locator(f"[data-peer={name}]").bounding_box() for name in "ab"]
    return a["x"] + a["width"] / 2, b["y"] + b["height"] / 2


def four_peers():
    async def main():
        async with Cluster(4) as cluster:
            await cluster.clock.advance(0.5)
            return json.loads(html_page.data(cluster.timeline))

    return run(main, seed=1)


def test_hovering_where_links_cross_in_a_replay_names_one_of_the_links(page):
    page.add_style_tag(content=str(Replay._css))
    page.evaluate(REPLAY, [modules(page), four_peers()])
    page.mouse.move(*crossing(page))
    expect(page.locator(".gk-hint")).to_have_text(re.compile("link (a – c|b – d)"))


def test_clicking_where_links_cross_in_the_past_opens_the_menu_of_one_link(page):
    page.add_style_tag(content=str(Dashboard._css))
    page.evaluate(LIVE, [str(Dashboard._esm), list(Dashboard.parts), {**FULL, **four_peers()}])
    page.locator(".gk-timeline").click(position={"x": 125, "y": 5})
    page.locator(".gk[data-state=past]").wait_for()
    page.mouse.click(*crossing(page))
    expect(page.locator(".gk-menu-title")).to_have_text(re.compile("link (a – c|b – d)"))


def test_peer_menu_size_does_not_depend_on_its_position(page):
    """The menu is positioned by its size. If it grew after being moved, its last item would be cut off."""
    page.add_style_tag(content=str(Dashboard._css))
    page.evaluate(LIVE, [str(Dashboard._esm), list(Dashboard.parts), {**FULL, **four_peers()}])
    page.locator("[data-peer=b]").click(button="right")
    size = "(menu, left) => { menu.style.left = left; return [menu.offsetWidth, menu.offsetHeight]; }"
    menu = page.locator(".gk-menu")
    assert menu.evaluate(size, "0") == menu.evaluate(size, "95%")


def test_an_exported_notebook_does_not_ask_to_run_a_cell(page):
    picture = PICTURE.format(uid="1", alt="", svg="")
    page.set_content(f'<body class="jp-Notebook"><div class="jp-OutputArea">{picture}</div></body>')
    expect(page.locator(".gk-run")).to_be_hidden()
    page.evaluate("document.body.className = 'jp-NotebookPanel'")
    expect(page.locator(".gk-run")).to_be_visible()


@pytest.mark.further
@pytest.mark.parametrize(
    ("classes", "content", "advice"),
    [
        ("", "Loading widget...", ".gk-wait"),
        ("", "<div></div>", ".gk-wait"),  # a view whose module is loading
        ("jupyter-widgets", "<div></div>", ".gk-wait"),  # the same, after ipywidgets had missed its model
        ("jupyter-widgets", "Error displaying widget: model not found", ".gk-run"),
        ("", '<div class="jupyter-widgets-disconnected"></div>', ".gk-run"),
    ],
)
def test_static_image_advises_running_all_cells_only_if_its_widget_has_no_kernel(page, classes, content, advice):
    widget = f'<div class="jp-OutputArea-output lm-Panel {classes}">{content}</div>'
    picture = PICTURE.format(uid="1", alt="", svg="")
    page.set_content(f'<body class="jp-NotebookPanel"><div class="jp-OutputArea">{widget}{picture}</div></body>')
    page.evaluate("document.getAnimations().forEach((animation) => animation.finish())")
    assert page.locator("p:visible").count() == 1 and page.locator(advice).is_visible()


def test_static_image_advises_running_the_cells_in_jupyterlite_and_vs_code(page):
    def text_of(html):
        page.set_content(html)
        page.evaluate("document.getAnimations().forEach((animation) => animation.finish())")
        return page.locator("body").inner_text()

    picture = PICTURE.format(uid="1", alt="", svg="")
    loading = '<div class="jp-OutputArea-output lm-Panel">Loading widget...</div>'
    notebook = f'<body class="jp-NotebookPanel"><div class="jp-OutputArea">{loading}{picture}</div></body>'
    text = text_of(f'<script data-jupyter-lite-root="."></script>{notebook}')
    assert "Run All Above" in text and "waits for the kernel" not in text

    error = '<div><div class="no-renderer-error">No renderer</div></div>'
    outputs = "".join(f'<div class="output_container">{output}</div>' for output in (error, picture, error))
    text = text_of(f'<div class="cell_container">{outputs}</div>')
    assert text.count("No renderer") == 1, "the error of another library's widget stays"
    assert "run this cell" in text and "Run All Above" not in text


def test_paused_dashboard_requests_no_animation_frames_until_something_changes(page):
    page.clock.install()
    page.add_style_tag(content=str(Dashboard._css))
    page.evaluate(LIVE, [str(Dashboard._esm), list(Dashboard.parts), FULL])
    page.locator(".gk[data-state=paused]").wait_for()
    page.clock.run_for(3000)
    page.evaluate(COUNT_FRAMES)
    page.clock.run_for(5000)
    assert page.evaluate("requested") == 0

    page.get_by_role("tab", name="What happened").click()
    expect(page.locator(".gk")).to_have_attribute("data-open", "feed")
    assert page.evaluate("requested") > 0
