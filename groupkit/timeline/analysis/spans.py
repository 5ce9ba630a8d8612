"""The periods behind the frames ``roles()``, ``voters()`` and ``bonds()``, and the progress of submitted commands.

The functions take the recorder's rows and ``end``, the time at which these end (virtual seconds). A period that had
not ended by then has ``open`` set, and ``end`` as its end.

A *row* is a recorded event, ``(time, kind, peer, *details)``; ``timeline/schema.py`` lists the details. A *bond* is the
connection between two peers. A *submission*, or *write*, is one call with commands, at a peer that is its *origin*.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.internal.garbage import collector_paused
from groupkit.timeline.analysis.committed_log import committed_parts
from groupkit.timeline.analysis.periods import Band
from groupkit.timeline.schema import CALL_KINDS, COMMAND_FAILURES, KIND, REPLIES, rows_of_kind
from groupkit.timeline.sentences import first_few

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.sim.recorder import Row
    from groupkit.timeline.analysis.losses import Loss


class RoleSpan(NamedTuple):
    """A period in which a peer had one role in one term."""

    peer: str
    role: str
    term: int
    start: float
    end: float
    open: bool

    def includes(self, time: float) -> bool:
        """Whether the peer has this role after all events of the moment ``time``."""
        return self.start <= time and (self.open or time < self.end)


class BondSpan(NamedTuple):
    """A period in which both ``a`` and ``b`` held their bond (a < b). ``reason``: why the first side lost it."""

    a: str
    b: str
    start: float
    end: float
    open: bool
    reason: Reason | str


class VoterSpan(NamedTuple):
    """A period in which a peer counted the votes of the same voters.

    ``voters`` are names in order, with spaces between. ``before`` has the old voters during a joint change.
    """

    peer: str
    voters: str
    before: str
    start: float
    end: float
    open: bool


def role_spans(rows: Iterable[Row], end: float) -> list[RoleSpan]:
    """Returns every period of one role in one term, by its start. The periods of a peer touch and never overlap."""
    current: dict[str, tuple[str, int, float]] = {}  # peer -> role, term, since when
    spans: list[RoleSpan] = []
    for time, kind, peer, *details in (row for row in rows if row[KIND] in ("state", "leave")):
        role, term = ("", 0) if kind == "leave" else (details[0], details[1] or 0)
        if peer in current:
            old_role, old_term, start = current[peer]
            if (old_role, old_term) == (role, term):  # only its leader has changed
                continue
            spans.append(RoleSpan(peer, old_role, old_term, start, time, False))
        current[peer] = (role, term, time)
    spans += [RoleSpan(peer, role, term, start, end, True) for peer, (role, term, start) in current.items()]
    spans.sort(key=lambda span: span.start)  # stable, so the periods of one moment keep their order
    return [span for span in spans if span.role]  # a peer that has left has none


def voter_spans(rows: Iterable[Row], first_voters: Sequence[str], end: float) -> list[VoterSpan]:
    """Returns every period in which a peer had the same voters, by its start. The configuration names the first."""
    current: dict[str, tuple[str, str, float]] = {}  # peer -> voters, old voters, since when
    spans: list[VoterSpan] = []
    for row in rows:
        match row:
            case (time, "voters", peer, voters, old_voters):
                if peer in current:
                    spans.append(VoterSpan(peer, *current[peer], time, False))
                current[peer] = " ".join(voters), " ".join(old_voters), time
            case (time, "leave", peer) if peer in current:
                spans.append(VoterSpan(peer, *current.pop(peer), time, False))
            case (time, "state", peer, _, _, _) if first_voters and peer not in current:
                current[peer] = " ".join(first_voters), "", time
    spans += [VoterSpan(peer, *span, end, True) for peer, span in current.items()]
    spans.sort(key=lambda span: span.start)
    return spans


def union(bands: Iterable[Band]) -> list[Band]:
    """Merges bands that overlap or touch. The label of a merged band lists the labels of its parts."""
    merged: list[Band] = []
    for band in sorted(bands, key=lambda b: (b.start, b.end)):
        if merged and band.start <= merged[-1].end:
            last = merged[-1]
            labels = last.label if band.label in last.label.split(", ") else f"{last.label}, {band.label}"
            merged[-1] = Band(labels, last.start, max(last.end, band.end))
        else:
            merged.append(band)
    return merged


def bond_spans(rows: Iterable[Row], end: float) -> list[BondSpan]:
    """Returns every period in which a bond was up on both sides, by its start."""
    sides_up: dict[tuple[str, str], set[str]] = {}
    since: dict[tuple[str, str], float] = {}  # of the bonds that are up on both sides
    spans: list[BondSpan] = []
    for time, _, peer, other_peer, is_up, reason in rows_of_kind(rows, "bond"):
        pair = (peer, other_peer) if peer < other_peer else (other_peer, peer)
        sides = sides_up.setdefault(pair, set())
        if is_up:
            sides.add(peer)
            if len(sides) == 2 and pair not in since:
                since[pair] = time
        else:
            sides.discard(peer)
            if pair in since:
                spans.append(BondSpan(*pair, since.pop(pair), time, False, reason))
    spans += [BondSpan(*pair, start, end, True, "") for pair, start in since.items()]
    spans.sort(key=lambda span: (span.start, span.a, span.b))
    return spans


# Submitted commands

COMMAND_OUTCOMES = ("pending", "committed", *COMMAND_FAILURES)


@dataclass(slots=True)
class CommandProgress:
    """How far one ``execute``, ``feed`` or ``request`` has come, as its origin saw it. It may have many commands.

    Times are virtual seconds, or None for never. ``committed`` is also the time of a node's answer, and ``ended`` that
    of any first outcome. ``term`` and ``index`` are those of the first command, or 0 if it has no place in the log.
    """

    ident: int
    origin: str
    submitted: float | None
    count: int
    command: str
    indexed: float | None = None
    committed: float | None = None
    ended: float | None = None
    term: int = 0
    index: int = 0
    outcome: str = "pending"
    why: Reason | str = ""
    client: int | None = None  # the number of its client, if that is one of ``cluster.client()``

    def take(self, time: float, event: str, info: Any) -> None:
        """Applies the next row of this submission.

        For "indexed" (a leader has appended it) and "committed", ``info`` is (term, first index, number of commands).
        For a failure, and for the ``REPLIES`` of a user's node ("answered", "refused"), it is a reason or None."""
        if event in ("indexed", "committed"):
            self.term, self.index, self.count = info
        if event == "indexed":
            self.indexed = time
        elif event == "committed":
            self.committed = time
            if self.indexed is None:
                self.indexed = time
        elif event == "answered":
            self.committed = time
        if event != "indexed" and self.ended is None:
            self.ended = time
        acknowledged = self.outcome == "committed"  # from then on it can only be reverted
        if (event in COMMAND_OUTCOMES or event in REPLIES) and (event == "reverted" or not acknowledged):
            self.outcome = event
            self.why = "" if event in ("committed", "answered") or info is None else info


