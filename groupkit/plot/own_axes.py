"""Validates the user's own axes for ``plot.faults``, which needs an x axis in virtual seconds."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

import numpy as np
from matplotlib.axes import Axes
from matplotlib.container import BarContainer
from matplotlib.ticker import FixedLocator, ScalarFormatter

from groupkit.plain import short_repr
from groupkit.plot.margins import runs_in, twins_of

TIMEDELTA_LABEL: Final = re.compile(r"-?\d+ days ")


def panels_of(ax: object) -> list[Axes]:
    """Returns the visible axes in ``ax``, with only one of each set of twins. Raises an error if any is unsuitable."""
    panels: list[Axes] = []
    for panel in _flattened(ax):
        if panel.get_visible() and not any(twin in panels for twin in twins_of(panel)):
            _check_panel(panel)
            panels.append(panel)
    if not panels:
        raise ValueError(f"ax must contain a visible Axes, such as timeline.committed().plot(), not {short_repr(ax)}")
    return panels


def _flattened(ax: object) -> list[Axes]:
    if isinstance(ax, Axes):
        return [ax]
    if isinstance(ax, Mapping):  # from ``subplot_mosaic``
        ax = list(ax.values())
    if isinstance(ax, list | tuple | np.ndarray):
        return [panel for item in ax for panel in _flattened(item)]
    raise TypeError(
        f"ax must be the Axes of your chart, such as timeline.committed().plot(), or an array of them, not a "
        f"{type(ax).__name__}: for a complete figure of the run, use timeline.plot()"
    )


def _check_panel(ax: Axes) -> None:
    if runs_in(twins_of(ax)):
        raise ValueError(
            "this plot shows the faults already: pass a chart of your own, such as timeline.committed().plot()"
        )
    sharing = ax.get_shared_x_axes().get_siblings(ax)
    if any(map(_is_bar_chart_of_rows, sharing)):
        raise ValueError(
            "the x axis must be in virtual seconds, but this bar chart places its bars by row number: draw a line with "
            '.plot(drawstyle="steps-post"), or bars with ax.bar(series.index, series)'
        )
    if any(map(_has_times_or_strings, sharing)):
        raise ValueError(
            "the x axis must be in virtual seconds, not timedeltas, dates or strings: convert timedeltas with "
            "data.set_axis(data.index.total_seconds()).plot()"
        )
    if any(map(_has_named_positions, sharing)):
        raise ValueError(
            "the x axis must be in virtual seconds, but this chart places its points by row number: use numbers as the "
            "index, for example with data.groupby(data.submitted // 4 * 4) instead of pd.cut"
        )


def _has_named_positions(ax: Axes) -> bool:
    """Whether the ticks name the rows of a line chart, as for an index of strings or intervals, or name boxes."""
    if not isinstance(ax.xaxis.get_major_locator(), FixedLocator):
        return False
    ticks = list(ax.xaxis.get_majorticklocs())
    positions = [np.asarray(line.get_xdata()) for line in ax.lines]
    has_rows = any(x.dtype.kind == "i" and np.array_equal(x, np.arange(len(x))) for x in positions)
    has_boxes = ticks == list(range(1, len(ticks) + 1)) and ax.get_xlim() == (0.5, len(ticks) + 0.5)
    labels = ax.xaxis.get_major_formatter().format_ticks(ticks)
    return (has_rows or has_boxes) and any(label not in ("", f"{tick:g}") for tick, label in zip(ticks, labels))


def _is_bar_chart_of_rows(ax: Axes) -> bool:
    """Whether the axes have horizontal bars, or bars at the positions 0, 1, 2 and so on with a fixed tick for each."""
    bars = [container for container in ax.containers if isinstance(container, BarContainer)]
    if any(container.orientation == "horizontal" for container in bars):
        return True
    ticks = ax.xaxis.get_major_locator()
    return bool(bars) and isinstance(ticks, FixedLocator) and list(ticks()) == list(range(len(ticks())))


def _has_times_or_strings(ax: Axes) -> bool:
    """Whether the x values are not plain numbers. pandas converts timedeltas, so only the ticks reveal them."""
    if ax.xaxis.get_converter() is not None or any(np.asarray(line.get_xdata()).dtype.kind == "m" for line in ax.lines):
        return True
    formatter = ax.xaxis.get_major_formatter()
    if isinstance(formatter, ScalarFormatter):
        return False
    labels: Iterable[str] = formatter.format_ticks(list(ax.xaxis.get_majorticklocs()))
    is_from_pandas = type(formatter).__module__.startswith("pandas.")
    return is_from_pandas or any(TIMEDELTA_LABEL.match(str(label)) for label in labels)
