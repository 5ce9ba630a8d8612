"""`read_history`: reads histories from the files of Jepsen and Porcupine, from CSV files and from DataFrames.

Start here: this module recognises the format. A format has either two events for an operation, or one row.

- Events: `edn.py`, `json_events.py` and `jepsen_log.py` parse the text; `events.py` pairs calls with returns.
- Rows: `table.py` reads the table; `cells.py` interprets its calls and results; `thousands.py` refuses a 1,200
  that has two readings.
- Shared: `text.py` reads the file, `times.py` parses times, and `reading.py` has the result and the known calls.
"""

from __future__ import annotations

import os
import re
import warnings
from pathlib import Path
from typing import Any, Final

from groupkit.check.doubts import HistoryWarning, coarse_times
from groupkit.check.formats import edn, events, jepsen_log, json_events, table
from groupkit.check.formats.reading import ParsedHistory
from groupkit.check.formats.text import MAX_BYTES, read_text
from groupkit.check.models import Operation
from groupkit.check.monitor import MAX_MEMORY, WorkMonitor
from groupkit.history.short_text import short_repr
from groupkit.internal.interruptible import interruptible

EDN_WHITESPACE: Final = r"(?:[\s,]++|;.*+)*+"  # of EDN, with commas and comments
# How a text begins: with an object of JSON; with a map of EDN, perhaps in a list; with any list or tag of EDN.
JSON_START: Final = re.compile(r'[\s\[]*+\{\s*+"[^"]*+"\s*+:')
EDN_MAP_START: Final = re.compile(rf"(?:{EDN_WHITESPACE}[\[(])*+{EDN_WHITESPACE}(?:#[\w./:-]++\s*+)?\{{")
EDN_START: Final = re.compile(rf"{EDN_WHITESPACE}(?:[\[(]|#\S)")


@interruptible()
def read_history(
    path: str | os.PathLike[str] | Any,
    *,
    raw_results: bool = False,
    max_bytes: int = MAX_BYTES,
    max_memory: float = MAX_MEMORY,
) -> list[Operation]:
    """Reads the operations in a file or DataFrame, for `linearizable`.

    Operations become the inputs of the ready-made models, such as `("write", 3)` or `("put", "x", 3)`. Registers with
    keys (`jepsen.independent`) become a key-value store. What failed is left out, since it did not happen. What has no
    result, or an unknown one (`:info`, `timeout`), may have happened.

    Parameters
    ----------
    path : str, path or DataFrame
        Jepsen's history (EDN, JSON or text), or a table (CSV or DataFrame). A table has the columns client, call,
        start, end and result, such as `ann,put x 3,0.5,0.7,ok`. Times are numbers, dates or times of day. `end` is
        empty if the call never returned.
    raw_results : bool, default False
        If True, every result in a table is a value for your own model, also `fail` and `timeout`.
    max_bytes : int, default 250_000_000
        The size of the largest file to read.
    max_memory : float, default 1e9
        The most bytes of memory that the reading may need.

    Returns
    -------
    list of Operation

    Raises
    ------
    ValueError
        With the place of what is not understood, and for a file of more than `max_bytes`.
    MemoryError
        If the reading needs more than `max_memory` bytes.

    Notes
    -----
    **Tables.** Columns are separated by commas, semicolons, tabs or `|`. Save a spreadsheet as "CSV UTF-8". The header
    must stand in the first 100,000 characters. Capitals do not matter in the names of ready-made calls, or in these
    results:

    - `ok`, `done`, `success`, `true`, nothing, or the value written: the write happened.
    - `fail`, `failed`, `rejected`, `refused`, `aborted`, and of a write also `false`: the call did not happen.
    - `timeout`, `timed out`, `unknown`, `info`, `?`, or an empty `end`: the call may have happened.
    - `true` or `false`, of a `cas`: whether it swapped.
    - `null`, `nil`, `None` or nothing, of a read: there was no value.

    If a client has written the text `failed` to x, then a `get x` with the result `failed` has read that text. Your own
    model gets `fail` as an ordinary result, since a refused `lock` can be wrong, too.

    Spaces separate the words of a call. Quotes keep a word as it is written: `put 'x,' '1.10'`. Spaces around a cell
    are dropped, also in a DataFrame, so write a result that has them as `'hi '`. If any call writes the empty text to
    x, an empty result of `get x` is that text; write `nil` for no value then.

    Write numbers without separators of thousands. A table is refused if its `1,200` may be 1200 as well as 1.2. Another
    number, such as `0,5`, can decide that. In a DataFrame, and with commas between the columns, `1.200` is 1.2.

    Times are numbers (`0.5` or `0,5`), dates (`2026-01-31 12:00:01.5`, UTC if they have no zone) or times of day
    (`12:00:01.5`), of one kind in a file. A call that starts exactly when another ends is concurrent with it, even if
    one client made both.

    **Jepsen's events** are ordered by `:time`, so you can join the logs of several clients that have one clock. Whole
    numbers are nanoseconds. Without times, the order of the file counts.

    Suppose that one client's call ends at the very time at which another client's begins. If the whole file is sorted
    by time, the order of their lines decides which came first. If it is not, as after you have joined several logs, the
    two calls count as concurrent.

    A process is a number or a name. Events of the process `nemesis`, which causes Jepsen's faults, are left out. For
    your own model, `:invoke :dequeue nil` and `:ok :dequeue 7` become the input `("dequeue", None)` and the output `7`.

    EDN's keywords, symbols and characters become text, sets become sorted lists, and tags are dropped. So `:a` equals
    `"a"`. The ready-made models take `1` and `1.0` as equal.
    """
    operations = read(path, raw_results=raw_results, max_bytes=max_bytes, max_memory=max_memory).operations
    if text := coarse_times(operations):
        warnings.warn(text, HistoryWarning, stacklevel=3)
    return operations


