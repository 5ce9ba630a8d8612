"""Tests that ``committed_entries_equal`` fails if a running peer changes an entry that it has committed.

The check must behave in the same way in ``explore``, ``Stepping``, clusters and storms. For random edits of a log, the
expected violation comes from the independent function ``first_change``.
"""

import math
from itertools import permutations
from random import Random

import pytest

import groupkit
from groupkit import Cluster, ConsensusConfig, Node, Rules, Situation, Stepping, explore, replay, storm
from groupkit.invariants import RAFT_SAFETY, committed_entries_equal, one_leader_a_term
from groupkit.machines import Counter
from groupkit.textbook import Raft
from tests.experiments.explore.raft_mistakes import LastWord
from tests.helpers import virtual
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

EDITS = ["append", "commit", "go back", "replace", "new term", "edit", "pop", "discard", "restart"]


def edit(log, committed, what):
    """Changes ``log``, and returns the new commit index."""
    if what == "append":
        log.append((1, ["new"]))
    elif what in ("commit", "go back"):
        return min(committed + 1, len(log)) if what == "commit" else max(committed - 1, 0)
    elif what == "pop":
        del log[-1:]
    elif log and what == "edit" and log[-1][1] is not None:
        log[-1][1].append("more")
    elif log:
        term, command = log[-1]
        log[-1] = {"replace": (term, ["other"]), "new term": (term + 1, command)}.get(what, (term, None))
    return committed


class Editor(Node):
    """Edits its log as clients request. A restart restores the initial log, like a disk that has lost writes."""

    def __init__(self):
        self.role, self.term, self.log, self.committed = "follower", 1, [(1, ["x"]), (1, ["y"])], 1

    def on_client_request(self, request, what):
        self.committed = edit(self.log, self.committed, what)
        self.answer(request, None)


def first_change(edits):
    """Returns the number of the first edit that changes a committed entry, and its index; or None."""
    log, committed = [(1, ["x"]), (1, ["y"])], 1
    for number, what in enumerate(edits, 1):
        if what == "restart":
            log, committed = [(1, ["x"]), (1, ["y"])], 1
            continue
        before = [(term, command and list(command)) for term, command in log[:committed]]
        committed = edit(log, committed, what)
        for index, (term, command) in enumerate(before, 1):
            if index > len(log) or log[index - 1][0] != term:
                return number, index
            if command and log[index - 1][1] not in (command, None):
                return number, index
    return None


async def in_a_cluster(edits):
    cluster = Cluster(1, node=Editor, invariants=RAFT_SAFETY, seed=1)
    for number, what in enumerate(edits, 1):
        if what == "restart":
            cluster.kill("a")
            cluster.restart("a", wipe=True)
        else:
            await cluster["a"].request(what)
        for violation in cluster.violations:
            return number, violation.index
    return None


def in_stepping(edits):
    requests = [("a", what) for what in edits if what != "restart"]
    play = Stepping(Editor, 1, invariants=RAFT_SAFETY, requests=requests, crashes=len(edits))
    for number, what in enumerate(edits, 1):
        play.take(next(choice for choice in play.choices if (what if what == "restart" else repr(what)) in choice))
        if play.violation:
            return number, int(play.violation.partition(" at index ")[2][0])
    return None


def test_cluster_and_stepping_report_the_first_change_to_a_committed_entry():
    random, found = Random(1), []
    for _ in range(30):
        edits = random.choices(EDITS, weights=[1, 3, 1, 1, 1, 1, 1, 1, 1], k=5)
        found.append(first_change(edits))
        assert groupkit.run(lambda edits=edits: in_a_cluster(edits)) == in_stepping(edits) == found[-1], edits
    assert 8 < found.count(None) < 24


def test_explore_finds_the_shortest_change_to_a_committed_entry_without_adding_states():
    random, verdicts = Random(2), []
    for _ in range(25):
        edits = random.sample(EDITS, 3)
        given = {"requests": [("a", what) for what in edits if what != "restart"], "crashes": edits.count("restart")}
        result = explore(Editor, 1, invariants=RAFT_SAFETY, **given, progress=False)
        steps = [change[0] for order in permutations(edits) if (change := first_change(order))]
        verdicts.append(result.verdict)
        if steps:
            assert (result.verdict, len(result.steps)) == ("broken", min(steps)), edits
        else:
            without = explore(Editor, 1, invariants=[one_leader_a_term], **given, progress=False)
            assert (result.verdict, result.states) == ("holds", without.states), edits
    assert 5 < verdicts.count("holds") < 20


OVERWRITTEN = "committed_entries_equal does not hold: b had committed (3, 'y') at index 2, and now has (2, 2) there"


def situation_with_a_leader(node=LastWord):
    return Situation({"a": "1 2", "b": "1", "c": "1"}, term=2, leader="a", node=node)


@pytest.fixture(scope="module")
def found():
    return explore(situation_with_a_leader(), timers=1, requests={"b": "y"}, progress=False)


