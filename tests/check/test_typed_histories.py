"""Tests tables with the slips of people who type them: stray punctuation, typographic quotes and failed writes.

The tables are generated from sequential runs of a dict, which provides the expected results.
"""

import copy
import json
import pickle
import re
from dataclasses import asdict, replace
from html import unescape
from itertools import combinations
from random import Random

import pandas as pd
import pytest

from groupkit.check import KeyValueModel, Operation, RegisterModel, linearizable, read_history
from groupkit.check.__main__ import main
from groupkit.history.operation import FailedOperation

pytestmark = pytest.mark.further

NAMES = [("put", "get"), ("write", "read")]
QUOTES = ["“{}”", "‘{}’", "„{}“", "«{}»", "”{}”", "‹{}›"]


def table(*rows):
    """Returns a table of (call, result) pairs that do not overlap in time."""
    cells = [("ann", call, 2 * number, 2 * number + 1, result) for number, (call, result) in enumerate(rows)]
    return pd.DataFrame(cells, columns=["client", "call", "start", "end", "result"], dtype=object)


def report(history, model=KeyValueModel):
    return " ".join(str(linearizable(history, model)).split())


@pytest.mark.parametrize(("write", "read"), [*NAMES, ("put", "read"), ("write", "get")])
def test_key_with_stray_punctuation_or_quotes_is_refused_unless_it_is_spelled_consistently(write, read):
    random = Random(1)
    for form in ["({},", "{},", "{}:", "{};", "{}=", "({})", "“{}”,", *QUOTES]:
        odd = form.format("x")
        first, second = random.sample([odd, random.choice(["x", "'x'"])], 2)
        with pytest.raises(ValueError, match=r"row 1: .* could be the same key") as refusal:
            linearizable(table((f"{write} {first} 3", "ok"), (f"{read} {second}", 3)), KeyValueModel)
        assert odd.rstrip(",") in str(refusal.value)
        history = read_history(table((f"{write} {odd} 3", "ok"), (f"{read} {odd}", 3)))
        assert [operation.input for operation in history] == [(write, odd, 3), (read, odd)]


@pytest.mark.parametrize("other", ["x.", "/x", "x!", "x’", "“x", "'x,'", "'“x”'"])
def test_other_punctuation_and_text_in_straight_quotes_are_part_of_a_key(other):
    history = read_history(table(("write x 3", "ok"), (f"write {other} 4", "ok"), ("read x", 3)))
    assert history[1].input == ("write", other.strip("'"), 4) and linearizable(history, KeyValueModel)


def test_brackets_that_do_not_change_a_key_are_accepted():
    assert linearizable(table(("write x 3", "ok"), ("read ('x')", 3)), KeyValueModel)


@pytest.mark.parametrize("options", [{"brackets": False}, {"raw_results": True}])
def test_users_model_can_still_interpret_the_punctuation_itself(options):
    history = read_history(table(("write x, “v”", "ok"), ("read x", "v"), ("read “x”", "v")), **options)
    assert [operation.input for operation in history] == [("write", "x,", "“v”"), ("read", "x"), ("read", "“x”")]


@pytest.mark.parametrize(
    ("write", "read"), [("put k {}", "get k"), ("write(k, {})", "read(k)"), ("write {}", "read"), ("cas 0 {}", "read")]
)
def test_values_that_differ_only_by_typographic_quotes_are_refused(write, read):
    random, model = Random(1), RegisterModel if read == "read" else KeyValueModel
    for form in QUOTES:
        value = random.choice(["v", "3", "1.5"])
        written, seen = random.sample([form.format(value), random.choice([value, f"'{value}'"])], 2)
        with pytest.raises(ValueError, match=r"row 1: .* \(row 0\) could be the same value"):
            linearizable(table((write.format(written), "ok"), (read, seen)), model)
        odd = form.format(value)
        assert read_history(table((write.format(odd), "ok"), (read, odd)))[1].output == odd


@pytest.mark.parametrize(
    "rows",
    [
        [("put j “v”", "ok"), ("put k v", "ok"), ("get j", "“v”"), ("get k", "v")],
        [("put k v", "ok"), ("put k '“v”'", "ok"), ("get k", "“v”")],
        [(("put", "k", "v"), "ok"), (("put", "k", "“v”"), "ok"), ("get k", "“v”")],
        [("put k “ok”", "ok"), ("get k", "“ok”")],
        [("put k Ada", "ok"), ("put k «Ada»", "ok"), ("get k", "«Ada»")],
    ],
)
def test_typographic_quotes_are_data_if_they_cannot_be_a_slip(rows):
    assert linearizable(table(*rows), KeyValueModel)


def test_pass_is_refused_if_it_relies_on_a_cas_that_found_two_spellings_to_differ():
    with pytest.raises(ValueError, match="could be the same value"):
        linearizable(table(("put k v", "ok"), ("cas k “v” w", "false")), KeyValueModel)


