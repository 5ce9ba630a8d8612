"""The values of the public interface: groups, keys, indexes, terms, cursors and ranges."""

from __future__ import annotations

import enum
import hashlib
import hmac
import secrets
from collections.abc import Iterator, Sequence
from functools import lru_cache, total_ordering
from typing import Any, Self

from groupkit.internal.arguments import LARGEST, is_whole, whole
from groupkit.raft.errors import ResultUnknown


class GroupId(str):
    """The identity of a group, 64 hex digits, derived from key, configuration and machine signature."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"GroupId({self.short()}…)"

    def short(self) -> str:
        """Returns the first ten hex digits."""
        return str(self)[:10]


class GroupKey:
    """The shared secret of a group. A peer needs it to join. The repr does not show it.

    >>> GroupKey.from_secret("demo") == GroupKey.from_secret("demo")
    True
    """

    __slots__ = ("_secret",)

    def __init__(self, secret: bytes) -> None:
        if not isinstance(secret, bytes) or not secret:
            given = "nothing" if secret == b"" else type(secret).__name__
            raise TypeError(f"a GroupKey is made by GroupKey.random() or GroupKey.from_secret(text), not from {given}")
        self._secret = secret

    @classmethod
    def random(cls) -> GroupKey:
        """Returns a new random key of 32 bytes."""
        return cls(secrets.token_bytes(32))

    @classmethod
    def from_secret(cls, text: str) -> GroupKey:
        """Returns the key derived from ``text``. Equal texts give equal keys."""
        if not isinstance(text, str):
            raise TypeError(f"GroupKey.from_secret takes a str, not {type(text).__name__}")
        if not text:
            raise ValueError(
                "GroupKey.from_secret('') would be known to everybody: give a text, or use GroupKey.random()"
            )
        return cls(hashlib.sha256(b"groupkit key\0" + text.encode()).digest())

    def prove(self, *parts: bytes) -> bytes:
        """Returns the HMAC-SHA256 of ``parts`` under this key, which proves that a peer has the key."""
        return hmac.new(self._secret, b"\0".join(parts), hashlib.sha256).digest()

    def group_id(self, configuration: str, signature: str) -> GroupId:
        """Returns the id of the group with this key, consensus configuration and machine signature."""
        return _group_id(self, configuration, signature)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, GroupKey) and hmac.compare_digest(self._secret, other._secret)

    def __hash__(self) -> int:
        return hash(self._secret)

    def __repr__(self) -> str:
        return "GroupKey(…)"


@lru_cache(maxsize=16)  # all peers of a cluster ask for the same
def _group_id(key: GroupKey, configuration: str, signature: str) -> GroupId:
    return GroupId(key.prove(b"group", configuration.encode(), signature.encode()).hex())


class _Count(int):
    """The base class of Index and Term."""

    __slots__ = ()

    def __new__(cls, value: int = 0) -> Self:
        return super().__new__(cls, whole(value, cls.__name__))

    @classmethod
    def zero(cls) -> Self:
        """Returns 0, which means "nothing yet"."""
        return cls(0)

    @classmethod
    def one(cls) -> Self:
        """Returns 1, the first index or term."""
        return cls(1)

    def is_zero(self) -> bool:
        """Whether this is 0."""
        return self == 0

    def prev(self) -> Self:
        """Returns the number before this one; 0 stays 0."""
        return type(self)(max(0, int(self) - 1))

    def next(self) -> Self:
        """Returns the number after this one; 2**64-1 stays."""
        return type(self)(min(LARGEST, int(self) + 1))

    def distance(self, other: int) -> int:
        """Returns the absolute difference to ``other``."""
        return abs(int(self) - whole(other, type(self).__name__))

    def __repr__(self) -> str:
        return f"{type(self).__name__}({int(self)})"

    def __str__(self) -> str:
        return str(int(self))

    def __format__(self, spec: str) -> str:
        return format(int(self), spec)

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (int(self),)


class Index(_Count):
    """A place in the log, from 1; 0 means nothing yet. Compares and hashes as a plain int.

    The index that ``execute`` gives also has the ``result`` of its command.

    >>> Index(3).next(), Index(3) == 3, Index(3).distance(5)
    (Index(4), True, 2)
    """

    # Set only on an index from ``execute``. Its one item is what ``apply`` returned. It is empty if the peer never
    # applied the command, because it received a snapshot instead.
    results: Sequence[Any]

    @classmethod
    def _with_results(cls, index: int, results: Sequence[Any]) -> Self:
        """Returns an index with the result of its command. Pickles name this method."""
        instance = int.__new__(cls, index)  # an index of the log needs no check
        instance.results = results
        return instance

    @property
    def result(self) -> Any:
        """What ``apply`` returned for the command at this peer."""
        if "results" not in self.__dict__:
            raise AttributeError("this Index has no result: only the one that group.execute(command) gives has one")
        return _checked_results(self.results, 1)[0]

    def __reduce__(self) -> tuple[Any, ...]:
        has_results = "results" in self.__dict__
        return (Index._with_results, (int(self), self.results)) if has_results else (Index, (int(self),))


def _checked_results(results: Sequence[Any], count: int) -> Sequence[Any]:
    """Returns ``results``. Raises ``ResultUnknown`` if there are fewer than ``count``."""
    if len(results) < count:
        raise ResultUnknown(
            "the result is not known at this peer, since it received a snapshot instead of the command: "
            "ask the machine with group.query(...)"
        )
    return results


class Term(_Count):
    """A term of the protocol, from 1; 0 means no election yet. Compares and hashes as a plain int.

    >>> Term(3).next(), Term.zero().is_zero()
    (Term(4), True)
    """

    __slots__ = ()


class _Frozen:
    """A base class whose attributes cannot be set or deleted."""

    __slots__ = ()

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"this {type(self).__name__} is frozen: make a new one instead of setting {name!r}")

    def __delattr__(self, name: str) -> None:
        raise AttributeError(f"this {type(self).__name__} is frozen: {name!r} cannot be deleted")


@total_ordering
class Cursor(_Frozen):
    """A position in a log, ordered by term, then index. Compared with an int, only the index counts. Immutable.

    Parameters
    ----------
    term : int, default 0
        The term of the entry at this position.
    index : int, default 0
        The index of the entry.

    Examples
    --------
    >>> Cursor(term=1, index=9) < Cursor(term=2, index=3)
    True
    """

    __slots__ = ("index", "term")
    term: Term  # of the entry there
    index: Index

    def __init__(self, term: int = 0, index: int = 0) -> None:
        object.__setattr__(self, "term", Term(term))
        object.__setattr__(self, "index", Index(index))

    def __eq__(self, other: object) -> bool:
        if isinstance(other, Cursor):
            return self.term == other.term and self.index == other.index
        if isinstance(other, int):
            return int(self.index) == other
        return NotImplemented

    def __lt__(self, other: Cursor | int) -> bool:
        if isinstance(other, Cursor):
            return (self.term, self.index) < (other.term, other.index)
        if isinstance(other, int):
            return int(self.index) < other
        return NotImplemented

    def __hash__(self) -> int:
        return hash(int(self.index))  # equal to the int it compares equal to

    def __int__(self) -> int:
        return int(self.index)

    def __repr__(self) -> str:
        return f"Cursor(term={int(self.term)}, index={int(self.index)})"

    def __reduce__(self) -> tuple[Any, ...]:
        return Cursor, (int(self.term), int(self.index))


class IndexRange(_Frozen):
    """The indexes from ``start`` to ``end``, both included.

    Parameters
    ----------
    start : int
        The first index.
    end : int
        The last index, not before ``start``.

    Examples
    --------
    >>> len(IndexRange(2, 4)), 4 in IndexRange(2, 4)
    (3, True)
    """

    __slots__ = ("_found", "end", "start")
    start: Index
    end: Index

    def __init__(self, start: int, end: int, _found: Sequence[Any] = ()) -> None:
        first, last = Index(start), Index(end)
        if last < first:
            raise ValueError(f"IndexRange({int(first)}, {int(last)}) is empty: its end must not be before its start")
        object.__setattr__(self, "start", first)
        object.__setattr__(self, "end", last)
        object.__setattr__(self, "_found", _found)

    @property
    def results(self) -> list[Any]:
        """After ``execute_many``: what ``apply`` returned for each command at this peer, in order."""
        results = list(self._found)  # type: ignore[attr-defined]
        if len(results) < len(self):
            raise ResultUnknown(
                "the results are not known: this range is not from group.execute_many(commands), or its peer received "
                "a snapshot instead of the commands: ask the machine with group.query(...)"
            )
        return results

    def __len__(self) -> int:
        return int(self.end) - int(self.start) + 1

    def __contains__(self, index: object) -> bool:
        return is_whole(index) and bool(self.start <= index <= self.end)

    def __iter__(self) -> Iterator[Index]:
        return (Index(i) for i in range(int(self.start), int(self.end) + 1))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, IndexRange):
            return NotImplemented
        return self.start == other.start and self.end == other.end

    def __hash__(self) -> int:
        return hash((self.start, self.end))

    def __repr__(self) -> str:
        return f"IndexRange({int(self.start)}, {int(self.end)})"

    def __reduce__(self) -> tuple[Any, ...]:
        return IndexRange, (int(self.start), int(self.end), self._found)  # type: ignore[attr-defined]


class Consistency(enum.Enum):
    """How current the answer to a query is. WEAK: the state of this peer. STRONG: linearizable.

    >>> group = Cluster(3, machine=Counter)["a"].group
    >>> (await group.query(Counter.Value(), Consistency.WEAK)).result  # or "weak"
    0
    """

    WEAK = "weak"
    STRONG = "strong"


class Quorum(enum.Enum):
    """Whose majority counts. MEMBERS: the voters in the configuration. BONDED: the peers that are connected now.

    >>> Cluster(3, quorum="bonded").quorum
    <Quorum.BONDED: 'bonded'>
    """

    MEMBERS = "members"
    BONDED = "bonded"
