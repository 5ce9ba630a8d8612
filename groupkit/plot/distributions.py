"""Plots of the frame of a sweep: cumulative distributions and heat maps."""

from __future__ import annotations

import math
import numbers
import warnings
from collections.abc import Callable, Sequence
from typing import Any, Literal

import matplotlib as mpl
import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.colors import to_hex, to_rgb
from matplotlib.ticker import FuncFormatter, LogLocator, MaxNLocator, NullFormatter, NullLocator

from groupkit.internal.warning_types import SweepWarning
from groupkit.plot.axes import WIDTH, left_title, literal, theme_of
from groupkit.plot.checks import check_axes, check_scale
from groupkit.plot.setting_labels import labels_of, numbered
from groupkit.timeline.sentences import counted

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
    errors: Literal["drop", "count"] | None = None,
) -> Axes:
    """Draws the cumulative distribution of a result of a sweep: the share of runs in which it was at most so much.

    Runs that ended in an error or have no value are left out, and the title says how many. Infinite values count, so
    the line ends below 1. In an ``ax`` that has curves already, the new ones get other colours.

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
    errors : {"drop", "count"}, optional
        What to do with a run that ended in an error and has a value all the same, as in ``frame.seconds.fillna(30)``.
        By default such runs give a ``SweepWarning`` and are dropped. But they count if all other runs have one and the
        same value, as in ``frame.error.isna()``. In ``frame.error.notna()`` they count without a warning.

    Returns
    -------
    Axes
    """
    check_axes(ax)
    check_scale(scale)
    names = _as_list(by)
    _check_columns(frame, [value, *names])
    runs = _valid_runs(frame, value, errors)
    groups = _grouped(runs, names) if names else [("", runs)]
    if len(groups) > MOST_LINES:
        raise ValueError(
            f"by={by!r} makes {len(groups)} lines, more than can be distinguished: choose columns of up to "
            f"{MOST_LINES} values, such as a parameter"
        )
    if log and not (runs[value] * scale > 0).any():
        raise ValueError(f"no {value!r} is above 0, so a logarithmic axis has no place for any: leave out log=True")
    ax = ax or plt.figure(figsize=(WIDTH, 3.8), layout="constrained").subplots()
    for (name, part), (colour, dash) in zip(groups, _line_styles(ax, len(groups))):
        label = literal(f" {name}" if name.startswith("_") else name)  # matplotlib leaves "_…" out of a legend
        values = np.sort(part[value].to_numpy(dtype=float) * scale)
        values, shares = np.append(values[:1], values), np.arange(len(values) + 1) / len(values)  # it begins at 0
        ax.step(values, shares, where="post", color=colour, linestyle=dash, label=label or None, linewidth=1.6)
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
    errors: Literal["drop", "count"] | None = None,
) -> Axes:
    """Draws a result of a sweep over two parameters, as a table of coloured cells with their numbers.

    Runs that ended in an error or have no value are left out, and the title says how many. A cell without runs stays
    empty. For the share of errors, draw the mean of a column ``frame.error.notna()``.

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
    errors : {"drop", "count"}, optional
        What to do with a run that ended in an error and has a value all the same, as in ``frame.seconds.fillna(30)``.
        By default such runs give a ``SweepWarning`` and are dropped. But they count if all other runs have one and the
        same value, as in ``frame.error.isna()``. In ``frame.error.notna()`` they count without a warning.

    Returns
    -------
    Axes
    """
    check_axes(ax)
    check_scale(scale)
    if not callable(how) and not (isinstance(how, str) and callable(getattr(pd.Series, how, None))):
        raise TypeError(f'how is "median", "mean", "max", or a function of a series, not {how!r}')
    _check_columns(frame, [value, x, y])
    if errors is None and _marks_errors(frame, value):
        frame = frame.assign(error=None)  # the title need not name them
    runs = _valid_runs(frame, value, errors)
    columns, rows = _distinct_values(frame[x]), _distinct_values(frame[y])
    table = np.full((len(rows), len(columns)), np.nan)
    for key, part in runs.groupby([_positions(runs[y], rows), _positions(runs[x], columns)])[value]:
        table[key] = _summary(part, how) * scale  # type: ignore[index]
    finite = table[np.isfinite(table)]
    if not finite.size:
        raise ValueError(f"how={how!r} gives no finite number of {value!r} for any cell")
    x_labels, y_labels = labels_of(columns), labels_of(rows)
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
        ax.text(column, row, _cell_text(number), ha="center", va="center", color=ink, fontsize=9)
    ax.figure.colorbar(image, ax=ax, shrink=0.9)
    name = how if isinstance(how, str) else getattr(how, "__name__", "summary")
    _add_title(ax, frame, runs, f"{name} of {value}{'' if scale == 1.0 else f' × {scale:g}'}")
    return ax


