"""Tests of what belongs to a state in ``explore``.

A state includes whatever the nodes and the invariants keep, so that one branch of the search cannot affect another.
Code that changes shared data, or depends on the order of a set, must be rejected.
"""

from copy import copy
from dataclasses import dataclass
from functools import partial

import pytest

from groupkit import Node, explore
from groupkit.textbook import Raft
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further


class Box:
    def __init__(self):
        self.number = 0


class Counts(Node):
    def __init__(self):
        self.count = 0

    def other(self):
        """Another event, so that there are branches."""


class WithObject(Counts):
    """Keeps its count in an object that is the argument of a timer."""

    def on_start(self):
        self.after(1, self.go, Box())
        self.after(1, self.other)

    def go(self, box):
        box.number += 1
        self.count = box.number
        self.after(1, self.go, box)


class WithFunction(Counts):
    """Keeps its count in a closure, which also changes the node."""

    def on_start(self):
        calls = 0

        def call():
            nonlocal calls
            calls += 1
            self.count = calls

        self.call = call
        self.after(1, self.go)
        self.after(1, self.other)

    def go(self):
        self.call()
        self.after(1, self.go)


class WithDefault(WithFunction):
    def on_start(self):
        self.call = lambda calls=[]: calls.append(1) or setattr(self, "count", len(calls))
        self.after(1, self.go)
        self.after(1, self.other)


class WithPartial(WithFunction):
    def on_start(self):
        self.calls = []
        self.add = partial(self.calls.append, 1)
        self.after(1, self.go)
        self.after(1, self.other)

    def call(self):
        self.add()
        self.count = len(self.calls)


class WithMethod(WithPartial):
    """Counts through a bound method of another object."""

    def on_start(self):
        super().on_start()
        self.add = Steps(self).step


class Steps:
    def __init__(self, node):
        self.node = node

    def step(self):
        self.node.calls.append(self)


@pytest.mark.parametrize("node", [WithObject, WithFunction, WithDefault, WithPartial, WithMethod])
def test_objects_in_timers_closures_and_partials_belong_to_the_explored_state(node):
    """The count must be exactly 3 after three steps, whatever other branches of the search have done."""
    below, most = (lambda nodes: nodes["a"].count < 3), (lambda nodes: nodes["a"].count <= 3)
    result = explore(node, 1, invariants=[below], timers=3, progress=False)
    assert (result.verdict, len(result.steps), result.cluster["a"].node.count) == ("broken", 3, 3)
    assert explore(node, 1, invariants=[most], timers=3, progress=False)


def test_explore_treats_a_method_and_the_one_it_overrides_as_separate_timers():
    class Base(Node):
        def __init__(self):
            self.ticks = []

        def tick(self):
            self.ticks.append("old")

    class Both(Base):
        def on_start(self):
            self.after(1, super().tick)
            self.after(1, self.tick)

        def tick(self):
            self.ticks.append("new")

    def not_both(nodes):
        return nodes["a"].ticks != ["new", "old"]

    result = explore(Both, 1, invariants=[not_both], timers=2, progress=False)
    assert result.steps == ["the timer tick of a runs out", "the timer Base.tick of a runs out"]


class Missing:
    """A sentinel that means "no value"."""


@pytest.mark.parametrize("nothing", [object(), Missing(), Missing])
def test_sentinel_value_keeps_its_identity_in_explore(nothing):
    class Slot(Node):
        def __init__(self):
            self.value = nothing
            self.full = False

        def on_client_request(self, request, value):
            self.full = self.value is not nothing
            self.value = value

    def empty(nodes):
        return not nodes["a"].full

    assert explore(Slot, 1, invariants=[empty], requests={"a": 1}, progress=False)


# -- Invariants that remember


