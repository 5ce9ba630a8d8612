"""Saves and loads timeline files: gzip-compressed JSON lines.

Line 1 is the header, an object::

    {"format": "groupkit timeline", "version": 6, "groupkit": "0.1.0", "meta": {…}, "end": 12.5, "events": 1234,
     "dropped_rows": 0, "dropped_messages": 0}

``meta`` has the seed, peers, configuration and rules. ``end`` is the end of the run in virtual seconds, and ``events``
the number of events until then. The last two say how much the recorder had dropped. Each other line is an array:

| line | meaning |
|---|---|
| ``["input", events, time, verb, arguments]`` | a call from outside, after so many events |
| ``["entries", [[term, command, identity], …]]`` | log entries, written once; counted from 0 in the whole file |
| ``["row", time, kind, peer, …]`` | a recorded row; the one of a log has the numbers of its entries |
| ``["says", kind, term, {field: value}, text]`` | the content of a message, written once; counted from 0 |
| ``["message", number, sent, arrival, source, destination, says]`` | a message; ``says`` is the number of its content |
| ``["fate", number, fate, time]`` | what became of a message that was not delivered as planned |
| ``["waits", peer, factor, [time, due, …]]`` | when the election timer was restarted, and when it was to run out then |
| ``["end", rows, messages, fates, waits]`` | how many there were |
| ``["checksum", hex digits]`` | the last line: SHA-256 of all bytes before it |

``factor`` is the factor of the peer's ``reluctant(factor)``. Values are written by ``plain.encode``. A reason is a
list of a code and plain values, see ``REASONS`` in ``sentences.py``. The same run gives the same bytes.

Version 5 differs only by its inputs: they have no timeouts, no calls to Raft peers that are down, and nothing of forks.
Version 4 also has fewer kinds of rows.

Versions 1 to 3 are read too. Their rows of logs have the entries themselves. In versions 1 and 2 reasons are English
text, and so are calls of ``partition``, see ``old_versions.py``. They end with
``["end", rows, messages, fates, digest, waits]``, where ``digest`` is ``Timeline.digest()`` of the rows as written.
Version 1 has no ``waits``, so its replay has no timers.

The checksum finds damage, but somebody can write a new one. So ``schema.py`` checks every value that is read.

Limits: the file has at most 1 GiB, and its text at most 1 GiB or 100 times the size of the file. The header has at most
16 MiB, another line 256 MiB, and a value 100 levels. Sizes are checked before the first row is read.
"""

from __future__ import annotations

import gc
import gzip
import hashlib
import importlib.metadata
import io
import json
import os
import zlib
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from operator import is_
from typing import IO, Any, NoReturn

from groupkit.plain import decode, encode
from groupkit.sim.recorder import Recorder, SavedMessage, Waits
from groupkit.timeline import schema, value_checks
from groupkit.timeline.analysis.links import SETTINGS
from groupkit.timeline.analysis.timers import election_timeouts
from groupkit.timeline.compare import digest, in_pieces
from groupkit.timeline.old_versions import translate
from groupkit.timeline.protocols import recorded
from groupkit.whole_files import replacing as replacing

FORMAT = "groupkit timeline"
VERSION = 6
LARGEST, DENSEST = 1 << 30, 100  # a text of more bytes, and of more times the size of the file, is refused
LONGEST_HEADER, LONGEST_LINE = 1 << 24, 1 << 28  # bytes
ENTRIES_A_LINE = 10_000
WRONG = (KeyError, TypeError, ValueError, IndexError, AttributeError, OverflowError, RecursionError)


def save(recorder: Recorder, path: str | os.PathLike[str]) -> None:
    """Write the run to ``path``."""
    checksum = hashlib.sha256()
    with replacing(path) as partial, open(partial, "wb") as raw, gzip.GzipFile("", "wb", 6, raw, mtime=0) as packed:
        for piece in in_pieces(_lines(recorder)):
            checksum.update(piece)
            packed.write(piece)
        packed.write(f'["checksum","{checksum.hexdigest()}"]\n'.encode())


