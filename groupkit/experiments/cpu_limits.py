"""Decides how many worker processes to start.

A container, such as a student's server on a JupyterHub, sees all cores of its host, but may use only a share of them.
More workers than that share would be no faster, and could exceed the container's memory.
"""

from __future__ import annotations

import argparse
import math
import os
from collections.abc import Iterator
from pathlib import Path

from groupkit.runtime.event_loop import pyodide

CGROUP_ROOT = Path("/sys/fs/cgroup")
OWN_CGROUPS = Path("/proc/self/cgroup")  # Each line has the form "number:controllers:path".


def cores() -> int:
    """Returns the number of cores that this process may use.

    This respects the CPU quota of its Linux control group (cgroup) and JupyterHub's ``CPU_LIMIT``, rounded up.
    """
    if pyodide.IN_BROWSER:
        return 1
    visible = os.process_cpu_count() or 1
    return math.ceil(min(visible, _limit(os.environ.get("CPU_LIMIT", "")), *_cgroup_quotas()))


def add_workers_option(parser: argparse.ArgumentParser) -> None:
    """Adds ``--workers`` to a command. Its default is None, which stands for ``cores()``."""
    parser.add_argument(
        "--workers",
        metavar="N",
        type=_worker_count,
        help="the number of worker processes (default: one per core, within a container's CPU limit)",
    )


def _worker_count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"must be a whole number of at least 1, not {text!r}")
    return int(text)


def _cgroup_quotas() -> Iterator[float]:
    """Yields the quota, in cores, of this process's cgroup and of each cgroup that contains it."""
    for line in _read(OWN_CGROUPS).splitlines():
        controllers, _, path = line.partition(":")[2].partition(":")
        own = Path(path.lstrip("/"))
        for group in (own, *own.parents):
            if not controllers:  # cgroup version 2
                quota, _, period = _read(CGROUP_ROOT / group / "cpu.max").partition(" ")
                yield _limit(quota, period)
            elif "cpu" in controllers.split(","):
                folder = CGROUP_ROOT / "cpu" / group
                yield _limit(_read(folder / "cpu.cfs_quota_us"), _read(folder / "cpu.cfs_period_us"))


def _limit(quota: str, period: str = "1") -> float:
    """Returns ``quota / period``, or infinity for a quota that means no limit, such as "", "max" or "-1"."""
    try:
        share = float(quota) / float(period)
    except ValueError, ZeroDivisionError:
        return math.inf
    return share if share > 0 else math.inf


def _read(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""
