"""Plots of one run: committed index, leadership, roles, logs and elections."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection, PolyCollection
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import MaxNLocator

from groupkit.plain import cut
from groupkit.plot.axes import (
    BAR,
    HATCH_DOWN,
    HATCH_FAILED,
    Entry,
    Look,
    Points,
    Scene,
    add_legend,
    add_title,
    as_points,
    axis_bars,
    bars,
    check_run,
    down_sets,
    draw_cuts,
    draw_peer_faults,
    fitting_text,
    height_of,
    lanes,
    literal,
    marks,
    peers_by_place,
    scene,
    short_names,
    stairs,
    thin,
    window,
)
from groupkit.timeline import spans
from groupkit.timeline.colours import ink_on_term, term_colour
from groupkit.timeline.periods import DOWN, FAILED, NOBODY, Election, Leadership, history_of
from groupkit.timeline.sentences import command_text, counted
from groupkit.timeline.state import Steps, committed_steps, entries_at

if TYPE_CHECKING:
    from groupkit.timeline.spans import RoleSpan
    from groupkit.timeline.timeline import Timeline

MOST_WIN_LINES = 20  # of more wins there are only ticks, no lines from top to bottom
DASHES = ("solid", (0, (6, 2)), (0, (2, 1.5)), (0, (7, 2, 1.5, 2)), (0, (1, 1)), (0, (10, 3)))
ROLE_HIGH = {"follower": 0.3, "candidate": 0.5, "observer": 0.18}  # in lanes; a leader has 0.7
Slot = tuple[Any, ...] | None  # an entry as it is recorded: its term, its command
UNCOMMITTED, MISSING = (0, (3, 2)), (0, (1, 2))  # dashes of the border of a log entry
MOST_COLUMNS = 36
MOST_HORIZONTAL = 12  # columns; the labels of more are vertical


def committed(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
) -> Axes:
    """Committed index of each peer over virtual time, from ``start`` to ``end`` (s; default: the whole run), or
    ``around`` a moment, such as that of a crash, with the time that an election takes.

    Each peer has a step line with its name at the end. While it leads, the line is thick and has the colour of the
    term. In the background: a band for each term with a gold tick for the won election. Bars along the time axis: red
    while a peer is down, grey while links are cut, amber for elections without a winner. A step down is red and
    labelled; it happens only with a bonded quorum.
    """
    check_run(timeline, ax, "committed", start=start, end=end, around=around)
    start, end = window(timeline, start, end, around)
    at = scene(timeline, ax, start, end, height=4.2)
    lines = committed_steps(at.rows, at.peers, timeline.start)
    drawn = {peer: as_points(line) for peer, line in lines.items()}
    led = at.led
    highest = max((stairs(steps, at.start, at.end)[1].max() for steps in drawn.values()), default=0.0)
    at.ax.set_ylim(0, max(1.0, highest) * 1.12)
    at.ax.set_ylabel("committed index")
    at.ax.yaxis.set_major_locator(MaxNLocator(integer=True))
    legend = _background(at, led)
    legend += _leaders(at, drawn, led)
    _peers(at, drawn)
    legend += _reverted(at)
    _names(at, lines)
    for side in ("right", "top"):
        at.ax.spines[side].set_visible(False)
    add_title(at, "Committed index", above=12)  # behind the names of the leaders
    add_legend(at, legend)
    return at.ax


def leadership(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
) -> Axes:
    """Who led when: a lane for each peer that ever led, with a bar in the colour of the term, from ``start`` to ``end``
    (virtual seconds; default: the whole run), or ``around`` a moment.

    The lowest lane shows when nobody led, with failed elections in amber. Gold ticks are won elections. Red: the peer
    was down. A grey bar along the time axis: links were cut.
    """
    check_run(timeline, ax, "leader", start=start, end=end, around=around)
    start, end = window(timeline, start, end, around)
    led = history_of(timeline.recorder).leaderships(timeline.end)
    names = [peer for peer in peers_by_place(timeline) if any(span.leader == peer for span in led)]
    at = scene(timeline, ax, start, end, height=height_of(len(names) + 1))
    place = lanes(at, [*names, NOBODY])
    for span in led:
        _draw_leadership(at, span, place[span.leader])
    legend = _downs(at, place)
    legend += _lane_wins(at, led, place)
    gaps = [at.clip(gap.start, gap.end) for gap in at.bands(NOBODY)]
    y = (place[NOBODY] - 0.2, 0.4)
    bars(at, gaps, y, facecolor=at.theme.none, edgecolor=at.theme.faint, linewidth=0.8)
    failed = _failed_elections(at)
    if failed:
        look: Look = {"facecolor": at.theme.amber, "hatch": HATCH_FAILED, "edgecolor": at.theme.ink, "linewidth": 0}
        wide = [(start, max(end, start + at.seconds(2))) for start, end in failed]
        bars(at, wide, y, zorder=2, **look)
        legend.append(Patch(label="election without a winner", **look))
    legend += draw_cuts(at, label=False) + draw_peer_faults(at, place)
    total = sum(b - a for a, b in gaps)
    add_title(at, f"Leadership: nobody led for {total:.3g} of {at.end - at.start:.3g} s")
    add_legend(at, legend)
    return at.ax


def roles(
    timeline: Timeline,
    *,
    ax: Axes | None = None,
    start: float | None = None,
    end: float | None = None,
    around: float | None = None,
) -> Axes:
    """The role of each peer, in the colour of its term, from ``start`` to ``end`` (virtual seconds; default: the whole
    run), or ``around`` a moment.

    Leaders have high bars with a gold edge, candidates a dashed edge, observers are low and hatched.
    """
    check_run(timeline, ax, "role", start=start, end=end, around=around)
    start, end = window(timeline, start, end, around)
    at = scene(timeline, ax, start, end, height=height_of(len(timeline.peers)))
    place = lanes(at, at.peers)
    found = at.roles
    for spell in found:
        if spell.role not in ("leader", "down"):
            _spell(at, spell, place[spell.peer])
    led = at.led
    for span in led:
        _draw_leadership(at, span, place[span.leader])
    leader = Patch(facecolor=at.theme.none, edgecolor=at.theme.gold, linewidth=1.5, label="leader")
    legend: list[Entry] = [leader] if led or "election" in at.has else []
    shown = {spell.role for spell in found if at.inside(spell.start, spell.end)}
    legend += [Patch(facecolor=at.theme.none, label=role, **_look(at, role)) for role in ROLE_HIGH if role in shown]
    legend += _downs(at, place) + _lane_wins(at, led, place) + draw_cuts(at, label=False) + draw_peer_faults(at, place)
    add_title(at, "Roles, in the colour of the term" if "term" in at.has else "Roles")
    add_legend(at, legend)
    return at.ax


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


def _background(at: Scene, led: list[Leadership]) -> list[Entry]:
    """Terms, won and failed elections, cut links and peers that are down. Returns entries for the legend."""
    legend: list[Entry] = []
    for span in spans.terms_on_top(led) if "term" in at.has else ():
        colour = term_colour(span.term, at.theme.dark)
        bars(at, [(span.start, span.end)], full=True, facecolor=colour, alpha=0.12, linewidth=0, zorder=0)
    for start, end, choices in spans.captions(led) if "term" in at.has else _leaders_by_name(led):
        fitting_text(at, start, end, choices, y=1.01, colour=at.theme.ink)
    wins = [span.start for span in led if at.start <= span.start <= at.end]
    if wins:
        legend.append(_win_ticks(at, wins))
    failed = _failed_elections(at)
    if failed:
        legend.append(axis_bars(at, failed, 1, at.theme.amber, "election without a winner"))
    legend += draw_cuts(at, y=BAR * 4.5) + draw_peer_faults(at)
    sets = [band for band in down_sets(at) if at.inside(band.start, band.end)]
    if sets:
        legend.append(axis_bars(at, [(band.start, band.end) for band in sets], 2, at.theme.red, "peer down"))
        for band in sets:
            who = f"{band.label} peers" if band.label.isdigit() else band.label
            fitting_text(at, band.start, band.end, [f"{who} down", band.label], y=BAR * 7.5, colour=at.theme.red)
    return legend


def _failed_elections(at: Scene) -> list[tuple[float, float]]:
    """The visible times of elections without a winner."""
    return [at.clip(band.start, band.end) for band in spans.union(at.bands(FAILED))]


def _leaders_by_name(led: list[Leadership]) -> list[tuple[float, float, list[str]]]:
    """As ``spans.captions``, for protocols without terms."""
    stretches = [(start, end, sorted(r.leader for r in by)) for start, end, by in spans.leaders_over_time(led)]
    return [(start, end, [f"{' and '.join(by)} {'lead' if by[1:] else 'leads'}"]) for start, end, by in stretches]


def _win_ticks(at: Scene, times: Sequence[float]) -> Line2D:
    """A gold tick at the top for each election won. Returns its entry for the legend."""
    look: Look = {"color": at.theme.gold, "marker": "v", "linestyle": "none"}
    look |= {"markeredgecolor": at.theme.ink, "markeredgewidth": 0.6}
    along = at.ax.get_xaxis_transform()
    at.ax.plot(times, np.full(len(times), 0.985), transform=along, clip_on=False, zorder=6, markersize=7, **look)
    if len(times) <= MOST_WIN_LINES:
        line: Look = {"color": at.theme.gold, "linewidth": 0.9, "alpha": 0.5, "zorder": 0.8}
        at.ax.vlines(times, 0, 1, transform=along, **line)
    return Line2D([], [], label="wins an election" if "election" in at.has else "begins to lead", **look)


def _leaders(at: Scene, lines: dict[str, Points], led: list[Leadership]) -> list[Entry]:
    shown = [span for span in led if at.inside(span.start, span.end)]
    for span in shown:
        start, end = at.clip(span.start, span.end)
        x, y = thin(stairs(lines[span.leader], start, end), at.start, at.end)
        at.ax.plot(x, y, color=term_colour(span.term, at.theme.dark), linewidth=5.5, zorder=2, solid_capstyle="butt")
    if not shown:
        return []
    return [
        Line2D(
            [],
            [],
            color=term_colour(shown[-1].term, at.theme.dark),
            linewidth=5.5,
            label="leads (colour of the term)" if "term" in at.has else "leads",
        )
    ]


def _peers(at: Scene, lines: dict[str, Points]) -> None:
    """A line for each peer, dotted and thin while it is down."""
    few = len(lines) <= len(DASHES)
    away = at.bands(DOWN)
    for place, (peer, line) in enumerate(lines.items()):
        up, down = [], []
        edge = at.start
        for band in [b for b in away if b.label == peer]:
            begin, stop = at.clip(band.start, band.end)
            up.append((edge, begin))
            down.append((begin, np.nextafter(stop, begin)))  # it falls to 0 only at the restart
            edge = stop
        up.append((edge, at.end))
        look: Look = {"colors": at.theme.ink, "zorder": 3}
        for pieces, linewidth, style in (
            (up, 1.3 if few else 0.9, DASHES[place] if few else "solid"),
            (down, 0.7, "dotted"),
        ):
            corners = [np.column_stack(thin(stairs(line, a, b), at.start, at.end)) for a, b in pieces if a < b]
            at.ax.add_collection(
                LineCollection(corners, linewidths=linewidth, linestyles=style, alpha=1.0 if few else 0.6, **look),
                autolim=False,
            )


def _reverted(at: Scene) -> list[Entry]:
    """Steps down in red, with one label for those close together."""
    found = [fall for fall in history_of(at.timeline.recorder).reverted if at.start <= fall[0] <= at.end]
    if not found:
        return []
    at.ax.vlines(
        [f[0] for f in found], [f[2] for f in found], [f[1] for f in found], colors=at.theme.red, linewidth=3, zorder=5
    )
    groups: list[list[tuple[float, int, int, str]]] = []
    for fall in found:
        if groups and at.pixels(fall[0] - groups[-1][0][0]) < 60:
            groups[-1].append(fall)
        else:
            groups.append([fall])
    for group in groups:
        deepest = max(group, key=lambda fall: fall[1] - fall[2])
        names = literal(short_names(sorted({fall[3] for fall in group})))
        at.ax.annotate(
            f"{names} went back\n{deepest[1]} → {deepest[2]}", (deepest[0], deepest[2]), (5, 2), color=at.theme.red,
            fontsize=8, textcoords="offset points", va="bottom", zorder=7, fontweight="bold",
        )  # fmt: skip
    return [Line2D([], [], color=at.theme.red, linewidth=3, label="went back")]


def _names(at: Scene, lines: dict[str, Steps]) -> None:
    """Names at the right end (one label for peers at the same height), and where a peer is far behind."""
    at_end = sorted((line.at(at.end), place, peer) for place, (peer, line) in enumerate(lines.items()))
    low, high = at.ax.get_ylim()
    pixel = (high - low) / max(1.0, float(at.ax.get_window_extent().height))
    groups: list[tuple[float, list[tuple[int, str]]]] = []
    for value, place, peer in at_end:
        if groups and value - groups[-1][0] < 13 * pixel:
            groups[-1][1].append((place, peer))
        else:
            groups.append((float(value), [(place, peer)]))
    for height, members in groups:
        text = literal(short_names([peer for _, peer in sorted(members)]))
        at.ax.annotate(
            text, (at.end, height), (5, 0), textcoords="offset points", va="center", fontsize=9, color=at.theme.ink,
            annotation_clip=False,
        )  # fmt: skip
    _laggards(at, lines, 13 * pixel)


def _laggards(at: Scene, lines: dict[str, Steps], apart: float) -> None:
    """Write the name of a running peer where it is furthest behind the others, if that lasts."""
    moments = np.linspace(at.start, at.end, 240)
    heights = {peer: np.array([line.at(t) for t in moments], float) for peer, line in lines.items()}
    if not heights:
        return
    top = np.max(list(heights.values()), axis=0)
    for band in at.bands(DOWN):
        heights[band.label][(moments >= band.start) & (moments < band.end)] = np.inf
    places: dict[tuple[int, float], list[str]] = {}
    for peer, height in heights.items():
        lag = np.where((height > 0) & np.isfinite(height), top - height, 0)  # after a restart it begins at 0
        furthest = int(np.argmax(lag))
        if np.count_nonzero(lag > 2 * apart) > 7 and moments[furthest] < at.end - at.seconds(60):
            places.setdefault((furthest, float(height[furthest])), []).append(peer)
    for (column, low), names in places.items():
        at.ax.annotate(
            literal(short_names(names)), (float(moments[column]), low), (-3, 2), textcoords="offset points", ha="right",
            va="bottom", fontsize=8, color=at.theme.ink, zorder=6,
        )  # fmt: skip


def _look(at: Scene, role: str) -> Look:
    if role == "candidate":
        return {"edgecolor": at.theme.ink, "linestyle": (0, (2, 1.5)), "linewidth": 1.0}
    return {"edgecolor": at.theme.faint, "linewidth": 0.0, "hatch": "||" if role == "observer" else ""}


def _spell(at: Scene, spell: RoleSpan, lane: int) -> None:
    high = ROLE_HIGH.get(spell.role, 0.3)
    colour = term_colour(spell.term, at.theme.dark)
    bars(at, [(spell.start, spell.end)], (lane - high / 2, high), facecolor=colour, zorder=1.5, **_look(at, spell.role))
    if len(at.peers) < 16:
        texts = [f"term {spell.term}", str(spell.term)] if "term" in at.has else []
        if spell.role not in ROLE_HIGH:
            texts = [", ".join([spell.role, *texts[:1]]), spell.role]
        _write(at, spell.start, spell.end, lane, spell.term, texts, 7)


def _draw_leadership(at: Scene, span: Leadership, lane: int) -> None:
    colour = term_colour(span.term, at.theme.dark)
    look: Look = {"facecolor": colour, "edgecolor": at.theme.gold, "linewidth": 1.5}
    bars(at, [(span.start, span.end)], (lane - 0.35, 0.7), zorder=2, **look)
    followers = counted(span.followers_max, "follower")
    texts = [f"leads term {span.term} with {followers}", f"term {span.term}", str(span.term)]
    _write(at, span.start, span.end, lane, span.term, texts if "term" in at.has else [], 8)


def _write(at: Scene, start: float, end: float, lane: int, term: int, choices: Sequence[str], size: float) -> None:
    """Write the first of ``choices`` that fits into the middle of a bar."""
    start, end = at.clip(start, end)
    if text := at.fitting(choices, size, at.pixels(end - start) - 14):
        ink = ink_on_term(term, at.theme.dark)
        look: Look = {"ha": "center", "va": "center", "fontsize": size, "color": ink, "zorder": 4, "clip_on": True}
        at.ax.text((start + end) / 2, lane, literal(text), **look)


def _downs(at: Scene, place: dict[str, int]) -> list[Entry]:
    """A red-crossed bar in its lane while a peer is down."""
    bands = [b for b in at.bands(DOWN) if b.label in place]
    look: Look = {"facecolor": at.theme.none, "edgecolor": at.theme.red, "hatch": HATCH_DOWN, "linewidth": 0.8}
    for band in bands:
        bars(at, [(band.start, band.end)], (place[band.label] - 0.25, 0.5), zorder=1.6, alpha=0.8, **look)
    return [Patch(label="down", **look)] if bands else []


def _lane_wins(at: Scene, led: Sequence[Leadership], place: dict[str, int]) -> list[Entry]:
    wins = [(span.start, place[span.leader] - 0.42) for span in led]
    label = "wins" if "election" in at.has else "begins to lead"
    return marks(at, wins, label, clip=False, color=at.theme.gold, marker="v")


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
