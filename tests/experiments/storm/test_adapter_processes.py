"""Tests of adapters in storms and sweeps that can start new processes.

A report must not start a process for an adapter, a patch must take effect where the manual says that it does, and
temporary folders must be removed.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from groupkit import Adapter, Cluster, Node, storm, sweep
from groupkit.experiments.storm import hash_seeds
from groupkit.experiments.storm.command import main
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

NOT_CHECKED = "groupkit did not check whether the failure depends on the order of a set"


class Plain(Node):
    def __init__(self):
        self.votes = set()

    def on_start(self):
        self.broadcast("vote")

    def on_vote(self, sender):
        self.votes.add(sender)


class Wrapped(Plain, Adapter):
    pass


def make_wrapped():
    return Wrapped()


def no_votes(nodes):
    return not any(node.votes for node in nodes)


def failed_storm(**arguments):
    result = storm(0, seconds=1, invariants=[no_votes], **{"shrink": False, **arguments})
    assert not result
    return result


def processes_of_report(result, monkeypatch):
    """Returns the hash seeds of the processes that the report and the script of ``result`` try to start."""
    started = []

    def start(call, hash_seed, stack):
        started.append(hash_seed)
        raise OSError("no process")

    monkeypatch.setattr(hash_seeds, "start", start)
    assert "FAILED" in unwrapped(result)
    assert "subprocess" not in result.script
    return started


@pytest.mark.parametrize("own", [None, 0, 7])
@pytest.mark.parametrize(
    "arguments",
    [{"node": Wrapped, "shrink": True}, {"node": make_wrapped}, {"peers": {"a": Plain, "b": Wrapped, "c": Plain}}],
)
def test_storm_report_for_a_library_adapter_starts_no_subprocess_and_shows_the_hash_seed_if_known(
    arguments, own, monkeypatch
):
    monkeypatch.setattr(hash_seeds, "own_hash_seed", lambda: own)
    monkeypatch.setattr(sys.modules["groupkit.experiments.storm.play"], "own_hash_seed", lambda: own)
    result = failed_storm(**arguments)
    assert processes_of_report(result, monkeypatch) == []
    assert (NOT_CHECKED in unwrapped(result)) is (own is None)
    assert (f"# with PYTHONHASHSEED={own}" in unwrapped(result)) is (own is not None)
    assert "hash_seed=" not in unwrapped(result)  # That call would run in a new process.


def test_storm_report_for_a_node_subclass_reruns_the_failure_with_another_hash_seed(monkeypatch):
    assert processes_of_report(failed_storm(node=Plain), monkeypatch) == [0]


@pytest.mark.slow
def test_storm_report_starts_no_further_process_if_hash_seed_was_passed(monkeypatch):
    result = failed_storm(node=make_wrapped, hash_seed=77)
    assert processes_of_report(result, monkeypatch) == []
    assert "hash_seed=77)" in unwrapped(result)


# -- Where a library must be patched

LIBRARY = """
def transmit(node):  # The file stands for a socket.
    open("real_transport_ran", "w").close()
"""
PROGRAM = """
import library
from groupkit import Adapter, Cluster, storm, sweep

def patch():
    library.transmit = lambda node: node.broadcast("vote")

class Peer(Adapter):
    def __init__(self):
        self.votes = set()
        # in __init__

    def on_start(self):
        library.transmit(self)

    def on_vote(self, sender):
        self.votes.add(sender)

def no_votes(nodes):
    return not any(node.votes for node in nodes)

invariants = [no_votes]
options = dict(node=Peer, seconds=1, invariants=invariants, shrink=False)
# at the top level

async def scenario(seed):
    await Cluster(2, node=Peer).clock.advance(1)
    return {"done": True}

def test_it():
    # in a test
    result = storm(0, **options)
    assert result
"""
SCRIPT = ["program.py"]
HASH_SEED = "print(storm(0, hash_seed=5, **options))"
SWEEP = "print(sweep(scenario, {}, 1, executor='processes'))"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("place", "last_line", "command", "says", "is_patched"),
    [
        ("at the top level", "print(result := storm(0, **options), result.script)", SCRIPT, NOT_CHECKED, True),
        ("in a test", "", ["-m", "pytest", "program.py"], NOT_CHECKED, True),
        ("at the top level", "", ["-m", "groupkit", "storm", "program.py", "--seeds", "1"], "no_votes violated", True),
        ("at the top level", "", ["-c", f"from program import *; {HASH_SEED}"], "no_votes violated", True),
        ("in __init__", f"{HASH_SEED}; {SWEEP}", SCRIPT, "done", True),
        ("at the top level", HASH_SEED, SCRIPT, "no message was sent", False),
    ],
    ids=["print", "pytest", "command", "imported module", "init", "script"],
)
def test_monkeypatched_library_transport_is_used_by_a_storm_only_if_patched_where_documented(
    place, last_line, command, says, is_patched, tmp_path
):
    (tmp_path / "library.py").write_text(LIBRARY, encoding="utf-8")
    (tmp_path / "program.py").write_text(PROGRAM.replace(f"# {place}", "patch()") + last_line, encoding="utf-8")
    variables = {**os.environ, "PYTHONHASHSEED": "random", "PYTHONUTF8": "1"}
    done = subprocess.run(
        [sys.executable, *command], cwd=tmp_path, env=variables, capture_output=True, encoding="utf-8", check=False
    )
    assert (tmp_path / "real_transport_ran").exists() is not is_patched
    assert says in unwrapped(done.stdout), done.stderr


# -- Temporary folders

WITH_FILE = """
from groupkit import Adapter

invariants = []

class Server(Adapter):
    def on_start(self):
        (self.folder / "log").write_bytes(b"x")
"""


@pytest.fixture
def temporary(tmp_path, monkeypatch):
    """An empty folder for the temporary files of this process, and of new ones."""
    folder = tmp_path / "temporary"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    return folder


@pytest.mark.slow
def test_storm_command_removes_the_temporary_folders_of_adapters(tmp_path, temporary):
    file = tmp_path / "server_with_file.py"
    file.write_text(WITH_FILE, encoding="utf-8")
    assert main([str(file), "--seeds", "4", "--workers", "1", "--peers", "1", "--faults", "drift"]) == 0
    assert list(temporary.iterdir()) == []


@pytest.mark.slow
def test_sweep_removes_the_temporary_folders_of_library_adapters_but_not_those_of_the_user(temporary):
    class Server(Adapter):
        def on_start(self):
            (self.folder / "log").write_bytes(b"x")

    async def scenario(seed):
        await Cluster(1, node=Server).clock.advance(1)
        return {"own": tempfile.mkdtemp()}

    runs = sweep(scenario, {}, 1, executor="processes")
    assert list(temporary.iterdir()) == [Path(runs["own"][0])]
