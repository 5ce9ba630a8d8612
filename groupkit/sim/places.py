"""Places (such as datacentres) of peers, and the latency with which each link was built."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import permutations
from typing import Any

from groupkit.arguments import latency_range
from groupkit.plain import short_repr
from groupkit.sim.links import USUAL

Range = tuple[float, float]  # lowest and highest latency, in seconds
Latency = float | Range | Mapping[tuple[str, str], float | Range]  # what ``Cluster`` takes


class Latencies:
    """The latency with which each link was built.

    ``default``: of links that are not named. ``named``: two places or two peers, in the order of their names -> the
    latency between them, in both directions. ``places``: peer -> its place.
    """

    __slots__ = ("default", "named", "places")

    def __init__(
        self, default: Range, named: Mapping[tuple[str, str], Range] | None = None, places: dict[str, str] | None = None
    ) -> None:
        self.default = default
        self.named = named or {}
        self.places = places or {}

    @classmethod
    def of_run(cls, meta: Mapping[str, Any]) -> Latencies:
        """Those of a recorded run: see ``as_meta``."""
        low, high = meta.get("latency") or USUAL
        named = {(one, other): (low, high) for one, other, low, high in meta.get("latencies", ())}
        places = {str(peer): place for place, peers in meta.get("places", {}).items() for peer in peers}
        return cls((low, high), named, places)

    def as_meta(self) -> dict[str, Any]:
        """As JSON data for the ``meta`` of a recorder. A run without places has only ``latency``."""
        found: dict[str, Any] = {"latency": list(self.default)}
        if self.named:
            found["latencies"] = [[*pair, *latency] for pair, latency in sorted(self.named.items())]
        if self.places:
            found["places"] = self.groups()
        return found

    def groups(self) -> dict[str, list[str]]:
        """The peers in each place."""
        found: dict[str, list[str]] = {}
        for peer, place in self.places.items():
            found.setdefault(place, []).append(peer)
        return found

    def check_newcomer(self, peer: str, place: Any) -> None:
        """Refuse a place that there is not."""
        known = ", ".join(self.groups())
        if place is not None and place not in self.places.values():
            raise ValueError(f"there is no place {place!r}: {f'the places are {known}' if known else 'see places='}")
        if peer in self.places.values():
            raise ValueError(f"{peer!r} is the name of a place: give the peer another name")

    def between(self, one: str, other: str) -> Range:
        """The latency from one peer to another: what was given for the two peers, or else for their places."""
        if not self.named:
            return self.default
        found = self.named.get(_pair(one, other))
        if found is None and one in self.places and other in self.places:
            found = self.named.get(_pair(self.places[one], self.places[other]))
        return found or self.default

    def as_arguments(self, peers: Sequence[str]) -> dict[str, Any]:
        """The arguments ``latency`` and ``places`` with which a ``Cluster`` of these ``peers`` has the same links."""
        found: dict[str, Any] = {"latency": dict(self.named) or self.default}
        if self.places:
            groups = self.groups().items()
            found["places"] = {place: [peer for peer in group if peer in peers] for place, group in groups}
        return found

    def special(self, peers: Sequence[str]) -> dict[tuple[str, str], Range]:
        """Those of the links between ``peers`` that are not the default."""
        pairs = permutations(peers, 2) if self.named else ()
        return {pair: latency for pair in pairs if (latency := self.between(*pair)) != self.default}

    def extremes(self) -> Range:
        """The lowest and the highest latency of all links."""
        every = [self.default, *self.named.values()]
        return min(low for low, _ in every), max(high for _, high in every)


def _pair(one: str, other: str) -> tuple[str, str]:
    return (one, other) if one <= other else (other, one)


def checked_latencies(latency: Any, places: Any, peers: Sequence[str]) -> Latencies:
    """The arguments ``latency`` and ``places`` of a ``Cluster`` with these ``peers``."""
    place_of = _checked_places(places, peers)
    if not isinstance(latency, Mapping):
        return Latencies(latency_range(latency), {}, place_of)
    known = set(place_of.values())
    named: dict[tuple[str, str], Range] = {}
    for key, value in latency.items():
        pair = _checked_pair(key, known, peers)
        try:
            found = latency_range(value)
        except (TypeError, ValueError) as error:
            raise type(error)(f"between {pair[0]!r} and {pair[1]!r}: {error}") from None
        if named.setdefault(pair, found) != found:
            raise ValueError(
                f"the latency between {pair[0]!r} and {pair[1]!r} is given twice, as {named[pair]} and {found}: it "
                "holds in both directions, so give it once. For one direction set cluster.link(a, b).latency"
            )
    return Latencies(USUAL, named, place_of)


def _checked_places(places: Any, peers: Sequence[str]) -> dict[str, str]:
    if places is None:
        return {}
    if not isinstance(places, Mapping):
        raise TypeError(f'places is a dict such as {{"east": ["a", "b"], "west": ["c"]}}, not {short_repr(places)}')
    found: dict[str, str] = {}
    for place, members in places.items():
        if not isinstance(place, str) or not place.strip() or len(place) > 40 or not place.isprintable():
            raise ValueError(f"the name of a place is 1 to 40 printable characters, not {place!r}")
        if place in peers:
            raise ValueError(f"{place!r} is the name of a peer: give the place another name")
        if isinstance(members, str | bytes) or not isinstance(members, Iterable):
            raise TypeError(f'places[{place!r}] is a list of peers such as ["a", "b"], not {short_repr(members)}')
        members = list(members)
        if not members:
            raise ValueError(f"places[{place!r}] is empty: name its peers, or leave it out")
        for peer in members:
            if peer not in peers:
                raise ValueError(f"places[{place!r}] names {peer!r}, but the peers are {', '.join(peers)}")
            if peer in found:
                raise ValueError(f"{peer!r} is named twice, in {found[peer]!r} and in {place!r}: a peer has one place")
            found[str(peer)] = str(place)
    return found


def _checked_pair(key: Any, places: set[str], peers: Sequence[str]) -> tuple[str, str]:
    if not isinstance(key, tuple) or len(key) != 2 or not all(isinstance(name, str) for name in key):
        raise TypeError(f'latency names two places or two peers, such as ("east", "west"), not {short_repr(key)}')
    for name in key:
        if name not in places and name not in peers:
            known = f"the places are {', '.join(sorted(places))}" if places else "there are no places (see places=)"
            raise ValueError(f"latency names {name!r}, but {known}, and the peers are {', '.join(peers)}")
    one, other = map(str, key)
    if (one in places) != (other in places):
        raise ValueError(f"latency names the place and the peer {key!r}: name two places or two peers")
    if one == other and one in peers:
        raise ValueError(f"{one!r} has no link to itself: name two peers")
    return _pair(one, other)
