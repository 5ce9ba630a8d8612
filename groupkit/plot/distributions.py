"""Plots of the frame of a sweep: cumulative distributions and heat maps."""

from __future__ import annotations

import dataclasses
import math
import numbers
from collections.abc import Callable, Sequence
from itertools import zip_longest
from typing import Any

import matplotlib as mpl
import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.ticker import FuncFormatter, LogLocator, MaxNLocator, NullFormatter, NullLocator

from groupkit.plain import cut
from groupkit.plot.axes import WIDTH, left_title, literal, theme_of
from groupkit.plot.checks import check_axes, check_scale
from groupkit.timeline.sentences import counted

LONGEST_LABEL = 40  # characters of a label
DASHES: tuple[Any, ...] = ("-", (0, (5, 2)), (0, (1, 1.5)), (0, (6, 2, 1, 2)), (0, (3, 1)), (0, (8, 2, 1, 2, 1, 2)))
PALETTE = "viridis"  # not the colours of terms; also readable in grey and for the colour-blind
MOST_LINES = 40  # more cannot be distinguished
LEGEND_ROWS = 12  # lines named in one column of the legend
SLANTED: dict[str, Any] = {"rotation": 25, "ha": "right", "rotation_mode": "anchor"}


def cdf(
    frame: pd.DataFrame,
    value: str,
    *,
    by: str | Sequence[str] | None = None,
    scale: float = 1.0,
    log: bool = False,
    ax: Axes | None = None,
) -> Axes:
    """Draws the cumulative distribution of a result of a sweep: the share of runs in which it was at most so much.

    Runs that ended in an error or have no value are left out, and the title says how many. Infinite values count, so
    the line ends below 1.

    Parameters
    ----------
    frame : pandas.DataFrame
        The frame that ``sweep`` returned.
    value : str
        The column with the result.
    by : str or list of str, optional
        Columns of parameters. Each of their values, or combinations of values, gets a line.
    scale : float, default 1.0
        A factor for the values. 1000 shows seconds as milliseconds.
    log : bool, default False
        Whether the x axis is logarithmic. Values of 0 or less are then left of it.
    ax : Axes, optional
        Where to draw, in place of a new figure.

    Returns
    -------
    Axes
    """
    check_axes(ax)
    check_scale(scale)
    names = _as_list(by)
    _check_columns(frame, [value, *names])
    runs = _valid_runs(frame, value)
    groups = _grouped(runs, names) if names else [("", runs)]
    if len(groups) > MOST_LINES:
        raise ValueError(
            f"by={by!r} makes {len(groups)} lines, more than can be distinguished: choose columns of up to "
            f"{MOST_LINES} values, such as a parameter"
        )
    if log and not (runs[value] * scale > 0).any():
        raise ValueError(f"no {value!r} is above 0, so a logarithmic axis has no place for any: leave out log=True")
    ax = ax or plt.figure(figsize=(WIDTH, 3.8), layout="constrained").subplots()
    darkest, lightest = (0.3, 1.0) if theme_of(ax).dark else (0.0, 0.85)  # the part that is visible on the background
    colours = mpl.colormaps[PALETTE](np.linspace(darkest, lightest, len(groups)))
    for number, (name, part) in enumerate(groups):
        label = literal(f" {name}" if name.startswith("_") else name)  # matplotlib leaves "_…" out of a legend
        values = np.sort(part[value].to_numpy(dtype=float) * scale)
        values, shares = np.append(values[:1], values), np.arange(len(values) + 1) / len(values)  # it begins at 0
        dash = DASHES[number % len(DASHES)]
        ax.step(values, shares, where="post", color=colours[number], linestyle=dash, label=label or None, linewidth=1.6)
    ax.set_ylim(0, 1.02)
    if log:
        ax.set_xscale("log")
        _log_ticks(ax)
    ax.set_xlabel(literal(value if scale == 1.0 else f"{value} × {scale:g}"))
    ax.set_ylabel("share of runs")
    ax.grid(alpha=0.25)
    if names:
        columns = math.ceil(len(groups) / LEGEND_ROWS)
        ax.legend(title=literal(", ".join(names)), frameon=False, fontsize=8, title_fontsize=8, ncols=columns)
    infinite = int(np.isinf(runs[value].to_numpy(dtype=float)).sum())
    _add_title(ax, frame, runs, value, [f"{infinite:,} infinite"] if infinite else [])
    return ax