@pytest.mark.parametrize(
    "last", [("cas k “v” w", "true"), ("cas k “v” w", "timeout"), ("get j", "false")], ids=["swap", "unknown", "read"]
)
def test_pass_that_relies_on_no_refused_cas_stands_although_a_value_has_two_spellings(last):
    history = table(("put j false", "ok"), ("put k v", "ok"), ("put k “v”", "ok"), last)
    assert linearizable(history, KeyValueModel).linearizable is True


def test_ambiguous_key_is_refused_even_if_an_ambiguous_value_comes_first():
    with pytest.raises(ValueError, match=r"the DataFrame, row 2: .* could be the same key"):
        linearizable(table(("put k v", "ok"), ("put k “v”", "ok"), ("put “k” w", "ok")), KeyValueModel)


def test_command_refuses_a_key_with_stray_punctuation(tmp_path, capsys):
    table(("write x 3", "ok"), ("write x, 4", "ok"), ("read x", 3)).to_csv(tmp_path / "calls.csv", index=False)
    assert main([str(tmp_path / "calls.csv")]) == 2
    assert "calls.csv, line 3: 'x' and 'x,' could be the same key" in capsys.readouterr().err


def test_users_model_judges_a_key_with_punctuation_after_a_log_line(caplog):
    class IgnoresColons(KeyValueModel):
        def key(self, input):
            return input[1].rstrip(":")

    for seen in (3, 4):
        history = read_history(table(("write x: 3", "ok"), ("read x", seen)))
        assert bool(linearizable(history, IgnoresColons)) == (seen == 3)
        assert "row 1: 'x:' and 'x' could be the same key" in caplog.messages[-1]


def test_history_that_was_read_behaves_as_a_list():
    history = read_history(table(("put x 1", "fail"), ("write x 2", "fail"), ("get x", "")))
    plain = list(history)
    assert history == plain and plain == history and repr(history) == repr(plain)
    assert history + plain == plain + history == plain * 2
    assert json.dumps(history, default=asdict) == json.dumps(plain, default=asdict)
    for other in history.copy(), copy.copy(history), copy.deepcopy(history), pickle.loads(pickle.dumps(history)):
        assert type(other) is list and other == plain


@pytest.mark.parametrize(
    ("outcome", "took_effect"),
    [({"ret": None, "output": None}, True), ({"output": "ok"}, True), ({"client": "bob"}, False)],
)
def test_failed_write_is_checked_once_its_outcome_has_been_replaced(outcome, took_effect):
    write, read = read_history(table(("write x 3", "fail"), ("read x", 3)))
    assert bool(linearizable([replace(write, **outcome), read], KeyValueModel)) == took_effect


def test_model_that_delegates_to_a_key_value_model_refuses_a_failed_write():
    class Wrapper:
        def __getattr__(self, name):
            return getattr(KeyValueModel(), name)

    with pytest.raises(ValueError, match="with a key may report a failure"):
        linearizable(table(("write x 3", "fail"), ("read x", 3)), Wrapper())


def run_with_failures(random):
    """Yields (whether it is a write, key, value, result) for calls to a dict, some of which fail."""
    store = {}
    for value in range(8):
        key, is_write = random.choice("xy"), random.random() < 0.5
        if value and random.random() < 0.3:
            yield is_write, key, value, random.choice(["fail", "Failed", ":aborted", *["false"] * is_write])
        elif is_write:
            store[key] = value
            yield True, key, value, "ok"
        else:
            yield False, key, value, store.get(key, "")


@pytest.mark.filterwarnings("ignore::groupkit.check.HistoryWarning")
@pytest.mark.parametrize(("write", "read"), NAMES)
def test_key_value_model_leaves_out_failed_calls(write, read):
    for seed in range(20):
        calls = list(run_with_failures(Random(seed)))
        rows = [(f"{write} {key} {n}" if is_write else f"{read} {key}", result) for is_write, key, n, result in calls]
        history = pickle.loads(pickle.dumps(read_history(table(*rows))))[::-1]
        result = linearizable(history, KeyValueModel)
        assert result and len(result.history) == sum(seen in ("ok", "", *range(8)) for _, seen in rows)


def test_other_models_receive_a_failed_write_with_a_key_and_its_result():
    class NeverFails(KeyValueModel):
        def step(self, state, input, output):
            return output != "failed", state

    history = read_history(table(("write x 1", "failed")))
    expected = [Operation("ann", 0.0, 1.0, ("write", "x", 1), "failed")]
    assert history == expected and expected == history and repr(history) == repr(expected)
    assert set(history) == set(expected) and not linearizable(history, NeverFails)


@pytest.mark.parametrize(
    "rows",
    [
        [("write x failed", "failed")],
        [("write x failed", "ok"), ("read x", "failed")],
        [("write x 1", "ok"), ("read x", "'failed'")],
        [("write x 1", "error")],
    ],
)
def test_result_that_may_be_a_value_or_a_failure_is_refused(rows):
    with pytest.raises(ValueError, match="with a key may report a failure"):
        linearizable(table(*rows), KeyValueModel)


def test_write_of_false_that_repeats_its_value_has_not_failed():
    assert linearizable(table(("write x false", "false"), ("read x", "false")), KeyValueModel)


