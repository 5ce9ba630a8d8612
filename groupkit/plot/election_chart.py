"""``plot.elections``: who voted for whom, with a column for each election."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from groupkit.internal.colours import leader_colour, term_colour
from groupkit.plot.alt_text import display_with_narrow_image
from groupkit.plot.checks import check_run, window
from groupkit.plot.scene import (
    LegendEntry,
    Scene,
    StyleOptions,
    add_lanes,
    add_legend,
    add_title,
    height_of,
    make_scene,
)
from groupkit.timeline.analysis.elections import Election
from groupkit.timeline.analysis.periods import periods_of

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

MAX_COLUMNS = 36
MAX_NARROW_COLUMNS = 7  # the most columns whose labels fit into the narrow image beside a dashboard
MAX_HORIZONTAL_LABELS = 12  # with more columns than this, the labels are rotated


def elections(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
) -> Axes:
    """Draws who voted for whom, with a row for each peer and a column for each election.

    A star in the colour of the term marks the candidate, and is filled if the candidate won. A filled circle is a vote
    granted, a hollow circle is a vote refused, and a grey cross is a peer that was down. An empty cell means that the
    peer did not respond. Each column is labelled with the term, the start time and the outcome. Elections that were
    lost or timed out have a grey background.

    Columns labelled "pre" are pre-votes. A successful pre-vote is not drawn, because the real election follows it.
    Consecutive identical pre-votes by the same peer share one column, with a count such as "×3". If there are too many
    columns, only the most recent are drawn, and the title says so.

    Parameters
    ----------
    timeline : Timeline
        The run to plot, such as ``cluster.timeline``.
    ax : Axes, optional
        The axes to draw into. By default, a new figure is created.
    start, end : float, optional
        Draw only the elections that began between these times, in virtual seconds. Defaults to the whole run.
    around : float, optional
        A time to zoom in on, such as the time of a crash. Cannot be combined with ``start`` or ``end``.

    Returns
    -------
    Axes
    """
    check_run(timeline, ax, "election", start=start, end=end, around=around)
    start, end = window(timeline, start, end, around)
    scene = make_scene(timeline, ax, start, end, height=height_of(len(timeline.peers)) + 0.5)
    columns = _columns(scene)
    shown = columns[-MAX_COLUMNS:]

    scene = scene._replace(start=-0.6, end=max(4, len(shown)) - 0.4)  # from here on, x is the column number
    scene.ax.set_xlim(scene.start, scene.end)
    scene.ax.set_xlabel("")
    lane_of = add_lanes(scene, scene.peers)
    for x, column in enumerate(shown):
        _draw_column(scene, x, column, lane_of)
    _label_columns(scene, shown)
    _draw_crosses(scene, shown, lane_of)
    outcomes = [column.election.outcome for column in columns if not column.election.pre]
    omitted = f"; the newest {len(shown)} columns of {len(columns)}" if len(shown) < len(columns) else ""
    title = f"Elections: {len(outcomes)} held, {outcomes.count('won')} won{omitted}"
    add_title(scene, title)
    add_legend(scene, _legend(scene), 118 if len(shown) > MAX_HORIZONTAL_LABELS else 56)
    if ax is None and len(shown) <= MAX_NARROW_COLUMNS:
        display_with_narrow_image(scene.ax.figure, title)
    return scene.ax


class ElectionColumn(NamedTuple):
    """One column of the plot: an election, how many identical rounds it represents, and the votes (True if granted)."""

    election: Election
    rounds: int
    answers: dict[str, bool]


def _columns(scene: Scene) -> list[ElectionColumn]:
    """Returns the columns for the elections that began in the scene's time range, except successful pre-votes."""
    periods = periods_of(scene.timeline.recorder)
    columns: list[ElectionColumn] = []
    for election, candidacy in zip(periods.elections(scene.timeline.end), periods.candidacies):
        if not scene.start <= election.start <= scene.end or (election.pre and election.outcome == "won"):
            continue
        column = ElectionColumn(election, 1, candidacy.answers)
        if columns and _are_equal_pre_votes(columns[-1], column):
            columns[-1] = columns[-1]._replace(rounds=columns[-1].rounds + 1)
        else:
            columns.append(column)
    return columns


