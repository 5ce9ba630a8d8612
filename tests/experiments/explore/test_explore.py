"""Tests that ``explore`` finds the shortest path to a violation, and reports whether it has tried every state.

The protocols are known to be correct or to have a particular bug. Random paths through the state space are also
replayed in a live cluster, which must end in the same state.
"""

import asyncio
import os
import signal
import subprocess
import sys
from copy import deepcopy
from random import Random

import pytest

from groupkit import Node, Rules, check, explore, replay
from groupkit.cluster.errors import NodeFailed
from groupkit.experiments.explore.live_run import run_live
from groupkit.experiments.explore.models.model import Limits, Wanted
from groupkit.experiments.explore.models.nodes import NodeModel
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.experiments.explore.space import Space, allowed
from groupkit.nodes import loop_guard
from groupkit.textbook import Raft
from tests.experiments.explore.paxos import PROPOSALS, Hasty, Paxos, agreement, same_history
from tests.helpers import virtual

WEAK = Rules().without("one_vote_a_term", "pre_vote", "check_quorum")


def one_leader(nodes):
    leaders = [node.term for node in nodes if node.role == "leader"]
    return len(leaders) == len(set(leaders))


# -- Users' own protocols


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("ordered", "states"), [(True, 2_068), (False, 8_816)])
def test_explore_verifies_paxos_with_two_proposers(ordered, states):
    """The expected counts come from a separate search that copies the whole system at each step."""
    result = explore(Paxos, invariants=[agreement], requests=PROPOSALS, ordered=ordered, progress=False)
    print(result)
    assert (result.verdict, result.states, result.steps, result.unused) == ("holds", states, [], ())
    assert result


def test_explore_finds_the_bug_in_paxos_that_ignores_accepted_values():
    result = explore(Hasty, invariants=[agreement], requests=PROPOSALS, progress=False)
    assert not result
    assert (result.verdict, result.why) == ("broken", "agreement does not hold")
    assert len(result.steps) == 10  # eight messages and two requests
    assert result.steps[0] == "a client asks a for 'x'"
    assert result.steps[1] == "a -> b: prepare(ballot=1)"
    assert "\n  10.  a -> b       accepted(ballot=2)" in repr(result)
    nodes = [peer.node for peer in result.cluster]
    assert [node.chosen for node in nodes] == ["x", "y", None]
    assert [violation.property for violation in result.cluster.violations] == ["agreement"]


def test_explore_drops_a_message_only_if_losses_allows_it():
    class Asker(Node):
        def __init__(self):
            self.waits = False

        def on_client_request(self, request, value):
            self.waits = True
            self.broadcast("question")

        def on_question(self, sender):
            self.send(sender, "reply")

        def on_reply(self, sender):
            self.waits = False

    def something_comes(nodes, messages):
        return bool(messages) or not nodes["a"].waits

    given = {"peers": 2, "invariants": [something_comes], "requests": {"a": 1}, "progress": False}
    assert explore(Asker, **given)
    result = explore(Asker, **given, losses=1)
    assert result.steps == ["a client asks a for 1", "a -> b: question(), which is lost"]
    assert result.timeline.messages()["fate"].tolist() == ["dropped"]


def test_explore_reorders_messages_only_if_ordered_is_false():
    class Counter(Node):
        def __init__(self):
            self.seen = []

        def on_start(self):
            if self.id == "a":
                for number in (1, 2):
                    self.send("b", "count", number=number)

        def on_count(self, sender, number):
            self.seen.append(number)

    def sorted_(nodes):
        return nodes["b"].seen == sorted(nodes["b"].seen)

    assert explore(Counter, 2, invariants=[sorted_], progress=False)
    result = explore(Counter, 2, invariants=[sorted_], ordered=False, progress=False)
    assert result.steps == ["a -> b: count(number=2)", "a -> b: count(number=1)"]
    assert result.cluster["b"].node.seen == [2, 1]


@pytest.mark.further
def test_explore_finds_two_leaders_if_textbook_raft_does_not_persist_its_vote():
    class Forgetful(Raft):
        durable = ("term", "log")

    limits = {"invariants": [one_leader], "timers": 2, "crashes": 1, "progress": False}
    result = explore(Forgetful, **limits)
    assert result.verdict == "broken"
    assert len(result.steps) == 7
    assert "b crashes and restarts" in result.steps
    assert [peer.node.role for peer in result.cluster] == ["leader", "follower", "leader"]


