"""A pytest plugin that assigns the cases of each test function to the three tiers, and orders them.

`dev.py test` selects tests by their markers. Authors mark whole functions, and two rules then mark individual cases:

1. ``sampled(n)`` leaves n of the quick cases unchanged. The others get the marker ``slow``.
2. CI runs at least one case of each function, unless all are ``long``. It runs the quick cases and those marked
   ``in_ci``. If a function has none of these, CI runs its first case. The others get the marker ``exhaustive``.
"""

from collections import defaultdict

import pytest


def markers_of(case: pytest.Item) -> set[str]:
    return {mark.name for mark in case.iter_markers()}


def is_quick(markers: set[str]) -> bool:
    """Whether a case with these markers is a main test (``MAIN_TESTS`` in dev.py), or would be without ``further``."""
    takes_little_time = "central" in markers or markers.isdisjoint({"slow", "browser"})
    return takes_little_time and markers.isdisjoint({"long", "registry", "release", "habit"})


def keep_sample_quick(cases: list[pytest.Item]) -> None:
    """Applies rule 1 to the cases of one function. The sample is evenly spread."""
    sampled = cases[0].get_closest_marker("sampled")
    if sampled is None:
        return
    (count,) = sampled.args
    quick = [case for case in cases if is_quick(markers_of(case))]
    kept = {number * len(quick) // count for number in range(count)}
    for place, case in enumerate(quick):
        if place not in kept:
            case.add_marker("slow")


def keep_one_case_in_ci(cases: list[pytest.Item]) -> None:
    """Applies rule 2 to the cases of one function."""
    has_case_in_ci, others = False, []
    for case in cases:
        markers = markers_of(case)
        if "long" in markers:
            case.add_marker("exhaustive")
        elif is_quick(markers) or markers & {"in_ci", "habit"}:
            has_case_in_ci = True
        else:
            others.append(case)

    for case in others if has_case_in_ci else others[1:]:
        case.add_marker("exhaustive")


def place_in_run(case: pytest.Item) -> int:
    """Quick tests come first, so most failures show early. Slow ones follow, and then those in a browser.

    Browser tests must be last: Playwright keeps an event loop running on the main thread once it has started, and
    `asyncio.run` fails there afterwards. This also holds in parallel: with `--dist load`, its default, pytest-xdist
    hands out the tests in this order. The slow browser tests come before the others, so that the run does not end
    with one process at work.
    """
    markers = markers_of(case)
    is_slow = bool(markers & {"slow", "long", "registry"})
    if "browser" in markers:
        return 2 if is_slow else 3
    return 1 if is_slow else 0


@pytest.hookimpl(tryfirst=True)  # before -m and -k remove cases
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    functions = defaultdict(list)
    for case in items:
        functions[case.nodeid.partition("[")[0]].append(case)
    for cases in functions.values():
        keep_sample_quick(cases)
        keep_one_case_in_ci(cases)
    items.sort(key=place_in_run)
