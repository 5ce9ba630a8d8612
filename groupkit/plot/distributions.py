"""Plots of the frame of a sweep: cumulative distributions and heat maps."""

from __future__ import annotations

import dataclasses
import numbers
from collections.abc import Callable, Sequence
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

LONGEST = 40  # characters of a label
DASHES: tuple[Any, ...] = ("-", (0, (5, 2)), (0, (1, 1.5)), (0, (6, 2, 1, 2)), (0, (3, 1)), (0, (8, 2, 1, 2, 1, 2)))
PALETTE = "viridis"  # not the colours of terms; also readable in grey and for the colour-blind
MOST_LINES = 40  # more cannot be distinguished
A_COLUMN = 12  # lines named in one column of the legend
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
    """The share of runs in which ``value`` was at most so much; one line for each value of the column(s) ``by``.

    ``scale`` multiplies the values (1000: seconds as milliseconds). ``log`` makes the axis logarithmic; values of 0 or
    less are then left of it. Runs that ended in an error or have no value are left out, and the title says how many.
    Infinite values count, so the line ends below 1.
    """
    check_axes(ax)
    check_scale(scale)
    names = [] if by is None else [by] if isinstance(by, str) else list(by)
    runs = _valid_runs(frame, [value, *names], value)
    groups = [("", runs)]
    if names:
        groups = _grouped(runs, names)
    if len(groups) > MOST_LINES:
        raise ValueError(
            f"by={by!r} makes {len(groups)} lines, more than can be distinguished: choose columns of up to "
            f"{MOST_LINES} values, such as a parameter"
        )
    if log and not (runs[value] * scale > 0).any():
        raise ValueError(f"no {value!r} is above 0, so a logarithmic axis has no place for any: leave out log=True")
    ax = ax or plt.figure(figsize=(WIDTH, 3.8), layout="constrained").subplots()
    colours = mpl.colormaps[PALETTE](np.linspace(*((0.3, 1.0) if theme_of(ax).dark else (0.0, 0.85)), len(groups)))
    for place, (name, part) in enumerate(groups):
        label = literal(f" {name}" if name.startswith("_") else name)  # matplotlib leaves "_…" out of a legend
        values = np.sort(part[value].to_numpy(dtype=float)) * scale
        values, shares = np.append(values[:1], values), np.arange(len(values) + 1) / len(values)  # it begins at 0
        dash = DASHES[place % len(DASHES)]
        ax.step(values, shares, where="post", color=colours[place], linestyle=dash, label=label or None, linewidth=1.6)
    ax.set_ylim(0, 1.02)
    if log:
        ax.set_xscale("log")
        _log_ticks(ax)
    ax.set_xlabel(literal(value if scale == 1.0 else f"{value} × {scale:g}"))
    ax.set_ylabel("share of runs")
    ax.grid(alpha=0.25)
    if names:
        columns = -(-len(groups) // A_COLUMN)
        ax.legend(title=literal(", ".join(names)), frameon=False, fontsize=8, title_fontsize=8, ncols=columns)
    infinite = int(np.isinf(runs[value].to_numpy(dtype=float)).sum())
    _title(ax, frame, runs, value, [f"{infinite:,} infinite"] if infinite else [])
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
    """``value`` over two parameters, ``x`` and ``y``: each cell the ``how`` ("median", "mean", "max", or a function of
    a series) of its runs, written as a number too. ``scale`` multiplies the values. A cell without runs stays empty."""
    check_axes(ax)
    check_scale(scale)
    if not callable(how) and not (isinstance(how, str) and callable(getattr(pd.Series, how, None))):
        raise TypeError(f'how is "median", "mean", "max", or a function of a series, not {how!r}')
    runs = _valid_runs(frame, [value, x, y], value)
    columns, rows = values_of(frame[x]), values_of(frame[y])
    table = np.full((len(rows), len(columns)), np.nan)
    for key, part in runs.groupby([places(runs[y], rows), places(runs[x], columns)])[value]:
        table[key] = _summary(part, how) * scale  # type: ignore[index]
    finite = table[np.isfinite(table)]
    if not finite.size:
        raise ValueError(f"how={how!r} gives no finite number of {value!r} for any cell")
    above, beside = labels(columns), labels(rows)
    across = max(len(label) for label in above)
    flat = across * len(columns) <= 11 * (WIDTH - 2 if ax is None else ax.get_window_extent().width / ax.figure.dpi)
    if ax is None:
        ax = plt.figure(figsize=_size(len(columns), len(rows), across, flat), layout="constrained").subplots()
    image = ax.imshow(table, aspect="auto", cmap=PALETTE)
    ax.set_xticks(range(len(columns)), list(map(literal, above)), **({} if flat else SLANTED))
    ax.set_yticks(range(len(rows)), list(map(literal, beside)))
    ax.set_xlabel(literal(x))
    ax.set_ylabel(literal(y))
    lowest, highest = finite.min(), finite.max()
    for row, column in np.argwhere(~np.isnan(table)):
        number = table[row, column]
        bright = not np.isfinite(number) or number - lowest >= 0.6 * (highest - lowest)
        ink = theme_of(ax).ink if not np.isfinite(number) else "black" if bright else "white"
        ax.text(column, row, f"{number:.3g}", ha="center", va="center", color=ink, fontsize=9)
    ax.figure.colorbar(image, ax=ax, shrink=0.9)
    name = how if isinstance(how, str) else getattr(how, "__name__", "summary")
    _title(ax, frame, runs, f"{name} of {value}{'' if scale == 1.0 else f' × {scale:g}'}")
    return ax


def values_of(column: pd.Series[Any]) -> list[Any]:
    """The different values in the order in which they first appear. All missing ones are None."""
    try:
        return list(dict.fromkeys(None if _missing(value) else value for value in column))
    except TypeError as error:
        raise TypeError(f"the column {column.name!r} cannot be grouped ({error}): tuples can, lists cannot") from None


def places(column: pd.Series[Any], values: Sequence[Any]) -> list[int]:
    """The position in ``values`` of each value of ``column``."""
    place = {value: number for number, value in enumerate(values)}
    return [place[None if _missing(value) else value] for value in column]


def _missing(value: Any) -> bool:
    return value is None or value is pd.NA or value is pd.NaT or (isinstance(value, float) and value != value)


def labels(values: Sequence[Any]) -> list[str]:
    """Short and different labels. For objects of one dataclass: the fields in which they differ."""
    whole = [_whole(value, values) for value in values]
    short = [cut(text, LONGEST) for text in whole]
    if len(set(short)) == len(set(whole)):
        return short
    same = next(place for place, letters in enumerate(zip(*whole)) if len(set(letters)) > 1)
    start = max(0, same - 8)
    return [text if len(text) <= LONGEST else f"…{text[start : start + LONGEST]}" for text in whole]


def _whole(value: Any, values: Sequence[Any]) -> str:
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


def _valid_runs(frame: pd.DataFrame, columns: Sequence[str], value: str) -> pd.DataFrame:
    """The runs that have a value."""
    if not isinstance(frame, pd.DataFrame):
        raise TypeError(f"frame is the DataFrame that groupkit.sweep returned, not a {type(frame).__name__}")
    for column in columns:
        if column not in frame.columns:
            raise ValueError(f"there is no column {column!r}; this frame has {', '.join(map(str, frame.columns))}")
    runs = frame[frame[value].notna()]
    if runs[value].dtype.kind == "O" and all(isinstance(one, numbers.Real | np.bool_) for one in runs[value]):
        runs = runs.assign(**{value: runs[value].astype(float)})  # bools, with missing values where a run failed
    if runs[value].dtype.kind not in "biuf" and not runs.empty:
        raise TypeError(f"the column {value!r} holds no numbers, but {frame[value].dtype}: draw another one")
    if runs.empty:
        failed = int(frame["error"].notna().sum()) if "error" in frame.columns else 0
        raise ValueError(f"no run has a {value!r}: {failed} of {len(frame)} ended in an error, see frame.error")
    return runs


def _size(columns: int, rows: int, across: int, flat: bool) -> tuple[float, float]:
    """Width and height in inches, with room for labels of ``across`` characters, horizontal (``flat``) or slanted."""
    wide = 3.0 + (max(0.9, 0.09 * across) if flat else 0.9) * columns
    return min(WIDTH, wide), min(WIDTH, 1.6 + 0.5 * rows + (0.0 if flat else 0.04 * across))


def _grouped(runs: pd.DataFrame, names: Sequence[str]) -> list[tuple[str, pd.DataFrame]]:
    values = [values_of(runs[name]) for name in names]
    called = [labels(these) for these in values]
    parts = runs.groupby([places(runs[name], these) for name, these in zip(names, values)], sort=False)
    return [
        (", ".join(these[place] for these, place in zip(called, key)), part)  # type: ignore[call-overload]
        for key, part in parts
    ]


def _summary(part: pd.Series[Any], how: str | Callable[[Any], float]) -> float:
    number = how(part) if callable(how) else part.agg(how)
    if not isinstance(number, numbers.Real | np.bool_):
        raise TypeError(f"how is to give one number for each cell, and {how!r} gave {number!r}")
    return float(number)


def _title(ax: Axes, frame: pd.DataFrame, runs: pd.DataFrame, text: str, extra: Sequence[str] = ()) -> None:
    failed = int(frame["error"].notna().sum()) if "error" in frame.columns else 0
    missing = len(frame) - len(runs) - failed
    parts = [f"{text}: {counted(len(runs), 'run', ',')}"]
    parts += [f"{failed:,} ended in an error"] if failed else []
    parts += [f"{missing:,} without a value"] if missing else []
    parts += [*extra, *(["interrupted"] if frame.attrs.get("interrupted") else [])]
    left_title(ax, ", ".join(parts))
