"""Tests that the report of a failed storm shows the failing line and its values, and describes a single run.

The bugs are planted at known lines. The printed commands and scripts are run in new processes, where they must
reproduce the failure.
"""

import logging
import os
import pickle
import re
import shlex
import signal
import subprocess
import sys
from collections import namedtuple
from dataclasses import make_dataclass
from decimal import Decimal
from functools import partial, reduce, wraps
from random import Random

import pytest

from groupkit import Node, Rules, StateMachine, storm, textbook
from groupkit.experiments.storm import hash_seeds, shrink
from groupkit.experiments.storm.play import play
from groupkit.experiments.storm.user_files import load_file
from groupkit.internal.secrets import without_secrets
from tests.helpers import unwrapped

PROGRAM = """
import asyncio
from groupkit import Node, StateMachine

def step(part, level=0):
{padding}
    table = {{"known": {number}}}
    if level < {depth}:
        return step(part, level + 1)
    if part == {part!r}:
        {mistake}  # wrong

class Machine(StateMachine):
    def apply(self, command, ctx): step("apply")
    def query(self, question): step("query")

class Peer(Node):
    def on_client_request(self, request, value): step("handler")

def invariant(nodes):
    if getattr(nodes[0], "committed", 0):
        step("invariant")
    return len(nodes) < 9

def setup(cluster):
    async def child(): step("task")

    @cluster.on_each_peer
    async def app(group):
        step("app")
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(child())

    def check():
        step("check")
        return True
    return check
"""
PARTS = ["apply", "query", "handler", "invariant", "app", "task", "check"]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(2 * len(PARTS)))
def test_storm_report_marks_the_failing_line_and_shows_its_variables(seed, tmp_path):
    random, part = Random(seed), PARTS[seed % len(PARTS)]
    mistake = "assert part in table" if seed < len(PARTS) else "table[part]"
    number, padding = random.randrange(1000), "\n" * random.randrange(30)
    text = PROGRAM.format(padding=padding, number=number, depth=random.randrange(9), part=part, mistake=mistake)
    (file := tmp_path / f"planted_{seed}.py").write_text(text, encoding="utf-8")
    mine, line = load_file(str(file)), text[: text.index("# wrong")].count("\n") + 1
    given = {"machine": mine.Machine, "commands": Random.random, "queries": Random.random, "setup": mine.setup}
    if part == "handler":
        given = {"node": mine.Peer, "requests": Random.random}
    found = storm(seed, **given, invariants=[mine.invariant], peers=1, seconds=1, faults=[], shrink=False)
    for report in str(found), str(pickle.loads(pickle.dumps(found))):
        where = report.partition("where:")[2].partition("\n\n")[0]
        assert re.findall(r">\s+(\d+)  ", where)[-1] == str(line) and f'.py", line {line}, in step' in where
        assert f"part = {part!r}" in where and f"table = {{'known': {number}}}" in where
        assert set(re.findall(r'File ".*?(\w+\.py)"', where)) == {file.name}


def storm_with_check(check):
    def setup(cluster):
        cluster.on_each_peer(idle)
        return check

    return storm(0, setup=setup, peers=1, seconds=1, faults=[])


async def idle(group):
    """Does nothing."""


@pytest.mark.slow
def test_storm_report_names_the_one_entry_in_which_two_dicts_differ():
    sent = {f"order{number}": 1 for number in range(30)}
    booked = {**sent, "order17": 2}

    def asserts():
        assert booked == sent

    def returns():
        return booked == sent

    ours = "booked['order17'] is 2, but sent['order17'] is 1"
    assert ours in str(storm_with_check(returns)) and ours in str(storm_with_check(asserts))
    assert "{'order17': 2} != {'order17': 1}" in str(storm_with_check(asserts)), "the explanation of pytest"


@pytest.mark.further
def test_storm_report_names_the_file_and_line_of_the_setup():
    line = storm_with_check.__code__.co_firstlineno + 1
    assert re.search(
        rf'code: setup \(File ".*test_storm_reports.py", line {line}\)', str(storm_with_check(lambda: False))
    )


