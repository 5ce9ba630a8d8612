"""Tests of deep storms over state machines, which compare a machine with a second instance, called its *twin*.

The machines in ``twin_machines.py`` are known to be correct or to have a particular bug, which the report must name.
The last tests cover the causes that ordinary storms and clusters report.
"""

import pickle
import signal
import subprocess
import sys
import threading
from functools import partial
from random import Random
from types import ModuleType

import pytest

import groupkit
from groupkit import Cluster, storm
from groupkit.__main__ import main
from groupkit.experiments.storm.twins import check
from groupkit.experiments.storm.twins.answers import equal_answers
from groupkit.experiments.storm.twins.cell import compare_twins
from tests.experiments.storm import twin_machines as machines
from tests.experiments.storm.twin_machines import Present, names
from tests.front_end import front_end
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

NO_SNAPSHOTS = 2  # The cluster of this seed takes no snapshots, and its twins start no processes.
SMALL = {"commands": names, "peers": 1, "faults": [], "seconds": 5}


def deep(machine, seed=NO_SNAPSHOTS, **options):
    return storm(seed, machine=machine, deep=True, **{**SMALL, "queries": names, **options})


def value_of(cell):
    code, last_line = cell.rsplit("\n", 1)
    variables = {}
    exec(code, variables)
    return eval(last_line, variables)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("machine", machines.RIGHT)
def test_correct_state_machine_passes_a_deep_storm(machine):
    result = deep(machine)
    assert result
    if machine not in (machines.Stamped, machines.Sticky):  # Their answers differ only in some runs.
        is_random = machine in (machines.Sampling, machines.Uptime)
        assert ("Not compared: answers that differ" in unwrapped(result)) == is_random


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize(
    "machine, most_steps, words",
    [
        (machines.Merging, 3, ["self.names.", "restore() on a running machine"]),
        (machines.KeepsCache, 4, ["self.cache.", "caught up"]),
        (machines.Stale, 4, ["self.cache.", "stale"]),
        (
            machines.Tickets,
            3,
            ["Tickets.apply(", "returns 2, but its twin returns 1 after a restart", "from self.count."],
        ),
        (machines.TwoLost, 3, ["self.cache and self.count."]),
        (machines.Statistics, 3, ["query(8)", "self.count.", "leave it out of queries="]),
        (machines.Overflowing, 101, ["raises OverflowError('full')", "check_command"]),
        (machines.Dated, 1, ["after the same commands", "the time"]),
        (machines.RestoresOnce, 3, ["restore() raises RuntimeError", "running machine"]),
    ],
)
def test_deep_storm_names_the_bug_of_a_machine_and_reproduces_it_in_a_short_cell(machine, most_steps, words):
    result = deep(machine)
    assert [word for word in words if word not in result.harm] == [], result.harm
    assert len(result.twin_trial.steps) <= most_steps
    assert value_of(result.cell) == result.harm == result.shrunk().harm
    assert pickle.loads(pickle.dumps(result)).cell == result.cell
    assert result.replay_line.endswith("deep=True)")


@pytest.mark.parametrize("queries", [None, names])
def test_deep_storm_detects_a_restore_that_keeps_old_state_even_if_queries_do_not_reveal_it(queries):
    class Mute(machines.Merging):
        def query(self, name):
            return "ok"

    assert "Mute.snapshot() returns" in deep(Mute, queries=queries).harm


def test_deep_storm_fails_if_a_query_raises_on_only_one_of_two_state_machine_copies():
    class Exhausted(Present):
        def apply(self, name, ctx):
            self.count += 1

        def query(self, name):
            if self.count > 100:
                raise OverflowError("full")

    assert "raises OverflowError('full'), but its twin returns None" in deep(Exhausted).harm


def test_passed_deep_storm_reports_whether_the_order_within_answers_differed():
    class Listing(Present):
        def query(self, name):
            return sorted(self.names)

    class Reversing(Listing):
        step = 1

        def restore(self, data):
            super().restore(data)
            self.step = -1

        def query(self, name):
            return super().query(name)[:: self.step]

    assert "the order" not in str(deep(Listing))
    assert "Not compared: the order of items within answers" in str(deep(Reversing))