@pytest.mark.slow
def test_explore_verifies_textbook_raft_with_two_timers_and_one_request():
    result = explore(
        Raft, invariants=[one_leader, same_history], timers=2, requests={"a": "x"}, seconds=300, progress=False
    )
    print(result)
    assert result


def test_crash_in_explore_cancels_the_timers_of_the_peer():
    class Late(Node):
        durable = ("asked",)

        def __init__(self):
            self.asked = self.woke = False

        def on_client_request(self, request, value):
            self.asked = True
            self.after(1, self.wake)

        def wake(self):
            self.woke = True

    def awake_after_a_crash(nodes):
        return not nodes["a"].woke

    given = {"peers": 1, "invariants": [awake_after_a_crash], "requests": {"a": 1}, "progress": False}
    assert explore(Late, **given, timers=1).steps == ["a client asks a for 1", "the timer wake of a runs out"]

    class Marked(Late):
        def __init__(self):
            super().__init__()
            self.first = True

        def on_start(self):
            self.first = not self.asked

    def woken_by_an_old_timer(nodes):
        return nodes["a"].first or not nodes["a"].woke

    given["invariants"] = [woken_by_an_old_timer]
    assert explore(Marked, **given, timers=1, crashes=1)


def test_restart_in_explore_does_not_modify_the_preceding_state():
    class Counting(Node):
        durable = ("starts",)

        def __init__(self):
            self.starts = []

        def on_start(self):
            self.starts.append(len(self.starts))

    model = NodeModel(1, Counting, ())
    space = Space(model, True, False)
    ((_, first),) = space.beginnings(allowed(space.model, Limits(crashes=1)))
    ((_, second),) = space.next(first)
    assert [model.view(*space.locals(state).values()).starts for state in (first, second)] == [[0], [0, 1]]


def test_explore_continues_from_an_earlier_violation_passed_as_start():
    class Steps(Node):
        durable = ("count",)

        def __init__(self):
            self.count = 0

        def on_start(self):
            self.after(1, self.step)

        def step(self):
            self.count += 1
            self.after(1, self.step)

        def on_client_request(self, request, value):
            self.count += value

    def below(limit):
        def holds(nodes):
            return nodes["a"].count < limit

        return holds

    two = explore(Steps, 1, invariants=[below(2)], timers=3, progress=False)
    more = explore(start=two, invariants=[below(12)], requests={"a": 10}, progress=False)
    most = explore(Steps, 1, start=more, invariants=[below(13)], timers=1, progress=False)
    step = "the timer step of a runs out"
    assert most.steps == [step, step, "a client asks a for 10", step]
    assert most.cluster["a"].node.count == 13


def test_explore_distinguishes_a_shared_set_from_two_equal_sets():
    class Twice(Node):
        def __init__(self):
            self.one = set()
            self.other = self.one

        def on_start(self):
            self.after(1, self.add)
            self.after(1, self.split)

        def add(self):
            self.one.add("x")

        def split(self):
            self.other = set(self.one)  # equal, but another set from now on

    def equal(nodes):
        return nodes["a"].one == nodes["a"].other

    result = explore(Twice, 1, invariants=[equal], timers=2, progress=False)
    assert result.steps == ["the timer split of a runs out", "the timer add of a runs out"]


def test_explore_distinguishes_states_that_differ_in_dict_order():
    class Queue(Node):
        def __init__(self):
            self.waiting = {}
            self.first = None

        def on_start(self):
            for name in ("x", "y"):
                self.after(1, self.put, name)
            self.after(1, self.take)

        def put(self, name):
            self.waiting[name] = True

        def take(self):
            if len(self.waiting) == 2:
                self.first = next(iter(self.waiting))

    def x_is_first(nodes):
        return nodes["a"].first != "y"

    result = explore(Queue, 1, invariants=[x_is_first], timers=3, progress=False)
    assert result.steps[:2] == ["the timer put('y') of a runs out", "the timer put('x') of a runs out"]


