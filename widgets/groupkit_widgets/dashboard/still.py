"""What a saved notebook shows of a live widget where no kernel runs: a still picture, and the same as text."""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.pictures import still
from groupkit.timeline.protocols import recorded
from groupkit.timeline.recording import rules_note
from groupkit.timeline.sentences import counted, value_text

if TYPE_CHECKING:
    from groupkit import Network
    from groupkit.timeline.analysis.state import PeerState

SHOWN = 60.0  # virtual seconds, the newest
MOST = 26  # peers in the text


def picture(network: Network, parts: tuple[str, ...]) -> str:
    """The ring, if ``parts`` has the topology; beside it, or alone, the plot over time."""
    ring = "topology" in parts
    timeline = network.timeline
    return still.still(timeline, ring=ring, plot=not ring or len(parts) > 1, since=timeline.end - SHOWN)


def text(network: Network) -> str:
    """A few lines for where no picture can be shown. What the protocol does not have is left out."""
    timeline, ended = network.timeline, network.view(wires=False)["ended"]
    certain, off = recorded(timeline.recorder).certain, rules_note(timeline.meta)
    peers = present_of(timeline.recorder).peers()
    leaders = [f"{name} leads{_term(peer)}" for name, peer in peers.items() if peer.role == "leader"]
    facts = [f"{counted(len(peers), 'peer')} at {timeline.end:.2f} s"]
    facts += [", ".join(leaders) or "no leader"] if leaders or "leader" in certain else []
    lines = [": ".join(facts) + (f"; ended: {ended}" if ended else "")]
    for name, peer in list(peers.items())[:MOST]:
        facts = [f"committed {peer.committed}, log {peer.log.last}"] if "log" in certain or peer.log.last else []
        if peer.role != "down":
            facts += [f"{name} {value_text(value)}" for name, value in peer.values if name not in ("role", "term")]
        role = "up" if peer.role == "peer" else peer.role or "follower"
        lines.append(", ".join([f"  {name}: {role}{_term(peer, ',')}", *facts]))
    lines += [f"  … {len(peers) - MOST} more"] if len(peers) > MOST else []
    lines += [f"  {note}" for note in (off, timeline.origin) if note]
    return "\n".join([*lines, "(the last state)" if ended else "(a live picture: run the notebook to see it move)"])


def _term(peer: PeerState, comma: str = "") -> str:
    return "" if peer.term is None else f"{comma} term {peer.term}"