def _are_equal_pre_votes(first: ElectionColumn, second: ElectionColumn) -> bool:
    """Whether both columns are pre-votes with the same peer, term, outcome and answers."""
    a, b = first.election, second.election
    same_election = (a.peer, a.term, a.outcome) == (b.peer, b.term, b.outcome)
    return a.pre and b.pre and same_election and first.answers == second.answers


def _draw_column(scene: Scene, x: int, column: ElectionColumn, lane_of: dict[str, int]) -> None:
    election = column.election
    colour, full = term_colour(election.term, scene.theme.dark), leader_colour(election.term, scene.theme.dark)
    failed = election.outcome in ("lost", "timed out")
    tint, alpha = (scene.theme.band, 0.1) if failed else (colour, 0.1 if election.pre else 0.25)
    scene.ax.bar(x, len(lane_of), 0.8, -0.5, color=tint, alpha=alpha, linewidth=0, zorder=0)
    yes = [lane_of[peer] for peer, granted in column.answers.items() if granted and peer in lane_of]
    no = [lane_of[peer] for peer, granted in column.answers.items() if not granted and peer in lane_of]
    size = max(12.0, min(60.0, 900.0 / len(lane_of)))
    style: StyleOptions = {"s": size, "linewidths": 0.9, "zorder": 3, "edgecolors": full}
    scene.ax.scatter([x] * len(yes), yes, c=[colour], **style)
    scene.ax.scatter([x] * len(no), no, c=[scene.theme.paper], **style)
    if election.peer in lane_of:
        fill = full if election.outcome == "won" else scene.theme.paper
        scene.ax.scatter([x], [lane_of[election.peer]], marker="*", c=[fill], **{**style, "s": size * 4})


def _draw_crosses(scene: Scene, shown: Sequence[ElectionColumn], lane_of: dict[str, int]) -> None:
    """Draws a grey cross for each peer that was down when an election began and did not vote in it."""
    down = [span for span in scene.roles if span.role == "down" and span.peer in lane_of]
    cells = [
        (x, lane_of[span.peer])
        for x, column in enumerate(shown)
        for span in down
        if span.includes(column.election.start) and span.peer not in column.answers
    ]
    if cells:
        style: StyleOptions = {"marker": "x", "c": scene.theme.quiet, "s": 24, "linewidths": 1.4, "zorder": 3}
        scene.ax.scatter([x for x, _ in cells], [y for _, y in cells], **style)


def _label_columns(scene: Scene, shown: Sequence[ElectionColumn]) -> None:
    """Labels each column with its term, time and outcome. The labels are rotated if there are many columns."""
    labels = []
    for election, rounds, _ in shown:
        name = f"pre {election.term}" if election.pre else f"term {election.term}"
        name += f" ×{rounds}" if rounds > 1 else ""
        labels.append([name, f"{election.start:.4g} s", election.outcome])
    narrow = len(shown) > MAX_HORIZONTAL_LABELS
    texts = [(", " if narrow else "\n").join(parts) for parts in labels]
    scene.ax.set_xticks(range(len(shown)), texts, fontsize=7 if narrow else 8, rotation=90 if narrow else 0)
    scene.ax.tick_params(axis="x", length=0)
    for tick, column in zip(scene.ax.get_xticklabels(), shown):
        if column.election.outcome == "won":
            tick.set(fontweight="bold", color=leader_colour(column.election.term, scene.theme.dark))


def _legend(scene: Scene) -> list[LegendEntry]:
    none, ink = scene.theme.none, scene.theme.soft

    def mark(label: str, marker: str, face: str, edge: str) -> Line2D:
        return Line2D([], [], label=label, marker=marker, linestyle="none", markerfacecolor=face, markeredgecolor=edge)

    return [
        mark("candidate, won", "*", ink, ink),
        mark("yes", "o", none, ink),
        mark("no", "o", scene.theme.paper, ink),
        mark("down", "x", scene.theme.quiet, scene.theme.quiet),
        Patch(facecolor=scene.theme.band, alpha=0.15, linewidth=0, label="not won"),
    ]
