"""Refers to peers and links by the names of their *places*, such as datacentres, in the texts that describe a run.

A recording has a row for each peer that ``kill("east")`` has stopped, and for each direction of each link that
``set_loss(0.3, "east")`` has changed. ``Places`` recognises the place in such peers and links. It names a place only if
the text is true of the whole place, so it does not matter which calls the user made. Otherwise, it names the
peers, so callers need not know whether a run has places.

A call of ``isolate``, ``cut`` or ``heal`` with a place has a single row, which has the names (see ``scope_of_row``).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from groupkit.internal.wording import counted, listed
from groupkit.sim.places import Latencies
from groupkit.sim.verbs import Pair, links_between, links_of

MAX_NAMES: Final = 4  # The most names listed in a sentence. Longer lists are replaced by a count.
MAX_NAMES_IN_SPLIT: Final = 9  # For a partition with more peers than this, plots show only the size of each side.

# What a call was passed: () for all links, one peer or place for the links around it, or two for those between them.
Ends = tuple[str, ...]
Sides = Sequence[Sequence[str]]  # the peers on each side of a partition
Mark = Callable[[str], str]  # Formats a name, for example to show it in another font.


class Extent(Enum):
    """Which links of its places a ``Scope`` covers."""

    AROUND = auto()  # those that cross the boundary of a place
    BETWEEN = auto()  # those from each of the places or peers to the others, in both directions
    ONE_WAY = auto()  # those from the first to the second


class Scope(NamedTuple):
    """Links that are identified by places. If there are two ends, one of the ``names`` may be that of a peer."""

    names: tuple[str, ...]
    extent: Extent

    @property
    def is_around(self) -> bool:
        """Whether these are the links into and out of the places. Cutting them isolates a place."""
        return self.extent is Extent.AROUND

    @property
    def label(self) -> str:
        """The shortest text: "east", "east–west" or "east→west"."""
        return {Extent.AROUND: ", ", Extent.BETWEEN: "–", Extent.ONE_WAY: "→"}[self.extent].join(self.names)

    def where(self, mark: Mark = str) -> str:
        """Returns "at east", "between east and west" or "from east to west"."""
        names = [mark(name) for name in self.names]
        if self.extent is Extent.ONE_WAY:
            return f"from {' to '.join(names)}"
        return f"{'at' if self.is_around else 'between'} {listed(names)}"

    def links_text(self, mark: Mark = str) -> str:
        """Returns a text such as "the links into and out of east"."""
        if self.is_around:
            return f"the links into and out of {listed(map(mark, self.names))}"
        return f"the links {self.where(mark)}"

    def cut_text(self, *, partly: bool = False) -> str:
        """Says that these links were cut or, with ``partly``, that only some of them were."""
        how = "partly " if partly else ""
        return f"{self.label} was {how}isolated" if self.is_around else f"{self.links_text()} were {how}cut"


def scope_of_row(verb: str, peer: str | None, args: Sequence[Any]) -> Scope | None:
    """Returns the links of a "cut" or "heal" row whose call named a place, and None for any other fault."""
    if verb not in ("cut", "heal") or peer is not None or not args:
        return None
    names, _, *options = args
    if len(names) == 1:
        return Scope(tuple(names), Extent.AROUND)
    return Scope(tuple(names), Extent.ONE_WAY if "one way" in options else Extent.BETWEEN)


def named_peers(names: Collection[str]) -> str:
    """Formats peer names as in ``a, b and c``, or as a count if there are more than ``MAX_NAMES``."""
    return listed(NO_PLACES.names(names))


def sides_text(sides: Sides, space: str = " ") -> str:
    """Formats the sides of a partition, as in ``a b | c``. ``space`` is used for every space except after a "|"."""
    return f"{space}| ".join(_side(names, space) for names in sides)


def _side(names: Sequence[str], space: str) -> str:
    """Formats one side of a partition. For a large side, only the first few names and the total are shown."""
    names = sorted(names)
    return space.join(names if len(names) <= 2 * MAX_NAMES else [*names[:MAX_NAMES], "…", f"({len(names)})"])


class Places:
    """The places of a run at one point in time. ``peers`` are the peers that exist by then.

    ``members`` maps each place to its sorted peers. It is empty if the run has no places.
    """

    __slots__ = ("built", "members", "peers")

    def __init__(self, built: Latencies, peers: Iterable[str]) -> None:
        self.built = built
        self.peers = sorted(peers)
        self.members: dict[str, list[str]] = {}
        for place, own in built.peers_by_place().items():
            if present := [peer for peer in self.peers if peer in own]:
                self.members[place] = present

    def with_peer(self, peer: str) -> Places:
        """Returns the places after ``peer`` has been added."""
        return Places(self.built, {*self.peers, peer})

    def whole(self, peers: Collection[str]) -> list[str]:
        """Returns the places all of whose peers are among ``peers``."""
        return [place for place, own in self.members.items() if all(peer in peers for peer in own)]

    def exactly(self, peers: Collection[str]) -> str | None:
        """Returns the place that consists of exactly these peers, if there is one."""
        return next((place for place, own in self.members.items() if set(own) == set(peers)), None)

    def names(self, peers: Collection[str], mark: Mark = str, most: int = MAX_NAMES) -> list[str]:
        """Returns the names to list for ``peers``, such as ``["east", "c"]``, ``["a", "c"]`` or ``["7 peers"]``.

        The only peer of a place keeps its name, as in "e (eu)". If places do not make the list short enough, the peers
        are listed, or counted if there are more than ``most``.
        """
        places, others = self._divided(peers, mark)
        if places or others:
            return [*places, *others]
        return [mark(peer) for peer in sorted(peers)] if len(peers) <= most else [counted(len(peers), "peer")]

    def peers_text(self, peers: Collection[str], mark: Mark = str) -> str:
        """Like ``names``, but returns a text such as "c and all peers in east", which is plural for several peers."""
        places, others = self._divided(peers, mark)
        return listed([*others, f"all peers in {listed(places)}"] if places else self.names(peers, mark))

    def can_name(self, peers: Collection[str]) -> bool:
        """Whether ``names`` mentions a place for these peers."""
        return any(self._divided(peers, str))

    def _divided(self, peers: Collection[str], mark: Mark) -> tuple[list[str], list[str]]:
        """Returns the whole places that have several peers, and the names of the other ``peers``.

        Both lists are empty if ``peers`` include no whole place, or if there would be too many names.
        """
        whole = self.whole(peers)
        if not whole:
            return [], []
        places = [place for place in whole if len(self.members[place]) > 1]
        others = []
        for peer in sorted(peers):
            place = self.built.places.get(peer)
            if place not in places:
                others.append(f"{mark(peer)} ({mark(place)})" if place in whole else mark(peer))
        return (list(map(mark, places)), others) if len(places) + len(others) <= MAX_NAMES else ([], [])

    def sides_text(self, sides: Sides) -> str:
        """Returns the sides of a partition for a sentence, as in "east | west eu" or "a b | c"."""
        return self._sides_by_place(sides) or sides_text(sides)

    def can_name_sides(self, sides: Sides) -> bool:
        """Whether ``sides_text`` refers to these sides by their places."""
        return bool(self._sides_by_place(sides))

    def _sides_by_place(self, sides: Sides) -> str:
        """Returns a text such as "east | west eu", or "" if the partition divides a place or the text is too long."""
        named = []
        for side in sides:
            whole = self.whole(side)
            others = sorted(peer for peer in side if self.built.places.get(peer) not in whole)
            if any(peer in self.built.places for peer in others):
                return ""
            named.append([*whole, *others])
        if not self.members or sum(map(len, named)) > 2 * MAX_NAMES:
            return ""
        return " | ".join(map(" ".join, named))

    def peers_of(self, name: str) -> list[str]:
        """Returns the peers of a place, or the name of a peer as a list."""
        return self.members.get(name, [name])

    def directions(self, ends: Ends) -> list[Pair]:
        """Returns the directions that a call with these ``ends`` sets, in the order of ``sim.faults.for_each_link``."""
        match ends:
            case (one, other):
                return links_between(self.peers_of(one), self.peers_of(other))
            case (place,) if place in self.members:
                own = self.members[place]
                return links_between(own, [peer for peer in self.peers if peer not in own])
        return links_of(ends[0] if ends else None, self.peers)

    def scope_of(self, directions: Collection[Pair]) -> Scope | None:
        """Returns the scope that covers exactly these directions, if there is one and they are not all links.

        A scope need not be what a call was passed. For example, it can cover the links of several calls.
        """
        if not self.members or len(directions) in (0, len(self.peers) * (len(self.peers) - 1)):
            return None
        pairs = set(directions)
        peers = {peer for pair in pairs for peer in pair}
        return self._scope_between(pairs, peers) or self._scope_around(pairs, peers)

    def _scope_between(self, pairs: set[Pair], peers: set[str]) -> Scope | None:
        """Returns the scope of ``pairs`` if they link one place to another place or peer. ``peers`` are their ends."""
        for place in self.whole(peers):
            own = self.members[place]
            rest = sorted(peers.difference(own))
            is_peer = len(rest) == 1 < len(own)  # A single link between two peers has a name of its own.
            other = self.exactly(rest) or (rest[0] if is_peer else None)
            if other and pairs == set(self.directions((place, other))):
                return Scope((place, other), Extent.BETWEEN)
        return None

    def _scope_around(self, pairs: set[Pair], peers: set[str]) -> Scope | None:
        """Returns the scope of ``pairs`` if they are the links into and out of a few places."""
        if len(peers) < len(self.peers):
            return None
        boundaries = {place: set(self.directions((place,))) for place in self.members}
        around = [place for place, boundary in boundaries.items() if boundary <= pairs]
        if not 0 < len(around) <= MAX_NAMES or pairs != {pair for place in around for pair in boundaries[place]}:
            return None
        covers_all_peers = sum(len(self.members[place]) for place in around) == len(self.peers)
        return Scope(tuple(around), Extent.BETWEEN if covers_all_peers else Extent.AROUND)


NO_PLACES: Final = Places(Latencies((0.0, 0.0)), ())
