"""Tests which tests the options of `dev.py test` select, and how ``tests/tiers.py`` assigns cases to tiers."""

import os
import runpy
import subprocess
import sys
from random import Random
from types import SimpleNamespace

import pytest

from tests import tiers
from tests.repository import tree
from tests.seeds import seeds

DEV = runpy.run_path(str(tree.ROOT / "dev.py"))
MAIN, CI = DEV["MAIN_TESTS"], DEV["CI_TESTS"]
MARKERS = ("slow", "further", "browser", "long", "registry", "release", "habit")


def selects(expression, markers):
    return eval(expression, {}, {name: name in markers for name in (*MARKERS, "main", "exhaustive")})


@pytest.mark.parametrize(
    "arguments, markers",
    [
        ([], MAIN),
        (["--ci"], CI),
        (["-x", "--all"], ""),
        (["./tests/browser"], "not long"),
        (["-k", "menu"], "not long"),
    ],
)
def test_dev_test_translates_its_options_and_paths_into_a_marker_expression(monkeypatch, arguments, markers):
    monkeypatch.setitem(DEV["test"].__globals__, "run_python", lambda *words: words[2:])
    words = DEV["test"](arguments)
    assert words[words.index("-m") + 1] == markers and not set(words) & set(DEV["SELECTIONS"])


class Case:
    """A fake collected test, with only the attributes that tests/tiers.py uses."""

    def __init__(self, nodeid, markers, counts=None):
        self.nodeid = nodeid
        self.own_markers = [SimpleNamespace(name=name, kwargs=counts or {}) for name in markers]

    @property
    def markers(self):
        return {mark.name for mark in self.own_markers}

    def add_marker(self, name):
        self.own_markers.append(SimpleNamespace(name=name, kwargs={}))

    def iter_markers(self):
        return self.own_markers

    def iter_parents(self):
        return [self]


def test_ci_runs_at_least_one_case_of_each_test_that_is_not_long_and_no_case_twice():
    functions = []
    for seed in seeds(300):
        random = Random(seed)
        shared, counts = random.sample(MARKERS, random.randrange(3)), random.choice([{}, {"main": 2}, {"ci": 2}])
        own = [random.sample(MARKERS, random.randrange(2)) for _ in range(random.randint(1, 5))]
        functions.append([Case(f"test_{seed}[{n}]", [*shared, *more], counts) for n, more in enumerate(own)])
    tiers.pytest_collection_modifyitems([case for cases in functions for case in cases])

    for cases in functions:
        runs = {case: sum(selects(step, case.markers) for step in ("habit", MAIN, CI)) for case in cases}
        assert max(runs.values()) <= 1
        assert any(runs.values()) or all("long" in case.markers for case in cases)
        assert all(runs[case] for case in cases if "further" in case.markers and not case.markers & {"slow", "long"})
        assert not any(runs[case] for case in cases if "long" in case.markers and "habit" not in case.markers)


def test_count_for_an_unknown_tier_is_refused():
    with pytest.raises(pytest.UsageError, match="pass main= or ci= to the marker, not mian="):
        tiers.pytest_collection_modifyitems([Case("test_it", ["slow"], {"mian": 2})])


def test_browser_tests_are_ordered_last_with_the_quick_ones_at_the_end():
    kinds = ["browser", "browser slow", "browser registry", "long", "slow", ""]
    cases = [Case(kind, kind.split()) for kind in kinds]
    tiers.pytest_collection_modifyitems(cases)
    assert [case.nodeid for case in cases] == ["", "long", "slow", "browser slow", "browser registry", "browser"]


@pytest.mark.parametrize("wanted, expected", [("", range(5, 8)), ("2", range(5, 8)), ("10", range(5, 15))])
def test_seeds_environment_variable_can_increase_but_not_reduce_the_number_of_seeds(monkeypatch, wanted, expected):
    monkeypatch.setenv("GROUPKIT_TEST_SEEDS", wanted)
    assert seeds(3, first=5) == expected


FUNCTIONS = """
import pytest
four = pytest.mark.parametrize("n", range(4))

@pytest.mark.slow(main=2)
@four
def test_a(n): pass

@pytest.mark.further(main=1)
@four
def test_b(n): pass

@pytest.mark.slow
@four
def test_c(n): pass

@pytest.mark.long
@four
def test_d(n): pass

@pytest.mark.slow(ci=2)
@four
def test_e(n): pass

@pytest.mark.slow
@pytest.mark.parametrize("n", [0, pytest.param(1, marks=pytest.mark.further)])
def test_f(n): pass
"""
MOVED_FILE = """
import pytest
pytestmark = pytest.mark.further
two = pytest.mark.parametrize("n", range(2))

@two
def test_g(n): pass

@pytest.mark.slow({count})
@two
def test_h(n): pass
"""


@pytest.mark.further
@pytest.mark.parametrize(
    "markers, count, expected",
    [(MAIN, "", "a0 a2 b0"), (MAIN, "main=1", "a0 a2 b0 h0"), (CI, "", "b1 b2 b3 f1 g0 g1 c0 e0 e2 h0")],
    ids=["main", "main test in a moved file", "ci"],
)
def test_pytest_selects_the_expected_cases_for_the_main_and_ci_tiers(tmp_path, markers, count, expected):
    (tmp_path / "test_it.py").write_text(FUNCTIONS, encoding="utf-8")
    (tmp_path / "test_moved.py").write_text(MOVED_FILE.format(count=count), encoding="utf-8")
    (tmp_path / "pytest.ini").write_text("[pytest]\n", encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-rp", "-m", markers]
    env = {**os.environ, "PYTHONPATH": str(tree.ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    output = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=True).stdout
    passed = [line[-4] + line[-2] for line in output.splitlines() if line.startswith("PASSED")]
    assert sorted(passed) == sorted(expected.split())


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="Python needs the path there")
def test_browser_tests_are_omitted_with_one_notice_if_chromium_is_missing():
    env = {**os.environ, "PATH": "", "CI": "", "CHROMIUM": ""}
    command = [sys.executable, "-m", "pytest", "-q", "tests/browser/test_replay.py", "tests/sim/test_links.py"]
    done = subprocess.run([*command, "-p", "no:cacheprovider"], cwd=tree.ROOT, env=env, capture_output=True, text=True)
    assert done.returncode == 0 and "skipped" not in done.stdout
    assert [line for line in done.stdout.splitlines() if "Chromium" in line] == [
        "The tests in a browser were left out; to run them, install Chromium (`apt install chromium`), "
        "or set CHROMIUM to its path."
    ]
