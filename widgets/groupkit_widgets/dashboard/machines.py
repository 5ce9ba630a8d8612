"""What the dashboard knows about the state machines of a network: which they are, and whether it can write to them."""

from __future__ import annotations

from groupkit import Counter, KeyValue, Network, NoOp, Register, StateMachine
from groupkit.cluster.network import protocol_of
from groupkit.cluster.protocols.raft import RaftProtocol
from groupkit.raft.host import RaftHost

# The ready-made machines, by name. Each has an example command for the button *Write*.
MACHINES = {machine.__name__: machine for machine in (Counter, KeyValue, NoOp, Register)}


def hosts_of(network: Network) -> dict[str, RaftHost]:
    """Returns the host of each member, by the peer's name. The nodes of a user's protocol have none."""
    protocol = protocol_of(network)
    if not isinstance(protocol, RaftProtocol):
        return {}
    return {host.id: host for host in protocol.members()}


def machines_of(network: Network) -> dict[str, StateMachine]:
    """Returns the state machine of each member, by the peer's name."""
    return {name: host.replica.machine for name, host in hosts_of(network).items()}


def has_example_command(network: Network) -> bool:
    """Whether the peers take the commands of one of ``MACHINES``."""
    ready_made = MACHINES.get(network.recorder.meta.get("machine", ""))
    if ready_made is None:
        return False
    # The name alone does not decide it, since a user's own class may be called ``Counter``, too.
    return all(isinstance(machine, ready_made) for machine in machines_of(network).values())


def has_example_query(network: Network) -> bool:
    """Whether the peers have one of ``MACHINES`` with a state that can be read."""
    return has_example_command(network) and network.recorder.meta["machine"] != NoOp.__name__


def machine_imports(network: Network) -> list[str]:
    """Returns the names that a cell has to import from groupkit for the network's machine: one, or none."""
    modules = [type(machine).__module__ for machine in machines_of(network).values()]
    is_ours = all(module.startswith("groupkit.") for module in modules)
    if is_ours and has_example_command(network):
        return [network.recorder.meta["machine"]]
    return []
