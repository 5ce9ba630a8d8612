"""Tests which tests the options of `dev.py test` select, and how ``tests/tiers.py`` assigns cases to tiers."""

import os
import runpy
import subprocess
import sys
from itertools import product
from random import Random
from types import SimpleNamespace

import pytest

from tests import tiers
from tests.repository import tree
from tests.seeds import seeds

DEV = runpy.run_path(str(tree.ROOT / "dev.py"))
MAIN, CI = DEV["MAIN_TESTS"], DEV["CI_TESTS"]
MARKERS = ("slow", "browser", "long", "registry", "release", "habit", "central", "in_ci", "further")


def selects(expression, markers):
    return eval(expression, {}, {name: name in markers for name in (*MARKERS, "exhaustive")})


@pytest.mark.parametrize(
    "arguments, markers",
    [
        ([], MAIN),
        (["--ci"], CI),
        (["-x", "--all"], ""),
        (["./tests/browser"], "not long"),
        (["-k", "menu"], "not long"),
        (["--quick"], MAIN),
        (["--sample"], CI),
        (["--measure"], CI),
        (["--rest"], ""),
        (["--exhaustive"], ""),
        (["--long"], ""),
    ],
)
def test_dev_test_translates_its_options_and_paths_into_a_marker_expression(monkeypatch, arguments, markers):
    monkeypatch.setitem(DEV["test"].__globals__, "run_python", lambda *words: words[2:])
    words = DEV["test"](arguments)
    assert words[words.index("-m") + 1] == markers and not set(words) & set(DEV["SELECTIONS"])


class Case:
    """A fake collected test, with only the attributes that tests/tiers.py uses."""

    def __init__(self, nodeid, markers, sampled=None):
        self.nodeid, self.markers, self.sampled = nodeid, set(markers), sampled

    def add_marker(self, name):
        self.markers.add(name)

    def iter_markers(self):
        return [SimpleNamespace(name=name) for name in self.markers]

    def get_closest_marker(self, name):
        assert name == "sampled"
        return self.sampled and SimpleNamespace(args=(self.sampled,))


def test_tiers_plugin_and_dev_py_agree_on_which_tests_are_in_the_main_tier():
    for values in product([False, True], repeat=len(MARKERS)):
        markers = {name for name, value in zip(MARKERS, values) if value}
        assert tiers.is_quick(markers) == selects(MAIN, markers - {"further"}), markers


def test_ci_runs_at_least_one_case_of_each_test_that_is_not_long_and_no_case_twice():
    functions = []
    for seed in seeds(300):
        random = Random(seed)
        shared, sampled = random.sample(MARKERS, random.randrange(3)), random.choice([None, 1, 2])
        own = [random.sample(MARKERS, random.randrange(2)) for _ in range(random.randint(1, 5))]
        functions.append([Case(f"test_{seed}[{n}]", [*shared, *more], sampled) for n, more in enumerate(own)])
    tiers.pytest_collection_modifyitems([case for cases in functions for case in cases])

    for cases in functions:
        runs = {case: sum(selects(step, case.markers) for step in ("habit", MAIN, CI)) for case in cases}
        assert max(runs.values()) <= 1
        assert any(runs.values()) or all("long" in case.markers for case in cases)
        assert all(runs[case] for case in cases if "in_ci" in case.markers and "long" not in case.markers)
        assert not any(runs[case] for case in cases if "long" in case.markers and "habit" not in case.markers)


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

@pytest.mark.sampled(2)
@four
def test_a(n): pass

@pytest.mark.sampled(1)
@pytest.mark.in_ci
@four
def test_b(n): pass

@pytest.mark.slow
@four
def test_c(n): pass

@pytest.mark.long
@four
def test_d(n): pass

@pytest.mark.further
@pytest.mark.sampled(2)
@four
def test_e(n): pass
"""


@pytest.mark.slow
@pytest.mark.in_ci
@pytest.mark.parametrize("markers, expected", [(MAIN, "a0 a2 b0"), (CI, "e0 e2 b1 b2 b3 c0")], ids=["main", "ci"])
def test_pytest_selects_the_expected_cases_for_the_main_and_ci_tiers(tmp_path, markers, expected):
    (tmp_path / "test_it.py").write_text(FUNCTIONS, encoding="utf-8")
    (tmp_path / "pytest.ini").write_text("[pytest]\n", encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-rp", "-m", markers]
    env = {**os.environ, "PYTHONPATH": str(tree.ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    output = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=True).stdout
    assert [line[-4] + line[-2] for line in output.splitlines() if line.startswith("PASSED")] == expected.split()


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