def test_storm_report_survives_a_broken_repr_and_masks_a_password_variable():
    class Settings(dict):
        __getattr__ = dict.__getitem__

        def __repr__(self):
            raise RuntimeError

    settings, password = Settings(port=1), "".join(["hunter", "2"])

    def check():
        assert settings.port > 1 and password

    where = str(storm_with_check(check)).partition("where:")[2].partition("AssertionError")[0]
    assert "settings = " in where and "password = ***" in where and "hunter2" not in where


class Third(StateMachine):
    count = 0

    def apply(self, command, ctx):
        self.count += 1
        logging.getLogger("third").warning("number %d", self.count)
        assert self.count < 3


class Doubles(Node):
    def on_client_request(self, request, value):
        self.broadcast("copy", value=value)

    def on_copy(self, sender, value):
        logging.getLogger("doubles").warning("got %d", value)
        assert value < 8


@pytest.mark.slow
def test_shrunk_run_ends_at_the_error_and_its_report_includes_the_log_messages(caplog):
    found = storm(1, machine=Third, commands=Random.random, peers=3, seconds=3)
    logged, shrunk = len(caplog.records), found.shrunk()
    assert shrunk.cluster.clock.now == shrunk.time and shrunk.harm in repr(found)
    assert f"{shrunk.time:.3f} {shrunk.stopped} stopped by an exception" in unwrapped(found)
    assert "WARNING third: number 3" in unwrapped(found)
    assert not storm(1, machine=Third, commands=Random.random, peers=3, seconds=3, shrink=False)
    assert len(caplog.records) == 2 * logged, "the tries log nothing"
    report = str(storm(1, node=Doubles, peers=2, requests=lambda random: random.randrange(10), faults=[]))
    assert re.search(r"-> (\w) +copy\(value=(\d)\)\n.*  \1 +printed: WARNING doubles: got \2", report)


# -- Shrinking


def failing(**options):
    return storm(6, rules=Rules().without("joint_consensus"), **options)


@pytest.mark.slow
def test_shrinking_has_a_work_limit_and_gives_the_same_plan_with_a_progress_bar(monkeypatch, capsys):
    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 1)
    monkeypatch.setattr(shrink, "BAR_AFTER", 1e9)
    quick = failing()
    assert "shrinking reached its limit" in str(quick) and not quick.shrunk() and not capsys.readouterr().err
    monkeypatch.setattr(shrink, "BAR_AFTER", 0)
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    assert failing().smallest == quick.smallest and "shrinking storm 6" in capsys.readouterr().err


@pytest.mark.slow
def test_interrupted_shrinking_returns_the_smallest_failure_so_far():
    first, failed = failing(shrink=False), []

    def interrupted(plan, until):
        if not (result := play(plan, until)):
            failed.append(result)
            signal.raise_signal(signal.SIGINT)
        return result

    best, note = shrink.smallest_run(first, interrupted)
    assert len(failed) == 1 and best is failed[0] and "interrupted" in note


# -- Under pytest, and in new processes

NAMES, TABLE = frozenset("ab"), {"pick": lambda names: set(names).pop()}


def test_storm_detects_hash_order_dependent_sets_in_globals_dispatch_tables_and_partial_arguments():
    def has_sets(setup):
        return hash_seeds._has_sets({"setup": setup, "invariants": ()})

    def takes(cluster, names):
        return list(names)

    assert has_sets(lambda cluster: NAMES) and has_sets(lambda cluster: TABLE["pick"]("ab"))
    assert has_sets(partial(takes, names={"a"})) and not has_sets(partial(takes, names=["a"]))


