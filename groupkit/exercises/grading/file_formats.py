"""Extracts the code from a submitted file, which is a Python file or a notebook, possibly saved as a text file."""

from __future__ import annotations

import ast
import codecs
import io
import json
import re
import tokenize
from pathlib import Path
from typing import Any, Final, NamedTuple

from groupkit.internal.bases import GroupkitError


class Unreadable(ValueError, GroupkitError):
    """A file cannot be read as code, so it cannot be graded. The message explains why."""


class Block(NamedTuple):
    """The code of one notebook cell, or of a whole Python file.

    ``name`` identifies the block in error messages. If the cell writes a Python file with ``%%writefile``, ``writes``
    holds the magic's arguments. ``magics`` holds the line number and original text of each IPython magic that was
    replaced in ``text``. ``left_out`` is the body of a cell magic that the grader does not run.
    """

    name: str
    text: str
    writes: str = ""
    magics: tuple[tuple[int, str], ...] = ()
    left_out: str = ""


ADVICE: Final = "hand in the notebook (.ipynb) or a Python file (.py)"
# ``classroom/archives.py`` writes one of these markers instead of the content of a file that it cannot unpack or copy.
NOT_UNPACKED: Final = b"\0not unpacked"
NOT_READ: Final = b"\0not read"
TOO_LARGE: Final = b"\0too large"
NOT_CODE: Final = {  # the first bytes of a file -> a description for the error message
    NOT_READ: "locked or unreadable",
    TOO_LARGE: "too large (the limit is 20 MB, or 200 MB for notebooks and archives)",
    NOT_UNPACKED: "damaged in its archive, or needs a password",
    b"PK\x03\x04": "a zip archive or an office document",
    b"PK\x05\x06": "an empty zip archive",
    b"%PDF": "a PDF",
    b"{\\rtf": "a rich text (RTF) document",
    b"\xd0\xcf\x11\xe0": "a Word document",
    b"Rar!": "a RAR archive",
    b"7z\xbc\xaf": "a 7z archive",
    b"\x1f\x8b": "a gzip archive",
    b"\x89PNG": "an image",
    b"\xff\xd8\xff": "an image",
}
BYTE_ORDER_MARKS: Final = {  # the first match is used
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}


def read(path: str | Path, shown: str = "") -> list[Block]:
    """Returns the code in a file, or raises ``Unreadable``. Error messages refer to the file as ``shown``."""
    path, shown = Path(path), shown or str(path)
    if path.is_dir():
        raise Unreadable(f"{shown} is a folder: pass a file, or use the 'class' command to grade the whole folder")
    data = path.read_bytes()
    kind = next((kind for begin, kind in NOT_CODE.items() if data.startswith(begin)), "")
    if kind:
        raise Unreadable(f"{shown} is {kind}: {ADVICE}")
    text = decoded(data)
    if re.search(r"[\x00-\x08\x0e-\x1f]", text):
        raise Unreadable(f"{shown} contains control characters, so it is not a text file: {ADVICE}")
    if re.match(r"\s*<(!doctype|html|p|div)\b", text, re.IGNORECASE):
        raise Unreadable(f"{shown} is a web page: {ADVICE}")
    cells = _code_cells(text, path, shown)
    blocks = [Block(path.name, text)] if cells is None else cells
    if not any(block.text.strip() for block in blocks):
        raise Unreadable(f"{shown} {'is empty' if cells is None else 'has no code cells, or only empty ones'}")
    return [as_code(block.name, block.text) for block in blocks]


def decoded(data: bytes) -> str:
    """Decodes a file using the encoding that it declares, or otherwise as UTF-8, UTF-16 or Windows-1252."""
    encoding = next((name for mark, name in BYTE_ORDER_MARKS.items() if data.startswith(mark)), "")
    if not encoding and b"\0" in data[:200]:  # code starts with ASCII, so in UTF-16 every other byte is zero
        encoding = "utf-16-le" if data[1:2] == b"\0" else "utf-16-be"
    if not encoding:
        try:
            encoding, _ = tokenize.detect_encoding(io.BytesIO(data).readline)
            data.decode(encoding)
        except (SyntaxError, UnicodeDecodeError):
            encoding = "cp1252"
    text = data.decode(encoding, errors="replace")
    text = text.replace("\r\n", "\n").replace("\r", "\n").rstrip("\x1a")  # Ctrl-Z is the DOS end-of-file marker
    # Code copied from a web page may contain zero-width and no-break spaces, which are syntax errors in Python.
    return re.sub("[\u200b\ufeff]", "", text.replace("\u00a0", " "))


