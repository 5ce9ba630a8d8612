"""A key-value store on replication in the style of Kafka, whose followers pull the log from the leader.

A controller chooses the leader from the *in-sync replicas* (ISR). An entry is committed once all of these have it, and
the number of committed entries is the *high watermark*. Reads go through the log like writes.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from random import Random
from typing import Any, Final

from groupkit import Node, check

CONTROLLER: Final = "zk"
HEARTBEAT: Final = 0.2
POLL: Final = 0.1
SESSION: Final = 1.0  # seconds of silence after which the controller gives up on a broker
MAX_LAG: Final = 1.0  # seconds after which the leader removes a follower that has not caught up from the ISR
BATCH: Final = 4  # the maximum number of entries in a reply

Entry = tuple[int, tuple[Any, ...]]  # an epoch, and a command
Position = tuple[int, int]  # the length of a log, and the epoch of its last entry


class Controller(Node):
    """Owns the leader's epoch and the ISR. Each change increases ``version``."""

    durable = shows = ("epoch", "chosen", "isr", "version")

    def __init__(self) -> None:
        self.isr = tuple(self.groups["brokers"])
        self.epoch, self.version = 1, 1
        self.chosen: str | None = self.isr[0]
        self.alive = set(self.isr)

    def on_start(self) -> None:
        """Starts the brokers' sessions."""
        for broker in self.groups["brokers"]:
            self.after(SESSION, self.expire, broker)

    def tell(self, to: str | Sequence[str]) -> None:
        """Sends the current leader and ISR."""
        self.send(to, "state", epoch=self.epoch, leader=self.chosen, isr=self.isr, version=self.version)

    def on_heartbeat(self, sender: str, epoch: int, leading: bool) -> None:
        """Renews a session. A leader that has restarted needs a new epoch."""
        self.alive.add(sender)
        self.after(SESSION, self.expire, sender)
        has_restarted = sender == self.chosen and epoch == self.epoch and not leading
        if has_restarted or (self.chosen is None and self.candidates()):
            self.elect()
        self.tell(sender)

    def candidates(self) -> list[str]:
        """Returns the brokers that may lead."""
        return [broker for broker in self.isr if broker in self.alive]

    def elect(self) -> None:
        """Begins an epoch."""
        self.chosen = next(iter(self.candidates()), None)
        self.epoch += 1
        self.version += 1
        self.tell(self.groups["brokers"])

    def expire(self, broker: str) -> None:
        """Removes a silent broker from the ISR, unless it is the last member."""
        self.alive.discard(broker)
        if broker in self.isr and len(self.isr) > 1:
            self.isr = tuple(one for one in self.isr if one != broker)
            self.version += 1
        if broker == self.chosen:
            self.elect()

    def on_alter_isr(self, sender: str, version: int, isr: tuple[str, ...]) -> None:
        """Accepts the leader's proposal, unless it is based on an earlier version."""
        if sender == self.chosen and version == self.version:
            self.isr = isr
            self.version += 1
        self.tell(sender)


