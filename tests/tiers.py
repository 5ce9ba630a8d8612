"""A pytest plugin that assigns each test case to one of the three tiers, and orders the cases.

A test without a marker is a main test. ``further`` moves it to CI and ``slow`` to `dev.py test --all`, but CI always
runs at least the first case of a function. With ``main=3`` or ``ci=3``, either marker keeps three evenly spaced cases
in that earlier tier.

A marker on a case overrides one on its function, which overrides one on its file. The plugin records its decision by
adding the marker ``main`` or ``exhaustive``, which `dev.py test` then selects by. CI runs the cases that have neither.
"""

import re
from collections import defaultdict
from pathlib import Path

import pytest

COSTS = ("further", "slow")
SLOW_BY_DEFAULT = ("browser", "registry", "release")
MOVED_FILE = re.compile(rb"^pytestmark = .*mark\.(further|slow|browser|registry|release|long|habit)\b", re.MULTILINE)


def markers_of(case: pytest.Item) -> set[str]:
    return {mark.name for mark in case.iter_markers()}


def cost_marker(case: pytest.Item) -> pytest.Mark | None:
    """Returns the ``further`` or ``slow`` marker that applies to a case, or None for a main test."""
    for node in case.iter_parents():  # This begins with the case itself.
        for mark in reversed(node.own_markers):  # The markers of a case follow those of its function.
            if mark.name in COSTS:
                return mark
    return None if markers_of(case).isdisjoint(SLOW_BY_DEFAULT) else pytest.mark.slow.mark


def evenly_spaced(cases: list[pytest.Item], count: int) -> list[pytest.Item]:
    return [cases[number * len(cases) // count] for number in range(count)]


def tiers_of_function(cases: list[pytest.Item]) -> dict[pytest.Item, str]:
    """Returns "main", "ci" or "exhaustive" for each case of one function."""
    tiers = dict.fromkeys(cases, "exhaustive")
    marks = {case: cost_marker(case) for case in cases if "long" not in markers_of(case)}
    for case, mark in marks.items():
        if mark is None:
            tiers[case] = "main"
        elif mark.name == "further":
            tiers[case] = "ci"

    sampled = [case for case, mark in marks.items() if mark and mark.kwargs]
    if sampled:
        ((tier, count),) = marks[sampled[0]].kwargs.items()
        if tier not in ("main", "ci"):
            raise pytest.UsageError(f"{sampled[0].nodeid}: pass main= or ci= to the marker, not {tier}=")
        tiers |= dict.fromkeys(evenly_spaced(sampled, count), tier)

    if marks and set(tiers.values()) == {"exhaustive"}:
        tiers[next(iter(marks))] = "ci"
    return tiers


def place_in_run(case: pytest.Item) -> int:
    """Quick tests come first, so most failures show early. Slow ones follow, and then those in a browser.

    Browser tests must be last: Playwright keeps an event loop running on the main thread once it has started, and
    `asyncio.run` fails there afterwards. This also holds in parallel: with `--dist load`, its default, pytest-xdist
    hands out the tests in this order. The slow browser tests come before the others, so that the run does not end
    with one process at work.
    """
    markers = markers_of(case)
    is_slow = bool(markers & {"slow", "long", "registry"}) and "main" not in markers
    if "browser" in markers:
        return 2 if is_slow else 3
    return 1 if is_slow else 0


@pytest.hookimpl(tryfirst=True)  # before -m and -k remove cases
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    functions = defaultdict(list)
    for case in items:
        if "habit" not in markers_of(case):  # `dev.py check` runs all of these.
            functions[case.nodeid.partition("[")[0]].append(case)
    for cases in functions.values():
        for case, tier in tiers_of_function(cases).items():
            if tier != "ci":
                case.add_marker(tier)
    items.sort(key=place_in_run)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skips a file that has none of the selected tests, because importing it and building its cases takes time."""
    selection = config.option.markexpr
    if selection not in ("main", "habit") or not collection_path.match("test_*.py"):
        return None
    source = collection_path.read_bytes()
    if selection == "habit":
        is_needed = b"mark.habit" in source
    else:
        is_needed = b"(main=" in source or not MOVED_FILE.search(source)
    return None if is_needed else True  # None leaves the decision to pytest.
