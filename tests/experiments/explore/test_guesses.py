"""Whether an invariant seems able to fail changes no verdict: an idle ``assert`` in it makes no difference."""

import pytest

from groupkit import Node, explore
from groupkit.experiments.explore.manual.stepping import Stepping

pytestmark = [pytest.mark.further, pytest.mark.filterwarnings("ignore::groupkit.ExploreWarning")]


class First(Node):
    """Keeps the first value that it gets."""

    def __init__(self):
        self.value, self.count = None, 0

    def on_client_request(self, request, value):
        self.value, self.count = self.value or value, self.count + 1


class Last(First):
    def on_client_request(self, request, value):
        self.value, self.count = value, self.count + 1


# Each says that a value never changes, and fails without assert, raise or return.
BODIES = {
    "unpacks": "if value: ever.add(value); (one,) = ever",
    "looks up": "if value: {True: 1}[first.setdefault(0, value) == value]",
    "divides": "nonlocal before; 1 / (before in (None, value)); before = value",
    # On one memory for all ways, this one never fails: it has seen each count before.
    "looks once": "if nodes['a'].count not in first: first[nodes['a'].count] = value; {True: 1}[first.get(1) == value]",
    "skips": "if value not in ever: ever.add(value); {True: 1}[nodes['a'].count < 2]",
}


def invariant(body, more):
    scope = {"__name__": __name__}
    exec(
        f"""
def make():
    ever, first, before = set(), {{}}, None
    def never_changes(nodes):
        value = nodes["a"].value
        {body}
        {more}
    return never_changes
""",
        scope,
    )
    return scope["make"]()


def verdict(node, check):
    try:
        return explore(node, 1, requests=[("a", "x"), ("a", "y")], invariants=[check], progress=False).verdict
    except (ValueError, KeyError, ZeroDivisionError):
        return "raised"


@pytest.mark.parametrize("more", ["", "assert nodes"])
@pytest.mark.parametrize("body", BODIES)
def test_the_verdict_is_that_of_the_protocol(body, more):
    assert verdict(First, invariant(BODIES[body], more)) == "holds"
    assert verdict(Last, invariant(BODIES[body], more)) == "raised"


EVER = set()


def test_memory_in_a_global_is_refused_when_the_invariant_fails():
    def never_changes(nodes):
        EVER.update(filter(None, [nodes["a"].value]))
        (_,) = EVER or [None]

    with pytest.raises(TypeError, match="an invariant changes EVER"):
        verdict(First, never_changes)


def test_a_collector_sees_each_state_once_and_may_keep_anything():
    values, kept = [], []

    def collects(nodes):
        values.append((nodes["a"].value, nodes["a"].count))

    def keeps(nodes):
        kept.append(nodes)

    assert verdict(First, collects) == verdict(First, keeps) == "holds"
    assert len(values) == len(set(values)) == len(kept) == 5


def test_steps_by_hand_do_not_mix_two_ways():
    kept = []

    def keeps(nodes):
        kept.append(nodes)

    checks = [invariant(BODIES["unpacks"], ""), keeps]
    steps = Stepping(First, 1, requests=[("a", "x"), ("a", "y")], invariants=checks)
    for choice in list(steps.choices):
        steps.take(choice)
        assert not steps.violation
        steps.undo()
    assert kept


@pytest.mark.parametrize("crashes", [0, 1])
@pytest.mark.parametrize("memory", ["set", "variable", "object"])
def test_one_invariant_notes_what_another_one_checks(memory, crashes):
    counts, highest = set(), 0

    def add(nodes):
        counts.add(nodes["a"].count)

    def assign(nodes):
        nonlocal highest
        highest = max(highest, nodes["a"].count)

    class Monitor:
        highest = 0

        def note(self, nodes):
            self.highest = max(self.highest, nodes["a"].count)

        def check(self, nodes):
            return nodes["a"].count == self.highest

    monitor = Monitor()
    invariants = {
        "set": [add, lambda nodes: nodes["a"].count == max(counts, default=0)],
        "variable": [assign, lambda nodes: nodes["a"].count == highest],
        "object": [monitor.note, monitor.check],
    }[memory]
    result = explore(First, 2, requests={"a": 1, "b": 1}, crashes=crashes, invariants=invariants, progress=False)
    assert result.verdict == ("broken" if crashes else "holds")  # only a crash lowers a count
    assert result.steps == ["a client asks a for 1", "a crashes and restarts"] * crashes
