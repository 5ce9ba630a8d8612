"""Opens an .xlsx workbook with openpyxl, and streams the rows of its sheets with the numbers that they store.

``openpyxl.load_workbook`` cannot be used as it is, because it rounds each number that is formatted as a time to
milliseconds. It does so only once it knows the formats, so ``Workbook`` performs the steps of loading in another order:
first the cells, and then the formats. Its read-only mode, which does not store empty cells, omits the merged ranges.
"""

from __future__ import annotations

import io
import warnings
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from functools import partial
from itertools import chain, islice, pairwise
from operator import itemgetter
from typing import Any, Final

from openpyxl.reader.excel import ExcelReader
from openpyxl.styles.stylesheet import apply_stylesheet
from openpyxl.utils import get_column_letter
from openpyxl.worksheet.cell_range import CellRange
from openpyxl.xml.constants import ARC_WORKBOOK, MAX_ROW, SHEET_MAIN_NS
from openpyxl.xml.functions import iterparse

from groupkit.check.formats.text import too_large
from groupkit.check.monitor import WorkMonitor

CHUNK_BYTES: Final = 1 << 20
ROWS_PER_BATCH: Final = 64  # Entering ``_openpyxl_errors`` for each row would be slow.
STRICT_NAMESPACE: Final = b"purl.oclc.org/ooxml/spreadsheetml/main"  # openpyxl finds no cells in such a file.
Cell = Any  # openpyxl's ``ReadOnlyCell``, or its ``EmptyCell``, which has no address


def row_location(title: str, row: int) -> str:
    """Returns the location of a row, for an error message."""
    return f"sheet {title!r}, row {row}"


def column_location(title: str, column: int) -> str:
    """Returns the location of a cell without the number of its row. Columns are numbered from 1."""
    return f"sheet {title!r}, cell {get_column_letter(column)}"


def check_archive(data: bytes, name: str, max_bytes: int) -> None:
    """Raises ``ValueError`` unless the zip archive is an ordinary workbook, and small enough once it is unpacked."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            sizes = {member.filename: member.file_size for member in archive.infolist()}
    except zipfile.BadZipFile:
        raise ValueError(f"{name} is a damaged workbook or zip archive: save it again") from None
    if ARC_WORKBOOK not in sizes:
        raise ValueError(f"{name} is a zip archive or a spreadsheet, but not .xlsx: unpack it, or save it as .xlsx")
    if sum(sizes.values()) > max_bytes:
        raise too_large(f"{name}, once it is unpacked,", max_bytes)
    with _openpyxl_errors(), zipfile.ZipFile(io.BytesIO(data)) as archive, archive.open(ARC_WORKBOOK) as part:
        is_strict = STRICT_NAMESPACE in part.read(CHUNK_BYTES)
    if is_strict:
        raise ValueError(f"{name} is a Strict Open XML spreadsheet: save it as an ordinary Excel Workbook (.xlsx)")


class Workbook:
    """The worksheets of a file. Read the cells first, and then call ``load_formats`` for their ``number_format``."""

    def __init__(self, data: bytes, monitor: WorkMonitor) -> None:
        with _openpyxl_errors():
            self._reader = ExcelReader(_MonitoredFile(data, monitor), read_only=True, keep_links=False)
            self._reader.read_manifest()
            self._reader.read_strings()
            self._with_formulas = self._open(data_only=False)
            self._with_results = self._open(data_only=True)
        self.titles: list[str] = [sheet.title for sheet in self._with_results.worksheets]
        self.epoch: datetime = self._with_results.epoch  # the date that is stored as 0

    def _open(self, *, data_only: bool) -> Any:
        self._reader.data_only = data_only
        self._reader.read_workbook()
        self._reader.read_worksheets()
        for sheet in self._reader.wb.worksheets:
            sheet.reset_dimensions()  # The declared size can be far too large, or too small.
        return self._reader.wb

    def rows(self, title: str, *, with_formulas: bool = False) -> Iterator[tuple[int, tuple[Cell, ...]]]:
        """Yields the number and the cells of each row that is stored. A row ends with its last stored cell."""
        book = self._with_formulas if with_formulas else self._with_results
        numbered_rows = enumerate(book[title].iter_rows(), 1)
        stored_rows = filter(itemgetter(1), islice(numbered_rows, MAX_ROW))
        while True:
            with _openpyxl_errors():
                batch = list(islice(stored_rows, ROWS_PER_BATCH))
            if not batch:
                break
            yield from batch
        if next(numbered_rows, None):
            raise ValueError(f"sheet {title!r} has more than {MAX_ROW:,} rows: save the table as CSV")

    def load_formats(self) -> None:
        """Makes ``number_format`` available. Cells that are read afterwards have rounded times."""
        with _openpyxl_errors():
            apply_stylesheet(self._reader.archive, self._with_formulas)
            apply_stylesheet(self._reader.archive, self._with_results)

    def merged_ranges(self, title: str) -> list[CellRange]:
        """Returns the ranges of merged cells in a sheet."""
        with _openpyxl_errors():
            paths = {sheet.name: relation.target for sheet, relation in self._reader.parser.find_sheets()}
            return [CellRange(merge["ref"]) for merge in self._attributes(paths[title], "mergeCell")]

    def needs_calculation(self) -> bool:
        """Whether the program that saved the file has left it to a spreadsheet to compute the formulas."""
        # openpyxl's ``calculation.fullCalcOnLoad`` is also true if the file lacks this attribute.
        with _openpyxl_errors():
            return any(one.get("fullCalcOnLoad") in ("1", "true") for one in self._attributes(ARC_WORKBOOK, "calcPr"))

    def _attributes(self, path: str, tag: str) -> Iterator[dict[str, str]]:
        """Yields the attributes of each element with this tag in one part of the file."""
        with self._reader.archive.open(path) as part:
            # Most sheets have no such element, and searching their bytes is much faster than parsing them again.
            chunks = chain([b""], iter(partial(part.read, CHUNK_BYTES), b""))
            if not any(tag.encode() in earlier + later for earlier, later in pairwise(chunks)):
                return
            part.seek(0)
            for _, element in iterparse(part):
                if element.tag == f"{{{SHEET_MAIN_NS}}}{tag}":
                    yield dict(element.attrib)
                element.clear()


class _MonitoredFile(io.BytesIO):
    """Enforces ``max_memory`` inside openpyxl, which loads all the texts of a workbook in a single call."""

    def __init__(self, data: bytes, monitor: WorkMonitor) -> None:
        super().__init__(data)
        self._monitor = monitor
        self._bytes_read = 0

    def read(self, size: int | None = -1) -> bytes:
        self._monitor.enforce("Unpacking: {:,} bytes", self._bytes_read)
        piece = super().read(size)
        self._bytes_read += len(piece)
        return piece


@contextmanager
def _openpyxl_errors() -> Iterator[None]:
    """Converts the errors of a damaged file, for which openpyxl has no common class, to ``ValueError``."""
    try:
        with warnings.catch_warnings(action="ignore"):  # openpyxl warns about features that do not affect the values.
            yield
    except MemoryError:
        raise
    except Exception as error:
        raise ValueError(f"the workbook is damaged ({type(error).__name__}): save it again") from None
