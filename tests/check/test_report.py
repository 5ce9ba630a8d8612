"""Tests the printed report of the linearizability checker.

The expected texts are written by hand. The results that a report calls expected are verified by brute force.
"""

import pickle
import random
import re
from dataclasses import replace

import pytest

from groupkit.check import CounterModel, KeyValueModel, Operation, RegisterModel, Undecided, linearizable
from groupkit.check.report import request_table, seen_and_expected
from groupkit.check.result import Expected
from tests.check.histories import as_pickled_before_2_0, busy, by_permutation
from tests.seeds import seeds

LOST_WRITE = [
    Operation("ann", 6.345, 6.686718, ("write", 1), "ok"),
    Operation("bob", 6.358, 6.378, ("read",), 1),
    Operation("bob", 6.464, 6.484, ("write", 9), "ok"),
    Operation("eve", 6.5, None, ("cas", 4, 3)),
    Operation("ann", 6.765, 6.785, ("read",), 1),
]


def test_linearizability_report_shows_the_verdict_then_the_expected_result_then_the_requests():
    assert str(linearizable(LOST_WRITE, RegisterModel)).splitlines() == [
        "Not linearizable: 5 operations, RegisterModel.",
        "Request 5 (read) returned 1; expected 9.",
        "",
        "Requests up to that response:",
        "     #  client  start    end  request   result",
        "     1  ann     6.345  6.687  write 1   'ok'       conflicts with 5",
        "     2  bob     6.358  6.378  read      1          conflicts with 5",
        "     3  bob     6.464  6.484  write 9   'ok'       conflicts with 5",
        "     4  eve     6.500      -  cas 4, 3  (pending)",
        "  >  5  ann     6.765  6.785  read      1          expected 9",
        "",
        "Without the marked response, a valid order is: 1, 2, 3.",
    ]


def test_report_shows_the_state_of_a_custom_model_instead_of_guessing_the_expected_result():
    class Doubling(RegisterModel):
        def step(self, state, input, output):
            return (True, input[1]) if input[0] == "write" else (output == 2 * (state or 0), state)

    text = seen_and_expected(linearizable([LOST_WRITE[2], LOST_WRITE[4]], Doubling))
    assert text.endswith("its state must be 9.") and "expected" not in text


BOOLEANS, NUMBERS, TEXTS = [True, False], list(range(6)), [None, "x", "y"]
WORKLOADS = {  # each request, with all results that it can have
    RegisterModel: {("read",): [None, 1, 2], ("write", 1): [None], ("write", 2): [None], ("cas", 1, 2): BOOLEANS},
    CounterModel: {("value",): NUMBERS, ("inc", 1): NUMBERS, ("reset",): NUMBERS},
    KeyValueModel: {("get", 0): TEXTS, ("put", 0, "x"): [None], ("put", 0, "y"): [None], ("delete", 0): [None]},
}


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("model", WORKLOADS)
def test_expected_results_agree_with_trying_every_result_in_every_order(model, seed):
    draw, workload, completeness = random.Random(seed), WORKLOADS[model], set()
    for _ in range(400):
        history = []
        for request in draw.choices(list(workload), k=5):
            start = draw.randrange(8)
            end = None if draw.random() < 0.2 else start + draw.randrange(4)
            history.append(Operation("a", start, end, request, draw.choice(workload[request][:3])))
        result = linearizable(history, model)
        if (failed := result.failed) is None:
            continue
        others = [one for one in result.prefix if one is not failed]
        candidates = [replace(failed, output=output) for output in workload[failed.input]]
        correct = {one.output for one in candidates if by_permutation([*others, one], model())}
        outputs, is_complete = result._findings.expected.outputs, result._findings.expected.is_complete
        assert set(outputs) == correct if is_complete else set(outputs) <= correct, result
        if outputs and set(outputs) != correct:
            assert "expected e.g. " in str(result)
        completeness.add(is_complete)
    assert completeness == {True, False}


def test_linearizability_report_counts_the_requests_it_omits_before_and_after_a_slow_request():
    writes = [Operation("a", 2 * n, 2 * n + 1, ("write", n)) for n in range(30)]
    lines = request_table(linearizable([*writes, Operation("b", 5, 99, ("read",), -1)], RegisterModel))
    assert lines[1].strip() == "... 3 requests omitted" and lines[3].strip() == "... 16 requests omitted"
    assert lines[2].split()[:2] == [">", "4"] and len(lines[4:]) == 11


