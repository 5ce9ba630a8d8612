"""Describes the fault verbs of every protocol as data, for files, menus and labels. ``faults.py`` has what they do."""

from __future__ import annotations

from typing import Any, Final, NamedTuple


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
    cuts: bool = False  # it lasts until the links that it cut are healed
    stops: bool = False  # its peer may stop, and needs a restart after the undo
    widget: bool = True  # whether a widget may call it
    menu: tuple[Any, ...] = ()  # its item in the menu of a peer: the text, and the arguments after the peer
    undo_menu: str = ""  # the text in place of that item, while it lasts
    label: str = ""  # at its peer in pictures while it lasts, with places for the arguments


WORLD_VERBS: Final[dict[str, Description]] = {
    "kill": Description("reason?", ended_by=("restart",), menu=("Kill",)),
    "restart": Description("wipe?"),
    "freeze": Description("", ended_by=("thaw", "kill"), menu=("Freeze",), undo_menu="Thaw", label="frozen"),
    "thaw": Description(""),
    "drift": Description(
        "rate",
        normal=(1.0,),
        menu=("Slow its clock to half the speed", 0.5),
        undo_menu="Let its clock run at normal speed",
        label="clock × {:g}",
    ),
    "slow_disk": Description(
        "seconds",
        ended_by=("mend_disk",),
        menu=("Slow its disk to 1 s a write", 1.0),
        undo_menu="Mend its disk",
        label="slow disk {:g} s",
    ),
    "unsynced_disk": Description(
        "seconds",
        ended_by=("mend_disk",),
        menu=("Let its disk sync 30 s late", 30.0),
        undo_menu="Mend its disk",
        label="unsynced {:g} s",
    ),
    "mend_disk": Description(""),
    "isolate": Description("", cuts=True, menu=("Isolate",)),
    "cut": Description("name one_way?", acts_on="links", cuts=True),
    "partition": Description(world_row="side*", acts_on="links", cuts=True),
    "heal": Description("name", world_row="", acts_on="links"),
    "link": Description("link_setting!", acts_on="links", widget=False),
    "set_latency": Description(world_row="latency!", acts_on="links"),
    "drop": Description(world_row="text whole", acts_on="network", ended_by=("undrop",), widget=False),
    "drop_message": Description("name text whole", acts_on="message"),
    "delay_message": Description("name text whole seconds seconds seconds", acts_on="message"),
    "duplicate_message": Description("name text whole whole seconds", acts_on="message"),
    "random_faults": Description(world_row="integer", acts_on="network", ended_by=("end_random_faults",)),
    "end_random_faults": Description(world_row="repair*", acts_on="network"),
    # rows that other calls record
    "lose_writes": Description("whole", acts_on="writes", widget=False),
    "undrop": Description(world_row="text whole", acts_on="network", widget=False),
    "add_peer": Description("name*", acts_on="links", widget=False),
}
