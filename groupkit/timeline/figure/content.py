"""Collects what the figure shows of a part of a run: bars, committed indexes and restarts, without any pixels."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from groupkit.timeline.analysis.periods import BAR, REVERTED, periods_of
from groupkit.timeline.analysis.periods import DOWN as PEER_DOWN
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.figure.bars import DOWN, FAULT
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording


class Bar(NamedTuple):
    """A ``Sign`` of ``bars.py`` from ``start`` to ``end`` (virtual seconds). Bars of one ``subject`` share a row."""

    subject: str
    start: float
    end: float
    look: str
    term: int | None
    labels: Sequence[str]


class Restart(NamedTuple):
    """The moment at which a peer that was down runs again."""

    time: float
    peer: str


class Fall(NamedTuple):
    """The moment at which the committed index of a peer went back."""

    time: float
    peer: str
    before: int
    after: int


class Commits(NamedTuple):
    """The middle lane: the committed index of the group, and of each peer. ``original``: that of another run."""

    group: Steps
    peers: Mapping[str, Steps]
    restarts: Sequence[Restart]
    falls: Sequence[Fall]
    original: Steps | None = None


class Content(NamedTuple):
    """The three lanes, up to the time ``now``. A lane is None if the protocol has no such thing."""

    leaders: Sequence[Bar] | None
    commits: Commits | None
    faults: Sequence[Bar]
    now: float


def content_of(run: Recording, start: float, end: float) -> Content:
    """Returns what happened from ``start`` to ``end`` (virtual seconds). A bar that reaches beyond them is not cut."""
    has = attributes_of(run.recorder)
    periods = [period for period in periods_of(run.recorder).since(start).values() if period.start <= end]
    leaders: list[Bar] = []
    faults: list[Bar] = []
    restarts, falls = [], []
    for period in periods:
        name = str(period.peer)
        if period.kind == BAR:
            bar = Bar(name, period.start, run.end if period.end is None else period.end, *period.details)
            if bar.end > bar.start or bar.look == DOWN or period.end is None:  # a restart at once is shown, too
                lane = faults if bar.look in (DOWN, FAULT) else leaders
                lane.append(bar)
        elif period.kind == PEER_DOWN and period.end is not None:
            restarts.append(Restart(period.end, name))
        elif period.kind == REVERTED:
            falls.append(Fall(period.start, name, *period.details))
    commits = None
    if "committed" in has:
        present = present_of(run.recorder)
        peers = {peer: line.between(start, end) for peer, line in present.committed.items()}
        commits = Commits(present.group.between(start, end), peers, sorted(restarts), falls)
    return Content(leaders if "leader" in has else None, commits, faults, min(end, run.end))