def _line_styles(ax: Axes, count: int) -> list[tuple[Any, Any]]:
    """Returns the colour and the dashes of ``count`` new lines. No line in ``ax`` has one of these colours."""
    darkest, lightest = (0.3, 1.0) if theme_of(ax).dark else (0.0, 0.85)  # the part that is visible on the background
    colours = list(mpl.colormaps[PALETTE](np.linspace(darkest, lightest, count)))
    taken = [to_rgb(line.get_color()) for line in ax.lines]
    first_dash = 0
    if set(map(to_hex, taken)) & set(map(to_hex, colours)):
        first_dash = len(taken)
        choices = mpl.colormaps[PALETTE](np.linspace(darkest, lightest, 256))[:, :3]
        for number in range(count):
            distances = [np.linalg.norm(choices - colour, axis=1) for colour in taken]
            colours[number] = choices[np.min(distances, axis=0).argmax()]  # the farthest from all that are taken
            taken.append(colours[number])
    return [(colour, DASHES[number % len(DASHES)]) for number, colour in enumerate(colours, first_dash)]


def _cell_text(number: float) -> str:
    return f"{number:.0f}" if 100 <= abs(number) < 1e9 else f"{number:.3g}"  # 2114, not 2.11e+03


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


def _valid_runs(frame: pd.DataFrame, value: str, errors: str | None) -> pd.DataFrame:
    """Returns the runs to draw. They have a number in the column ``value``."""
    if errors not in (None, "drop", "count"):
        raise ValueError(f'errors is "drop" or "count", not {errors!r}')
    # A run with an error has no results, but it has a value in a derived column such as ``frame.downtime > 1``.
    runs = frame[frame[value].notna()]
    failed_with_value, succeeded = _count_errors(runs), runs[~_has_error(runs)]
    is_unclear = errors is None and failed_with_value > 0 and not _marks_errors(frame, value)
    if errors is None:  # a single value is not worth a plot, so there the failed runs must be the point
        errors = "count" if len(set(map(str, succeeded[value]))) <= 1 else "drop"
    if errors == "drop":
        runs = succeeded
    if runs[value].dtype.kind == "O" and all(isinstance(result, numbers.Real | np.bool_) for result in runs[value]):
        runs = runs.assign(**{value: runs[value].astype(float)})  # bools, with missing values where a run failed
    if runs[value].dtype.kind not in "biuf" and not runs.empty:
        raise TypeError(f"the column {value!r} holds no numbers, but {frame[value].dtype}: draw another one")
    if runs.empty:
        failed = _count_errors(frame)
        raise ValueError(f"no run has a {value!r}: {failed} of {len(frame)} ended in an error, see frame.error")
    if is_unclear:
        fate = "counted" if errors == "count" else "left out"
        text = (
            f"{value!r} has a value for {counted(failed_with_value, 'run', ',')} that ended in an error. Such runs are "
            f'{fate} here: choose with errors="drop" or errors="count"'
        )
        warnings.warn(text, SweepWarning, stacklevel=3)
    return runs


def _marks_errors(frame: pd.DataFrame, value: str) -> bool:
    """Whether the column ``value`` is ``frame.error.notna()``, so that the errors themselves are the result."""
    return frame[value].dropna().tolist() == _has_error(frame).tolist()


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
    labels_by_column = [labels_of(values) for values in distinct]
    # By position, since the values themselves may be missing or have no order.
    groups = runs.groupby([_positions(runs[name], values) for name, values in zip(names, distinct)], sort=False)
    texts, parts = [], []
    for key, part in groups:
        texts.append(", ".join(labels[position] for labels, position in zip(labels_by_column, key)))  # type: ignore[call-overload]
        parts.append(part)
    return list(zip(numbered(texts), parts))


def _summary(part: pd.Series[Any], how: str | Callable[[Any], float]) -> float:
    number = how(part) if callable(how) else part.agg(how)
    if not isinstance(number, numbers.Real | np.bool_):
        raise TypeError(f"how is to give one number for each cell, and {how!r} gave {number!r}")
    return float(number)


def _add_title(ax: Axes, frame: pd.DataFrame, runs: pd.DataFrame, text: str, extra: Sequence[str] = ()) -> None:
    drawn_errors = _count_errors(runs)
    failed = _count_errors(frame) - drawn_errors
    missing = len(frame) - len(runs) - failed
    parts = [f"{text}: {counted(len(runs), 'run', ',')}"]
    if drawn_errors:
        parts[0] += f" ({drawn_errors:,} of them with an error)"
    parts += [f"{failed:,} ended in an error"] if failed else []
    parts += [f"{missing:,} without a value"] if missing else []
    parts += [*extra, *(["interrupted"] if frame.attrs.get("interrupted") else [])]
    left_title(ax, ", ".join(parts))
