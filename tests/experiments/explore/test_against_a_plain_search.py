"""Compares ``explore`` with the plain breadth-first search in ``reference_search.py``, on random protocols."""

from itertools import islice
from random import Random

import pytest

from groupkit import explore
from tests.experiments.explore.reference_search import PEERS, case, events, logs
from tests.seeds import seeds


def compare_invariant(seed, coins):
    random = Random(seed)
    given, _, states = case(random, coins, 0.2 if coins else 0.3)
    rare = [random.randrange(2) for _ in PEERS]

    def holds(logs):
        return logs != rare or not any(rare)

    result = explore(**given, invariants=[lambda nodes: holds([node.log for node in nodes])], progress=False)
    number = 0
    for state, steps in states:
        number += 1
        if not holds(logs(state)):
            assert events(result) == steps, seed
            return 0
    assert (events(result), result.states) == (None, number), seed
    return number


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize(
    ("coins", "seeds"), [(0, range(30)), (0, range(200)), (0.25, range(42)), (0.25, range(100))], ids=str
)
def test_explore_finds_the_same_states_and_shortest_violations_as_a_reference_search(coins, seeds):
    """All states are found, and a violation after as few steps as possible."""
    states = [compare_invariant(seed, coins) for seed in seeds]
    assert states.count(0) > 0.15 * len(seeds) and sum(states) > 50 * len(seeds)


def compare_goal(seed):
    random = Random(seed)
    given, plain, states = case(random, 0.15, 0.2)
    states, down, bad = dict(islice(states, 1_000)), random.randrange(2), random.choice([0, 1, 2, 2, 3])
    if len(states) == 1_000:
        return "too large for the plain search"

    def goal(logs):
        return sum(logs) != bad

    result = explore(**given, settled=lambda nodes: goal([node.log for node in nodes]), down=down, progress=False)
    if not result.why.startswith("nothing can happen"):
        ways = [steps for peer in ["", *PEERS * down] for steps in plain.steps_into_a_trap(states, goal, peer)]
        if not ways and result.verdict == "broken":  # the trap is beyond the timer limit, so search further
            assert sum("runs out" in step for step in result.steps) > given["timers"], (seed, result)
            stopped = "".join(step[0] for step in result.steps if "stays down" in step)
            assert next(plain.steps_into_a_trap(states, goal, stopped, further=True), None), (seed, result)
            return "broken behind the limit"
        assert (result.verdict, events(result)) == (("broken", min(ways)) if ways else ("holds", None)), (seed, result)
    return result.verdict


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(36), range(100), pytest.param(seeds(100, first=100), marks=pytest.mark.long)])
def test_explore_gives_the_same_verdict_on_random_goals_as_a_reference_search(seeds):
    verdicts = [compare_goal(seed) for seed in seeds]
    assert min(verdicts.count("holds"), verdicts.count("broken")) > 0.15 * min(len(seeds), 100)
