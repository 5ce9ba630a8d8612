"""Lays out printed reports: wrapped paragraphs, aligned tables and labelled lines.

Each function except ``join_sections`` returns a list of lines. Wrapping can separate a password from the name that
identifies it, so mask any secrets before you pass text to these functions.
"""

from __future__ import annotations

import textwrap
from collections.abc import Collection, Iterable, Sequence

REPORT_WIDTH = 80
COLUMN_GAP = "  "
#: A longer cell overflows its column, so that one large value does not widen every row of a table.
MAX_COLUMN_WIDTH = 40
#: The last column of a table is wrapped only if it has this much space.
MIN_WRAP_WIDTH = 24


def paragraph(text: str, indent: str = "", hanging: str | None = None) -> list[str]:
    """Wrap ``text`` at spaces, keeping its own line breaks. A long word, such as a path, is never split.

    The first line begins with ``indent``, and the others with ``hanging``, which defaults to ``indent``.
    """
    hanging = indent if hanging is None else hanging
    lines: list[str] = []
    for line in text.splitlines():
        prefix = hanging if lines else indent
        wrapped = textwrap.wrap(
            line,
            REPORT_WIDTH,
            initial_indent=prefix,
            subsequent_indent=hanging,
            break_long_words=False,
            break_on_hyphens=False,
        )
        lines += wrapped or [prefix.rstrip()]
    return lines


def table(
    rows: Iterable[Sequence[str]], *, right: Collection[int] = (), indent: str = "  ", wrap: bool = True
) -> list[str]:
    """Align ``rows``, which must have equal lengths, in columns. A header or a marker is an ordinary row or cell.

    The columns whose indexes are in ``right`` are right-aligned, and a column that is empty in every row is omitted.
    Unless ``wrap`` is false, a long cell in the last column continues on the following lines.
    """
    rows = list(rows)
    columns = zip(*rows, strict=True)
    widths = {index: _column_width(column) for index, column in enumerate(columns) if any(column)}
    if not widths:
        return []
    lines = []
    for row in rows:
        cells = []
        for index, width in widths.items():
            align = str.rjust if index in right else str.ljust
            cells.append(align(row[index], width))
        *leading, last = cells
        prefix = indent + "".join(cell + COLUMN_GAP for cell in leading)
        if wrap and last.strip() and len(prefix) + MIN_WRAP_WIDTH <= REPORT_WIDTH:
            lines += paragraph(last.rstrip(), prefix, " " * len(prefix))
        else:
            lines.append((prefix + last).rstrip())
    return lines


def _column_width(cells: Iterable[str]) -> int:
    return max((len(cell) for cell in cells if len(cell) <= MAX_COLUMN_WIDTH), default=0)


def labelled(pairs: Iterable[tuple[str, str]], indent: str = "  ") -> list[str]:
    """Align ``(label, text)`` pairs in two columns, and wrap the texts. A pair whose text is empty is omitted."""
    return table([(label, text) for label, text in pairs if text], indent=indent)


def join_sections(*sections: Sequence[str]) -> str:
    """Join lists of lines into a report, with a blank line between those that are not empty."""
    return "\n\n".join("\n".join(section) for section in sections if section)
