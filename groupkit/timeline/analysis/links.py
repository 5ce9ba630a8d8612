"""Tracks the network links in a recorded run: which ones are cut, and which have modified settings.

``Links.take`` receives the recorded events (*rows*) in order. A fault or repair is recorded as
``(time, "fault", peer, verb, args)``, where ``peer`` is None if it applies to the whole network. A ``Pair`` is one
*direction* of a link: (source, destination). A direction can be cut for two *reasons*, possibly both at once:
"partition", or "cut" for any other fault that cuts links.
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

UNKNOWN = Latencies((0.0, 0.0))  # A placeholder for readers that need only the changes, not the initial latencies.


class Links:
    """A reader that tracks how the links differ from their initial state. ``built`` holds the initial latencies."""

    __slots__ = ("_latency", "_peers", "_sides", "built", "cut", "cut_by", "tuned")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.built = built
        self._latency: tuple[float, float] | None = None  # the latency of all links, if "set_latency" changed it
        self._sides: tuple[Any, ...] = ()  # the sides of the latest partition
        self.cut_by: dict[str, set[Pair]] = {"cut": set(), "partition": set()}  # a direction may have both reasons
        self.cut: dict[Pair, str] = {}  # direction -> the older of its reasons
        self.tuned: dict[Pair, dict[str, Any]] = {}  # direction -> all its settings, if any of them was changed

    def built_settings(self, pair: Pair) -> dict[str, Any]:
        """Returns the initial settings of one direction of a link."""
        return {"latency": list(self.built.between(*pair)), "loss": 0.0, "duplicate": 0.0, "reorder": 0.0}

    def carries(self, pair: Pair) -> bool:
        """Whether a message can get through in one direction."""
        return pair not in self.cut and (pair not in self.tuned or self.tuned[pair]["loss"] < 1)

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
        elif verb == "set_latency":  # ``args`` is (lowest, highest), or () to restore the initial latencies.
            self._latency = args or None
            for pair in permutations(self._peers, 2):
                self._tune(pair, "latency", args or self.built.between(*pair))
        elif verb == "partition":
            self._partition(args)
        elif verb == "add_peer":  # Its links work, except those to ``args``, the other side of a partition.
            self._heal([pair for pair in self.cut if peer in pair])
            self._cut(both_ways(peer, args), "partition")
        elif verb == "heal" and peer is None and args:  # The call named a place.
            _, pairs, _ = args
            self._heal(pairs)
        elif verb == "heal":
            self._heal(list(self.cut) if peer is None else both_ways(peer, args))
        elif verb == "end_cut":
            _, _, pairs = args
            self._heal(pairs, ["cut"])
        else:  # such as "cut" and "isolate"
            self._cut(pairs_cut(verb, peer, args, self._peers), "cut")
        return True

    def _cut(self, pairs: Iterable[Pair], why: str) -> None:
        for pair in pairs:
            if not (self.built.one_reason and pair in self.cut):
                self.cut_by[why].add(pair)
                self.cut.setdefault(pair, why)

    def _heal(self, pairs: Iterable[Pair], reasons: Sequence[str] = ("cut", "partition")) -> None:
        """Removes ``reasons`` from each direction in ``pairs``. A direction that has another reason stays cut."""
        for pair in pairs:
            self.cut.pop(pair, None)
            for why, directions in self.cut_by.items():
                if why in reasons:
                    directions.discard(pair)
                elif pair in directions:
                    self.cut[pair] = why

    def _tune(self, pair: Pair, name: str, value: Any) -> None:
        built = self.built_settings(pair)
        tuned = self.tuned.setdefault(pair, dict(built))
        tuned[name] = list(value) if name == "latency" else value
        if tuned == built:
            del self.tuned[pair]

    def _partition(self, sides: Sequence[Sequence[str]]) -> None:
        """Replaces any earlier partition with this one. Links that were cut individually stay cut."""
        side_of = {peer: number for number, side in enumerate(sides) for peer in side}
        across = [(a, b) for a, b in permutations(self._peers, 2) if side_of.get(a) != side_of.get(b)]
        self._sides = tuple(sides)
        self._heal(self.cut_by["partition"].difference(across), ["partition"])
        self._cut(across, "partition")

    def verbs_after(self, rows: Iterable[Row]) -> Iterator[tuple[str | None, str, tuple[Any, ...]]]:
        """Yields the faults and repairs, as (peer, verb, args), needed after ``rows`` to reproduce the current links.

        ``RunState.rows`` summarises a run in a few rows, and passes in the faults that are still in effect. On their
        own, those faults may cut too many links. For example, after "isolate a" and "heal a b", the isolation is still
        in effect, so this method yields the "heal".
        """
        before = Links(self._peers, self.built)
        for row in rows:
            before.take(row)
        for peer, verb, args in self._repairs_of(before):
            before.take((0.0, "fault", peer, verb, args))
            yield peer, verb, args
        if self._latency is not None:  # This overwrites the latency of every link, so individual links come after it.
            before.take((0.0, "fault", None, "set_latency", self._latency))
            yield None, "set_latency", self._latency
        for src, dst in sorted({*before.tuned, *self.tuned}):
            was, tuned = (links.tuned.get((src, dst)) or self.built_settings((src, dst)) for links in (before, self))
            for name in LINK_SETTINGS:
                if tuned[name] != was[name]:
                    yield src, "link", (dst, name, tuple(tuned[name]) if name == "latency" else tuned[name])

    def _repairs_of(self, before: Links) -> Iterator[tuple[str | None, str, tuple[Any, ...]]]:
        """Yields the verbs that remove the cuts that ``before`` has in excess of the current links.

        The caller must apply each verb to ``before`` before requesting the next one.
        """
        for why in ("cut", "partition"):
            # If healing the individual cuts also healed parts of the partition, apply the partition again.
            if why == "partition" and self.cut_by[why] - before.cut_by[why]:
                yield None, "partition", self._sides
            for a, b in sorted({(min(pair), max(pair)) for pair in before.cut_by[why] - self.cut_by[why]}):
                yield a, "heal", (b,)  # This heals both directions, so one that should stay cut has to be cut again.
                for src, dst in both_ways(a, [b]):
                    if (src, dst) in self.cut_by["cut"]:
                        yield src, "cut", (dst, "one way")

    def as_lists(self) -> list[list[Any]]:
        """Returns ``[source, destination, reason]`` for each cut or modified direction, for the browser.

        ``reason`` is None if the direction is not cut. If any setting was changed, all the settings are appended.
        """
        links = []
        for pair in sorted({*self.cut, *self.tuned}):
            settings = [self.tuned[pair][name] for name in LINK_SETTINGS] if pair in self.tuned else []
            links.append([*pair, self.cut.get(pair), *settings])
        return links


def link_names(directions: Iterable[Pair]) -> list[str]:
    """Returns the names of links: ``a–b`` for both directions, ``a→b`` for one."""
    pairs = set(directions)
    return [f"{a}{'–' if (b, a) in pairs else '→'}{b}" for a, b in sorted(pairs) if a < b or (b, a) not in pairs]
