"""Tests that the answers to ``queries=`` decide whether a state machine loses state, or shares it between peers.

Each machine was written to be correct, or to have one bug. The generated ones are correct exactly if their query does
not depend on the part of the state that is lost or shared.
"""

import random
import sqlite3
import time
from collections import Counter
from contextlib import closing
from functools import partial
from unittest.mock import Mock

import pytest

from groupkit import StateMachine, storm
from groupkit.experiments.storm import answer_comparison
from tests.seeds import seeds

STATS = Counter()
SEEN = []
database = []


@pytest.fixture(autouse=True)
def _empty_globals():
    for shared in (STATS, SEEN, database):
        shared.clear()


def stormed(machine, queries=lambda random: "a", seed=0, deep=False):
    options = {"peers": 1, "seconds": 2, "faults": [], "shrink": False, "deep": deep}
    return storm(seed, machine=machine, commands=lambda random: random.choice("ab"), queries=queries, **options)


class Store(StateMachine):
    def __init__(self):
        self.items = {}

    def apply(self, key, ctx):
        self.items[key] = ctx.index

    def get(self, key):
        return self.items.get(key)

    def query(self, key):
        return self.get(key)

    def snapshot(self):
        return sorted(self.items.items())

    def restore(self, data):
        self.items = dict(data)


class Measured(Store):
    def query(self, key):
        STATS["reads"] += 1
        return self.get(key)


class Audited(Store):
    def __init__(self, database):
        super().__init__()
        self.database = database

    def query(self, key):
        self.database.append(key)
        return self.get(key)


class Cached(Store):
    def __init__(self):
        super().__init__()
        self.latest = None

    def apply(self, key, ctx):
        super().apply(key, ctx)
        self.latest = key, ctx.index

    def query(self, key):
        return self.latest[1] if self.latest and self.latest[0] == key else self.get(key)

    def restore(self, data):
        self.items, self.latest = dict(data), None


class OwnMetric(Store):
    def __init__(self):
        super().__init__()
        self.stats = Counter()

    def apply(self, key, ctx):
        super().apply(key, ctx)
        self.stats["writes"] += 1

    def query(self, key):
        self.stats["reads"] += 1
        return self.get(key)


class Reordered(Measured):
    def get(self, key):
        return list(self.items)


class Stamped(Measured):
    def get(self, key):
        return self.items.get(key), time.time()


class Samples(Measured):
    def get(self, key):
        return random.random() < 0.5


class Numbered(Store):
    def get(self, key):
        SEEN.append(key)
        return len(SEEN)


@pytest.mark.parametrize("machine", [Measured, lambda: Audited(database), Cached, OwnMetric, Reordered, Stamped])
def test_metric_log_cache_or_order_does_not_prevent_a_pass(machine):
    result = stormed(machine)
    assert result, result.harm


@pytest.mark.filterwarnings("ignore::groupkit.StormWarning")
@pytest.mark.parametrize("machine", [Samples, Numbered])
def test_answers_that_vary_anyway_are_not_compared(machine):
    result = stormed(machine)
    assert result, result.harm


class LosesItems(Store):
    def snapshot(self):
        return None

    def restore(self, data):
        pass


class LosesItemsAndRaises(LosesItems):
    def get(self, key):
        return self.items[key]


class CachedWithoutFallback(Cached):
    def query(self, key):
        return self.latest


class LosesWhatAnotherQueryReads(Cached):
    def query(self, key):
        return self.latest if key == "latest" else self.get(key)


class SharesBehindHelper(Store):
    def apply(self, key, ctx):
        super().apply(key, ctx)
        SEEN.append(key)

    def get(self, key):
        return SEEN


class SharesWhatAnotherQueryReads(SharesBehindHelper):
    def query(self, key):
        return len(SEEN) if key == "size" else None


class SharesThroughVariable(SharesBehindHelper):
    def query(self, key):
        size = len(SEEN)
        return size if key == "size" else None


class SharesInLambda(SharesBehindHelper):
    query = lambda self, key: len(SEEN) if key == "size" else None  # noqa: E731


WITHOUT_SOURCE = {"__name__": __name__, "Parent": SharesBehindHelper, "SEEN": SEEN}
exec("class Shares(Parent):\n    def query(self, key): return key == 'size' and len(SEEN)", WITHOUT_SOURCE)


@pytest.mark.parametrize(
    "machine, text",
    [
        (LosesItems, "but returns None after a restart: snapshot() and restore() must keep all state"),
        (LosesItemsAndRaises, "but raises KeyError('a') after a restart"),
        (CachedWithoutFallback, "reads latest, which a restart resets"),
        (LosesWhatAnotherQueryReads, "reads latest, which a restart resets"),
        (SharesBehindHelper, "all peers share some state: in a machine that has applied no command, query('a')"),
        (SharesWhatAnotherQueryReads, "all peers share SEEN"),
        (SharesThroughVariable, "all peers share SEEN"),
        (SharesInLambda, "all peers share SEEN"),
        (WITHOUT_SOURCE["Shares"], "all peers share SEEN"),
    ],
)
def test_lost_or_shared_state_leaves_no_verdict(machine, text):
    result = stormed(machine)
    assert result.unknown and text in result.harm


