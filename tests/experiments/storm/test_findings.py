"""Tests which findings leave a storm without a verdict, and that the fix in each message gives one.

Each subject was written to have, or not to have, one particular bug.
"""

import ast
import asyncio
import datetime
import graphlib
import re
import sys
import time
import uuid
import warnings
from time import monotonic
from types import ModuleType
from unittest import mock

import pytest

from groupkit import KeyValue, Node, StateMachine, StormWarning, explore, run, storm
from groupkit.codegen.variables import with_free_variables
from groupkit.experiments.storm.activity_counts import reached_by
from groupkit.experiments.storm.script import raft_code

SMALL = {"seconds": 2, "peers": 3, "shrink": False}


def digit(random):
    return random.randint(1, 9)


LIBRARY = ModuleType("clock_library")  # an installed library that reads the real clock
LIBRARY.__file__ = "/lib/site-packages/clock_library.py"
exec("from time import time\ndef now(): return time()", vars(LIBRARY))


@pytest.fixture(autouse=True)
def installed_library(monkeypatch):
    monkeypatch.setitem(sys.modules, LIBRARY.__name__, LIBRARY)


def in_apply(read):
    class Reads(StateMachine):
        def apply(self, command, ctx):
            read()

    return {"machine": Reads, "commands": digit}


def in_handler(read):
    class Reads(Node):
        def on_start(self):
            read()
            self.broadcast("hello")

        def on_hello(self, sender):
            pass

    return {"node": Reads, "invariants": []}


def in_app(read):
    async def app(group):
        read()

    return {"setup": lambda cluster: cluster.on_leader(app)}


def in_invariant(read):
    return {"invariants": [lambda nodes: read() is not None]}


def in_requests(read):
    return {"machine": KeyValue, "commands": lambda random: KeyValue.Put("x", read() is None)}


CLOCKS = {
    "datetime": (lambda: datetime.datetime.now(), False),
    "imported": (lambda: monotonic(), False),
    "metric": (lambda: time.perf_counter(), True),
    "library": (lambda: LIBRARY.now(), True),
}


@pytest.mark.further(main=5)
@pytest.mark.parametrize("clock", CLOCKS)
@pytest.mark.parametrize("place", [in_apply, in_handler, in_app, in_invariant, in_requests])
def test_only_a_clock_that_own_code_reads_and_that_is_no_metric_prevents_a_verdict(place, clock):
    read, passes = CLOCKS[clock]
    with warnings.catch_warnings(record=True) as warned:
        warnings.simplefilter("always")
        result = storm(0, **place(read), **SMALL)
    assert (bool(result), result.unknown) == (passes, not passes)
    if passes:
        assert "not simulated" in result.note or [warning.category for warning in warned] == [StormWarning]
    else:
        assert re.search(r"(datetime\.now|time\.monotonic)\(\)", result.harm) and not warned
        assert "\n" not in result.harm and not result.doubt and not result.note


@pytest.mark.further
@pytest.mark.parametrize("place", [in_app, in_invariant, in_requests])
def test_advised_simulated_clock_gives_a_verdict(place):
    assert storm(0, **place(lambda: datetime.datetime.fromtimestamp(time.time())), **SMALL)


@pytest.mark.further
def test_own_clock_is_found_behind_a_metric_and_a_library_and_in_every_storm():
    def read():
        return time.perf_counter(), LIBRARY.now(), time.time(), datetime.datetime.now()

    for place in in_apply, in_handler, in_app:
        arguments = place(read)
        with warnings.catch_warnings(action="error"):  # A warning filter does not affect the verdict.
            assert storm(0, **arguments, **SMALL).unknown and storm(0, **arguments, **SMALL).unknown


@pytest.mark.further(main=2)
@pytest.mark.parametrize("call", [3, 7, 50, 100, 128])
def test_clock_is_found_if_only_one_call_of_a_handler_reads_it(call):
    read, _ = CLOCKS["datetime"]

    class Ticks(Node):
        ticks = 0

        def on_start(self):
            self.after(0.01, self.tick)

        def tick(self):
            self.ticks += 1
            if self.ticks == call:
                read()
            self.after(0.01, self.tick)

    for invariants in [], [lambda nodes: len(nodes) == 1]:
        result = storm(0, node=Ticks, invariants=invariants, peers=1, faults=[], seconds=2)
        assert result.unknown and "uses datetime.now()" in result.harm


@pytest.mark.further
def test_failed_storm_that_has_read_a_clock_keeps_its_verdict_and_mentions_the_clock():
    result = storm(0, invariants=[lambda nodes: datetime.datetime.now() is None], **SMALL)
    assert not result and not result.unknown and not result.unchecked and "datetime.now()" in result.doubt


LOG, TOTALS = [], {}


