"""What a user does to a cluster, as data: ``do`` does it, and ``as_python.py`` writes it as a line of Python.

An action is a verb with its arguments, as a recording has them (docs/recording.md):

- ``("submit", peer, "execute", commands)``, ``("query", peer, query)`` and ``("request", peer, value)``;
- ``("administer", peer, add, remove, target)``: other voters, or ``target`` as the new leader;
- ``("add_peer", name)`` and ``("leave", peer)``;
- ``("link", a, b, "loss", 0.3)``, and all fault verbs, such as ``("kill", peer)``.

A submission, a request and a change of the voters may end with their timeout.
In a fault, ``LEADER`` stands for the leader of that moment, if there is one, and ``EVERYBODY`` for each peer.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

from groupkit.plain import Packed, opened

if TYPE_CHECKING:
    from groupkit.cluster.network import Network


class Someone(Enum):
    """Peers that are known only at the time of the fault."""

    LEADER = "the leader of that moment, if there is one"
    EVERYBODY = "each peer"


LEADER: Final = Someone.LEADER
EVERYBODY: Final = Someone.EVERYBODY
BEFORE_TIMEOUT: Final = {"submit": 2, "request": 2, "administer": 3}  # how many arguments, after the peer


def do(cluster: Network, verb: str, *arguments: Any) -> Any:
    """Do this to ``cluster`` now, as the call that ``as_python`` writes. Returns what the call returns."""
    everybody: Any = cluster  # a ``Network`` has neither a leader nor an order of peers
    call = call_of_peer(verb, arguments[1:])
    if call is not None:
        method, positional, named = call
        return attrgetter(method)(cluster.peer(arguments[0]))(*positional, **named)
    if arguments[:1] == (LEADER,):
        leader = everybody.leader()
        return None if leader is None else do(cluster, verb, leader, *arguments[1:])
    if arguments[:1] == (EVERYBODY,):
        return [do(cluster, verb, peer, *arguments[1:]) for peer in everybody]
    if verb == "link":
        a, b, name, value = arguments
        return setattr(cluster.link(a, b), name, value)
    return getattr(cluster, verb)(*arguments)


def call_of_peer(verb: str, given: Sequence[Any]) -> tuple[str, Sequence[Any], dict[str, Any]] | None:
    """The method of a ``Peer``, and its arguments; None if ``verb`` is not for one peer's clients."""
    if verb in BEFORE_TIMEOUT and len(given) > BEFORE_TIMEOUT[verb] and (call := call_of_peer(verb, given[:-1])):
        method, positional, named = call
        return method, positional, {**named, "timeout": given[-1]}
    if verb == "submit":
        how, commands = given
        if any(type(command) is Packed for command in commands):  # as the recorder keeps what could change
            commands = [opened(command) for command in commands]
        return f"group.{how}", (commands if how.endswith("many") else commands[0],), {}
    if verb == "query":
        return "group.query", given[:1] if given[1:] == ("strong",) else given, {}
    if verb == "request":
        return "request", given[:1], {"key": given[1]} if given[1:] not in ((), (None,)) else {}
    if verb == "leave":
        return "group.leave", (), {}
    if verb != "administer":
        return None
    add, remove, target = given
    if target is not None:
        return "group.transfer_leadership", (target,), {}
    if len(add) + len(remove) == 1:
        return ("group.add_voter", add, {}) if add else ("group.remove_voter", remove, {})
    return "group.change_voters", (), {name: list(peers) for name, peers in (("add", add), ("remove", remove)) if peers}
