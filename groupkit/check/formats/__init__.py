"""`read_history`: histories that others recorded, as Jepsen, Porcupine, spreadsheets and pandas have them.

This module recognises the format. `events.py` reads those with one event for a call and one for its return, `table.py`
those with one row for both.
"""

from __future__ import annotations

import os
import re
import warnings
from pathlib import Path
from typing import Any, Final

from groupkit.check.doubts import HistoryWarning, coarse_times
from groupkit.check.formats import edn, events, json_events, log, table
from groupkit.check.formats.reading import Reading
from groupkit.check.formats.text import MAX_BYTES, text_of
from groupkit.check.models import Operation, short_repr
from groupkit.check.work import MAX_MEMORY, Work

BLANKS: Final = r"(?:[\s,]++|;.*+)*+"
JSON: Final = re.compile(r'[\s\[]*+\{\s*+"[^"]*+"\s*+:')
MAPS: Final = re.compile(rf"(?:{BLANKS}[\[(])*+{BLANKS}(?:#[\w./:-]++\s*+)?\{{")
EDN: Final = re.compile(rf"{BLANKS}(?:[\[(]|#\S)")


def read_history(
    path: str | os.PathLike[str] | Any,
    *,
    raw_results: bool = False,
    max_bytes: int = MAX_BYTES,
    max_memory: float = MAX_MEMORY,
) -> list[Operation]:
    """The operations in a file or DataFrame, for `linearizable`. Takes Jepsen's history (EDN, JSON or text) and CSV.

    Operations become the inputs of the ready-made models, such as `("write", 3)` or `("put", "x", 3)`. Registers with
    keys (`jepsen.independent`) become a key-value store. What failed is left out, since it did not happen. What has no
    result, or an unknown one (`:info`, `timeout`), may have happened.

    A table has the columns client, call, start, end and result, such as `ann,put x 3,0.5,0.7,ok`. Times are numbers,
    dates or times of day. `end` is empty if the call never returned. With `raw_results=True` every result in a table
    is a value for your own model, also `fail` and `timeout`.

    Raises `ValueError` with the place of what is not understood, and for a file of more than `max_bytes`;
    `MemoryError` if the reading needs more than `max_memory` bytes.
    """
    operations = read(path, raw_results=raw_results, max_bytes=max_bytes, max_memory=max_memory).operations
    if text := coarse_times(operations):
        warnings.warn(text, HistoryWarning, stacklevel=2)
    return operations


def read(
    source: Any, *, raw_results: bool = False, max_bytes: int = MAX_BYTES, max_memory: float = MAX_MEMORY
) -> Reading:
    """As `read_history`, with the format and the calls that failed."""
    if isinstance(max_bytes, bool) or not isinstance(max_bytes, int) or max_bytes < 1:
        raise ValueError(f"max_bytes is a whole number from 1, not {short_repr(max_bytes)}")
    if not isinstance(raw_results, bool):
        raise TypeError(f"raw_results is True or False, not {short_repr(raw_results)}")
    work = Work(max_memory)
    if is_frame(source):
        name, text = "the DataFrame", None
    elif isinstance(source, str | os.PathLike):
        name, text = Path(source).name, text_of(Path(source), max_bytes)
    else:
        raise TypeError(f"read_history takes the path of a file or a DataFrame, not {short_repr(source)}")
    try:
        found = table.from_frame(source, raw_results, work) if text is None else _from_text(text, raw_results, work)
    except ValueError as error:
        raise ValueError(f"{name}, {error}") from None
    if not found.operations:
        raise ValueError(f"{name} has no operations{' to check: every call failed' if found.failed else ''}")
    return found


def is_frame(value: object) -> bool:
    """Whether this is a DataFrame. It does not import pandas."""
    return hasattr(value, "columns") and hasattr(value, "itertuples")


def _from_text(text: str, raw_results: bool, work: Work) -> Reading:
    if JSON.match(text):
        return events.paired("JSON", json_events.items(text), work)
    if not MAPS.match(text):
        if header := table.find_header(text):
            return table.from_csv(text, *header, raw_results, work)
        if log.has_events(text):
            return events.paired("Jepsen's log", log.items(text), work)
        if not EDN.match(text):
            first = text[:200].partition("\n")[0]
            raise ValueError(
                f"line 1 is {short_repr(first)}: this is neither Jepsen's history (EDN, JSON or text) nor a CSV file "
                f"with the columns {', '.join(table.COLUMNS)}"
            )
    return events.paired("EDN", edn.items(text), work)
