"""Compares runs: the digest of a run, and the first difference between two runs."""

from __future__ import annotations

import hashlib
import math
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import islice, zip_longest
from operator import itemgetter
from typing import Any

from groupkit.plain import PLAIN, stable_repr
from groupkit.sim.entries import SharedEntries
from groupkit.sim.recorder import Recorder, Row, delays
from groupkit.timeline.sentences import sentence

WALL = frozenset({"stall", "pace"})  # rows about the notebook's clock: the run itself does not depend on them
UNCOMPARED = WALL | {"print"}  # somebody may add a print() to a protocol, and replay the run to read it
BATCH = 4096


def digest(recorder: Recorder) -> str:
    """SHA-256 of all rows, messages and fates in their canonical text, 64 hex digits. Equal runs have equal digests, in
    any process and under any hash seed.

    Rows about wall time (stalls, changes of pace) are left out: a run that was watched live and the same run at full
    speed have the same digest. So is what nodes print: a set has another text in each process.
    """
    total = hashlib.sha256()
    for piece in in_pieces(lines(recorder)):
        total.update(piece)
    return total.hexdigest()


def in_pieces(lines: Iterable[str]) -> Iterator[bytes]:
    """The lines joined in batches, as bytes: to hash or write them one by one is slow."""
    lines = iter(lines)
    while batch := list(islice(lines, BATCH)):
        yield "".join(batch).encode()


def lines(recorder: Recorder) -> Iterator[str]:
    """The canonical text, a line for each row, message and fate, in this order."""
    texts = Texts()
    for row in recorder.rows:
        if row[1] not in UNCOMPARED:
            yield f"row {texts.row(row)}\n"
    for number, sent, arrival, src, dst, message in recorder.messages:
        yield f"message {number} {sent!r} {arrival!r} {str(src)!r} {str(dst)!r} {texts.message(message)}\n"
    for number, (fate, time) in sorted(recorder.fates.items()):
        yield f"fate {number} {fate} {time!r}\n"


class Texts:
    """``show`` with a cache, since one entry or message appears in many rows. The recorder keeps the objects alive, so
    their ids are unique. ``pickles``: whether the text of a snapshot message has its data."""

    def __init__(self, *, pickles: bool = True) -> None:
        self._pickles = pickles
        self._known: dict[int, str] = {}
        self._last: tuple[Any, str] = (None, "")  # messages that share one object were sent one after another

    def show(self, value: Any) -> str:
        kind = type(value)
        if kind is tuple or kind is list:
            return f"({self.join(value)})"
        return self._once(value, stable_repr)

    def join(self, values: Iterable[Any]) -> str:
        try:
            return ", ".join([repr(v) if type(v) in PLAIN else self.show(v) for v in values])
        except ValueError:  # an integer of too many digits for repr()
            return ", ".join(map(self.show, values))

    def row(self, row: Row) -> str:
        """As ``join``. The rows of all peers share the entries of their logs: the text of each is made once."""
        if row[1] != "log":
            return self.join(row)
        whole_log = type(row[4]) is SharedEntries  # of one row only, and too long to keep its text
        entries = self._entries(row[4]) if whole_log else self._once(row[4], self._entries)
        return ", ".join([self.join(row[:4]), entries, self.join(row[5:])])

    def _entries(self, entries: Iterable[Any]) -> str:
        return f"({', '.join([self._once(entry, self.show) for entry in entries])})"

    def _once(self, value: Any, text_of: Callable[[Any], str]) -> str:
        text = self._known.get(id(value))
        if text is None:
            text = self._known[id(value)] = text_of(value)
        return text

    def message(self, message: Any) -> str:
        last, text = self._last
        if message is not last:
            fields = message.payload
            if not self._pickles and message.kind == "snapshot":
                fields = {**fields, "data": None}
            text = f"{message.kind} {message.term} {','.join(fields)}={self.join(fields.values())}"
            self._last = (message, text)
        return text


