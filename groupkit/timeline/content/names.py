"""Shortens the names of peers for labels."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from groupkit.internal.wording import counted
from groupkit.timeline.place_names import MAX_NAMES_IN_SPLIT, Places, Sides

MAX_NAMES_IN_LABEL: Final = 5  # A label lists at most this many peers or links in full.
MAX_NAME_CHARS: Final = 12  # A longer name is shortened to this length.
FEWEST_IN_RANGE: Final = 4  # This many consecutive letters are written as a range, such as "a–d".


def short_name(name: str) -> str:
    """Shortens a long name by replacing its middle with "…". The end is kept, since names often share a prefix."""
    if len(name) <= MAX_NAME_CHARS:
        return name

    head = MAX_NAME_CHARS // 2
    tail = MAX_NAME_CHARS - head - 1
    return f"{name[:head]}…{name[-tail:]}"


def short_names(names: Sequence[str], most: int = 6) -> str:
    """Returns a compact list of names, such as ``a b d`` or ``a–f``.

    A run of consecutive letters counts as one item. If there are more than ``most`` items, the list is truncated, and
    ends with the total number of names.
    """
    parts = []
    for sequence in _sequences(names):
        if len(sequence) >= FEWEST_IN_RANGE:
            parts.append(f"{sequence[0]}–{sequence[-1]}")
        else:
            parts.append(" ".join(sequence))

    if len(parts) > most:
        parts = [*parts[: most - 1], f"… ({len(names)})"]
    return " ".join(parts)


def sides_label(sides: Sides, places: Places) -> str:
    """Returns the sides of a partition for a plot, as in "east | west", "a–f | g" or "7 peers | 18 peers"."""
    if places.can_name_sides(sides):
        return places.sides_text(sides)
    texts = [short_names([short_name(name) for name in sorted(side)]) for side in sides]
    is_large = sum(map(len, sides)) > MAX_NAMES_IN_SPLIT
    if is_large and sum(len(text.split()) for text in texts) > MAX_NAMES_IN_SPLIT:  # A range such as "a–m" is one word.
        texts = [counted(len(side), "peer") for side in sides]
    return " | ".join(texts)


def _sequences(names: Sequence[str]) -> list[list[str]]:
    """Groups the names that are consecutive letters. Any other name is a group of its own."""
    sequences: list[list[str]] = []
    previous = ""
    for name in names:
        are_letters = len(previous) == len(name) == 1
        if are_letters and ord(name) == ord(previous) + 1:
            sequences[-1].append(name)
        else:
            sequences.append([name])
        previous = name
    return sequences