def test_ignore_merges_node_states_that_differ_only_in_the_ignored_attribute():
    class Diary(Node):
        def __init__(self):
            self.journal = []
            self.open = False

        def on_start(self):
            self.after(1, self.switch)

        def switch(self):
            self.open = not self.open
            self.journal.append(self.open)
            self.after(1, self.switch)

    count = [explore(Diary, 1, timers=5, ignore=ignore, progress=False).states for ignore in ((), "journal")]
    assert count == [6, 6]  # the timers that are left differ as well
    model = [NodeModel(1, Diary, ignore) for ignore in ((), ("journal",))]
    for one, states in zip(model, (6, 2)):
        space = Space(one, True, False)
        ((_, state),) = space.beginnings(allowed(space.model, Limits(timers=5)))
        seen = {space.locals(state)["a"]}
        for _ in range(5):
            ((_, state),) = space.next(state)
            seen.add(space.locals(state)["a"])
        assert len(seen) == states


def test_explore_reports_an_exception_in_a_handler_as_a_violation():
    class Careless(Node):
        def on_client_request(self, request, value):
            self.broadcast("value", value=value)

        def on_value(self, sender, value):
            self.total = 1 / value

    result = explore(Careless, 2, requests={"a": 0}, progress=False)
    assert (result.verdict, result.why) == (
        "broken",
        "b has stopped: Careless.on_value raised ZeroDivisionError: division by zero",
    )
    assert result.steps == ["a client asks a for 0", "a -> b: value(value=0)"]
    assert not result.cluster["b"].alive
    with pytest.raises(ValueError, match="start ended with an exception in a handler: fix the handler, and search"):
        explore(start=result, progress=False)


def test_explore_reports_an_exception_in_on_start_without_any_steps():
    class Wrong(Node):
        def on_start(self):
            raise LookupError("no map")

    result = explore(Wrong, 1, progress=False)
    assert (result.why, result.steps) == ("a has stopped: Wrong.on_start raised LookupError: no map", [])


@pytest.mark.further
def test_limit_on_handlers_per_instant_does_not_apply_to_a_whole_search(monkeypatch):
    monkeypatch.setattr(loop_guard, "MAX_HANDLERS", 50)
    assert explore(Paxos, invariants=[agreement], requests=PROPOSALS, progress=False)


def test_explore_lists_the_handlers_that_never_ran():
    class Lazy(Node):
        def on_client_request(self, request, value):
            self.send(self.id, "note")
            self.broadcast("hello")

        def on_note(self, sender):
            """It runs, though the message takes no link."""

        def on_hello(self, sender):
            pass

        def on_bye(self, sender):
            pass

    result = explore(Lazy, 2, requests={"a": 1}, progress=False)
    assert result.unused == ("Lazy.on_bye",)
    assert repr(result).splitlines()[1] == "never ran: Lazy.on_bye"
    assert "never ran: Lazy.on_bye" in result._repr_html_()


def test_history_in_explore_preserves_the_order_of_requests():
    """A backup that answers reads can return an old value after the new one was acknowledged."""

    class Backup(Node):
        def __init__(self):
            self.value = 0

        def on_client_request(self, request, value):
            if value is not None:
                self.value = value
                self.broadcast("copy", value=value)
            self.answer(request, self.value if value is None else None)

        def on_copy(self, sender, value):
            self.value = value

    def linearizable(nodes, history):
        calls = [
            check.Operation(one.client, one.call, one.ret, ("read",) if one.input is None else ("write", one.input),
                            one.output)
            for one in history
        ]  # fmt: skip
        return bool(check.linearizable(calls, check.RegisterModel(0)))

    result = explore(Backup, 2, invariants=[linearizable], requests={"a": 1, "b": None}, progress=False)
    assert result.steps == ["a client asks a for 1", "a client asks b for None"]


def test_history_in_explore_includes_requests_sent_by_nodes():
    class Server(Node):
        def on_client_request(self, request, value):
            self.refuse(request, "no") if value == 2 else self.answer(request, value)

    class Client(Node):
        def on_start(self):
            self.send_request("server", 1, key=("first", 1))

        def on_answer(self, sender, key, result):
            if result == 1:
                self.send_request("server", 2)

        def on_refusal(self, sender, key, reason):
            self.send_request("server", 3)

    seen = []

    def remember(nodes, history):
        seen.append([(one.client, one.input, one.output, one.ret is not None) for one in history])

    assert explore(peers={"server": Server, "client": Client}, invariants=[remember], progress=False)
    one, three = ("client", 1, 1, True), ("client", 3, 3, True)
    assert seen[0] == [("client", 1, None, False)]
    assert seen[-1] == [one, three]
    assert [one, ("client", 2, None, False)] in seen