def read(
    source: Any, *, raw_results: bool = False, max_bytes: int = MAX_BYTES, max_memory: float = MAX_MEMORY
) -> ParsedHistory:
    """Reads a history as `read_history` does. The result also has its format and the calls that failed."""
    if isinstance(max_bytes, bool) or not isinstance(max_bytes, int) or max_bytes < 1:
        raise ValueError(f"max_bytes is a whole number from 1, not {short_repr(max_bytes)}")
    if not isinstance(raw_results, bool):
        raise TypeError(f"raw_results is True or False, not {short_repr(raw_results)}")
    monitor = WorkMonitor(max_memory)
    if is_frame(source):
        name, text = "the DataFrame", None
    elif isinstance(source, str | os.PathLike):
        name, text = Path(source).name, read_text(Path(source), max_bytes)
    else:
        raise TypeError(f"read_history takes the path of a file or a DataFrame, not {short_repr(source)}")
    try:
        if text is None:
            history = table.from_frame(source, raw_results, monitor)
        else:
            history = _from_text(text, raw_results, monitor)
    except ValueError as error:
        raise ValueError(f"{name}, {error}") from None
    if not history.operations:
        raise ValueError(f"{name} has no operations{' to check: every call failed' if history.failed else ''}")
    return history


def is_frame(value: object) -> bool:
    """Whether the value is a DataFrame. Does not import pandas."""
    return hasattr(value, "columns") and hasattr(value, "itertuples")


def _from_text(text: str, raw_results: bool, monitor: WorkMonitor) -> ParsedHistory:
    """Recognises the format of a file's text, and reads it."""
    if JSON_START.match(text):
        return events.pair_events("JSON", json_events.items(text), monitor)
    if not EDN_MAP_START.match(text):
        if header := table.find_header(text):
            return table.from_csv(text, *header, raw_results, monitor)
        if jepsen_log.has_events(text):
            return events.pair_events("Jepsen's log", jepsen_log.items(text), monitor)
        if not EDN_START.match(text):
            first = text[:200].partition("\n")[0]
            raise ValueError(
                f"line 1 is {short_repr(first)}: this is neither Jepsen's history (EDN, JSON or text) nor a CSV file "
                f"with the columns {', '.join(table.COLUMNS)}"
            )
    return events.pair_events("EDN", edn.items(text), monitor)
