"""Operates a dashboard and a saved page with seeded random clicks and keys (monkey testing).

Each dashboard control must send the kernel only the request that its label promises. The expected requests are listed
in ``ALWAYS`` and ``IN_THE_PRESENT``. The ``notebook`` fixture checks the console for errors.
"""

import random
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from groupkit import Cluster, Counter, run
from tests.browser.sent_actions import ANSWERED, DRAWN, LISTEN, actions_sent
from tests.seeds import seeds

pytestmark = pytest.mark.browser

BUILD = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(5, machine=Counter, seed={seed})
cluster.client(every=0.7)
await cluster.clock.advance(6)
cluster.clock.pace = 50
await cluster[await cluster.when().leader_elected()].group.leave()
await cluster.clock.advance(6)
cluster.clock.pause()
cluster.clock.pace = 1
Dashboard(cluster)
"""
# The label is read at the moment of the click, since the run goes on.
CLICK = """(root, [luck, used]) => {
  const labelOf = (button) => button.ariaLabel ?? button.textContent;
  const kindOf = (button) => button.dataset.do ?? (button.ariaLabel ? button.className : labelOf(button));
  const usable = [...(root.querySelector(".gk-menu") ?? root).querySelectorAll("button:enabled")]
    .filter((button) => button.checkVisibility({ visibilityProperty: true }) && labelOf(button) !== "Full screen");
  const unused = usable.filter((button) => !used.includes(kindOf(button)));
  const buttons = unused.length ? unused : usable;
  const button = buttons[Math.floor(luck * buttons.length)];
  const found = [kindOf(button), labelOf(button)];
  button.click();
  return found;
}"""
# Maps a label to a pattern for its request's values, joined by spaces. Other labels must send no request.
ALWAYS = {
    r"Try another future|Without this.*": "fork .*",
    "Watch": "explain start .*",
    "Back to the original": "original",
    "Back to the fork": "kept_fork",
    "Close the fork": "close_fork",
}
IN_THE_PRESENT = {
    "Play": "resume",
    "Pause": "pause",
    "Auto-pause": "autopause (True|False)",
    r"Run .* s": "run",
    "Step": "step",
    "Next change": "next_change",
    "Slow motion": "slow_motion (True|False)",
    "Write": "write None",
    "Write a command here": "write .",
    "Strong read": "read . strong",
    "Weak read": "read . weak",
    "Send": "send .*",
    "Heal all links": "verb heal",
    "Recover": "recover",
    "Keep writing": "keep_writing .*",
    r"(.): .*Enter (kill|restart)s it.*": r"verb \2 \1",
    r"link between (.) and (.): .*Enter (cut|heal)s it.*": r"verb \3 \1 \2",
    r"Cut only from (.) to (.)": r"(verb heal \1 \2\n)?verb cut \1 \2 True",
    r"(Kill|Restart|Freeze|Thaw|Isolate)": r"verb \1 .",
    r"(Cut|Heal)": r"verb \1 . .",
    "Restart with an empty disk": "verb restart . True",
    r"Split off .*": "verb partition .*",
    "High latency.*": "tune . . latency .*",
    "Packet loss.*": "tune . . loss 0.5 .*",
    "Same settings.*": "tune . . plain .*",
    "Remove from voters": "members remove_voter .",
    "Add to voters": "members add_voter .",
    "Transfer leadership.*": "members transfer_leadership .",
    "Add a peer": "add_peer None",
    r"(Drop|Delay) it.*": r"verb \1_message .*",
    r"Send .*": "verb duplicate_message .*",
    "Random faults": "verb (end_)?random_faults.*",
    "(Align|Spread)": r"verb \1_timers",
    "as built": "verb set_latency None",
    r"[A-Z].* disk.*": r"verb [a-z]+_disk .*",
    r"[A-Z].* clock.*": "verb drift .*",
    "Expire election timer": "verb timeout_now .",
}
ACTING_KEYS = {" ": "pause|resume|run", ".": "step", "n": "next_change"}
ARROWS = ["ArrowLeft", "ArrowRight", "ArrowUp", "ArrowDown"]
KEYS = [*ACTING_KEYS, *ARROWS, "PageUp", "PageDown", "Home", "End", "+", "-", "m", "Enter"]


def wait_for_card(root):
    """Waits until the kernel has sent the card, if one has been opened."""
    root.page.evaluate(DRAWN)
    if root.get_attribute("data-card") == "true":
        root.page.evaluate(ANSWERED)


def any_of(rng, root, css):
    return rng.choice(root.locator(f"{css} >> visible=true").all())


def act(rng, root, used):
    """Perform a random action. Return its description and a pattern for the requests that it must send."""
    page, is_past = root.page, root.locator(".gk-controls[data-shows=past]").count()
    is_earlier_step = root.locator(".gk-badge", has_text="earlier step").count()  # From there, Play runs the clock.
    kind = rng.choice(["click"] * 4 + ["key", "key", "menu", "menu", "more", "drag", "field", "select", "time"])
    if kind == "click" or root.locator(".gk-menu").count():
        button, label = root.evaluate(CLICK, [rng.random(), used])
        used.append(button)
        if button == "pause" and is_earlier_step:
            return label, "resume|run"
        for pattern, request in (ALWAYS if is_past else ALWAYS | IN_THE_PRESENT).items():
            if match := re.fullmatch(pattern, label):
                return label, match.expand(request)
        return label, ""
    if kind == "key":
        key, can_watch = rng.choice(KEYS), root.locator("[data-do=watch-card]").is_visible()
        any_of(rng, root, ".gk-ring, .gk-panels [tabindex='0']").press(key)
        if key == " " and can_watch:
            return key, ALWAYS["Watch"]
        if key == " " and is_earlier_step:
            return key, "resume|run"
        return key, "" if is_past else ACTING_KEYS.get(key, "")
    if kind == "menu":
        any_of(rng, root, rng.choice([".gk-peer", ".gk-peer", ".gk-bond"])).press("m")
    elif kind == "more":
        root.locator("[data-do=more]").click()
    elif kind == "drag":
        start, end = (peer.bounding_box() for peer in rng.sample(root.locator(".gk-peer").all(), 2))
        page.mouse.move(start["x"] + start["width"] / 2, start["y"] + start["height"] / 2)
        page.mouse.down()
        page.mouse.move((start["x"] + end["x"] + end["width"]) / 2, (start["y"] + end["y"] + end["height"]) / 2)
        page.mouse.up()
    elif kind == "field" and root.locator(".gk-drawer").is_visible():
        field = any_of(rng, root, "[data-do=latency-low], [data-do=latency-high]")
        text = rng.choice(["", "-1", f"{rng.uniform(5, 50):.3f}"])
        field.fill(text)
        field.press("Tab")
        return f"latency {text!r}", "" if text in ("", "-1") else "verb set_latency .*"
    elif kind == "select" and root.locator("select:visible").count():
        select = any_of(rng, root, "select")
        select.select_option(index=rng.randrange(select.locator("option").count()))
        return kind, "pace .*" if select.get_attribute("data-do") == "pace" else ""
    elif kind == "time" and is_past:
        root.locator(".gk-ring").press("Escape")
    elif kind == "time":
        if not root.locator("div.gk-chart").is_visible():
            root.locator("[data-panel=timeline]").click()
        root.locator("div.gk-chart").click(position={"x": rng.uniform(90, 280), "y": 8})
    return kind, ""


@pytest.mark.slow
@pytest.mark.parametrize("steps", [20, pytest.param(120, marks=pytest.mark.long)])
@pytest.mark.parametrize("seed", seeds(1))
def test_randomly_used_dashboard_controls_send_only_the_request_that_their_label_promises(notebook, seed, steps):
    nb = notebook([BUILD.format(seed=seed)], shared=True)
    nb.run_cell(0)
    root, rng, used, done = nb.locator(".gk"), random.Random(seed), [], []
    nb.locator(".gk[data-state=paused]").wait_for()
    nb.page.evaluate(LISTEN)
    for _ in range(steps):
        what, expected = act(rng, root, used)
        done.append(what)
        wait_for_card(root)
        sent = actions_sent(nb.page)
        assert re.fullmatch(expected, sent, re.IGNORECASE), (sent, done[-5:])
        if sent:  # the label of the next control must be the one after the kernel's answer
            nb.page.evaluate(ANSWERED)
            nb.locator(".gk:not([data-state=forking])").wait_for()  # The kernel answers while it builds a fork.
            nb.page.evaluate(DRAWN)
        if root.locator(".gk-controls[data-shows=replay]").count():  # A replay would end at an arbitrary step.
            root.locator("[data-do=live]").click()
            assert actions_sent(nb.page) == "explain end"
            root.locator(".gk-controls[data-shows=present]").wait_for()
        # The past that is played could reach the present, and the open text about a fork covers the tabs.
        if (undo := root.locator("[data-shows=past] [data-still=false], [data-do=origin][aria-expanded=true]")).count():
            undo.evaluate_all("all => all.forEach((button) => button.click())")
            actions_sent(nb.page)
        assert not re.search(r"undefined|NaN|\[object|TypeError|KeyError|AttributeError", root.inner_text()), done[-5:]


@pytest.mark.parametrize("steps", [15, pytest.param(40, marks=pytest.mark.long)])
def test_random_clicks_and_keys_cause_no_errors_in_a_saved_page(page, tmp_path, steps):
    async def main():
        cluster = Cluster(4, machine=Counter)
        cluster.client(every=0.5)
        await cluster[await cluster.when().leader_elected()].group.leave()
        cluster.add_peer()
        cluster.random_faults(1)
        await cluster.clock.advance(20)
        cluster.timeline.to_html(tmp_path / "run.html", at=10)

    with ThreadPoolExecutor() as pool:  # Playwright has an event loop on this thread
        pool.submit(run, main, seed=1).result()
    errors, rng, root = [], random.Random(0), page.locator(".gk")
    page.on("pageerror", lambda error: errors.append(error))
    page.on("console", lambda message: errors.append(message))
    page.goto((tmp_path / "run.html").as_uri())
    root.locator(".gk-logs").press("ArrowLeft")
    page.evaluate(DRAWN)
    assert float(root.get_attribute("data-now")) == 10, "that key only scrolls the logs"
    for _ in range(steps):
        root.evaluate(CLICK, [rng.random(), []])
        any_of(rng, root, ".gk-ring, [tabindex='0']").press(rng.choice(KEYS))
        page.mouse.move(rng.uniform(0, 1100), rng.uniform(0, 800))
        page.evaluate(DRAWN)
        assert not errors and not re.search(r"undefined|NaN|\[object", root.inner_text())
