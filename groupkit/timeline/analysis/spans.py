"""Stretches of time in a run: roles, voters, bonds, submitted commands.

The functions take the recorder's rows and ``end``, the time at which these end (virtual seconds). A stretch that had
not ended by then has ``open`` set, and ``end`` as its end.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.timeline.analysis.periods import Band
from groupkit.timeline.sentences import some

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.sim.recorder import Row


class RoleSpan(NamedTuple):
    """A peer had one role in one term."""

    peer: str
    role: str
    term: int
    start: float
    end: float
    open: bool


class BondSpan(NamedTuple):
    """Both sides held the bond of ``a`` and ``b`` (a < b). ``reason``: why the first side lost it."""

    a: str
    b: str
    start: float
    end: float
    open: bool
    reason: Reason | str


class VoterSpan(NamedTuple):
    """A peer believed in these voters: names in order, with spaces between. ``before``: the old ones, during a joint
    change."""

    peer: str
    voters: str
    before: str
    start: float
    end: float
    open: bool


def role_spans(rows: Iterable[Row], end: float) -> list[RoleSpan]:
    """Every stretch of one role in one term, in order of its start. A peer's stretches touch and never overlap."""
    now: dict[str, tuple[str, int, float]] = {}
    found: list[RoleSpan] = []
    for row in rows:
        if row[1] != "state":
            continue
        time, _, peer, role, term = row[:5]
        term = term or 0
        was = now.get(peer)
        if was is not None:
            if was[0] == role and was[1] == term:
                continue
            found.append(RoleSpan(peer, was[0], was[1], was[2], time, False))
        now[peer] = (role, term, time)
    found += [RoleSpan(peer, role, term, start, end, True) for peer, (role, term, start) in now.items()]
    found.sort(key=lambda span: span.start)  # stable: at one instant, the order of happening
    return found


def voter_spans(rows: Iterable[Row], first: Sequence[str], end: float) -> list[VoterSpan]:
    """Every stretch in which a peer believed in one set of voters, in order of its start. ``first``: those that the
    configuration names."""
    now: dict[str, tuple[str, str, float]] = {}
    found: list[VoterSpan] = []
    for time, kind, peer, *details in rows:
        if kind == "voters":
            if peer in now:
                found.append(VoterSpan(peer, *now[peer], time, False))
            now[peer] = " ".join(details[0]), " ".join(details[1]), time
        elif kind == "state" and first and peer not in now:
            now[peer] = " ".join(first), "", time
    found += [VoterSpan(peer, *span, end, True) for peer, span in now.items()]
    found.sort(key=lambda span: span.start)
    return found


def union(bands: Iterable[Band]) -> list[Band]:
    """The times covered by any of ``bands``, as bands that do not touch; a label lists the labels of its parts."""
    found: list[Band] = []
    for band in sorted(bands, key=lambda b: (b.start, b.end)):
        if found and band.start <= found[-1].end:
            last = found[-1]
            labels = last.label if band.label in last.label.split(", ") else f"{last.label}, {band.label}"
            found[-1] = Band(labels, last.start, max(last.end, band.end))
        else:
            found.append(band)
    return found


def bond_spans(rows: Iterable[Row], end: float) -> list[BondSpan]:
    """Every stretch in which a bond was up on both sides, in order of its start."""
    sides: dict[tuple[str, str], set[str]] = {}
    since: dict[tuple[str, str], float] = {}
    found: list[BondSpan] = []
    for row in rows:
        if row[1] != "bond":
            continue
        time, _, peer, other, up, reason = row
        pair = (peer, other) if peer < other else (other, peer)
        held = sides.setdefault(pair, set())
        if up:
            held.add(peer)
            if len(held) == 2 and pair not in since:
                since[pair] = time
        else:
            held.discard(peer)
            start = since.pop(pair, None)
            if start is not None:
                found.append(BondSpan(*pair, start, time, False, reason))
    found += [BondSpan(*pair, start, end, True, "") for pair, start in since.items()]
    found.sort(key=lambda span: (span.start, span.a, span.b))
    return found


# Submitted commands

COMMAND_OUTCOMES = ("pending", "committed", "lost", "unknown", "offline", "reverted")


@dataclass(slots=True)
class Submission:
    """One ``execute`` or ``feed``, of one command or many, as its origin saw it. Times in virtual seconds, None: never.
    ``term`` and ``index`` of the first command; 0: it has no place in the log."""

    ident: int
    origin: str
    submitted: float | None
    count: int
    command: str
    indexed: float | None = None
    committed: float | None = None
    term: int = 0
    index: int = 0
    outcome: str = "pending"
    why: Reason | str = ""

    def take(self, time: float, what: str, info: Any) -> None:
        """Apply the next row about it."""
        if what in ("indexed", "committed"):
            self.term, self.index, self.count = info
        if what == "indexed":
            self.indexed = time
        elif what == "committed":
            self.committed = time
            if self.indexed is None:
                self.indexed = time
        acknowledged = self.outcome == "committed"  # from then on only a bonded group can take it back
        if what in COMMAND_OUTCOMES and (what == "reverted" or not acknowledged):
            self.outcome = what
            self.why = "" if what == "committed" or info is None else info


def submissions(rows: Iterable[Row]) -> list[Submission]:
    """Every submission, in order. ``submitted`` is None if the recorder dropped that row."""
    found: dict[int, Submission] = {}
    for row in rows:
        if row[1] != "command":
            continue
        time, _, peer, ident, what, info = row
        if what == "submitted":
            found[ident] = Submission(ident, peer, time, info[0], some(info[1]))
            continue
        if ident not in found:
            found[ident] = Submission(ident, peer, None, 1, "")
        found[ident].take(time, what, info)
    return list(found.values())
