"""Tests that a snapshot with global lambdas opens, whether its file runs as a script or is imported.

Each file in ``tests/data/global-lambdas`` holds ``states.dump(bank.rules, ...)`` of the release in its name.
"""

import pickle
from pathlib import Path

import pytest

from groupkit.plain.states import States
from tests.releases.global_lambdas import RESULTS, WAYS, bank_and_states
from tests.user_modules import variables_of

STORED = Path(__file__).parents[1] / "data" / "global-lambdas"


@pytest.mark.parametrize("reader", WAYS)
@pytest.mark.parametrize("writer", WAYS)
def test_each_lambda_is_restored_however_its_file_was_started(writer, reader, tmp_path):
    snapshots = [(STORED / f"{release}-{writer}.pickle").read_bytes() for release in ("2.2.0", "2.3.0")]
    with bank_and_states(tmp_path, writer) as (bank, states):
        snapshots.append(states.dump(bank.rules, lambda value: False))
    with bank_and_states(tmp_path, reader) as (bank, states):
        for snapshot in snapshots:
            assert [rule() for rule in states.load(snapshot, bank)] == RESULTS


def test_lambda_of_the_main_module_is_not_confused_with_one_of_the_imported_file(tmp_path):
    with bank_and_states(tmp_path, "imported") as (bank, without_it):
        rules = [variables_of("rule = lambda: 7")["rule"]]
        with_it = States(bank, rules)
        snapshot = with_it.dump(rules, lambda value: False)
        assert with_it.load(snapshot, bank)[0]() == 7
        with pytest.raises(pickle.UnpicklingError, match="no longer uses"):
            without_it.load(snapshot, bank)


@pytest.mark.parametrize("reader", WAYS)
def test_lambda_of_a_module_that_is_no_longer_used_is_not_replaced_by_another(reader, tmp_path):
    snapshot = (STORED / "2.2.0-imported.pickle").read_bytes().replace(b"rates.", b"taxes.")
    with bank_and_states(tmp_path, reader) as (bank, states), pytest.raises(pickle.UnpicklingError, match="taxes"):
        states.load(snapshot, bank)
