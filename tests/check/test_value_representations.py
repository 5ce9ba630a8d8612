"""Tests that a verdict does not depend on how values, model states or numbers in a file are represented.

Generated histories get their expected verdicts from a brute-force checker, and the other cases are written by hand. A
representation that is ambiguous or unsafe may be rejected instead.
"""

import copy
import csv
import logging
import threading
from collections import defaultdict, deque
from dataclasses import dataclass, field, replace
from decimal import Decimal
from fractions import Fraction
from functools import cached_property
from random import Random

import numpy as np
import pandas as pd
import pytest

from groupkit import check
from groupkit.check import CounterModel, KeyValueModel, Operation, RegisterModel, read_history
from tests.check.histories import answered, by_permutation

pytestmark = pytest.mark.further

MODELS = [RegisterModel, KeyValueModel, CounterModel]
COLUMNS = ["client", "call", "start", "end", "result"]
SEEDS = [range(12), pytest.param(range(12, 300), marks=pytest.mark.slow)]


def verdict(history, model):
    return check.linearizable(history, model).linearizable


def random_history(random, model, values=(1, 2, 3)):
    """Returns a history of integers in which some calls never return. The last result may be replaced at random."""
    calls = []
    for client in range(random.randint(2, 5)):
        old, new = random.choices(values, k=2)
        inputs = {
            RegisterModel: [("read",), ("read",), ("write", new), ("write", new), ("cas", old, new)],
            KeyValueModel: [("get", 7), ("get", 7), ("put", 7, new), ("put", 7, new), ("cas", 7, old, new)],
            CounterModel: [("value",), ("inc", new), ("dec", new)],
        }[type(model)]
        start = random.randrange(0, 2000, 100)
        calls.append((client, start, start + 200 if random.random() < 0.7 else None, random.choice(inputs), start))
    history = answered(calls, model, updates=type(model) is CounterModel)
    last = history[-1]
    if random.random() < 0.5 and last.ret and last.input[0] not in ("write", "put"):
        history[-1] = replace(last, output=not last.output if last.input[0] == "cas" else random.choice(values))
    return history


def respelled(history, argument, output):
    return [
        replace(one, input=(one.input[0], *map(argument, one.input[1:])), output=output(one.output)) for one in history
    ]


def random_type_converter(random, kinds, shape):
    def spell(value):
        if type(value) is bool:
            return random.choice([bool, np.bool_])(value)
        return shape(random.choice(kinds)(value)) if type(value) is int else value

    return spell


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("model", MODELS)
def test_numeric_types_of_values_do_not_change_the_linearizability_verdict(model, seeds):
    numbers = [int, float, np.int64, np.float64, Decimal, Fraction]
    shapes = [lambda x: x, lambda x: [x], lambda x: {"n": (x,)}]
    for seed in seeds:
        random = Random(seed)
        history = random_history(random, model())
        expected = by_permutation(history, model())
        shape = shapes[0] if model is CounterModel else random.choice(shapes)
        for kinds in ([int], [np.uint8] if model is CounterModel else numbers, [np.int64]):
            other = respelled(
                history, random_type_converter(random, kinds, shape), random_type_converter(random, numbers, shape)
            )
            assert verdict(other, model) == expected, other
        rows = [(one.client, one.input, one.call, one.ret, one.output) for one in other]
        assert verdict(pd.DataFrame(rows, columns=COLUMNS, dtype=object), model) == expected, other


@pytest.mark.parametrize("base, start", [*[(model, 2) for model in MODELS], (KeyValueModel, None)])
def test_model_subclass_may_define_init_as_a_value_a_method_or_a_property(base, start):
    models = [type("Own", (base,), {"init": init}) for init in (start, lambda _: start, property(lambda _: start))]
    for seed in range(15):
        history = random_history(Random(seed), base(start))
        expected = by_permutation(history, base(start))
        assert [verdict(history, model) for model in models] == [expected] * 3, history
    assert {repr(model()) for model in models} == {"Own()"}
    assert (models[0](0).init, repr(models[0](0))) == (0, "Own(0)")


class Box:
    def __init__(self, items):
        self._items = items


class Slotted:
    __slots__ = ("__items", "unset")

    def __init__(self):
        self.__items = [0]


@dataclass(frozen=True)
class Frozen:
    items: list = field(hash=False)


