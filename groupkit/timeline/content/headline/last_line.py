"""Writes the last line of a headline: which protocol ran, whether it was safe, and how the run ended."""

from __future__ import annotations

from typing import Final

from groupkit.internal.wording import counted, listed
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.findings.ending import Ending, Leaders
from groupkit.timeline.content.headline.faults import remaining_text
from groupkit.timeline.content.headline.text import edge_text
from groupkit.timeline.place_names import named_peers
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.schema import is_builtin_raft

SAFE: Final = "No acknowledged write was lost"
MAX_LISTED_RULES: Final = 2  # If more Raft rules are disabled, they are counted instead of listed.


def protocol_text(run: Recording, peers: int) -> str:
    """Returns a text such as "Raft with bonded quorum, 5 peers"."""
    name = _protocol_name(run)
    size = counted(peers, "peer")
    return f"{name}, {size}" if name else size


def ending_text(ending: Ending, window: Window) -> str:
    """Returns a text such as "At the end, e leads and all are up, but a cut link remains".

    Returns "" if the cluster has no peers.
    """
    if not ending.peers:
        return ""

    state = _peers_text(ending)
    if ending.leaders is not None:
        state = f"{_leaders_text(ending.leaders)} and {state}"
    when = "the end" if window.reaches_end else edge_text(window.end, window)
    text = f"At {when}, {state}"

    if ending.faults:
        text += f", but {remaining_text(ending.faults)}"
    if ending.diverged:
        verb = "holds" if len(ending.diverged) == 1 else "hold"
        text += f"; {named_peers(ending.diverged)} {verb} another history"
    return text


def _protocol_name(run: Recording) -> str:
    """Returns the name of the protocol, or "". Only the built-in Raft with all its rules is called just "Raft"."""
    name = run.meta.get("protocol") or ""
    if is_builtin_raft(run.meta):
        name = "Raft"
    elif name == "Raft":  # A user's ``Node`` with this name may have different timers and fewer rules.
        name = "Custom Raft"

    changes = []
    if run.meta.get("quorum") == "bonded":
        changes.append("with bonded quorum")
    rules = rules_off(run.meta)
    if len(rules) > MAX_LISTED_RULES:
        changes.append(f"without {counted(len(rules), 'rule')}")
    elif rules:
        changes.append(f"without {listed(rules)}")
    return f"{name} {' and '.join(changes)}".strip()


def _leaders_text(leaders: Leaders) -> str:
    if not leaders.names:
        return "nobody leads"
    verb = "leads" if len(leaders.names) == 1 else "lead"
    text = f"{named_peers(leaders.names)} {verb}"
    return text if leaders.have_majority else f"{text} without a majority"


def _peers_text(ending: Ending) -> str:
    up = ending.peers - ending.down
    if ending.peers > 1 and ending.down == 0:
        return "all are up"
    if ending.peers > 1 and up == 0:
        return "all are down"
    if ending.has_observers:  # Readers compare the count with a majority, to which observers do not contribute.
        verb = "is" if ending.voters_up == 1 else "are"
        return f"{ending.voters_up} of {counted(ending.voters, 'voter')} {verb} up"
    verb = "is" if up == 1 else "are"
    return f"{up} of {ending.peers} {verb} up"
