"""Tests ``python -m tests.mutation`` in a small repository, where the outcome of each mutant is known in advance."""

import shutil
import subprocess
import sys

import pytest

from tests.repository import tree

OLD = "def old(a):\n    return a + 1\n"
NEW = """
def is_majority(votes, voters):
    return 2 * votes > voters

def count_down(number):
    while number:
        number -= 1
"""
TESTS = """
from groupkit.rules import is_majority

def test_five():
    assert is_majority(3, 5) and not is_majority(2, 5)

def test_that_fails_anyway():
    assert is_majority(2, 4) is None
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32" or not shutil.which("git"), reason="it needs fork and git")
def test_mutation_command_reports_each_mutant_of_the_new_lines_and_leaves_the_source_unchanged(tmp_path):
    def call(*command):
        return subprocess.run(command, cwd=tmp_path, capture_output=True, encoding="utf-8", check=True).stdout

    for folder in ("tests/mutation", "tests/exercises/mutation"):
        # Files come and go in __pycache__ while other tests import modules.
        shutil.copytree(tree.ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(tree.ROOT / "dev.py", tmp_path)
    shutil.copy(tree.ROOT / "tests/tiers.py", tmp_path / "tests")
    settings = "[pytest]\naddopts = -p no:groupkit -p tests.tiers\nmarkers = main\n"
    (tmp_path / "pytest.ini").write_text(settings, encoding="utf-8")
    (tmp_path / "tests/test_rules.py").write_text(TESTS, encoding="utf-8")
    (source := tmp_path / "groupkit/rules.py").parent.mkdir()
    source.with_name("__init__.py").touch()
    source.write_text(OLD, encoding="utf-8")
    call("git", "init")
    call("git", "add", ".")
    call("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--no-gpg-sign", "-m", "old")
    source.write_text(OLD + NEW, encoding="utf-8")
    assert set(call(sys.executable, "-m", "tests.mutation", "tests/test_rules.py").splitlines()) == {
        "3 mutants are possible, 3 are tried",
        "1 of 2 tests pass without a mutant; only these are used",
        "killed (1 of 1 tests): groupkit/rules.py:5: 2 * votes > voters  ->  2 * votes != voters",
        "survived (1 of 1 tests): groupkit/rules.py:5: 2 * votes > voters  ->  2 * votes >= voters",
        "not reached (0 of 0 tests): groupkit/rules.py:9: number -= 1  ->  pass",
        "1 killed, 0 endless, 1 survived, 1 not reached",
    }
    assert source.read_text(encoding="utf-8") == OLD + NEW
