"""Tests ``groupkit.papers``, which reproduces experiments from the Raft paper and from Ongaro's dissertation.

The expected values are the published numbers and the dissertation's formula for split votes. The metrics of the
partition scenario are recalculated from its timeline.
"""

import functools

import pytest

from groupkit import papers, rerun, sweep
from tests import paper_scenarios

quiet = functools.partial(sweep, progress=False)


def test_papers_figure_16_returns_the_published_downtimes_and_their_source():
    table = papers.figure_16()
    assert table.loc["150–300"].tolist() == [171, 415, 603]
    assert table.loc["12–24"].tolist() == [30, 87, 152]
    assert table.loc["150–150"].isna().all()
    assert len(table) == 10 and len(papers.ranges()) == 9
    assert "USENIX ATC 2014" in table.attrs["source"]


@pytest.mark.parametrize(("latency", "published"), papers.SPLIT_VOTES)
def test_split_probability_matches_the_values_in_the_dissertation(latency, published):
    """Dissertation, chapter 9: five servers, one of them down."""
    assert papers.split_probability(latency) == pytest.approx(published, rel=0.02)


def test_split_probability_refuses_arguments_outside_the_range_of_its_formula():
    with pytest.raises(ValueError, match=r"from 0 to 1, .*, not 2"):
        papers.split_probability(2)
    with pytest.raises(ValueError, match="able=2 must be a majority of servers=5"):
        papers.split_probability(0.1, able=2)


@pytest.mark.slow
def test_simulated_split_votes_are_as_frequent_as_the_formula_predicts():
    runs = quiet(papers.split_vote, {"latency": [0.01, 0.2]}, 300)
    shares = runs.groupby("latency")["split"].mean()
    assert shares[0.01] <= 0.01
    assert shares[0.2] == pytest.approx(papers.split_probability(0.2), abs=0.07)
    assert runs.loc[runs["latency"] == 0.01, "first"].mean() == pytest.approx(1 / 5, abs=0.03)  # 4 timers


@pytest.mark.slow
def test_simulated_downtime_after_a_leader_crash_is_close_to_figure_16():
    runs = quiet(papers.crash, papers.ranges()[4:7], 80)  # 150–300, 100–200, 50–100
    assert runs["error"].isna().all()
    both = papers.beside(runs)
    assert both["ratio", "median"].between(0.9, 1.3).all()
    assert both["ratio", "p99"].between(0.7, 2).all()
    assert list(both["ratio"]) == ["median", "p99", "largest"]


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("shorter", "drift"), [(0, 0.0), (2, 0.0), (2, 0.3), (3, 0.0)])
def test_leader_crash_experiment_synchronises_heartbeats_and_leaves_the_requested_number_of_short_logs(shorter, drift):
    """As in section 9.3 of the Raft paper, the last heartbeats are simultaneous and the logs differ in length."""
    row = quiet(papers.crash, {"low": [0.150], "high": [0.300], "shorter": [shorter], "drift": [drift]}, [3]).iloc[0]
    timeline = rerun(row)
    faults = timeline.faults()
    crashed = faults.loc[faults["verb"] == "kill", "time"].item()
    prepared = faults.loc[faults["verb"] == "drop", "time"].min()
    sent = timeline.messages()
    last = sent[(sent["src"] == "a") & (sent["fate"] == "delivered") & (sent["sent"] >= prepared)]
    assert sorted(last["dst"]) == ["b", "c", "d", "e"], "one last word to each"
    assert last["sent"].max() - last["sent"].min() < 1e-6, "to all at once"
    lengths = timeline.log().loc[:crashed].iloc[-1]
    assert (lengths.drop("a") < lengths["a"]).sum() == shorter
    assert timeline.committed().loc[:crashed].iloc[-1].max() < lengths["a"], (
        "nobody hears of a commit later than others"
    )


@pytest.mark.slow
def test_downtime_in_the_crash_scenario_exceeds_half_the_minimum_election_timeout():
    runs = quiet(papers.crash, {"low": [0.150], "high": [0.155], "shorter": [0, 2]}, 30)
    assert (runs["downtime"] > 0.075).all()
    assert (runs["elections"] >= 1).all()


