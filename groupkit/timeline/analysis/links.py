"""The links of a recorded run at one time: which are cut, and which have other settings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import combinations, permutations
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.timeline.verbs import LINK_VERBS

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

Pair = tuple[str, str]  # one direction of a link: source, destination
UNKNOWN = Latencies((0.0, 0.0))  # where only changes matter
SETTINGS = ("latency", "loss", "duplicate", "reorder")  # what can be set for a link


class Links:
    """The links that differ from how the network was built. ``cut``: direction -> "cut" or "partition"; ``tuned``:
    direction -> its settings, if any of them was changed; ``built``: the latencies at first."""

    __slots__ = ("_latency", "_peers", "built", "cut", "tuned")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.built = built
        self._latency: tuple[float, float] | None = None  # of all links, if it was set since
        self.cut: dict[Pair, str] = {}
        self.tuned: dict[Pair, dict[str, Any]] = {}

    def plain(self, pair: Pair) -> dict[str, Any]:
        """The settings with which one direction was built."""
        return {"latency": list(self.built.between(*pair)), "loss": 0.0, "duplicate": 0.0, "reorder": 0.0}

    def carries(self, pair: Pair) -> bool:
        """Whether a message can get through in one direction."""
        return pair not in self.cut and (pair not in self.tuned or self.tuned[pair]["loss"] < 1)

    def copy(self) -> Links:
        """The same links, to go on from here."""
        other = Links(self._peers, self.built)
        other.cut, other.tuned = dict(self.cut), {pair: dict(tuned) for pair, tuned in self.tuned.items()}
        return other

    def take(self, row: Row) -> bool:
        """Apply the next row; returns whether a link may have changed."""
        if row[1] != "fault" or row[3] not in LINK_VERBS:
            return False
        peer, verb, args = row[2], row[3], row[4]
        if verb == "link":
            self._tune((peer, args[0]), args[1], args[2])
        elif verb == "set_latency":
            self._latency = args or None
            for pair in permutations(self._peers, 2):
                self._tune(pair, "latency", args or self.built.between(*pair))
        elif verb == "partition":
            self._partition(args)
        elif verb == "add_peer":  # its links are whole, but to those on the other side of a partition
            self.cut = {pair: why for pair, why in self.cut.items() if peer not in pair}
            self.cut |= {pair: "partition" for other in args for pair in ((peer, other), (other, peer))}
        elif verb == "heal":
            for pair in list(self.cut) if peer is None else ((peer, args[0]), (args[0], peer)):
                self.cut.pop(pair, None)
        else:
            for pair in pairs_cut(verb, peer, args, self._peers):
                self.cut.setdefault(pair, "cut")
        return True

    def _tune(self, pair: Pair, name: str, value: Any) -> None:
        plain = self.plain(pair)
        tuned = self.tuned.setdefault(pair, dict(plain))
        tuned[name] = list(value) if name == "latency" else value
        if tuned == plain:
            del self.tuned[pair]

    def _partition(self, sides: Sequence[Sequence[str]]) -> None:
        """A later partition replaces an earlier one; links that were cut one by one stay cut."""
        side_of = {peer: number for number, side in enumerate(sides) for peer in side}
        for a, b in permutations(self._peers, 2):
            if side_of.get(a) != side_of.get(b):
                self.cut.setdefault((a, b), "partition")
            elif self.cut.get((a, b)) == "partition":
                del self.cut[a, b]

    def verbs_after(self, rows: Iterable[Row]) -> Iterator[tuple[str | None, str, tuple[Any, ...]]]:
        """The fault verbs (peer, verb, arguments) that lead to these links when ``rows`` were taken before."""
        before = Links(self._peers, self.built)
        for row in rows:
            before.take(row)
        for a, b in sorted({(min(pair), max(pair)) for pair in before.cut.keys() - self.cut.keys()}):
            yield a, "heal", (b,)
            yield from ((src, "cut", (dst, "one way")) for src, dst in ((a, b), (b, a)) if (src, dst) in self.cut)
        if self._latency is not None:
            before.take((0.0, "fault", None, "set_latency", self._latency))
            yield None, "set_latency", self._latency
        for src, dst in sorted({*before.tuned, *self.tuned}):
            was, tuned = (links.tuned.get((src, dst)) or self.plain((src, dst)) for links in (before, self))
            for name in SETTINGS:
                if tuned[name] != was[name]:
                    yield src, "link", (dst, name, tuple(tuned[name]) if name == "latency" else tuned[name])

    def as_lists(self) -> list[list[Any]]:
        """For the browser: [source, destination, cut], and the four settings if one of them was changed."""
        found = []
        for pair in sorted({*self.cut, *self.tuned}):
            tuned = self.tuned.get(pair)
            found.append([*pair, self.cut.get(pair), *([tuned[name] for name in SETTINGS] if tuned else [])])
        return found


def pairs_cut(verb: str, peer: str | None, args: Sequence[Any], peers: Sequence[str]) -> set[Pair]:
    """The directions that a verb cuts."""
    if verb == "partition":
        return {pair for one, two in combinations(args, 2) for a in one for b in two for pair in ((a, b), (b, a))}
    if peer is None:
        return set()
    if verb == "isolate":
        return {pair for other in peers if other != peer for pair in ((peer, other), (other, peer))}
    return {(peer, args[0])} if "one way" in args[1:] else {(peer, args[0]), (args[0], peer)}
