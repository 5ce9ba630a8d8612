"""Tests of ``rerun``, which repeats the run behind one row of a sweep and returns its timeline.

The row may have been selected with pandas, or read from a CSV file. Most tests compare the timeline's digest with that
of a rerun of the original row.
"""

import asyncio
import functools

import pandas as pd
import pytest

from groupkit import Cluster, ConsensusConfig, Network, SweepWarning, rerun, sweep
from tests.experiments.sweep.scenarios import downtime, drawn

pytestmark = pytest.mark.further

quiet = functools.partial(sweep, progress=False)


@pytest.fixture(scope="module")
def frame():
    return quiet(downtime, {"peers": [3, 5]}, 3)


def test_rerun_returns_a_timeline_even_if_the_scenario_disables_recording(frame):
    timeline = rerun(frame.loc[4])
    assert timeline.meta["seed"] == 1 and len(timeline.peers) == 5
    assert timeline.leadership()["leader"].iloc[-1] == frame.loc[4, "new"]


@pytest.mark.parametrize(
    "take",
    [
        lambda f: f.iloc[2],
        lambda f: f.loc[2],
        lambda f: f.loc[[2]],
        lambda f: f.sort_values("downtime", ascending=False).reset_index(drop=True).query("peers == 3 and seed == 2"),
        lambda f: f[f["seed"] == 2].iloc[0],
        lambda f: list(f.iterrows())[2][1],
        lambda f: f.drop(columns=["new"]).iloc[2],
        lambda f: f[["peers", "seed"]].iloc[2],
    ],
)
def test_rerun_accepts_a_row_after_sorting_filtering_or_dropping_columns(frame, take):
    assert rerun(take(frame)).digest() == rerun(frame.loc[2]).digest()


def test_rerun_gives_the_same_timeline_inside_a_running_event_loop(frame):
    async def cell():
        return rerun(frame.iloc[0]).digest()

    assert asyncio.run(cell()) == rerun(frame.iloc[0]).digest()


def test_rerun_of_a_row_from_a_csv_file_requires_the_scenario(frame, tmp_path):
    frame.to_csv(tmp_path / "runs.csv", index=False)
    row = pd.read_csv(tmp_path / "runs.csv").iloc[4]
    with pytest.raises(LookupError, match=r"pass the scenario, as in rerun\(row, scenario=\.\.\.\)"):
        rerun(row)
    assert rerun(row, scenario=downtime).digest() == rerun(frame.loc[4]).digest()


def test_rerun_distinguishes_rows_that_differ_only_in_an_omitted_parameter():
    frame = quiet(drawn_twice, [{"n": 1}, {"n": 1, "more": 2}], 2)
    assert [len(rerun(frame.iloc[place]).peers) for place in (0, 2)] == [1, 3]


async def drawn_twice(seed, n, more=0):
    async with Cluster(n + more, seed=seed) as cluster:
        await cluster.when().leader_elected()
        return {}


def test_rerun_converts_whole_floats_in_a_row_back_to_integers(frame, tmp_path):
    row = pd.Series({"peers": 5.0, "seed": 1.0})
    assert rerun(row, scenario=downtime).digest() == rerun(frame.loc[4]).digest()


def test_rerun_of_a_failed_run_returns_the_timeline_up_to_the_error():
    async def fails(seed):
        cluster = Cluster(3)
        await cluster.when().leader_elected()
        raise ValueError("enough")

    with pytest.warns(SweepWarning, match="every run"):
        frame = quiet(fails, {}, 1)
    assert len(rerun(frame.iloc[0]).leadership()) == 1


def test_rerun_warns_if_the_result_differs_from_the_row():
    calls = []

    async def counts(seed):
        calls.append(seed)
        async with Cluster(1) as cluster:
            await cluster.when().leader_elected()
        return {"calls": len(calls)}

    frame = quiet(counts, {}, 2)
    with pytest.warns(SweepWarning, match="calls is 3, but the row has 1"):
        rerun(frame.iloc[0])


def test_rerun_requires_a_valid_network_index_if_the_scenario_creates_several():
    async def two(seed):
        for _ in range(2):
            async with Cluster(1) as cluster:
                await cluster.when().leader_elected()
        Network()
        return {}

    row = quiet(two, {}, 1).iloc[0]
    with pytest.raises(LookupError, match="created 3 networks: specify which"):
        rerun(row)
    assert rerun(row, network=1).peers == ("a",)
    with pytest.raises(ValueError, match="network=3 is out of range"):
        rerun(row, network=3)