@pytest.mark.slow
def test_explore_finds_a_deposed_leader_overwriting_a_committed_entry(found):
    assert found.why == OVERWRITTEN
    assert found.cluster["b"].node.log == [(1, 1), (2, 2)]


@pytest.mark.slow
def test_committed_entry_check_adds_no_states_to_a_search_of_textbook_raft():
    assert explore(situation_with_a_leader(Raft), timers=1, requests={"b": "y"}, progress=False).states == 14_722


def test_counterexample_of_an_overwritten_entry_replays_in_stepping_and_as_a_cell(found):
    play = Stepping(found)
    play.redo(len(found.steps) - 1)
    assert play.hint().steps == found.steps[-1:]
    assert not play.violation
    play.redo()
    assert play.violation == OVERWRITTEN
    assert [bool(why) for why, _ in play._now.verdicts] == [False, True, False]
    assert play.timeline.events()["text"].str.contains("b had committed", regex=False).sum() == 1
    exec(play.as_cell(), {})
    play.take(play.choices[0])  # stepping can continue after the violation
    assert play.violation == OVERWRITTEN


def test_custom_invariants_replace_the_committed_entry_check():
    assert explore(Editor, 1, invariants=[one_leader_a_term], requests=[("a", "pop"), ("a", "pop")], progress=False)


def test_explore_gives_up_if_a_committed_entry_changed_in_the_earlier_search_that_it_continues():
    def has_entries(nodes):
        return bool(nodes["a"].log)

    first = explore(Editor, 1, invariants=[has_entries], requests=[("a", "pop"), ("a", "pop")], progress=False)
    assert_no_verdict(
        explore(start=first, invariants=RAFT_SAFETY, requests={"a": "pop"}, progress=False),
        r"a had committed \(1, \['x'\]\) at index 1, and now has no entry there",
    )
    assert explore(start=first, invariants=RAFT_SAFETY, requests={"a": "append"}, progress=False).verdict == "broken"


def test_command_that_is_unequal_to_its_own_copy_is_not_reported_as_changed():
    class Ticket:
        pass

    class Issues(Raft):
        def on_client_request(self, request, command):
            super().on_client_request(request, Ticket())

    assert explore(Issues, 1, timers=2, requests={"a": "x"}, progress=False)


def test_committed_entry_violation_does_not_affect_the_timeline_digest():
    async def run(invariants):
        cluster = Cluster(1, node=Editor, invariants=invariants, seed=1)
        await cluster["a"].request("pop")
        await cluster["a"].request("replace")
        return cluster.timeline, [violation.peers for violation in cluster.violations]

    async def main():
        (unchecked, nothing), (checked, peers) = await run([]), await run(RAFT_SAFETY)
        assert (nothing, peers) == ([], [("a",)])
        assert checked.digest() == unchecked.digest() == replay(unchecked, invariants=RAFT_SAFETY).timeline.digest()
        other, peers = await run([lambda nodes: len(nodes["a"].log) == 2])
        assert peers == [()] and other.digest() != unchecked.digest()

    groupkit.run(main)


def test_snapshot_or_second_group_does_not_count_as_changing_committed_entries():
    async def main():
        config = ConsensusConfig(snapshot_every=4)
        cluster = Cluster(1, machine=Counter, config=config, invariants=RAFT_SAFETY, seed=1, pace=math.inf)
        await cluster.when().leader_elected()
        group = cluster["a"].group
        for number in range(12):
            await group.execute(Counter.Increment(number))
        assert len(cluster["a"].node.log) < 12
        cluster["a"].groups().with_key(groupkit.GroupKey.from_secret("other")).join()
        await group.execute(Counter.Increment(1))
        assert not cluster.violations

    groupkit.run(main)


@pytest.mark.slow
def test_explore_detects_a_changed_committed_entry_in_the_built_in_raft():
    rules = Rules().without("pre_vote", "check_quorum", "log_up_to_date")
    result = explore(rules=rules, timers=2, requests={"a": "x"}, invariants=[committed_entries_equal], progress=False)
    assert "b had committed (1, 'x') at index 1, and now has (2, BLANK) there" in result.why
    last = [violation.property for violation in result.cluster.violations][-2:]
    assert last == ["State Machine Safety", "committed_entries_equal"]  # the built-in Raft also has its own check


@pytest.mark.slow
def test_storm_detects_a_changed_committed_entry_by_default():
    class Reverses(Raft):
        def send_heartbeats(self):
            self.log[: self.committed] = self.log[: self.committed][::-1]
            super().send_heartbeats()

    result = storm(1, node=Reverses, peers=1, requests=lambda random: random.random(), shrink=False)
    assert "a had committed" in result.harm


@virtual
async def test_committed_command_that_contains_nan_causes_no_violation():
    cluster = Cluster(3, machine=groupkit.Register, seed=1, invariants=RAFT_SAFETY)
    await cluster["a"].group.execute(groupkit.Register.Write([math.nan]))
    await cluster.when().converged()
    assert not cluster.violations
