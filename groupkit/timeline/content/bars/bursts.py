"""Many short faults in a row are a *burst*, and get one bar: "c isolated 8 times". So do many discards of entries.

A *mark* is a ``Bar`` that shows a moment, such as a join or a discard of entries.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from groupkit.timeline.content.bars.bar import DISCARD, FAULT, MARK, Bar
from groupkit.timeline.sentences import counted

# The shares are of the time in the picture.
SHORT_FAULT: Final = 1 / 10  # a shorter bar has no room for its label
BURST_PAUSE: Final = 1 / 12  # a longer pause ends a burst
FEWEST_IN_BURST: Final = 4
MOST_LISTED: Final = 4  # faults, or kinds of faults, in a label that they share


def with_bursts(faults: Iterable[Bar], start: float, end: float) -> list[Bar]:
    """Returns the faults of a picture from ``start`` to ``end``, with one bar for each burst."""
    return _merged(faults, start, end, lambda chain: as_one(chain, "short fault"))


def discards_among(marks: Iterable[Bar], start: float, end: float) -> list[Bar]:
    """Returns the marks of discarded entries in a picture from ``start`` to ``end``, with one bar for each burst."""

    def as_bar(chain: Sequence[Bar]) -> Bar:
        labels = f"uncommitted entries discarded {len(chain):,} times", f"{len(chain):,} discards"
        return Bar(DISCARD, chain[0].start, chain[-1].end, MARK, None, labels)

    return _merged([bar for bar in marks if bar.subject == DISCARD and start <= bar.start <= end], start, end, as_bar)


def without_discards(marks: Iterable[Bar]) -> list[Bar]:
    """Returns the marks that ``discards_among`` leaves out."""
    return [bar for bar in marks if bar.subject != DISCARD]


def _merged(given: Iterable[Bar], start: float, end: float, merge: Callable[[Sequence[Bar]], Bar]) -> list[Bar]:
    """Merges each chain of short bars with short pauses. "Short" is a share of the time from ``start`` to ``end``."""
    bars: list[Bar] = []
    chains: list[list[Bar]] = []
    reached = start
    for bar in sorted(given, key=lambda bar: bar.start):
        if bar.end - bar.start >= SHORT_FAULT * (end - start):
            bars.append(bar)
            continue
        if not chains or bar.start - reached > BURST_PAUSE * (end - start):
            chains.append([])
        chains[-1].append(bar)
        reached = max(reached, bar.end)
    for chain in chains:
        bars += [merge(chain)] if len(chain) >= FEWEST_IN_BURST else chain
    return bars


def as_one(faults: Sequence[Bar], noun: str) -> Bar:
    """Returns one bar that counts these faults. Peers or links that share a bar have a fault each."""
    members = tuple(member for bar in faults for member in bar.members)
    start, end = min(bar.start for bar in faults), max(bar.end for bar in faults)
    listed = _listed(faults)
    return Bar(
        noun,
        start,
        end,
        FAULT,
        labels=shared_labels(faults, noun),
        members=members,
        lasts=any(bar.lasts for bar in faults),
        is_partly_healed=any(bar.is_partly_healed for bar in listed),
        listed=listed,
    )


def _listed(faults: Sequence[Bar]) -> tuple[Bar, ...]:
    """Returns one fault for each name that a shared label lists. Too many names are not listed at all."""
    by_name = {bar.name: bar for bar in faults}
    return tuple(by_name.values()) if len(by_name) <= MOST_LISTED else ()


def shared_labels(faults: Sequence[Bar], noun: str) -> list[str]:
    """Returns the labels for faults that share one, the best first: what they are, their kinds, or only their count."""
    phrases = Counter(bar.name for bar in faults)
    kinds = sorted({bar.labels[-1] for bar in faults})
    # While some of its links are healed, a fault has a further bar, such as "c partly isolated", and then another.
    partly = [bar for bar in faults if bar.is_partly_healed]
    pieces = {(bar.subject, member, time) for bar in partly for member in bar.members for time in (bar.start, bar.end)}
    count = max(1, sum((bar.subject, one, bar.start) not in pieces for bar in faults for one in bar.members or [""]))
    labels = []
    if _listed(faults):
        labels.append("; ".join(f"{text} {times:,} times" if times > 1 else text for text, times in phrases.items()))
    if len(kinds) <= MOST_LISTED:
        labels.append(f"{counted(count, noun, ',')}: {', '.join(kinds)}")
    return [*labels, counted(count, noun, ","), counted(count, "fault", ",")]