def _lines(recorder: Recorder) -> Iterator[str]:
    write = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode
    header = {
        "format": FORMAT,
        "version": VERSION,
        "groupkit": _version(),
        "meta": recorder.meta,
        "end": recorder.now(),
        "events": recorder.events(),
        "dropped_rows": recorder.dropped_rows,
        "dropped_messages": recorder.dropped_messages,
    }
    yield write(header) + "\n"
    for events, time, verb, *arguments in recorder.inputs:
        yield write(["input", events, time, verb, encode(tuple(arguments))]) + "\n"
    logs = _Logs()
    for row in recorder.rows:
        if row[1] == "log":
            new, numbers = logs.add(row[4])
            for start in range(0, len(new), ENTRIES_A_LINE):
                yield write(["entries", [encode(entry) for entry in new[start : start + ENTRIES_A_LINE]]]) + "\n"
            row = (*row[:4], numbers, *row[5:])
        yield write(["row", *map(encode, row)]) + "\n"
    written: dict[str, int] = {}
    last, place = None, 0
    for number, sent, arrival, src, dst, message in recorder.messages:
        if message is not last:
            last = message
            fields = {name: encode(_fixed(value)) for name, value in message.payload.items()}
            text = write(["says", message.kind, int(message.term), fields, message.brief()]) + "\n"
            if text not in written:
                written[text] = len(written)
                yield text
            place = written[text]
        yield write(["message", number, sent, arrival, str(src), str(dst), place]) + "\n"
    for number, (fate, time) in sorted(recorder.fates.items()):
        yield write(["fate", number, fate, time]) + "\n"
    for peer, (factor, times) in recorder.waits.items():
        yield write(["waits", peer, factor, times.tolist()]) + "\n"
    counts = len(recorder.rows), len(recorder.sent), len(recorder.fates)
    yield write(["end", *counts, count_waits(recorder)]) + "\n"


class _Logs:
    """Numbers the log entries of a run. The rows of all peers share them. The recorder keeps these objects alive, so
    their ids are unique."""

    def __init__(self) -> None:
        self._entries: list[Any] = []
        self._numbers: dict[int, int] = {}  # id of an entry -> its number
        self._rows: dict[int, range | tuple[int, ...]] = {}  # id of the entries of a row -> their numbers

    def add(self, entries: Sequence[Any]) -> tuple[list[Any], range | tuple[int, ...]]:
        """Those of ``entries`` that are new, and the numbers of all."""
        found = self._rows.get(id(entries))
        if found is not None:
            return [], found
        count = len(self._entries)
        if not self._in_a_row(entries):  # some may be new
            for entry in entries:
                if id(entry) not in self._numbers:
                    self._numbers[id(entry)] = len(self._entries)
                    self._entries.append(entry)
        found = self._in_a_row(entries) or tuple([self._numbers[id(entry)] for entry in entries])
        self._rows[id(entries)] = found
        return self._entries[count:], found

    def _in_a_row(self, entries: Sequence[Any]) -> range | None:
        """The numbers of ``entries`` if they are known and stand one after the other. Most do."""
        start = self._numbers.get(id(entries[0])) if entries else None
        if start is None:
            return None
        numbers = range(start, start + len(entries))
        known = self._entries[start : numbers.stop]
        return numbers if len(known) == len(entries) and all(map(is_, entries, known)) else None


def _fixed(field: Any) -> Any:
    """A list in a message is written as a tuple."""
    return tuple(field) if type(field) is list else field


def _version() -> str:
    try:
        return importlib.metadata.version("groupkit")
    except importlib.metadata.PackageNotFoundError:  # run from a source tree that was never installed
        return "unknown"


class TimelineFileError(ValueError):
    """A file that is not a complete, readable timeline. ``path`` and ``line`` (from 1) say where."""

    def __init__(self, path: str | os.PathLike[str], line: int, what: str) -> None:
        super().__init__(f"{os.fspath(path)}, line {line}: {what}")
        self.path = os.fspath(path)
        self.line = line


def count_waits(recorder: Recorder) -> int:
    """How many times of election timers there are."""
    return sum(len(waits.times) for waits in recorder.waits.values())