def heatmap(
    frame: pd.DataFrame,
    value: str,
    x: str,
    y: str,
    *,
    how: str | Callable[[Any], float] = "median",
    scale: float = 1.0,
    ax: Axes | None = None,
) -> Axes:
    """Draws a result of a sweep over two parameters, as a table of coloured cells with their numbers.

    Runs that ended in an error or have no value are left out, and the title says how many. A cell without runs stays
    empty. For the share of errors, draw the mean of a column ``frame.error.notna()``: there all runs count.

    Parameters
    ----------
    frame : pandas.DataFrame
        The frame that ``sweep`` returned.
    value : str
        The column with the result.
    x, y : str
        The columns of the two parameters.
    how : str or callable, default "median"
        How the runs of a cell become one number: "median", "mean", "max", or a function of a series.
    scale : float, default 1.0
        A factor for the values. 1000 shows seconds as milliseconds.
    ax : Axes, optional
        Where to draw, in place of a new figure.

    Returns
    -------
    Axes
    """
    check_axes(ax)
    check_scale(scale)
    if not callable(how) and not (isinstance(how, str) and callable(getattr(pd.Series, how, None))):
        raise TypeError(f'how is "median", "mean", "max", or a function of a series, not {how!r}')
    _check_columns(frame, [value, x, y])
    if _count_errors(frame) and frame[value].dropna().tolist() == _has_error(frame).tolist():
        frame = frame.assign(error=None)  # the errors themselves are the result
    runs = _valid_runs(frame, value)
    columns, rows = _distinct_values(frame[x]), _distinct_values(frame[y])
    table = np.full((len(rows), len(columns)), np.nan)
    for key, part in runs.groupby([_positions(runs[y], rows), _positions(runs[x], columns)])[value]:
        table[key] = _summary(part, how) * scale  # type: ignore[index]
    finite = table[np.isfinite(table)]
    if not finite.size:
        raise ValueError(f"how={how!r} gives no finite number of {value!r} for any cell")
    x_labels, y_labels = _labels(columns), _labels(rows)
    letters = max(len(label) for label in x_labels)
    inches = WIDTH - 2 if ax is None else ax.get_window_extent().width / ax.figure.dpi
    horizontal = letters * len(columns) <= 11 * inches  # whether the labels of the columns have room
    if ax is None:
        ax = plt.figure(
            figsize=_heatmap_size(len(columns), len(rows), letters, horizontal), layout="constrained"
        ).subplots()
    image = ax.imshow(table, aspect="auto", cmap=PALETTE)
    ax.set_xticks(range(len(columns)), list(map(literal, x_labels)), **({} if horizontal else SLANTED))
    ax.set_yticks(range(len(rows)), list(map(literal, y_labels)))
    ax.set_xlabel(literal(x))
    ax.set_ylabel(literal(y))
    lowest, highest = finite.min(), finite.max()
    for row, column in np.argwhere(~np.isnan(table)):
        number = table[row, column]
        if np.isfinite(number):
            ink = "black" if number - lowest >= 0.6 * (highest - lowest) else "white"
        else:  # the cell has no colour
            ink = theme_of(ax).ink
        ax.text(column, row, f"{number:.3g}", ha="center", va="center", color=ink, fontsize=9)
    ax.figure.colorbar(image, ax=ax, shrink=0.9)
    name = how if isinstance(how, str) else getattr(how, "__name__", "summary")
    _add_title(ax, frame, runs, f"{name} of {value}{'' if scale == 1.0 else f' × {scale:g}'}")
    return ax


def _as_list(names: str | Sequence[str] | None) -> list[str]:
    if names is None:
        return []
    return [names] if isinstance(names, str) else list(names)


def _distinct_values(column: pd.Series[Any]) -> list[Any]:
    """Returns the different values of a column, in the order in which they first appear. Missing ones are None."""
    try:
        return list(dict.fromkeys(None if _missing(value) else value for value in column))
    except TypeError as error:
        raise TypeError(f"the column {column.name!r} cannot be grouped ({error}): tuples can, lists cannot") from None


def _positions(column: pd.Series[Any], values: Sequence[Any]) -> list[int]:
    """Returns the position in ``values`` of each value of ``column``."""
    position_of = {value: number for number, value in enumerate(values)}
    return [position_of[None if _missing(value) else value] for value in column]


def _missing(value: Any) -> bool:
    return value is None or value is pd.NA or value is pd.NaT or (isinstance(value, float) and value != value)


def _labels(values: Sequence[Any]) -> list[str]:
    """Returns a short label for each value. If labels are equal when cut, they show the part where they differ."""
    full = [_full_label(value, values) for value in values]
    if len(set(full)) < len(full):  # floats that are equal when rounded
        full = [str(value) if isinstance(value, float) else text for value, text in zip(values, full)]
    short = [cut(text, LONGEST_LABEL) for text in full]
    if len(set(short)) == len(set(full)):
        return short
    first_difference = next(position for position, letters in enumerate(zip_longest(*full)) if len(set(letters)) > 1)
    start = max(0, first_difference - 8)
    return [text if len(text) <= LONGEST_LABEL else f"…{text[start : start + LONGEST_LABEL]}" for text in full]


