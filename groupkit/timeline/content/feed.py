"""The feed beside a picture: chooses the rows that it shows, and converts them to JSON. ``sentences.py`` words them.

A line is ``[time, kind, the peers that it is about, sentence, term]``. A line about writes also has ``[summary, count,
until]``: the sentence for several such lines, the number of commands, and the time of the last one if it stands for
several lines, or else None. Last come its parts, see ``write_parts``. Their ``commands`` is a checksum of the commands
that the sentence names: two long commands may have the same short text.

A feed has a bounded length, and its counts stay true. First the older writes are *merged*: between two other events,
all lines with one summary become one. If that is not enough, a line of the kind "omitted" replaces the oldest lines.
``js/run/feed_lines.js`` does the same with the lines that a page has collected.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from heapq import merge
from operator import itemgetter
from typing import Any, Final

from groupkit.internal import progress
from groupkit.plain import opened
from groupkit.sim.recorder import Input, Row
from groupkit.timeline.schema import KIND, PEER, TIME
from groupkit.timeline.sentences import OMITTED, feed_sentence, feed_summary, write_parts
from groupkit.timeline.short_texts import checksum

FEED_KINDS: Final = frozenset(  # the kinds of rows that can appear in the feed
    {
        "vote", "election", "defeated", "unseated", "rivals", "change", "changed", "transfer", "fault", "violation",
        "state", "log", "command", "call", "print", "values", "request", "discard", "loss",
    }
)  # fmt: skip
QUIET_ROLES: Final = frozenset({"follower", "candidate", "observer", "down", "peer"})  # "peer": without a role
WRITE_KINDS: Final = frozenset({"command", "call", "request"})
# Writes are merged across lines of these kinds. They can come between any two writes, and would prevent all merging.
BESIDE_WRITES: Final = frozenset({"values", "print", "election", "vote", "defeated"})


@dataclass(slots=True)
class _Line:
    """A row of the feed. For writes: the first row of ``count`` commands, of which the last came at ``until``."""

    row: Row
    commands: Sequence[Any] = ()
    count: int = 1
    until: float | None = None  # None unless it stands for several rows
    alike: bool = True  # whether the sentence of ``row`` is true of each of them


class FeedWriter:
    """Makes the feed from the rows of a run, which it takes in order.

    Pass the rows through ``derived_rows.with_derived`` first, which adds those of the kinds "discard" and "loss".
    When the writer has more than twice ``most`` lines, it shortens them to ``most`` or fewer."""

    def __init__(self, most: int) -> None:
        self._most = most
        self._values: dict[str, dict[str, Any]] = {}  # the attributes of each of a user's nodes
        self._pending: dict[tuple[str, int], Any] = {}  # (peer, number) -> commands that have no outcome yet
        self._lines: list[_Line] = []
        self._discarding: Row | None = None  # the row "log" for which the last row "discard" stands
        self._omitted: tuple[float, float] | None = None  # the first and the last time of the lines that are left out

    def continuation(self, most: int) -> FeedWriter:
        """Returns a writer for the rows that follow, without the lines so far."""
        other = FeedWriter(most)
        other._values, other._pending = dict(self._values), dict(self._pending)
        return other

    def take(self, row: Row) -> None:
        """Applies the next row."""
        if not is_in_feed(row) or row is self._discarding:
            return
        if row[KIND] == "discard":
            # This derived row comes just before the row "log" that it describes. Skip that one, to get only one line.
            _, _, _, (log_row, _) = row
            self._discarding = log_row
        if row[KIND] == "values":
            self._lines += map(_Line, only_changes([row], self._values))
        else:
            commands = self._commands_of(row)
            self._lines.append(_Line(row, commands, len(commands) or 1))
        if len(self._lines) > 2 * self._most:
            self._shorten()

    def as_json(self) -> list[list[Any]]:
        """Returns the lines so far, oldest first."""
        lines = [_line_as_json(line) for line in self._lines]
        if self._omitted is None:
            return lines
        first, last = self._omitted
        return [[round(first, 6), "omitted", [], OMITTED, 0, [OMITTED, 0, round(last, 6)]], *lines]

    def _commands_of(self, row: Row) -> Sequence[Any]:
        """Returns the commands of a write, which only its first row has, and () for other rows."""
        match row:
            case (_, "request", _, value):
                return (value,)
            case (_, "command" | "call", peer, number, "submitted", (_, commands)):
                self._pending[peer, number] = commands
                return self._pending[peer, number]  # type: ignore[no-any-return]
            case (_, "command" | "call", peer, number, _, _):
                return self._pending.pop((peer, number), ())  # type: ignore[no-any-return]
        return ()

    def _shorten(self) -> None:
        """Merges the writes in all but the newest lines, and then drops the oldest lines until ``most`` are left."""
        newest = self._most // 2
        lines = [*_merged(self._lines[:-newest]), *self._lines[-newest:]]
        gone, self._lines = lines[: -self._most], lines[-self._most :]
        if gone:
            times = [*(self._omitted or ()), gone[0].row[TIME], *(line.until or line.row[TIME] for line in gone)]
            self._omitted = min(times), max(times)


def _merged(lines: Iterable[_Line]) -> Iterator[_Line]:
    """Yields ``lines`` with the writes merged: between two other events, one line stays for each peer and summary.

    That is the first such line. It is updated after it was yielded, so read all lines before you use one.
    """
    firsts: dict[tuple[str, str], _Line] = {}  # by peer and summary
    for line in lines:
        kind = line.row[KIND]
        if kind in WRITE_KINDS:
            first = firsts.setdefault((line.row[PEER], feed_summary(line.row)), line)
            if first is not line:
                # The merged line keeps its sentence, which names the command, only if every write has that same single
                # command. Otherwise it shows the summary.
                first.alike &= line.alike and len(line.commands) == 1 and _same(first.commands, line.commands)
                first.count, first.until = first.count + line.count, line.until or line.row[TIME]
                continue
        elif kind not in BESIDE_WRITES:
            firsts = {}
        yield line


def _same(commands: Sequence[Any], others: Sequence[Any]) -> bool:
    try:
        return bool(commands == others)
    except Exception:  # such as arrays, whose comparison has no single answer
        return False


def whole_feed(rows: Sequence[Row], inputs: Iterable[Input], most: int) -> list[list[Any]]:
    """Returns the feed of a recording. Before version 0.6, requests to a user's node were only among its ``inputs``."""
    writer = FeedWriter(most)
    requests = () if any(row[KIND] == "call" for row in rows) else _requests_in(inputs)
    counted = progress.counted(rows, "writing sentences")
    for row in merge(requests, counted, key=itemgetter(TIME)):  # a request stands before its effects of the same moment
        writer.take(row)
    return writer.as_json()