ROUTER = """
import asyncio, logging
from datetime import datetime
import pytest
from groupkit import storm

def setup(cluster):
    @cluster.on_each_peer
    async def router(group):
        await group.when().online()
        while datetime.now():
            await asyncio.sleep(1)
            logging.warning("looks up %s", group.leader())
            dict.fromkeys("abc")[group.leader()]

@pytest.mark.seeds(9)
def test_it(seed):
    logging.warning("of the test itself")
    assert storm(seed, setup=setup, peers=3, seconds=10, faults=["crash", "partition"])
"""
ORDER = """
from groupkit import storm

def setup(cluster):
    @cluster.on_each_peer
    async def app(group):
        assert next(iter({"ann", "bob", "cy"})) != "NAME", "the wrong one is first"

def test_it():
    assert storm(0, setup=setup, peers=1, seconds=1)

if __name__ == "__main__":
    print(storm(0, setup=setup, peers=1, seconds=1))
"""
OTHER_WAYS = ["pytest -q", "groupkit storm test_order.py --seeds 1"]
LONG = pytest.mark.long


def shell(folder, line, hash_seed=None):
    """Returns the output of a printed command, in a process with this hash seed unless the command has its own."""
    variable, line = re.match(r"(?:(?:set )?PYTHONHASHSEED=(\d+)(?:&&)? )?(.*)", line).groups()
    program, *words = shlex.split(line)
    environment = {**os.environ, "PYTHONIOENCODING": "utf-8", "PYTHONHASHSEED": str(variable or hash_seed or "random")}
    command = [sys.executable, *([] if program == "python" else ["-m", program]), *words]
    ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, encoding="utf-8")
    return ran.stdout + ran.stderr


@pytest.mark.slow
def test_storm_failure_under_pytest_shows_the_warning_and_logs_of_a_single_run(tmp_path):
    (tmp_path / "test_router.py").write_text(ROUTER, encoding="utf-8")
    printed = shell(tmp_path, "pytest -q")
    ((peer, time),) = set(re.findall(r"router has ended on (\w) at ([\d.]+) s", printed))
    logged = re.search(rf"([\d.]+)  {peer} +printed: WARNING root: looks up None", printed)
    assert float(logged[1]) == pytest.approx(float(time), abs=0.001)
    assert re.search(r"warning: .*datetime\.now", printed) and "shrunk to" in printed
    log = printed.partition("Captured log call")[2]
    assert "of the test itself" in log and "looks up" not in log


@pytest.mark.slow
@pytest.mark.parametrize("line", ["python test_order.py", *[pytest.param(one, marks=LONG) for one in OTHER_WAYS]])
def test_printed_command_and_script_reproduce_a_failure_that_depends_on_set_order(line, tmp_path):
    def first(hash_seed):
        return shell(tmp_path, """python -c 'print(next(iter({"ann", "bob", "cy"})))'""", hash_seed).strip()

    name = first(7)
    holds = next(hash_seed for hash_seed in range(1, 99) if first(hash_seed) != name)
    (tmp_path / "test_order.py").write_text(ORDER.replace("NAME", name), encoding="utf-8")
    # A new interpreter draws its own secret, unless the command sets the variable.
    runs = (shell(tmp_path, line, 7 if line.startswith("groupkit") else None) for _ in range(40))
    printed = next(printed for printed in runs if "again: " in printed)
    assert "depends on the order of a set" in printed
    again = re.search(r"again: (.*)", printed)[1]
    if again.startswith("groupkit.storm("):
        again = f"python -c {shlex.quote(f'import groupkit; from test_order import setup; print({again}.harm)')}"
    assert "the wrong one is first" in shell(tmp_path, again, holds)
    script = re.search(r"as a script:\n\n(.*\nrun\(main\))", printed, re.DOTALL)[1]
    (tmp_path / "again.py").write_text(script, encoding="utf-8")
    assert "the wrong one is first" in shell(tmp_path, "python again.py", holds).splitlines()[-1]


@pytest.mark.parametrize("hash_seed", [-1, 2**32, "3", 1.5])
def test_storm_rejects_an_invalid_hash_seed(hash_seed):
    with pytest.raises((TypeError, ValueError), match="hash_seed"):
        storm(0, hash_seed=hash_seed)


