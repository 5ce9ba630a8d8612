"""The current state of all peers as plain data, and as small HTML tables."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Any

from groupkit.plain import attributes
from groupkit.raft.protocol import CANDIDATE, LEADER, OBSERVER
from groupkit.timeline.sentences import value_text

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.raft.host import RaftHost
    from groupkit.raft.machine import StateMachine
    from groupkit.sim.world import World

FEW = 4  # attributes of a state machine that stand beside its peer


def view(run: Run, peers: dict[str, dict[str, Any]], *, wires: bool) -> dict[str, Any]:
    """The current state of a network as plain data, for live widgets. Never waits.

    - ``now`` (virtual seconds), ``pace``, ``paused``; ``ended``: why, or "".
    - ``random_faults``: their seed while they are on, or None.
    - ``peers``: by name, a dict of ``role``, ``term``, ``leader``, ``committed``, ``online`` (as the methods of
      ``Group``), ``frozen``, and

      - ``log``: term and index of the last entry; ``base``: the index up to which a snapshot replaces the entries;
      - ``timer``: when the peer no longer counts its leader as alive, when it stands for election, and the longest
        election timeout in seconds; None for leaders, observers and peers that are down;
      - ``ballot``: of a candidate, whether it is a pre-vote, who granted and who refused; else None;
      - ``progress``: of a leader, the next and the match index of each follower;
      - ``machine``: the state of its machine as (name, text), such as ``("", "7")`` of a ``Counter``.

    - ``wires``: the links that differ from how they were built, by (source, destination), each a dict of ``cut``
      (None, "cut" or "partition"), ``latency`` (low, high), ``loss``, ``duplicate``, ``reorder``. Left out with
      ``wires=False``.
    """
    pump, world = run.pump, run.world
    state: dict[str, Any] = {
        "now": run.clock.now,
        "pace": pump.pace.rate,
        "paused": pump.paused,
        "ended": run.ended or pump.failure,
        "random_faults": None if world.random_faults is None else world.random_faults.seed,
        "peers": peers,
    }
    if wires:
        state["wires"] = _wires(world)
    return state


def view_of(host: RaftHost) -> dict[str, Any]:
    """The state of one Raft peer, see ``view``."""
    node, alive = host.node, host.process.alive
    role = node.role if alive else "down"
    return {
        "role": role,
        "term": node.term,
        "leader": node.leader if alive else None,
        "committed": host.replica.applied if alive else 0,
        "log": (node.log.last_term, node.log.last),
        "base": node.log.base,
        "online": alive and host.online,
        "frozen": host.process.frozen,
        "timer": None if role in ("down", LEADER, OBSERVER) else (host.lease_end, host.election_due, _longest(host)),
        "ballot": (node.pre, sorted(node.granted), sorted(node.refused)) if role == CANDIDATE else None,
        "progress": {p: (at.next, at.match) for p, at in node.followers.items()} if role == LEADER else {},
        "machine": _machine(host.replica.machine) if alive else (),
    }


def _machine(machine: StateMachine) -> tuple[tuple[str, str], ...]:
    """The attributes of a state machine as text. Of a single one its value, or the keys of a small dict."""
    values = {name: value for name, value in attributes(machine).items() if not name.startswith("_")}
    if len(values) == 1:
        (value,) = values.values()
        if type(value) is not dict or not 0 < len(value) <= FEW:
            return (("", value_text(value)),)
        values = {value_text(key): one for key, one in value.items()}
    return tuple([(name, value_text(value)) for name, value in islice(values.items(), FEW)])


def _longest(host: RaftHost) -> float:
    config = host.spec.config
    longest = (config.election_timeout + config.election_timeout_jitter) * host.replica.machine.leadership.factor
    return longest / host.process.rate


def _wires(world: World) -> dict[tuple[str, str], dict[str, Any]]:
    found = {}
    for ends, link in world.links.items():
        latency, default = (link.low, link.low + link.span), world.built.between(*ends)
        if link.faulty or abs(latency[0] - default[0]) > 1e-12 or abs(latency[1] - default[1]) > 1e-12:
            found[ends] = {
                "cut": link.cut,
                "latency": latency,
                "loss": link.loss,
                "duplicate": link.duplicate,
                "reorder": link.reorder,
            }
    return found
