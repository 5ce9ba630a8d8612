"""Serialises the rows (events) and messages of a run as lines of a timeline file. ``files.py`` describes the format.

A long run has a million such lines, and most contain only names and numbers. For these, the overhead of calling
``json`` exceeds the work of encoding the line, so ``_Texts`` encodes simple values itself. Its output is the same as
that of ``plain.encode`` followed by ``json``.
"""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from operator import is_
from typing import Any, Final

from groupkit.internal import progress
from groupkit.plain import encode
from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.schema import KIND

ENTRIES_A_LINE: Final = 10_000
SHORT: Final = 2**63  # ``encode`` leaves integers of smaller magnitude unchanged

_to_json = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


def json_line(data: Any) -> str:
    """Returns ``data`` as a line of JSON."""
    return _to_json(data) + "\n"


def row_lines(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a line for each row. A "log" row is preceded by those of its entries that have not been written yet."""
    numbering, texts = _EntryNumbers(), _Texts()
    for row in progress.counted(rows, "writing events"):
        if row[KIND] == "log":
            time, kind, peer, first_index, entries, last_term, last_index = row
            new, numbers = numbering.add(entries)
            for start in range(0, len(new), ENTRIES_A_LINE):
                yield f'["entries",[{texts.join(new[start : start + ENTRIES_A_LINE])}]]\n'
            row = time, kind, peer, first_index, numbers, last_term, last_index
        yield f'["row",{texts.join(row)}]\n'


def message_lines(recorder: Recorder) -> Iterator[str]:
    """Yields a line for each message, preceded by its content unless the same content has already been written."""
    texts, name = _Texts(), cache(_to_json)
    content_numbers: dict[str, int] = {}  # maps each "says" line to its number
    compact_numbers: dict[tuple[Any, ...], int] = {}  # the same, keyed by the compact tuple, to avoid unpacking
    # Under bonded quorum, terms can be ``Stamp`` objects, which compare equal to plain terms but are written
    # differently.
    has_stamps = recorder.meta.get("quorum") == "bonded"
    previous = previous_time = content_number = None
    for number, sent, arrival, src, dst, message in progress.counted(recorder.sent, "writing messages"):
        if message is not previous:  # the receivers of a broadcast share one object
            previous, is_compact = message, type(message) is tuple
            content_number = compact_numbers.get(message) if is_compact else None
            if content_number is None:
                content = _content(recorder.unpack(message) if is_compact else message, texts)
                if content not in content_numbers:
                    content_numbers[content] = len(content_numbers)
                    yield content
                content_number = content_numbers[content]
                if is_compact and not has_stamps:
                    compact_numbers[message] = content_number
        if sent is not previous_time:  # converting a float to a string is slow
            previous_time, time = sent, str(sent)
        ends = f"{name(src)},{name(dst)}"
        yield f'["message",{number},{time},{"null" if arrival is None else arrival},{ends},{content_number}]\n'


def _content(message: Any, texts: _Texts) -> str:
    """Returns the "says" line that holds a message's content."""
    payload = message.payload
    values = texts.of([tuple(value) if type(value) is list else value for value in payload.values()])
    names = texts.of(map(str.__str__, payload))  # A name can be a ``StrEnum`` member, but a JSON key must be a string.
    fields = ",".join(map(":".join, zip(names, values)))
    return f'["says",{texts.join([message.kind, int(message.term)])},{{{fields}}},{_to_json(message.brief())}]\n'


class _Texts:
    """Encodes recorded values as JSON, with caching."""

    def __init__(self) -> None:
        self._name = cache(_to_json)
        self._time, self._time_text = 0.0, "0.0"  # the last float seen; consecutive rows often share a time
        # Cached by ``id``, because the same command appears in a row, in a log entry and in messages.
        self._objects: dict[int, tuple[Any, str]] = {}

    def join(self, values: Iterable[Any]) -> str:
        """Returns the JSON of the values, separated by commas."""
        return ",".join(self.of(values))

    def of(self, values: Iterable[Any]) -> list[str]:
        """Returns the JSON of each value."""
        texts = []
        for value in values:
            kind = type(value)
            if kind is str:
                texts.append(self._name(value))
            elif kind is int and -SHORT < value < SHORT:
                texts.append(str(value))
            elif value is self._time:
                texts.append(self._time_text)
            elif kind is tuple:
                texts.append(f"[{','.join(self.of(value))}]")
            elif kind is float and math.isfinite(value):
                self._time, self._time_text = value, repr(value)
                texts.append(self._time_text)
            elif kind is range and value.step == 1:
                texts.append(f'{{"range":[{value.start},{value.stop}]}}')
            else:
                if id(value) not in self._objects:  # keep a reference, so that the id is not reused
                    self._objects[id(value)] = value, _to_json(encode(value))
                texts.append(self._objects[id(value)][1])
        return texts


class _EntryNumbers:
    """Assigns a number to each log entry, so that an entry shared by several peers' rows is written only once.

    Entries are identified by their ``id``. The recorder keeps them alive, so the ids are not reused.
    """

    def __init__(self) -> None:
        self._entries: list[Any] = []
        self._numbers: dict[int, int] = {}  # id of an entry -> its number
        self._rows: dict[int, range | tuple[int, ...]] = {}  # id of a row's sequence of entries -> their numbers

    def add(self, entries: Sequence[Any]) -> tuple[list[Any], range | tuple[int, ...]]:
        """Returns those of ``entries`` that are not in the file yet, and the numbers of all ``entries``."""
        numbers = self._rows.get(id(entries))
        if numbers is not None:
            return [], numbers
        count = len(self._entries)
        if not self._as_range(entries):  # some may be new
            for entry in entries:
                if id(entry) not in self._numbers:
                    self._numbers[id(entry)] = len(self._entries)
                    self._entries.append(entry)
        numbers = self._as_range(entries) or tuple([self._numbers[id(entry)] for entry in entries])
        self._rows[id(entries)] = numbers
        return self._entries[count:], numbers

    def _as_range(self, entries: Sequence[Any]) -> range | None:
        """Returns the numbers of ``entries`` as a range, or None unless they all have numbers that are consecutive."""
        start = self._numbers.get(id(entries[0])) if entries else None
        if start is None:
            return None
        numbers = range(start, start + len(entries))
        numbered = self._entries[start : numbers.stop]
        return numbers if len(numbered) == len(entries) and all(map(is_, entries, numbered)) else None
