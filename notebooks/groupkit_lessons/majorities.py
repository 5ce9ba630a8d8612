"""Finds and draws the old and the new majority that overlap least, for the membership changes of lesson 14."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from math import ceil
from typing import Final, NamedTuple

from groupkit.pictures.shapes import Area, Label, Shape, rectangle
from groupkit_lessons import overlap
from groupkit_lessons.base import listed
from groupkit_lessons.overlap import Servers, overlap_shapes
from groupkit_lessons.picture import WIDTH, Picture

TITLE_HEIGHT: Final = 24  # in pixels, like the other lengths
GAP: Final = 8
PANEL_HEIGHT: Final = TITLE_HEIGHT + overlap.HEIGHT + GAP
MAX_PEERS_IN_HALF_WIDTH: Final = 7


class Change(NamedTuple):
    """The voters before and after a change, each in alphabetical order."""

    old: list[str]
    new: list[str]

    @classmethod
    def of(cls, old: Iterable[str], new: Iterable[str]) -> Change:
        """Returns the change between two collections of names. A name that is repeated counts once."""
        change = cls(sorted(set(old)), sorted(set(new)))
        if not all(change):
            raise ValueError(f"there must be at least one voter before and after a change, not {old!r} and {new!r}")
        return change

    @property
    def peers(self) -> list[str]:
        """The voters that are removed, then those that stay, and then those that are added."""
        return sorted({*self.old, *self.new}, key=lambda peer: (peer in self.new, peer not in self.old, peer))

    def majorities(self) -> tuple[list[str], list[str]]:
        """Returns an old and a new majority with as few peers in common as possible.

        They take their members from opposite ends of ``peers``, so each uses as few of the shared voters as it can.
        """
        old_size, new_size = len(self.old) // 2 + 1, len(self.new) // 2 + 1
        return sorted(self.peers[:old_size]), sorted(self.peers[-new_size:])

    @property
    def shared(self) -> list[str]:
        """The peers that are in both ``majorities``."""
        old, new = self.majorities()
        return sorted({*old} & {*new})


def majorities_picture(changes: Mapping[str, Change]) -> Picture:
    """Draws a panel for each change, under its name."""
    is_narrow = all(len(change.peers) <= MAX_PEERS_IN_HALF_WIDTH for change in changes.values())
    columns = 2 if is_narrow else 1
    width = (WIDTH + GAP) / columns - GAP
    shapes: list[Shape] = []
    sentences = []
    for position, (name, change) in enumerate(changes.items()):
        row, column = divmod(position, columns)
        shapes += _panel(name, change, left=column * (width + GAP), top=row * PANEL_HEIGHT, width=width)
        old, new = map(" ".join, change.majorities())
        sentences.append(f"{name}: the old majority {old} and the new majority {new} share {listed(change.shared)}.")
    return Picture(shapes, ceil(len(changes) / columns) * PANEL_HEIGHT, "\n".join(sentences))


def _panel(name: str, change: Change, left: float, top: float, width: float) -> Iterator[Shape]:
    old, new = change.majorities()
    first = Servers(f"old majority: {len(old)} of {' '.join(change.old)}", old)
    second = Servers(f"new majority: {len(new)} of {' '.join(change.new)}", new)
    outcome, colour = ("must overlap", "quiet") if change.shared else ("no overlap", "red")

    yield Area(rectangle(left, top, left + width, top + PANEL_HEIGHT - GAP / 2), "card")
    yield Label(name, left + GAP, top + TITLE_HEIGHT / 2, "ink", "left", bold=True)
    yield Label(outcome, left + width - GAP, top + TITLE_HEIGHT / 2, colour, "right", bold=not change.shared)
    yield from overlap_shapes(change.peers, first, second, left=left, top=top + TITLE_HEIGHT, width=width)
