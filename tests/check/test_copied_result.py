"""A copy of a failed result reports the same expected values, although these are not among its attributes."""

from dataclasses import asdict, replace

from groupkit import check
from groupkit.check import Operation


def test_linearizability_result_keeps_expected_values_after_replace_but_omits_them_from_vars_and_asdict():
    history = [Operation("a", 0, 1, ("write", 7), None), Operation("b", 2, 3, ("read",), 8)]
    result = check.linearizable(history, check.RegisterModel)
    assert "expected 7" in str(replace(result))
    assert "_expected" not in vars(result) | asdict(result)
