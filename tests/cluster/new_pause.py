"""Tests how a new verb that pauses a peer is displayed. ``test_new_verbs.py`` adds it to a copy of groupkit.

The simulation treats "gc_pause" exactly like "freeze", so the expected values come from the same seeded run with
"freeze". Each word of the new verb is as long as the corresponding word of "freeze", so that the same labels fit.
"""

import json
import re
import shutil
import subprocess
from functools import cache, partial
from pathlib import Path
from random import Random

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, Counter, Node, plot, run
from groupkit.pictures.page.constants import CONSTANTS
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import still
from groupkit.timeline.content.headline import headline_of, summary_of
from tests import page
from tests.helpers import virtual
from tests.pictures.halves import half_image
from tests.seeds import seeds
from tests.widgets.dashboard.audience import Audience

ROOT = Path(__file__).parents[2]
OLD, NEW = {"pause": "freeze", "resume": "thaw"}, {"pause": "gc_pause", "resume": "end_gc"}
OLD_WORDS = {
    "gc_pause": "freeze", "gc pause": "freeze", "end_gc": "thaw", "halted": "frozen", "Halted": "Frozen",
    "hiccup": "freeze", "Stalling": "Freezing", "stalling": "freezing", "roused": "thawed", "wakes up": "goes on",
}  # fmt: skip
# Each story has steps (seconds to wait, action, peer), and a phrase that shows that it reaches its situation.
# Peer a is the first leader, and "leader" is whichever peer leads at the time.
STORIES = {
    "leader": ([(2, "pause", "a"), (5, "resume", "a")], "Stalling the leader stopped the cluster"),
    "two leaders": (
        [(2, "pause", "a"), (5, "resume", "a"), (3, "pause", "leader")],
        "Two hiccups of the leader stopped the cluster",
    ),
    "crash and pause": (
        [(2, "kill", "a"), (5, "restart", "a"), (3, "pause", "leader")],
        "A leader crash and stalling the leader",
    ),
    "late heartbeats": (
        [(3, "pause", "b"), (1, "pause", "a"), (3, "resume", "b")],
        "b refused, because a hiccup had delayed the last messages from the leader a; a was halted",
    ),
    "late vote": (
        [(2, "kill", "a"), (0.1, "pause", "b"), (0.1, "timeout_now", "c"), (1, "resume", "b")],
        "for b, which was halted",
    ),
    "held timer": (
        [(2, "kill", "a"), (1, "pause", "c"), (2, "restart", "a"), (2, "resume", "c")],
        "s, but c was halted",
    ),
    "reset timer": (
        [(2, "pause", "b"), (1, "kill", "a"), (0, "kill", "c"), (1, "resume", "b"), (1, "restart", "c")],
        "since b roused at 4.00 s and handled its queued messages",
    ),
    "candidate": (
        [(2, "kill", "a"), (0.5, "timeout_now", "b"), (0.001, "pause", "b"), (0.5, "resume", "b")],
        "Peer b roused: b elected",
    ),
    "killed while paused": ([(2, "pause", "c"), (3, "kill", "c"), (1, "restart", "c")], "c was halted"),
    "in turn": (
        [step for peer in "bca" for step in ((1, "pause", peer), (1, "resume", peer))],
        "All 3 peers halted in turn",
    ),
}


class Claimant(Node):
    """Claims to lead without a term: a from the start, and b after 3 s."""

    role = "follower"

    def on_start(self):
        if self.id != "c":
            self.after(0.1 if self.id == "a" else 3, self.claim)

    def claim(self):
        self.role = "leader"


def random_steps(seed):
    random = Random(seed)
    actions = ["pause"] * 3 + ["resume"] * 3 + ["kill", "restart"]
    steps = [(random.uniform(0, 2.5), random.choice(actions), random.choice("abc")) for _ in range(10)]
    return [(2, "pause", "a"), *steps]


def timeline_of(steps, verbs, seed=1):
    async def main():
        cluster = Cluster(3, machine=Counter, seed=seed)
        cluster.timeout_now("a")
        cluster.client(peer="c", every=0.5)
        for seconds, action, peer in steps:
            await cluster.clock.advance(seconds)
            getattr(cluster, verbs.get(action, action))(cluster.leader() if peer == "leader" else peer)
        await cluster.clock.advance(6)
        return cluster.timeline

    return run(main)


@cache
def timelines_of(story):
    """Returns the run of a story, or of random steps if ``story`` is a seed, with the old and with the new verb."""
    steps, seed = (STORIES[story][0], 1) if story in STORIES else (random_steps(story), story)
    return timeline_of(steps, OLD, seed), timeline_of(steps, NEW, seed)


def in_old_words(value):
    """Returns a text, or the JSON of another value, as a list of lines with the words of a freeze."""
    text = value if isinstance(value, str) else json.dumps(value).replace("], ", "],\n")
    for new, old in OLD_WORDS.items():
        text = text.replace(new, old)
    return text.splitlines()


def accounts_of(timeline):
    """Returns the DataFrames, cards and headings of a run, as text."""
    outages = timeline.outages(clients=True)
    tables = [outages, timeline.downtime(), timeline.faults()]
    cards = [timeline.explain(at=time).to_markdown() for time in (outages.start + outages.end) / 2]
    times = timeline.faults().time
    headings = [summary_of(timeline, 1), *(headline_of(timeline, time - 0.01) for time in times)]
    return "\n".join([*(table.to_csv() for table in tables), *cards, *map(repr, headings)])