class Shares(StateMachine):
    def apply(self, command, ctx):
        LOG.append(command)
        TOTALS[command] = TOTALS.get(command, 0) + 1

    def query(self, query):
        return TOTALS.get(query)


class Forgets(StateMachine):
    def __init__(self):
        self.numbers, self.total = [], None

    def apply(self, command, ctx):
        self.numbers.append(command)
        self.total = (self.total or 0) + command

    def query(self, query):
        return self.total

    def snapshot(self):
        return list(self.numbers)

    def restore(self, data):
        self.numbers, self.total = list(data), None


class Caches(Forgets):
    def apply(self, command, ctx):
        self.numbers.append(command)
        self.total = sum(self.numbers)

    def query(self, query):
        return sum(self.numbers) if self.total is None else self.total


def test_storm_has_no_verdict_if_peers_share_a_changing_object_other_than_a_log():
    result = storm(1, machine=Shares, commands=digit, **SMALL)
    assert result.unknown and result.harm.startswith("all peers share TOTALS") and "LOG" not in result.harm


@pytest.mark.further
def test_storm_has_no_verdict_if_a_class_attribute_holds_all_the_state_although_no_query_reads_it():
    class Tally(StateMachine):
        total = 0

        def apply(self, command, ctx):
            Tally.total += command

    result = storm(1, machine=Tally, commands=digit, **SMALL)
    assert result.unknown and re.match(r"all peers share \S*Tally\.total", result.harm)


@pytest.mark.further
def test_random_number_in_apply_is_not_called_a_harmless_metric():
    with pytest.warns(StormWarning, match="Reads.apply calls") as warned:
        assert storm(0, **in_apply(lambda: uuid.uuid4()), **SMALL)
    assert "metric" not in str(warned[0].message)


@pytest.mark.further
def test_snapshot_that_seems_to_lose_state_has_no_verdict_and_a_deep_storm_tells_a_cache_from_a_bug():
    for machine, is_correct in (Caches, True), (Forgets, False):
        result = storm(1, machine=machine, commands=digit, **SMALL)
        assert result.unknown and "reads total" in result.harm and "deep=True with queries=" in result.harm
        assert storm(1, machine=machine, commands=digit, deep=True, **SMALL).unknown
        result = storm(1, machine=machine, commands=digit, queries=digit, deep=True, **SMALL)
        assert (bool(result), result.unknown) == (is_correct, False)


class Shop(StateMachine):
    def notify(self, order): ...

    def apply(self, order, ctx):
        self.notify(order)


def test_patched_method_is_not_shared_state():
    with mock.patch.object(Shop, "notify"):
        assert storm(1, machine=Shop, commands=digit, **SMALL)


class Waiter(Node):
    waits_for = None

    def on_client_request(self, request, peer):
        self.waits_for = peer
        self.answer(request)


def no_deadlock(nodes):
    graphlib.TopologicalSorter({node.id: [node.waits_for] for node in nodes}).prepare()


def asserts_and_returns_none(nodes):
    assert len(nodes) <= 3


def returning_true(check):
    def wrapper(nodes):
        check(nodes)
        return True

    return wrapper


def no_deadlock_as_advised(nodes):
    no_deadlock(nodes)
    return True


@pytest.mark.parametrize(
    "test",
    [
        lambda one: explore(Waiter, invariants=[one], requests={"a": "b"}, progress=False),
        lambda one: storm(0, node=Waiter, invariants=[one], requests=lambda random: "z", **SMALL),
    ],
    ids=["search", "storm"],
)
def test_invariant_that_seems_unable_to_fail_gets_a_verdict_with_return_true(test):
    text = " ".join(str(test(no_deadlock)).split())
    assert "no_deadlock seems unable to fail" in text and "`return True`" in text
    assert text.index("return that call's result") < text.index("`return True`"), "which would hide a failed helper"
    assert test(no_deadlock_as_advised) and test(asserts_and_returns_none) and test(returning_true(no_deadlock))
    assert "seems unable to fail" in " ".join(str(test(lambda nodes: True)).split())


def test_setup_that_only_returns_a_check_has_a_verdict_if_the_storm_sends_requests():
    def stormed(setup, **more):
        result = storm(0, node=Waiter, setup=setup, **more, **SMALL)
        return None if result.unknown else bool(result)

    def waits_for(*peers):
        return lambda cluster: lambda: all(peer.node.waits_for in peers for peer in cluster)

    assert stormed(waits_for(None, "z"), requests=lambda random: "z") is True
    assert stormed(waits_for("y"), requests=lambda random: "z") is False
    assert stormed(waits_for(None)) is None
    assert stormed(lambda cluster: None, requests=lambda random: "z") is None


