"""``SheetTable``: the cells of the table in one sheet, with its merged cells filled in and its formulas resolved."""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from openpyxl.cell.read_only import EMPTY_CELL
from openpyxl.worksheet.cell_range import CellRange

from groupkit.check.formats.xlsx import Cell, Workbook, column_location

# XML cannot hold most control characters, so a workbook stores a carriage return as ``_x000D_``. openpyxl keeps that.
ESCAPED_CONTROL: Final = re.compile(r"_x(00[01][0-9A-F])_")


def text_of_cell(cell: Cell) -> str:
    """Returns the stored value as text, regardless of how the cell is formatted."""
    value = cell.value
    if value is None:
        return ""
    if type(value) is str:
        return ESCAPED_CONTROL.sub(lambda match: chr(int(match[1], 16)), value).strip()
    return str(value).removesuffix(".0")


def is_number(cell: Cell) -> bool:
    """Whether a cell stores a number, which may be formatted as a date or a time."""
    return type(cell.value) in (int, float)


def _has_content(cell: Cell) -> bool:
    """Whether a cell has a value. That includes the empty text that a formula has returned, which has its own type."""
    return cell.value is not None or cell.data_type != "n"


class SheetTable:
    """The rows below a header that have content in one of the ``columns``, which maps their names to their numbers.

    ``rows`` holds the cells of these columns, by the number of the row and the name of the column.
    """

    def __init__(self, book: Workbook, title: str, header_row: int, columns: Mapping[str, int]) -> None:
        self.title, self.columns = title, columns
        self._column_locations = {name: column_location(title, column) for name, column in columns.items()}
        self.rows = dict(self._read(book, header_row, with_formulas=True))
        self._replace_formulas(book, header_row)
        self.rows = {number: row for number, row in self.rows.items() if any(map(text_of_cell, row.values()))}
        numbers = list(self.rows)
        for merged in book.merged_ranges(title):
            self._fill(merged, numbers[bisect_left(numbers, merged.min_row) : bisect_right(numbers, merged.max_row)])

    def location(self, row: int, name: str) -> str:
        """Returns the location of the cell in the column ``name``."""
        return f"{self._column_locations[name]}{row}"

    def column(self, name: str) -> Iterator[tuple[int, Cell]]:
        """Yields the number of each row, and its cell in this column."""
        return ((number, row[name]) for number, row in self.rows.items())

    def select(self, cells: Sequence[Cell]) -> dict[str, Cell]:
        """Returns those cells of a whole row that are in the table's columns."""
        width = len(cells)
        return {name: cells[column - 1] if column <= width else EMPTY_CELL for name, column in self.columns.items()}

    def _read(self, book: Workbook, header_row: int, *, with_formulas: bool) -> Iterator[tuple[int, dict[str, Cell]]]:
        for number, cells in book.rows(self.title, with_formulas=with_formulas):
            row = self.select(cells)
            if number > header_row and any(map(_has_content, row.values())):
                yield number, row

    def _replace_formulas(self, book: Workbook, header_row: int) -> None:
        """Replaces each formula with its stored result. openpyxl reads only one of the two at a time."""
        formulas = [(number, name) for number, row in self.rows.items() for name in row if row[name].data_type == "f"]
        if not formulas:
            return
        results = dict(self._read(book, header_row, with_formulas=False))
        has_placeholders = book.needs_calculation()  # XlsxWriter then stores 0 for a result that it does not know.
        for number, name in formulas:
            result = results[number][name] if number in results else EMPTY_CELL
            if not _has_content(result) or (has_placeholders and text_of_cell(result) in ("", "0")):
                raise ValueError(
                    f"{self.location(number, name)}: the formula has not been computed: recalculate the workbook in a "
                    "spreadsheet program, and save it"
                )
            self.rows[number][name] = result

    def _fill(self, merged: CellRange, numbers: list[int]) -> None:
        """Copies the first cell of a merged range to the rows with these ``numbers``.

        A row without content of its own is not among them, because it only makes the previous call's row taller.
        """
        names = [name for name, column in self.columns.items() if merged.min_col <= column <= merged.max_col]
        if not names or not numbers:
            return
        name = names[0]
        if len(names) > 1 or self.columns[name] != merged.min_col:
            raise ValueError(f"sheet {self.title!r}, cells {merged}: they are merged across columns: unmerge them")
        first = self.rows[merged.min_row][name] if merged.min_row in self.rows else EMPTY_CELL
        for number in numbers:
            own = self.rows[number][name]
            if own.value is not None and own.value != first.value:
                raise ValueError(f"{self.location(number, name)}: merged cells hide its value: unmerge {merged}")
            self.rows[number][name] = first
