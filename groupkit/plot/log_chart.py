"""Plots of the logs at one moment, and of the elections of a run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.patches import Patch
from matplotlib.ticker import MaxNLocator

from groupkit.plain import cut
from groupkit.plot.axes import literal
from groupkit.plot.checks import check_run
from groupkit.plot.scene import Scene, add_legend, add_title, height_of, lanes, scene
from groupkit.timeline.analysis.state import entries_at
from groupkit.timeline.analysis.steps import committed_steps
from groupkit.timeline.pictures.colours import term_colour
from groupkit.timeline.short_texts import command_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

Slot = tuple[Any, ...] | None  # an entry as it is recorded: its term, its command
UNCOMMITTED, MISSING = (0, (3, 2)), (0, (1, 2))  # dashes of the border of a log entry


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
    """The logs at the moment ``at`` (virtual seconds; default ``end``, or now): a row a peer, a column an index.

    The colour of a cell is the term of its entry. Its text is the term too (in a bonded group with the leader), or with
    ``commands`` the command. Solid border: this peer knows that the entry is committed; dashed: not yet; dotted and
    empty: only other peers have it; grey with a dot: no longer recorded. ``indexes=(first, last)`` chooses the columns,
    both included. Otherwise they are the newest that fit, or with ``start`` those from the first written since then.
    """
    check_run(timeline, ax, "log", at=at, start=start, end=end)
    last = timeline.end if end is None else min(float(end), timeline.end)  # other plots accept a later end too
    if start is not None and end is not None and not start <= end:
        raise ValueError(f"the window from {start:g} s to {end:g} s is empty: give start before end")
    moment = last if at is None else float(at)
    if not timeline.start <= moment <= timeline.end:
        raise ValueError(f"at={moment:g} is outside the run, which goes from {timeline.start:g} to {timeline.end:g} s")
    whole = scene(timeline, ax, None, None, height=height_of(len(timeline.peers)) * 0.9)
    held = entries_at(whole.rows, whole.peers, moment)
    longest = max((log.last for log in held.values()), default=0)
    fit = max(4, int(whole.width / (84 if commands else 24)))
    first, last = _columns(whole, longest, fit, start, moment, indexes)
    view = whole._replace(start=first - 0.6, end=max(last, first + 3) + 0.6)
    commands = commands or "term" not in view.has
    view.ax.set_xlim(view.start, view.end)
    view.ax.set_xlabel("log index")
    view.ax.xaxis.set_major_locator(MaxNLocator(integer=True))
    place = lanes(view, view.peers)
    _label_roles(view, moment)
    done = {peer: line.at(moment) for peer, line in committed_steps(view.rows, view.peers, timeline.start).items()}
    cells = [
        Cell(i, place[peer], log.entry(i), i <= log.last, i <= done[peer] or "committed" not in view.has)
        for peer, log in held.items()
        for i in range(first, min(last, longest) + 1)
    ]
    _draw_cells(view, cells, commands)
    of = f", indexes {first} to {last} of {longest}" if last - first + 1 < longest else ""
    add_title(view, f"Logs at {moment:.4g} s{of}")
    add_legend(view, _log_legend(view, cells))
    return view.ax


class Cell(NamedTuple):
    """One index of one peer's log. ``committed``: whether that peer knows that it is."""

    column: int
    lane: int
    slot: Slot
    there: bool
    committed: bool


def _columns(
    at: Scene, longest: int, fit: int, start: float | None, moment: float, indexes: tuple[int, int] | None
) -> tuple[int, int]:
    if indexes is not None:
        if not isinstance(indexes, tuple | list) or [type(index) for index in indexes] != [int, int]:
            raise TypeError(f"indexes is (first, last), two whole numbers, not {indexes!r}")
        first, last = indexes
        if not 1 <= first <= last:
            raise ValueError(f"indexes=({first}, {last}) is no range of log indexes: they count from 1, first to last")
        return first, last
    if start is not None:
        written = [row[3] for row in at.rows if row[1] == "log" and start <= row[0] <= moment]
        first = max(1, min(written, default=longest - fit + 1))
        return first, max(first, min(longest, first + fit - 1))
    return max(1, longest - fit + 1), max(1, longest)


def _draw_cells(at: Scene, cells: Sequence[Cell], commands: bool) -> None:
    for style in ("solid", UNCOMMITTED, MISSING):
        some = [cell for cell in cells if _border(cell) == style]
        boxes = [_box(cell.column, cell.lane) for cell in some]
        faces = [_face(at, cell) for cell in some]
        edge, width = (at.theme.faint, 0.9) if style == MISSING else (at.theme.ink, 1.3)
        at.ax.add_collection(
            PolyCollection(boxes, facecolors=faces, edgecolors=edge, linewidths=width, linestyles=style, zorder=2)
        )
    room = at.pixels(1.0)
    letters = max((len(str(cell.slot[0])) for cell in cells if cell.slot), default=1)
    wide, high = room / (letters + 1) / 0.62, float(at.ax.get_window_extent().height) / max(1, len(at.peers)) * 0.5
    size = min(9.0, min(wide, high) * 72 / at.dpi)
    if size < 4:
        return
    for cell in cells:
        if cell.there:
            text = "·" if cell.slot is None else _command(cell.slot[1], room, size) if commands else str(cell.slot[0])
            grey = at.theme.ink if cell.slot is None else "#111111"
            at.ax.text(
                cell.column, cell.lane, literal(text), ha="center", va="center", fontsize=size, color=grey, zorder=3
            )


def _border(cell: Cell) -> Any:
    return MISSING if not cell.there else "solid" if cell.committed else UNCOMMITTED


def _face(at: Scene, cell: Cell) -> str:
    if not cell.there:
        return "none"
    return at.theme.none if cell.slot is None else term_colour(cell.slot[0], at.theme.dark)


def _box(index: int, lane: int) -> list[tuple[float, float]]:
    left, right, low, high = index - 0.42, index + 0.42, lane + 0.34, lane - 0.34
    return [(left, low), (right, low), (right, high), (left, high)]


def _command(command: Any, room: float, size: float) -> str:
    text = command_text(command)
    return "–" if text == "no-op" else cut(text, max(2, int(room / (size * 0.85))))


def _label_roles(at: Scene, moment: float) -> None:
    """After the name of each peer: leads, stands, down."""
    roles = {s.peer: s.role for s in at.roles if s.start <= moment}
    words = {"leader": " leads", "candidate": " stands", "down": " down"}
    shown = [at.peers[int(place)] for place in at.ax.get_yticks()]
    size = at.ax.get_yticklabels()[0].get_fontsize() if shown else 10
    names = [literal(f"{peer}{words.get(roles.get(peer, ''), '')}") for peer in shown]
    at.ax.set_yticks(at.ax.get_yticks(), names, fontsize=size)
    for tick, peer in zip(at.ax.get_yticklabels(), shown):
        tick.set_color(at.theme.red if roles.get(peer) == "down" else at.theme.ink)
        tick.set_fontweight("bold" if roles.get(peer) == "leader" else "normal")


def _log_legend(at: Scene, cells: Sequence[Cell]) -> list[Patch]:
    solid = "committed there" if "committed" in at.has else "entry"
    labels: dict[Any, str] = {"solid": solid, UNCOMMITTED: "not committed there yet", MISSING: "missing"}
    used = {_border(cell) for cell in cells}
    return [
        Patch(facecolor="none", edgecolor=at.theme.ink, linestyle=style, linewidth=1.2, label=label)
        for style, label in labels.items()
        if style in used
    ]