def test_deep_storm_of_a_state_machine_adds_200_commands_to_the_ordinary_storm():
    def run(**options):
        made = []

        def commands(random):
            made.append(names(random))
            return made[-1]

        return made, storm(1, machine=Present, **{**SMALL, "commands": commands}, **options)

    (few, ordinary), (many, result) = run(), run(deep=True)
    assert many[:-200] == few
    assert result.cluster.timeline.digest() == ordinary.cluster.timeline.digest()
    assert "twins" not in str(ordinary)
    assert f"the results of {len(many)} commands" in unwrapped(result)
    assert "Not compared: answers, since queries= was not passed. Not compared: other hash seeds" in unwrapped(result)


def test_deep_storm_tolerates_an_exhausted_command_generator_and_rejected_commands():
    class Picky(Present):
        def check_command(self, name):
            assert name < 70

        def apply(self, name, ctx):
            assert name < 70

    numbers = iter(range(80))
    text = str(deep(Picky, commands=lambda random: next(numbers), queries=None))
    assert "the results of 70 commands" in text
    assert "commands= raised StopIteration" in text and "commands that the machine refuses" in text


@pytest.mark.slow
def test_deep_storm_compares_state_machine_copies_on_the_commands_that_application_code_sent():
    def setup(cluster):
        @cluster.on_leader
        async def job(group):
            for _ in range(110):
                await group.execute(8)

    assert "caught up" in deep(machines.Merging, commands=None, queries=None, setup=setup).harm
    assert "the results of 110 commands" in str(deep(Present, commands=None, queries=None, setup=setup))


def test_comparison_of_state_machine_copies_rejects_a_lambda_factory_and_an_unknown_step():
    with pytest.raises(TypeError, match=r"machine= must be a class.*If you only need to pass settings"):
        deep(lambda: Present())
    with pytest.raises(ValueError, match="the step 'restrat' is not valid"):
        compare_twins(Present, [("restrat",)])


def test_comparison_of_query_results_ignores_order_but_not_different_values():
    def answer(rows, random):
        rows = random.sample(rows, len(rows))
        return {"rows": [machines.Reply({"key": key, "values": random.sample(row, 3)}) for key, row in rows]}

    for seed in range(20):
        random = Random(seed)
        numbers = random.sample(range(10, 30), 9)
        rows = [(key, numbers[key::3]) for key in range(3)]
        swapped = [(2 - key, row) for key, row in rows]
        assert equal_answers(answer(rows, random), answer(rows, random))
        assert not equal_answers(answer(rows, random), answer(swapped, random))
    assert not equal_answers([1, 1, 2], [1, 2, 2])
    assert not equal_answers(1.8e9, 1.8e9 + 0.01)


def test_interrupt_while_shrinking_a_difference_between_state_machine_copies_keeps_the_failure(monkeypatch):
    monkeypatch.setattr(check, "_similar_difference", lambda *_: signal.raise_signal(signal.SIGINT))
    result = deep(machines.Tickets, queries=None)
    assert "self.count" in result.harm and "interrupted" in result.note


# -- other processes


@pytest.mark.slow
def test_deep_storm_finds_a_result_that_depends_on_hash_and_its_script_reproduces_it(tmp_path):
    result = deep(machines.Sharding, seed=0)
    assert "hash()" in result.harm and len(result.twin_trial.steps) == 1
    done = subprocess.run([sys.executable, "-c", result.script], capture_output=True, encoding="utf-8", check=True)
    assert done.stdout.strip() == result.harm


@pytest.mark.slow
def test_deep_storm_finds_a_dependence_on_hash_that_only_a_query_reveals():
    result = deep(machines.SilentSharding, seed=0)
    assert "SilentSharding.query(" in result.harm and "hash()" in result.harm
    assert [step.verb for step in result.twin_trial.steps] == ["apply", "query"]
    assert value_of(result.cell) == result.harm


@pytest.mark.slow
@pytest.mark.parametrize("machine", [machines.Buckets, machines.AnyName])
def test_deep_storm_passes_if_only_the_internal_state_or_only_a_query_depends_on_the_hash_seed(machine):
    result = deep(machine, seed=0)
    assert result and "hash seeds: the results, and the answers" in unwrapped(result)


@pytest.mark.slow
def test_state_machines_compared_across_processes_agree_despite_a_monkeypatch_and_sets_in_results(monkeypatch):
    monkeypatch.setattr(machines.Unordered, "apply", lambda self, name, ctx: "patched")
    assert "Compared between processes" in str(deep(machines.Unordered, seed=0, queries=None))