def test_rerun_rejects_an_argument_that_is_not_a_single_row(frame):
    with pytest.raises(ValueError, match=r"not a DataFrame with 6 rows: use rerun\(frame.iloc\[0\]\)"):
        rerun(frame)
    with pytest.raises(TypeError, match="a row of the DataFrame that sweep returned"):
        rerun(3)
    with pytest.raises(ValueError, match="has no seed"):
        rerun(frame["downtime"])


def test_rerun_raises_if_the_scenario_creates_no_network():
    with pytest.raises(LookupError, match="created no network"):
        rerun(quiet(drawn, {}, 1).iloc[0])


def test_rerun_rejects_a_row_whose_seed_was_changed(frame):
    changed = frame.loc[1].copy()
    changed["seed"] = 99
    with pytest.raises(LookupError, match="were changed"):
        rerun(changed)


async def kinds(seed, timeout=2.0, peers=3):
    async with Cluster(peers, config=ConsensusConfig(election_timeout=timeout), record=False) as cluster:
        await cluster.when().leader_elected()
        if seed == 1:
            raise ValueError("one")
        return {"at": cluster.clock.now, "pair": (1, 2), "nothing": None}


@pytest.mark.filterwarnings("error")
def test_rerun_treats_missing_values_in_a_row_as_omitted_parameters(tmp_path):
    frame = sweep(kinds, [{"timeout": 1.0}, {"peers": 5}, {}], 2, progress=False)
    frame.to_csv(tmp_path / "runs.csv", index=False)
    for row in range(len(frame)):
        expected = rerun(frame.iloc[row]).digest()
        assert rerun(pd.read_csv(tmp_path / "runs.csv").iloc[row], scenario=kinds).digest() == expected
        assert rerun(frame.iloc[[row]], scenario=kinds).digest() == expected


async def optional(seed, peers=3, timeout=None):
    return await kinds(seed, timeout or 2.0, peers)


def test_rerun_restores_a_none_parameter_in_a_numeric_column():
    frame = sweep(optional, {"timeout": [None, 3.0]}, [0], progress=False)
    assert rerun(frame.iloc[0]).end < rerun(frame.iloc[1]).end


def test_rerun_rejects_an_imprecise_or_fractional_seed_and_an_invalid_scenario(tmp_path):
    frame = sweep(kinds, {"timeout": [1.0]}, [2**60 + 1], progress=False)[["timeout", "seed", "at"]]
    frame.to_csv(tmp_path / "runs.csv", index=False)
    read = pd.read_csv(tmp_path / "runs.csv")
    with pytest.raises(ValueError, match=r"stores its seed as a float, .* rerun\(frame.iloc\[\[3\]\]\)"):
        rerun(read.iloc[0], scenario=kinds)
    assert rerun(read.iloc[[0]], scenario=kinds).end > 0
    with pytest.raises(ValueError, match=r"the seed of this row must be an integer, not 0\.5"):
        rerun(read.assign(seed=0.5).iloc[0], scenario=kinds)
    with pytest.raises(TypeError, match="scenario must be an 'async def' function"):
        rerun(read.iloc[0], scenario=3)


def test_rerun_distinguishes_a_none_parameter_from_an_omitted_one():
    async def scenario(seed, victim="a"):
        cluster = Cluster(3)
        if victim is not None:
            cluster.kill(victim)
        return {"took": 0}

    runs = sweep(scenario, [{}, {"victim": None}], 2, progress=False)
    assert [len(rerun(row).faults()) for _, row in runs.iterrows()] == [1, 1, 0, 0]
    assert rerun(runs.iloc[[3]]).faults().empty


@pytest.mark.parametrize("table", [pd.DataFrame({"x": [1.0]}), pd.Series([1.0])], ids=["frame", "series"])
def test_each_run_of_a_sweep_gets_its_own_copy_of_a_pandas_parameter(table):
    async def scenario(seed, table):
        table *= 2
        return {"sum": table.to_numpy().sum()}

    assert sweep(scenario, [{"table": table}], 3, progress=False)["sum"].tolist() == [2, 2, 2]
