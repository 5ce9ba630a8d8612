"""The links of a recorded run at one time: which are cut, and which have other settings.

``Links.take`` gets the recorded events (*rows*) in order. A fault or repair is ``(time, "fault", peer, verb, args)``,
with the peer None if it concerns the whole network. A ``Pair`` is one direction of a link: (source, destination).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import permutations
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.sim.verbs import Pair, both_ways
from groupkit.timeline.schema import KIND
from groupkit.timeline.verbs import LINK_SETTINGS, LINK_VERBS, pairs_cut

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

UNKNOWN = Latencies((0.0, 0.0))  # for readers that need only the changes, and not the latencies as they were built


class Links:
    """A reader for the links that differ from how the network was built. ``built`` has the latencies at first."""

    __slots__ = ("_latency", "_peers", "built", "cut", "tuned")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.built = built
        self._latency: tuple[float, float] | None = None  # of all links, if it was set since
        self.cut: dict[Pair, str] = {}  # direction -> why it is cut: "cut" or "partition"
        self.tuned: dict[Pair, dict[str, Any]] = {}  # direction -> all its settings, if any of them was changed

    def built_settings(self, pair: Pair) -> dict[str, Any]:
        """Returns the settings with which one direction was built."""
        return {"latency": list(self.built.between(*pair)), "loss": 0.0, "duplicate": 0.0, "reorder": 0.0}

    def carries(self, pair: Pair) -> bool:
        """Whether a message can get through in one direction."""
        return pair not in self.cut and (pair not in self.tuned or self.tuned[pair]["loss"] < 1)

    def copy(self) -> Links:
        """Returns a copy that takes further rows independently."""
        other = Links(self._peers, self.built)
        other.cut, other.tuned = dict(self.cut), {pair: dict(tuned) for pair, tuned in self.tuned.items()}
        return other

    def take(self, row: Row) -> bool:
        """Applies the next row. Returns whether a link may have changed."""
        if row[KIND] != "fault":
            return False
        _, _, peer, verb, args = row
        if verb not in LINK_VERBS:
            return False
        if verb == "link":
            destination, setting, value = args
            self._tune((peer, destination), setting, value)
        elif verb == "set_latency":  # ``args`` is (lowest, highest), or () for the latencies as they were built
            self._latency = args or None
            for pair in permutations(self._peers, 2):
                self._tune(pair, "latency", args or self.built.between(*pair))
        elif verb == "partition":
            self._partition(args)
        elif verb == "add_peer":  # its links are whole, except those to ``args``, the other side of a partition
            self.cut = {pair: why for pair, why in self.cut.items() if peer not in pair}
            self.cut |= dict.fromkeys(both_ways(peer, args), "partition")
        elif verb == "heal" and peer is None:
            self.cut.clear()
        elif verb == "heal":
            for pair in both_ways(peer, args):
                self.cut.pop(pair, None)
        else:  # such as "cut" and "isolate"
            for pair in pairs_cut(verb, peer, args, self._peers):
                self.cut.setdefault(pair, "cut")
        return True

    def _tune(self, pair: Pair, name: str, value: Any) -> None:
        built = self.built_settings(pair)
        tuned = self.tuned.setdefault(pair, dict(built))
        tuned[name] = list(value) if name == "latency" else value
        if tuned == built:
            del self.tuned[pair]

    def _partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Replaces an earlier partition by this one. Links that were cut one by one stay cut."""
        side_of = {peer: number for number, side in enumerate(sides) for peer in side}
        for a, b in permutations(self._peers, 2):
            if side_of.get(a) != side_of.get(b):
                self.cut.setdefault((a, b), "partition")
            elif self.cut.get((a, b)) == "partition":
                del self.cut[a, b]

    def verbs_after(self, rows: Iterable[Row]) -> Iterator[tuple[str | None, str, tuple[Any, ...]]]:
        """Yields the faults and repairs (peer, verb, arguments) that must follow ``rows`` to lead to these links.

        ``RunState.rows`` sums up the past of a run in a few rows, and passes the faults that still last. These may cut
        too much: after "isolate a" and "heal a b", the isolation lasts, and this yields the "heal"."""
        before = Links(self._peers, self.built)
        for row in rows:
            before.take(row)
        healed = before.cut.keys() - self.cut.keys()
        for a, b in sorted({(min(pair), max(pair)) for pair in healed}):
            yield a, "heal", (b,)  # this heals both directions, so one that is still cut has to be cut again
            yield from ((src, "cut", (dst, "one way")) for src, dst in ((a, b), (b, a)) if (src, dst) in self.cut)
        if self._latency is not None:  # it overwrites the latency of every link, so single links come after it
            before.take((0.0, "fault", None, "set_latency", self._latency))
            yield None, "set_latency", self._latency
        for src, dst in sorted({*before.tuned, *self.tuned}):
            was, tuned = (links.tuned.get((src, dst)) or self.built_settings((src, dst)) for links in (before, self))
            for name in LINK_SETTINGS:
                if tuned[name] != was[name]:
                    yield src, "link", (dst, name, tuple(tuned[name]) if name == "latency" else tuned[name])

    def as_lists(self) -> list[list[Any]]:
        """Returns ``[source, destination, why it is cut]`` for the browser, and the settings if one was changed."""
        links = []
        for pair in sorted({*self.cut, *self.tuned}):
            settings = [self.tuned[pair][name] for name in LINK_SETTINGS] if pair in self.tuned else []
            links.append([*pair, self.cut.get(pair), *settings])
        return links


def link_names(directions: Iterable[Pair]) -> list[str]:
    """Returns the names of links: ``a–b`` for both directions, ``a→b`` for one."""
    pairs = set(directions)
    return [f"{a}{'–' if (b, a) in pairs else '→'}{b}" for a, b in sorted(pairs) if a < b or (b, a) not in pairs]
