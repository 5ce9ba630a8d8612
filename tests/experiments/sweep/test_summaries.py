"""Tests scenarios that return ``Timeline.summary()``, or another Series, as their row."""

import pandas as pd
import pytest

from groupkit import Cluster, ConsensusConfig, Counter, rerun, sweep
from groupkit.runtime.diagnostics import repeated_hints

pytestmark = pytest.mark.further


async def failover(seed, timeout, rate=10):
    config = ConsensusConfig(election_timeout=timeout, heartbeat_interval=0.1)
    async with Cluster(3, machine=Counter, config=config) as cluster:
        leader = await cluster.when().leader_elected()
        cluster.client(rate=rate, timeout=2, peer=next(peer for peer in cluster if peer != leader))
        cluster.at(1, "kill", leader)
        await cluster.clock.advance(10)
    return cluster.timeline.summary(within=1)


def test_summary_is_the_row_of_its_run():
    runs = sweep(failover, {"timeout": [0.3, 5]}, 2)
    means = runs.groupby("timeout")["write_on_time"].mean()
    assert means[0.3] > 0.9 > 0.7 > means[5]
    summary = rerun(runs.iloc[-1]).summary(within=1)
    assert runs.iloc[-1][summary.index].to_dict() == summary.to_dict()


def test_note_about_a_closed_loop_appears_once_in_a_sweep(caplog, monkeypatch):
    monkeypatch.setattr(repeated_hints, "_shown", set())
    sweep(failover, {"timeout": [1], "rate": [None]}, 3)
    assert caplog.text.count("client(rate=...)") == 1


def test_series_with_a_repeated_name_is_refused():
    async def scenario(seed):
        return pd.Series([1, 2], ["a", "a"])

    with pytest.raises(TypeError, match="return a dict of results"):
        sweep(scenario, {}, 1)


async def by_place(seed, form):
    async with Cluster(places={"east": 2, "west": 1}, leader="a") as cluster:
        cluster.client(rate=5, peer="west")
        await cluster.clock.advance(1)
        table = cluster.timeline.summary(by="place")
    figures = table.stack()
    return {"table": table, "stacked": figures, "renamed": figures.set_axis(figures.index.map(" ".join))}[form]


@pytest.mark.parametrize(("form", "first_step"), [("table", "figures = result.stack(), "), ("stacked", "= result, ")])
def test_table_of_figures_is_refused_with_the_line_that_turns_it_into_columns(form, first_step):
    with pytest.raises(TypeError) as refused:
        sweep(by_place, {"form": [form]}, 1)
    assert f'{first_step}and return figures.set_axis(figures.index.map(" ".join))' in str(refused.value)
    assert sweep(by_place, {"form": ["renamed"]}, 1)["west write_count"].tolist() == [6]


@pytest.mark.parametrize("is_stacked", [False, True])
def test_advice_for_a_table_works_if_its_labels_are_numbers(is_stacked):
    table = pd.DataFrame({"duration": [3.0, 4.0]}, index=[1, 2])
    result = table.stack() if is_stacked else table

    async def scenario(seed):
        return result

    with pytest.raises(TypeError) as refused:
        sweep(scenario, {}, 1)
    first_step, last_step = str(refused.value).partition("write figures = ")[2].split(", and return ")
    result = eval(last_step, {"figures": eval(first_step, {"result": result})})
    assert sweep(scenario, {}, 1)["2 duration"].tolist() == [4.0]