STATES = {  # (function that creates the initial state, function that returns the container inside it)
    "list": (lambda: [0], lambda state: state),
    "object": (lambda: Box([0]), lambda state: state._items),
    "array": (lambda: Box(np.zeros(1)), lambda state: state._items),
    "in a tuple": (lambda: (Box(deque([0])),), lambda state: state[0]._items),
    "in a dict": (lambda: {"k": Box({0: 0})}, lambda state: state["k"]._items),
    "slots": (Slotted, lambda state: state._Slotted__items),
    "frozen": (lambda: Frozen([0]), lambda state: state.items),
}


class OwnRegister:
    def __init__(self, kind, copier):
        (self.init, self.items), self.copier = STATES[kind], copier

    def step(self, state, input, output):
        state = self.copier(state)
        items = self.items(state)
        ok, items[0] = RegisterModel().step(items[0], input, output)
        return check.IMPOSSIBLE if output is not None and not ok else (True, state)


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("kind", STATES)
def test_model_that_mutates_its_state_is_rejected_or_gets_the_correct_verdict(kind):
    for seed in range(25):
        history = random_history(Random(seed), RegisterModel(0))
        expected = by_permutation(history, RegisterModel(0))
        assert verdict(history, OwnRegister(kind, copy.deepcopy)) == expected
        for copier in (copy.copy, lambda state: state):
            try:
                assert verdict(history, OwnRegister(kind, copier)) == expected, history
            except ValueError as error:
                assert "changed the state it was given" in str(error)
    for call in [(("write", 1), None), (("cas", 0, 1), False)]:
        with pytest.raises(ValueError, match="changed the state it was given"):
            verdict([Operation("a", 0, 1, *call)], OwnRegister(kind, lambda state: state))


@pytest.mark.slow
def test_caches_locks_and_loggers_in_a_model_state_do_not_count_as_mutations():
    @dataclass(unsafe_hash=True)
    class Value:
        _text: str = field(default="", compare=False)

    class Link:
        def __init__(self, model, before):
            self.model, self.before, self.value, self.nan = model, before, Value(), float("nan")
            self.lock, self.log = threading.Lock(), logging.getLogger("a model")

        @cached_property
        def length(self):
            return self.before.length + 1 if self.before else 0

    class Chain:
        steps = 0

        def init(self):
            return Link(self, None)

        def step(self, state, input, output):
            self.steps += 1
            state.log.debug("step")
            state.value._text = "cached"
            return state.length == output, Link(self, state)

    assert verdict([Operation("a", n, n, "add", n) for n in range(1200)], Chain)


def test_dataclass_field_excluded_from_comparison_may_be_used_as_a_cache_in_a_model_state():
    @dataclass(frozen=True)
    class Numbers:
        items: tuple = ()
        cache: dict = field(default_factory=dict, compare=False)

    class Sums:
        def init(self):
            return Numbers()

        def step(self, state, input, output):
            return state.cache.setdefault("sum", sum(state.items)) == output, Numbers((*state.items, input))

    for last in (2, 3):
        assert verdict([Operation("a", 0, 1, 2, 0), Operation("a", 2, 3, 1, last)], Sums) == (last == 2)


def table(folder, rows, delimiter):
    with open(folder / "calls.csv", "w", encoding="utf-8", newline="") as file:
        csv.writer(file, delimiter=delimiter).writerows([COLUMNS, *rows])
    return folder / "calls.csv"


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("model", MODELS)
def test_csv_file_with_thousands_separators_keeps_its_verdict_or_is_rejected(model, seeds, tmp_path):
    def spell(value, mark):
        return f"{value:,}".replace(",", mark) if type(value) is int else value

    for seed in seeds:
        random = Random(seed)
        start = random.choice([0, 1200])
        history = random_history(random, model(start), (5, 1000, 1200, 1_200_300))
        expected = by_permutation(history, model(start))
        delimiter, mark = random.choice([",,", ";.", ";,", "\t,", "\t.", ";'"])
        for of_calls, of_times, of_results in [("", "", ""), (mark, "", ""), ("", mark, ""), ("", "", mark)]:
            if start and (of_calls or mark == "'"):  # The parser does not know the model's initial value.
                continue
            rows = []
            for one in history:
                call = " ".join([spell(part, of_calls) for part in one.input])
                times = spell(one.call, of_times), spell(one.ret, of_times)
                rows.append([one.client, call, *times, spell(one.output, of_results)])
            try:
                assert verdict(read_history(table(tmp_path, rows, delimiter)), model(start)) == expected, rows
            except ValueError as error:
                assert of_calls or of_times or of_results
                assert any(cause in str(error) for cause in ("thousands", "the same number", "write a number")), rows


