"""Tests that ``explore`` tries the possible results of ``self.random``, and reports its assumptions.

The expected number of states follows from the number of results of each call. The count for Ben-Or's protocol comes
from the TLC model checker.
"""

import pytest

from groupkit import Node, check, explore
from groupkit.check import checker
from tests.experiments.explore import course
from tests.experiments.explore.course import agreed
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

AB = {"a": 1, "b": 1}


def deciding(draw):
    class Coin(Node):
        def __init__(self):
            self.decided, self.kept, self.flip = None, self.random, self.random.randrange

        def on_client_request(self, request, value):
            self.decided = draw(self)

    return Coin


def shuffled(node):
    names = list("xyz")
    node.random.shuffle(names)
    return "".join(names)


def until_another(node):
    while (name := node.random.choice("abc")) == node.id:
        pass
    return name


@pytest.mark.parametrize(
    ("draw", "results", "sampled"),
    [
        (lambda node: node.random.choice({0, 1}), 2, False),
        (lambda node: node.random.randint(1, 10), 10, False),
        (lambda node: node.random.getrandbits(2), 4, False),
        (lambda node: node.random.choices("wxyz", [1, 5, 0, 1])[0], 3, False),
        (lambda node: tuple(node.random.sample("xyz", 2)), 6, False),
        (lambda node: sum(node.random.randrange(2) for _ in range(6)), 7, False),
        (lambda node: node.kept.randrange(3), 3, False),
        (lambda node: node.flip(3), 3, False),
        (shuffled, 6, False),
        (until_another, 2, True),
        (lambda node: node.random.random() < 0.01, 2, True),
        (lambda node: node.random.randrange(100), 2, True),
    ],
)
def test_explore_tries_every_result_of_a_small_random_draw_and_samples_the_others(draw, results, sampled):
    alone = explore(deciding(draw), 1, requests={"a": 1})
    assert alone.states == 1 + results and any("only samples" in one for one in alone.assumptions) == sampled
    assert alone.verdict == ("gave up" if sampled else "holds")
    both = explore(deciding(draw), 2, requests=AB, invariants=[agreed])
    assert both.verdict == "broken" and "; b draws " in both.steps[1]


def test_counterexample_steps_show_the_random_values_that_were_drawn():
    result = explore(deciding(lambda node: node.random.choice(["heads", "tails"])), requests=AB, invariants=[agreed])
    assert result.steps == ["a client asks a for 1; a draws 'heads'", "a client asks b for 1; b draws 'tails'"]


def test_peers_in_explore_draw_equal_random_numbers_with_the_same_seed_and_different_floats_without():
    assert explore(deciding(lambda node: node.random.seed(7) or node.flip(5)), requests=AB, invariants=[agreed])
    differ = [lambda nodes: nodes[0].decided is None or nodes[0].decided != nodes[1].decided]
    assert_no_verdict(
        explore(deciding(lambda node: node.random.random()), requests=AB, invariants=differ), "only samples of random"
    )


@pytest.mark.parametrize("where", ["__init__", "on_start"])
def test_explore_tries_the_random_draws_in_init_and_on_start(where):
    def draw(self):
        self.decided = self.random.choice((0, 1))

    def divide(self):
        self.decided = 1 / self.random.choice((1, 0))

    result = explore(type("Coin", (Node,), {where: draw}), 2, invariants=[agreed])
    assert result.steps == ["a starts; a draws 0", "b starts; b draws 1"]
    assert explore(start=result, crashes=1, invariants=[lambda nodes: not agreed(nodes)]).verdict == "broken"
    failed = explore(type("Coin", (Node,), {"on_start": divide}), 2)
    assert failed.verdict == "broken" and "ZeroDivisionError" in failed.why and "draws 0" in failed.steps[0]


