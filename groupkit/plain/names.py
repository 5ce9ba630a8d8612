"""Values that logs and messages contain: names of peers, terms, and entries that are no commands."""

from __future__ import annotations

from collections.abc import Set
from dataclasses import dataclass
from typing import Any, Final


class PeerId(str):
    """The name of a peer. It is a ``str``: it compares, sorts and hashes as its text."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"PeerId({str.__repr__(self)})"

    def short(self) -> str:
        """Returns the name as a plain ``str``."""
        return str(self)


class Names(tuple[str, ...]):
    """Peer names in order. They compare with a set as a set does, and equal a list of the same names."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Set):
            return set(self) == other
        return tuple(self) == (tuple(other) if isinstance(other, list) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __lt__(self, other: Any) -> bool:
        return set(self) < other if isinstance(other, Set) else super().__lt__(other)

    def __le__(self, other: Any) -> bool:
        return set(self) <= other if isinstance(other, Set) else super().__le__(other)

    def __gt__(self, other: Any) -> bool:
        return set(self) > other if isinstance(other, Set) else super().__gt__(other)

    def __ge__(self, other: Any) -> bool:
        return set(self) >= other if isinstance(other, Set) else super().__ge__(other)

    __hash__ = tuple.__hash__


class Stamp(int):
    """The term of an entry under bonded quorum, with its leader, as two leaders may have the same term.

    So equal stamps at equal indexes mean equal logs up to there. Stamps are ordered as plain terms.
    """

    leader: str

    def __new__(cls, term: int, leader: str) -> Stamp:
        stamp = super().__new__(cls, term)
        stamp.leader = leader
        return stamp

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Stamp) and other.leader != self.leader:
            return False
        return isinstance(other, int) and int(self) == int(other)

    def __ne__(self, other: object) -> bool:  # int has its own, which ignores the leader
        return not self == other

    __hash__ = int.__hash__

    def __repr__(self) -> str:
        return f"{int(self)}@{self.leader}"

    def __reduce__(self) -> tuple[Any, ...]:
        return Stamp, (int(self), self.leader)


class _Blank:
    """The no-op entry of a new leader (Raft 8). It is committed like a command, but not applied."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "BLANK"

    def __reduce__(self) -> str:
        return "BLANK"


BLANK: Final = _Blank()
_NO_NAMES: Final = Names()


@dataclass(frozen=True, slots=True, repr=False)
class Voters:
    """The log entry that changes whose votes count (diss. 4). It is committed like a command, but not applied.

    Attributes
    ----------
    first : Names
        The voters that the configuration names. A cluster on the disks of an earlier run finds them here.
    now : Names
        The voters from this entry on.
    before : Names
        During a joint change, the voters that are being replaced. A decision then needs a majority of both sets.
    ident : tuple or None
        During a joint change, the identity of the entry that will end it.
    """

    first: Names
    now: Names
    before: Names = _NO_NAMES
    ident: tuple[str, int] | None = None

    def both(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Returns the new voters and the old ones. The second tuple is empty except during a joint change."""
        return tuple(self.now), tuple(self.before)

    def __repr__(self) -> str:
        before = f"{', '.join(self.before)} -> " if self.before else ""
        return f"Voters({before}{', '.join(self.now)})"


# Why something happened: a code and plain values, such as ("voted", "b", 3). ``timeline/sentences.py`` words them.
Reason = tuple[Any, ...]
