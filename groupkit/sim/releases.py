"""Says by the rules of which release a run goes.

A release that corrects a rule changes what some seeds do. A recording must still replay and fork as it was, so its
``meta`` names the release whose rules it had. Its replays and forks follow those rules, and name that release again.

Ask ``world.release >= (0, 12)`` in a simulation, and ``release_of(meta) >= (0, 12)`` of a recording.
docs/contributing/file-format.md lists the old rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

Release = tuple[int, ...]  # (0, 12) stands for 0.12.0, and for its successors until one of them corrects a rule
TODAY: Final[Release] = (0, 13)
EARLIEST: Final[Release] = (0, 10)  # it also stands for all releases before it
# The rules of a fork that switches pipelining on in a run of 0.10.0. That release had no pipelining, and its forwards
# multiply with it. So this fork keeps the old world, with its faults, and has the Raft of 0.11.0. The forks of this
# kind that 0.11.0 has stored have ``EARLIEST``, and replay with all their forwards.
PIPELINED_FORK: Final[Release] = (0, 10, 1)
RULES_OF: Final = "rules_of"  # the key in ``meta``, since 0.12.0
_SINCE_0_11: Final = "corrected_0_11"  # the key with which 0.11.0 marks its runs


def release_of(meta: Mapping[str, Any]) -> Release:
    """Returns the release by whose rules the run with this ``meta`` went."""
    if RULES_OF in meta:
        return tuple(meta[RULES_OF])
    return (0, 11) if _SINCE_0_11 in meta else EARLIEST


def as_meta(release: Release) -> dict[str, Any]:
    """Returns the keys of ``meta`` that name ``release``, and that 0.11.0 can read."""
    meta: dict[str, Any] = {}
    if release >= (0, 11):
        meta[_SINCE_0_11] = True  # without it, 0.11.0 would show the cut links of a later run by the rule of 0.10.0
    if release not in (EARLIEST, (0, 11)):
        meta[RULES_OF] = list(release)
    return meta
