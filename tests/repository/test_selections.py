"""Which tests the options of `dev.py test` run."""

import os
import runpy
import subprocess
import sys
from itertools import product
from types import SimpleNamespace

import pytest

from tests import sample
from tests.repository import tree

DEV = runpy.run_path(str(tree.ROOT / "dev.py"))
MARKERS = ("slow", "browser", "long", "registry", "release", "habit", "central", "exhaustive")


@pytest.mark.parametrize("options", [["--rest"], ["--sample", "--exhaustive"]])
def test_the_checks_the_main_tests_and_the_others_run_each_test_once(options):
    for values in product([False, True], repeat=len(MARKERS)):
        marks = dict(zip(MARKERS, values))
        runs = [
            eval(markers, {}, marks) for markers in ("habit", DEV["MAIN_TESTS"], *map(DEV["SELECTIONS"].get, options))
        ]
        assert sum(runs) == 1, marks


@pytest.mark.parametrize(
    "arguments, markers",
    [
        ([], DEV["MAIN_TESTS"]),
        (["-x", "--all"], ""),
        (["./tests/browser"], "not long"),
        (["-k", "menu"], "not long"),
        (["--measure"], DEV["SELECTIONS"]["--sample"]),
    ],
)
def test_options_and_names_choose_the_tests(monkeypatch, arguments, markers):
    monkeypatch.setitem(DEV["test"].__globals__, "run_python", lambda *words: words[2:])
    words = DEV["test"](arguments)
    assert words[words.index("-m") + 1] == markers and "--all" not in words
    assert ("--measure" in words) == ("--measure" in arguments)


class Case:
    """A collected test, as far as the sample reads it."""

    def __init__(self, nodeid, markers):
        self.nodeid, self.markers = nodeid, set(markers)

    def add_marker(self, name):
        self.markers.add(name)

    def get_closest_marker(self, name):
        return name in self.markers


def chosen(monkeypatch, tests, seconds, budget):
    """The names of the tests that CI runs. ``tests`` has the markers of each name."""
    monkeypatch.setattr(sample, "BUDGET", budget)
    monkeypatch.setattr(sample, "read_seconds", lambda: seconds)
    cases = [Case(name, markers.split()) for name, markers in tests.items()]
    sample.Sample(SimpleNamespace(getoption=lambda name: False)).choose(cases)
    return " ".join(case.nodeid for case in cases if "exhaustive" not in case.markers)


@pytest.mark.parametrize("budget, expected", [(0, "a"), (7.9, "a d"), (8, "a c d"), (12.9, "a c d"), (13, "a b c d")])
def test_the_sample_has_the_quickest_tests_that_fit_beside_those_that_it_must_have(monkeypatch, budget, expected):
    tests = {"a": "slow in_ci", "b": "browser", "c": "long", "d": "slow"}  # b was never measured, so it counts 5 s
    assert chosen(monkeypatch, tests, {"a": 6, "c": 1.5, "d": 0.5, "gone": 3}, budget) == expected


def test_what_runs_elsewhere_takes_nothing_of_the_budget(monkeypatch):
    tests = {"a": "", "b": "slow central", "c": "slow habit", "d": "slow exhaustive", "e": "slow", "f": "long central"}
    assert chosen(monkeypatch, tests, dict.fromkeys(tests, 1), budget=1) == "a b c e"


def test_a_test_with_in_ci_has_all_its_cases_in_the_sample(monkeypatch):
    tests = {f"{name}[{n}]": markers for name, markers in (("a", "slow in_ci"), ("b", "slow")) for n in range(4)}
    assert chosen(monkeypatch, tests, {}, budget=100) == "a[0] a[1] a[2] a[3] b[0] b[2]"


SIX_CASES = """
import pytest
@pytest.mark.sampled(2)
@pytest.mark.parametrize("n", range(6))
def test_it(n): pass
"""
OTHER_TIMES = """
import pathlib
from tests import sample
sample.SECONDS, sample.MOST_UNMEASURED = pathlib.Path(__file__).with_name("seconds.txt"), 0
pytest_plugins = ["tests.conftest"]
"""


@pytest.mark.slow
def test_the_sample_names_what_it_left_out_and_measuring_takes_it_in_again(tmp_path):
    (tmp_path / "test_six.py").write_text(SIX_CASES, encoding="utf-8")
    (tmp_path / "conftest.py").write_text(OTHER_TIMES, encoding="utf-8")
    (tmp_path / "pytest.ini").write_text("[pytest]\ntestpaths = test_six.py\n", encoding="utf-8")
    (tmp_path / "seconds.txt").write_text("9999 test_six.py::test_it[4]\n1 gone\n", encoding="utf-8")

    def run(*options):
        """Returns the cases that have passed, and all output."""
        command = [sys.executable, "-m", "pytest", "-pxdist.plugin", "-rp", "-mslow and not exhaustive", *options]
        env = {**os.environ, "PYTHONPATH": str(tree.ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        output = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=True).stdout
        return "".join(line[-2] for line in output.splitlines() if line.startswith("PASSED")), output

    passed, output = run("--numprocesses=1")  # 0 and 3 are among the main tests; of the others, 1 and 4 are candidates
    assert passed == "1" and "9999.0 s test_six.py::test_it[4]" in output and "dev.py test --measure" in output
    assert run("--measure")[0] == "14" and "gone" not in (tmp_path / "seconds.txt").read_text(encoding="utf-8")
    passed, output = run()
    assert passed == "14" and "no room" not in output and "dev.py test --measure" not in output


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="Python needs the path there")
def test_without_chromium_one_sentence_says_what_was_left_out():
    env = {**os.environ, "PATH": "", "CI": "", "CHROMIUM": ""}
    command = [sys.executable, "-m", "pytest", "-q", "tests/browser/test_replay.py", "tests/sim/test_links.py"]
    done = subprocess.run([*command, "-p", "no:cacheprovider"], cwd=tree.ROOT, env=env, capture_output=True, text=True)
    assert done.returncode == 0 and "skipped" not in done.stdout
    assert [line for line in done.stdout.splitlines() if "Chromium" in line] == [
        "The tests in a browser were left out; to run them, install Chromium (`apt install chromium`), "
        "or set CHROMIUM to its path."
    ]
