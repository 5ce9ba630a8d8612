"""Changes how a notebook displays some of a timeline's DataFrames, without changing their data or their class.

Each function sets ``_repr_html_`` on one DataFrame. A subclass would break programs that compare ``type(frame)``.
DataFrames that are derived from that one, including copies and pickles, are displayed as usual.
"""

from __future__ import annotations

import re
import weakref
from collections.abc import Callable
from functools import partial
from itertools import cycle
from typing import Any

import pandas as pd

from groupkit.internal.formulas import without_formulas
from groupkit.internal.notes import note_html


def with_full_why(frame: pd.DataFrame) -> pd.DataFrame:
    """Makes ``frame`` display the whole sentences of its ``why`` column, which pandas would cut off. Returns it."""
    return _displayed_by(_html_with_full_why, frame)


def with_votes_footer(frame: pd.DataFrame) -> pd.DataFrame:
    """Like ``with_full_why``, but points to ``votes()`` below a table in which an election was lost or timed out."""
    return _displayed_by(_html_of_elections, frame)


def with_steps_footer(frame: pd.DataFrame, *, has_reset: bool, has_pairs: bool) -> pd.DataFrame:
    """Makes a DataFrame over time explain its resets and its paired rows below the table. Returns it."""
    sentences = []
    if has_reset:
        sentences.append("A restart resets an index; `resets=False` keeps it.")
    if has_pairs:
        sentences.append("Rows are paired, 2 ns apart, to plot as steps; `corners=False` or `every=1` avoids that.")
    return _displayed_by(partial(_html_with_footer, footer=" ".join(sentences)), frame) if sentences else frame


def _displayed_by(html_of: Callable[[pd.DataFrame], str | None], frame: pd.DataFrame) -> pd.DataFrame:
    """Sets the ``_repr_html_`` of ``frame``, and returns it.

    The reference is weak, because a DataFrame that refers to itself keeps its memory until the garbage collector runs.
    In ``timeline.outages()._repr_html_()``, the DataFrame is gone before the call, so a shallow copy takes its place.
    """
    reference, copy = weakref.ref(frame), frame.copy(deep=False)

    def html() -> str | None:
        current = reference()
        return html_of(copy if current is None else current)

    vars(frame)["_repr_html_"] = html
    return frame


def _html_with_footer(frame: pd.DataFrame, footer: str) -> str | None:
    table = _usual_html(frame)
    return None if table is None else table + note_html(footer)


def _html_of_elections(frame: pd.DataFrame) -> str | None:
    table = _html_with_full_why(frame)
    has_columns = "why" in frame and "outcome" in frame  # The user may have changed the DataFrame in place.
    if table is None or not has_columns or not frame["outcome"].isin(["lost", "timed out"]).to_numpy().any():
        return table
    return table + note_html("`why` says why an election began. For each voter's decision and reason, see `votes()`.")


def _usual_html(frame: Any) -> str | None:
    """Returns pandas' own HTML, which is None if the user has turned HTML tables off."""
    html: str | None = type(frame)._repr_html_(frame)
    return html


def _html_with_full_why(frame: pd.DataFrame) -> str | None:
    hides_columns = 0 < (pd.get_option("display.max_columns") or 0) < len(frame.columns)
    is_long = 0 < (pd.get_option("display.max_rows") or 0) < len(frame)
    is_summary = is_long and pd.get_option("display.large_repr") == "info"
    if "why" not in frame or hides_columns or is_summary or not pd.get_option("display.notebook_repr_html"):
        return _usual_html(frame)
    return _table_with_full_why(frame)


@without_formulas
def _table_with_full_why(frame: pd.DataFrame) -> str:
    max_rows = pd.get_option("display.max_rows")
    if max_rows and len(frame) > max_rows:  # pandas then shows only a few rows from each end
        max_rows = min(pd.get_option("display.min_rows") or max_rows, max_rows)
    table = frame.to_html(max_rows=max_rows, show_dimensions=pd.get_option("display.show_dimensions"))
    table = _with_short_cells(table, frame, max_rows)
    if frame.index.names != [None] or frame.columns.names != [None]:  # The header has several rows.
        return table
    return re.sub(r"<tr.*?</tr>", partial(_mark_cells, list(frame.columns)), table, flags=re.DOTALL)


def _with_short_cells(table: str, frame: pd.DataFrame, max_rows: int | None) -> str:
    """Replaces the cells of all columns except ``why`` with those that pandas shortens to ``display.max_colwidth``."""
    cell = re.compile("<td>.*?</td>", re.DOTALL)
    short_cells = zip(cycle(frame.columns), cell.findall(frame.to_html(max_rows=max_rows, notebook=True)))

    def choose(full: re.Match[str]) -> str:
        column, short = next(short_cells)
        return full[0] if column == "why" else str(short)

    return cell.sub(choose, table)


def _mark_cells(columns: list[str], row: re.Match[str]) -> str:
    """Prepares a row of pandas' HTML for the dashboard's ``narrow_cells.css``, which moves two cells to a second line.

    pandas has escaped the values, so each ``<td>`` or ``<th>`` in the text starts a cell.
    """
    start, index_cell, *cells = re.split(r"(?=<t[dh]>)", row[0])
    marked = []
    for column, cell in zip(columns, cells, strict=True):
        if column in ("why", "reason"):
            marked.append(cell.replace(">", f' class="groupkit-{column}">', 1))
        elif cell.startswith("<th>"):
            marked.append(cell.replace("_", "_<wbr>"))  # A heading such as "votes_against" may wrap.
        else:
            marked.append(cell)
    return "".join([start, index_cell, *marked])