@pytest.mark.further
def test_crash_scenario_elects_no_leader_with_fixed_latency_and_equal_timeouts():
    run = quiet(papers.crash, {"low": [0.150], "high": [0.150], "latency": [0.0075]}, 1)
    assert run["downtime"].tolist() == [papers.LIMIT]


@pytest.mark.slow
def test_downtime_after_a_crash_grows_with_packet_loss_but_little_with_asymmetry_or_drift():
    base = {"low": 0.150, "high": 0.300}
    runs = quiet(papers.crash, [base, base | {"loss": 0.5}, base | {"asymmetry": 0.9}, base | {"drift": 0.3}], 30)
    medians = runs.groupby(["loss", "asymmetry", "drift"], dropna=False, sort=False)["downtime"].median().tolist()
    assert runs["error"].isna().all()
    assert medians[1] > 2 * medians[0] and medians[2] < 1.3 * medians[0] and medians[3] < 1.3 * medians[0]


@pytest.mark.slow
def test_peer_with_a_fast_clock_deposes_the_leader_only_without_pre_vote():
    fast = quiet(paper_scenarios.drifting, {"rate": [1.0, 3.0], "pre_vote": [False, True]}, 4)
    deposed = fast.groupby(["rate", "pre_vote"])["deposed"].mean()
    assert deposed.tolist() == [0, 0, 1, 0]


def test_crash_scenario_refuses_a_clock_drift_above_one_third():
    with pytest.warns(UserWarning, match="drift must be at least 0 and less than 1/3, not 0.4"):
        quiet(papers.crash, {"low": [0.1], "high": [0.2], "drift": [0.4]}, 1)


@pytest.mark.slow
def test_partition_loses_writes_under_bonded_quorum_and_availability_under_members_quorum():
    runs = quiet(paper_scenarios.divided, {"shape": list(paper_scenarios.SHAPES), "quorum": ["members", "bonded"]}, 3)
    assert runs["error"].isna().all() and runs["rejoined"].notna().all()
    by = runs.groupby("quorum")[["lost", "unavailable"]].agg(["sum", "mean"])
    assert by.loc["members", ("lost", "sum")] == 0
    assert (runs.loc[runs["quorum"] == "bonded", "lost"] > 0).all()
    assert by.loc["members", ("unavailable", "mean")] > 3 * by.loc["bonded", ("unavailable", "mean")]


def test_partition_scenario_refuses_an_unknown_shape_and_lists_the_valid_ones():
    with pytest.warns(UserWarning, match="there is no shape 'round'; the shapes are: leader alone, "):
        quiet(paper_scenarios.divided, {"shape": ["round"], "quorum": ["members"]}, 1)


@pytest.mark.further
@pytest.mark.parametrize("quorum", ["members", "bonded"])
@pytest.mark.parametrize("shape", paper_scenarios.SHAPES)
def test_availability_and_recovery_time_of_the_partition_experiment_match_its_timeline(shape, quorum):
    row = quiet(paper_scenarios.divided, {"shape": [shape], "quorum": [quorum], "seconds": [2.0]}, 1).iloc[0]
    timeline = rerun(row)
    start, end = timeline.faults().loc[0, ["start", "end"]]
    stuck = timeline.outages(clients=True)[["start", "end"]].clip(start, end)
    seconds = (stuck["end"] - stuck["start"]).sum()
    assert row["unavailable"] == pytest.approx(seconds / 5 / (end - start))
    changes = [
        end,
        *timeline.events().query("kind in ['state', 'committed', 'log', 'online', 'bond', 'command']")["time"],
    ]
    assert pytest.approx(end + row["rejoined"]) in changes
    after = timeline.until(end + row["rejoined"] + 1e-9).status(every=None).iloc[-1]
    assert not (timeline.commands()["committed"] > end + row["rejoined"] + 1e-9).any()
    assert after["leader"].nunique() == after["committed"].nunique() == 1
