"""A copy of a failed result has the same report."""

import copy
import pickle
from dataclasses import replace

import pytest

from groupkit import check
from groupkit.check import Operation


@pytest.mark.parametrize("copy_of", [replace, copy.copy, copy.deepcopy, lambda one: pickle.loads(pickle.dumps(one))])
def test_copy_of_a_linearizability_result_keeps_its_expected_values_and_conflicts(copy_of):
    history = [Operation("a", 0, 1, ("write", 7), None), Operation("b", 2, 3, ("read",), None)]
    report = str(copy_of(check.linearizable(history, check.RegisterModel)))
    assert "expected 7" in report and "conflicts with 2" in report
