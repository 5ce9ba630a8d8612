"""The *bands* of the chart (its outages and waits), and the *sentence*, which names the worst of them.

The band of an outage is a row of ``outages()``, except for a harmless transfer. That of a wait is the whole wait of a
client that is stuck or failing while the group works. ``rank_of`` in ``content/ranking.py`` orders the sentence.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from groupkit.timeline.analysis.branches import Branch
from groupkit.timeline.analysis.derived_rows import has_diverged, losses_of
from groupkit.timeline.analysis.outage_causes import sides_text, with_large_sides_counted
from groupkit.timeline.analysis.outages import Outage, outages_of, totals_of
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import DURATION, OUTAGE, REVERTED, STUCK, VIOLATION
from groupkit.timeline.content.bars.harm import (
    client_word,
    is_on_smaller_side,
    lingering_waits,
    next_peer,
    stuck_peers,
    waits,
)
from groupkit.timeline.content.bars.reverts import largest_of, loss_sentence, lost_labels
from groupkit.timeline.content.bars.run_bars import run_bars_of
from groupkit.timeline.content.bars.titles import title_bars
from groupkit.timeline.content.chart import arrow_time, falls_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.ranking import rank_of
from groupkit.timeline.content.times import duration_text, moment_text
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.sentences import counted

MAX_BRANCH_STEPS = 500  # of a line with more steps, a page gets samples
RIVALS = "two sides merged, which needs a new election"  # ``outages()`` keeps its released text


class Band(NamedTuple):
    """An outage of the group or of a client, in virtual seconds. If it is ``open``, ``end`` is the end of the run.

    ``labels`` stand above it, the first that fits. The sentence also has one without a length for lost writes or a
    violation.
    """

    start: float
    end: float
    open: bool
    style: str
    why: str
    labels: Sequence[str]
    splits: Sequence[Sequence[Sequence[str]]] = ()  # the sides of each partition in ``why``
    noun: str = ""  # of a wait: "client" or "call"
    word: str = ""  # and "stuck" or "failing"
    began_earlier: bool = False  # before the first row that is left of the run, so its duration is a lower bound
    reason: str = ""  # of an outage: the code of ``why``, such as "kill" for the fault that began it
    peers: Sequence[str] = ()  # at which the client has spent a notable part of its wait
    is_on_smaller_side: bool = False  # of a split: all these peers
    next_peer: str = ""  # to which the client went on just before the wait ended

    @property
    def note(self) -> str:
        """What the health line adds while it lasts, such as "a client is stuck"."""
        return f"a {self.noun} is {self.word}" if self.noun else ""

    @property
    def duration(self) -> float:
        """Its length so far."""
        return self.end - self.start

    def as_json(self) -> dict[str, Any]:
        """Returns it for a page. It stays the same while the band lasts: then ``end`` is None."""
        # In "split into a b | c d", a line may break only after a "|", so that each side stays together.
        why = with_large_sides_counted(self.why, self.splits)
        for sides in self.splits:
            why = why.replace(sides_text(sides), sides_text(sides, "\N{NO-BREAK SPACE}"))
        period = {"start": round(self.start, 6), "end": None if self.open else round(self.end, 6), "open": self.open}
        period["began_earlier"] = self.began_earlier
        client: dict[str, Any] = {}
        if self.noun:
            client = {"peers": self.peers, "noun": self.noun, "word": self.word}
            client |= {"is_on_smaller_side": self.is_on_smaller_side, "next_peer": self.next_peer}
        texts = {"why": why, "labels": self.labels, "note": self.note}
        return {**period, **client, **texts, "look": self.style, "reason": self.reason}


class Clause(NamedTuple):
    """A line of the sentence below the chart. ``lead`` has a place for the duration of the ``band``."""

    lead: str
    band: Band | None = None

    @property
    def text(self) -> str:
        """The whole line."""
        if self.band is None:
            return self.lead
        return f"{self.lead.replace(DURATION, duration_text(self.band.duration))}: {self.band.why}"


def outages_as_json(run: Recording, most: int | None = None) -> dict[str, Any]:
    """Returns the ``bands`` and the ``sentence``, as ``[lead, band]`` for each of its lines.

    ``titled`` has the bars of ``title_bars``, as ``[subject, start, end, style, term, labels, colour, leader]``.
    ``falls`` has the arrows of lost writes, as ``[time, index before, index after, labels]``.
    ``branches`` has the other histories. ``lingering`` has ``[start, end, band]`` of each time in which a client
    still waited after an outage, but too briefly to count among the bands. The band is its whole wait.
    """
    bands = bands_of(run, most)
    sentence = [[lead, band and band.as_json()] for lead, band in sentence_of(run, bands)]
    titled = []
    for bar in title_bars(run, math.inf):
        end = None if math.isinf(bar.end) else round(bar.end, 6)
        titled.append([bar.subject, round(bar.start, 6), end, bar.style, bar.term, bar.labels, bar.colour, bar.leader])
    losses = run_bars_of(run.recorder).reverts.bars[-most if most else 0 :]
    falls = [[round(fall.time, 6), fall.before, fall.after, lost_labels(fall.lost)] for fall in falls_of(run, losses)]
    may_branch = losses_of(run.recorder) or has_diverged(run.recorder)
    branches = present_of(run.recorder).branches.between(run.start, run.end) if may_branch else []
    return {
        "bands": [band.as_json() for band in bands],
        "headline": headline_of(run, is_live=True).as_json(),
        "sentence": sentence,
        "lingering": _lingering_as_json(run, most),
        "titled": titled,
        "falls": falls,
        "branches": [_branch_as_json(branch) for branch in branches[-most if most else 0 :]],
    }


def _lingering_as_json(run: Recording, most: int | None) -> list[list[Any]]:
    finished = [wait for wait in outages_of(run, most, clients=True) if wait.waits and not wait.open]
    lingering = []
    for wait in lingering_waits(run, finished):
        lingering += [[round(start, 6), round(end, 6), _wait_band(wait).as_json()] for start, end in wait.parts]
    return lingering


def _branch_as_json(branch: Branch) -> dict[str, Any]:
    """Returns a ``Branch`` as ``js/chart/chart_layout.js`` has it."""

    def rounded(time: float) -> float | None:
        return None if math.isinf(time) else round(time, 6)

    def samples(times: Sequence[float], indexes: Sequence[int]) -> list[list[float | None]]:
        kept = sorted({*range(0, len(times), math.ceil(len(times) / MAX_BRANCH_STEPS)), len(times) - 1})
        line = [[rounded(times[0]), indexes[0]]]
        for before, step in pairwise(kept):  # a sample also has the time since which the line rises to it
            since = [rounded(times[before + 1])] if step > before + 1 else []
            line.append([rounded(times[step]), indexes[step], *since])
        return line

    return {
        "shared": branch.shared,
        "line": samples(*branch.line),
        "end": rounded(branch.end),
        "peers": [[name, rounded(until), rounded(branch.joined[name])] for name, until in sorted(branch.peers.items())],
        "moved": branch.moved and [rounded(time) for time in branch.moved],
        "instead": branch.instead and samples(*branch.instead),
    }


def bands_of(run: Recording, most: int | None = None) -> list[Band]:
    """Returns the bands of a run by their start. With ``most``, so many of the newest of each kind."""
    outages = outages_of(run, most)
    stuck = _wait_bands(waits(run, outages_of(run, most, clients=True)), election_time(run.meta))
    if most and len(outages) == most:  # older outages may be left out, so leave out the waits of their time too
        stuck = [band for band in stuck if band.end >= outages[0].start]
    of_group = [_outage_band(outage) for outage in outages if not outage.is_harmless]
    return sorted([*of_group, *stuck], key=lambda band: band.start)


def _outage_band(outage: Outage) -> Band:
    duration = f"at least {DURATION}" if outage.reason == "earlier" else DURATION
    why = RIVALS if outage.reason == "rivals" else outage.why
    band = Band(outage.start, outage.end, outage.open, OUTAGE, why, [f"outage {duration}"], outage.splits)
    return band._replace(began_earlier=outage.reason == "earlier", reason=outage.reason)


def _wait_bands(stuck: Sequence[Outage], election: float) -> list[Band]:
    """Returns the bands of stuck clients. Short ones would make the health line flicker."""
    bands: list[Band] = []
    for wait in stuck:
        is_covered = bands and wait.end <= bands[-1].end and wait.open == bands[-1].open  # by another client's wait
        if wait.end - wait.start >= election / 2 and not is_covered:
            bands.append(_wait_band(wait))
    return bands


def _wait_band(wait: Outage) -> Band:
    word = client_word(wait)
    noun = "client" if wait.client else "call"
    labels = [f"{noun} {word} {'at least ' * wait.is_partial}{DURATION}", f"{noun} {word}"]
    band = Band(wait.start, wait.end, wait.open, STUCK, wait.why, labels, wait.splits, noun, word)
    band = band._replace(peers=stuck_peers(wait), is_on_smaller_side=is_on_smaller_side(wait))
    return band._replace(began_earlier=wait.is_partial, next_peer=next_peer(wait))


def sentence_of(run: Recording, bands: Sequence[Band]) -> list[Clause]:
    """Returns at most two lines, the worst first. They are about a loss or a violation, outages, and stuck clients."""
    totals, loss = totals_of(run), _loss_clause(run)
    clauses = [loss] if loss else []
    lasting = [band for band in bands if band.open]
    for band in lasting:
        subject = "Outage" if band.style == OUTAGE else band.note.capitalize()
        lead = f"{subject} for {DURATION}, since {moment_text(band.start)}"
        if band.began_earlier:
            lead = f"{subject} for at least {DURATION}"
        clauses.append(Clause(lead, band))
    is_out = any(band.style == OUTAGE for band in lasting)
    if totals.longest is not None:  # ``totals`` counts only the outages that have ended
        longest = _outage_band(totals.longest)
        duration = f"at least {DURATION}" if longest.began_earlier else DURATION
        lead = f"{'Earlier outage' if is_out else 'Outage'} of {duration}"
        if totals.number > 1:
            outages = counted(totals.number, "earlier outage" if is_out else "outage", ",")
            lead = f"{outages}, {duration_text(totals.seconds)} in all. The longest, {duration}"
        clauses.append(Clause(f"{lead} at {moment_text(longest.start)}", longest))
    if stuck := [band for band in bands if band.style == STUCK and not band.open]:
        band = min(stuck, key=_rank)
        subject = f"A {band.noun} was {band.word}"
        clauses.append(Clause(f"{subject} for {DURATION} at {moment_text(band.start)}", band))
    clauses.sort(key=lambda clause: _rank(clause.band))
    if not (loss or totals.number or is_out) and "leader" in attributes_of(run.recorder):
        calm = f"No outage since {moment_text(run.start)}" if run.start else "No outage so far"
        transfers = f", apart from {counted(totals.harmless, 'planned transfer')} in which no write failed"
        clauses.append(Clause(calm + transfers if totals.harmless else calm))
    return clauses[:2]


def _rank(band: Band | None) -> tuple[int, float]:
    assert band is not None, "each clause about harm has a band"
    return rank_of(band.style, band.start, band.end, lasts=band.open)


def _loss_clause(run: Recording) -> Clause | None:
    """Returns the line about lost writes, or without any that about the first violation."""
    periods = periods_of(run.recorder)
    if losses := run_bars_of(run.recorder).reverts.bars:
        time = arrow_time(run, largest_of(losses))
        sentence = loss_sentence(losses, periods.past.violation, time)
        return Clause(sentence.lead, Band(time, time, False, REVERTED, sentence.reason, ()))
    if periods.past.violation:
        time, property, why = periods.past.violation
        return Clause(f"{property} was violated at {moment_text(time)}", Band(time, time, False, VIOLATION, why, ()))
    return None