class Broker(Node):
    """A replica. ``term`` is the leader's epoch, and ``committed`` is the high watermark."""

    durable = ("term", "log", "committed")
    shows = ("role", "term", "isr", "committed")

    def __init__(self) -> None:
        self.term, self.committed, self.version = 0, 0, 0
        self.log: list[Entry] = []
        self.role = "follower"
        self.leader: str | None = None
        self.isr: tuple[str, ...] = ()
        # Of the leader:
        self.proposed: tuple[str, ...] | None = None  # an ISR that the controller has not confirmed yet
        self.start = 0  # the length of the log when the epoch began
        self.match: dict[str, int] = {}  # how many entries each follower is known to have
        self.waiting: dict[int, Any] = {}  # the requests, by their offset

    def on_start(self) -> None:
        """Starts the timers."""
        self.beat()
        self.poll()

    def beat(self) -> None:
        """Renews the session, and repeats a proposal."""
        self.send(CONTROLLER, "heartbeat", epoch=self.term, leading=self.role == "leader")
        if self.proposed is not None:
            self.send(CONTROLLER, "alter_isr", version=self.version, isr=self.proposed)
        self.after(HEARTBEAT, self.beat)

    def on_state(self, sender: str, epoch: int, leader: str | None, isr: tuple[str, ...], version: int) -> None:
        """Follows the controller's decisions."""
        if epoch < self.term or version <= self.version:
            return
        self.isr, self.version, self.proposed, self.leader = isr, version, None, leader
        if epoch > self.term:
            self.term, self.match, self.waiting = epoch, {}, {}
            self.cancel(self.lagging)
            if leader == self.id:
                self.become_leader()
            else:
                self.become_follower()
        if self.role == "leader":
            self.advance()

    def end_of(self, epoch: int) -> tuple[int, int]:
        """Returns the largest epoch in the log that is at most ``epoch``, and the offset at which it ends."""
        end = len(self.log)
        while end and self.log[end - 1][0] > epoch:
            end -= 1
        return (self.log[end - 1][0] if end else 0), end

    # -- the leader

    def become_leader(self) -> None:
        """Starts to watch the followers, but sends them nothing."""
        self.role, self.start = "leader", len(self.log)
        for broker in self.others:
            self.after(MAX_LAG, self.lagging, broker)

    def on_client_request(self, request: Any, value: Any) -> None:
        """Logs a request at the leader, but only once, because the network may repeat a forwarded request."""
        if self.role == "leader":
            command = (*value, request.client, request.key)
            commands = [logged for _, logged in self.log]
            if command not in commands:
                self.log.append((self.term, command))
                commands.append(command)
            self.waiting[commands.index(command) + 1] = request
            self.advance()
        elif self.leader not in (None, self.id):
            self.forward(request, self.leader)
        else:
            self.refuse(request, "no leader")

    def result(self, offset: int) -> Any:
        """Returns the value that the key of the command at ``offset`` has after that command."""
        commands = [command for _, command in self.log[:offset]]
        _, key, *_ = commands[-1]
        return next((command[2] for command in reversed(commands) if command[:2] == ("put", key)), None)

    def must_have(self) -> set[str]:
        """Returns the brokers that must have an entry before it is committed."""
        return {*self.isr, *(self.proposed or ())}

    def advance(self) -> None:
        """Raises the high watermark, and responds to the waiting clients."""
        ends = [self.match.get(broker, 0) for broker in self.must_have() if broker != self.id]
        self.committed = max(self.committed, min([len(self.log), *ends]))
        for offset in [offset for offset in self.waiting if offset <= self.committed]:
            self.answer(self.waiting.pop(offset), self.result(offset))

    def diverges(self, offset: int, last: int) -> bool:
        """Whether a follower at this position has entries that the leader lacks."""
        epoch, end = self.end_of(last)
        return epoch != last or end < offset

    def is_in_sync(self, offset: int) -> bool:
        """Whether a follower with this many entries has all that may have been committed."""
        return offset >= self.committed and offset >= self.start

    def on_fetch(self, sender: str, epoch: int, offset: int, last: int) -> None:
        """Counts the follower's entries as acknowledged, and replies with the next ones."""
        if self.role != "leader" or epoch != self.term:
            return
        if self.diverges(offset, last):
            self.send(sender, "diverged", epoch=epoch, asked=(offset, last), end=self.end_of(last))
            return
        self.match[sender] = max(offset, self.match.get(sender, 0))
        if offset == len(self.log):
            self.after(MAX_LAG, self.lagging, sender)
        if sender not in self.isr and self.is_in_sync(offset):
            self.propose({*self.isr, sender})
        self.advance()
        entries = self.log[offset : offset + BATCH]
        self.send(sender, "records", epoch=epoch, asked=(offset, last), entries=entries, watermark=self.committed)

    def lagging(self, broker: str) -> None:
        """Proposes to remove a follower that has not caught up."""
        if broker in self.isr:
            self.propose(set(self.isr) - {broker})
        self.after(MAX_LAG, self.lagging, broker)

    def propose(self, isr: Iterable[str]) -> None:
        """Asks the controller to change the ISR, unless an earlier proposal is still open."""
        if self.proposed is None:
            self.proposed = tuple(sorted(isr))
            self.send(CONTROLLER, "alter_isr", version=self.version, isr=self.proposed)

    # -- a follower

    def become_follower(self) -> None:
        """Starts to pull from the new leader."""
        self.role = "follower"
        self.poll()

    def position(self) -> Position:
        """Returns the position of this log."""
        return len(self.log), (self.log[-1][0] if self.log else 0)

    def poll(self) -> None:
        """Asks the leader for new entries."""
        if self.role == "follower" and self.leader not in (None, self.id):
            offset, last = self.position()
            self.send(self.leader, "fetch", epoch=self.term, offset=offset, last=last)
        self.after(POLL, self.poll)

    def on_diverged(self, sender: str, epoch: int, asked: Position, end: tuple[int, int]) -> None:
        """Removes the entries that the leader lacks."""
        if (epoch, asked) == (self.term, self.position()):
            leaders_epoch, leaders_end = end
            _, own_end = self.end_of(leaders_epoch)
            del self.log[min(leaders_end, own_end) :]
            self.poll()

    def on_records(self, sender: str, epoch: int, asked: Position, entries: list[Entry], watermark: int) -> None:
        """Appends the leader's entries. The next fetch acknowledges them."""
        if (epoch, asked) == (self.term, self.position()):
            self.log.extend(entries)
            self.committed = max(self.committed, min(watermark, len(self.log)))
            if entries:
                self.poll()