class OneLeaderATerm:
    def __init__(self):
        self.leaders = {}

    def __call__(self, nodes):
        return all(self.leaders.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")


def in_a_closure():
    leaders = {}

    def one_leader_a_term(nodes):
        return all(leaders.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")

    return one_leader_a_term


class Forgetful(Raft):
    durable = ("term", "log")


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("make", [OneLeaderATerm, in_a_closure, lambda: OneLeaderATerm().__call__])
def test_stateful_invariant_remembers_only_its_own_path_of_the_search(make):
    check = make()
    for _ in range(2):  # it can be used again
        assert explore(Raft, invariants=[check], timers=1, progress=False)
    result = explore(Forgetful, invariants=[check], timers=2, crashes=1, progress=False)
    assert (result.verdict, len(result.steps)) == ("broken", 7)


LEADERS = {}


def one_leader_a_term(nodes):
    return all(LEADERS.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")


def test_explore_rejects_an_invariant_that_keeps_state_in_a_global():
    with pytest.raises(TypeError, match=r"an invariant changes LEADERS, which all branches of the search share\. Keep"):
        explore(Raft, invariants=[one_leader_a_term], timers=1, progress=False)


def test_explore_rejects_an_invariant_that_modifies_a_node():
    def last_is_largest(nodes):
        return not nodes["a"].seen or nodes["a"].seen.pop() == "y"

    class Keeps(Node):
        def __init__(self):
            self.seen = []

        def on_client_request(self, request, value):
            self.seen.append(value)

    with pytest.raises(TypeError, match="an invariant modified a node, but it must only read"):
        explore(Keeps, 1, invariants=[last_is_largest], requests={"a": "y"}, progress=False)


def test_mutable_request_value_belongs_to_the_explored_state():
    class Takes(Node):
        def __init__(self):
            self.request, self.left = None, 9

        def on_client_request(self, request, value):
            self.request = request
            self.after(1, self.take)
            self.after(1, self.wait)

        def take(self):
            self.request.value.pop()
            self.left = len(self.request.value)

        def wait(self):
            """Another event, so that there are branches."""

    result = explore(Takes, 1, invariants=[lambda nodes: nodes["a"].left > 1], requests={"a": [1, 2, 3]}, timers=2,
                     progress=False)  # fmt: skip
    assert result


# -- What all nodes share


TOTAL = 0
SEEN = []


class OfClass(Counts):
    total = 0

    def on_client_request(self, request, value):
        type(self).total += 1
        self.count = self.total


class OfModule(Counts):
    def on_client_request(self, request, value):
        global TOTAL
        TOTAL += 1
        self.count = TOTAL


class OfList(Counts):
    def on_client_request(self, request, value):
        SEEN.append(value)
        self.count = len(SEEN)


class OfDefault(Counts):
    def __init__(self, seen=[]):  # noqa: B006
        super().__init__()
        self.seen = seen

    def on_client_request(self, request, value):
        self.seen.append(value)
        self.count = len(self.seen)


def of_factory():
    seen = []
    return lambda: OfDefault(seen)


@pytest.mark.parametrize(
    ("node", "name"),
    [
        (OfClass, r"OfClass\.total"),
        (OfModule, "TOTAL"),
        (OfList, "SEEN"),
        (OfDefault, "a default argument of __init__"),
        (of_factory(), "seen"),
    ],
)
def test_explore_rejects_a_handler_that_changes_data_shared_by_all_nodes(node, name):
    with pytest.raises(TypeError, match=f"a handler of Of.* changes {name}, which all nodes and all branches"):
        explore(node, 2, invariants=[lambda nodes: True], requests={"a": 1, "b": 2}, progress=False)


# -- Sets


class Waiting(Node):
    def __init__(self):
        self.waiting, self.first, self.last = set(), None, None

    def on_client_request(self, request, value):
        self.waiting.add(value)
        if len(self.waiting) == 3:
            self.choose()


class Pops(Waiting):
    def choose(self):
        self.first = self.waiting.pop()


class Others(Waiting):
    def choose(self):
        self.first = next(iter(self.waiting - {"x"}))


class Remaining(Waiting):
    """The set in the state has one element, and what is left of another set has two."""

    def on_client_request(self, request, value):
        self.waiting.add(value)
        self.first = next(iter({"x", "y", "z"} - self.waiting), None)


class Lists(Waiting):
    def choose(self):
        self.first = dict.fromkeys(self.waiting)
        self.last = self.first.popitem()


class Sorts(Waiting):
    def choose(self):
        self.first = min(self.waiting)


class TakesAll(Waiting):
    """Its dict has the order of a set, but does nothing with it."""

    def choose(self):
        self.first = dict.fromkeys(self.waiting)
        while self.waiting:
            self.send(self.waiting.pop(), "go")

    def on_go(self, sender):
        self.last = len(self.first or ())


@pytest.mark.parametrize("node", [Pops, Others, Lists, Remaining])
def test_explore_rejects_a_handler_that_depends_on_the_order_of_a_set(node):
    requests = [("a", "x"), ("a", "y"), ("a", "z")]
    with pytest.raises(TypeError, match=f"{node.__name__} depends on the order of a set, .* a client asks a for "):
        explore(node, 1, invariants=[lambda nodes: nodes["a"].first != "y"], requests=requests, progress=False)


@pytest.mark.parametrize("node", [Sorts, TakesAll])
def test_explore_accepts_uses_of_sets_whose_order_does_not_matter(node):
    requests = [("a", "a"), ("a", "b"), ("a", "c")]
    assert explore(node, invariants=[lambda nodes: nodes["a"].first != "b"], requests=requests, progress=False)


# -- Counter-examples are played again


def test_explore_gives_up_if_a_live_cluster_does_not_reproduce_the_violation(tmp_path):
    path = tmp_path / "numbers"
    path.write_text("xy", encoding="utf-8")

    with path.open(encoding="utf-8") as file:

        class Reads(Node):
            def __init__(self):
                self.text = ""

            def on_client_request(self, request, value):
                self.text = file.read(1)  # explore cannot see that the file position has changed

        def no_y(nodes):
            return nodes["b"].text != "y"

        result = explore(Reads, 2, invariants=[no_y], requests={"a": 1, "b": 1}, progress=False)
    assert (result.verdict, result.steps) == ("gave up", [])
    assert result.why.startswith("a way to a violation was found, but a live cluster does something else (no_y does")


# -- Duplicates, several requests and class details


def test_explore_delivers_a_message_twice_only_if_duplicates_allows_it():
    class Votes(Node):
        def __init__(self):
            self.votes = 0

        def on_client_request(self, request, value):
            self.broadcast("candidate")

        def on_candidate(self, sender):
            self.send(sender, "vote")

        def on_vote(self, sender):
            self.votes += 1

    def at_most_two(nodes):
        return nodes["a"].votes <= 2

    given = {"invariants": [at_most_two], "requests": {"a": 1}, "progress": False}
    assert explore(Votes, **given)
    result = explore(Votes, **given, duplicates=1)
    assert (result.verdict, len(result.steps)) == ("broken", 6)
    assert "c -> a: vote(), which will arrive again" in result.steps
    assert result.cluster["a"].node.votes == 3
    assert (result.timeline.messages()["fate"] == "duplicate").sum() == 1
    assert explore(peers=2, timers=1, duplicates=1, progress=False)


def test_explore_reorders_two_requests_to_the_same_peer():
    class Adds(Node):
        def __init__(self):
            self.total = 0

        def on_client_request(self, request, value):
            self.total = self.total * 2 + value

    def not_seven(nodes):
        return nodes["a"].total != 7

    result = explore(Adds, 1, invariants=[not_seven], requests=[("a", 1), ("a", 3)], progress=False)
    assert result.steps == ["a client asks a for 3", "a client asks a for 1"]


def test_explore_treats_class_annotations_as_neither_state_nor_a_check():
    """Annotations are a function, which can raise and which refers to the dict of the class."""

    @dataclass
    class Entry:
        value: int

    class Plain:
        value: int

    class Keeper(Node):
        last: Entry | None = None

        def on_client_request(self, request, value: int):
            self.last = copy(Entry(value))  # the first copy adds an attribute to the class

    def forgets_return(nodes):
        _ = all(node.last != Entry(2) and not isinstance(node, Plain) for node in nodes)

    assert_no_verdict(
        explore(Keeper, 1, requests={"a": 1}, invariants=[forgets_return], progress=False),
        "forgets_return seems unable to fail",
    )


def test_frozen_dataclass_constant_keeps_its_identity_in_explore():
    @dataclass(frozen=True)
    class Nothing:
        pass

    nothing = Nothing()

    class Once(Node):
        def __init__(self):
            self.value = nothing

        def on_client_request(self, request, value):
            if self.value is nothing:
                self.value = value

    result = explore(Once, 1, requests={"a": 1}, invariants=[lambda nodes: nodes["a"].value != 1], progress=False)
    assert result.steps == ["a client asks a for 1"]
