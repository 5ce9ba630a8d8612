"""Shows a note if the user's ``restart``, ``freeze`` or ``thaw`` does nothing, because of the state of its peers.

Other faults that change nothing, such as the kill of a peer that is down, leave the peer as the caller wanted it.

It is a note, and neither an error nor a real restart, because ``for peer in cluster: cluster.restart(peer)`` is both a
mistaken rolling restart and a correct way to start whichever peers are down.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

from groupkit.internal.wording import listed
from groupkit.runtime.diagnostics.repeated_hints import hint_unless_repeated

if TYPE_CHECKING:
    from groupkit.sim.world import World

NOTED_VERBS: Final = ("restart", "freeze", "thaw")


def note_if_needless(world: World, verb: str, peers: Sequence[str]) -> None:
    """Shows the note if ``verb`` is about to change none of these peers."""
    down = [peer for peer in peers if not world.processes[peer].alive]
    frozen = [peer for peer in peers if world.processes[peer].frozen]
    if verb == "restart" and peers and not down:
        if len(frozen) == len(peers):
            _note(world, verb, peers, "frozen, not down", f"Call `thaw({peers[0]!r})`, or `kill({peers[0]!r})` first.")
        else:
            _note(world, verb, peers, "not down", f"To restart a running peer, call `kill({peers[0]!r})` first.")
    elif verb == "freeze" and down and len(down) == len(peers):
        _note(world, verb, down, "down", f"Call `restart({down[0]!r})` first.")
    elif verb == "thaw" and down and not frozen:
        _note(world, verb, down, "down, not frozen", f"Call `restart({down[0]!r})`.")


def later_note(world: World, verb: str, peers: Sequence[str]) -> Callable[[], None]:
    """Returns a function that does the work of ``note_if_needless`` for a scheduled call, once that call is due.

    A restart gets no note if one of its peers is down now, or crashes and restarts in the meantime. That restart was
    meant to end a crash, which something else has ended first.
    """
    boots = {peer: world.processes[peer].boots for peer in peers}
    was_down = any(not world.processes[peer].alive for peer in peers)

    def note() -> None:
        has_restarted = any(world.processes[peer].boots != boots[peer] for peer in peers)
        if verb != "restart" or not (was_down or has_restarted):
            note_if_needless(world, verb, peers)

    return note


def _note(world: World, verb: str, peers: Sequence[str], state: str, advice: str) -> None:
    subject = f"peer {peers[0]} is" if len(peers) == 1 else f"peers {listed(peers)} are"
    text = f"`{verb}` did nothing at {world.now:.1f} s, because {subject} {state}. {advice}"
    hint_unless_repeated(text, topic=f"{verb}: {state}", once_per_script=True)