def test_command_counts_a_failed_write_with_a_key_as_failed(tmp_path, capsys):
    calls = table(("write x 1", "ok"), ("write x 2", "fail"), ("read x", 2)).assign(status=["ok", "failed", "ok"])
    calls.to_csv(tmp_path / "calls.csv", index=False)
    assert main([str(tmp_path / "calls.csv")]) == 1
    output = " ".join(capsys.readouterr().out.split())
    assert "3 calls, 2 ok, 1 failed, 0 unknown" in output and "write 'x', 2 (line 3)" in output


@pytest.mark.parametrize(("write", "read"), NAMES)
def test_report_names_the_last_failed_write_of_the_value_that_a_read_returned(write, read):
    random, outcomes = Random(1), set()
    for _ in range(20):
        failed = [(random.choice("xy"), random.choice([1, 2])) for _ in range(3)]
        rows = [(f"{write} {key} {value}", "fail") for key, value in failed]
        history = read_history(table(*rows, (f"{read} x", 1), (f"{write} x 1", "fail")))
        expected = [number for number, call in enumerate(failed) if call == ("x", 1)]
        text = report(history)
        assert ("logged as failed" in text) == bool(expected)
        assert not expected or f"ann's {write} 'x', 1 (row {expected[-1]})" in text
        outcomes.add(bool(expected))
    assert outcomes == {True, False}


@pytest.mark.parametrize(
    ("failed", "read", "model", "is_named"),
    [
        ("write ab", "read", RegisterModel, True),
        ("cas 1 ab", "read", RegisterModel, True),
        ("cas ab 1", "read", RegisterModel, False),
        ("cas x 1 ab", "get x", KeyValueModel, True),
        ("append x b", "get x", KeyValueModel, True),
        ("append x c", "get x", KeyValueModel, False),
        ("delete x", "get x", KeyValueModel, False),
    ],
)
def test_failed_write_is_named_in_the_text_the_html_and_a_pickle_of_a_result(failed, read, model, is_named):
    result = linearizable(table((failed, "fail"), (read, "ab")), model)
    for text in str(result), result._repr_html_(), str(pickle.loads(pickle.dumps(result))):
        assert ("(row 0)" in " ".join(text.split())) == is_named


def test_failed_append_is_not_named_if_the_read_returned_no_text():
    text = report(table(("put x 1", "ok"), ("append x b", "fail"), ("get x", 2)))
    assert text.startswith("Not linearizable") and "logged as failed" not in text


def test_report_names_a_failed_write_of_a_jepsen_file_or_a_cluster(tmp_path):
    events = ["0 :invoke :write 3", "0 :fail :write 3", "1 :invoke :read nil", "1 :ok :read 3"]
    (tmp_path / "history.txt").write_text("\n".join(events), encoding="utf-8")
    assert "write 3 (line 1, event 1)" in report(read_history(tmp_path / "history.txt"), RegisterModel)
    history = [FailedOperation("bob", 0.5, 1, ("write", 3), "lost"), Operation("ann", 2, 3, ("read",), 3)]
    assert "bob's write 3 (called at 0.5)" in report(iter(history), RegisterModel)


def test_dataframe_of_operations_is_refused_with_the_advice_to_pass_the_history_itself():
    history = [Operation("ann", 0, 1, ("write", 1)), Operation("ann", 2, 3, ("read",), 1)]
    with pytest.raises(ValueError, match=r"0 columns are called start.*\n.*Pass the history itself"):
        linearizable(pd.DataFrame(history), RegisterModel)
    with pytest.raises(ValueError, match="0 columns are called start") as refusal:
        linearizable(table(("read", "")).drop(columns="start"), RegisterModel)
    assert not hasattr(refusal.value, "__notes__")


@pytest.mark.parametrize(("start", "is_named"), [(1, True), (3, True), (4, True), (5, False)])
def test_failed_write_is_named_unless_it_began_after_the_read_had_ended(start, is_named):
    history = [Operation("ann", 2, 4, ("read",), 3), FailedOperation("bob", start, 6, ("write", 3), "lost")]
    assert ("bob's write 3" in report(history, RegisterModel)) == is_named


def test_report_names_keys_that_differ_only_in_case_and_checks_them_separately():
    random, outcomes = Random(1), set()
    for _ in range(20):
        keys = random.sample(["x", "X", "y", "seat", "Seat", "é", "É", 1], 3)
        is_correct = random.random() < 0.5
        reads = [(f"get {key}", value if is_correct else -1) for value, key in enumerate(keys)]
        result = linearizable(table(*[(f"put {key} {n}", "ok") for n, key in enumerate(keys)], *reads), KeyValueModel)
        assert (bool(result), result.parts, result.doubt) == (is_correct, 3, "")

        pairs = [(a, b) for a, b in combinations(keys, 2) if str(a).upper() == str(b).upper()]
        for text in str(result), unescape(result._repr_html_()), str(pickle.loads(pickle.dumps(result))):
            assert re.findall(r"keys '(\w+)' and '(\w+)' differ only in letter case", " ".join(text.split())) == pairs
        outcomes.add((is_correct, bool(pairs)))
    assert len(outcomes) == 4
