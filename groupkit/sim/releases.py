"""Identifies the release whose behaviour a run follows.

When a release fixes a bug in the simulated behaviour (its *rules*), some seeds produce different runs. Existing
recordings must still replay and fork as before, so each recording's ``meta`` identifies the release whose rules it
followed. Replays and forks follow those rules, and store the same release in their own ``meta``.

To choose between rules, test ``world.release >= (0, 12)`` in a simulation, or ``release_of(meta) >= (0, 12)`` for a
recording. docs/contributing/file-format.md lists the old rules.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

Release = tuple[int, ...]  # (0, 12) means 0.12.0, and later releases until one of them changes a rule
CURRENT_RELEASE: Final[Release] = (2, 5)
EARLIEST_RELEASE: Final[Release] = (0, 10)  # this also covers all earlier releases
# The rules for a fork that enables pipelining in a run recorded by 0.10.0. That release had no pipelining, and its way
# of forwarding commands would multiply the forwarded messages if pipelining were on. Such a fork therefore uses the
# Raft of 0.11.0, but keeps the old rules for the world and its faults. Forks of this kind that were saved by 0.11.0 are
# marked ``EARLIEST_RELEASE`` instead, and replay with all the extra messages.
PIPELINED_FORK: Final[Release] = (0, 10, 1)
RULES_OF: Final = "rules_of"  # the key in ``meta``, since 0.12.0
_SINCE_0_11: Final = "corrected_0_11"  # the key with which 0.11.0 marks its runs


def release_of(meta: Mapping[str, Any]) -> Release:
    """Returns the release whose rules were followed by the run with this ``meta``."""
    if RULES_OF in meta:
        return tuple(meta[RULES_OF])
    return (0, 11) if _SINCE_0_11 in meta else EARLIEST_RELEASE


def as_meta(release: Release) -> dict[str, Any]:
    """Returns the entries of ``meta`` that identify ``release``, including the one that 0.11.0 looks for."""
    meta: dict[str, Any] = {}
    if release >= (0, 11):
        meta[_SINCE_0_11] = True  # otherwise, 0.11.0 would apply the rules of 0.10.0 when it shows cut links
    if release not in (EARLIEST_RELEASE, (0, 11)):
        meta[RULES_OF] = list(release)
    return meta