def with_losses(rows: Sequence[Row], losses: Sequence[tuple[Row | None, Loss]]) -> list[CommandProgress]:
    """Returns the ``submissions``, of which the lost ones are "reverted". ``losses`` is the result of ``losses_of``.

    ``rows`` may be only the last part of a run. Each loss comes with the row that caused it, or with None if that row
    is left out; such a loss is ignored. Writes that were submitted before this part and are lost in it come first.
    """
    found = {}  # by the number of a write: (the write, how many of its commands are lost); the latest count wins
    for cause, loss in losses:
        found.update({one.write.number: one for one in loss.writes if cause is not None})
    progress = submissions(rows)
    if not found:
        return progress
    # A write that began before ``rows`` is missing or incomplete in ``progress``, so it is rebuilt from its own rows.
    begun = {one.ident for one in progress if one.submitted is not None}
    earlier = submissions([row for number in sorted(found.keys() - begun) for row in found[number].write.rows])
    numbers = {one.ident for one in earlier}
    progress = [*earlier, *(one for one in progress if one.ident not in numbers)]
    for one in progress:
        if one.ident in found:
            write, lost = found[one.ident]
            if not lost:  # all have come back, as when a peer with a copy restarts and wins an election
                one.outcome, one.why = write.outcome, ""
            elif one.outcome != "reverted":  # otherwise its origin has recorded the loss, and that reason stays
                indexes = [entry.index for entries in write.entries.values() for entry in entries]
                one.outcome, one.why = "reverted", ("acknowledged_then_lost", max(indexes, default=one.index))
    return progress


@collector_paused()
def submissions(rows: Sequence[Row]) -> list[CommandProgress]:
    """Returns the progress of every submission, in order. ``submitted`` is None if the recorder dropped that row."""
    by_number: dict[int, CommandProgress] = {}
    callers: dict[int, int] = {}  # number of a call -> its client; a "caller" row comes just before the call begins
    found = []

    def begin(number: int, peer: str, submitted: float | None, commands: Sequence[Any]) -> CommandProgress:
        by_number[number] = CommandProgress(number, peer, submitted, len(commands) or 1, first_few(commands))
        by_number[number].client = callers.pop(number, None)
        found.append(by_number[number])
        return by_number[number]

    kinds = CALL_KINDS | {"caller"}
    for row in [row for row in rows if row[KIND] in kinds]:
        if row[KIND] == "caller":
            _, _, _, number, client = row
            callers[number] = client
            continue
        time, _, peer, number, event, info = row
        if event == "submitted":
            _, commands = info
            begin(number, peer, time, commands)
        elif event == "pending":  # stands for the left-out rows of a call that was under way when ``rows`` begin
            submitted, commands, indexed, place = info
            progress = begin(number, peer, submitted, commands)
            if place is not None:
                progress.take(indexed, "indexed", place)
        else:
            (by_number.get(number) or begin(number, peer, None, ())).take(time, event, info)

    if all(one.count == 1 for one in found):  # Only a batch can be committed in part.
        return found
    for number, count in committed_parts(rows).items():  # of each lost call: how many commands are committed even so
        if count:  # "lost" would promise that none of its commands is applied
            by_number[number].outcome, by_number[number].why = "unknown", ("partly_committed", count)
    return found