# -- The built-in Raft


def test_explore_finds_two_leaders_in_six_steps_without_one_vote_a_term():
    result = explore(rules=WEAK, timers=2, progress=False)
    assert (result.verdict, result.why) == (
        "broken",
        "one_leader_a_term does not hold: a and c both lead in term 1",
    )
    assert len(result.steps) == 6
    assert result.steps[0] == "the election timeout runs out at a"
    assert result.steps[1] == "a -> b: vote request for term 1: log ends at term 0, index 0"
    assert [peer.node.role for peer in result.cluster] == ["leader", "follower", "leader"]
    assert [violation.property for violation in result.cluster.violations] == ["Election Safety"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rules", "limits"),
    [
        (Rules(), {"timers": 1, "crashes": 1, "requests": {"a": "x"}}),
        (Rules().without("pre_vote", "check_quorum"), {"timers": 2}),
        (Rules().without("pre_vote", "check_quorum"), {"timers": 1, "losses": 1, "requests": {"a": "x", "b": "y"}}),
    ],
)
def test_explore_verifies_the_built_in_raft_within_small_limits(rules, limits):
    result = explore(rules=rules, **limits, seconds=300, progress=False)
    print(result)
    assert result


@pytest.mark.further
def test_explore_finds_two_leaders_in_the_built_in_raft_without_votes_persisted():
    result = explore(
        rules=Rules().without("votes_persisted", "pre_vote", "check_quorum"), timers=2, crashes=1, progress=False
    )
    assert "b crashes and restarts" in result.steps
    assert {"Term and Vote Kept", "Election Safety"} == {found.property for found in result.cluster.violations}


def test_chained_explore_searches_find_a_leader_that_lacks_a_committed_entry():
    """Without ``log_up_to_date``, the violation is many steps deep, so each search starts where the last one ended."""
    rules = Rules().without("log_up_to_date", "pre_vote", "check_quorum")

    def a_does_not_lead(nodes):
        return nodes["a"].role != "leader"

    def nothing_committed(nodes):
        return nodes["a"].committed == 0

    led = explore(rules=rules, timers=1, invariants=[a_does_not_lead], progress=False)
    committed = explore(start=led, invariants=[nothing_committed], requests={"a": "x"}, progress=False)
    assert committed.steps[: len(led.steps)] == led.steps
    result = explore(start=committed, timers=1, progress=False)
    assert result.why.startswith("leader_has_committed_entries does not hold: c leads in term 2 without all entries")
    assert result.steps[: len(committed.steps)] == committed.steps
    assert result.cluster["a"].node.log == [(1, "x")]
    assert result.cluster["c"].node.role == "leader"


@pytest.mark.slow
def test_chained_explore_searches_find_the_raft_membership_change_bug_of_2015():
    """Section 4.1 of the dissertation lacks ``own_term_before_change``, so two leaders can make conflicting changes."""
    rules = Rules().without("own_term_before_change", "pre_vote", "check_quorum")

    def a_does_not_lead(nodes):
        return nodes["a"].role != "leader"

    def a_was_not_replaced(nodes):
        return nodes["b"].role != "leader" or not nodes["a"].log

    def b_has_committed_nothing(nodes):
        return nodes["b"].committed == 0

    found = explore(peers=4, rules=rules, timers=1, ordered=False, invariants=[a_does_not_lead], progress=False)
    for limits in (
        {"voters": {"a": ["a", "c", "d"]}, "timers": 1, "invariants": [a_was_not_replaced]},
        {"voters": {"b": ["b", "c", "d"]}, "invariants": [b_has_committed_nothing]},
        {"timers": 1},
    ):
        found = explore(start=found, progress=False, **limits)
    assert found.why.startswith("leader_has_committed_entries does not hold: a leads in term 3 without all entries")
    assert "a client asks a for the voters a, c, d" in found.steps
    assert found.cluster["a"].group.voters() == ("a", "c", "d")
    assert found.cluster["b"].group.voters() == ("b", "c", "d")


