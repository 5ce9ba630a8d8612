"""``plot.logs``: the logs of all peers at one point in time, as a grid of entries."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.colors import to_rgba
from matplotlib.patches import Patch
from matplotlib.ticker import MaxNLocator

from groupkit.internal.arguments import is_whole
from groupkit.internal.colours import leader_colour, term_colour
from groupkit.plain import cut
from groupkit.plot.axes import literal
from groupkit.plot.checks import check_run
from groupkit.plot.scene import Scene, StyleOptions, add_lanes, add_legend, add_title, height_of, make_scene
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.state import committed_steps, entries_at
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.schema import rows_of_kind
from groupkit.timeline.short_texts import command_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline


UNCOMMITTED, MISSING = (0, (3, 2)), (0, (1, 2))  # dash patterns for the border of a log entry


def logs(
    timeline: Timeline,
    *,
    at: float | None = None,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    indexes: tuple[int, int] | None = None,
    commands: bool = False,
) -> Axes:
    """Draws the peers' logs at one point in time, with a row for each peer and a column for each log index.

    Each cell is coloured and labelled with the term of its entry. With a bonded quorum, the label also names the
    leader. Peers that have left the group are omitted. The style of a cell shows the state of the entry:

    - Solid border: this peer knows that the entry is committed. If the nodes have no ``committed`` attribute, every
      entry has a solid border.
    - Pale, with a dashed border: this peer has the entry, but does not know it to be committed.
    - Empty, with a dotted border: only other peers have an entry at this index.
    - Grey, with a dot: the recording no longer contains the entry.

    Parameters
    ----------
    timeline : Timeline
        The run to plot, such as ``cluster.timeline``.
    at : float, optional
        The time at which to show the logs, in virtual seconds. Defaults to ``end``, or to the end of the timeline.
    ax : Axes, optional
        The axes to draw into. By default, a new figure is created.
    start : float, optional
        Start the columns at the lowest index that has been written since this time.
    end : float, optional
        The time at which to show the logs, if you do not pass ``at``.
    indexes : (int, int), optional
        The first and last log index to show, inclusive. If you pass neither ``indexes`` nor ``start``, the plot shows
        as many of the most recent entries as fit.
    commands : bool, default False
        Whether to label each cell with its command instead of its term.

    Returns
    -------
    Axes
    """
    check_run(timeline, ax, at=at, start=start, end=end)
    _check_log(timeline)
    moment = _moment(timeline, at, start, end)
    scene = make_scene(timeline, ax, None, None, height=height_of(len(timeline.peers)) * 0.9)
    log_of = entries_at(scene.rows, scene.peers, moment)
    gone = {peer for time, _, peer in rows_of_kind(scene.rows, "leave") if time <= moment}
    gone -= {span.peer for span in scene.roles if span.includes(moment)}  # these peers have rejoined
    scene = scene._replace(peers=[peer for peer in scene.peers if peer not in gone])
    log_of = {peer: log_of[peer] for peer in scene.peers}
    longest = max((log.last for log in log_of.values()), default=0)
    least_cell_pixels = 84 if commands else 24
    most_columns = max(4, int(scene.width / least_cell_pixels))
    first, last = _index_range(scene, longest, most_columns, start, moment, indexes)

    scene = scene._replace(start=first - 0.6, end=max(last, first + 3) + 0.6)  # from here on x is the log index
    scene.ax.set_xlim(scene.start, scene.end)
    scene.ax.set_xlabel("log index")
    scene.ax.xaxis.set_major_locator(MaxNLocator(integer=True))
    lane_of = add_lanes(scene, scene.peers)
    _label_roles(scene, moment)

    committed = committed_steps(scene.rows, scene.peers, timeline.start)
    cells = []
    for peer, log in log_of.items():
        committed_index = committed[peer].at(moment)
        for index in range(first, min(last, longest) + 1):
            is_committed = index <= committed_index or "committed" not in scene.has
            cells.append(LogCell(index, lane_of[peer], log.entry(index), index <= log.last, is_committed))
    _draw_boxes(scene, cells)
    _write_texts(scene, cells, commands or "term" not in scene.has)
    last = min(last, longest)
    part = f", indexes {first} to {last} of {longest}" if last - first + 1 < longest else ""
    if first > longest > 0:
        part = f", which end at index {longest}"
    add_title(scene, f"Logs at {moment:.4g} s{part}")
    add_legend(scene, _legend(scene, cells))
    return scene.ax


class LogCell(NamedTuple):
    """One index in the log of one peer."""

    column: int  # the log index
    lane: int
    entry: tuple[Any, ...] | None  # (term, command, identity); None if it is missing or no longer recorded
    in_log: bool  # whether the log of the peer reaches this index
    committed: bool  # whether the peer knows that it is committed


def _check_log(timeline: Timeline) -> None:
    """Raises a ``ValueError`` that explains what is missing if the nodes have no log that can be drawn."""
    has = attributes_of(timeline.recorder)
    if "log" in has:
        return
    shown: set[str] = set()
    for _, _, _, values in rows_of_kind(timeline.recorder.rows, "values"):
        shown.update(name for name, _ in values)
    missing = []
    if "term" not in has:
        missing.append("they have no integer `term`")
    if "log" in shown:
        missing.append(
            "their `log` is recorded as a plain value, because it has a different form (or, in a run that was saved by "
            "2.3 or earlier, because it is listed in `shows`)"
        )
    raise ValueError(
        "this plot needs nodes with a `term` and a `log`, which must be a list of (term, command), but "
        f"{', and '.join(missing) or 'they have no `log`'}; plot.spacetime(timeline) works for any run"
    )


def _moment(timeline: Timeline, at: float | None, start: float | None, end: float | None) -> float:
    """Validates the time arguments, and returns the time at which to show the logs."""
    last = timeline.end if end is None else min(float(end), timeline.end)  # like other plots, allow a later end
    if start is not None and end is not None and not start <= end:
        raise ValueError(f"the window from {start:g} s to {end:g} s is empty: start must be before end")
    moment = last if at is None else float(at)
    if not timeline.start - TIME_TOLERANCE <= moment <= timeline.end + TIME_TOLERANCE:
        raise ValueError(f"at={moment:g} is outside the run, which goes from {timeline.start:g} to {timeline.end:g} s")
    return min(max(moment, timeline.start), timeline.end)


def _index_range(
    scene: Scene, longest: int, most_columns: int, start: float | None, moment: float, indexes: tuple[int, int] | None
) -> tuple[int, int]:
    """Returns the first and the last index to draw. ``longest`` is the length of the longest log."""
    if indexes is not None:
        if not isinstance(indexes, tuple | list) or len(indexes) != 2 or not all(map(is_whole, indexes)):
            raise TypeError(f"indexes must be a pair of integers, (first, last), not {indexes!r}")
        first, last = map(int, indexes)
        if not 1 <= first <= last:
            raise ValueError(
                f"indexes=({first}, {last}) is not a valid range of log indexes: it must satisfy 1 <= first <= last"
            )
        return first, last
    if start is not None:
        log_rows = rows_of_kind(scene.rows, "log")
        written = [first_index for time, _, _, first_index, _, _, _ in log_rows if start <= time <= moment]
        first = max(1, min(written, default=longest - most_columns + 1))
        return first, max(first, min(longest, first + most_columns - 1))
    return max(1, longest - most_columns + 1), max(1, longest)


def _draw_boxes(scene: Scene, cells: Sequence[LogCell]) -> None:
    for line_style in ("solid", UNCOMMITTED, MISSING):
        alike = [cell for cell in cells if _border(cell) == line_style]
        boxes = [_box(cell.column, cell.lane) for cell in alike]
        faces = [_face(scene, cell) for cell in alike]
        edges = [leader_colour(cell.entry[0], scene.theme.dark) if cell.entry else scene.theme.idle for cell in alike]
        scene.ax.add_collection(
            PolyCollection(boxes, facecolors=faces, edgecolors=edges, linewidths=0.8, linestyles=line_style, zorder=2)
        )


def _write_texts(scene: Scene, cells: Sequence[LogCell], commands: bool) -> None:
    """Writes the term or the command into each cell, unless the font would be too small to read."""
    cell_width = scene.pixels(1.0)
    letters = max((len(str(cell.entry[0])) for cell in cells if cell.entry), default=1)  # of the longest term
    size_for_width = cell_width / (letters + 1) / 0.62
    size_for_height = float(scene.ax.get_window_extent().height) / max(1, len(scene.peers)) * 0.5
    size = min(9.0, min(size_for_width, size_for_height) * 72 / scene.dpi)
    if size < 4:
        return
    style: StyleOptions = {"ha": "center", "va": "center", "fontsize": size, "zorder": 3}
    for cell in cells:
        if not cell.in_log:
            continue
        if cell.entry is None:
            text, colour = "·", scene.theme.ink
        else:
            term, command = cell.entry[:2]
            text, colour = _command(command, cell_width, size) if commands else str(term), scene.theme.ink
        scene.ax.text(cell.column, cell.lane, literal(text), color=colour, **style)


def _border(cell: LogCell) -> Any:
    if not cell.in_log:
        return MISSING
    return "solid" if cell.committed else UNCOMMITTED


def _face(scene: Scene, cell: LogCell) -> tuple[float, float, float, float]:
    colour = scene.theme.none if cell.entry is None else term_colour(cell.entry[0], scene.theme.dark)
    return to_rgba(colour, 0.0 if not cell.in_log else 0.5 if cell.committed else 0.12)


def _box(index: int, lane: int) -> list[tuple[float, float]]:
    left, right, low, high = index - 0.42, index + 0.42, lane + 0.34, lane - 0.34
    return [(left, low), (right, low), (right, high), (left, high)]


def _command(command: Any, pixels: float, font_size: float) -> str:
    text = command_text(command)
    return "–" if text == "no-op" else cut(text, max(2, int(pixels / (font_size * 0.85))))


def _label_roles(scene: Scene, moment: float) -> None:
    """Appends "leads", "stands" or "down" to the name of each peer that is a leader, a candidate or down."""
    roles = {span.peer: span.role for span in scene.roles if span.includes(moment)}
    words = {"leader": " leads", "candidate": " (candidate)", "down": " down"}
    shown = [scene.peers[int(lane)] for lane in scene.ax.get_yticks()]
    size = scene.ax.get_yticklabels()[0].get_fontsize() if shown else 10
    names = [literal(f"{peer}{words.get(roles.get(peer, ''), '')}") for peer in shown]
    scene.ax.set_yticks(scene.ax.get_yticks(), names, fontsize=size)
    for tick, peer in zip(scene.ax.get_yticklabels(), shown):
        tick.set_color(scene.theme.quiet if roles.get(peer) == "down" else scene.theme.ink)
        tick.set_fontweight("bold" if roles.get(peer) == "leader" else "normal")


def _legend(scene: Scene, cells: Sequence[LogCell]) -> list[Patch]:
    solid = "committed on this peer" if "committed" in scene.has else "entry"
    labels: dict[Any, str] = {"solid": solid, UNCOMMITTED: "not known to be committed", MISSING: "missing"}
    used = {_border(cell) for cell in cells}
    return [
        Patch(facecolor="none", edgecolor=scene.theme.soft, linestyle=line_style, linewidth=0.8, label=label)
        for line_style, label in labels.items()
        if line_style in used
    ]
