"""Describes the fault verbs of every protocol as data, for files, menus and labels. ``faults.py`` has what they do."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import combinations
from typing import Any, Final, NamedTuple

Pair = tuple[str, str]  # one direction of a link: source, destination
EACH_OTHER_PEER: Final = None  # in place of one end of a direction that a ``Cutter`` returns
# Returns the directions that a fault cuts, from the peer and the arguments of its row. It does not get the names of all
# peers: the simulation has those of that moment, but a recording also has those that were added later.
Cutter = Callable[[Any, Sequence[Any]], Sequence[tuple[str | None, str | None]]]


class Description(NamedTuple):
    """The description of one fault verb, which files, frames, pictures and storms read.

    ``peer_row`` and ``world_row`` are the arguments in its row, if that is about a peer or about the whole network;
    None: it has no such row. Each word names a check in ``timeline/schema.py``. With "?" the argument may be missing,
    with "*" or "+" it is repeated, and with "!" the check takes all arguments together.
    """

    peer_row: str | None = None
    world_row: str | None = None
    acts_on: str = "peer"  # or "links", "message", "network", "writes"
    ended_by: tuple[str, ...] = ()  # it lasts until one of these verbs; the first one is its undo
    normal: tuple[Any, ...] = ()  # it sets a value, and these arguments undo it
    cuts: Cutter | None = None  # it lasts until all these directions are healed
    halts: bool = False  # its peer does nothing while it lasts
    stops: bool = False  # its peer may stop, and needs a restart after the undo
    widget: bool = True  # whether a widget may call it
    menu: tuple[Any, ...] = ()  # its item in the menu of a peer: the text, and the arguments after the peer
    undo_menu: str = ""  # the text in place of that item, while it lasts
    label: str = ""  # at its peer in pictures while it lasts, with places for the arguments
    word: str = ""  # names its bar in pictures, such as "isolated"; without it the verb does
    lasted: tuple[str, ...] = ()  # in the cause of an outage: the words after the name of one peer, and of several

    def directions_cut(self, peer: str | None, args: Sequence[Any], peers: Iterable[str]) -> list[Pair]:
        """Returns the directions that a row of this verb cuts. ``peers`` take the place of ``EACH_OTHER_PEER``."""
        pairs: list[Pair] = []
        patterns = []
        for source, destination in self.cuts(peer, args) if self.cuts else ():
            if source is EACH_OTHER_PEER or destination is EACH_OTHER_PEER:
                patterns.append((source, destination))
            else:
                pairs.append((source, destination))
        for other in peers:
            for source, destination in patterns:
                if other not in (source, destination):
                    pairs.append((source or other, destination or other))
        return pairs


def both_ways(peer: str, others: Iterable[str]) -> list[Pair]:
    """Returns the directions from ``peer`` to each of the ``others``, and back."""
    pairs: list[Pair] = []
    for other in others:
        pairs += [(peer, other), (other, peer)]
    return pairs


def _links_of_peer(peer: str, args: Sequence[Any]) -> list[tuple[str | None, str | None]]:
    return [(peer, EACH_OTHER_PEER), (EACH_OTHER_PEER, peer)]


def _one_link(peer: str, args: Sequence[Any]) -> list[Pair]:
    destination, *one_way = args
    return [(peer, destination)] if one_way else both_ways(peer, [destination])


def _links_between_sides(peer: None, sides: Sequence[Any]) -> list[Pair]:
    pairs: list[Pair] = []
    for side, other_side in combinations(sides, 2):
        for name in side:
            pairs += both_ways(name, other_side)
    return pairs


WORLD_VERBS: Final[dict[str, Description]] = {
    "kill": Description(
        "reason?", ended_by=("restart",), halts=True, menu=("Kill",), word="down", lasted=("was down", "were down")
    ),
    "restart": Description("wipe?"),
    "freeze": Description(
        "",
        ended_by=("thaw", "kill"),
        halts=True,
        menu=("Freeze",),
        undo_menu="Thaw",
        label="frozen",
        word="frozen",
        lasted=("was frozen", "were frozen"),
    ),
    "thaw": Description(""),
    "drift": Description(
        "rate",
        normal=(1.0,),
        menu=("Slow its clock to half the speed", 0.5),
        undo_menu="Let its clock run at normal speed",
        label="clock × {:g}",
        lasted=("had a drifting clock", "had drifting clocks"),
    ),
    "slow_disk": Description(
        "seconds",
        ended_by=("mend_disk",),
        menu=("Slow its disk to 1 s a write", 1.0),
        undo_menu="Mend its disk",
        label="slow disk ({:g} s per write)",
        lasted=("had a slow disk", "had slow disks"),
    ),
    "unsynced_disk": Description(
        "seconds",
        ended_by=("mend_disk",),
        menu=("Let its disk sync 30 s late", 30.0),
        undo_menu="Mend its disk",
        label="unsynced disk ({:g} s late)",
        lasted=("had a disk that synced late", "had disks that synced late"),
    ),
    "mend_disk": Description(""),
    "isolate": Description(
        "", cuts=_links_of_peer, menu=("Isolate",), word="isolated", lasted=("was isolated", "were isolated")
    ),
    "cut": Description("name one_way?", acts_on="links", cuts=_one_link),
    "partition": Description(world_row="side*", acts_on="links", cuts=_links_between_sides, word="split"),
    "heal": Description("name", world_row="", acts_on="links"),
    "link": Description("link_setting!", acts_on="links", widget=False),
    "set_latency": Description(world_row="latency!", acts_on="links"),
    "drop": Description(world_row="text whole", acts_on="network", ended_by=("undrop",), widget=False, word="drops"),
    "drop_message": Description("name text whole", acts_on="message"),
    "delay_message": Description("name text whole seconds seconds seconds", acts_on="message"),
    "duplicate_message": Description("name text whole whole seconds", acts_on="message"),
    "random_faults": Description(world_row="integer", acts_on="network", ended_by=("end_random_faults",)),
    "end_random_faults": Description(world_row="repair*", acts_on="network"),
    # rows that other calls record
    "lose_writes": Description("whole", acts_on="writes", widget=False),
    "undrop": Description(world_row="text whole", acts_on="network", widget=False),
    # A random cut or isolation ends beside a fault of the user: its start, its peers, and the directions that now have
    # no cut. A partition may still hold these.
    "end_cut": Description("seconds side directions", acts_on="links", widget=False),
    "add_peer": Description("name*", acts_on="links", widget=False),
}