def test_a_new_leader_appends_an_entry_of_its_term_before_it_changes_the_voters():
    def a_has_no_entry(nodes):
        return not nodes["a"].log

    found = explore(timers=1, voters={"a": ["a", "c"]}, invariants=[a_has_no_entry], progress=False)
    assert found.verdict == "broken" and found.cluster["a"].group.voters() == ("a", "b", "c")


def test_explore_encodes_states_as_integers_as_in_the_documented_example():
    class Ping(Node):
        def on_start(self):
            if self.id == "a":
                self.send("b", "ping")

        def on_ping(self, sender):
            self.pinged = True
            self.send(sender, "pong")

        def on_pong(self, sender):
            pass

    space = Space(NodeModel(2, Ping, ()), True, False)
    ((_, before),) = space.beginnings(allowed(space.model, Limits()))
    ((_, after),) = space.next(before)
    noise = (1 << 30) - 1
    assert before & ~noise == 1 << 102
    assert after & ~noise == (before & ~noise) + (1 << 30) + (1 << 102) + (1 << 78)


# -- Replaying the steps in a live cluster


def walk(model, seed, limits, steps=40):
    """Takes random steps through the state space, and returns the actions and the final state of each peer."""
    random, space = Random(seed), Space(model, True, False)
    actions, state = random.choice(list(space.beginnings(allowed(space.model, limits))))
    for _ in range(steps):
        found = list(space.next(state))
        if not found:
            break
        action, state = random.choice(found)
        actions.append(action)
    return actions, list(space.locals(state).values())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", range(8))
def test_random_search_path_gives_the_same_state_in_a_live_raft_cluster(seed):
    rules = Rules() if seed % 2 else Rules().without("pre_vote", "check_quorum")
    model = RaftModel(["a", "b", "c"], rules)
    voters = {"a": Wanted("ab"), "b": Wanted("b"), "c": Wanted("abc")}
    actions, state = walk(model, seed, Limits([], {"a": "x", "b": ["y"], "c": "z"}, 2, 2, 8, voters))
    cluster = run_live(model, actions, [])
    assert cluster.violations == []
    for place, peer in enumerate(cluster):
        node = deepcopy(peer.group._host.node)
        node.recorder_events = None
        assert model._settle(node).state == state[place]


class Wild(Raft):
    """Its messages also depend on the clock, on random numbers, and on the number of requests."""

    def __init__(self):
        super().__init__()
        self.start = self.random.random()

    def on_start(self):
        super().on_start()
        self.broadcast("hello", chance=(self.start, self.random.random()), now=self.now)

    def on_hello(self, sender, chance, now):
        self.last = self.random.choice(self.others), now
        self.send_request(sender, chance)

    def on_refusal(self, sender, key, reason):
        self.key = key


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", range(8))
def test_random_search_path_gives_the_same_state_in_a_live_cluster_of_custom_nodes(seed):
    model = NodeModel(3, Wild, ())
    actions, state = walk(model, seed, Limits([], {"a": "x", "b": ["y"], "c": "z"}, 2, 2, 8))
    cluster = run_live(model, actions, [])
    for place, peer in enumerate(cluster):
        host = cluster._protocol.host(peer.id)
        assert vars(host.node) == vars(model.view(state[place]))
        assert set(host.timers.by_key) == set(model.states.values[state[place]].timers)


@pytest.mark.further
@virtual
async def test_cluster_of_a_counterexample_can_be_resumed_but_not_replayed():
    raft = explore(rules=WEAK, timers=2, progress=False)
    paxos = explore(Hasty, invariants=[agreement], requests=PROPOSALS, progress=False)
    for result in (raft, paxos):
        sent, cluster = len(result.timeline.messages()), result.cluster
        assert cluster.clock.paused
        assert cluster.clock.now == pytest.approx(0.0125 * len(result.steps))
        cluster.clock.resume()
        await cluster.clock.advance(10)
        assert len(cluster.timeline.messages()) > sent
        assert len(result.timeline.messages()) == sent
    assert raft.cluster.leader() is not None
    with pytest.raises(ValueError, match="this run cannot be replayed"):
        replay(raft.timeline)


