"""Tests of how ``sweep`` validates its arguments and the results of a scenario.

An argument that would make every run fail must be rejected before the first run. The expected messages are written out
in the tests; most of them show the value and suggest a fix.
"""

import functools
from concurrent.futures import ThreadPoolExecutor

import pandas as pd
import pytest

from groupkit import sweep
from tests.experiments.sweep.scenarios import drawn, sometimes

quiet = functools.partial(sweep, progress=False)


def plain(seed):
    return {}


@pytest.mark.parametrize(
    ("scenario", "over", "seeds", "error", "text"),
    [
        (plain, {}, 1, TypeError, "write 'async def' instead of 'def'"),
        (3, {}, 1, TypeError, "not 3"),
        (drawn, {"n": []}, 1, ValueError, r"over\['n'\] is empty"),
        (drawn, [], 1, ValueError, "over is an empty list"),
        (drawn, {"n": 5}, 1, TypeError, r"write \[5\] for a single value"),
        (drawn, {"n": "ab"}, 1, TypeError, r"a list of values, not 'ab'"),
        (drawn, [3], 1, TypeError, "but it contains 3"),
        (drawn, 7, 1, TypeError, "not 7"),
        (drawn, {"n": [1, 1]}, 1, ValueError, "contains 1 twice"),
        (drawn, {"seed": [1]}, 1, ValueError, "cannot be called 'seed'"),
        (drawn, {"error": [1]}, 1, ValueError, "cannot be called 'error'"),
        (drawn, {3: [1]}, 1, TypeError, "not 3"),
        (drawn, {"m": [1]}, 1, TypeError, r"drawn\(seed, n=1\) cannot be called with \(seed, m=1\)"),
        (drawn, {}, 0, ValueError, "seeds=0 would run nothing"),
        (drawn, {}, -2, ValueError, "seeds=-2"),
        (drawn, {}, [], ValueError, "seeds is empty"),
        (drawn, {}, [1, 2, 1], ValueError, "the seed 1 appears twice"),
        (drawn, {}, [1.5], TypeError, "not 1.5"),
        (drawn, {}, True, TypeError, "not True"),
        (drawn, {}, "ab", TypeError, "not 'ab'"),
    ],
)
def test_sweep_rejects_an_invalid_scenario_grid_or_seeds(scenario, over, seeds, error, text):
    with pytest.raises(error, match=text):
        quiet(scenario, over, seeds)


async def no_seed(peers): ...


async def seed_last(peers, seed): ...


async def seed_by_keyword(*, seed, peers): ...


async def no_parameters(): ...


@pytest.mark.parametrize(
    ("scenario", "over", "parameters"),
    [
        (no_seed, {"peers": [3]}, "seed, peers"),
        (seed_last, {"peers": [3]}, "seed, peers"),
        (seed_by_keyword, {"peers": [3]}, "seed, peers"),
        (no_parameters, {}, "seed"),
    ],
)
def test_the_first_parameter_of_a_scenario_must_be_the_seed(scenario, over, parameters):
    with pytest.raises(TypeError) as refused:
        quiet(scenario, over, 1)
    assert str(refused.value).endswith(
        f": its first parameter must be the seed, as in async def scenario({parameters})"
    )


def test_seed_parameter_may_have_any_name_and_is_not_blamed_for_other_missing_arguments():
    async def renamed(number, peers):
        return {"got": number}

    async def variadic(*arguments, peers):
        return {"got": arguments[0]}

    for scenario in (renamed, variadic):
        assert quiet(scenario, {"peers": [3]}, 2)["got"].tolist() == [0, 1]
        with pytest.raises(TypeError, match=r"missing a required .*argument: 'peers'$"):
            quiet(scenario, {}, 1)


def test_sweep_rejects_a_coroutine_passed_instead_of_the_scenario_function():
    with pytest.raises(TypeError, match="pass the scenario without calling it"):
        quiet(drawn(1), {}, 1)


