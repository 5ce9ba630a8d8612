"""A key-value store on Multi-Paxos with a stable leader. Followers forward, and reads go through the log."""

from __future__ import annotations

from typing import Any, Final

from groupkit import Node

ELECTION_TIMEOUT: Final = (0.8, 1.6)
HEARTBEAT: Final = 0.25

Command = tuple[Any, Any] | None  # the identity of a request and its value; None fills a gap
Accepted = tuple[int, Command]  # with its ballot


class MultiPaxos(Node):
    """One server, which is proposer, acceptor and learner. Each ballot belongs to one peer."""

    durable: tuple[str, ...] = ("term", "accepted")

    def __init__(self) -> None:
        self.term = 0  # the highest ballot that was promised
        self.accepted: dict[int, Accepted] = {}  # by slot
        self.role = "follower"
        self.leader: str | None = None
        self.chosen: dict[int, Command] = {}
        self.applied = 0  # the first slot that is not applied
        self.data: dict[str, Any] = {}
        # Of a proposer:
        self.promises: dict[str, dict[int, Accepted]] = {}
        self.proposed: dict[int, tuple[Command, set[str]]] = {}  # not yet chosen, with who has accepted it
        self.next_slot = 0
        # By the identity of a request:
        self.results: dict[Any, Any] = {}
        self.waiting: dict[Any, Any] = {}
        self.forwarded: set[Any] = set()

    def on_start(self) -> None:
        """Starts the election timer."""
        self.after(ELECTION_TIMEOUT, self.campaign)

    def obeys(self, ballot: int, leader: str | None) -> bool:
        """Whether a message of this ballot counts. If so, lower ballots no longer do."""
        if ballot < self.term:
            return False
        if ballot > self.term:
            self.term, self.role = ballot, "follower"
        self.leader = leader
        self.after(ELECTION_TIMEOUT, self.campaign)
        return True

    # -- phase 1

    def campaign(self) -> None:
        """Asks for promises for this peer's next ballot, for all slots that it has not applied."""
        count = len(self.peers)
        self.term = (self.term // count + 1) * count + self.peers.index(self.id)
        self.role, self.leader, self.promises = "candidate", None, {}
        self.send(self.peers, "prepare", ballot=self.term, first=self.applied)
        self.after(ELECTION_TIMEOUT, self.campaign)

    def on_prepare(self, sender: str, ballot: int, first: int) -> None:
        """Promises, and reports what it has accepted."""
        if self.obeys(ballot, self.leader if ballot == self.term else None):
            reports = {slot: accepted for slot, accepted in self.accepted.items() if slot >= first}
            self.send(sender, "promise", ballot=ballot, reports=reports)

    def on_promise(self, sender: str, ballot: int, reports: dict[int, Accepted]) -> None:
        """Leads with the promises of a majority, and proposes the reported commands again."""
        if self.role != "candidate" or ballot != self.term:
            return
        self.promises[sender] = reports
        if 2 * len(self.promises) <= len(self.peers):
            return
        self.role, self.leader = "leader", self.id
        self.proposed, self.next_slot = {}, self.applied
        last = max([slot for promise in self.promises.values() for slot in promise], default=-1)
        for slot in range(self.applied, last + 1):
            reported = [promise[slot] for promise in self.promises.values() if slot in promise]
            self.propose(self.pick(reported) if reported else None)
        self.heartbeat()

    def pick(self, reported: list[Accepted]) -> Command:
        """Returns the command of the highest ballot."""
        _, command = max(reported, key=lambda accepted: accepted[0])
        return command

    # -- phase 2

    def propose(self, command: Command) -> None:
        """Proposes a command for the next slot."""
        self.proposed[self.next_slot] = (command, set())
        self.send(self.peers, "accept", ballot=self.term, commands={self.next_slot: command})
        self.next_slot += 1

    def heartbeat(self) -> None:
        """Sends each peer the proposals that it has not accepted."""
        if self.role == "leader":
            for peer in self.peers:
                lacking = {slot: command for slot, (command, who) in self.proposed.items() if peer not in who}
                self.send(peer, "accept", ballot=self.term, commands=lacking)
            self.after(HEARTBEAT, self.heartbeat)

    def on_accept(self, sender: str, ballot: int, commands: dict[int, Command]) -> None:
        """Accepts, unless it has promised a higher ballot."""
        if self.obeys(ballot, sender):
            for slot, command in commands.items():
                self.accepted[slot] = (ballot, command)
            self.send(sender, "accepted", ballot=ballot, slots=tuple(commands), applied=self.applied)

    def on_accepted(self, sender: str, ballot: int, slots: tuple[int, ...], applied: int) -> None:
        """Chooses what a majority has accepted, and lets a peer that is behind catch up."""
        if self.role != "leader" or ballot != self.term:
            return
        if applied < self.applied and sender != self.id:
            self.send(sender, "learn", chosen={slot: self.chosen[slot] for slot in range(applied, self.applied)})
        for slot in slots:
            if slot in self.proposed:
                command, who = self.proposed[slot]
                who.add(sender)
                if 2 * len(who) > len(self.peers):
                    del self.proposed[slot]
                    self.on_learn(self.id, {slot: command})

    # -- clients

    def on_learn(self, sender: str, chosen: dict[int, Command]) -> None:
        """Applies the chosen commands in the order of their slots."""
        self.chosen.update(chosen)
        while self.applied in self.chosen:
            command = self.chosen[self.applied]
            self.applied += 1
            if command is not None:
                self.apply(*command)

    def is_new(self, identity: Any) -> bool:
        """Whether a request was not applied before. The network may repeat a forwarded one."""
        return identity not in self.results

    def apply(self, identity: Any, value: Any) -> None:
        """Applies a request once, and answers it."""
        if self.is_new(identity):
            self.results[identity] = self.data.get(value[1]) if value[0] == "get" else None
            if value[0] == "put":
                self.data[value[1]] = value[2]
        if identity in self.waiting:
            self.answer(self.waiting.pop(identity), self.results[identity])

    def on_client_request(self, request: Any, value: Any) -> None:
        """Proposes or forwards a request. It is never refused, since another copy may have reached a leader."""
        identity = (request.client, request.key)
        if self.role == "leader":
            self.waiting[identity] = request
            self.propose((identity, value))
        elif self.leader is not None and self.leader != self.id and identity not in self.forwarded:
            self.forwarded.add(identity)
            self.forward(request, self.leader)


class PromiseNotOnDisk(MultiPaxos):
    """A restart loses a promise (Chandra et al. 2007, Paxos Made Live, 5.1)."""

    durable = ("accepted",)

    def on_start(self) -> None:
        """Takes the highest accepted ballot for its promise."""
        self.term = max([ballot for ballot, _ in self.accepted.values()], default=0)
        super().on_start()


class AcceptKeepsPromise(MultiPaxos):
    """To accept a higher ballot does not raise the promise (a misreading of Lamport 2001). It needs five peers."""

    def on_accept(self, sender: str, ballot: int, commands: dict[int, Command]) -> None:
        """Keeps the old promise."""
        promised = self.term
        super().on_accept(sender, ballot, commands)
        self.term = promised


class FirstReportWins(MultiPaxos):
    """A new leader proposes the first reported command, whatever its ballot (against Lamport 2001, P2c)."""

    def pick(self, reported: list[Accepted]) -> Command:
        """Ignores the ballots."""
        _, command = reported[0]
        return command


class AppliedTwice(MultiPaxos):
    """A forwarded request that arrives twice is applied twice (against Ongaro 2014, 6.3)."""

    def is_new(self, identity: Any) -> bool:
        """Remembers nothing."""
        return True
