"""Tests that invariants see the same states and histories in ``explore`` as in a live cluster.

The expected views come from live clusters that replay every path through ``Stepping.choices``. Further tests cover
searches that end early, and invariants that keep state or collect values.
"""

import threading
from functools import partial
from io import BufferedWriter, BytesIO, TextIOWrapper
from random import Random
from types import SimpleNamespace

import pytest

from groupkit import Node, Stepping, explore
from groupkit.experiments.explore import search, walks
from groupkit.experiments.explore.deadline import TooLate
from groupkit.experiments.explore.live_run import run_live
from tests.seeds import seeds

pytestmark = pytest.mark.further


class Server(Node):
    """Handles each request in the way that its value specifies."""

    def __init__(self, first=None):
        self.first, self.value, self.waiting = first, None, []

    def on_start(self):
        if self.first:
            self.send_request(self.id, self.first, key=1)

    def on_client_request(self, request, value):
        self.value = value
        if value == "wait":
            self.waiting.append(request)
            self.after(1, self.serve)
        elif value == "refuse":
            self.refuse(request)
        elif value == "forward" and self.id != "a":
            self.forward(request, "a")
        else:
            self.answer(request, self.id)
        while value == "flush" and self.waiting:
            self.serve()
        if value in ("ask itself", "ask other"):
            self.send_request(self.id if value == "ask itself" else self.others[0], "answer")

    def serve(self):
        if self.waiting:
            self.answer(self.waiting.pop(), "late")

    def on_answer(self, sender, key, result):
        if key == 1:
            self.send_request(self.id, "wait")


def view_of(nodes, history):
    """Returns the nodes' values and the history, with each time replaced by its rank."""
    times = sorted({time for one in history for time in (one.call, one.ret) if time is not None})
    rank = {time: place for place, time in enumerate(times)}
    calls = tuple((one.client, one.input, one.output, rank[one.call], rank.get(one.ret)) for one in history)
    return tuple((node.id, node.value) for node in nodes), calls


def live_views(play):
    """Yields, for each path, the views of a live cluster at its start and after each step."""
    seen = []
    run_live(play._board.model, play._now.actions, [lambda nodes, history: seen.append(view_of(nodes, history))])
    yield (seen[-1],)
    for choice in play.choices:
        play.take(choice)
        yield from ((seen[-1], *later) for later in live_views(play))
        play.undo()


def never(view):
    return lambda nodes, history: view_of(nodes, history) != view


class NeverInARow:
    def __init__(self, *views):
        self.views, self.last = views, None

    def __call__(self, nodes, history):
        before, self.last = self.last, view_of(nodes, history)
        return (before, self.last) != self.views


def always(nodes):
    return True


@pytest.mark.parametrize("seeds", [[0], pytest.param(seeds(15), marks=pytest.mark.slow)])
def test_a_search_finds_a_violation_exactly_if_a_live_cluster_has_one(seeds):
    for seed in seeds:
        compare(Random(seed))


def compare(random):
    peers = random.choice([["a", "b"], ["a", "client"], ["a", "b", "c"]])
    values = ["wait", "wait", "answer", "refuse", "forward", "flush", "ask itself", "ask other"]
    given = {
        "node": partial(Server, random.choice([None, None, "wait", "answer"])),
        "peers": peers,
        "requests": [(random.choice(peers), random.choice(values)) for _ in range(2)],
        "timers": random.randrange(2) if len(peers) == 2 else 0,
        "down": random.randrange(len(peers)),
        "settled": always,
        "progress": False,
    }
    paths = sorted(live_views(Stepping(**given)), key=len)
    views = frozenset(path[-1] for path in paths)
    assert explore(**given, invariants=[lambda nodes, history: view_of(nodes, history) in views])
    for *_, before, view in random.choices(paths[1:], k=4):
        for check, end in [(never(view), (view,)), (NeverInARow(before, view), (before, view))]:
            if end != (view, view):
                fewest = next(len(path) - 1 for path in paths if path[-len(end) :] == end)
                result = explore(**given, invariants=[check])
                assert (result.verdict, len(result.steps)) == ("broken", fewest), (given, end)
                assert len(Stepping(**given, invariants=[check]).hint().steps) == fewest


def test_explore_goal_sees_the_order_of_requests_in_the_history():
    def b_is_not_first(nodes, history):
        return len(history) == 2 and min(history, key=lambda one: one.call).output == "a"

    class Late(Server):
        def serve(self):
            self.answer(self.waiting.pop(), self.id)

    assert explore(Late, 2, requests={"a": "wait", "b": "wait"}, timers=0, settled=b_is_not_first).verdict == "broken"


def test_explore_states_its_assumption_if_there_are_too_many_orders_of_requests(monkeypatch):
    def result_of(check, most):
        requests = dict.fromkeys("abcd", "wait")
        return explore(Server, 4, requests=requests, timers=0, invariants=[check], most_states=most, progress=False)

    monkeypatch.setattr(search, "WALK_STEPS", 0)
    for most, assumed in [(30, True), (100, False)]:
        result = result_of(lambda nodes, history: len(history) < 5, most)
        assert result and ("assumed: the order of consecutive requests" in repr(result)) == assumed
    assert result_of(lambda nodes, history: all(one.call >= 0 for one in history), 30).verdict == "gave up"


