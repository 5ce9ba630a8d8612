"""The table of the *State* tab, for generated and unusual states. Python's own ``==`` provides the expected answers."""

import math
import queue
import random
import threading
from collections import OrderedDict, UserDict, UserList, defaultdict, deque, namedtuple
from collections.abc import Sequence, Set
from copy import deepcopy
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from itertools import combinations
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest

from groupkit_widgets.dashboard.states.copies import Copier, TooLarge, state_of
from groupkit_widgets.dashboard.states.observer import copy_states
from groupkit_widgets.dashboard.states.table import changed_paths, table_as_json
from tests.seeds import seeds

LONG = "x" * 500


@dataclass
class Open:
    by: object


@dataclass
class Closed:
    by: object


class Account:
    def __init__(self, balance):
        self.balance = balance

    def __eq__(self, other):
        raise ValueError

    def __repr__(self):
        raise ValueError


def table_of(*states, recent=()):
    return table_as_json(copy_states(dict(zip("abcde", states)), {}, 10_000), recent, with_rows=True)


def rows_of(*states, **options):
    return {row["name"]: row["texts"] for row in table_of(*states, **options)["rows"]}


def any_value(draw, depth):
    if not depth or draw.random() < 0.3:
        return draw.choice([None, "None", "–", "", " ", 1, "1", 2.5, LONG + "a", LONG + "b", {1, 2}, {}, [], "[]"])
    items = [any_value(draw, depth - 1) for _ in range(draw.randint(1, 2))]
    by_key = dict(zip(draw.sample([1, "1", "k"], 2), items))
    return draw.choice([items + [0] * 30, tuple(items), by_key, by_key, Open(items[0]), Closed(items[0])])


@pytest.mark.parametrize("seed", seeds(2))
def test_columns_read_the_same_exactly_if_the_states_are_equal(seed):
    draw = random.Random(seed)
    for _ in range(40):
        pool = [any_value(draw, 2) for _ in range(3)]
        states = [{key: deepcopy(draw.choice(pool)) for key in draw.sample("xy", draw.randint(1, 2))} for _ in "abcd"]
        table = table_of(*states)
        columns = [[row["texts"][row["cells"][one]] for row in table["rows"]] for one in table["variants"].values()]
        for one, other in combinations(range(4), 2):
            assert (columns[one] == columns[other]) == (states[one] == states[other])
        differs = [len(row["texts"]) > 1 for row in table["rows"]]
        assert differs == sorted(differs, reverse=True)


class OrderedSet(Set, Sequence):
    def __init__(self, items):
        self.items = list(items)

    def __getitem__(self, position):
        return self.items[position]

    def __len__(self):
        return len(self.items)


class Cache(UserDict):
    def __init__(self, pairs):
        self.data = OrderedDict(pairs)

    def __getitem__(self, key):
        raise AssertionError("reading an item would make it the most recently used one")


def queue_of(pairs):
    jobs = queue.Queue()
    for pair in pairs:
        jobs.put(pair)
    return jobs


def series_of(pairs):
    return pd.Series([value for _, value in pairs], [label for label, _ in pairs], dtype=object)


def by_position(pairs):
    """Returns the pairs with unique keys: the second "a" becomes ("a", 1)."""
    labels = [label for label, _ in pairs]
    return [((label, labels[:position].count(label)), value) for position, (label, value) in enumerate(pairs)]


# Each function keeps all of its (label, value) pairs, and their order.
ORDERED_CONTAINERS = {
    "series": series_of,
    "rows": lambda pairs: series_of(pairs).to_frame("who"),
    "columns": lambda pairs: series_of(pairs).to_frame("who").T,
    "ordered dict": lambda pairs: OrderedDict(by_position(pairs)),
    "own mapping": lambda pairs: Cache(by_position(pairs)),
    "ordered set": lambda pairs: OrderedSet(by_position(pairs)),
    "user list": lambda pairs: UserList(map(Account, pairs)),
    "queue": queue_of,
    "random generator": lambda pairs: random.Random(repr(pairs)),
    "NumPy generator": lambda pairs: np.random.default_rng(list(repr(pairs).encode())),
}


@pytest.mark.further
@pytest.mark.parametrize("name", ORDERED_CONTAINERS)
@pytest.mark.parametrize("seed", seeds(1))
def test_peers_agree_exactly_if_their_ordered_containers_have_the_same_items_in_the_same_order(name, seed):
    draw = random.Random(seed)
    for _ in range(8):
        pairs = [(draw.choice(["a", "a", 0, math.nan]), draw.choice("xy")) for _ in range(3)]
        contents = [pairs, pairs[::-1], [(pairs[0][0], "z"), *pairs[1:]], pairs[1:], list(pairs)]
        draw.shuffle(contents)
        table = table_of(*({"v": {"inner": ORDERED_CONTAINERS[name](content)}} for content in contents))
        columns = [[row["texts"][row["cells"][one]] for row in table["rows"]] for one in table["variants"].values()]
        for one, other in combinations(range(5), 2):
            assert (columns[one] == columns[other]) == (repr(contents[one]) == repr(contents[other]))


