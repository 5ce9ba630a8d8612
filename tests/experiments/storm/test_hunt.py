"""Tests of ``hunt``: which storms it runs, when it stops, and what it reports.

No test depends on the speed of the computer. A hunt is limited by ``most_storms``, or reads a clock that the test sets.
"""

import pickle
import re
import warnings
from itertools import count
from math import inf

import pytest

import groupkit.experiments.storm.hunt as hunt_module
from groupkit import Hunt, Node, StateMachine, Storm, StormWarning, check, hunt, storm
from groupkit.experiments.storm import flood
from groupkit.experiments.storm.schedule import Kind, with_advice_on_peers
from groupkit.internal import progress
from groupkit.internal.wording import counted
from tests.experiments.storm.client_tables import LINEARIZABLE, Forgetful, LatestKey, OneRowForAll, appends, checked
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


class Echo(Node):
    def on_client_request(self, request, value):
        self.answer(request, value)


class OnlyForThree(Echo):
    def on_start(self):
        self.rank = {"a": 0, "b": 1, "c": 2}[self.id]


class Shop(StateMachine):
    stock = 5

    def apply(self, order, ctx):
        self.stock -= order


ECHO = {"node": Echo, "requests": appends, "invariants": []}
SHOP = {"machine": Shop, "commands": lambda random: random.randint(1, 4), "peers": 1, "seconds": 2}
ADVICE = "If your code is written only for three, peers=3 avoids five"


def storms_by_kind(result):
    """Reads the table of a report."""
    rows = re.findall(r"^ +(\d+)  ((?:deep|races|ordinary)(?:, \w+=\w+)*)", str(result), re.MULTILINE)
    return {kind: int(storms) for storms, kind in rows}


@pytest.fixture
def calls(monkeypatch):
    """The calls of a hunt's storms. Each of them returns the same short storm, which has passed."""
    made, passed = [], storm(0, **ECHO, seconds=1)
    monkeypatch.setattr(hunt_module, "run_storm", lambda call: made.append(call) or passed)
    return made


# -- which storms are run


def test_rounds_have_a_deep_storm_and_races_and_each_kind_counts_its_own_seeds(calls):
    hunt(most_storms=25, **ECHO, retries=True, down=1)
    seeds = {}
    for call in calls:
        seeds.setdefault((call.deep, call.races, call.peers, call.retries, call.down), []).append(call.seed)
    assert seeds == {
        (True, False, 3, False, 0): [0, 1, 2, 3, 4, 5, 6, 7, 8],
        (False, True, 3, False, 0): [0, 1, 2, 3, 4, 5, 6, 7, 8],
        (False, False, 3, True, 1): [0, 1, 2],
        (True, False, 3, True, 0): [0, 1],
        (True, False, 5, False, 0): [0],
        (False, False, 5, True, 1): [0],
    }


def test_pass_lists_each_kind_and_what_was_not_tried():
    result = hunt(most_storms=7, **checked(LatestKey))
    assert result and isinstance(result, Hunt) and (result.storms, result.harm, result.unknown) == (7, "", False)
    assert storms_by_kind(result) == {
        "deep, peers=3": 2,
        "races, peers=3": 2,
        "ordinary, peers=3": 1,
        "deep, peers=5": 1,
        "ordinary, peers=5": 1,
    }
    text = unwrapped(str(result))
    assert text.startswith("PASSED: no failure in 7 storms") and "Linearizable" in text and "groupkit.explore" in text
    assert "Not tried: retries (retries=True), a lasting failure (down=1)." in text
    assert repr(result).startswith("<no failure in 7 storms") and str(pickle.loads(pickle.dumps(result))) == str(result)


def test_counts_of_a_pass_are_the_sums_of_those_of_its_storms():
    def answered(result):
        return int(re.search(r"Requests answered: +([\d,]+)", str(result))[1].replace(",", ""))

    storms = [storm(0, **ECHO, peers=2, **kind) for kind in ({}, {"deep": True}, {"races": True})]
    assert answered(hunt(most_storms=3, **ECHO, peers=2)) == sum(map(answered, storms))


def test_report_does_not_suggest_retries_or_down_if_some_storms_used_them():
    result = hunt(most_storms=4, **ECHO, peers=3, retries=True, down=1)
    assert list(storms_by_kind(result)) == ["deep", "races", "ordinary, retries=True, down=1", "deep, retries=True"]
    assert "Not tried: five peers." in str(result)


@pytest.mark.parametrize("peers", [2, ["x", "y"], {"a": Echo, "b": Echo}], ids=["number", "names", "classes"])
def test_all_storms_have_the_peers_that_were_passed(peers, calls):
    hunt(most_storms=9, **ECHO | {"node": None if isinstance(peers, dict) else Echo}, peers=peers)
    assert [call.peers for call in calls] == [peers] * 9