def _code_cells(text: str, path: Path, shown: str) -> list[Block] | None:
    """Returns the code cells of a notebook, or None if the text is not a notebook."""
    if path.suffix != ".ipynb" and not re.match(r'\s*\{\s*"', text):
        return None
    try:
        notebook: Any = json.loads(text)
        # Version 3 of the notebook format stores the cells under "worksheets", and their code under "input".
        cells = notebook["cells"] if "cells" in notebook else notebook["worksheets"][0]["cells"]
        return [
            Block(f"{path.name}, cell {number}", _joined(cell.get("source", cell.get("input", ""))))
            for number, cell in enumerate(cells, 1)
            if cell.get("cell_type") == "code"
        ]
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        if path.suffix != ".ipynb":
            return None
        if text.strip() and not text.lstrip().startswith("{"):  # a Python file with the wrong extension
            return None
        raise Unreadable(f"{shown} is {'not a valid notebook' if text.strip() else 'empty'}: save it again") from None


def _joined(source: str | list[str]) -> str:
    return source if isinstance(source, str) else "".join(source)


# -- IPython syntax

RUNNING_MAGICS: Final = ("time", "timeit", "capture", "prun")  # cell magics that run the cell as Python
# Cell magics that define no Python names.
OTHER_LANGUAGES: Final = ("script", "bash", "sh", "html", "markdown", "latex", "writefile", "file")
# These patterns also run on large data files. To take linear time, they stay within one line and do not backtrack.
MAGICS: Final = (
    (re.compile(r"^((?:[\w., \t]|\[[^\]\n]*+\])++=[ \t]*+)[%!].*$", re.MULTILINE), r"\1None"),  # files = !ls
    (re.compile(r"^([ \t]*+)([%!?].*|[\w.]++\?{1,2}[ \t]*+)$", re.MULTILINE), r"\1pass"),  # %matplotlib inline, len?
)


def as_code(name: str, text: str) -> Block:
    """Converts a notebook cell to a block of plain Python."""
    magic = re.match(r"\s*%%(?:writefile|file)[ \t]+(?P<arguments>.+)", text)
    if magic and re.search(r"\.py\b", magic["arguments"]):
        return Block(name, text[magic.end() :], magic["arguments"])
    if re.fullmatch(r"(?:run|time) .++\s*+", text) and not parses(text):  # in a one-line cell, the % is optional
        text = f"%{text}"
    code = without_magics(text)
    if code == text:
        return Block(name, code)
    if not code and (magic := re.match(r"\s*%%(?P<name>\w+).*", text)):
        return Block(name, "", left_out="" if magic["name"] in OTHER_LANGUAGES else text[magic.end() :])
    lines = enumerate(zip(text.split("\n"), code.split("\n")), 1)
    return Block(name, code, magics=tuple([(number, old) for number, (old, new) in lines if old != new]))


def without_magics(text: str) -> str:
    """Returns the code with IPython magics removed. Line numbers are preserved."""
    if not re.search("[%!?]", text) or parses(text):  # avoid parsing large data files, which needs a lot of memory
        return text
    if cell_magic := re.match(r"\s*%%(?P<name>\w+).*", text):
        if cell_magic["name"] not in RUNNING_MAGICS:
            return ""
        text = "\n" * cell_magic.group().count("\n") + text[cell_magic.end() :]
    old_lines = text.split("\n")
    for pattern, replacement in MAGICS:
        text = pattern.sub(replacement, text)
    # A line such as "!= other" or "% 2" may continue an expression, but "% matplotlib inline" is a magic. So keep such
    # lines only if the code then parses.
    lines = [old if old.lstrip().startswith(("!=", "% ")) else new for old, new in zip(old_lines, text.split("\n"))]
    with_operators = "\n".join(lines)
    return with_operators if with_operators != text and parses(with_operators) else text


def parses(text: str) -> bool:
    """Whether the text is valid Python, allowing top-level ``await``."""
    try:
        compile(text, "", "exec", ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return False
    return True
