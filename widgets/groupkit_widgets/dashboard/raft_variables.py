"""Reads the variables that figure 2 of the Raft paper names, from the built-in Raft and from ``textbook.Raft``.

The menus of peers and messages show these variables, and the logs panel marks ``nextIndex`` and ``matchIndex``. A
peer's variables are read from its live node and sent as live rows (see ``live_rows.py``), so they are not recorded.
"""

from __future__ import annotations

from typing import Any

from groupkit import Network, Node, textbook
from groupkit.cluster.network import protocol_of
from groupkit.cluster.protocols.nodes import NodeProtocol
from groupkit.nodes.host import NodeHost
from groupkit.raft.host import RaftHost
from groupkit.timeline.short_texts import value_text
from groupkit_widgets.dashboard.machines import hosts_of
from groupkit_widgets.dashboard.update_schema import JsonObject

# The paper's name for each argument of AppendEntries that a menu shows, and the field that holds it.
BUILTIN_APPEND_FIELDS = {"prevLogIndex": "prev_index", "prevLogTerm": "prev_term", "leaderCommit": "commit"}
TEXTBOOK_APPEND_FIELDS = {**BUILTIN_APPEND_FIELDS, "leaderCommit": "committed"}


def add_raft_variables(network: Network, view: JsonObject) -> None:
    """Adds the key "variables" to each Raft peer in ``view``, and fills in the "progress" of a ``textbook.Raft``.

    "variables" maps the paper's names to text. To avoid a new row after each commit, it omits ``commitIndex`` and
    ``lastApplied`` while they equal the peer's "committed", which the browser already has. For a peer that is down,
    it has only what is on the disk.
    """
    for name, host in hosts_of(network).items():
        peer = view["peers"][name]
        peer["variables"] = _as_texts(_builtin_variables(host), peer["committed"])

    for name, node_host in _textbook_hosts(network).items():
        peer, node = view["peers"][name], node_host.node
        if peer["role"] == "down":
            peer["variables"] = _textbook_disk(node_host.disk)
            continue

        peer["variables"] = _as_texts(_textbook_variables(node), peer["committed"])
        if peer["role"] == "leader":
            peer["progress"] = _textbook_progress(node, followers=[other for other in view["peers"] if other != name])


def append_arguments(network: Network, sender: str, message: Any) -> str:
    """Returns the arguments of an AppendEntries message under the paper's names, or "" for any other message."""
    if sender in _textbook_hosts(network):
        kind, fields = "append_entries", TEXTBOOK_APPEND_FIELDS
    elif hosts_of(network):
        kind, fields = "append", BUILTIN_APPEND_FIELDS
    else:
        return ""

    if message.kind != kind:
        return ""
    payload = message.payload
    return ", ".join(f"{name} {value_text(payload[field])}" for name, field in fields.items() if field in payload)


def _textbook_hosts(network: Network) -> dict[str, NodeHost]:
    """Returns the hosts that run ``textbook.Raft`` or a subclass of it, by the peer's name."""
    protocol = protocol_of(network)
    if not isinstance(protocol, NodeProtocol):
        return {}
    return {name: host for name, host in protocol.hosts.items() if isinstance(host.node, textbook.Raft)}


def _builtin_variables(host: RaftHost) -> dict[str, object]:
    node = host.node
    if not host.process.alive:  # A crash reverts the node to the contents of its disk.
        return {"currentTerm": int(node.term), "votedFor": host.vote_to_persist, "lastLogIndex": node.log.last_index}
    return {
        "currentTerm": int(node.term),
        "votedFor": node.vote,
        "commitIndex": node.commit,
        "lastApplied": host.replica.applied,
    }


def _textbook_variables(node: Node) -> dict[str, object]:
    """Returns the variables that the node has. A student's subclass may lack some of them."""
    attributes = {"currentTerm": "term", "votedFor": "vote", "commitIndex": "committed", "lastApplied": "applied"}
    return {name: getattr(node, attribute) for name, attribute in attributes.items() if hasattr(node, attribute)}


def _textbook_disk(disk: dict[str, Any]) -> dict[str, str]:
    """Returns the variables on a disk, as text. A student's subclass may not have made all of them durable."""
    attributes = {"currentTerm": "term", "votedFor": "vote"}
    texts = {name: value_text(disk[attribute]) for name, attribute in attributes.items() if attribute in disk}
    if isinstance(disk.get("log"), list):
        texts["lastLogIndex"] = value_text(len(disk["log"]))
    return texts


def _textbook_progress(leader: Node, followers: list[str]) -> dict[str, tuple[int, int]]:
    """Returns ``(nextIndex, matchIndex)`` by follower. It skips values that a subclass stores in another form."""
    next_indexes, match_indexes = getattr(leader, "next", None), getattr(leader, "match", None)
    if not isinstance(next_indexes, dict) or not isinstance(match_indexes, dict):
        return {}

    progress = {}
    for follower in followers:
        next_index, match_index = next_indexes.get(follower), match_indexes.get(follower)
        if isinstance(next_index, int) and isinstance(match_index, int):
            progress[follower] = (next_index, match_index)
    return progress


def _as_texts(variables: dict[str, object], committed: int) -> dict[str, str]:
    texts = {name: value_text(value) for name, value in variables.items()}
    for name in ("commitIndex", "lastApplied"):
        if texts.get(name) == value_text(committed):
            del texts[name]
    return texts