@pytest.mark.parametrize(
    ("more", "reason"),
    [
        ({"faults": "tcp"}, "faults does not allow both slow and reorder"),
        ({"seconds": 2}, "races cannot be combined with seconds"),
        ({"setup": lambda cluster: lambda: cluster.clock.now > 0}, "races do not run apps"),
        ({"invariants": (), "settled": lambda nodes: len(nodes) == 2}, "races ignore settled"),
    ],
)
def test_races_are_omitted_with_a_reason_if_the_arguments_exclude_them(more, reason):
    result = hunt(most_storms=2, **ECHO | more, peers=2)
    assert list(storms_by_kind(result)) == ["deep", "ordinary"] and f"Not tried: races=True ({reason}" in str(result)


def test_iterators_serve_every_storm(calls):
    hunt(most_storms=5, **checked(LatestKey, invariants=iter(LINEARIZABLE)), faults=iter(["slow", "reorder"]))
    assert [(call.invariants, set(call.faults)) for call in calls] == [(LINEARIZABLE, {"slow", "reorder"})] * 5


@pytest.mark.slow
def test_machine_gets_deep_storms_if_it_is_a_class():
    result = hunt(most_storms=2, **SHOP)
    assert storms_by_kind(result) == {"deep": 2} and "Compared between twins" in str(result)
    assert not hunt(most_storms=2, **SHOP, invariants=[lambda nodes: all(node.machine.stock >= 0 for node in nodes)])


def test_machine_from_a_function_and_apps_get_ordinary_storms():
    def setup(cluster):
        @cluster.on_leader
        async def job(group):
            pass

        return lambda: cluster.clock.now > 0

    def new_shop():
        return Shop()

    result = hunt(most_storms=1, **SHOP | {"machine": new_shop})
    assert storms_by_kind(result) == {"ordinary": 1} and "Not tried: deep=True (machine is not a class)." in str(result)
    result = hunt(most_storms=1, setup=setup, peers=1, seconds=2)
    assert storms_by_kind(result) == {"ordinary": 1} and "Not tried" not in str(result)


# -- when a hunt stops


@pytest.mark.parametrize(
    ("limits", "storms"),
    [
        ({}, 30),
        ({"budget": 12}, 12),
        ({"most_storms": 40}, 40),
        ({"budget": inf, "most_storms": 40}, 40),
        ({"budget": 8, "most_storms": 40}, 8),
        ({"budget": 40, "most_storms": 8}, 8),
        ({"budget": 0.5}, 5),
        ({"most_storms": 1}, 5),
    ],
    ids=str,
)
def test_hunt_stops_at_its_first_limit_but_not_before_each_kind_has_had_a_turn(limits, storms, calls, monkeypatch):
    monkeypatch.setattr(hunt_module, "monotonic", lambda: 100 + len(calls))  # Each storm takes a second.
    result = hunt(**limits, **ECHO)
    assert result.storms == len(calls) == storms
    assert len(storms_by_kind(result)) == 5 and all(storms_by_kind(result).values())


@pytest.mark.further(main=1)
def test_failure_is_a_storm_that_its_replay_line_repeats():
    result = hunt(**checked(Forgetful), shrink=False)
    assert not result and isinstance(result, Storm) and result.smallest is None
    assert result.replay_line.startswith("groupkit.storm(0, peers=3") and "races=True" in result.replay_line
    assert result.harm == storm(0, **checked(Forgetful), races=True, shrink=False).harm


def test_failure_with_five_peers_says_how_to_avoid_them():
    result = hunt(most_storms=12, **ECHO | {"node": OnlyForThree})
    assert not result.shrunk() and result.smallest.peers == 4
    assert ADVICE in unwrapped(str(result)) and ADVICE in result.harm
    assert hunt(most_storms=3, **ECHO | {"node": OnlyForThree}, peers=3)
    assert ADVICE not in hunt(**ECHO | {"node": OnlyForThree}, peers=5).harm


def test_failure_that_shrinks_from_five_peers_to_three_does_not_blame_the_five():
    class NotForThree(Echo):
        def on_start(self):
            assert len(self.peers) < 3

    failed = storm(0, **ECHO | {"node": NotForThree}, peers=5)
    with pytest.MonkeyPatch.context() as patch:
        passed = storm(0, **ECHO, seconds=1)
        patch.setattr(hunt_module, "run_storm", lambda call: failed if call.peers == 5 else passed)
        result = hunt(**ECHO)
    assert result.smallest.peers == 3 and ADVICE not in unwrapped(str(result))


def test_storm_that_passes_with_five_peers_gets_no_advice():
    passed = storm(0, **ECHO, peers=5, seconds=1)
    assert with_advice_on_peers(passed, Kind({"peers": 5}), ADVICE) is passed


def test_exception_from_the_users_check_names_its_storm():
    def settled(nodes):
        _, _, _ = nodes
        return True

    with pytest.raises(ValueError, match="too many values") as caught:
        hunt(**ECHO, settled=settled)
    assert "This happened with seed 0 (deep, peers=5)." in caught.value.__notes__
    assert ADVICE in caught.value.__notes__[-1]


