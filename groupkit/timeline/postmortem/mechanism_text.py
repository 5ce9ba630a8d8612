"""Describes slow disks, slow links, packet loss and clock drift, and compares them with the election timeout."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from groupkit.timeline.postmortem import fault_text
from groupkit.timeline.postmortem.words import code, names, size_text, time_text

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.downtime.fault_spans import FaultSpan
    from groupkit.timeline.analysis.downtime.mechanisms import Mechanisms


def describe(
    evidence: Evidence, found: Mechanisms, *, is_voting: bool = False, max_wait: float = math.inf
) -> Iterator[str]:
    """Yields a clause for each mechanism.

    ``is_voting`` says whether the disk writes in question were votes. The group waited at most ``max_wait`` seconds for
    a write, which is less than the write's duration if it began earlier or a repair cut it short.
    """
    disks = [fault for fault in found.faults if fault.kind == "slow_disk"]
    if disks and max_wait < min(disk.size[0] for disk in disks):
        yield f"the votes were held up by {fault_text.mentioned(disks)} of {names({disk.peer for disk in disks})}"
    elif disks:
        yield _disks(evidence, disks, is_voting)
    if found.round_trip:
        yield f"a round trip took {size_text(*found.round_trip)}{_compared(evidence, found.round_trip)}"
    ended: dict[str, float] = {}  # by kind: when the faults that were described last first ended
    for alike in fault_text.grouped(found.faults):
        if alike[0].kind == "drift":
            yield _drift(evidence, alike)
        elif alike[0].kind not in ("slow_disk", "latency"):
            follows = ended.get(alike[0].kind, math.inf) <= min(fault.start for fault in alike)
            yield ("then " if follows else "") + fault_text.active(alike, evidence.peers)
            ended[alike[0].kind] = min(fault.end for fault in alike)


def backlog(latency: FaultSpan | None) -> str:
    """Says that a high latency still had an effect after its end, or returns "" for None."""
    if latency is None:
        return ""
    ended = f"the latency of {size_text(*latency.size)} had ended at {time_text(latency.end)}"
    return f"{ended}, but links deliver in order, so new messages queued behind the slow ones"


def rule_off(evidence: Evidence, rule: str, consequence: str) -> str:
    """Says what followed from switching off a rule, or returns "" if the rule was on."""
    return f"the rule {code(rule)} was off, so {consequence}" if rule in evidence.rules_off else ""


def _disks(evidence: Evidence, disks: Sequence[FaultSpan], is_voting: bool) -> str:
    seconds = [disk.size[0] for disk in disks]
    took = f"took {size_text(min(seconds), max(seconds))} on {names([disk.peer for disk in disks])}"
    if not evidence.is_raft:
        return f"a disk write {took}"
    rule = "each vote is written to disk first" if is_voting else "a peer is blocked while it writes to disk"
    return f"{rule}, and a write {took}{_compared(evidence, seconds)}"


def _compared(evidence: Evidence, seconds: Sequence[float]) -> str:
    if not evidence.timeouts or max(seconds) <= min(evidence.timeouts):
        return ""
    verb = "outlasts" if min(seconds) > max(evidence.timeouts) else "can outlast"
    return f", which {verb} the election timeout ({size_text(*evidence.timeouts)})"


def _drift(evidence: Evidence, alike: Sequence[FaultSpan]) -> str:
    (rate,), peers = alike[0].size, {fault.peer for fault in alike}
    clocks, whose = ("clock", "its") if len(peers) == 1 else ("clocks", "their")
    clause = f"the {clocks} of {names(peers)} ran at {rate:.4g}× speed"
    if not evidence.timeouts:
        return clause
    timeouts = size_text(*(timeout / rate for timeout in evidence.timeouts))
    return f"{clause}, which {'stretched' if rate < 1 else 'shortened'} {whose} election timeout to {timeouts}"
