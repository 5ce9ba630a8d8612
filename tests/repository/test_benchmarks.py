"""Every benchmark still runs, at its smallest size; how fast is not asked here."""

import json
from functools import partial
from random import Random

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


@pytest.mark.sampled(34)
@pytest.mark.parametrize("case, who", PAIRS)
def test_it_runs(case, who):
    amount = 1 if case.per == "itself" else case.amount
    assert case.contenders[who](amount) > 0


def test_the_floor_commits_and_applies_everything_everywhere(monkeypatch):
    applied = []
    monkeypatch.setattr(floor, "nothing", applied.append)
    floor.batches(5, 10, 30)
    assert applied.count(0) == applied.count(9) == 5  # the last batch is announced to followers by the next one
    assert applied.count(29) == 1


@pytest.mark.parametrize("batched", [True, False])
@pytest.mark.parametrize("tuned", [True, False])
def test_pysyncobj_commits_and_applies_everything_everywhere(batched, tuned):
    group = pysyncobj_group.Group(5, batched=batched, tuned=tuned)
    group.execute(7, 3)
    group.round()
    assert [peer.applied for peer in group.peers] == [7] * 5
    group.close()


def test_the_floor_elects_crashes_and_elects_again():
    group = floor.Elections(5, seed=3, latency=(0.005, 0.010), timeout=(0.150, 0.300), beat=0.075)
    first = group.elect(10.0)
    assert first is not None
    first.alive = False
    second = group.elect(10.0)
    assert second is not None and second is not first
    assert second.term > first.term
    assert sum(peer.leader is second for peer in group.peers if peer.alive) >= 3


def test_a_group_that_can_never_elect_is_given_up():
    same = floor.Elections(5, seed=3, latency=(0.010, 0.010), timeout=(0.150, 0.150), beat=0.075)
    assert same.elect(1.0) is None


def test_ratios_are_taken_round_by_round_and_above_one_is_better():
    more = Result(Case("a", 5, {}), {"us": Series([4.0, 9.0]), "them": Series([2.0, 3.0])})
    less = Result(Case("b", 5, {}, per="unit"), {"us": Series([2.0]), "them": Series([4.0])})
    assert more.ratio("us", "them").figures == [2.0, 3.0]
    assert less.ratio("us", "them").figures == [2.0]
    assert more.ratio("us", "nobody") is None


@pytest.mark.slow
def test_a_trial_is_shown_in_runs_and_in_events():
    figures = {cases.RECORDED: Series([500.0]), cases.FLOOR: Series([40.0])}
    events = cases.trial_events(2)
    assert 30 < events[cases.FLOOR] < events[cases.RECORDED] < 150
    table = tables.trial_table([Result(Case(cases.TRIAL, 5, {}), figures)])
    assert [line.split()[0] for line in table.splitlines()[2:4]] == ["recorded", "floor"]
    assert "2.00k/s" in table and "25.0k/s" in table
    assert tables.trial_table([]) == ""


def test_the_better_way_of_pysyncobj_counts():
    case = Case(cases.ONE, 5, {})
    figures = {cases.RECORDED: 15.0, cases.BARE: 20.0, cases.BATCHED: 9.0, cases.PLAIN: 10.0, cases.FLOOR: 100.0}
    result = Result(case, {name: Series([value] * 3) for name, value in figures.items()})
    assert tables.against(result, cases.RECORDED, tables.PYSYNCOBJ).median == 1.5


def test_without_etcd_the_command_says_how_to_get_it(monkeypatch, capsys):
    monkeypatch.setenv("PATH", "")
    assert command.main(["--only", "etcd"]) == 1
    assert "apt install etcd-server" in capsys.readouterr().out


def test_with_the_settings_of_etcd_a_new_leader_takes_as_long_as_the_docs_say():
    times = sorted(run(etcd.simulated, etcd.KILLED, seed) for seed in range(101))
    assert 1.15 < times[50] < 1.35
    assert 0.9 < run(etcd.simulated, etcd.ALONE, 0) < 1.01


NUMBERS = [(0.1234, "0.12"), (9.996, "10.0"), (312.4, "312"), (999.6, "1.00k"), (14_300, "14.3k"), (2e6, "2.00M")]


@pytest.mark.parametrize("value, text", NUMBERS)
def test_numbers_have_three_digits_that_matter(value, text):
    assert tables.number(value) == text


