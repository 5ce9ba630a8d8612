"""Tests the extra run of a deep storm that causes two failovers in a row.

The protocols' followers pull from the leader. The tests read the nodes' own state, which the storm does not see.
"""

from random import Random

import pytest

from benchmarks import failovers
from benchmarks.known_mistakes.__main__ import storm_over
from benchmarks.known_mistakes.isr import Broker, ComparesOnlyOffsets, TruncatesToWatermark
from benchmarks.known_mistakes.viewstamped import TruncatesBeforeTransfer, Viewstamped
from groupkit import run
from groupkit.experiments.storm.deep.director import Director
from groupkit.experiments.storm.deep.failover_tactics import FailoverRun
from groupkit.experiments.storm.deep.lease_tactics import EchoRun
from groupkit.experiments.storm.deep.plans import director_of_extra_run
from groupkit.sim.world import Seeds
from tests.repository.cells import run_cell

FAILOVER_SEEDS = [4, 9, 12, 13]  # seeds whose extra run has two failovers


def test_failover_run_is_added_only_to_seeds_that_have_no_other_extra_run():
    for seed in range(100):
        draw = Seeds(seed).stream("deep extra 1").random()  # as in release 1.2
        length = Random(seed).choice([1.0, 30.0, 30.0])
        expected = None if length < 2 or draw < 0.15 else EchoRun if draw < 0.4 else FailoverRun
        main = Director(seed, [], (0.01, 0.01), None, None, None, False)
        assert director_of_extra_run(main, length).run_class is expected


@pytest.mark.further
def test_failover_run_cuts_off_the_leader_of_a_recovered_group_and_then_its_successor(monkeypatch):
    begin, strikes = FailoverRun.begin, []

    def noted(self, tactics, with_faults):
        follows_takeover = self._tactics.end == "successor" and self._round.has_ended
        former = self.strikes.side[:1]
        begin(self, tactics, with_faults)
        if follows_takeover:
            successor, predecessor = (self._hosts[name].node for name in (self.strikes.side[0], *former))
            is_successor = successor.role == predecessor.role == "leader" and successor.term > predecessor.term
            strikes.append(is_successor and len(successor.match) <= 1 and len(successor.isr) > 1)

    monkeypatch.setattr(FailoverRun, "begin", noted)
    assert all(storm_over(Broker, seed, deep=True) for seed in FAILOVER_SEEDS)
    assert sum(strikes) >= len(FAILOVER_SEEDS)


@pytest.mark.parametrize(
    ("node", "seed"),
    [
        pytest.param(TruncatesBeforeTransfer, 1, marks=pytest.mark.further),
        pytest.param(TruncatesToWatermark, 4, marks=pytest.mark.further),
        pytest.param(ComparesOnlyOffsets, 0, marks=pytest.mark.slow),
    ],
)
def test_failover_run_finds_bugs_that_the_earlier_runs_miss(node, seed):
    measured = failovers.measure(node, seed)
    assert measured.passes_without and not measured.passes
    assert 0 < measured.seconds_without < measured.seconds


@pytest.mark.slow
@pytest.mark.parametrize("node", [Broker, Viewstamped])
@pytest.mark.parametrize("seed", FAILOVER_SEEDS)
def test_correct_protocols_pass_the_failover_run(node, seed):
    assert storm_over(node, seed, deep=True)


@pytest.mark.slow
@pytest.mark.usefixtures("no_hash_seed_search")
def test_failure_in_the_failover_run_is_shrunk_and_reproduced_by_the_generated_cell():
    result, names = storm_over(TruncatesBeforeTransfer, 1, deep=True, shrink=True), {}
    assert len(result.smallest.actions) <= 20 and "warning" not in str(result)
    run(run_cell, result.cell, "cell", names)
    assert str(names["c"].violations[0]) == result.shrunk().harm


def test_benchmark_counts_failures_with_and_without_the_run_and_times_only_passing_storms():
    storms = [(True, True, 1.5, 1.0), (True, True, 1.0, 1.0), (False, True, 9.0, 1.0), (False, False, 9.0, 9.0)]
    assert failovers.summary([failovers.Measurement(*storm) for storm in storms]) == (1, 2, "25 %")