@virtual
async def test_resuming_the_cluster_of_a_counterexample_raises_its_node_failure():
    class Careless(Node):
        def on_client_request(self, request, value):
            raise KeyError(value)

    result = explore(Careless, 1, requests={"a": "x"}, progress=False)
    result.cluster.clock.resume()
    with pytest.raises(NodeFailed, match=r"a has stopped: Careless\.on_client_request raised KeyError: 'x'"):
        await result.cluster.clock.advance(1)


@pytest.mark.slow
def test_counterexample_has_a_plot_and_an_html_image_but_a_passed_search_has_no_image():
    result = explore(Hasty, invariants=[agreement], requests=PROPOSALS, progress=False)
    assert "prepare(ballot=1)" in {text.get_text() for text in result.plot().texts}
    html = result._repr_html_()
    assert "2. a -&gt; b: prepare(ballot=1)\n" in html
    assert 'src="data:image/svg+xml;base64,' in html
    assert "<img" not in explore(Paxos, requests={"a": "x"}, progress=False)._repr_html_()


def test_explore_records_what_nodes_print_instead_of_printing_it(capsys):
    class Loud(Node):
        def on_start(self):
            print("hello")

        def on_client_request(self, request, value):
            print("bye")
            raise ValueError

    result = explore(Loud, 1, requests={"a": 1}, progress=False)
    assert (result.timeline.events()["kind"] == "print").sum() == 2
    assert capsys.readouterr() == ("", "")


# -- Incomplete searches, determinism and invalid arguments


def test_explore_gives_up_with_advice_if_no_event_can_happen():
    result = explore(Paxos, invariants=[agreement], crashes=1, progress=False)
    assert (result.verdict, result.why) == (
        "gave up",
        "nothing can happen: pass requests={'a': ...}, or allow timers=1",
    )
    result = explore(progress=False)
    assert result.why == "nothing can happen: allow timers=1, so that a peer starts an election"


@pytest.mark.further
def test_search_that_gave_up_at_its_limit_can_be_continued_with_start():
    given = {"invariants": [agreement], "requests": PROPOSALS, "progress": False}
    first = explore(Paxos, **given, most_states=500)
    assert (first.verdict, first.why) == ("gave up", "not everything was tried within 500 states")
    assert 500 <= first.states < 600
    with pytest.raises(LookupError, match="there is no counter-example: the verdict is 'gave up'"):
        first.cluster
    with pytest.raises(ValueError, match="losses differs from its value in start, which this search continues"):
        explore(start=first, losses=1, progress=False)
    whole = explore(Paxos, **given, start=first)
    assert (whole.verdict, whole.states) == ("holds", 2_068)
    with pytest.raises(ValueError, match="start has the verdict 'holds', so there is nothing to continue"):
        explore(start=whole, progress=False)
    late = explore(Paxos, **given, seconds=1e-9)
    assert late.why == "not everything was tried within 1e-09 seconds"


def interrupted(calls):
    """Explores Paxos, and sends SIGINT when the invariant is called for the ``calls``-th time."""
    count = 0

    def pressed(nodes):
        nonlocal count
        count += 1
        if count == calls:
            signal.raise_signal(signal.SIGINT)

    return explore(Paxos, invariants=[pressed], requests=PROPOSALS, progress=False)


@pytest.mark.slow
def test_interrupted_search_keeps_its_states_and_can_be_continued():
    async def cell():
        return interrupted(300)

    for result in (interrupted(300), asyncio.run(cell())):
        assert (result.verdict, result.why) == ("gave up", "it was stopped before everything was tried")
        assert result.states >= 300
        assert explore(start=result, progress=False).states == 2_068


SCRIPT = """
from groupkit import explore
from groupkit.textbook import Raft

class Votes(Raft):
    durable = ("term", "log")
    def __init__(self):
        super().__init__()
        self.seen = {"red", "green", "blue"}
    def on_vote(self, sender, term, granted):
        self.seen.add((sender, granted))
        for colour in self.seen:
            self.after(1, self.wait, colour)
        super().on_vote(sender, term, granted)
    def wait(self, colour):
        self.seen.discard(colour)

def one_leader(nodes):
    return sum(node.role == "leader" for node in nodes) < 2

result = explore(Votes, invariants=[one_leader], timers=2, crashes=1, progress=False)
print(result.verdict, result.states, *result.steps, result.timeline.digest(), sep="\\n")
"""


