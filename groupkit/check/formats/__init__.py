"""`read_history`: histories that others recorded, as Jepsen, Porcupine and spreadsheets have them.

- Jepsen's `history.edn`: a map for each event, `{:process 0, :type :invoke, :f :write, :value 3}`. The same as JSON, as
  one list or line by line. Porcupine's key-value files also have `:key`.
- Jepsen's `history.txt` and log: `0 :invoke :write 3`.
- CSV with the columns client, call, start, end and result.
"""

from __future__ import annotations

import ast
import csv
import json
import os
import re
from collections.abc import Iterable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from groupkit.check.models import Operation, short_repr

COLUMNS: Final = ("client", "call", "start", "end", "result")
STEP: Final = 1e-9  # seconds between two events, so that they keep their order in the file
READS: Final = ("read", "get", "value")
KEYED: Final = {"read": "get", "write": "put"}  # a register for each key is a key-value store
Event = dict[str, Any]


def read_history(path: str | os.PathLike[str]) -> list[Operation]:
    """The operations in a file, for `linearizable`. Takes Jepsen's history (EDN, JSON or text) and CSV.

    Operations become the inputs of the ready-made models, such as `("write", 3)` or `("put", "x", 3)`. Registers with
    keys (`jepsen.independent`) become a key-value store. What failed is left out, since it did not happen. What has no
    result, or an unknown one (`:info`), may have happened.

    A CSV file has the columns client, call, start, end and result, such as `ann,put x 3,0.5,0.7,ok`. Times are numbers
    or dates. `end` is empty if the call never returned.
    """
    text = _text(Path(path))
    try:
        found = list(_read(text))
    except ValueError as error:
        raise ValueError(f"{os.path.basename(path)}, {error}") from None
    if not found:
        raise ValueError(f"{os.path.basename(path)} has no operations")
    return found


def _text(path: Path) -> str:
    data = path.read_bytes()
    encoding = "utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError:
        raise ValueError(f"{path.name} is neither UTF-8 nor UTF-16: save it as UTF-8") from None
    if "\0" in text:
        raise ValueError(f"{path.name} is no text file, or UTF-16 without a mark: save it as UTF-8")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _read(text: str) -> Iterable[Operation]:
    lines = text.split("\n")
    header = next((place for place, line in enumerate(lines) if _delimiter(line)), None)
    if header is not None:
        return _from_table(lines, header)
    if any(LOG.search(line) for line in lines):
        return _from_events(_logged(lines))
    if text.lstrip()[:1] in ("{", "["):
        return _from_events(_written(text))
    raise ValueError(
        f"line 1 is {short_repr(lines[0])}: this is neither Jepsen's history (EDN, JSON or text) nor a CSV file with "
        f"the columns {', '.join(COLUMNS)}"
    )


# -- Jepsen --------------------------------------------------------------------------------------------------------

KINDS: Final = ("invoke", "ok", "fail", "info")
LOG: Final = re.compile(r"(\S+)\s+:(invoke|ok|fail|info)\s+:(\S+)(?:\s+(.*))?$")


def _logged(lines: Iterable[str]) -> Iterator[Event]:
    """Lines such as `INFO  jepsen.util - 0 :invoke :write 3`."""
    for number, line in enumerate(lines, 1):
        found = LOG.search(line)
        if found:
            process, kind, call, value = found.groups()
            yield {"process": _word(process), "type": kind, "f": call, "value": _first(value or "nil", number)}


def _written(text: str) -> Iterator[Event]:
    """Maps, one after another or in one vector, as JSON or EDN."""
    forms = _json(text) if re.search(r'"(type|process)"\s*:', text) else _edn(text)
    for form in forms:
        yield from form if isinstance(form, list) else [form]


def _from_events(events: Iterable[Event]) -> list[Operation]:
    known = [_checked(event, number) for number, event in enumerate(events, 1)]
    keyed = any(one["f"] == "read" and one["type"] == "invoke" and _is_pair(one.get("value")) for one in known)
    timed = all(isinstance(one.get("time"), int) for one in known)
    calls: dict[Any, tuple[float, Event]] = {}
    found: list[Operation] = []
    now = -STEP
    for place, event in enumerate(known):
        now = max(event["time"] * 1e-9 if timed else place, now + STEP)
        process, kind = event["process"], event["type"]
        if not isinstance(process, int):  # the nemesis
            continue
        if kind == "invoke":
            if process in calls:  # it never returned
                found.append(_operation(process, *calls[process], None, {}, keyed))
            calls[process] = now, event
        elif process not in calls:
            raise ValueError(f"event {place + 1}: process {process} returns {event['f']!r}, and has not called it")
        else:
            call = calls.pop(process)
            if kind != "fail":
                found.append(_operation(process, *call, now if kind == "ok" else None, event, keyed))
    found += [_operation(process, *call, None, {}, keyed) for process, call in calls.items()]
    return sorted(found, key=lambda one: one.call)


def _checked(event: Any, number: int) -> Event:
    if not isinstance(event, dict) or not {"process", "type", "f"} <= event.keys():
        raise ValueError(f"event {number} is {short_repr(event)}: it needs :process, :type, :f and :value")
    kind = str(event["type"]).strip(": ").lower()
    if kind not in KINDS:
        raise ValueError(f"event {number} has the :type {event['type']!r}, which is none of {', '.join(KINDS)}")
    return {**event, "type": kind, "f": str(event["f"]).strip(": ")}


