"""``MajorityChooser``: lets a student of lesson 14 look for two majorities that miss each other.

The picture judges only the peers that have been chosen. It says whether another choice would succeed only if the
student claims that none does.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from itertools import product
from typing import Final, NamedTuple

from ipywidgets import Button

from groupkit_lessons.base import listed
from groupkit_lessons.chooser import Chooser, Row
from groupkit_lessons.overlap import Sentence, Servers, overlap_shapes, with_sentences
from groupkit_lessons.picture import Picture

PEERS: Final = "abcde"

Lists = Sequence[str]  # the lists of voters, such as "abc", of each of which a decision needs a majority


class Game(NamedTuple):
    """The names of the two majorities, and for each change the lists of voters that each of them uses."""

    names: tuple[str, str]
    changes: Mapping[str, tuple[Lists, Lists]]


OLD_AND_NEW: Final = "Old majority", "New majority"
GAMES: Final = {
    "direct": Game(
        OLD_AND_NEW,
        {"add d": (["abc"], ["abcd"]), "add d and e": (["abc"], ["abcde"]), "replace c with d": (["abc"], ["abd"])},
    ),
    "joint": Game(
        OLD_AND_NEW,
        {"1: old list to both": (["abc"], ["abc", "abcde"]), "2: both to new list": (["abc", "abcde"], ["abcde"])},
    ),
    "two leaders": Game(("Majority for a", "Majority for b"), {"a adds e, and b removes a": (["abcde"], ["bcd"])}),
}


class MajorityChooser(Chooser):
    """Each change starts with two majorities that overlap."""

    def __init__(self, name: str) -> None:
        if name not in GAMES:
            raise ValueError(f"game must be one of {[*GAMES]}, not {name!r}")
        self._game = game = GAMES[name]
        self._change = Row("Change", game.changes, [*game.changes][:1], is_single=True)
        self._majorities = [Row(caption, PEERS) for caption in game.names]
        self._found: set[str] = set()  # the changes for which the student has made the majorities miss each other
        self._has_claimed = False  # whether the latest click was on the button below
        self._impossible = Button(
            description="It is impossible", layout={"width": "130px", "margin": "2px 0 2px 116px"}
        )
        self._impossible.on_click(self._on_claim)
        self.on_change(self._change)
        rows = [*self._majorities, self._change] if len(game.changes) > 1 else self._majorities
        super().__init__(rows, self._impossible)

    @property
    def _lists(self) -> tuple[Lists, Lists]:
        (change,) = self._change.selected
        return self._game.changes[change]

    def on_change(self, row: Row) -> None:
        """Resets the majorities for another change, or records that they miss each other."""
        self._has_claimed = False
        if row is self._change:
            for majority, lists in zip(self._majorities, self._lists):
                majority.enabled = set("".join(lists))
                majority.selected = {peer for voters in lists for peer in voters[: majority_size(voters)]}
        elif not self._shortfall() and not self._shared():
            self._found |= self._change.selected

    def _on_claim(self, _button: Button) -> None:
        self._has_claimed = True
        self._draw()

    def picture(self) -> Picture:
        """Draws the two sets of peers, and says whether each of them could elect its own leader."""
        first, second = [
            Servers(f"{name}: {' and '.join(map(requirement, lists))}", row.selected)
            for name, lists, row in zip(self._game.names, self._lists, self._majorities)
        ]
        peers = {peer: peer for peer in PEERS if any(peer in row.enabled for row in self._majorities)}
        if shortfall := self._shortfall():
            outcome = Sentence(shortfall, "amber_text")
        elif shared := self._shared():
            outcome = Sentence(f"These majorities share {listed(shared)}, so only one can win a term.")
        else:
            outcome = Sentence("These majorities miss each other. Each can elect a leader!", "red", bold=True)
        choice = " ".join(f"{name}. Chosen: {listed(sorted(members))}." for name, members in (first, second))
        sentences = [outcome, Sentence(self._progress(), "leader2", bold=True)]
        return with_sentences([*overlap_shapes(peers, first, second)], choice, sentences)

    def _progress(self) -> str:
        """Judges the claim or the selections on the screen. Otherwise, it lists the earlier finds as such."""
        if self._has_claimed:
            count = overlap_count(*self._lists)
            return f"✓ It is impossible: {count}." if count else "✗ It is possible. Keep looking."
        if not self._shortfall() and not self._shared():
            return "✓ Two leaders."
        if self._change.selected <= self._found:
            return f"Found earlier: {'; '.join(change for change in self._game.changes if change in self._found)}."
        return "Can you make the majorities miss each other?"

    def _shared(self) -> list[str]:
        first, second = self._majorities
        return sorted(first.selected & second.selected)

    def _shortfall(self) -> str:
        """Returns a sentence about the first selection that is not a majority, or "" if both are majorities."""
        for name, lists, row in zip(self._game.names, self._lists, self._majorities):
            for voters in lists:
                if (count := len(row.selected.intersection(voters))) < majority_size(voters):
                    return f"The {name.lower()} needs {requirement(voters)}, but has {count}."
        return ""


def majority_size(voters: Collection[str]) -> int:
    return len(voters) // 2 + 1


def requirement(voters: str) -> str:
    return f"{majority_size(voters)} of {' '.join(voters)}"


def overlap_count(first: Lists, second: Lists) -> str:
    """Returns the count which proves that the two majorities overlap, or "" if no count does."""
    for old, new in product(first, second):
        peers = sorted({*old, *new})
        if majority_size(old) + majority_size(new) > len(peers):
            return (
                f"{majority_size(old)} + {majority_size(new)} > {len(peers)}, the number of peers in {' '.join(peers)}"
            )
    return ""


def disjoint_majorities(old: set[str], new: set[str]) -> tuple[list[str], list[str]] | None:
    """Returns an old and a new majority that miss each other, or None if all such majorities overlap."""
    if not (old and new):
        raise ValueError(f"there must be a voter before and after a change, not {sorted(old)} and {sorted(new)}")
    # The majorities take their members from opposite ends, so each uses as few of the shared voters as it can.
    peers = [*sorted(old - new), *sorted(old & new), *sorted(new - old)]
    first, second = sorted(peers[: majority_size(old)]), sorted(peers[-majority_size(new) :])
    return (first, second) if set(first).isdisjoint(second) else None
