"""Tests the ``Replay`` widget in JupyterLab. Its state is read from the page and compared with the timeline."""

import pytest

from tests.browser.dashboards import x_of

pytestmark = pytest.mark.browser

BUILD = """
from groupkit import Cluster, Counter
from groupkit_widgets import Replay

async def a_run(peers):
    async with Cluster(peers, machine=Counter, seed=7, pace=float("inf")) as cluster:
        leader = await cluster.when().leader_elected()
        for number in range(3):
            await cluster[leader].group.execute(Counter.Increment(number))
        cluster.kill(leader)
        await cluster.when().leader_changed()
        cluster.restart(leader)
        await cluster.clock.advance(1.0)
        return cluster.timeline

timeline = await a_run(PEERS)
print(*[f"{r.leader} {r.term} {r.start:.6f} {r.end:.6f}" for r in timeline.leadership().itertuples()], sep="\\n")
"""
ROOT = ".gk-replay"
WAIT = f"""([nth, condition]) => {{
  const root = document.querySelectorAll(".jp-OutputArea-output {ROOT}")[nth];
  root?.scrollIntoView({{ block: "nearest" }}); // a picture that is out of view stands still
  const r = root?.dataset ?? {{}};
  return Function("r", `return ${{condition}}`)(r);
}}"""
COUNTING = """() => {
  const ask = window.requestAnimationFrame;
  window.requestAnimationFrame = (draw) => { window.asked += 1; return ask(draw); };
}"""


class Shown:
    """One of the notebook's replays. Its state is read from its data attributes."""

    def __init__(self, nb, nth=0):
        self.nb, self.page, self.nth = nb, nb.page, nth
        self.root = nb.locator(ROOT).nth(nth)
        self.until("r.state")

    def fact(self, name):
        return self.root.get_attribute(f"data-{name}")

    @property
    def now(self):
        return float(self.fact("now"))

    def until(self, condition):
        self.page.wait_for_function(WAIT, arg=[self.nth, condition])

    def press(self, key):
        self.root.locator(".gk-timeline").press(key)

    def at(self, time):
        """Click the time axis at ``time``."""
        tape = self.root.locator(".gk-timeline")
        box = tape.bounding_box()
        end = float(self.fact("end"))
        tape.click(position={"x": x_of(box, time / end) - box["x"], "y": box["height"] - 8})
        self.until(f"Math.abs(r.now - {time}) < {end / 50}")

    def peers(self, fact):
        marks = self.root.locator("[data-peer]").all()
        return {mark.get_attribute("data-peer"): mark.get_attribute(f"data-{fact}") for mark in marks}


def opened(notebook, *cells, peers=3):
    """Record a run and run the cells. Return the notebook and the leaderships as (leader, term, start, end)."""
    nb = notebook([BUILD.replace("PEERS", str(peers)), *cells], shared=True)
    nb.run_all()
    nb.lab.resize({"width": 1280, "height": 1700})
    leaderships = [line.split() for line in nb.outputs()[0].splitlines()]
    return nb, [(leader, term, float(start), float(end)) for leader, term, start, end in leaderships]


def test_replay_widget_plays_seeks_and_steps_after_its_kernel_is_shut_down(notebook):
    times = "print(*sorted({f'{row[0]:.6f}' for row in timeline.recorder.rows}))"
    nb, [first, second] = opened(notebook, "Replay(timeline)", times)
    shown = Shown(nb)
    assert (shown.fact("state"), shown.now) == ("paused", 0.0)
    times, seen = {float(time) for time in nb.outputs()[2].split()}, [shown.now]
    nb.page.evaluate("() => window.jupyterapp.shell.currentWidget.sessionContext.shutdown().then(() => null)")
    for _ in range(6):
        nb.click_on(f"{ROOT} [data-do=step]")
        shown.until(f"+r.now > {seen[-1]}")
        seen.append(shown.now)
    assert all(any(abs(now - time) < 2e-6 for time in times) for now in seen)
    shown.press("ArrowLeft")
    shown.until(f"+r.now === {seen[-2]}")

    shown.at((first[2] + first[3]) / 2)
    shown.until(f"r.leader === '{first[0]}' && r.term === '1'")
    assert shown.peers("role")[first[0]] == "leader" and set(shown.peers("term").values()) == {"1"}
    shown.press("PageDown")
    shown.until(f"Math.abs(r.now - {second[2]}) < 1e-4")
    assert shown.peers("role")[first[0]] == "down"
    assert nb.text(f"{ROOT} .gk-sentences li").endswith(f"{second[0]} leads term 2")
    shown.press("End")
    shown.until("r.state === 'ended'")
    assert set(shown.peers("committed").values()) == {"4"}  # three commands, and the second leader's no-op

    shown.press("Home")
    nb.locator(f"{ROOT} [data-do=speed]").select_option(label="1/20")  # its end is minutes away
    nb.click_on(f"{ROOT} [data-do=play]")
    shown.until("r.state === 'playing' && r.now > 0.05")
    nb.page.keyboard.press("Space")
    shown.until("r.state === 'paused'")
    assert 0 < shown.now < float(shown.fact("end"))
    shown.press("Space")
    shown.until("r.state === 'playing'")
    nb.locator(f"{ROOT} [data-do=speed]").select_option(label="50×")
    shown.until("r.state === 'ended' && r.now === r.end")