def test_storm_without_a_verdict_ends_the_hunt():
    result = hunt(node=Echo, requests=appends)
    assert not result and result.unknown and "no invariant was checked" in result.harm


def test_flood_ends_the_hunt(monkeypatch):
    class Floods(Node):
        def on_start(self):
            self.broadcast("echo")

        def on_echo(self, sender):
            self.broadcast("echo")

    monkeypatch.setattr(flood, "MANY_MESSAGES", 100)
    monkeypatch.setattr(flood, "MAX_MESSAGES", 200)
    result = hunt(node=Floods, invariants=[], most_storms=100)
    assert result.unknown and "a flood has ended the storm" in result.harm and not result.is_too_hard


def test_races_that_end_before_the_first_response_are_only_counted():
    class StartsSlowly(LatestKey):
        def on_client_request(self, request, value):
            if self.now < 6:
                return self.refuse(request)
            super().on_client_request(request, value)

    result = hunt(most_storms=3, **checked(StartsSlowly), peers=3)
    assert result and re.search(r"1  races +1 without a verdict \(no request was answered\)", str(result))


@pytest.mark.parametrize(("hard_seeds", "passes"), [({0}, True), ({0, 1}, False)])
def test_hunt_passes_only_if_each_kind_had_a_history_that_could_be_checked(hard_seeds, passes, monkeypatch):
    passed = storm(0, **ECHO, seconds=1)
    hard = storm(0, **checked(OneRowForAll, invariants=[check.Linearizable(check.KeyValueModel, budget=1)]), deep=True)
    assert hard.unknown

    def run_storm(call):
        return hard if call.deep and call.seed in hard_seeds else passed

    monkeypatch.setattr(hunt_module, "run_storm", run_storm)
    result = hunt(most_storms=4, **ECHO, peers=3)
    if passes:
        assert result and re.search(r"2  deep +1 without a verdict \(too hard to check\)", str(result))
    else:
        assert result.unknown and result is hard


def test_interrupt_says_how_far_the_hunt_came(monkeypatch):
    passed, numbers = storm(0, **ECHO, seconds=1), count()

    def run_storm(call):
        if next(numbers) == 7:
            raise KeyboardInterrupt
        return passed

    monkeypatch.setattr(hunt_module, "run_storm", run_storm)
    with pytest.raises(KeyboardInterrupt) as caught:
        hunt(budget=inf, **ECHO)
    assert caught.value.__notes__ == ["The hunt had found no failure in 7 storms when it was interrupted."]


# -- warnings, notes and progress


def test_warning_of_many_storms_is_issued_once_at_the_users_line():
    def only_looks(nodes):
        print(len(nodes))

    with warnings.catch_warnings(record=True, action="always") as caught:
        result = hunt(most_storms=3, **ECHO | {"invariants": [only_looks, lambda nodes: len(nodes) < 9]}, peers=2)
    assert [(warning.category, warning.filename) for warning in caught] == [(StormWarning, __file__)]
    assert result and "warning: only_looks" in str(result)


def test_notes_of_the_storms_are_counted():
    result = hunt(most_storms=4, **ECHO, peers=2, faults=["crash", "ring"])
    assert re.search(r"note \(4 storms\): .*ring", unwrapped(str(result)))


def test_storms_and_shrinking_share_one_progress_bar(monkeypatch):
    monkeypatch.setattr("groupkit.experiments.storm.shrink.BAR_AFTER", 0)
    monkeypatch.setattr("groupkit.experiments.storm.shrink.progress_bar", None)  # so that a second bar would fail
    reports = []
    with progress.reported_to(lambda stage, share: reports.append((stage, share))):
        assert not hunt(most_storms=10, **ECHO | {"node": OnlyForThree})
    assert reports[:3] == [(f"no failure in {counted(storms, 'storm')}", storms / 10) for storms in (1, 2, 3)]
    assert reports[3:] and all(stage.startswith("shrinking a failure") for stage, _ in reports[3:])


@pytest.mark.parametrize(
    ("wrong", "text"),
    [
        ({"deep": True}, "hunt chooses deep itself: omit deep="),
        ({"races": True}, "hunt chooses races itself"),
        ({"seed": 1}, "hunt chooses seed itself"),
        ({"budget": 0}, "budget is a finite number of seconds, more than 0, not 0"),
        ({"budget": "30"}, "budget is a number of seconds, not '30'"),
        ({"most_storms": 0}, "most_storms must be at least 1, not 0"),
        ({"invariant": []}, "unexpected keyword argument 'invariant'. Did you mean invariants"),
        ({"commands": appends}, "applies only to the built-in Raft"),
    ],
)
def test_wrong_argument_is_refused_before_the_first_storm(wrong, text, calls):
    with pytest.raises((TypeError, ValueError), match=text):
        hunt(**ECHO, **wrong)
    assert not calls