@pytest.mark.slow
def test_explore_finds_the_same_steps_under_any_hash_seed():
    def printed(seed):
        env = {**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": os.pathsep.join(sys.path)}
        return subprocess.run(
            [sys.executable, "-c", SCRIPT], env=env, capture_output=True, text=True, check=True
        ).stdout

    first = printed("0")
    assert first.startswith("broken\n")
    assert [printed(seed) for seed in ("1", "4242")] == [first, first]


@pytest.mark.parametrize(
    ("given", "error", "text"),
    [
        ({"losses": -1}, ValueError, "losses is a whole number from 0"),
        ({"crashes": "x"}, TypeError, "crashes is a whole number from 0"),
        ({"timers": True}, TypeError, "timers is a whole number from 0"),
        ({"timers": 1.5}, TypeError, "timers is a whole number from 0"),
        ({"most_states": None}, TypeError, "most_states is a whole number from 0"),
        ({"seconds": 0}, ValueError, "seconds is a finite number of seconds, more than 0, not 0"),
        ({"ordered": 1}, TypeError, "ordered is True or False"),
        ({"ignore": [1]}, TypeError, "ignore must contain attribute names as strings, not 1"),
        ({"invariants": agreement}, TypeError, r"write invariants=\[agreement\]"),
        ({"requests": "a"}, TypeError, "requests must be a dict that maps peers to requests"),
        ({"requests": {"z": 1}}, ValueError, "a request is addressed to 'z', but the peers are a, b, c"),
        ({"requests": {"a": print}}, TypeError, "the request of a is not plain data"),
        ({"start": 3}, TypeError, "start must be an earlier result of explore, not 3"),
        ({"rules": Rules()}, TypeError, "rules= applies only to the built-in Raft"),
        ({"node": {"a": Paxos}}, TypeError, r"explore\(peers=\{...\}\)"),
        ({"node": None, "ignore": "x"}, TypeError, r"ignore=\('x',\) applies only to your own protocols"),
        ({"node": None, "rules": 1}, TypeError, "rules must be a Rules object, not 1"),
        ({"node": None, "requests": {"z": 1}}, ValueError, "a request is addressed to 'z', but the peers are a, b, c"),
        ({"voters": {"a": ["a"]}}, TypeError, "voters= applies only to the built-in Raft: omit it when you explore"),
        (
            {"node": None, "voters": {"a": "ab"}},
            TypeError,
            "voters must be a dict that maps peers to the voters requested from them, such as .*, not {'a': 'ab'}",
        ),
        (
            {"node": None, "timers": 1, "invariants": [lambda nodes, history: True]},
            TypeError,
            "an invariant asks for history, which is not available in a search of the built-in Raft",
        ),
    ],
)
def test_explore_rejects_invalid_arguments_with_a_specific_message(given, error, text):
    with pytest.raises(error, match=text):
        explore(**{"node": Paxos, "progress": False, **given})


def test_explore_rejects_requests_for_a_node_without_on_client_request():
    class Quiet(Node):
        pass

    with pytest.raises(TypeError, match=r"Quiet takes no requests: define on_client_request\(self, request, value\)"):
        explore(Quiet, requests={"a": 1}, progress=False)


def test_explore_rejects_node_attributes_that_cannot_be_copied():
    class Odd(Node):
        def on_start(self):
            self.numbers = (number for number in range(3))

    with pytest.raises(TypeError, match=r"explore copies the attributes of nodes, but <generator .* cannot be copied"):
        explore(Odd, 1, progress=False)


@pytest.mark.parametrize(("kind", "verdict"), [("heartbeat", "broken"), ("append", "holds")])
def test_raft_messages_in_explore_have_the_same_kinds_as_in_a_live_cluster(kind, verdict):
    def never_sent(nodes, messages):
        return all(message.kind != kind for message in messages)

    assert explore(peers=2, rules=WEAK, timers=1, invariants=[never_sent], progress=False).verdict == verdict