def load(path: str | os.PathLike[str]) -> Recorder:
    """The run that was saved to ``path``. Its clock is at the end of the run.

    ``FileNotFoundError`` if there is no such file; ``TimelineFileError`` naming path and line if it is not a timeline,
    was cut short, was changed, or was written by a newer groupkit.
    """
    path = os.fspath(path)  # TypeError for an open file
    room = max(LARGEST, DENSEST * os.path.getsize(path))
    reading = _Reading(path, room)
    if os.path.getsize(path) > LARGEST:
        reading.refuse(_beyond("the file has", LARGEST, "LARGEST"))
    collecting = gc.isenabled()
    gc.disable()  # all that is read stays, so to look for garbage meanwhile takes a third of the time
    try:
        with gzip.open(path, "rb") as packed:
            return reading.whole(reading.lines(io.BufferedReader(packed, 1 << 16)))
    except EOFError:
        reading.cut_short()
    except (gzip.BadGzipFile, zlib.error, UnicodeDecodeError) as error:
        if isinstance(error, gzip.BadGzipFile) and reading.line == 0:
            reading.refuse("this is no groupkit timeline, which is gzip-compressed; timeline.save(path) writes one")
        reading.refuse(f"the file is damaged ({error}); get another copy, or save the run again")
    except _TooLarge as error:
        reading.refuse(str(error))
    finally:
        if collecting:
            gc.enable()


class _TooLarge(Exception):
    """The file is small, but expands to a huge text, or to huge logs."""

    def __str__(self) -> str:
        return (
            f"the file expands to more than {LARGEST:,} bytes and {DENSEST} times its size, so it is not read; "
            "if you trust it, set groupkit.timeline.files.LARGEST to a larger number first"
        )


def _measure(path: str | os.PathLike[str], room: int) -> None:
    """Refuse a text that is too long, or has too long a line. To unpack it is much faster than to read its values."""
    line, length = 1, 0
    with suppress(EOFError, gzip.BadGzipFile, zlib.error), gzip.open(path, "rb") as packed:  # reading names the damage
        while piece := packed.read(1 << 16):
            room -= len(piece)
            if room < 0:
                raise _TooLarge
            end = piece.find(b"\n")
            length += len(piece) if end < 0 else end
            if length > LONGEST_LINE:
                raise TimelineFileError(path, line, _beyond("the line has", LONGEST_LINE, "LONGEST_LINE"))
            if end >= 0:
                line, length = line + piece.count(b"\n"), len(piece) - piece.rfind(b"\n") - 1


def _beyond(what: str, limit: int, name: str) -> str:
    return (
        f"{what} more than {limit:,} bytes, so it is not read; if you trust the file, set "
        f"groupkit.timeline.files.{name} to a larger number first"
    )