def test_counterexample_stops_a_peer_only_if_that_makes_it_shorter():
    def steps(check):
        return explore(Server, 2, requests={"a": 1, "b": 1}, invariants=[check], settled=always, down=1).steps

    assert steps(lambda nodes: len(nodes) == 2 and not nodes["a"].value) == ["a client asks a for 1"]
    assert steps(lambda nodes: len(nodes) == 2 and not all(n.value for n in nodes)) == ["a crashes and stays down"]


def test_explore_drops_messages_to_a_peer_that_stays_down():
    def not_lost(nodes, messages):
        return not nodes["a"].value or len(nodes) == 2 or bool(messages)

    result = explore(Server, 2, requests={"a": "ask other"}, invariants=[not_lost], settled=always, down=1)
    assert result.steps == ["a client asks a for 'ask other'", "b crashes and stays down"]


def test_explore_can_deliver_a_forwarded_request_before_one_listed_earlier():
    checks = [lambda nodes: nodes["a"].value != "forward"]
    assert explore(Server, 2, requests={"a": 1, "b": "forward"}, invariants=checks).verdict == "broken"


def test_violation_in_explore_refers_to_requests_by_their_step_numbers():
    def one_call(nodes, history):
        assert len(history) < 2, str(history[1])

    result = explore(Server, 1, requests=[("a", "wait")] * 2, timers=0, invariants=[one_call])
    assert result.why.endswith("(called in step 2, never answered)")


# -- a search that ends early


def walked(**more):
    requests = [("a", number) for number in range(3)] + [(peer, "x") for peer in "bcd"]
    checks = [lambda nodes: not all(node.value for node in nodes)]
    return explore(Server, 4, requests=requests, invariants=checks, most_states=0, progress=False, **more)


@pytest.mark.parametrize("error", [TooLate, KeyboardInterrupt])
@pytest.mark.parametrize("place", [(walks.Walks, "_try"), (walks.Walks, "_search_shorter"), (search.Search, "_expand")])
def test_explore_keeps_a_violation_if_the_search_for_a_shorter_path_is_interrupted(monkeypatch, place, error):
    def end(*arguments):
        raise error

    monkeypatch.setattr(*place, end)
    assert walked().cluster.violations


def test_search_for_a_shorter_counterexample_respects_the_time_limit(monkeypatch):
    unhurried, later = walked(), search.time.monotonic() + 100
    late_clock = SimpleNamespace(monotonic=lambda: later)
    monkeypatch.setattr(walks.Walks, "_search_shorter", lambda _: monkeypatch.setattr(search, "time", late_clock))
    result = walked()
    assert result.verdict == "broken" and result.states < unhurried.states


# -- invariants that remember or collect


class WriteOnce(Server):
    def on_client_request(self, request, value):
        self.value = self.value or value


class Notes:
    pass


def a_file():
    return TextIOWrapper(BufferedWriter(BytesIO()), encoding="utf-8")


@pytest.mark.parametrize("make", [int, a_file, lambda: a_file().write, threading.Lock, lambda: (n for n in "x")])
@pytest.mark.parametrize("holder", [Notes, SimpleNamespace])
def test_stateful_invariant_gives_the_right_verdict_if_it_holds_uncopyable_objects(make, holder):
    def verdict(node, rule):
        notes, tool = holder(), make()
        notes.seen, notes.tools = {}, {"all": [make()]}

        def check(nodes):
            notes.seen[nodes["a"].value] = tool
            return rule(list(notes.seen))

        return explore(node, 1, requests=[("a", 1), ("a", 2)], invariants=[check], progress=False).verdict

    assert verdict(WriteOnce, lambda seen: len(seen) < 3) == "holds"
    assert verdict(Server, lambda seen: len(seen) < 3) == "broken"
    assert verdict(Server, lambda seen: seen != [None, 2]) == "broken"  # a shared memory would hide this


def test_invariant_that_uses_a_lock_can_collect_values_during_explore():
    seen, lock = [], threading.Lock()

    def check(nodes):
        with lock:
            seen.append(nodes["a"].value)
        return nodes["a"].value != 3

    assert explore(WriteOnce, 1, requests=[("a", 1), ("a", 2)], invariants=[check], progress=False)
    assert seen == [None, 1, 2]


def test_manual_stepping_calls_an_invariant_that_only_collects_values_once_per_step(capsys):
    seen = []

    def collect(nodes):
        seen.append(nodes["a"].value)

    def show(nodes):
        print(nodes["a"].value)

    checks = [lambda nodes: not nodes["a"].value, collect, show]
    Stepping(WriteOnce, 1, requests=[("a", 1), ("a", 2)], invariants=checks).take("a client asks a for 1", "a client")
    assert (seen, capsys.readouterr().out) == ([None, 1, 1], "None\n1\n1\n")