def _operation(process: int, call: float, asked: Event, ret: float | None, answer: Event, keyed: bool) -> Operation:
    value: Any
    name, value, result = asked["f"], asked.get("value"), answer.get("value")
    arguments = [asked["key"]] if "key" in asked else []
    if keyed and _is_pair(value):
        name = KEYED.get(name, name)
        key, value = value
        arguments, result = [key], (result or (None, None))[1]
    if name == "cas" and isinstance(value, list):
        arguments += value
    elif name not in READS:
        arguments.append(value)
    # The value of other operations is what was asked for.
    output = result if name in READS else True if name == "cas" else None
    return Operation(process, call, ret, (name, *arguments), output if ret is not None else None)


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2


def _json(text: str) -> Iterator[Any]:
    """The values of a text, one after another."""
    decoder, place = json.JSONDecoder(), 0
    while found := re.compile(r"[\s,]*(?=\S)").match(text, place):
        try:
            value, place = decoder.raw_decode(text, found.end())
        except json.JSONDecodeError as error:
            raise ValueError(f"line {error.lineno}: {error.msg}; is the file complete?") from None
        yield value


# -- EDN, the format of Clojure ------------------------------------------------------------------------------------

TOKEN: Final = re.compile(
    r"""
    [\s,]+ | ;.*                               # blanks and comments
    | (?P<text> "(?:[^"\\]|\\.)*")
    | (?P<open> \#?\{ | \[ | \( )
    | (?P<close> [}\])] )
    | (?P<tag> \#[\w./-]+ )                     # such as #jepsen.history.Op{...}
    | (?P<word> [^\s,;"()\[\]{}]+ )
    """,
    re.VERBOSE,
)
WORDS: Final = {"nil": None, "null": None, "true": True, "false": False}


def _edn(text: str) -> Iterator[Any]:
    """The values of a text, one after another. Keywords are text, and lists and sets are lists."""
    open_ones: list[tuple[int, str, list[Any]]] = []
    place, number = 0, 1
    while place < len(text):
        token = TOKEN.match(text, place)
        if token is None:
            raise ValueError(f"line {number}: {short_repr(text[place : place + 20])} cannot be read")
        place, begun, number = token.end(), number, number + token[0].count("\n")
        if token.lastgroup in (None, "tag"):
            continue
        if token.lastgroup == "open":
            open_ones.append((begun, token[0], []))
            continue
        if token.lastgroup == "close":
            if not open_ones:
                raise ValueError(f"line {number}: {token[0]} closes nothing")
            begun, bracket, inside = open_ones.pop()
            value: Any = dict(zip(inside[::2], inside[1::2])) if bracket == "{" else inside
        else:
            value = json.loads(token[0], strict=False) if token.lastgroup == "text" else _word(token[0])
        if open_ones:
            open_ones[-1][2].append(value)
        else:
            yield value
    if open_ones:
        raise ValueError(f"line {open_ones[0][0]}: {open_ones[0][1]} is never closed; is the file complete?")


def _first(text: str, number: int) -> Any:
    try:
        return next(_edn(text), None)
    except ValueError as error:
        raise ValueError(f"line {number}: {str(error).partition(': ')[2]}") from None


def _word(text: str) -> Any:
    if text in WORDS:
        return WORDS[text]
    for number in (int, float):
        try:
            return number(text)
        except ValueError:
            continue
    return text.removeprefix(":")


# -- CSV -----------------------------------------------------------------------------------------------------------


def _delimiter(line: str) -> str:
    """What separates the columns, if this is the header."""
    for delimiter in ",;\t|":
        names = {name.strip().strip('"').lower() for name in line.split(delimiter)}
        if names.issuperset(COLUMNS):
            return delimiter
    return ""


def _from_table(lines: list[str], header: int) -> Iterator[Operation]:
    rows = csv.reader(lines[header:], delimiter=_delimiter(lines[header]), skipinitialspace=True)
    names = [name.strip().lower() for name in next(rows)]
    for row in rows:
        number = header + rows.line_num
        cells = dict(zip(names, [cell.strip() for cell in row]))
        if not any(cells.values()):
            continue
        if len(row) < len(names):
            raise ValueError(f"line {number} has {len(row)} columns, and the header has {len(names)}")
        try:
            call, ret = (_time(cells[name], name) for name in ("start", "end"))
            if call is None or not cells["call"]:
                raise ValueError(f"{'start' if call is None else 'call'} is empty")
            yield Operation(cells["client"], call, ret, _call(cells["call"]), _cell(cells["result"]))
        except ValueError as error:
            raise ValueError(f"line {number}: {error}") from None


def _time(text: str, name: str) -> float | None:
    if not text:
        return None
    try:
        return float(text)
    except ValueError:
        pass
    try:
        return datetime.fromisoformat(text).timestamp()
    except ValueError:
        raise ValueError(
            f"{name} is {text!r}: write a number such as 1.5, or a date such as 2026-01-31 12:00:00"
        ) from None


def _call(text: str) -> tuple[Any, ...]:
    """`put x 3` or `("put", "x", 3)`."""
    if text[:1] in ("(", "["):
        return tuple(_cell(text))
    return tuple([_cell(word) for word in re.findall(r'"[^"]*"|\S+', text)])


def _cell(text: str) -> Any:
    """A number, text in quotes, a list, or the text itself. Empty cells are None."""
    if text in ("", "None", *WORDS):
        return WORDS.get(text)
    try:
        return ast.literal_eval(text)
    except (SyntaxError, ValueError):
        return text