def _full_label(value: Any, values: Sequence[Any]) -> str:
    """Returns the text of a value. For a dataclass it has only the fields that differ among ``values``."""
    if isinstance(value, float):
        return f"{value:g}"
    if not dataclasses.is_dataclass(value) or isinstance(value, type):
        return str(value)
    alike = [other for other in values if type(other) is type(value)]
    names = [field.name for field in dataclasses.fields(value)]
    changed = [name for name in names if any(getattr(value, name) != getattr(other, name) for other in alike)]
    return ", ".join(f"{name}={getattr(value, name)}" for name in changed) or type(value).__name__


def _log_ticks(ax: Axes) -> None:
    lowest, highest = ax.get_xlim()
    narrow = highest < 5 * lowest
    ax.xaxis.set_major_locator(MaxNLocator(8) if narrow else LogLocator(subs=(1.0, 2.0, 5.0)))
    if narrow:
        ax.xaxis.set_minor_locator(NullLocator())
    ax.xaxis.set_major_formatter(FuncFormatter(lambda tick, _: f"{tick:,.10g}"))  # 200, not 2 × 10²
    ax.xaxis.set_minor_formatter(NullFormatter())


def _check_columns(frame: pd.DataFrame, columns: Sequence[str]) -> None:
    if not isinstance(frame, pd.DataFrame):
        raise TypeError(f"frame is the DataFrame that groupkit.sweep returned, not a {type(frame).__name__}")
    for column in columns:
        if column not in frame.columns:
            raise ValueError(f"there is no column {column!r}; this frame has {', '.join(map(str, frame.columns))}")


def _valid_runs(frame: pd.DataFrame, value: str) -> pd.DataFrame:
    """Returns the runs that ended without an error, and have a number in the column ``value``."""
    # A run with an error has no results, but it has a value in a derived column such as ``frame.downtime > 1``.
    runs = frame[frame[value].notna() & ~_has_error(frame)]
    if runs[value].dtype.kind == "O" and all(isinstance(result, numbers.Real | np.bool_) for result in runs[value]):
        runs = runs.assign(**{value: runs[value].astype(float)})  # bools, with missing values where a run failed
    if runs[value].dtype.kind not in "biuf" and not runs.empty:
        raise TypeError(f"the column {value!r} holds no numbers, but {frame[value].dtype}: draw another one")
    if runs.empty:
        failed = _count_errors(frame)
        raise ValueError(f"no run has a {value!r}: {failed} of {len(frame)} ended in an error, see frame.error")
    return runs


def _has_error(frame: pd.DataFrame) -> pd.Series[bool]:
    """Returns whether each run has the text of an error. After ``frame.fillna(0)``, the others have 0 in its place."""
    errors = frame["error"].tolist() if "error" in frame.columns else [None] * len(frame)
    return pd.Series([isinstance(error, str) and error != "" for error in errors], index=frame.index, dtype=bool)


def _count_errors(frame: pd.DataFrame) -> int:
    return int(_has_error(frame).sum())


def _heatmap_size(columns: int, rows: int, letters: int, horizontal: bool) -> tuple[float, float]:
    """Returns the width and height in inches, with room for horizontal or slanted labels of so many ``letters``."""
    width = 3.0 + (max(0.9, 0.09 * letters) if horizontal else 0.9) * columns
    return min(WIDTH, width), min(WIDTH, 1.6 + 0.5 * rows + (0.0 if horizontal else 0.04 * letters))


def _grouped(runs: pd.DataFrame, names: Sequence[str]) -> list[tuple[str, pd.DataFrame]]:
    """Returns the label and the runs of each combination of values in the columns ``names``."""
    distinct = [_distinct_values(runs[name]) for name in names]
    labels_by_column = [_labels(values) for values in distinct]
    # By position, since the values themselves may be missing or have no order.
    groups = runs.groupby([_positions(runs[name], values) for name, values in zip(names, distinct)], sort=False)
    return [
        (", ".join(labels[position] for labels, position in zip(labels_by_column, key)), part)  # type: ignore[call-overload]
        for key, part in groups
    ]


def _summary(part: pd.Series[Any], how: str | Callable[[Any], float]) -> float:
    number = how(part) if callable(how) else part.agg(how)
    if not isinstance(number, numbers.Real | np.bool_):
        raise TypeError(f"how is to give one number for each cell, and {how!r} gave {number!r}")
    return float(number)


def _add_title(ax: Axes, frame: pd.DataFrame, runs: pd.DataFrame, text: str, extra: Sequence[str] = ()) -> None:
    failed = _count_errors(frame)
    missing = len(frame) - len(runs) - failed
    parts = [f"{text}: {counted(len(runs), 'run', ',')}"]
    parts += [f"{failed:,} ended in an error"] if failed else []
    parts += [f"{missing:,} without a value"] if missing else []
    parts += [*extra, *(["interrupted"] if frame.attrs.get("interrupted") else [])]
    left_title(ax, ", ".join(parts))
