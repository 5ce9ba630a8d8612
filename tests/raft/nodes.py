"""A group of Raft nodes whose messages the test delivers by hand, without a clock, a network or disks."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from groupkit.raft.bonded import BondedRaft
from groupkit.raft.config import ALL_RULES, ConsensusConfig, Rules
from groupkit.raft.log import Entry
from groupkit.raft.messages import Message
from groupkit.raft.protocol import LEADER, Raft

Sent = tuple[str, str, Message]


class Nodes(dict[str, Raft]):
    """Maps names to nodes. The attribute ``wire`` lists the messages in flight, in the order of sending."""

    pipelining = False  # conftest.py runs each test with both values

    def __init__(
        self,
        names: str,
        *,
        voters: str | None = None,
        observers: str = "",
        rules: Rules = ALL_RULES,
        bonded: bool = False,
        **config: Any,
    ) -> None:
        super().__init__()
        settled = ConsensusConfig(
            voters=None if bonded else tuple(voters or names), pipelining=self.pipelining, **config
        )
        for name in names:
            self[name] = (BondedRaft if bonded else Raft)(name, settled, rules, observer=name in observers)
        self.wire: list[Sent] = []
        self.sent: list[Sent] = []
        for name, node in self.items():
            for other in names:
                if other != name:
                    node.on_connected(other, self[other].passive)

    # -- what has been sent --------------------------------------------------------------------------------------

    def collect(self) -> list[Sent]:
        """Moves the messages from the nodes' outboxes to the wire, and returns them."""
        new = []
        for name, node in self.items():
            node.flush()  # Send what the node has held back for batching.
            new += [(name, dst, message) for dst, message in node.outbox]
            node.outbox.clear()
        self.wire += new
        self.sent += new
        return new

    def of(self, kind: str, src: str | None = None, dst: str | None = None) -> list[Message]:
        """Returns the messages of this kind that are on the wire."""
        self.collect()
        return [m for s, d, m in self.wire if m.kind == kind and src in (None, s) and dst in (None, d)]

    # -- delivery ------------------------------------------------------------------------------------------------

    def settle(
        self, to: Iterable[str] | None = None, *, drop: Callable[[str, str, Message], bool] | None = None
    ) -> None:
        """Delivers messages among the peers ``to`` (default: all) until none are left. Other messages are lost."""
        among = set(self if to is None else to)
        for _ in range(200):
            self.collect()
            if not self.wire:
                return
            wire, self.wire = self.wire, []
            for src, dst, message in wire:
                if {src, dst} <= among and not (drop and drop(src, dst, message)):
                    self[dst].receive(src, message)
        raise AssertionError(f"these nodes never come to rest: {self.wire[:5]}")

    def deliver(self, kind: str, src: str | None = None, dst: str | None = None) -> None:
        """Deliver the messages of this kind only; the others stay on the wire."""
        self.collect()
        now = [s for s in self.wire if s[2].kind == kind and src in (None, s[0]) and dst in (None, s[1])]
        assert now, f"no {kind} from {src} to {dst} on the wire: {self.wire}"
        self.wire = [s for s in self.wire if not any(s is n for n in now)]
        for origin, target, message in now:
            self[target].receive(origin, message)

    def lose(self) -> None:
        """Drops all messages on the wire."""
        self.collect()
        self.wire.clear()

    # -- shortcuts -----------------------------------------------------------------------------------------------

    def elect(self, name: str, among: Iterable[str] | None = None) -> Raft:
        """Expires the leases of all nodes, and lets ``name`` win an election."""
        for node in self.values():
            node.on_lease_timeout()
        self[name].on_election_timeout()
        self.settle(among)
        assert self[name].role == LEADER, f"{name} did not win: it is {self[name].role}"
        return self[name]

    def propose(self, name: str, *commands: Any) -> int:
        """Let the leader ``name`` append these commands; nothing is delivered yet."""
        node = self[name]
        return node.propose([(node.term, command, None) for command in commands])

    def read(self, name: str, ticket: int) -> None:
        """Let the leader ``name`` confirm a strong read of its own; nothing is delivered yet."""
        self[name].start_read(name, ticket)

    def roles(self) -> dict[str, str]:
        return {name: node.role for name, node in self.items()}


def fill(node: Raft, *terms: int, commit: int = 0) -> None:
    """Gives ``node`` a log whose entries have these terms, as if it had been loaded from disk."""
    entries: list[Entry] = [(term, f"{term}.{place}", None) for place, term in enumerate(terms, start=1)]
    node.log.extend(entries)
    node.term = max([node.term, *terms])
    node.commit = commit


def terms(node: Raft) -> list[int]:
    return [int(entry[0]) for entry in node.log.entries]
