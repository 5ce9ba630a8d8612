"""Says which classes the peers of a run use, and whether that code has changed since the run began."""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.nodes.host import NodeHost
from groupkit.raft.host import RaftHost

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


def classes_of_peers(run: Run) -> list[type]:
    """Returns the distinct classes of the state machines or the nodes in ``run``."""
    kinds: list[type] = []
    for process in run.world.processes.values():
        for host in process.hosts.values():
            if isinstance(host, RaftHost):
                kinds.append(type(host.replica.machine))
            elif isinstance(host, NodeHost):
                kinds.append(type(host.node))
    return list(dict.fromkeys(kinds))


def outdated_class(run: Run) -> str:
    """Returns the name of a class that ``run`` uses and that has been defined again, or ""."""
    return "" if run.classes is None else run.classes.outdated()


def is_outdated(run: Run) -> bool:
    """Whether a class or a file on which ``run`` depends is known to have changed."""
    return bool(outdated_class(run) or (run.files is not None and run.files.change) or run.pump.is_halted)


def code_change(run: Run) -> str:
    """Returns a clause such as "Status was defined again" if the machine or nodes of ``run`` may not run, or ""."""
    return "" if run.code_watch is None else run.code_watch.change()
