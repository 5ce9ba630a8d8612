"""``Comeback`` describes a heal, a restart or a thaw, which is the cause of a log repair."""

from __future__ import annotations

from typing import NamedTuple

from groupkit.timeline.verbs import RESUMING
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.words import by_number, named

COMEBACK_VERBS = frozenset({"heal", "restart", *RESUMING})


class Comeback(NamedTuple):
    """The event that brought peers back, as the start of a caption, and the peers that restarted."""

    text: str
    restarted: frozenset[str] = frozenset()


def comeback_since(facts: Facts, time: float) -> Comeback | None:
    """Returns the comeback recorded at or after ``time``. One click on *Recover* can record several rows."""
    running = facts.running()
    restarted: set[str] = set()
    wiped: set[str] = set()
    thawed: set[str] = set()
    has_healed = False
    for row in facts.rows_since(time):
        match row:
            case (_, "fault", peer, "restart", arguments) if peer in running:
                restarted.add(peer)
                if "wipe" in arguments:
                    wiped.add(peer)
            case (_, "fault", peer, verb, _) if verb in RESUMING and peer in running:
                thawed.add(peer)
            case (_, "fault", _, "heal", _):
                has_healed = True

    if restarted and wiped == restarted:
        disks = by_number(wiped, "an empty disk", "empty disks")
        return Comeback(f"{named(*wiped)} restarted with {disks}.", frozenset(wiped))
    if damaged := restarted & _peers_that_lost_writes(facts):
        disks = f"The {by_number(damaged, 'disk', 'disks')} of {named(*damaged)}"
        loss = f"{disks} lost writes that were acknowledged but not yet synced"
        return Comeback(f"{named(*restarted)} restarted. {loss}.", frozenset(restarted))
    if restarted:
        return Comeback(f"{named(*restarted)} restarted.{_what_is_lost(facts, restarted)}", frozenset(restarted))
    if thawed:
        return Comeback(f"{named(*thawed)} {by_number(thawed, 'is', 'are')} no longer frozen.")
    if not has_healed:
        return None
    return Comeback("A part of the network has healed." if facts.state.links.cut else "The network has healed.")


def _peers_that_lost_writes(facts: Facts) -> set[str]:
    """Returns the peers whose disks lost unsynced writes in their most recent crash."""
    peers: set[str] = set()
    for row in facts.world.history:
        match row:
            case (_, "fault", peer, "kill", _):
                peers.discard(peer)
            case (_, "fault", peer, "lose_writes", _):
                peers.add(peer)
    return peers


def _what_is_lost(facts: Facts, restarted: set[str]) -> str:
    """Explains why the restarted peers show an old value. Returns "" if no one reason applies to all of them."""
    if not facts.is_raft or not facts.state.group.index:
        return ""

    peers = [facts.peers[name] for name in restarted]
    view = facts.network.view(wires=False)["peers"]
    noun = "counter" if facts.meta.get("machine") == "Counter" else "state"
    lost = f"The {noun} was only in memory"
    if all(view[name]["base"] for name in restarted):
        return f" {lost}, so it began at the last snapshot on disk."
    if any(peer.committed for peer in peers):
        return ""

    is_zero = facts.counter_of(restarted) == "0"
    began = "began at 0" if is_zero else "began anew"
    if not all(peer.log.last for peer in peers):
        return f" {lost}, so it {began}."
    return f" The disk kept the log, but not the {noun}, nor what is committed. So the {noun} {began}."
