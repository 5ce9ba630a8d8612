"""Collects what the figure of a run shows in a window of time, without any pixels. ``layout.py`` draws it.

The figure has three *lanes* along one time axis: the leaders, the committed indexes, and the faults. A ``Bar`` is a
labelled period in a lane, such as "a leads term 2", and its ``style`` says what kind it is. A *fork* is a run that
repeats another one, the *original*, with a change. Its figure also shows the original, which its ``meta`` has.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from groupkit.timeline.analysis.branches import Branch
from groupkit.timeline.analysis.derived_rows import has_diverged
from groupkit.timeline.analysis.period_log import ABSENT, REMOVED
from groupkit.timeline.analysis.period_log import REVERTED as INDEX_FELL
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import (
    DOWN,
    DURATION,
    FAULT,
    LEADERLESS,
    LEADS,
    MARK,
    MINORITY,
    OUTAGE,
    REVERTED,
    STUCK,
    VIOLATION,
    Bar,
)
from groupkit.timeline.content.bars.harm import outage_bars, wait_bars
from groupkit.timeline.content.bars.leader_bars import with_outages
from groupkit.timeline.content.bars.reverts import Reverted
from groupkit.timeline.content.bars.run_bars import bars_between, run_bars_of
from groupkit.timeline.content.bars.stored_bars import as_stored, from_pickle, from_stored
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording

LANES: Final = {  # the style of a bar -> the field of ``Content`` that has it
    **dict.fromkeys((LEADS, MINORITY, LEADERLESS), "leaders"),
    **dict.fromkeys((DOWN, FAULT), "faults"),
    OUTAGE: "outages",
    STUCK: "stuck",
    REVERTED: "writes",
    **dict.fromkeys((MARK, VIOLATION), "marks"),
}
STYLES_WITHOUT_LENGTH: Final = (DOWN, REVERTED, MARK, VIOLATION)  # these bars are drawn even if they last no time
ORIGINAL_SAMPLES: Final = 1000  # of the committed index of a fork's original, over its whole length
EXACT_STEPS: Final = (1000, 4000)  # so many of its steps before and after the beginning of the fork are all kept
OLD_TIMES_NOTES: Final = (
    "The recorded calls keep their old times; only cluster.client() reacts to this fork",
    "Calls keep their old times; use cluster.client()",
    "Calls keep their old times",
)


class Fall(NamedTuple):
    """The moment at which the committed index of a peer went back, or without a peer, at which writes were ``lost``."""

    time: float
    peer: str
    before: int
    after: int
    lost: int = 0


class Absence(NamedTuple):
    """A period in which a peer cannot be behind: it was not in the group, was a former voter, or had diverged."""

    peer: str
    start: float
    end: float


class Commits(NamedTuple):
    """The middle lane: the committed index of the group, and of each peer.

    ``original``: that of the run that was forked. It ends at its last point. ``branches``: those of other histories.
    """

    group: Steps
    peers: Mapping[str, Steps]
    kept: Mapping[str, Steps]  # of a peer that has restarted, and has its entries, but does not know its index yet
    falls: Sequence[Fall]
    original: Steps | None = None
    absences: Sequence[Absence] = ()
    branches: Sequence[Branch] = ()

    def group_falls(self) -> bool:
        """Whether the line of the group goes down. If not, only branches have lost anything."""
        return self.group.values != sorted(self.group.values)


class Content(NamedTuple):
    """The lanes, up to the time ``now``. A lane is None if the protocol has no such thing.

    ``writes`` are those that were reverted. A mark is a bar without a length. ``original`` has the leaders and faults
    of the run that was forked. ``notes`` are the wordings of a warning about the whole figure, the longest first.
    ``outages`` are the group's, and ``stuck`` the whole waits of clients.
    ``arrows`` maps (start, end) of a bar of ``writes`` to its arrow's time.
    ``is_excerpt``: it has only a part of the run.
    """

    leaders: Sequence[Bar] | None
    commits: Commits | None
    faults: Sequence[Bar]
    now: float
    writes: Sequence[Bar] = ()
    marks: Sequence[Bar] = ()
    original: Sequence[Bar] = ()
    notes: Sequence[str] = ()
    outages: Sequence[Bar] = ()
    stuck: Sequence[Bar] = ()
    arrows: Mapping[tuple[float, float], float] = {}
    is_excerpt: bool = False

    def drawn_writes(self) -> list[Bar]:
        """Returns the bars of the ``writes``, each extended to its arrow."""
        return [bar._replace(end=self.drawn_end(bar)) for bar in self.writes]

    def drawn_end(self, bar: Bar) -> float:
        """Returns the end of a bar, or the time of its arrow if that is later."""
        return max(bar.end, self.arrows.get((bar.start, bar.end), bar.end))

    def bars(self) -> list[Bar]:
        """Returns the bars of all lanes."""
        harm = [*self.outages, *self.stuck, *self.writes]
        return [*(self.leaders or ()), *self.faults, *harm, *self.marks, *self.original]

    def unpickled(self) -> Content:
        """Returns the content of a pickled figure, with the facts that the bars of an earlier version lack."""
        return self._replace(
            leaders=self.leaders and [from_pickle(bar) for bar in self.leaders],
            faults=[from_pickle(bar) for bar in self.faults],
            original=[from_stored(bar) for bar in self.original],
            outages=[from_pickle(bar) for bar in self.outages],
            stuck=[from_pickle(bar) for bar in self.stuck],
        )


def content_of(run: Recording, start: float, end: float) -> Content:
    """Returns what happened from ``start`` to ``end`` (virtual seconds). A bar that reaches beyond them is not cut."""
    attributes, fork = attributes_of(run.recorder), fork_facts(run.meta)
    lanes: dict[str, list[Bar]] = {lane: [] for lane in LANES.values()}
    for bar in bars_between(run, start, end, *LANES):
        if bar.end > bar.start or bar.style in STYLES_WITHOUT_LENGTH or bar.lasts:
            lanes[LANES[bar.style]].append(bar)
    falls, absences = [], []
    for period in (one for one in periods_of(run.recorder).since(start).values() if one.start <= end):
        name = str(period.peer)
        if period.kind == INDEX_FELL:
            falls.append(Fall(period.start, name, *period.details))
        elif period.kind in (ABSENT, REMOVED) and period.end != period.start:
            absences.append(Absence(name, period.start, math.inf if period.end is None else period.end))
    now, outages = min(end, run.end), outage_bars(run, start, end)
    all_losses = run_bars_of(run.recorder).reverts.bars
    losses = losses_between(run, start, end)
    falls = [fall for fall in falls if not _is_part_of(fall, all_losses)] + falls_of(run, losses)
    commits = None
    if "committed" in attributes:
        present = present_of(run.recorder)
        peers = {peer: line.between(start, end) for peer, line in present.committed.items()}
        original = Steps(*map(list, zip(*fork["committed"]))) if fork["committed"] else None
        group, branches = present.group.between(start, end), present.branches.between(start, end)
        absences += [Absence(peer, one.start, until) for one in branches for peer, until in one.peers.items()]
        commits = Commits(group, peers, present.kept, falls, original, absences, branches)
    return Content(
        with_outages(lanes["leaders"], outages) if "leader" in attributes else None,
        commits,
        lanes["faults"],
        now,
        lanes["writes"],
        lanes["marks"] + _between(fork["marks"], start, now),
        _between(fork["bars"], start, end),
        fork["notes"],
        outages,
        wait_bars(run, start, end),
        {(loss.start, loss.newest.time): arrow_time(run, loss) for loss in losses},
        is_excerpt=start > run.start or end < run.end,
    )


def losses_between(run: Recording, start: float, end: float) -> list[Reverted]:
    """Returns the losses of acknowledged writes that reach into this time."""
    losses = run_bars_of(run.recorder).reverts.bars
    return [loss for loss in losses if loss.time <= end and max(loss.newest.time, arrow_time(run, loss)) >= start]


def falls_of(run: Recording, losses: Iterable[Reverted]) -> list[Fall]:
    """Returns how the committed index went back, for each loss whose entries are known."""
    return [Fall(arrow_time(run, loss), "", loss.last, loss.first - 1, loss.count) for loss in losses if loss.first]


def arrow_time(run: Recording, loss: Reverted) -> float:
    """Returns where the arrow of a loss stands: where the lost history is dropped, or else its leader steps down.

    If neither follows soon, it stands at the last lost commit.
    """
    if has_diverged(run.recorder):
        for branch in present_of(run.recorder).branches.between(loss.arrow, loss.arrow):
            is_lost = (branch.shared, branch.line.at(loss.arrow)) == (loss.first - 1, loss.last)
            # A branch that is found only by the loss was the group's line until then. That falls, and keeps the arrow.
            if is_lost and branch.found < loss.arrow:
                deposed = loss.newest.leadership.end if loss.newest.leadership else None
                for time in branch.end, deposed:
                    if time is not None and loss.arrow <= time <= min(run.end, loss.arrow + election_time(run.meta)):
                        return time
    return loss.arrow


def _is_part_of(fall: Fall, losses: Iterable[Reverted]) -> bool:
    """Whether a peer falls back because of one of these losses. A loss has one arrow, and one size."""
    return any(fall.after < loss.last and loss.first <= fall.before for loss in losses)


def _between(bars: Iterable[Sequence[Any]], start: float, end: float) -> list[Bar]:
    return [bar for bar in map(from_stored, bars) if bar.start <= end and bar.end >= start]


# Forks


def original_of(run: Recording, at: float) -> dict[str, Any]:
    """Returns what a fork of this run at the time ``at`` keeps in ``meta["original"]``, as JSON data.

    That is its bars, and points (time, index). Between the two times of ``exact`` these are all steps of
    the index; before and after they are samples.
    """
    content = content_of(run, run.start, run.end)
    shown = [*_leaders_and_outages(content), *content.faults]
    bars = [as_stored(bar) for bar in shown]
    if content.commits is None:
        return {"bars": bars, "committed": []}
    line = content.commits.group
    before, after = EXACT_STEPS
    # The steps around ``at`` are all kept. Near an end of the run, this window shifts so that it keeps its size.
    middle = bisect_left(line.times, at)
    first = max(0, min(middle - before, len(line.times) - before - after))
    steps = line.times[first : first + before + after]
    low = steps[0]
    high = run.end if steps[-1] == line.times[-1] else steps[-1]
    samples = (run.start + (run.end - run.start) * number / ORIGINAL_SAMPLES for number in range(ORIGINAL_SAMPLES))
    times = sorted({*steps, *(time for time in samples if not low <= time <= high), run.end})
    points = [[round(time, 6), line.at(time)] for time in times]
    return {"bars": bars, "committed": points, "exact": [round(low, 6), round(high, 6)]}


def _leaders_and_outages(content: Content) -> list[Bar]:
    """Returns the bars of the leaders' lane, in which each outage is one "no leader" bar with its duration."""
    labels = f"outage {DURATION}", DURATION
    outages = [
        bar._replace(subject=LEADERLESS, style=LEADERLESS, labels=labels) for bar in content.outages if bar.has_length
    ]
    starts = [outage.start for outage in outages]
    bars = []
    for bar in content.leaders or ():
        last_begun = bisect_right(starts, bar.start) - 1
        is_inside_outage = last_begun >= 0 and bar.end <= outages[last_begun].end
        if bar.style == LEADS or not is_inside_outage:
            bars.append(bar)
    return sorted([*bars, *outages], key=lambda bar: bar.start)


def fork_facts(meta: Mapping[str, Any]) -> dict[str, Any]:
    """Returns what the figure of a fork shows beside the run itself, as JSON data. For other runs all is empty."""
    original, end = meta.get("original", {}), meta.get("calls_end")
    labels = ["the recorded calls end", "calls end"]
    return {
        "bars": original.get("bars", []),
        "committed": original.get("committed", []),
        "exact": original.get("exact"),
        "marks": [] if end is None else [["calls", end, end, MARK, None, labels]],
        "notes": list(OLD_TIMES_NOTES) if meta.get("old_times") else [],
    }