class TruncatesToWatermark(Broker):
    """A new follower truncates its log to its own high watermark, which may be out of date (KIP-101)."""

    def become_follower(self) -> None:
        """Also removes the entries that it does not know to be committed."""
        del self.log[self.committed :]
        super().become_follower()


class ComparesOnlyOffsets(Broker):
    """The leader does not notice that it never had the epoch of a follower's last entry (KIP-279)."""

    def diverges(self, offset: int, last: int) -> bool:
        """Ignores the epoch."""
        _, end = self.end_of(last)
        return end < offset


class JoinsEarly(Broker):
    """A follower joins the ISR at a new leader's high watermark, which may be out of date (KAFKA-7128)."""

    def is_in_sync(self, offset: int) -> bool:
        """Ignores where the epoch began."""
        return offset >= self.committed


class IgnoresProposedIsr(Broker):
    """The high watermark does not wait for a follower that is being added to the ISR (the rule of KIP-497)."""

    def must_have(self) -> set[str]:
        """Returns only the confirmed ISR."""
        return set(self.isr)


class CommittedStays:
    """The invariant that an entry below one high watermark is never different below another."""

    def __init__(self) -> None:
        self.known: list[Entry] = []

    def __call__(self, nodes: Iterable[Node]) -> None:
        """Compares each broker's committed entries with those seen so far."""
        for node in _brokers(nodes):
            committed = node.log[: node.committed]
            both = min(len(committed), len(self.known))
            assert committed[:both] == self.known[:both], f"{node.id} has committed other entries"
            self.known += committed[both:]


def _brokers(nodes: Iterable[Node]) -> list[Broker]:
    return [node for node in nodes if isinstance(node, Broker)]


def all_in_sync(nodes: Iterable[Node]) -> bool:
    """Whether all brokers are in the ISR, and have committed the same log."""
    brokers = _brokers(nodes)
    is_complete = all(len(node.isr) == len(brokers) and node.committed == len(node.log) for node in brokers)
    return is_complete and all(node.log == brokers[0].log for node in brokers)


def requests(random: Random) -> tuple[Any, ...]:
    """Returns a "put" or a "get" of a single key."""
    return random.choice([("put", "x", random.randint(1, 999)), ("get", "x")])


def storm_arguments(broker: type[Broker]) -> dict[str, Any]:
    """Returns the arguments of a storm with a controller and three brokers of this class."""
    return {
        "peers": {"control": {CONTROLLER: Controller}, "brokers": dict.fromkeys("abc", broker)},
        "requests": requests,
        "settled": all_in_sync,
        "invariants": [check.Linearizable(check.KeyValueModel), CommittedStays()],
    }