def test_lost_answer_also_names_the_harmless_causes():
    harm = stormed(LosesItems).harm
    assert "order of a set" in harm and "statistics" in harm


@pytest.mark.parametrize("is_in_sqlite", [False, True])
def test_shared_state_leaves_no_verdict_even_if_no_global_has_changed(is_in_sqlite):
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("CREATE TABLE items (key PRIMARY KEY, value)")

        class InSqlite(StateMachine):
            def apply(self, key, ctx):
                connection.execute("REPLACE INTO items VALUES (?, ?)", (key, ctx.index))

            def query(self, key):
                return connection.execute("SELECT value FROM items WHERE key = ?", (key,)).fetchone()

        class InDict(StateMachine):
            def apply(self, key, ctx):
                STATS["latest"] = key

            def query(self, key):
                return STATS["latest"]

        for _ in range(2):  # The second storm ends with the values that it found.
            result = stormed(InSqlite if is_in_sqlite else InDict)
            assert result.unknown and "all peers share" in result.harm


def test_answer_that_mentions_the_machines_own_cache_is_not_called_shared():
    class SaysWhetherCached(Store):
        def __init__(self):
            super().__init__()
            self.asked = set()

        def query(self, key):
            was_asked = key in self.asked
            self.asked.add(key)
            return was_asked

    assert answer_comparison.shared_answer(SaysWhetherCached, ["a", "b"], ["a"]) == ""


@pytest.mark.parametrize("machine, text", [(Measured, "all peers share STATS"), (Cached, "reads latest")])
def test_names_decide_without_queries(machine, text):
    class Counts(machine):
        def apply(self, key, ctx):
            STATS["writes"] += 1
            super().apply(key, ctx)

    result = stormed(Counts, queries=None)
    assert result.unknown and text in result.harm


def test_deep_storm_leaves_lost_attributes_to_its_twins_only_if_they_get_queries():
    assert "reads latest" in stormed(Cached, queries=None, seed=1, deep=True).harm
    failed = stormed(CachedWithoutFallback, seed=1, deep=True)
    assert not failed and not failed.unknown


@pytest.mark.parametrize("queries", [None, lambda random: "read"])
def test_command_is_never_passed_to_query(queries):
    class Strict(Store):
        def query(self, key):
            SEEN.append(key)

    assert stormed(Strict, queries)
    assert set(SEEN) == ({"read"} if queries else set())


def test_cache_is_not_tested_with_further_commands_if_the_machine_may_use_a_service():
    class WithService(Cached):
        def __init__(self, service):
            super().__init__()

    assert stormed(partial(WithService, "setting"))
    for machine in (partial(WithService, print), lambda: WithService("setting")):
        assert "reads latest" in stormed(machine).harm


def test_storm_has_no_verdict_if_it_cannot_create_the_machines_that_answer(monkeypatch):
    monkeypatch.setattr(answer_comparison, "find_failure", Mock(side_effect=OSError("too many connections")))
    result = stormed(Store)
    assert result.unknown and "answers were not compared" in result.harm and "too many connections" in result.harm


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12))
def test_generated_machine_passes_exactly_if_no_answer_depends_on_lost_or_shared_state(seed):
    choices = random.Random(seed)
    home, is_answered = choices.choice(["snapshot", "lost", "shared"]), choices.random() < 0.6

    class Generated(Store):
        def __init__(self):
            super().__init__()
            self.notes = []

        def part(self):
            return SEEN if home == "shared" else self.notes

        def apply(self, key, ctx):
            super().apply(key, ctx)
            self.part().append(key)

        def get(self, key):
            return self.items.get(key), is_answered and len(self.part())

        def snapshot(self):
            return super().snapshot(), list(self.notes) if home == "snapshot" else []

        def restore(self, data):
            super().restore(data[0])
            self.notes = list(data[1])

    assert bool(stormed(Generated, seed=seed)) is (home == "snapshot" or not is_answered)


@pytest.mark.further
@pytest.mark.parametrize("keys", [3, 1000, 10**6, 10**12])
@pytest.mark.parametrize("seed", seeds(3))
def test_lost_items_are_not_taken_for_a_cache_if_few_queries_find_an_item(keys, seed):
    class Loses(LosesItems):
        def query(self, key):
            return self.items.get(key)

        def restore(self, data):
            self.items = {}

    def draw_key(random):
        return random.randrange(keys)

    result = storm(seed, machine=Loses, commands=draw_key, queries=draw_key, peers=1, seconds=2, faults=[])
    assert result.unknown and "reads items, which a restart resets" in result.harm
