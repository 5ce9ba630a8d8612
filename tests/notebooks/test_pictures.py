"""Tests that the pictures of lessons 13 and 16 are true, whatever the student chooses.

The expected answers come from real clusters and from the recorded DataFrames. Where possible, a test
reads the drawn shapes rather than the picture's text.
"""

from functools import partialmethod
from itertools import pairwise
from math import inf
from random import Random
from unittest.mock import patch

import pytest

from groupkit import Cluster, NodeFailed
from groupkit.exercises import Grade, Part
from groupkit.internal.colours import colour_of_term
from groupkit.pictures.shapes import Area, Line
from groupkit_lessons import live_store, payment_checks, payment_diagram, work_that_only_the_leader_does
from groupkit_lessons.base import FOLDED_OUTPUT
from groupkit_lessons.payment_diagram import MAX_STEPS, payment_picture
from tests.helpers import virtual
from tests.notebooks.drawn import assert_text_fits, displayed_outputs, labels_of  # noqa: F401
from tests.notebooks.statements.common import variant
from tests.notebooks.student import lesson
from tests.seeds import seeds

pytestmark = pytest.mark.further


# -- lesson 13


@pytest.mark.parametrize("kind", ["Store", "MyStore"])
@pytest.mark.parametrize("seed", seeds(3))
def test_store_is_redrawn_truly_after_each_write(seed, kind, displayed, monkeypatch):
    pictures, draw = [], live_store.store_picture
    monkeypatch.setattr(live_store, "store_picture", lambda reports: pictures.append(draw(reports)) or pictures[-1])
    random, store = Random(seed), lesson(13)[kind]()
    shown = work_that_only_the_leader_does.Lesson().show_store(store)
    terms, tiles, late_fate = [], [], "stale" if kind == "Store" else "refused"
    for count in range(1, 15):
        term = max(1, count // 3 + random.randint(-1, 1))
        shown.write("abc"[term % 3], term)
        terms.append(term)
        tiles.append(["abc"[term % 3], f"term {term}", *[late_fate] * (term < max(terms))])

        picture, (peer, held) = pictures[-1], store.writes[-1]
        card, line, *row = [label.text for label in labels_of(picture.shapes)]
        assert card == f"The store holds the report of {peer}, from term {held}" and shown.writes == store.writes
        assert row == [text for tile in tiles[-10:] for text in tile]
        late = sum(len(tile) == 3 for tile in tiles)
        assert f"Received: {count}." in picture.text and f"{late_fate.title()}: {late}." in picture.text
        assert ("Received" in line) == (term == max(terms)), "a late report is described instead of the totals"
        assert ("The last 10" in line) == (count > 10 and term == max(terms))
        assert ("Stale!" in line) == (held < max(terms))
        red_borders = [shape for shape in picture.shapes if isinstance(shape, Line) and shape.colour == "red"]
        assert len(red_borders) == row.count("stale") + (held < max(terms)), "a stale report is red, also on the card"
        colours = [shape.colour for shape in picture.shapes if isinstance(shape, Area)]
        assert colours == [*map(colour_of_term, [held, *terms[-10:]])]
        assert_text_fits(picture)
    assert [output for output, _ in displayed] == [picture.output() for picture in pictures]
    assert [options["update"] for _, options in displayed] == [False] + [True] * 14
    assert len({options["display_id"] for _, options in displayed}) == 1


def test_stale_report_is_said_to_overwrite_only_the_report_that_the_store_held(displayed):
    store = live_store.LiveStore(lesson(13)["Store"]())
    for peer, term in ("c", 3), ("a", 1), ("b", 2):
        store.write(peer, term)
    overwritten = [output["text/plain"].partition("overwritten the report from ")[2][:6] for output, _ in displayed]
    assert overwritten == ["", "", "term 3", "term 1"]


@pytest.mark.parametrize("is_answered", [False, True])
def test_store_is_folded_only_if_it_answers_a_skipped_question(is_answered, displayed):
    job = work_that_only_the_leader_does.Lesson()
    if is_answered:
        job.guess_stale.children[1].children[0].click()
    job.show_store(lesson(13)["Store"](), answers=job.guess_stale).write("a", 1)
    assert [FOLDED_OUTPUT in output["text/html"] for output, _ in displayed] == [not is_answered] * 2


# -- lesson 16


async def payment(boss, seed):
    """Returns a payment with a random loss, and a crash and a restart of the coordinator."""
    random, worker = Random(seed), lesson(16)["Worker"]
    async with Cluster({"a": worker, "b": worker, "boss": boss}, latency=(0.05, 0.1), seed=seed) as cluster:
        lost = random.choice(["prepare", "vote", "decided"]), random.choice(["a", "b", "boss"])
        cluster.drop(lambda message: (message.kind, message.dst) == lost)
        cluster["boss"].request(random.choice([[], ["a"]]))
        await cluster.clock.advance(random.uniform(0, 0.3))
        cluster.kill("boss")
        await cluster.clock.advance(random.choice([0.001, 3]))
        cluster.restart("boss")
        await cluster.clock.advance(5)
        return cluster.timeline.until(cluster.clock.now), {peer.id: peer.node.decision for peer in cluster}


def arrows_in(text):
    """Yields the sender, the receiver and the label of each arrow that a diagram's text lists."""
    for line in text.splitlines()[1:-1]:
        ends, _, label = line.partition(". ")[2].split("; ")[0].partition(": ")
        sender, _, receivers = ends.partition(" to ")
        yield from ((sender, receiver, label) for receiver in receivers.split(" and ") if receivers)


@pytest.mark.parametrize("seed", seeds(25))
@virtual
async def test_diagram_has_each_message_decision_and_crash_of_a_payment_in_order(seed):
    run, decisions = await payment(lesson(16)["MyRestartedCoordinator"], seed)
    picture, messages = payment_picture(run), run.messages()
    arrows = [*arrows_in(picture.text)]
    delivered = messages.query("fate == 'delivered'").sort_values("arrived")
    for expected, is_lost in (delivered, False), (messages.drop(delivered.index), True):
        drawn = [(src, dst, label.partition("(")[0]) for src, dst, label in arrows if ("– lost" in label) == is_lost]
        assert drawn == [*zip(expected["src"], expected["dst"], expected["kind"])]

    crash, restart = run.faults().query("verb in ['kill', 'restart']")["time"]
    before, _, after = picture.text.partition("boss: crashes")
    assert sum("– lost" not in label for *_, label in arrows_in(before)) == sum(delivered["arrived"] < crash)
    outlived = delivered.query(f"src == 'boss' and sent < {crash} < arrived")
    assert sum("sent before the crash" in label for *_, label in arrows) == len(outlived)
    assert "boss: restarts" in after and ("boss: restarts (" in after) == (restart - crash > 1)
    for peer, decision in decisions.items():
        assert picture.text.count(f"{peer}: decision=") == (decision is not None)
        assert (f"{peer}: decision={decision!r}" in picture.text) == (decision is not None)
    assert [label.text for label in labels_of(picture.shapes)[:3]] == ["boss", "a", "b"]
    assert_text_fits(picture)


def careless_coordinator(needed, decides_once):
    """Returns a coordinator that commits once it has counted this many "yes" messages."""

    class Careless(lesson(16)["Coordinator"]):
        count = 0

        def on_vote(self, sender, vote):
            self.count += vote == "yes"
            if vote == "no" or self.count == needed:
                self.decide("commit" if vote == "yes" else "abort")

        def decide(self, decision):
            self.decision = self.decision if decides_once else None
            super().decide(decision)

    return Careless


@pytest.mark.parametrize("seed", seeds(40))
@virtual
async def test_diagram_draws_only_what_has_arrived_in_order_of_time_and_ends_at_the_first_conflict(seed):
    random, arrivals, states = Random(seed), [], []

    def watched(node):
        """Returns a subclass that lists each message that it handles."""

        def on_message(self, sender, kind, **fields):
            arrivals.append((cluster.clock.now, (sender, self.id, kind)))
            getattr(node, f"on_{kind}")(self, sender, **fields)
            states.append((cluster.clock.now, self.id, self.decision))

        def decide(self, decision):
            node.decide(self, decision)
            states.append((cluster.clock.now, self.id, self.decision))

        kinds = [kind for kind in ("prepare", "vote", "decided") if hasattr(node, f"on_{kind}")]
        return variant(node, decide=decide, **{f"on_{kind}": partialmethod(on_message, kind=kind) for kind in kinds})

    boss = careless_coordinator(random.choice([2, 3]), random.random() < 0.5)
    peers = {"boss": watched(boss), **dict.fromkeys("ab", watched(lesson(16)["Worker"]))}
    cluster = Cluster(peers, latency=(0.05, 0.2), seed=seed)
    for name in "ab":
        cluster.link(name, "boss").duplicate = 0.6
    cluster["boss"].request(random.choice([[], ["a"]]))
    await cluster.clock.advance(random.choice([0.2, 0.25, 0.3, 2]))  # The run may end while copies are in flight.
    first_times = {decision: time for time, _, decision in reversed(states) if decision}
    end = max(first_times.values()) if len(first_times) == 2 else inf

    with patch.object(payment_diagram, "MAX_STEPS", 100):
        picture = payment_picture(cluster.timeline)
    arrows = [(src, dst, label.partition("(")[0]) for src, dst, label in arrows_in(picture.text) if "way" not in label]
    assert arrows == [message for time, message in arrivals if time <= end]
    assert picture.text.splitlines()[1] == "1. boss: gets the request"
    final = {name: decision for time, name, decision in states if time <= end}
    assert all(f"{name}: {final.get(name) or 'no decision'}" in picture.text.splitlines()[-1] for name in peers)
    *marked, foot = [label.text for label in labels_of(picture.shapes) if label.colour == "red"]
    assert bool(marked) == (end < inf) and foot == "The check fails here"
    assert all(text in picture.text.splitlines()[-2] for text in marked), "the conflict is in the last step"
    messages = cluster.timeline.messages()
    assert messages["arrived"].notna().equals(messages["fate"].isin(["delivered", "duplicate"]))


@pytest.mark.parametrize("needed, has_hint", [(2, False), (3, True)])
@virtual
async def test_verdict_blames_a_repeated_vote_only_if_the_coordinator_commits_at_its_arrival(needed, has_hint):
    grade = Grade("two_phase_commit", (Part("votes", False, "It is wrong."),))
    failure = await payment_checks.coordinator_failure(careless_coordinator(needed, True), lesson(16)["Worker"], grade)
    assert ("hint 1" in failure.verdict) == has_hint


@virtual
async def test_diagram_leaves_out_the_middle_of_a_run_with_endless_retries():
    names = lesson(16)
    cluster = Cluster({"boss": names["Answering"], "a": names["Asking"]}, latency=0.1)
    cluster["boss"].request([])
    cluster.at(0.15, "kill", "boss")
    await cluster.clock.advance(60)
    lines = payment_picture(cluster.timeline).text.splitlines()[1:-1]
    numbers = [int(line.partition(".")[0]) for line in lines if line[0].isdigit()]
    ((last_shown, next_shown),) = [pair for pair in pairwise(numbers) if pair[1] > pair[0] + 1]
    assert len(numbers) == MAX_STEPS and f"steps {last_shown + 1} to {next_shown - 1} are left out" in lines[last_shown]
    assert "ask() – lost (2 s later)" in lines[-2]


@virtual
async def test_diagram_names_the_exception_that_a_coordinator_has_raised():
    boss = variant(lesson(16)["Coordinator"], on_vote=lambda self, sender, vote: 1 / 0)
    cluster = Cluster({"boss": boss, "a": lesson(16)["Worker"]})
    cluster["boss"].request([])
    with pytest.raises(NodeFailed):
        await cluster.clock.advance(1)
    assert payment_picture(cluster.timeline).text.endswith(
        "3. a to boss: vote(vote='yes'); boss: raises ZeroDivisionError\nThe check fails here. a: no decision"
    )


@pytest.mark.parametrize(
    "on_start, hint",
    [
        (lambda self: None, "sent nothing"),
        (lambda self: self.asked and self.broadcast("decided", decision="abort"), "without storing"),
        (lambda self: self.asked and self.decide("abort"), "Send it again"),
    ],
)
@virtual
async def test_rejected_restart_gets_only_the_hints_that_apply_and_a_diagram(on_start, hint, displayed, capsys):
    names = lesson(16)
    await names["lesson"].check_restart(variant(names["Coordinator"], on_start=on_start), names["Worker"])
    printed, ((picture, _),) = capsys.readouterr().out, displayed
    assert hint in printed and "has gone down" not in printed and printed.startswith("Not yet: ")
    assert "2. boss to a and b: prepare" in picture.text, "a broadcast is a single arrow"


@virtual
async def test_diagram_is_that_of_the_first_part_that_the_grader_has_failed():
    names = lesson(16)
    cluster = Cluster({"boss": names["Coordinator"], "a": names["Worker"]})
    parts = (
        Part("one", True, ""),
        Part("two", False, "It is wrong.\nThe run: any.", cluster),
        Part("three", False, "No."),
    )
    failure = payment_checks.failure_in(Grade("two_phase_commit", parts))
    assert failure.verdict == "Not yet: It is wrong." and failure.run.recorder is cluster.recorder
    assert payment_checks.failure_in(Grade("two_phase_commit", parts[2:])) == ("Not yet: No.", None)
    assert payment_checks.failure_in(Grade("two_phase_commit", parts[:1])) is None
    assert "all peers share votes" in payment_checks.failure_in(Grade("any", parts[:1], shared="votes")).verdict