def test_search_names_the_line_that_reads_the_clock():
    class Logs(Waiter):
        def on_start(self):
            print(self.now)

    result = explore(Logs, invariants=[no_deadlock_as_advised], requests={"a": "b"}, progress=False)
    line = Logs.on_start.__code__.co_firstlineno + 1
    assert f"line {line} in on_start (`print(self.now)`). If that only logs the time, remove it" in result.why


@pytest.mark.slow
@pytest.mark.parametrize("seed", [20, *range(5)])
def test_report_never_counts_more_answers_than_accepted_requests(seed):
    result = storm(seed)
    reached = reached_by(result.cluster, result.plan)
    assert reached.asked >= sum(action.is_client_call for action in result.plan.actions)
    assert reached.answered <= reached.asked - reached.rejected
    assert seed != 20 or "68 of 70" in str(result)


# -- the cell of a failure


def run_cell(cell, names):
    """Runs a cell with the global variables ``names``, and returns the value of its last line."""
    *lines, last = cell.splitlines()
    code = compile("\n".join([*lines, f"shown = {last}"]), "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)

    async def main():
        await (eval(code, names) or asyncio.sleep(0))

    run(main)
    return names["shown"]


NOTEBOOK = """
config = c = commands = steps = key = {"limit": 3}
class Limiter(StateMachine):
    n = 0
    def apply(self, command, ctx):
        self.n += self.n <= config["limit"]
class Loses(StateMachine):
    n = 0
    def apply(self, command, ctx):
        self.n += commands["limit"] + steps["limit"]
        return self.n
    def snapshot(self): return 0
    def restore(self, data): pass
def within(nodes):
    return all(node.machine.n <= config["limit"] for node in nodes)
def ones(random):
    return c["limit"] // 3
"""


@pytest.mark.further
@pytest.mark.parametrize(
    "arguments", ["machine=Limiter, invariants=[within]", "machine=Loses", "machine=Loses, deep=True"]
)
def test_cell_keeps_the_variables_that_the_tested_code_uses(arguments, monkeypatch):
    notebook = ModuleType("__main__")
    monkeypatch.setitem(sys.modules, "__main__", notebook)
    names = vars(notebook)
    names.update(StateMachine=StateMachine, storm=storm)
    exec(f"{NOTEBOOK}\nresult = storm(1, {arguments}, commands=ones, seconds=2, peers=3)", names)
    assert not names["result"] and not names["result"].unknown
    assert re.search("within|Loses", str(run_cell(names["result"].cell, names)))
    used = ["config", "c"] if "Limiter" in arguments else ["commands", "steps"]
    assert all(names[name] == {"limit": 3} for name in used)


def test_renaming_skips_lambdas_strings_and_earlier_uses():
    source = "f(key)\nc = g('é', 'c', lambda: c, c_)\nfor key in c: h(key, key=c.key)"
    renamed = "f(key)\nc__ = g('é', 'c', lambda: c, c_)\nfor key_ in c__: h(key_, key=c__.key)"
    assert with_free_variables(source, {"c", "key", "h"}) == renamed
    assert with_free_variables("c = <lock>", {"c"}) == "c = <lock>"


def depends_on_the_date(cluster):
    begun, seconds = time.time(), []

    @cluster.on_leader
    async def job(group):
        seconds.append(time.time())

    return lambda: int(seconds[0]) % 1000 > 500 or not 0 < seconds[0] - begun < 20


@pytest.mark.further
def test_cell_repeats_a_failure_that_depends_on_the_start_of_the_clock():
    def started_at(start):
        # Only the module that chooses the start sees this clock.
        return mock.patch("groupkit.runtime.apps.virtual_time.time", time=lambda: start, monotonic=lambda: 5.0)

    with started_at(1_000_600):
        assert storm(0, setup=depends_on_the_date, seconds=2)
    with started_at(1_000_100):
        result = storm(0, setup=depends_on_the_date, seconds=2)
    assert not result and result.repeats and "VirtualTime(time=1000100.123457, monotonic=5.0)" in result.script
    with started_at(1_000_600):
        assert not result.shrunk()
        with pytest.raises(AssertionError):
            run_cell(f"{result.cell}\nNone", {})


def mismatched(random):
    return KeyValue.Append("x", 1 if random.random() < 0.5 else "text")


@pytest.mark.further
def test_storm_and_its_cell_count_a_refused_append_as_progress():
    results = [storm(seed, machine=KeyValue, commands=mismatched, **SMALL) for seed in range(6)]
    assert all(results)
    refusing = [
        one for one in results if type(one.plan.last.value) is not type(one.cluster["a"].node.machine.items["x"])
    ]
    violations, _ = run_cell(raft_code(refusing[0].plan).cell, {})
    assert violations == []