@pytest.mark.slow
def test_explore_verifies_ben_or_and_finds_the_bug_in_its_eager_variants():
    result = explore(course.BenOr, invariants=[agreed], progress=False)
    assert result and result.states == 139_701  # as in TLC
    for eager in (course.BenOrEager, course.BenOrEagerMirror):
        assert explore(eager, invariants=[agreed], progress=False).verdict == "broken"


@pytest.mark.parametrize(
    "timeout",
    [
        lambda node: (1, 2),
        lambda node: node.random.uniform(1, 2),
        lambda node: node.random.choice((1, 2, 3)),
        lambda node: node.random.expovariate(1),
        lambda node: setattr(node, "timeout", node.random.uniform(1, 2)) or node.timeout,
        lambda node: setattr(node, "timeout", node.random.randint(150, 300)) or node.timeout / 1000,
    ],
)
def test_random_timeouts_add_no_states_to_a_search(timeout):
    def ticking(seconds):
        class Ticks(Node):
            def on_start(self):
                self.after(seconds(self), self.tick)

            def tick(self):
                self.broadcast("tock")

            def on_tock(self, sender):
                self.on_start()

        return explore(Ticks, timers=2).states

    assert ticking(timeout) == ticking(lambda node: 1)


def test_random_walks_in_explore_try_different_random_draws():
    class Lucky(Node):
        def on_start(self):
            self.got = ()
            self.broadcast("ball")

        def on_ball(self, sender):
            self.got += (self.random.randrange(2),)
            self.send(sender, "ball")

    result = explore(Lucky, 2, invariants=[lambda nodes: sum(nodes[0].got) < 3], most_states=2)
    assert sum(step.endswith("a draws 1") for step in result.steps) == 3


# -- Assumptions


def test_explore_lists_its_assumptions_and_checks_each_history_only_once(monkeypatch):
    judged, linearizable = [], checker.linearizable
    monkeypatch.setattr(
        checker, "linearizable", lambda *given, **_: judged.append(repr(given[0])) or linearizable(*given)
    )
    requests = {"a": ("put", "x", 1), "b": ("get", "x")}
    result = explore(course.ABDLazy, invariants=[check.Linearizable(check.KeyValueModel)], requests=requests)
    assert repr(result).splitlines()[1:-1] == [
        "assumed: links deliver messages in order: pass ordered=False to try any order",
        "assumed: a message that a peer sends to itself arrives immediately, and is never",
        "  lost",
        "invariants: Linearizable",
        "limits: 3 peers, 2 requests, losses=0, duplicates=0, crashes=0, timers=0",
    ]
    assert 5 < len(judged) == len(set(judged)) < result.states / 10
    assert len(explore(course.Ring, requests=AB, ordered=False).assumptions) == 1


def test_explore_gives_up_if_a_node_reads_self_now():
    assert_no_verdict(
        explore(course.LeaseByClock, invariants=[course.one_holder], requests={"b": 1, "c": 1}, timers=1),
        "LeaseByClock uses self.now",
    )
    assert_no_verdict(
        explore(deciding(lambda node: node.now), requests=AB), "Coin uses self.now"
    )  # in a helper function


def test_counterexample_notes_that_a_later_timer_overtakes_an_earlier_one():
    (note,) = explore(course.Lease, invariants=[course.one_holder], requests={"b": 1, "c": 1}, timers=1).notes
    assert "these steps need a later timer to overtake an earlier one" in note
    assert "the timer free of a runs out before the timer drop of b runs out" in note


@pytest.mark.parametrize(("short", "long", "overtakes"), [(1, 2.5, True), (1, 3.5, False), ((0.5, 9), (1, 2), False)])
def test_note_about_overtaking_timers_accounts_for_the_sum_of_consecutive_timers(short, long, overtakes):
    class Race(Node):
        def on_start(self):
            self.count = 0
            self.after(short if self.id == "a" else long, self.tick)

        def tick(self):
            self.count += 1
            self.after(short, self.tick)

    assert len(explore(Race, 2, timers=3, invariants=[lambda nodes: nodes["a"].count < 3]).notes) == overtakes
