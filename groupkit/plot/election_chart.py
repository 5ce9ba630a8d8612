"""The plot of the elections."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

from groupkit.plot.axes import HATCH_FAILED
from groupkit.plot.checks import check_run, window
from groupkit.plot.scene import Entry, Look, Scene, add_legend, add_title, height_of, lanes, scene
from groupkit.timeline.analysis.periods import DOWN, Election, history_of
from groupkit.timeline.pictures.colours import term_colour

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

MOST_COLUMNS = 36
MOST_HORIZONTAL = 12  # columns; the labels of more are vertical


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


class Ballot(NamedTuple):
    """A column: an election, how many equal rounds it stands for, and the votes (True: yes)."""

    election: Election
    rounds: int
    answers: dict[str, bool]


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
