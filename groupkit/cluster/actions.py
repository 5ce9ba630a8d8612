"""Actions, which represent calls on a cluster as data.

Replays, storms and the dashboard use actions. ``do`` executes an action, and ``as_python.py`` formats it as a line of
Python. An *action* is a tuple of a verb and its arguments, as in a recording (docs/contributing/file-format.md). For
example, ``("kill", "a")`` kills a peer, and ``("submit", "a", "execute", (command,))`` sends it a command.
``sim/calls.py`` has the arguments of each verb that is not a fault.

The first argument of a fault can be a placeholder. ``LEADER`` means the leader at the time of the fault, if there is
one, and ``EVERYBODY`` means each peer in turn.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.needless_calls import NOTED_VERBS
from groupkit.plain import Packed, opened
from groupkit.sim.calls import Administer, Details, Leave, NodeRequest, Query, SetLink, Submit, decoded

if TYPE_CHECKING:
    from groupkit.cluster.network import Network


class Someone(Enum):
    """Placeholders for peers that are only known at the time of the fault."""

    LEADER = "the leader of that moment, if there is one"
    EVERYBODY = "each peer"


LEADER: Final = Someone.LEADER
EVERYBODY: Final = Someone.EVERYBODY


class PeerCall(NamedTuple):
    """A method call on a ``Peer``. ``method`` is the attribute path from the peer, such as "group.execute"."""

    peer: str
    method: str
    positional: Sequence[Any]
    named: dict[str, Any]


def do(cluster: Network, verb: str, *arguments: Any) -> Any:
    """Execute an action and return its result. ``as_python`` produces the source code for the same call."""
    details = decoded(verb, arguments)
    if call := peer_call(details):
        return attrgetter(call.method)(cluster.peer(call.peer))(*call.positional, **call.named)
    if isinstance(details, SetLink):
        return setattr(cluster.link(details.source, details.destination), details.setting, details.value)
    real_cluster: Any = cluster  # the placeholders need a ``Cluster``: a ``Network`` has no leader and is not iterable
    if arguments[:1] == (LEADER,):
        leader = real_cluster.leader()
        return None if leader is None else do(cluster, verb, leader, *arguments[1:])
    if arguments[:1] == (EVERYBODY,):
        return [do(cluster, verb, peer, *arguments[1:]) for peer in real_cluster]
    if verb in NOTED_VERBS:  # Replays, storms and clicks need no note if the call does nothing.
        return cluster._apply_to_each_peer(verb, *arguments, is_users_call=False)
    return getattr(cluster, verb)(*arguments)


def peer_call(details: Details | None) -> PeerCall | None:
    """Returns the ``Peer`` method call for an action, or None if the action is a call on the cluster itself."""
    match details:
        case Submit():
            return _submit_call(details)
        case NodeRequest(peer=peer, value=value, key=key, timeout=timeout, client=client):
            return PeerCall(peer, "request", (value,), _given(key=key, timeout=timeout, client=client))
        case Query(peer=peer, query=query, consistency=consistency, timeout=timeout):
            # Omit the default, "strong", so that the printed line is simply ``group.query(query)``.
            positional = (query,) if consistency == "strong" else (query, consistency)
            return PeerCall(peer, "group.query", positional, _given(timeout=timeout))
        case Administer():
            return _administer_call(details)
        case Leave(peer=peer):
            return PeerCall(peer, "group.leave", (), {})
    return None


def _given(**named: Any) -> dict[str, Any]:
    return {name: value for name, value in named.items() if value is not None}


def _submit_call(submit: Submit) -> PeerCall:
    commands = submit.commands
    if any(type(command) is Packed for command in commands):  # mutable commands are recorded in serialised form
        commands = [opened(command) for command in commands]
    argument = commands if submit.method.endswith("many") else commands[0]
    named = {} if submit.timeout is None else {"timeout": submit.timeout}
    return PeerCall(submit.peer, f"group.{submit.method}", (argument,), named)


def _administer_call(change: Administer) -> PeerCall:
    peer, timeout = change.peer, _given(timeout=change.timeout)
    if change.target is not None:
        return PeerCall(peer, "group.transfer_leadership", (change.target,), timeout)
    if len(change.add) + len(change.remove) == 1:
        method = "group.add_voter" if change.add else "group.remove_voter"
        return PeerCall(peer, method, change.add or change.remove, timeout)
    voters = _given(add=list(change.add) or None, remove=list(change.remove) or None)
    return PeerCall(peer, "group.change_voters", (), voters | timeout)
