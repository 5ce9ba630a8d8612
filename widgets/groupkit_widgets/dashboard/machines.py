"""Finds the state machines of a network, and determines whether the dashboard has example requests for them."""

from __future__ import annotations

from groupkit import Counter, KeyValue, Network, NoOp, Register, StateMachine
from groupkit.cluster.network import protocol_of
from groupkit.cluster.protocols.raft import RaftProtocol
from groupkit.raft.host import RaftHost

# The built-in state machines, by name. Each has an example command for the *Write* button.
MACHINES = {machine.__name__: machine for machine in (Counter, KeyValue, NoOp, Register)}


def hosts_of(network: Network) -> dict[str, RaftHost]:
    """Returns each member's ``RaftHost``, keyed by the peer's name. It is empty for a user-defined protocol."""
    protocol = protocol_of(network)
    if not isinstance(protocol, RaftProtocol):
        return {}
    return {host.id: host for host in protocol.members()}


def machines_of(network: Network) -> dict[str, StateMachine]:
    """Returns the state machine of each member, by the peer's name."""
    return {name: host.replica.machine for name, host in hosts_of(network).items()}


def has_example_command(network: Network) -> bool:
    """Whether the peers accept the commands of one of ``MACHINES``."""
    ready_made = MACHINES.get(network.recorder.meta.get("machine", ""))
    if ready_made is None:
        return False
    # Checking the name is not enough, since a user's own class may also be called ``Counter``.
    return all(isinstance(machine, ready_made) for machine in machines_of(network).values())


def has_example_query(network: Network) -> bool:
    """Whether the peers run one of ``MACHINES`` that has a state to read."""
    return has_example_command(network) and network.recorder.meta["machine"] != NoOp.__name__


def machine_imports(network: Network) -> list[str]:
    """Returns a list with the name of the state machine if a cell can import it from groupkit, or an empty list."""
    modules = [type(machine).__module__ for machine in machines_of(network).values()]
    is_ours = all(module.startswith("groupkit.") for module in modules)
    if is_ours and has_example_command(network):
        return [network.recorder.meta["machine"]]
    return []
