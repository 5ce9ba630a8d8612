"""Value types used in logs and messages: peer names, terms, and log entries that are not commands."""

from __future__ import annotations

from collections.abc import Collection, Set
from dataclasses import dataclass
from typing import Any, Final


class PeerId(str):
    """The name of a peer. It is a subclass of ``str``, and compares, sorts and hashes like an ordinary string."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"PeerId({str.__repr__(self)})"

    def short(self) -> str:
        """Returns the name as a plain ``str``."""
        return str(self)


class Names(tuple[str, ...]):
    """A tuple of peer names that can also be compared with sets and lists, and combined with ``-``, ``&`` and ``|``.

    Comparisons with a set follow set semantics. It is equal to a list that has the same names in the same order.

    The result of ``names - votes`` is again a ``Names``, so its order is the same in every process. With a set on the
    left, as in ``missing |= names``, the result is a set.
    """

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

    def __sub__(self, other: Collection[str]) -> Names:
        return Names([name for name in self if name not in other]) if _holds_names(other) else NotImplemented

    def __and__(self, other: Collection[str]) -> Names:
        return Names([name for name in self if name in other]) if _holds_names(other) else NotImplemented

    def __or__(self, other: Collection[str]) -> Names:
        return Names([*self, *sorted(set(other) - set(self))]) if _holds_names(other) else NotImplemented

    def __rsub__(self, other: Set[str]) -> Set[str]:
        return other - set(self) if isinstance(other, Set) else NotImplemented

    def __rand__(self, other: Set[str]) -> Set[str]:
        return other & set(self) if isinstance(other, Set) else NotImplemented

    def __ror__(self, other: Set[str]) -> Set[str]:
        return other | set(self) if isinstance(other, Set) else NotImplemented


def _holds_names(value: object) -> bool:
    """Whether a value is a collection of names. A string is a single name, although ``in`` would search it."""
    return isinstance(value, Collection) and not isinstance(value, str)


class Stamp(int):
    """The term of a log entry under bonded quorum, tagged with the leader that created the entry.

    With bonded quorum, two leaders can have the same term. Including the leader preserves Raft's Log Matching property:
    if two logs have equal stamps at the same index, they are identical up to that index. Ordering comparisons such as
    ``<`` ignore the leader.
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

    def __ne__(self, other: object) -> bool:  # ``int.__ne__`` would ignore the leader.
        return not self == other

    __hash__ = int.__hash__

    def __repr__(self) -> str:
        return f"{int(self)}@{self.leader}"

    def __reduce__(self) -> tuple[Any, ...]:
        return Stamp, (int(self), self.leader)


class _Blank:
    """The no-op entry of a new leader (Raft paper, section 8). It is committed like a command, but not applied."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "BLANK"

    def __reduce__(self) -> str:
        return "BLANK"


BLANK: Final = _Blank()
_NO_NAMES: Final = Names()


@dataclass(frozen=True, slots=True, repr=False)
class Voters:
    """A log entry that changes the set of voting members (Raft dissertation, chapter 4).

    It is committed like a command, but is not applied to the state machine.

    Attributes
    ----------
    first : Names
        The initial voters, as listed in the configuration. A cluster that starts from the disks of an earlier run reads
        them from here.
    now : Names
        The voters from this entry on.
    before : Names
        During a joint consensus change, the previous set of voters. Decisions then need a majority of each set.
    ident : tuple or None
        During a joint consensus change, the identifier of the entry that will complete the change.
    """

    first: Names
    now: Names
    before: Names = _NO_NAMES
    ident: tuple[str, int] | None = None

    def both(self) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Returns the new voters and the old voters. The old voters are empty except during a joint change."""
        return tuple(self.now), tuple(self.before)

    def __repr__(self) -> str:
        before = f"{', '.join(self.before)} -> " if self.before else ""
        return f"Voters({before}{', '.join(self.now)})"


# Why something happened: a code followed by plain values, such as ("voted", "b", 3). ``timeline/sentences.py`` turns
# reasons into text.
Reason = tuple[Any, ...]