def test_order_has_a_row_only_if_it_differs():
    recent = OrderedDict(ann=1, bob=2)
    assert rows_of({"v": recent}, {"v": OrderedDict(bob=2, ann=1)})["v"] == ["{ann: 1, bob: 2}", "{bob: 2, ann: 1}"]
    assert rows_of({"v": recent}, {"v": OrderedDict(bob=2)}) == {"ann": ["1", "–"], "bob": ["2"]}


@pytest.mark.parametrize(
    "value, rows",
    [
        ({"book": {"status": "new"}}, {"book.status": "new"}),
        (defaultdict(list, ann=[1, 2]), {"ann": "[1, 2] (2)"}),
        (deque(range(1000, 2000)), {"v": "[…, 1993, 1994, 1995, 1996, 1997, 1998, 1999] (1,000)"}),
        ({10, 9}, {"v": "{9, 10} (2)"}),
        ({"ann": Account(Decimal("1.50"))}, {"ann.balance": "1.50"}),
        (namedtuple("Bid", "who day")("ann", date(2020, 1, 2)), {"who": "ann", "day": "2020-01-02"}),
        ([Open((1, None)), {"a": 1e-30}], {"v": "[Open((1, None)), {a: 1e-30}] (2)"}),
        (SimpleNamespace(grid=np.array([1, 2]), mean=float("nan")), {"grid": "[1, 2] (2)", "mean": "nan"}),
        ({}, {"v": "{}"}),
        (pd.DataFrame({"who": ["ann", "bob"]}, [0, 0]), {"who.0": "ann", "who.0 (no. 2)": "bob"}),
        (pd.Series([1, 2], [float("nan"), 0.5]), {"nan": "1", "0.5": "2"}),
    ],
    ids=range(11),
)
def test_equal_values_share_one_readable_text(value, rows):
    assert rows_of({"v": value}, {"v": deepcopy(value)}) == {name: [text] for name, text in rows.items()}


@pytest.mark.parametrize(
    "one, other, texts",
    [
        ([0, 1] + [0] * 30, [0, 2] + [0] * 30, ["32 items, [1] = 1", "32 items, [1] = 2"]),
        ({*range(50), 70}, {*range(50), 80}, ["50 shared + {70} (1)", "50 shared + {80} (1)"]),
        ("a b", "a  b", ["'a b'", "'a  b'"]),
        (Open(1), Closed(1), ["Open(1)", "Closed(1)"]),
    ],
)
def test_similar_values_show_where_they_differ(one, other, texts):
    assert rows_of({"v": one}, {"v": other})["v"] == texts


def test_cycles_and_library_objects_are_shown_as_text():
    loop = {"lock": threading.Lock()}
    loop["again"] = loop
    rows = rows_of({"v": loop})
    assert rows["again"] == ["<the enclosing dict>"] and "lock" in rows["lock"][0]


def test_private_attributes_are_shown_only_if_there_are_no_others():
    assert state_of(SimpleNamespace(a=1, _b=2, hook=print)) == {"a": 1}
    assert state_of(SimpleNamespace(_b=2)) == {"_b": 2}


def test_copy_shares_unchanged_parts_and_counts_only_the_others():
    state = {"old": [1, 2, 3], "new": [1]}
    first = Copier(6).copy(state)
    state["new"].append(2)
    assert Copier(4).copy(state, first)["old"] is first["old"] and first["new"] == [1]
    with pytest.raises(TooLarge):
        Copier(3).copy(state, first)


def test_large_state_lists_differences_then_changes_then_the_newest_keys():
    before = {"v": dict.fromkeys(range(500), 0)}
    after = {"v": {**before["v"], 7: 1}}
    table = table_of(after, {"v": {**after["v"], 3: 1}}, recent=changed_paths(before, after, [("v", 9), ("v", "gone")]))
    assert [row["name"] for row in table["rows"][:4]] == ["3", "7", "9", "499"]
    assert len(table["rows"]) == 60 and table["more"] and not table_of({"v": dict.fromkeys(range(60))})["more"]


def test_fields_repeat_the_name_of_their_attribute_only_if_there_are_several_attributes():
    assert list(rows_of({"stock": {"pen": 5}})) == ["pen"]
    assert list(rows_of({"stock": {"pen": 5}, "sold": 1})) == ["stock.pen", "sold"]
