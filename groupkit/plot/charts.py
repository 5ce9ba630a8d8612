"""Plots of the logs at one moment, and of the elections of a run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.collections import PolyCollection
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import MaxNLocator

from groupkit.plain import cut
from groupkit.plot.axes import (
    HATCH_FAILED,
    Entry,
    Look,
    Scene,
    add_legend,
    add_title,
    check_run,
    height_of,
    lanes,
    literal,
    scene,
    window,
)
from groupkit.timeline.analysis.periods import DOWN, Election, history_of
from groupkit.timeline.analysis.state import committed_steps, entries_at
from groupkit.timeline.pictures.colours import term_colour
from groupkit.timeline.sentences import command_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

Slot = tuple[Any, ...] | None  # an entry as it is recorded: its term, its command
UNCOMMITTED, MISSING = (0, (3, 2)), (0, (1, 2))  # dashes of the border of a log entry
MOST_COLUMNS = 36
MOST_HORIZONTAL = 12  # columns; the labels of more are vertical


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


def elections(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
) -> Axes:
    """Elections that began between ``start`` and ``end`` (virtual seconds), or ``around`` a moment, a column each.

    The star is the candidate, in the colour of the term. A filled mark is a yes, a hollow one a no, a red cross a peer
    that was down; an empty cell did not answer. Below: term, time and outcome (amber: not won). "pre" is a pre-vote. If
    it was won it is not drawn, as the election itself follows. Equal pre-votes of one peer in a row share a column
    ("×3"). If there are very many elections, only the newest are drawn, and the title says so.
    """
    check_run(timeline, ax, "election", start=start, end=end, around=around)
    start, end = window(timeline, start, end, around)
    whole = scene(timeline, ax, start, end, height=height_of(len(timeline.peers)) + 0.5)
    ballots = _ballots(whole)
    shown = ballots[-MOST_COLUMNS:]
    at = whole._replace(start=-0.6, end=max(4, len(shown)) - 0.4)
    at.ax.set_xlim(at.start, at.end)
    at.ax.set_xlabel("")
    place = lanes(at, at.peers)
    for column, ballot in enumerate(shown):
        _column(at, column, ballot, place)
    _labels(at, shown)
    _crosses(whole, shown, place)
    real = [ballot.election for ballot in ballots if not ballot.election.pre]
    omitted = f"; the newest {len(shown)} columns of {len(ballots)}" if len(shown) < len(ballots) else ""
    add_title(at, f"Elections: {len(real)} held, {sum(e.outcome == 'won' for e in real)} won{omitted}")
    add_legend(at, _ballot_legend(at), 118 if len(shown) > MOST_HORIZONTAL else 56)
    return at.ax


class Cell(NamedTuple):
    """One index of one peer's log. ``committed``: whether that peer knows that it is."""

    column: int
    lane: int
    slot: Slot
    there: bool
    committed: bool


class Ballot(NamedTuple):
    """A column: an election, how many equal rounds it stands for, and the votes (True: yes)."""

    election: Election
    rounds: int
    answers: dict[str, bool]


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


def _ballots(at: Scene) -> list[Ballot]:
    history = history_of(at.timeline.recorder)
    ballots: list[Ballot] = []
    for election, candidacy in zip(history.elections(at.timeline.end), history.candidacies):
        if not at.start <= election.start <= at.end or (election.pre and election.outcome == "won"):
            continue
        ballot = Ballot(election, 1, candidacy.answers)
        if ballots and _same(ballots[-1], ballot):
            ballots[-1] = ballots[-1]._replace(rounds=ballots[-1].rounds + 1)
        else:
            ballots.append(ballot)
    return ballots


def _same(one: Ballot, two: Ballot) -> bool:
    """Whether two pre-votes in a row are equal: the same peer, term, outcome and answers."""
    a, b = one.election, two.election
    return a.pre and b.pre and (a.peer, a.term, a.outcome) == (b.peer, b.term, b.outcome) and one.answers == two.answers


def _column(at: Scene, column: int, ballot: Ballot, place: dict[str, int]) -> None:
    election, ink = ballot.election, at.theme.ink
    colour = term_colour(election.term, at.theme.dark)
    failed = election.outcome in ("lost", "timed out")
    top, high = -0.5, len(place)
    at.ax.bar(column, high, 0.8, top, color=colour, alpha=0.1 if election.pre else 0.3, linewidth=0, zorder=0)
    if failed:
        look: Look = {"facecolor": "none", "edgecolor": at.theme.amber, "hatch": HATCH_FAILED, "alpha": 0.5}
        at.ax.bar(column, high, 0.8, top, linewidth=0, zorder=0.5, **look)
    yes = [place[p] for p, granted in ballot.answers.items() if granted and p in place]
    no = [place[p] for p, granted in ballot.answers.items() if not granted and p in place]
    size = max(12.0, min(60.0, 900.0 / len(place)))
    look = {"s": size, "linewidths": 0.9, "zorder": 3, "edgecolors": ink}
    at.ax.scatter([column] * len(yes), yes, c=[colour], **look)
    at.ax.scatter([column] * len(no), no, c=[at.theme.paper], **look)
    if election.peer in place:
        look = {**look, "s": size * 2.6, "edgecolors": at.theme.gold if election.outcome == "won" else ink}
        at.ax.scatter([column], [place[election.peer]], marker="*", c=[colour], **{**look, "linewidths": 1.3})


def _crosses(at: Scene, shown: Sequence[Ballot], place: dict[str, int]) -> None:
    away = at.bands(DOWN)
    cells = [
        (column, place[band.label])
        for column, ballot in enumerate(shown)
        for band in away
        if band.label in place and band.start <= ballot.election.start < band.end
    ]
    if cells:
        look: Look = {"marker": "x", "c": at.theme.red, "s": 24, "linewidths": 1.4, "zorder": 3}
        at.ax.scatter([x for x, _ in cells], [y for _, y in cells], **look)


def _labels(at: Scene, shown: Sequence[Ballot]) -> None:
    """Term, time and outcome under each column; vertical if there are many."""
    labels = []
    for election, rounds, _ in shown:
        name = f"{'pre ' if election.pre else 'term '}{election.term}{f' ×{rounds}' if rounds > 1 else ''}"
        labels.append([name, f"{election.start:.4g} s", election.outcome])
    narrow = len(shown) > MOST_HORIZONTAL
    texts = [(", " if narrow else "\n").join(parts) for parts in labels]
    at.ax.set_xticks(range(len(shown)), texts, fontsize=7 if narrow else 8, rotation=90 if narrow else 0)
    at.ax.tick_params(axis="x", length=0)
    for tick, ballot in zip(at.ax.get_xticklabels(), shown):
        if ballot.election.outcome == "won":
            tick.set_fontweight("bold")


def _ballot_legend(at: Scene) -> list[Entry]:
    none, ink = at.theme.none, at.theme.ink

    def mark(label: str, marker: str, face: str, edge: str) -> Line2D:
        return Line2D([], [], label=label, marker=marker, linestyle="none", markerfacecolor=face, markeredgecolor=edge)

    return [
        mark("candidate, won", "*", none, at.theme.gold),
        mark("yes", "o", none, ink),
        mark("no", "o", at.theme.paper, ink),
        mark("down", "x", at.theme.red, at.theme.red),
        Patch(facecolor="none", edgecolor=at.theme.amber, hatch=HATCH_FAILED, linewidth=0, label="not won"),
    ]
