"""Records and reports the violations that ``safety.py`` and ``machine_comparison.py`` find.

``CheckedHost`` describes the view that those checks have of a peer.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol

from groupkit.sim.disks import with_cause
from groupkit.sim.recorder import BrokenProperty

if TYPE_CHECKING:
    from groupkit.plain import Reason
    from groupkit.raft.machine import Replica
    from groupkit.raft.protocol import Raft
    from groupkit.sim.process import Process
    from groupkit.sim.world import World


class CheckedHost(Protocol):
    """The attributes of a ``RaftHost`` that the safety checks use."""

    id: str
    left: bool  # Whether the peer has left the group permanently.
    node: Raft  # The state of the protocol: role, term, vote and log.
    process: Process
    replica: Replica  # The state machine, and the index up to which it has applied the log.
    world: World

    def record(self, kind: str, *details: object) -> None:
        """Add a row about this peer to the recording."""


class Violations:
    """Records the violations in one group, and immediately passes each one to the ``report`` callback."""

    __slots__ = ("_report",)

    def __init__(self, report: Callable[[BrokenProperty], None]) -> None:
        self._report: Callable[[BrokenProperty], None] | None = report  # None after ``close``.

    def add(
        self,
        host: CheckedHost,
        property: str,
        reason: Reason,
        *,
        index: int = 0,
        peers: tuple[str, ...] = (),
        closer_look: tuple[str, ...] = (),
    ) -> None:
        """Record and report that a change in ``host`` has violated ``property``.

        ``reason`` is a code followed by values, which ``timeline/sentences.py`` turns into a sentence. It is stored in
        saved runs, so neither the code nor the order of the values may change.

        ``index`` is the log index of the violation, if it has one. ``peers`` lists the peers involved, and defaults to
        just ``host``. ``closer_look`` describes more precisely where two state machines differ. It is reported, but not
        recorded.
        """
        peers = peers or (host.id,)
        reason = with_cause(host.world, reason)
        term = host.node.term

        host.record("violation", property, reason, peers, index, int(term))
        if self._report is not None:
            self._report(BrokenProperty(property, peers, index, term, host.world.now, reason, _closer_look=closer_look))

    def close(self) -> None:
        """Stop reporting."""
        self._report = None