class _Reading:
    """The state of reading one file."""

    def __init__(self, path: str | os.PathLike[str], room: int) -> None:
        self.path = path
        self.line = 0
        self.version = VERSION
        self.says: list[SavedMessage] = []
        self.logged: list[Any] = []  # all log entries
        self.shared: dict[range, tuple[Any, ...]] = {}  # those of a row: other peers have the same
        self.room = room  # bytes that such tuples may take
        self.recorder = Recorder(float)
        self.end_time = 0.0
        self.newest = 0.0  # the time of the row or message before
        self.number = -1  # of the message before
        self.peers: frozenset[str] = frozenset()
        self.protocol = recorded(self.recorder)
        self.ended: list[Any] | None = None

    def refuse(self, what: str) -> NoReturn:
        raise TimelineFileError(self.path, max(1, self.line), what) from None

    def cut_short(self) -> NoReturn:
        self.refuse(
            "the file ends here, before its last line: it was cut short; get another copy, or save the run again"
        )

    def lines(self, text: IO[bytes]) -> Iterator[bytes]:
        """The header and, if that was accepted and the rest is within the limits, the other lines."""
        header = text.readline(LONGEST_HEADER + 1)
        if len(header) > LONGEST_HEADER:
            self.refuse(_beyond("the header has", LONGEST_HEADER, "LONGEST_HEADER"))
        if header:
            yield header
        if os.path.isfile(self.path):  # a pipe can be read only once
            _measure(self.path, self.room)
        left = self.room
        while line := text.readline(LONGEST_LINE + 1):
            left -= len(line)
            if left < 0:
                raise _TooLarge
            yield line

    def whole(self, lines: Iterable[bytes]) -> Recorder:
        put: dict[str, Callable[..., None]] = {
            "input": self.input,
            "entries": self.entries,
            "row": self.row,
            "says": self.say,
            "message": self.message,
            "fate": self.fate,
            "waits": self.waits,
            "end": self.end,
        }
        checksum, complete = hashlib.sha256(), False
        for raw in lines:
            self.line += 1
            text = raw.decode()
            if complete:
                self.refuse("there is more after the last line: this is not what timeline.save(path) wrote")
            data = self.parse(text)
            if self.line == 1:
                self.header(data)
            elif self.ended is not None:
                if data != ["checksum", checksum.hexdigest()]:
                    self.refuse("the checksum differs: the file was changed after it was saved, or is damaged")
                complete = True
            else:
                try:
                    name, *rest = data
                    put[name](*rest)
                except WRONG as error:
                    found = f"{text[:60].rstrip()!r} ({type(error).__name__}: {error})"
                    self.refuse(f"this is no line of a timeline: {found}")
                if self.ended is not None:
                    self.check(self.ended)
                    complete = self.version < 3
            checksum.update(raw)
        if not self.line:
            self.refuse("the file is empty; get another copy, or save the run again")
        if not complete:
            self.cut_short()
        return self.recorder

    def parse(self, text: str) -> Any:
        try:
            data = _parse(text)
            if "\\ud" in text or "\\uD" in text:  # half a character, which no text file can hold
                json.dumps(data, ensure_ascii=False).encode()
            return data
        except RecursionError:
            self.refuse(f"this is no groupkit timeline: {text[:60].rstrip()!r} is nested too deeply")
        except ValueError:
            if self.line > 1 and not text.endswith("\n"):
                self.cut_short()
            self.refuse(f"this is no groupkit timeline: {text[:60].rstrip()!r} is not JSON")

    def header(self, data: Any) -> None:
        if not isinstance(data, dict) or data.get("format") != FORMAT:
            self.refuse('this is no groupkit timeline: its first line has no "format": "groupkit timeline"')
        version = data.get("version")
        if type(version) is not int or not 1 <= version <= VERSION:
            self.refuse(
                f"the file has version {version!r} of the format, written by groupkit "
                f"{data.get('groupkit')}; this groupkit reads version 1 to {VERSION}: use that groupkit, or a newer one"
            )
        self.version = version
        try:
            end, events = value_checks.seconds(data["end"]), value_checks.integer(data["events"])
            self.recorder = Recorder(lambda: end, schema.meta(data["meta"]), events=lambda: events)
            self.recorder.dropped_rows = value_checks.whole(data["dropped_rows"])
            self.recorder.dropped_messages = value_checks.whole(data["dropped_messages"])
            self.end_time, self.peers = end, frozenset(self.recorder.meta.get("peers", ()))
            self.protocol = recorded(self.recorder)
        except KeyError as error:
            self.refuse(f"the header is not complete: it has no {error}")
        except WRONG as error:
            self.refuse(f"the header is wrong: {error}")

    def moment(self, time: Any) -> float:
        """Check the time of a row or a message: they are in order, and none is after the end of the run."""
        if not self.newest <= value_checks.seconds(time) <= self.end_time:
            raise ValueError(
                f"{time} s is not between the line before, {self.newest} s, and the end, {self.end_time} s"
            )
        self.newest = time
        return time  # type: ignore[no-any-return]

    def input(self, events: int, time: float, verb: str, arguments: Any) -> None:
        values = decode(value_checks.listed(arguments))
        if verb == "link":  # a name that is set as an attribute when the run is played again
            value_checks.fields(value_checks.name, value_checks.name, value_checks.one_of(*SETTINGS), decode)(arguments)
        self.recorder.inputs.append(
            (value_checks.whole(events), value_checks.seconds(time), value_checks.text(verb), *values)
        )

    def entries(self, entries: Any) -> None:
        self.logged.extend(value_checks.entries(entries))

    def of_row(self, found: Any) -> tuple[Any, ...]:
        """The entries of a row, which has their numbers, or in earlier versions the entries themselves."""
        if type(found) is list and found and type(found[0]) is int:
            return tuple([self.logged[value_checks.whole(number)] for number in found])
        numbers = value_checks.carried(found)
        if type(numbers) is not range:
            return numbers  # type: ignore[no-any-return]
        if not numbers.start < numbers.stop <= len(self.logged):
            raise value_checks.wrong(found, f"a range of the {len(self.logged)} log entries before it")
        entries = self.shared.get(numbers)
        if entries is None:
            self.room -= 8 * len(numbers)
            if self.room < 0:
                raise _TooLarge
            entries = self.shared[numbers] = tuple(self.logged[numbers.start : numbers.stop])
        return entries

    def row(self, time: float, kind: str, peer: str | None, *details: Any) -> None:
        if peer not in self.peers:
            if kind not in schema.OF_THE_WORLD:
                raise value_checks.wrong(peer, f"a peer of this run: {', '.join(sorted(self.peers))}")
            value_checks.optional(value_checks.name)(peer)
        if kind == "log" and len(details) > 1:
            details = (details[0], self.of_row(details[1]), *details[2:])
        row = (self.moment(time), kind, peer, *schema.details(kind, peer, details, self.protocol.rows))
        self.recorder.rows.append(row)

    def say(self, kind: str, term: int, fields: dict[str, Any], text: str) -> None:
        found = self.protocol.payload(kind, fields)
        self.says.append(SavedMessage(kind, value_checks.whole(term), found, value_checks.text(text)))

    def message(self, number: int, sent: float, arrival: float | None, src: str, dst: str, says: int) -> None:
        if not self.recorder.sent:
            self.newest = 0.0  # messages stand behind the rows
        if value_checks.whole(number) <= self.number:
            raise ValueError(f"message {number} stands behind message {self.number}")
        self.number = number
        if arrival is not None and value_checks.seconds(arrival) < sent:
            raise ValueError(f"message {number} arrives at {arrival} s, before it was sent")
        if src not in self.peers or dst not in self.peers:  # a peer of another group may knock
            value_checks.name(src), value_checks.name(dst)
        self.recorder.sent.append((number, self.moment(sent), arrival, src, dst, self.says[value_checks.whole(says)]))

    def fate(self, number: int, fate: str, time: float) -> None:
        self.recorder.fates[value_checks.whole(number)] = (
            value_checks.one_of(*schema.FATES)(fate),
            value_checks.seconds(time),
        )

    def waits(self, peer: str, factor: float, times: list[float]) -> None:
        if len(times) % 2:
            raise ValueError(f"times come in pairs, not {len(times)} of them")
        found = array("d", value_checks.listed(times))
        if found:
            value_checks.seconds(min(found)), value_checks.seconds(max(found))
        began = found[::2].tolist()
        if began != sorted(began):
            raise ValueError("the times of a timer are not in order")
        if not election_timeouts(self.recorder.meta):
            raise ValueError("the header's configuration does not say how long election timeouts are")
        self.recorder.waits[value_checks.name(peer)] = Waits(value_checks.rate(factor), found)

    def end(self, *counts: Any) -> None:
        if len(counts) != (5 if self.version == 2 else 4):
            raise ValueError(f"version {self.version} has no such last line")
        self.ended = list(counts)

    def check(self, said: list[Any]) -> None:
        """Compare the counts in the last line with what was read."""
        there = self.recorder
        old = said.pop(3) if self.version < 3 else None  # the digest
        found = [len(there.rows), len(there.sent), len(there.fates)]
        if found != said[:3]:
            self.refuse(f"{said[:3]} rows, messages and fates were written, {found} are there: lines are missing")
        if [count_waits(there)] != (said[3:] or [0]):
            self.refuse(f"{said[3]} times of timers were written, {count_waits(there)} are there: lines are missing")
        if old is not None and digest(there) != old:
            self.refuse("the digest differs: the file was changed after it was saved, or is damaged")
        if self.version < 4:
            translate(there)


def _constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not JSON")


_parse = json.JSONDecoder(parse_constant=_constant).decode
