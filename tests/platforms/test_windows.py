"""Tests behaviour that is specific to Windows: code pages, locked files, drives and cmd.

To run these tests on Linux, use `bash .ci/wine`.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.exercises.classroom.submissions import packed
from tests.repository import tree

pytestmark = pytest.mark.skipif(sys.platform != "win32", reason="needs Windows, or: bash .ci/wine")

VOTE = """
from groupkit import exercises

class Mine(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
        print(candidate, "→")
        newest = self.term_at(len(self.log)), len(self.log)
        return term == self.term and self.vote in (None, candidate) and (last_term, last_index) >= newest
"""
NODE = """
from groupkit import Node

class Printer(Node):
    value = 0

    def on_client_request(self, request, value):
        print("✓")
        self.value = value

def requests(random):
    return 1

def small(nodes):
    return all(node.value <= 1 for node in nodes)

def zero(nodes):
    assert not any(node.value for node in nodes), "Łukasz"
"""
HISTORY = "client,call,start,end,result\nŁukasz,put x a,0,1,ok\nAnn,get x,2,3,b\n"
SEEDS = """
import pytest

@pytest.mark.seeds(5)
@pytest.mark.parametrize("name", ["two words"])
def test_it(seed, name):
    assert seed < 2
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONUTF8", "0")
    monkeypatch.delenv("PYTHONIOENCODING", raising=False)
    (tmp_path / "José Ñ").mkdir()
    monkeypatch.chdir(tmp_path / "José Ñ")


def run_module(*arguments, status=0) -> str:
    done = subprocess.run([sys.executable, "-m", *arguments], capture_output=True, timeout=300)
    assert done.returncode == status and b"Traceback" not in done.stderr, (done.stdout, done.stderr)
    return done.stdout.decode(errors="replace")


def test_class_grading_writes_to_another_csv_file_if_excel_has_locked_the_first():
    import _winapi

    Path("all.zip").write_bytes(packed({"Ann/week 1 /vote.py": VOTE, "Łukasz/aux.py": VOTE}))
    Path("grades.csv").write_bytes(b"older")
    lock = _winapi.CreateFile("grades.csv", _winapi.GENERIC_READ, 0, 0, _winapi.OPEN_EXISTING, 0, 0)
    try:
        assert "grades-2.csv" in run_module("groupkit", "exercises", "class", "vote", "all.zip")
    finally:
        _winapi.CloseHandle(lock)
    table = Path("grades-2.csv").read_text(encoding="utf-8-sig")
    assert "Ann,10," in table and "Łukasz,10," in table


def test_storm_command_prints_non_ascii_text_into_a_pipe_on_windows():
    Path("mine.py").write_text(NODE, encoding="utf-8")
    assert "All 2 storms" in run_module("groupkit", "storm", "mine.py", "--seeds=2", "--invariants=small")
    assert "ukasz" in run_module("groupkit", "storm", "mine.py", "--seeds=2", "--invariants=zero", status=1)


def test_storm_command_accepts_a_file_on_another_drive(monkeypatch):
    file, report = Path("mine.py").resolve(), Path("storms.json").resolve()
    if file.drive == tree.ROOT.drive:
        pytest.skip("the repository and the temporary folder are on one drive")
    file.write_text(NODE, encoding="utf-8")
    monkeypatch.chdir(tree.ROOT)
    run_module("groupkit", "storm", file, "--seeds=2", "--invariants=small", "--json", report)
    assert len(json.loads(report.read_bytes())["storms"]) == 2


@pytest.mark.parametrize("command", [["groupkit", "check"], ["groupkit.check"]])
def test_check_command_prints_non_ascii_names_into_a_pipe_on_windows(command):
    Path("calls.csv").write_text(HISTORY, encoding="utf-8")
    printed = run_module(*command, "calls.csv", status=1)
    assert "Not linearizable" in printed and "ukasz" in printed


def test_printed_command_to_repeat_a_failed_seed_works_in_windows_cmd():
    Path("test_mine.py").write_text(SEEDS, encoding="utf-8")
    line = re.search(r"again: (pytest [^\r\n]*)", run_module("pytest", status=1))[1]
    env = {**os.environ, "PATH": f"{Path(sys.executable).parent};{os.environ['PATH']}"}
    again = subprocess.run(f"python -m {line}", shell=True, env=env, capture_output=True, timeout=300)
    assert b"1 failed" in again.stdout and b"seed 2" in again.stdout, again


def test_demo_command_prints_into_a_pipe_on_windows():
    assert "leader" in run_module("groupkit", "demo")


@pytest.mark.slow
def test_lesson_copied_to_a_non_ascii_folder_runs_in_a_kernel_on_windows():
    run_module("groupkit", "lessons", "Łukasz")
    run_module("nbconvert", "--execute", "--to=notebook", "--output=done", "Łukasz/01_first_group.ipynb")
    assert "Index(2, result=7)" in Path("Łukasz/done.ipynb").read_text(encoding="utf-8")