@pytest.mark.slow
def test_the_command_prints_its_tables_and_writes_its_file(monkeypatch, capsys, tmp_path):
    few = [case for case in SMALL if case.name in (cases.TRIAL, cases.ONE) and case.peers == 5]
    monkeypatch.setattr(command, "every_case", lambda: few)
    monkeypatch.setattr(command, "QUICK", (1, 0.0))
    monkeypatch.setattr(search, "table", lambda quick, note: "beside TLC")  # it would download and run TLC
    file = tmp_path / "figures.json"
    assert command.main(["--quick", "--json", str(file)]) == 0
    printed = capsys.readouterr().out
    assert printed.count(tables.CAVEAT) == 4
    assert "== explore ==\nbeside TLC" in printed
    assert "one at a time" in printed and "÷ PySyncObj" in printed
    written = json.loads(file.read_text(encoding="utf-8"))
    taken = [len(figures) for case in written["cases"] for figures in case["figures"].values()]
    assert taken == [1] * 9


def test_the_command_names_what_there_is():
    with pytest.raises(SystemExit, match="'nonsense' matches nothing; there are 'one at a time'"):
        command.main(["--only", "nonsense"])


def test_an_import_that_brings_heavy_libraries_is_caught(monkeypatch):
    from benchmarks import ours

    with pytest.raises(AssertionError, match="brings numpy"):
        ours.importing("import numpy")


def test_a_ratio_is_steady_while_the_computer_changes_its_speed(monkeypatch):
    now, draw = [0.0], Random(1)
    monkeypatch.setattr(measure, "clock", lambda: now[0])
    monkeypatch.setattr(measure.gc, "collect", lambda: None)

    def contender(price, amount):
        slow = 2 if now[0] % 0.7 < 0.3 else 1
        now[0] += (taken := price * amount * slow * draw.uniform(0.8, 1.2))
        return taken

    case = Case("made up", 3, {"us": partial(contender, 1e-4), "them": partial(contender, 1.1e-4)})
    [(_, [result])] = Meter(*command.QUICK).run([case])
    low, high = result.ratio("us", "them").interval
    assert 1.0 < low < 1.1 < high < 1.2


def test_the_interval_has_the_true_median_nineteen_times_in_twenty():
    draw = Random(1)
    intervals = [Series([draw.gauss(0, 1) for _ in range(60)]).interval for _ in range(400)]
    assert 0.94 < sum(low < 0 < high for low, high in intervals) / 400 < 0.99


def test_amounts_are_learnt_and_kept_to_whole_steps():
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
def test_the_watch_is_left_out_where_its_cost_is_measured(case):
    assert all(run(case.amount) > 0 for run in case.contenders.values())


def test_the_watchs_share_is_what_the_unwatched_run_saves():
    result = Result(Case("a", 5, {}), {watch.WATCHED: Series([3.0]), watch.UNWATCHED: Series([4.0])})
    assert watch.shares(result).figures == [0.25] and watch.line(result).endswith("met")


def test_an_unwatched_cluster_sees_no_violation_that_a_watched_one_sees():
    for make, seen in ((Cluster, True), (watch.Unwatched, False)):

        async def main(make=make):
            cluster = make(5, rules=Rules().without("one_vote_a_term"), seed=2)
            cluster.timeout_now("a")
            cluster.timeout_now("b")
            await cluster.clock.advance(0.1)
            return bool(cluster.violations)

        assert run(main) is seen


@pytest.mark.slow
def test_the_questions_about_given_logs_are_answered():
    assert ": met {" in situations.line("five peers", [situations.invented(0)], goal=1000)


@pytest.mark.slow
def test_explore_finds_what_is_compared_with_tlc():
    """TLC itself needs Java and runs only in the benchmark; these are its figures."""
    found = {case.name: search.search(case)[:3] for case in search.CASES[:4]}
    assert list(found.values()) == [
        ("holds", 8_816, 0),
        ("broken", 2_590, 10),
        ("holds", 5_246, 0),
        ("broken", 2_287, 7),
    ]


@pytest.mark.slow
def test_the_calls_after_a_run_are_divided_by_the_run():
    lines = run(long_run.table, 0.1, 1).splitlines()
    assert [line.split("  ")[0] for line in lines[4:]] == ["first fork", "replay", "to_html", "save", "load"]