def labels_of(timeline):
    """Returns the text in the static images of a run."""
    images = [still(timeline, ring=True), *(half_image(timeline, half) for half in ("commits", "leadership"))]
    return re.findall(">([^<>]+)</text>", "".join(images))


@pytest.fixture(scope="module")
def scripts(tmp_path_factory):
    """Returns a copy of the JavaScript, with the constants that ``dev.py bundle`` would write for the new verbs."""
    folder = tmp_path_factory.mktemp("scripts")
    for name in "groupkit/pictures/js", "tests/js":
        shutil.copytree(ROOT / name, folder / name)
    (folder / "widgets/groupkit_widgets").mkdir(parents=True)
    for name in "package.json", "widgets/groupkit_widgets/state_layout.js":
        shutil.copy(ROOT / name, folder / name)
    constants = [f"export const {name} = {json.dumps(value)};" for name, value in CONSTANTS.items()]
    (folder / "groupkit/pictures/js/base/constants.js").write_text("\n".join(constants), encoding="utf-8")
    return folder


@pytest.mark.parametrize("story", STORIES)
def test_gc_pause_is_named_in_its_own_words(story):
    _, new = timelines_of(story)
    accounts = accounts_of(new)
    assert STORIES[story][1] in accounts
    assert not re.findall(r"(?i).*\b(?:freez|thaw|frozen).*", accounts)  # Codes such as "peer_frozen" remain.


@pytest.mark.parametrize("story", [*STORIES, *seeds(3)])
def test_gc_pause_has_the_same_outages_cards_and_headings_as_a_freeze(story):
    old, new = map(accounts_of, timelines_of(story))
    assert in_old_words(new) == in_old_words(old)


def test_gc_pause_and_a_freeze_of_different_voters_keep_their_own_words():
    steps = [(2, "freeze", "a"), (0, "pause", "b"), (0, "isolate", "b")]
    why = " ".join(timeline_of(steps, NEW).downtime().why)
    assert "a was frozen" in why and "b was halted" in why and "b was frozen" not in why


def test_gc_pause_and_freezes_that_alternate_are_not_one_procedure():
    turns = [("freeze", "thaw", "b"), ("gc_pause", "end_gc", "c"), ("freeze", "thaw", "a")]
    steps = [(1, verb, peer) for *verbs, peer in turns for verb in verbs]
    assert "in turn" not in repr(headline_of(timeline_of(steps, NEW), 0.5))


@pytest.mark.parametrize("story", ["leader", "killed while paused", "late heartbeats"])
def test_gc_pause_has_the_same_static_images_as_a_freeze(story):
    old, new = map(labels_of, timelines_of(story))
    assert in_old_words(new) == in_old_words(old)


def test_gc_pause_has_the_same_plot_as_a_freeze():
    def texts_of(timeline):
        ax = plot.committed(timeline, ax=Figure((12, 5)).add_subplot())
        ax.figure.draw_without_rendering()
        return [text.get_text() for text in ax.findobj(Text)]

    old, new = map(texts_of, timelines_of("leader"))
    assert "a halted 5 s" in new and in_old_words(new) == in_old_words(old)


@pytest.mark.parametrize("story", ["two leaders", "candidate", "in turn", *seeds(2)])
def test_gc_pause_has_the_same_page_as_a_freeze(story, scripts, monkeypatch):
    def state_of(timeline):
        chart = (0, timeline.end, 900, 300, False)
        plots = (0, timeline.end, 900, 0, False, {"height": 500})
        data = whole_run(timeline)
        state = vars(page.Page({**data, "chart": chart, "plots": plots}))
        return {**state, "number": None, "menus": None, "ballots": [row for row in data["rows"] if "ballot" in row]}

    monkeypatch.setattr(page, "ask_node", partial(page.ask_node, script=scripts / "tests/js/read_frames.js"))
    old, new = map(state_of, timelines_of(story))
    assert in_old_words(new) == in_old_words(old)


def test_gc_pause_has_the_pause_sign_in_the_ring_instead_of_a_label(scripts):
    code = """
        import { faultLabels, isFrozen } from "./groupkit/pictures/js/run/faults.js";
        const peer = { faults: { gc_pause: "halted", drift: "clock" } };
        console.log(JSON.stringify([isFrozen(peer), faultLabels(peer)]));
    """
    node, _ = page.node(scripts / "tests/js/read_frames.js").args
    output = subprocess.check_output([node, "--input-type=module", "-e", code], cwd=scripts)
    assert json.loads(output) == [True, ["clock"]]


@virtual
async def test_gc_pause_keeps_a_leader_without_a_term_from_counting_as_a_rival():
    async def headline_after(verb):
        cluster = Cluster(3, node=Claimant)
        cluster.at(1, verb, "a")
        await cluster.clock.advance(6)
        return headline_of(cluster.timeline)

    assert (await headline_after("thaw")).kind == "split brain"  # Peer a keeps running.
    assert in_old_words(await headline_after("gc_pause")) == in_old_words(await headline_after("freeze"))


@virtual
async def test_gc_pause_is_followed_by_the_same_captions_as_a_freeze():
    async def captions_of(pause, resume):
        audience = Audience(3)
        audience.check = lambda caption: None  # It can verify only the claims about released verbs.
        cluster = audience.cluster
        cluster.timeout_now("a")
        cluster.at(1, pause, "b")
        await cluster.clock.advance(2)
        await audience.begin(after=0)
        getattr(cluster, resume)("b")
        captions, _ = await audience.watch(0.5)
        await cluster.close()
        return captions

    old, new = await captions_of(**OLD), await captions_of(**NEW)
    assert new == old and "b is no longer frozen" in new[0]
