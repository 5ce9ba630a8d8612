"""Tests that the benchmarks run at their smallest sizes, and that their statistics and tables are correct.

Speed is not tested here. The statistics are checked on made-up measurements with a known result. The *floor* is the
minimal reference implementation in ``benchmarks/floor.py``.
"""

import json
from functools import partial
from random import Random
from unittest.mock import Mock

import pytest

from benchmarks import __main__ as command
from benchmarks import cases, etcd, floor, long_run, measure, pysyncobj_group, search, situations, tables, watch
from benchmarks.measure import Case, Meter, Result, Series
from groupkit import Cluster, Rules, run

pytestmark = pytest.mark.further

SMALL = [case for case in cases.every_case() if case.peers <= 7]
PAIRS = [
    pytest.param(case, name, id=f"{case.name}, {case.peers}: {name}") for case in SMALL for name in case.contenders
]


@pytest.fixture(autouse=True)
def no_collection_between_measurements(monkeypatch):
    """Skips the full garbage collections, which are slow in a process that has loaded the whole test suite.

    ``Meter`` would also undo the ``gc.freeze()`` of ``conftest.py``, and so slow down the tests that follow.
    """
    for module in (measure, long_run):
        monkeypatch.setattr(module, "gc", Mock())


@pytest.mark.slow(ci=34)
@pytest.mark.parametrize("case, who", PAIRS)
def test_each_benchmarked_implementation_runs_a_small_workload(case, who):
    amount = 1 if case.per == "itself" else case.amount
    assert case.contenders[who](amount) > 0


def test_minimal_raft_benchmark_baseline_applies_committed_batches_on_every_peer(monkeypatch):
    applied = []
    monkeypatch.setattr(floor, "nothing", applied.append)
    floor.batches(5, 10, 30)
    assert applied.count(0) == applied.count(9) == 5  # the last batch is announced to followers by the next one
    assert applied.count(29) == 1


@pytest.mark.parametrize("batched", [True, False])
@pytest.mark.parametrize("tuned", [True, False])
def test_pysyncobj_benchmark_applies_all_commands_on_every_peer(batched, tuned):
    group = pysyncobj_group.Group(5, batched=batched, tuned=tuned)
    group.execute(7, 3)
    group.round()
    assert [peer.applied for peer in group.peers] == [7] * 5
    group.close()


def test_minimal_raft_benchmark_baseline_elects_a_new_leader_after_a_crash():
    group = floor.Elections(5, seed=3, latency=(0.005, 0.010), timeout=(0.150, 0.300), beat=0.075)
    first = group.elect(10.0)
    assert first is not None
    first.alive = False
    second = group.elect(10.0)
    assert second is not None and second is not first
    assert second.term > first.term
    assert sum(peer.leader is second for peer in group.peers if peer.alive) >= 3


def test_minimal_raft_benchmark_baseline_gives_up_if_identical_timeouts_prevent_an_election():
    same = floor.Elections(5, seed=3, latency=(0.010, 0.010), timeout=(0.150, 0.150), beat=0.075)
    assert same.elect(1.0) is None


def test_benchmark_ratios_are_computed_per_round_and_above_one_means_better():
    more = Result(Case("a", 5, {}), {"us": Series([4.0, 9.0]), "them": Series([2.0, 3.0])})
    less = Result(Case("b", 5, {}, per="unit"), {"us": Series([2.0]), "them": Series([4.0])})
    assert more.ratio("us", "them").figures == [2.0, 3.0]
    assert less.ratio("us", "them").figures == [2.0]
    assert more.ratio("us", "nobody") is None


@pytest.mark.slow
def test_election_benchmark_table_reports_runs_and_events_per_second(monkeypatch):
    figures = {cases.RECORDED: Series([500.0]), cases.FLOOR: Series([40.0])}
    monkeypatch.setattr(cases, "trial_events", partial(cases.trial_events, 2))
    events = cases.trial_events()
    assert 30 < events[cases.FLOOR] < events[cases.RECORDED] < 150
    table = tables.trial_table([Result(Case(cases.TRIAL, 5, {}), figures)])
    assert [line.split()[0] for line in table.splitlines()[2:4]] == ["recorded", "floor"]
    assert "2.00k/s" in table and "25.0k/s" in table
    assert tables.trial_table([]) == ""


def test_benchmark_ratio_uses_the_faster_pysyncobj_configuration():
    case = Case(cases.ONE, 5, {})
    figures = {cases.RECORDED: 15.0, cases.BARE: 20.0, cases.BATCHED: 9.0, cases.PLAIN: 10.0, cases.FLOOR: 100.0}
    result = Result(case, {name: Series([value] * 3) for name, value in figures.items()})
    assert tables.against(result, cases.RECORDED, tables.PYSYNCOBJ).median == 1.5


def test_etcd_benchmark_explains_how_to_install_etcd_if_it_is_missing(monkeypatch, capsys):
    monkeypatch.setenv("PATH", "")
    assert command.main(["--only", "etcd"]) == 1
    assert "apt install etcd-server" in capsys.readouterr().out


def test_simulated_failover_with_etcd_settings_takes_the_documented_time():
    times = sorted(run(etcd.simulated, etcd.KILLED, seed) for seed in range(101))
    assert 1.15 < times[50] < 1.35
    assert 0.9 < run(etcd.simulated, etcd.ALONE, 0) < 1.01