def test_without_secrets_masks_passwords_at_any_depth_and_nothing_else():
    Login, Record = namedtuple("Login", "user password"), make_dataclass("Record", ["api_key", "port"])
    wrappers = [lambda value: [1, value], lambda value: {"k": value, "z": 2}, lambda value: (value,)]
    holders = [
        lambda value: {"db-Password": value, "n": 5},
        lambda value: Login("ann", value),
        lambda value: Record(value, 80),
    ]
    secrets = ["hunter2", 'it\'s "x"), y', b"\\'", 1234, -0.5, ["a]", {"b": (1,)}], Decimal("7"), ""]
    for seed in range(200):
        random = Random(seed)
        layers = [random.choice(holders), *random.choices(wrappers, k=random.randrange(3))]
        real, masked = [reduce(lambda value, wrap: wrap(value), layers, one) for one in (random.choice(secrets), ...)]
        assert without_secrets(repr(real)) == repr(masked).replace("Ellipsis", "***")
    assert without_secrets("{'secret': 'cut of…\nnext") == "{'secret': ***\nnext"
    assert without_secrets("if password == 'x': login(password=password)").endswith("login(password=password)")


def test_storm_report_repr_and_attributes_contain_no_password():
    class Leaks(Node):
        def on_start(self):
            self.settings = settings = {"user": "ann", "password": "".join(["hunter", "2"])}
            print(settings)
            self.broadcast("login", settings=settings)

        def on_login(self, sender, settings):
            raise ValueError(settings)

    found = storm(0, node=Leaks, invariants=[], shrink=False)
    assert "'user': 'ann', 'password': ***}" in unwrapped(found) and "hunter2" not in f"{found} {found!r}"
    for result in (found, found.shrunk(), storm(0, node=Leaks, invariants=[]).shown):
        assert "'password': ***" in result.harm
        assert "hunter2" not in repr(vars(result))
    held = storm(0, node=partial(lambda password: Node(), password="hunter2"), invariants=[], seconds=1)
    assert held and "hunter2" not in f"{held} {held!r} {held.plan}"


@pytest.mark.slow
def test_empty_invariants_list_is_respected_when_the_storm_runs_in_another_process():
    assert not storm(1, node=textbook.Raft, seconds=1, invariants=[], hash_seed=5).plan.invariants
    assert storm(1, node=textbook.Raft, seconds=1, hash_seed=5).plan.invariants


@pytest.mark.further
@pytest.mark.parametrize("given", [{}, {"invariants": []}])
def test_printed_call_that_reproduces_a_storm_checks_the_same_invariants(given):
    first = storm(1, node=textbook.Raft, seconds=1, **given)
    again = eval(first.replay_line.removeprefix("groupkit."), {"storm": storm, "Raft": textbook.Raft})
    assert len(again.plan.invariants) == len(first.plan.invariants)


@pytest.mark.slow
def test_printed_call_that_reproduces_a_storm_includes_the_hash_seed_that_was_passed(tmp_path):
    unlucky = int(shell(tmp_path, """python -c 'print(hash("x"))'""", 77))
    report = str(storm(1, node=Node, invariants=[lambda nodes: hash("x") != unlucky], hash_seed=77, shrink=False))
    assert re.search(r"again: .*hash_seed=77\)", report) and "PYTHONHASHSEED=77, and passes with 0" in unwrapped(report)


@pytest.mark.further
@pytest.mark.parametrize("wrapped", [len, partial(pow, 2), Decimal])
def test_storm_report_locates_a_notebook_class_even_if_a_method_wraps_a_callable_without_code(wrapped):
    @wraps(wrapped)
    def helper(self, value):
        return wrapped(value)

    def on_client_request(self, request, value):
        self.answer(request, value)

    # As in a notebook, ``inspect`` can find the source of the methods, but not that of the class.
    node = type("FromCell", (Node,), {"__module__": __name__, "helper": helper, "on_client_request": on_client_request})
    report = str(storm(0, node=node, invariants=[lambda nodes: False]))
    line = on_client_request.__code__.co_firstlineno
    assert re.search(rf'code: FromCell.on_client_request \(File ".*test_storm_reports.py", line {line}\)', report)
