"""Merges a *burst* of short faults in quick succession into one bar, with a label such as "c isolated 8 times".

Bursts of discarded log entries are merged in the same way. Each discard is a *mark*: a ``Bar`` for a point in time.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from groupkit.internal.wording import counted
from groupkit.timeline.content.bars.bar import DISCARD, FAULT, MARK, Bar

# The first two constants are fractions of the figure's time range.
SHORT_FAULT: Final = 1 / 10  # A shorter bar has no space for its label.
BURST_PAUSE: Final = 1 / 12  # A longer pause ends a burst.
FEWEST_IN_BURST: Final = 4
MAX_LISTED_FAULTS: Final = 4  # The maximum number of faults, or kinds of fault, listed in a shared label.


def with_bursts(faults: Iterable[Bar], start: float, end: float) -> list[Bar]:
    """Returns the fault bars for a figure from ``start`` to ``end``, with each burst merged into one bar."""
    return _merged(faults, start, end, lambda chain: as_one(chain, "short fault"))


def discards_among(marks: Iterable[Bar], start: float, end: float) -> list[Bar]:
    """Returns the marks for discarded entries from ``start`` to ``end``, with each burst merged into one bar."""

    def as_bar(chain: Sequence[Bar]) -> Bar:
        labels = f"uncommitted entries discarded {len(chain):,} times", f"{len(chain):,} discards"
        return Bar(DISCARD, chain[0].start, chain[-1].end, MARK, None, labels)

    return _merged([bar for bar in marks if bar.subject == DISCARD and start <= bar.start <= end], start, end, as_bar)


def without_discards(marks: Iterable[Bar]) -> list[Bar]:
    """Returns the marks that are not about discarded entries."""
    return [bar for bar in marks if bar.subject != DISCARD]


def _merged(given: Iterable[Bar], start: float, end: float, merge: Callable[[Sequence[Bar]], Bar]) -> list[Bar]:
    """Merges each sequence of at least ``FEWEST_IN_BURST`` short bars that are separated by short pauses.

    What counts as short is relative to the time range from ``start`` to ``end``.
    """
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
    """Returns a single bar that represents all these faults. Each peer or link in a bar counts as one fault."""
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
    """Returns one fault for each distinct name, or () if there are too many names to list in a label."""
    by_name = {bar.name: bar for bar in faults}
    return tuple(by_name.values()) if len(by_name) <= MAX_LISTED_FAULTS else ()


def shared_labels(faults: Sequence[Bar], noun: str) -> list[str]:
    """Returns alternative labels for a group of faults, best first: their names, their kinds, or just their number."""
    phrases = Counter(bar.name for bar in faults)
    kinds = sorted({bar.labels[-1] for bar in faults})
    # A fault that is partly healed for a while is split into several bars, such as "c isolated", "c partly isolated"
    # and "c isolated" again. Count these as one fault.
    partly = [bar for bar in faults if bar.is_partly_healed]
    pieces = {(bar.subject, member, time) for bar in partly for member in bar.members for time in (bar.start, bar.end)}
    count = max(1, sum((bar.subject, one, bar.start) not in pieces for bar in faults for one in bar.members or [""]))
    labels = []
    if _listed(faults):
        labels.append("; ".join(f"{text} {times:,} times" if times > 1 else text for text, times in phrases.items()))
    if len(kinds) <= MAX_LISTED_FAULTS:
        labels.append(f"{counted(count, noun, ',')}: {', '.join(kinds)}")
    return [*labels, counted(count, noun, ","), counted(count, "fault", ",")]