NUMBERS = [(0.1234, "0.12"), (9.996, "10.0"), (312.4, "312"), (999.6, "1.00k"), (14_300, "14.3k"), (2e6, "2.00M")]


@pytest.mark.parametrize("value, text", NUMBERS)
def test_benchmark_tables_round_numbers_to_at_most_three_significant_digits(value, text):
    assert tables.number(value) == text


@pytest.mark.slow
def test_benchmark_command_prints_its_tables_and_writes_a_json_file(monkeypatch, capsys, tmp_path):
    few = [case for case in SMALL if case.name in (cases.TRIAL, cases.ONE) and case.peers == 5]
    monkeypatch.setattr(command, "every_case", lambda: few)
    monkeypatch.setattr(command, "QUICK", (1, 0.0))
    monkeypatch.setattr(search, "table", lambda quick, note: "beside TLC")  # it would download and run TLC
    monkeypatch.setattr(cases, "trial_events", partial(cases.trial_events, 2))
    file = tmp_path / "figures.json"
    assert command.main(["--quick", "--json", str(file)]) == 0
    printed = capsys.readouterr().out
    assert printed.count(tables.CAVEAT) == 4
    assert "== explore ==\nbeside TLC" in printed
    assert "one at a time" in printed and "÷ PySyncObj" in printed
    written = json.loads(file.read_text(encoding="utf-8"))
    taken = [len(figures) for case in written["cases"] for figures in case["figures"].values()]
    assert taken == [1] * 9


def test_benchmark_command_lists_the_available_cases_if_its_filter_matches_nothing():
    with pytest.raises(SystemExit, match="'nonsense' matches nothing; there are 'one at a time'"):
        command.main(["--only", "nonsense"])


def test_import_benchmark_fails_if_the_import_loads_numpy(monkeypatch):
    from benchmarks import ours

    with pytest.raises(AssertionError, match="brings numpy"):
        ours.importing("import numpy")


def test_benchmark_ratio_stays_accurate_while_the_cpu_speed_fluctuates(monkeypatch):
    now, draw = [0.0], Random(1)
    monkeypatch.setattr(measure, "clock", lambda: now[0])

    def contender(price, amount):
        slow = 2 if now[0] % 0.7 < 0.3 else 1
        now[0] += (taken := price * amount * slow * draw.uniform(0.8, 1.2))
        return taken

    case = Case("made up", 3, {"us": partial(contender, 1e-4), "them": partial(contender, 1.1e-4)})
    [(_, [result])] = Meter(*command.QUICK).run([case])
    low, high = result.ratio("us", "them").interval
    assert 1.0 < low < 1.1 < high < 1.2


def test_benchmark_confidence_interval_contains_the_true_median_95_percent_of_the_time():
    draw = Random(1)
    intervals = [Series([draw.gauss(0, 1) for _ in range(60)]).interval for _ in range(400)]
    assert 0.94 < sum(low < 0 < high for low, high in intervals) / 400 < 0.99


def test_benchmark_runner_scales_the_workload_to_reach_its_target_duration():
    asked = []

    def contender(amount):
        asked.append(amount)
        return amount / 1000

    case = Case("made up", 3, {"x": contender}, amount=10, step=10)
    meter = Meter(rounds=2, target=0.1)
    last = list(meter.run([case]))[-1][1]
    assert asked[0] == 10 and set(asked[1:]) == {100}
    assert last[0].series["x"].figures == [1000.0, 1000.0]


@pytest.mark.parametrize(
    "case", [case for case in watch.every_case(True) if case.peers <= 5], ids=lambda case: case.name
)
def test_safety_check_benchmark_runs_with_and_without_the_checks(case):
    assert all(run(case.amount) > 0 for run in case.contenders.values())


def test_safety_check_overhead_is_the_share_of_time_that_an_unchecked_run_saves():
    result = Result(Case("a", 5, {}), {watch.WATCHED: Series([3.0]), watch.UNWATCHED: Series([4.0])})
    assert watch.shares(result).figures == [0.25] and watch.line(result).endswith("met")


def test_benchmark_cluster_without_safety_checks_misses_a_violation_that_a_normal_cluster_reports():
    for make, seen in ((Cluster, True), (watch.Unwatched, False)):

        async def main(make=make):
            cluster = make(5, rules=Rules().without("one_vote_a_term"), seed=2)
            cluster.timeout_now("a")
            cluster.timeout_now("b")
            await cluster.clock.advance(0.1)
            return bool(cluster.violations)

        assert run(main) is seen


@pytest.mark.slow
def test_benchmark_of_questions_about_given_raft_logs_runs_within_a_generous_time_limit():
    assert ": met {" in situations.line("five peers", [situations.invented(0)], goal=1000)


@pytest.mark.slow
def test_explore_matches_the_state_counts_and_verdicts_recorded_from_tlc():
    """TLC needs Java and runs only in the benchmark itself, so its results are written out here."""
    found = {case.name: search.search(case)[:3] for case in search.CASES[:4]}
    assert list(found.values()) == [
        ("holds", 8_816, 0),
        ("broken", 2_590, 10),
        ("holds", 5_246, 0),
        ("broken", 2_287, 7),
    ]


@pytest.mark.slow
def test_long_run_benchmark_reports_fork_replay_export_save_and_load():
    lines = run(long_run.table, 0.1, 1).splitlines()
    assert [line.split("  ")[0] for line in lines[4:]] == ["first fork", "replay", "to_html", "save", "load"]