def test_replay_widgets_are_independent_and_keys_reach_only_the_focused_one(notebook):
    nb, _ = opened(notebook, "Replay(timeline)", "again = Replay(timeline); again", "again", "1 + 1")
    nb.lab.resize({"width": 1280, "height": 2900})  # all are in sight
    one, two, same = (Shown(nb, nth) for nth in range(3))
    two.press("End")
    two.until("r.state === 'ended'")
    same.press("ArrowRight")
    same.until("+r.now > 0")
    assert (one.now, one.fact("state"), same.fact("state")) == (0.0, "paused", "paused")
    nb.page.evaluate(
        "() => { document.activeElement.blur(); window.jupyterapp.shell.currentWidget.content.node.focus(); }"
    )
    before = [shown.now for shown in (one, two, same)]
    for key in ("ArrowRight", "Home", "End"):  # the notebook has the focus, so no replay reacts
        nb.page.keyboard.press(key)
    two.root.locator(".gk-timeline canvas").click(position={"x": 3, "y": 3})
    nb.page.keyboard.press("m")  # would make the cell Markdown
    nb.page.keyboard.press("Home")  # a click has given it the focus
    two.until("+r.now === 0")
    assert [one.now, same.now] == [before[0], before[2]]
    types = "() => window.jupyterapp.shell.currentWidget.content.widgets.map(cell => cell.model.type)"
    assert set(nb.page.evaluate(types)) == {"code"}


def test_rerunning_a_cell_leaves_one_replay_widget_which_stops_drawing_when_hidden(notebook):
    nb, _ = opened(notebook, "Replay(timeline)")
    Shown(nb)
    nb.page.evaluate(COUNTING)
    nb.run_cell(1)
    nb.page.wait_for_function(f"() => document.querySelectorAll('{ROOT}[data-state]').length === 1")
    nb.page.locator(ROOT).evaluate("root => { root.closest('.jp-OutputArea-output').style.display = 'none'; }")
    nb.page.wait_for_function(
        "() => new Promise(done => { window.asked = 0; setTimeout(() => done(window.asked === 0), 250); })"
    )  # neither the hidden replay nor the replaced one requests animation frames


@pytest.mark.parametrize("peers", [3, 25])
def test_replay_widget_follows_the_theme_and_fits_its_cell(notebook, peers):
    nb, [first, _] = opened(notebook, "Replay(timeline)", peers=peers)
    shown = Shown(nb)
    shown.at((first[2] + first[3]) / 2)
    alike = (  # colours may come after their theme
        "all => { const parts = all.map(css => document.querySelector(css));"
        " return parts.every(Boolean) && new Set(parts.map(e => getComputedStyle(e).backgroundColor)).size === 1; }"
    )
    for theme in ("light", "dark"):
        nb.theme(theme)
        shown.until(f"r.theme === '{theme}'")
        nb.page.wait_for_function(alike, arg=[ROOT, ".jp-Notebook"])
        for width in (1280, 700):
            nb.lab.resize({"width": width, "height": 1700})
            nb.page.wait_for_function(
                "css => { const e = document.querySelector(css); return e && e.scrollWidth <= e.clientWidth; }",
                arg=ROOT,
            )
        nb.lab.resize({"width": 1280, "height": 1700})
    assert len(shown.peers("role")) == peers
