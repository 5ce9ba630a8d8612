"""Actions, which represent calls on a cluster as data.

Replays, storms and the dashboard use actions. ``do`` executes an action, and ``as_python.py`` formats it as a line of
Python. An *action* is a tuple of a verb and its arguments, as in a recording (docs/contributing/file-format.md). In the
following list, items in square brackets are optional:

- ``("submit", peer, method, commands, [timeout])``, where ``method`` is "execute", "feed", "execute_many" or
  "feed_many".
- ``("query", peer, query, [consistency, [timeout]])``.
- ``("request", peer, value, [key, [timeout, [client]]])``. Requests with the same ``client`` and ``key`` are attempts
  at the same operation. An omitted item is None if a later one is present.
- ``("administer", peer, add, remove, target, [timeout])`` changes the voters, or transfers leadership to ``target``.
- ``("add_peer", name)`` and ``("leave", peer)``.
- ``("link", a, b, "loss", 0.3)``, and every fault verb, such as ``("kill", peer)``.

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

if TYPE_CHECKING:
    from groupkit.cluster.network import Network


class Someone(Enum):
    """Placeholders for peers that are only known at the time of the fault."""

    LEADER = "the leader of that moment, if there is one"
    EVERYBODY = "each peer"


LEADER: Final = Someone.LEADER
EVERYBODY: Final = Someone.EVERYBODY
# For each verb of a group that may end with a timeout: the number of arguments between the peer and that timeout.
ARGUMENTS_BEFORE_TIMEOUT: Final = {"submit": 2, "query": 2, "administer": 3}


class PeerCall(NamedTuple):
    """A method call on a ``Peer``. ``method`` is the attribute path from the peer, such as "group.execute"."""

    method: str
    positional: Sequence[Any]
    named: dict[str, Any]


def do(cluster: Network, verb: str, *arguments: Any) -> Any:
    """Execute an action and return its result. ``as_python`` produces the source code for the same call."""
    call = peer_call(verb, arguments[1:])
    if call is not None:
        peer = cluster.peer(arguments[0])
        return attrgetter(call.method)(peer)(*call.positional, **call.named)
    real_cluster: Any = cluster  # the placeholders need a ``Cluster``: a ``Network`` has no leader and is not iterable
    if arguments[:1] == (LEADER,):
        leader = real_cluster.leader()
        return None if leader is None else do(cluster, verb, leader, *arguments[1:])
    if arguments[:1] == (EVERYBODY,):
        return [do(cluster, verb, peer, *arguments[1:]) for peer in real_cluster]
    if verb == "link":
        a, b, setting, value = arguments
        return setattr(cluster.link(a, b), setting, value)
    if verb in NOTED_VERBS:  # Replays, storms and clicks need no note if the call does nothing.
        return cluster._apply_to_each_peer(verb, *arguments, is_users_call=False)
    return getattr(cluster, verb)(*arguments)


def peer_call(verb: str, arguments: Sequence[Any]) -> PeerCall | None:
    """Returns the ``Peer`` method call for an action, or None if the action is a call on the cluster itself.

    ``arguments`` are the action's arguments after the peer's name.
    """
    if verb == "request":
        named = {name: value for name, value in zip(("key", "timeout", "client"), arguments[1:]) if value is not None}
        return PeerCall("request", arguments[:1], named)
    has_timeout = verb in ARGUMENTS_BEFORE_TIMEOUT and len(arguments) > ARGUMENTS_BEFORE_TIMEOUT[verb]
    if has_timeout and (call := peer_call(verb, arguments[:-1])):
        return call._replace(named={**call.named, "timeout": arguments[-1]})
    if verb == "submit":
        method, commands = arguments
        return _submit_call(method, commands)
    if verb == "query":
        # Omit the default, "strong", so that the printed line is simply ``group.query(query)``.
        has_default_consistency = arguments[1:] == ("strong",)
        return PeerCall("group.query", arguments[:1] if has_default_consistency else arguments, {})
    if verb == "leave":
        return PeerCall("group.leave", (), {})
    if verb == "administer":
        add, remove, target = arguments
        return _administer_call(add, remove, target)
    return None


def _submit_call(method: str, commands: Sequence[Any]) -> PeerCall:
    if any(type(command) is Packed for command in commands):  # mutable commands are recorded in serialised form
        commands = [opened(command) for command in commands]
    takes_list = method.endswith("many")  # the single command of "execute" or "feed" is also recorded as a sequence
    argument = commands if takes_list else commands[0]
    return PeerCall(f"group.{method}", (argument,), {})


def _administer_call(add: Sequence[str], remove: Sequence[str], target: str | None) -> PeerCall:
    if target is not None:
        return PeerCall("group.transfer_leadership", (target,), {})
    if len(add) + len(remove) == 1:
        return PeerCall("group.add_voter", add, {}) if add else PeerCall("group.remove_voter", remove, {})
    named = {name: list(peers) for name, peers in (("add", add), ("remove", remove)) if peers}
    return PeerCall("group.change_voters", (), named)
