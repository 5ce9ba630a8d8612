"""Tests of what a storm reports about state machines that differ: where they differ, why, and how to fix it.

Each state machine has a known difference, from which the expected text follows.
"""

import json
import pickle
import threading
import time
from dataclasses import fields
from functools import partial

import pytest

from groupkit import Cluster, StateMachine, StormWarning, run, storm
from groupkit.experiments.storm.twins.answers import equal_answers
from groupkit.experiments.storm.twins.other_processes import NotCompared, _pickled
from groupkit.experiments.storm.twins.texts import EQUAL_SNAPSHOTS
from tests.experiments.storm.twin_machines import names
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

GUESS = "A query or an invariant may have changed it"
PADDING = "x" * 400
SMALL = {"commands": names, "faults": [], "seconds": 5, "shrink": False}


class Names(StateMachine):
    def __init__(self):
        self.names = []

    def apply(self, name, ctx):
        self.names.append(name)

    def query(self, name):
        return self.names.count(name)


class Ticket:
    def __init__(self, owner):
        self.owner = owner


class Unequal(Names):
    """Each instance stores a different number, so the replicas differ."""

    made = 0

    def __init__(self, outbox=None):
        super().__init__()
        self.send = (lambda name: None) if outbox is None else outbox.append
        Unequal.made += 1
        self.number = Unequal.made

    def apply(self, name, ctx):
        self.send(name)
        self.names.append(self.number)

    def snapshot(self):
        return self.names

    def restore(self, data):
        self.names = data


def violation_after_a_change(machine, value):
    """Returns the violation of two machines that hold ``value("ann")`` and ``value("bob")``, and the recorded one."""
    owners = iter(["ann", "bob"])

    class Holder(machine):
        def apply(self, name, ctx):
            self.names.append(value(next(owners)))

    async def main():
        async with Cluster(2, machine=Holder, seed=1, strict=False) as cluster:
            await cluster["a"].group.execute("go")
            await cluster.when().converged()
            return *cluster.violations, *cluster.timeline.violations

    return run(main)


def test_machines_equal_violation_shows_object_attributes_without_changing_the_recorded_row():
    live, recorded = violation_after_a_change(Names, Ticket)
    assert "[Ticket(owner='bob')] on" in live.text and "[Ticket(owner='ann')] on" in live.text
    assert "[Ticket(owner='bob')] on" in pickle.loads(pickle.dumps(live)).text
    assert recorded == live and "Ticket object>" in recorded.reason[-1]
    assert "Holder.names differs between" in recorded.text
    assert [one.name for one in fields(live) if not one.name.startswith("_")] == [
        "property",
        "peers",
        "index",
        "term",
        "time",
        "reason",
        "recorder",
    ]


def test_machines_equal_violation_shows_the_part_where_long_strings_differ():
    live, _ = violation_after_a_change(Names, lambda owner: PADDING + owner)
    assert f"Holder.names[0][380:] is '{'x' * 20}bob' on" in live.text


def test_storm_report_lists_no_possible_causes_if_it_knows_why_the_state_machines_differ():
    result = storm(2, machine=Unequal, peers=2, **SMALL)
    assert "Machines Equal" in result.harm and "differ even without a restart" in result.harm
    assert GUESS not in unwrapped(result)


def test_storm_report_advises_against_a_query_that_modifies_the_state_machine():
    class Cached(Names):
        def query(self, name):
            self.last_query = name
            return 0

    result = storm(2, machine=Cached, queries=names, peers=2, **SMALL)
    assert "Machines Equal" in result.harm and result.harm.endswith(EQUAL_SNAPSHOTS)


@pytest.mark.parametrize("is_plain_data", [False, True])
def test_storm_does_not_rerun_commands_for_diagnosis_if_the_state_machine_holds_an_external_service(is_plain_data):
    class Service:
        def append(self, name):
            sent.append(name)

    sent = []
    result = storm(2, machine=partial(Unequal, sent if is_plain_data else Service()), peers=2, **SMALL)
    searched = len(sent)
    assert not result and ("without a restart" in result.harm) == is_plain_data
    if not is_plain_data:
        assert "search for a bug in the state machine was skipped" in result.harm and EQUAL_SNAPSHOTS not in result.harm

    sent.clear()  # With a lambda, no further machine is ever made.
    assert not storm(2, machine=lambda: Unequal(Service()), peers=2, **SMALL)
    assert searched == len(sent) > 0


@pytest.mark.slow
@pytest.mark.parametrize("deep", [False, True])
def test_storm_report_shows_the_first_difference_between_long_results(deep):
    class Forgetful(Names):
        def apply(self, name, ctx):
            self.names.append(name)
            return [PADDING, len(self.names)]

        def snapshot(self):
            return None

        def restore(self, data):
            pass

    harm = storm(2, machine=Forgetful, peers=1, deep=deep, **SMALL).harm
    assert "\nThe first difference: result[1] is " in harm and EQUAL_SNAPSHOTS not in harm


@pytest.mark.slow
def test_deep_storm_shows_where_snapshots_differ_if_state_machine_copies_otherwise_agree():
    class Counting(Names):
        restores = 0

        def snapshot(self):
            return json.dumps([PADDING, self.restores, self.names])

        def restore(self, data):
            _, restores, self.names = json.loads(data)
            self.restores = restores + 1

    harm = storm(2, machine=Counting, peers=1, deep=True, **SMALL).harm
    assert "The first difference: snapshot()[385:] is " in harm and harm.endswith(EQUAL_SNAPSHOTS)


@pytest.mark.parametrize(
    "wrap", [list, "".join, lambda order: {"queue": list(order)}, lambda order: [(1, Ticket(tuple(order)))]]
)
def test_order_sensitive_comparison_of_query_results_detects_reordering_at_any_depth(wrap):
    assert equal_answers(wrap("ab"), wrap("ba"))
    assert equal_answers(wrap("ab"), wrap("ab"), in_order=True)
    assert not equal_answers(wrap("ab"), wrap("ba"), in_order=True)


def test_order_sensitive_comparison_of_query_results_ignores_rounding_errors_and_set_order():
    assert equal_answers([0.1 + 0.2, {1.0, 2.0}], [0.3, {2.0, 1.0}], in_order=True)


@pytest.mark.slow
def test_passed_deep_storm_reports_that_the_order_inside_a_dict_differed():
    class Sorting(Names):
        def query(self, name):
            return {"queue": self.names[:]}

        def snapshot(self):
            return sorted(self.names)

        def restore(self, data):
            self.names = data

    result = storm(2, machine=Sorting, queries=names, peers=1, deep=True, **SMALL)
    assert result and "Not compared: the order of items within answers" in unwrapped(result)


def test_warning_about_a_stopwatch_in_apply_says_that_it_may_be_harmless():
    class Timed(Names):
        def apply(self, name, ctx):
            time.perf_counter()

    with pytest.warns(StormWarning, match="Timed.apply calls time.* A metric is harmless") as warned:
        assert storm(2, machine=Timed, peers=1, **SMALL)
    assert warned[0].filename == __file__


def test_error_for_an_unpicklable_machine_class_suggests_moving_it_to_a_file():
    class Locked(Names):
        lock = threading.RLock()

    with pytest.raises(NotCompared, match=r"cannot pickle.*move the class into a file"):
        _pickled(Locked)