@pytest.mark.parametrize(
    "delimiter, rows, last",
    [
        (";", ["write 1|0,100|0,900|", "read|1,100|1,200|1"], (1.2, 1)),
        (";", ["write 1|0|1,050|", "read|1,100|1,200|1"], (1.2, 1)),  # Both interpretations give the same order.
        (";", ["write 1|0|1|", "read|1,125|2|1"], (2, 1)),  # A call cannot end before it starts.
        (";", ["write 1|2|5000|", "read|1|1,125|1"], (1.125, 1)),  # 5000 has no separator
        (",", ["add 1|2|3|", "sum|1|1.125|1.125"], (1.125, 1.125)),
        (";", ["write 1.125|0|1|", "read|2|3|1,125"], (3, 1.125)),
        (";", ["add 0,5|0|1|", "sum|2|3|1,200"], (3, 1.2)),
        (";", ["inc 1|0,5|1|", "value|2|3|1,000"], (3, 1)),
        (",", ["put x '1,200'|0|1|", "get x|2|3|1,200"], (3, "1,200")),
        (";", ["lease|0|1|192.168.100.200"], (1, "192.168.100.200")),
        (",", ["paint 255,255,255|0|1|", "look|2|3|255,255,255"], (3, (255, 255, 255))),
    ],
)
def test_csv_numbers_with_separators_are_read_if_the_context_makes_them_unambiguous(delimiter, rows, last, tmp_path):
    operation = read_history(table(tmp_path, [["a", *row.split("|")] for row in rows], delimiter))[-1]
    assert (operation.ret, operation.output) == last


@pytest.mark.parametrize("raw", [False, True])
@pytest.mark.parametrize("call, result", [("deposit 1,200", ""), ("balance", "1,200"), ("balance", "1,200.50")])
def test_ambiguous_thousands_separator_in_a_custom_operation_is_rejected(call, result, raw, tmp_path):
    with pytest.raises(
        ValueError, match=r"line 2: in '1,200[.50]*', ',' could be a thousands separator: write numbers like"
    ):
        read_history(table(tmp_path, [["a", call, 0.5, 1, result]], ","), raw_results=raw)


class Lazy:
    """A register that fills caches of three kinds when it is read."""

    def __init__(self, value=None):
        self.value, self._text, self._known, self.bonus = value, None, {}, defaultdict(int)

    def read(self):
        self._text = self._text or str(self.value)
        self._known.setdefault("bonus", self.bonus["read"])
        return self.value


class LazyRegister:
    init = Lazy

    def __init__(self, in_place):
        self.in_place = in_place

    def step(self, state, input, output):
        ok, value = RegisterModel().step(state.read(), input, output)
        if self.in_place:
            state.value = value
        return ok, state if value == state.value else Lazy(value)


@pytest.mark.parametrize("seeds", SEEDS)
def test_model_state_may_fill_its_caches_without_hiding_a_real_mutation(seeds):
    for seed in seeds:
        history = random_history(Random(seed), RegisterModel())
        expected = by_permutation(history, RegisterModel())
        assert verdict(history, LazyRegister(in_place=False)) == expected, history
        try:
            assert verdict(history, LazyRegister(in_place=True)) == expected, history
        except ValueError as error:
            assert "changed the state it was given" in str(error)


@pytest.mark.parametrize("read", ["3.142", "2.718"])
def test_csv_read_with_three_decimals_is_accepted_if_a_write_also_has_three_decimals(read, tmp_path):
    rows = [["a", "write 3.142", 1, 2, "ok"], ["b", "read", 3, 4, read]]
    assert verdict(read_history(table(tmp_path, rows, "\t")), RegisterModel) == (read == "3.142")


@pytest.mark.parametrize("word", ["done", "ok", "success", "ack", "yes"])
def test_history_file_acknowledgement_of_an_append_is_not_mistaken_for_the_keys_new_value(word, tmp_path):
    for read, expected in ((f"x{word[-1]}", True), (word, False)):
        rows = [["a", "append k x", 0, 1, word], ["a", f"append k {word[-1]}", 2, 3, word], ["b", "get k", 4, 5, read]]
        assert verdict(read_history(table(tmp_path, rows, ",")), KeyValueModel) == expected


def test_result_html_is_drawn_for_large_timestamps_that_are_almost_equal():
    now = 1_700_000_000_000_000_000  # nanoseconds since 1970
    assert "<svg" in check.linearizable([Operation("a", now, now + 50, ("read",), 2)], RegisterModel())._repr_html_()
