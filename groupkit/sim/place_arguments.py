"""Checks the ``places`` argument of a ``Cluster``, and assigns the peers to the places."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from numbers import Integral
from typing import Any, Final

from groupkit.internal.arguments import is_whole
from groupkit.plain import short_repr

MAX_NAME_CHARS: Final = 40


class PlaceArgument:
    """The ``places`` argument, which has either a number of peers or a list of peers for each place.

    A place without peers may be written as 0 or as [] in both forms.
    """

    def __init__(self, places: Any) -> None:
        if places is not None and not isinstance(places, Mapping):
            raise TypeError(
                'places must be a dict such as {"east": 2, "west": 1} or {"east": ["a", "b"], "west": ["c"]}, not '
                f"{short_repr(places)}"
            )
        self.names: list[str] = []  # all places, in the user's order
        self.counts: dict[str, int] = {}  # the places that have a count above 0
        self.lists: dict[str, list[Any]] = {}  # the places that list at least one peer
        for key, value in (places or {}).items():
            self._add(_checked_name(key), value)
        if self.counts and self.lists:
            raise TypeError(
                f"places has a count for {next(iter(self.counts))!r} and a list for {next(iter(self.lists))!r}: pass "
                "either a count or a list of peers for every place"
            )

    def _add(self, place: str, value: Any) -> None:
        if place in self.names:
            raise ValueError(f"places contains {place!r} twice, as a number and as a string: list each place once")
        self.names.append(place)
        if is_whole(value):
            if value < 0:
                raise ValueError(f"places[{place!r}] must be a count of 0 or more, not {value}")
            if value:
                self.counts[place] = int(value)
        elif isinstance(value, str | bytes) or not isinstance(value, Iterable):
            raise TypeError(
                f'places[{place!r}] must be a list of peers such as ["a", "b"], or an integer count, not '
                f"{short_repr(value)}"
            )
        # The order of a set varies between processes, and it would decide which peer ``leader=`` means.
        elif peers := sorted(value, key=str) if isinstance(value, set | frozenset) else list(value):
            self.lists[place] = peers

    def implied_peers(self) -> int | list[Any]:
        """Returns the ``peers`` argument for a cluster that has only ``places``: their total count, or their peers."""
        if self.counts:
            return sum(self.counts.values())
        if not self.names:
            raise TypeError(
                "a Cluster needs peers or places, but peers is None and there are no places: write Cluster(3) or "
                'Cluster(places={"east": 3})'
            )
        if not self.lists:
            raise ValueError(f"all places are empty ({', '.join(self.names)}): at least one of them needs a peer")
        peers = [peer for listed in self.lists.values() for peer in listed]
        # ``assign`` has a better error for a peer that is listed twice than the check of ``peers`` has.
        return [peer for position, peer in enumerate(peers) if peer not in peers[:position]]

    def assign(self, peers: Sequence[str]) -> dict[str, str]:
        """Returns the place of each peer that has one. Counts take the ``peers`` in order."""
        for place in self.names:
            if place in peers:
                raise ValueError(f"{place!r} is already the name of a peer: choose another name for the place")
        place_of: dict[str, str] = {}
        for place, members in (self._dealt(peers) if self.counts else self.lists).items():
            for peer in members:
                if peer not in peers:
                    raise ValueError(f"places[{place!r}] contains {peer!r}, but the peers are {', '.join(peers)}")
                if peer in place_of:
                    raise ValueError(
                        f"{peer!r} is listed twice, in {place_of[peer]!r} and in {place!r}: a peer can be in only one "
                        "place"
                    )
                place_of[str(peer)] = place
        return place_of

    def _dealt(self, peers: Sequence[str]) -> dict[str, list[str]]:
        total = sum(self.counts.values())
        if total != len(peers):
            raise ValueError(
                f"the counts in places add up to {total}, but there are {len(peers)} peers: correct the counts, or "
                "pass only places="
            )
        unassigned = iter(peers)
        return {place: list(islice(unassigned, count)) for place, count in self.counts.items()}


def place_name(place: Any) -> Any:
    """Returns the digits of a place that is passed as an integer, and any other value unchanged."""
    return str(place) if isinstance(place, Integral) and not isinstance(place, bool) else place


def _checked_name(key: Any) -> str:
    place = place_name(key)
    if not isinstance(place, str) or not place.strip() or len(place) > MAX_NAME_CHARS or not place.isprintable():
        raise ValueError(
            f"the name of a place must have 1 to {MAX_NAME_CHARS} printable characters and must not be blank, not "
            f"{place!r}"
        )
    return str(place)