@pytest.mark.parametrize(("origin", "gap"), [(1.0, 1e-5), (1_700_000_000_000_000_000, 1)])
def test_rounding_does_not_make_consecutive_requests_look_concurrent(origin, gap):
    history = [Operation("a", 0, origin, ("write", 1)), Operation("a", origin + gap, 2 * origin, ("read",), 2)]
    _, write, read = (line.lstrip(" >").split() for line in request_table(linearizable(history, RegisterModel)))
    assert write[2] != read[1]


@pytest.mark.parametrize("model", [RegisterModel, type("Own", (RegisterModel,), {})])
def test_custom_value_formatter_masks_the_values_in_the_report(model):
    result = linearizable([Operation("a", 0, 1, ("write", "pin1")), Operation("a", 2, 3, ("read",), "pin2")], model)
    text = "\n".join([seen_and_expected(result, lambda _: "***"), *request_table(result, lambda _: "***")])
    assert "***" in text and "pin" not in text


def test_undecided_exception_has_the_verdict_without_line_wrapping_as_its_message():
    result = linearizable(busy("register", 50, 5), RegisterModel, budget=5)
    verdict = " ".join(str(result).split())
    assert max(map(len, str(result).splitlines())) <= 80 < len(verdict)
    with pytest.raises(Undecided, match=f"^{re.escape(verdict)}$"):
        bool(result)


def test_linearizability_result_pickled_by_an_old_release_shows_its_stored_model_state():
    result = linearizable(LOST_WRITE, RegisterModel)
    result = as_pickled_before_2_0(result)  # what 0.16.0 stored
    assert "state must be 9." in seen_and_expected(result) and "write 9" in str(result)


def test_linearizability_result_pickled_by_release_0_17_shows_its_expected_value_but_omits_it_from_vars():
    result = linearizable(LOST_WRITE, RegisterModel)
    result = as_pickled_before_2_0(result, _expected=Expected((7,), is_complete=True))
    assert "expected 7." in seen_and_expected(result) and "_expected" not in vars(result)


@pytest.mark.parametrize("limits", [{"seconds": 1e-9}, {"budget": 5}, {"budget": 5, "seconds": 1e6}], ids=str)
def test_report_and_exception_name_seconds_only_if_the_search_ran_out_of_time(limits):
    result = linearizable(busy("register", 2000, 5), RegisterModel, **limits)
    with pytest.raises(Undecided) as undecided:
        bool(result)
    notes = "".join(getattr(undecided.value, "__notes__", ()))
    for text in str(result), result._repr_html_(), str(pickle.loads(pickle.dumps(result))), notes:
        assert ("seconds=" in text) == ("budget" not in limits)
    assert "seconds=" not in str(undecided.value)


@pytest.mark.parametrize("history", [LOST_WRITE[:2], LOST_WRITE[1:2]], ids=["linearizable", "not linearizable"])
def test_report_does_not_name_seconds_if_the_search_finished_in_its_last_turn(history):
    assert "seconds=" not in str(linearizable(history, RegisterModel, seconds=1e-9))


def test_result_pickled_by_release_1_4_1_keeps_its_remarks():
    hints = {"similar_keys": "Two keys.", "rounded_starts": "Rounded.", "failed_write": "A write failed."}
    result = as_pickled_before_2_0(linearizable(LOST_WRITE, RegisterModel), **hints)
    assert all(hint in str(result) for hint in hints.values()) and hints.keys().isdisjoint(vars(result))


@pytest.mark.parametrize("keys", ["x", "xy"])
def test_hint_about_an_initial_value_mentions_other_keys_only_if_there_are_any(keys):
    history = [Operation("a", time, time + 1, ("get", key), 7) for time, key in enumerate(keys)]
    report = " ".join(str(linearizable(history, KeyValueModel)).split())
    assert "check with KeyValueModel(7)." in report and ("That sets every key" in report) == (len(keys) > 1)


@pytest.mark.parametrize(("count", "listed"), [(5, "(0, 1, 2, 3, 4)"), (6, "(0, 1, 2, 3, 4, ...)")])
def test_unknown_verdict_lists_the_first_five_undecided_keys(count, listed):
    history = [Operation(one, 0, 1, ("put", key, one)) for key in range(count) for one in range(3)]
    result = replace(linearizable(history, KeyValueModel), linearizable=None, undecided=tuple(range(count)))
    assert f"{count} of {count} parts undecided {listed}." in " ".join(str(result).split())