def is_in_feed(row: Row) -> bool:
    """Whether the feed shows this row.

    It shows writes, commits, discards, new leaders, the reasons for them, and what goes wrong. Of a user's protocol it
    also shows other roles, changed attributes, and printed lines.
    """
    kind = row[KIND]
    if kind not in FEED_KINDS:
        return False
    if kind == "log":
        _, _, _, _, entries, _, _ = row
        return not entries  # the log was only cut
    if kind in ("command", "call"):
        _, _, _, _, event, _ = row
        return event not in ("indexed", "pending")
    if kind == "loss":
        time, _, _, loss = row
        # An excerpt (``Timeline.last``) repeats the earlier losses as rows of its first moment. They get no line.
        return bool(loss.more and loss.time == time)
    if kind == "state":
        _, _, _, role, _, _ = row
        return role not in QUIET_ROLES
    if kind == "vote":
        _, _, _, _, _, pre_vote, granted, _ = row
        return not (pre_vote and granted)  # a pre-vote that is granted changes nothing
    return True


def only_changes(rows: Iterable[Row], latest: dict[str, dict[str, Any]]) -> Iterator[Row]:
    """Yields ``rows``, but a "values" row keeps only the attributes that have changed.

    ``latest`` has the attributes of each peer so far, and is updated. The first values of a peer are no change.
    """
    for row in rows:
        if row[KIND] != "values":
            yield row
            continue
        time, kind, peer, values = row
        before = latest.get(peer)
        latest[peer] = dict(values)
        if before is None:
            continue
        changed = [(name, value) for name, value in values if name not in before or before[name] != value]
        # A role that is text has a "state" row, too.
        changed = [(name, value) for name, value in changed if name != "role" or type(value) is not str]
        if changed:
            yield time, kind, peer, tuple(changed)


def _requests_in(inputs: Iterable[Input]) -> Iterator[Row]:
    """Yields ``(time, "request", peer, value)`` for each request to a user's node, also to one that was down."""
    for call in inputs:
        match call:
            case (_, time, "request", peer, value, *_) | (_, time, "offline", "request", peer, value, *_):
                yield time, "request", peer, value


def _line_as_json(line: _Line) -> list[Any]:
    """Returns a line as the docstring of this module says. The term is 0 if the row has none.

    The time is rounded like that of the row in the picture, so that a click on the line finds the row.
    """
    row = line.row
    time, kind, peer = row[:3]
    peers, shown_term = [peer], 0
    match row:
        case (_, "vote", _, candidate, term, _, _, _):
            peers, shown_term = [peer, candidate], term
        case (_, "state", _, _, term, _) | (_, "election", _, term, _, _):
            shown_term = term or 0
        case (_, "violation", _, _, _, violators, _, _):
            peers = violators
        case (_, "fault", _, "add_peer", _):
            kind = "change"
        case (_, "loss", _, _):
            kind = "violation"
        case (_, "discard", _, (_, entries)):
            kind, shown_term = "log", entries[-1].term
    about = [str(name) for name in peers if name]
    if kind not in WRITE_KINDS:
        return [round(time, 6), kind, about, feed_sentence(row), int(shown_term)]
    summary, until = feed_summary(row), None if line.until is None else round(line.until, 6)
    parts: dict[str, Any] = write_parts(row, line.commands)
    text = ": ".join(parts.values())
    if text != summary and line.alike:
        parts["commands"] = checksum([opened(command) for command in line.commands])
    elif text != summary:
        text, parts = summary, {"what": summary}
    kind = "command" if kind == "command" else "request"
    return [round(time, 6), kind, about, text, 0, [summary, line.count, until], parts]