@pytest.mark.slow
def test_deep_storm_has_no_verdict_if_an_unpicklable_machine_was_not_compared_across_processes():
    class Guarded(Present):
        def __init__(self, lock):
            super().__init__()

    result = deep(partial(Guarded, threading.Lock()), seed=0, queries=None)
    assert result.unknown and not result
    assert "other hash seeds were not compared, since the machine cannot run" in unwrapped(result)
    assert deep(partial(Guarded, threading.Lock()), seed=1, queries=None)
    assert "Compared between processes" not in unwrapped(result)


SOURCE = """
from groupkit import StateMachine, storm

PRICE = 1

class Receipt:
    def __init__(self, names):
        self.names, self.price = set(names), PRICE

class Shop(StateMachine):
    def apply(self, names, ctx):
        return Receipt(names)

class Hashing(StateMachine):
    def apply(self, names, ctx):
        return Receipt([hash(names[0])])

def commands(random):
    return random.sample("abcdef", 3)
"""


@pytest.mark.slow
def test_deep_storm_compares_machines_defined_in_a_notebook_across_processes(tmp_path):
    with front_end(tmp_path) as notebook:
        notebook.run(SOURCE)
        assert "Compared between processes" in notebook.run(
            "print(storm(0, machine=Shop, commands=commands, peers=1, seconds=1, deep=True))"
        )
        assert "77" in notebook.run("PRICE = 77\nprint(Receipt([]).price)")  # The class still has its own globals.
        report = notebook.run("print(storm(0, machine=Hashing, commands=commands, peers=1, seconds=1, deep=True))")
        assert "another hash seed" in notebook.run(report.partition("as a cell:")[2])


@pytest.mark.slow
def test_deep_storm_compares_a_machine_from_an_unimportable_module_across_processes(monkeypatch):
    module = ModuleType("not_on_the_path")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    exec(SOURCE, vars(module))
    assert "hash()" in deep(module.Hashing, seed=0, commands=module.commands, queries=None).harm


SMALL_AND_DEEP = ["--peers", "1", "--seconds", "1", "--deep"]


@pytest.fixture
def path(tmp_path):
    (tmp_path / "deep_shop.py").write_text(SOURCE, encoding="utf-8")
    return tmp_path / "deep_shop.py"


@pytest.mark.slow
def test_storm_command_runs_deep_storms_over_a_state_machine(path, capsys):
    assert main(["storm", f"{path}:Shop", "--seeds", "2", "--workers", "1", *SMALL_AND_DEEP]) == 0
    printed = capsys.readouterr().out
    assert "Compared between processes" in printed and "Not compared: other hash seeds" not in printed


@pytest.mark.slow
@pytest.mark.usefixtures("no_worker_processes")
def test_storm_command_reports_a_state_machine_that_depends_on_the_hash_seed(path, capsys):
    assert main(["storm", f"{path}:Hashing", "--seeds", "1", *SMALL_AND_DEEP]) == 1
    printed = capsys.readouterr().out
    assert "--seeds 0-0 --peers 1 --seconds 1.0 --deep" in printed and "compare_twins(Hashing, steps" in printed


# -- ordinary storms and clusters


def test_storm_report_tells_an_incomplete_snapshot_from_randomness_as_the_cause_of_divergence():
    assert storm(NO_SNAPSHOTS, machine=machines.Tickets, **SMALL).harm.endswith("comes from self.count")
    harm = storm(NO_SNAPSHOTS, machine=machines.Lucky, **SMALL).harm
    assert "random numbers" in harm and "snapshot" not in harm
    assert "even without a restart" in storm(0, machine=machines.Lucky, commands=names, peers=3, shrink=False).harm


@pytest.mark.slow
@pytest.mark.usefixtures("no_hash_seed_search")
def test_machines_equal_failure_names_the_attribute_that_the_snapshot_loses():
    class Numbering(machines.Tickets):
        def apply(self, name, ctx):
            self.names.add(super().apply(name, ctx))

    result = storm(1, machine=Numbering, commands=names, peers=3, seconds=10)
    assert result.cluster.violations
    assert "comes from self.count" in result.harm and "comes from self.count" in unwrapped(result)


@pytest.mark.parametrize("invariants, lines", [([], 1), ([lambda nodes: False], 0)])
def test_cluster_logs_diverged_state_machines_only_if_that_is_its_first_violation(invariants, lines, caplog):
    async def run():
        cluster = Cluster(3, machine=machines.Lucky, invariants=invariants)
        for name in range(3):
            await cluster["a"].group.execute(name)
        assert cluster.violations[-1].property == "Machines Equal"

    groupkit.run(run, seed=1)
    assert sum("Lucky.luck" in message for message in caplog.messages) == lines