@dataclass(frozen=True, slots=True, repr=False)
class Difference:
    """The first difference of two runs, at ``time`` (virtual seconds); true if there is one.

    ``ours`` and ``theirs`` are sentences; empty where that run has nothing more.
    """

    time: float
    ours: str
    theirs: str

    def __bool__(self) -> bool:
        return bool(self.ours or self.theirs)

    def __repr__(self) -> str:
        return f"<Difference: {self}>"

    def __str__(self) -> str:
        if not self:
            return "the two runs do not differ"
        ours, theirs = self.ours or "nothing more", self.theirs or "nothing more"
        return f"from {self.time:.6g} s on the first run has {ours!r}, the second {theirs!r}"


SAME = Difference(math.inf, "", "")
Step = tuple[float, str, Any]  # (time, canonical text, what to make a sentence of)


def difference(ours: Recorder, theirs: Recorder, *, until: float = math.inf, ids: bool = True) -> Difference:
    """The first difference up to and at ``until`` (virtual seconds). Rows about wall time are ignored, and so are what
    nodes print, users' invariants, what ``close`` ends, and what the recorders have dropped.
    So are the states of machines, which
    follow from the commands: their pickles differ between processes, and "Machines Equal" between versions.

    ``ids``: whether the id of the group counts, which changes with any rule or setting."""
    rows = _first(_rows(ours, until, ids), _rows(theirs, until, ids), sentence)
    messages = _first(_messages(ours, until), _messages(theirs, until), str)
    return min(rows, messages, key=lambda found: found.time)


def plainly_equal(ours: Recorder, theirs: Recorder, until: float) -> bool:
    """Whether rows and messages up to ``until`` are ``==``. Many times as quick as ``difference``, but often False for
    equal runs: for those from a file, and after a frame has unpacked their messages."""

    def content(message: Any) -> Any:
        return message if type(message) is tuple else (message.kind, message.term, message.payload)

    def past(recorder: Recorder) -> tuple[list[Row], list[Any]]:
        rows = [row for row in recorder.rows if row[0] <= until and row[1] not in UNCOMPARED]
        sent = recorder.sent[: bisect_right(recorder.sent, until, key=itemgetter(1))]
        return rows, [(*route, content(message)) for *route, message in sent]

    try:
        return past(ours) == past(theirs)
    except Exception:  # the == of a user's value, such as an array
        return False


def _first(ours: Iterable[Step], theirs: Iterable[Step], text: Callable[[Any], str]) -> Difference:
    for one, other in zip_longest(ours, theirs):
        if one is None or other is None or one[1] != other[1]:
            time = min(step[0] for step in (one, other) if step is not None)
            return Difference(time, "" if one is None else text(one[2]), "" if other is None else text(other[2]))
    return SAME


def _rows(recorder: Recorder, until: float, ids: bool) -> Iterator[Step]:
    texts = Texts()
    for row in recorder.rows:
        if row[0] <= until and row[1] not in UNCOMPARED and not _of_users_code(row) and not _of_the_end(row):
            time, kind, peer, *_ = row
            yield time, texts.row(row if ids or kind != "join" else (time, kind, peer)), row


def _of_users_code(row: Row) -> bool:
    return row[1] == "violation" and bool(row[4][:1] == ("invariant",) or row[3] == "Machines Equal")


def _of_the_end(row: Row) -> bool:
    """Whether a command got its outcome because the cluster was closed. A replay is still open."""
    return bool(row[1] == "command" and row[5] == ("closed",))


def _messages(recorder: Recorder, until: float) -> Iterator[Step]:
    texts, planned = Texts(pickles="protocol" in recorder.meta), planned_arrivals(recorder.rows)
    for number, sent, arrival, src, dst, message in recorder.messages:
        if sent <= until:
            arrival = planned.get(number, arrival)
            text = f"{number} {sent!r} {arrival!r} {src} {dst} {texts.message(message)}"
            yield sent, text, f"{src} to {dst} at {sent:.6f} s: {message.brief()}"


def planned_arrivals(rows: Iterable[Row]) -> dict[int, float]:
    """The first planned arrival of messages that were delayed on their way by these rows."""
    planned: dict[int, float] = {}
    for _, number, before, _ in delays(rows):
        planned.setdefault(number, before)
    return planned