def test_sweep_rejects_an_invalid_executor_or_progress_argument():
    class Client:
        def submit(self, function, *arguments): ...

        def get_executor(self): ...

    with pytest.raises(TypeError, match="executor must be a concurrent"):
        quiet(drawn, {}, 1, 4)
    with pytest.raises(TypeError, match=r"not .*: this is the client, so pass client.get_executor\(\)"):
        quiet(drawn, {}, 1, Client())
    with pytest.raises(TypeError, match=r": write ThreadPoolExecutor\(\)"):
        quiet(drawn, {}, 1, ThreadPoolExecutor)
    with pytest.raises(TypeError, match="or 'processes' to use all cores of this machine, not 'process'"):
        quiet(drawn, {}, 1, "process")
    with pytest.raises(TypeError, match="progress is True or False"):
        sweep(drawn, {}, 1, progress="no")


@pytest.mark.parametrize(
    ("result", "error", "text"),
    [
        (3.5, TypeError, "returned 3.5: return a dict"),
        (None, TypeError, "returned None"),
        ({"n": 1}, ValueError, "a result called 'n', which is a parameter"),
        ({"seed": 1}, ValueError, "a result called 'seed', which is a column of every sweep"),
        ({3: 1}, TypeError, "a result called 3"),
    ],
)
def test_sweep_raises_if_the_first_run_returns_an_invalid_result(result, error, text):
    async def scenario(seed, n):
        return result

    with pytest.raises(error, match=text):
        quiet(scenario, {"n": [1]}, 3)


def test_sweep_records_an_error_in_the_row_of_a_later_run_that_returns_none():
    async def forgets(seed):
        return {"n": seed} if seed != 1 else None

    frame = quiet(forgets, {}, 3)
    assert (
        frame["error"].tolist()[1]
        == "TypeError: forgets returned None: return a dict of results, such as {'downtime': 0.3}"
    )


def test_sweep_accepts_a_callable_object_or_a_partial_as_its_scenario():
    class Scenario:
        async def __call__(self, seed):
            return {"n": seed}

    assert quiet(Scenario(), {}, 2)["n"].tolist() == [0, 1]
    assert quiet(functools.partial(sometimes, bad=9), {}, 2)["square"].tolist() == [0, 1]


def test_sweep_explains_why_a_decorated_generator_or_lambda_scenario_is_rejected():
    @functools.wraps(drawn)
    def wrapped(*arguments, **params):
        return drawn(*arguments, **params)

    async def yields(seed):
        yield {}

    with pytest.raises(TypeError, match="; its decorator hides the 'async def'"):
        quiet(wrapped, {}, 1)
    with pytest.raises(TypeError, match="; it uses yield, but must return a single dict"):
        quiet(yields, {}, 1)
    with pytest.raises(TypeError, match=r"; to bind arguments .* use functools.partial instead of a lambda"):
        quiet(lambda seed: drawn(seed), {}, 1)


def test_sweep_accepts_a_dataframe_of_parameters_but_not_a_list_of_its_rows():
    points = pd.DataFrame({"n": [1, 4], "more": [0.5, 2.0]})

    async def kinds(seed, n, more):
        return {"kinds": (type(n), type(more))}

    frame = quiet(kinds, points, 1)
    assert frame["n"].tolist() == [1, 4] and set(frame["kinds"]) == {(int, float)}
    with pytest.raises(TypeError, match=r"but it contains .*; pass the whole DataFrame, or its rows as dicts"):
        quiet(kinds, [row for _, row in points.iterrows()], 1)


def test_sweep_rejects_duplicate_parameter_values_in_a_grid_or_a_list():
    with pytest.raises(ValueError, match=r"over contains \{'n': 3\} twice, so its runs would be counted twice"):
        quiet(drawn, [{"n": 3}, {"n": 4}, {"n": 3}], 1)
    with pytest.raises(ValueError, match=r"over\['n'\] contains 3 twice"):
        quiet(drawn, {"n": [3, 4, 3]}, 1)
    with pytest.raises(ValueError, match=r"over\['n'\] contains \(1, 2\) twice"):
        quiet(drawn, {"n": [(1, 2), (1, 2)]}, 1)
    assert len(quiet(drawn, {"n": [1, True]}, 1)) == 2


def test_error_message_stays_short_if_a_scenario_returns_a_dataframe():
    async def table(seed):
        return pd.DataFrame({"n": range(1000)})

    with pytest.raises(TypeError, match="table returned a DataFrame, but a run has only one row") as refused:
        quiet(table, {}, 1)
    assert len(str(refused.value)) < 320 and "\n" not in str(refused.value)
