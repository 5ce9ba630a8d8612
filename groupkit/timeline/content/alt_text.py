"""Writes the alternative text of the timeline figure.

The text contains the headline and the progress of the commit index, followed by the bars and marks in chronological
order. A *mark* is a ``Bar`` for an instantaneous event, such as a peer joining or discarding log entries.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from groupkit.timeline.content.bars.bar import REVERTED, VIOLATION, Bar
from groupkit.timeline.content.bars.bursts import discards_among, with_bursts, without_discards
from groupkit.timeline.content.bars.reverts import lost_labels
from groupkit.timeline.content.chart import LANES, content_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.recording import Recording, rules_note

MAX_SENTENCES: Final = 30  # The maximum number of bars and marks that are described.
MAX_BRANCHES: Final = 4  # If there are more conflicting histories, only the longest are described.
MAX_FAULTS: Final = 8  # If there are more faults, each burst of faults is described in one sentence.


def in_words(run: Recording, start: float, end: float) -> str:
    """Describes in sentences what the figure shows from ``start`` to ``end``, in virtual seconds."""
    content = content_of(run, start, end)
    end = max(start, content.now)
    if len(content.faults) > MAX_FAULTS:
        content = content._replace(faults=with_bursts(content.faults, start, end))
    content = content._replace(marks=[*without_discards(content.marks), *discards_among(content.marks, start, end)])
    headline = headline_of(run, start, end)
    sentences = [
        *filter(None, [headline.texts[0], headline.cause.removesuffix("."), headline.safe]),
        f"The run from {_time(start)} to {_time(end)} s",
        *["Bonded quorum"] * (run.meta.get("quorum") == "bonded"),
        *filter(None, [rules_note(run.meta), *content.notes[:1]]),
    ]
    timed = [(bar.start, _sentence(bar, start, end)) for bar in _most_important(content._replace(original=()).bars())]
    left_out = len(content.bars()) - len(content.original) - len(timed)
    if content.commits is not None:
        group = content.commits.group
        sentences.append(f"The commit index goes from {group.values[0]} to {group.values[-1]}")
        for time, peer, before, after, lost in content.commits.falls[:MAX_SENTENCES]:
            fall = f"{peer} falls back from index {before}" if peer else "the commit index falls back"
            if lost:
                fall = f"{lost_labels(lost)[0]}, {fall}"
            timed.append((time, f"At {_time(time)} s: {fall} to {after}"))
        for branch in sorted(content.commits.branches, key=lambda one: one.start - one.end)[:MAX_BRANCHES]:
            period, peers = f"{_time(branch.start)} to {_time(min(branch.end, end))}", ", ".join(sorted(branch.peers))
            timed.append((branch.start, f"From {period} s: {peers} diverged after index {branch.shared}"))
    sentences += [text for _, text in sorted(timed, key=lambda one: one[0])]
    if left_out:
        sentences.append(f"Shorter periods that are left out: {left_out}")
    if content.original:
        bars = sorted(_most_important(content.original), key=lambda bar: bar.start)
        sentences += ["In the original run", *(_sentence(bar, start, end) for bar in bars)]
    return ". ".join(sentences) + "."


def _most_important(bars: Sequence[Bar]) -> list[Bar]:
    """Returns up to ``MAX_SENTENCES`` bars, taking the longest remaining bar from each lane in turn.

    The first violation is always included.
    """
    violation = next((bar for bar in bars if bar.style == VIOLATION), None)
    lanes: dict[str, list[Bar]] = {}
    for bar in sorted(bars, key=lambda bar: (bar is not violation, bar.start - bar.end)):
        lanes.setdefault(LANES[bar.style], []).append(bar)
    ranked = [(rank, bar) for lane in lanes.values() for rank, bar in enumerate(lane)]
    return [bar for _, bar in sorted(ranked, key=lambda one: one[0])[:MAX_SENTENCES]]


def _sentence(bar: Bar, start: float, end: float) -> str:
    first, last = _time(max(bar.start, start)), _time(min(bar.end, end))
    bar = bar.seen_between(start, end)
    label = f"writes {bar.texts()[0]}" if bar.style == REVERTED else bar.texts()[0]
    return f"At {first} s: {label}" if first == last else f"From {first} to {last} s: {label}"


def _time(seconds: float) -> str:
    return f"{seconds:.2f}".rstrip("0").rstrip(".")
