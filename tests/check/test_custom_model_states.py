"""Tests the checker with models whose results depend on details that ``==`` ignores, such as order and type.

Most verdicts of generated histories are compared with those of a brute-force checker, which caches no states.
"""

import copy
from collections import defaultdict, deque
from dataclasses import dataclass, field
from decimal import Decimal
from random import Random

import pytest

from groupkit import Register
from groupkit.check import Operation, RegisterModel, linearizable
from groupkit.check.models import RegisterSwap
from tests.check.histories import by_permutation

pytestmark = pytest.mark.further


class Plain:
    """Its ``==`` and its hash ignore ``last``."""

    last = None

    def __eq__(self, other):
        return isinstance(other, Plain)

    def __hash__(self):
        return 0


@dataclass
class Record:
    last: object = field(default=None, compare=False)


class Tagged(list):
    last = None


def touched(cache, key):
    cache.pop(key, None)
    cache[key] = 0
    return cache


def tagged(state, key):
    state.last = key
    return state


def aliased(_, key):
    first = []
    return first, first if key else []


KINDS = {  # (initial state, effect of "touch" on a copy of the state, result of "look")
    "dict": ({}, touched, list),
    "nested": (({},), lambda state, key: (touched(state[0], key),), lambda state: list(state[0])),
    "set": (set(), lambda state, key: {8 * key, 8 * (key + 1) % 16}, list),
    "number": (0, lambda _, key: [1, 1.0, True][key], repr),
    "decimal": (Decimal(0), lambda _, key: Decimal("1." + "0" * key), str),
    "range": (range(0), lambda _, key: range(key, key), repr),
    "deque": (deque(), lambda _, key: deque(maxlen=key), lambda state: state.maxlen),
    "defaultdict": (defaultdict(int), lambda _, key: defaultdict([int, str, list][key]), repr),
    "object": (Plain(), tagged, lambda state: state.last),
    "dataclass": (Record(), tagged, lambda state: state.last),
    "subclass": (Tagged(), tagged, lambda state: state.last),
    "one object twice": (([], []), aliased, lambda state: state[0] is state[1]),
}


class Model:
    def __init__(self, kind):
        self.init, self.touch, self.look = KINDS[kind]

    def step(self, state, input, output):
        if input[0] == "look":
            return self.look(state) == output, state
        return True, self.touch(copy.deepcopy(state), input[1])


def overlapping(random, calls):
    """Turns (input, output) pairs into overlapping operations that can take effect in the given order."""
    returns = [place + 2 * random.random() if random.random() < 0.9 else None for place in range(len(calls))]
    return [Operation(place, place - 2 * random.random(), returns[place], *call) for place, call in enumerate(calls)]


@pytest.mark.parametrize("kind", KINDS)
def test_search_does_not_merge_states_that_the_model_can_distinguish(kind):
    model, verdicts = Model(kind), set()
    for seed in range(60):
        random, state, calls = Random(seed), model.init, []
        answers = [model.look(model.step(state, ("touch", key), None)[1]) for key in range(3)]
        for _ in range(6):
            if random.random() < 0.6:
                calls.append((("touch", random.randrange(3)), None))
                state = model.step(state, *calls[-1])[1]
                answers.append(model.look(state))
            else:
                calls.append((("look",), random.choice([model.look(state), *answers])))
        history = overlapping(random, calls)
        verdicts.add(verdict := by_permutation(history, model))
        assert linearizable(history, model).linearizable == verdict, history
    assert verdicts == {True, False}


def test_linearizable_distinguishes_inputs_that_differ_only_in_the_order_of_dict_keys():
    class First:
        init = None

        def step(self, state, input, output):
            return next(iter(input[1])) == output, state

    calls = [(("first", {"x": 0, "y": 0}), "x"), (("first", {"y": 0, "x": 0}), "x")]
    assert not linearizable([Operation("a", time, time, *call) for time, call in enumerate(calls)], First())


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::groupkit.check.HistoryWarning")
def test_register_model_agrees_with_the_register_machine_on_values_that_differ_only_in_type():
    values = [["ann"], ("ann",), 1, True, 1.0, 0, False, {"k": [1]}, {"k": (True,)}, "x"]
    for seed in range(400):
        random, register, calls = Random(seed), Register(), []
        pool = random.sample(values, 4)
        for _ in range(6):
            old, new = random.choice(pool), random.choice(pool)
            if random.random() < 0.3:
                calls.append((("write", new), register.apply(Register.Write(new), None)))
            elif random.random() < 0.7:
                calls.append((RegisterSwap(("cas", old, new)), register.apply(Register.CompareAndSet(old, new), None)))
            else:
                calls.append((("read",), register.value))
        assert linearizable(overlapping(random, calls), RegisterModel()), calls
        random.shuffle(calls)
        history = overlapping(random, calls)
        assert bool(linearizable(history, RegisterModel())) == by_permutation(history, RegisterModel()), history


def test_read_may_return_a_copy_of_a_set_state_with_a_different_iteration_order():
    class Members:
        init = set

        def step(self, state, input, output):
            state, (name, value) = set(state), input
            return getattr(state, name)(value) == output, state

        def is_read(self, input, output):
            return input[0] == "__contains__"

    for seed in range(20):
        random, real, history = Random(seed), set(), []
        for time in range(30):
            name, value = random.choice(["add", "add", "discard", "__contains__"]), random.randrange(40)
            history.append(Operation("a", time, time + 0.5, (name, value), getattr(real, name)(value)))
        assert linearizable(history, Members).linearizable
        wrong = Operation("a", 30, 31, ("__contains__", 3), 3 not in real)
        assert linearizable([*history, wrong], Members).failed is wrong
