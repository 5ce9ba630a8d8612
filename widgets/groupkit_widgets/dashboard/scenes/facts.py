"""``Facts`` answers the scenes' questions about the current state of a group, without changing anything."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator, Sequence
from itertools import takewhile
from typing import NamedTuple

from groupkit import Network
from groupkit.cluster.network import run_of
from groupkit.raft.host import RaftHost
from groupkit.sim.recorder import Recorder, Row, Sent
from groupkit.timeline.analysis.majority import Quorum, quorum, serves, voter_sets
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.command_labels import command_texts
from groupkit.timeline.recording import rules_off
from groupkit.timeline.schema import SENT_AT, TIME, is_builtin_raft
from groupkit_widgets.dashboard.machines import hosts_of
from groupkit_widgets.dashboard.scenes.words import short_command

SHORTEST_FLIGHT = 1e-6  # Links without latency would otherwise result in a pace of 0.
# The logs stay safe if these rules are switched off.
OPTIONAL_RULES = frozenset({"pre_vote", "check_quorum", "timers_randomised", "read_index"})
MAX_QUOTED = 20


class Mail(NamedTuple):
    """A recorded message. ``arrival`` is None if the message was lost when it was sent."""

    number: int
    sent: float
    arrival: float | None
    src: str
    dst: str
    content: object


def sent_since(recorder: Recorder, time: float) -> Iterator[Sent]:
    """Yields the messages that were sent at or after ``time``, newest first."""
    return takewhile(lambda message: message[SENT_AT] >= time, reversed(recorder.sent))


def is_candidate(role: str) -> bool:
    """Whether this is the role of a candidate. A user's protocol may write its roles in capitals."""
    return role.lower() == "candidate"


class Facts:
    """The current state of one network, read from its recording. Times are in virtual seconds."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.recorder = network.recorder
        self.meta = self.recorder.meta
        self.world = run_of(network).world
        self._row_count, self._state = self.recorder.count, present_of(self.recorder).state

        self.is_raft = is_builtin_raft(self.meta)
        # Captions give the reasons from the Raft paper only if those apply. For a user's nodes, under bonded quorum,
        # or with a safety rule switched off, they describe only what the peers show.
        self.knows_reasons = self.meta.get("quorum") == "members" and OPTIONAL_RULES.issuperset(rules_off(self.meta))
        self.confirms_reads = "read_index" not in rules_off(self.meta)
        # The commands that recent captions may quote: (text in the caption, full text).
        self._quoted: deque[tuple[str, str]] = deque(maxlen=MAX_QUOTED)

    def quote(self, command: object, rivals: Sequence[object]) -> str:
        """Returns ``short_command``, and remembers the full command for the caption's tooltip."""
        text, (full, _, words) = short_command(command, rivals), command_texts(command)
        if words:
            self._quoted.append((text, full))
        return text

    def commands_in(self, caption: str) -> list[str]:
        """Returns the full text of each command that a caption quotes."""
        return [full for text, full in dict(self._quoted).items() if text in caption]

    @property
    def now(self) -> float:
        """The current virtual time."""
        return self.world.now

    @property
    def flight(self) -> float:
        """The time that the slowest message takes."""
        return max(*self.world.latency.extremes(), SHORTEST_FLIGHT)

    @property
    def election_timeout(self) -> float:
        """The shortest election timeout. For a user's protocol, this is an estimate."""
        return election_time(self.meta)

    @property
    def timeout_jitter(self) -> float:
        """The largest difference between two election timeouts of groupkit's Raft."""
        if "timers_randomised" in rules_off(self.meta):
            return 0.0
        return float(self.meta["config"]["election_timeout_jitter"])

    @property
    def state(self) -> RunState:
        """The peers and the links."""
        if self._row_count != self.recorder.count:  # Scenes ask for the state many times after each event.
            self._row_count, self._state = self.recorder.count, present_of(self.recorder).state
        return self._state

    @property
    def peers(self) -> dict[str, PeerState]:
        """All peers, by name."""
        return self.state.peers

    @property
    def has_random_faults(self) -> bool:
        """Whether random faults are switched on. They are so frequent that their scenes must be short."""
        return self.world.random_faults is not None

    def counter_of(self, names: Collection[str]) -> str | None:
        """Returns the value that all these peers show, or None if they differ or their machine is not a ``Counter``."""
        if self.meta.get("machine") != "Counter":
            return None

        peers = self.network.view(wires=False)["peers"]
        match list({peers[name].get("machine") for name in names}):
            case [[("", str(value))]]:
                return value
        return None

    def running(self) -> list[str]:
        """Returns the members that are neither down nor frozen."""
        up = {name: peer for name, peer in self.peers.items() if peer.role not in ("", "down")}
        return [name for name, peer in up.items() if not peer.is_frozen]

    def claims_to_lead(self, name: str) -> bool:
        """Whether this peer believes that it leads, even if it is frozen or has no majority."""
        peer = self.peers[name]
        return shown_role(name, peer.role, peer.leader) == "leader"

    def is_stepping_down(self, name: str) -> bool:
        """Whether a leader has stepped down in memory only. The change is recorded once its slow disk has stored it."""
        host = self.live_hosts().get(name)
        return host is not None and self.claims_to_lead(name) and host.node.role != "leader"

    def leaders(self) -> list[str]:
        """Returns the running peers that believe that they lead."""
        return [name for name in self.running() if self.claims_to_lead(name)]

    def leads(self, name: str, term: int) -> bool:
        """Whether this peer is running, and believes that it leads this term."""
        return name in self.leaders() and self.term_of(name) == term

    def leader_for(self, name: str) -> str | None:
        """Returns the running leader that requests at this peer can reach, which may be the peer itself."""
        leaders, followed = self.leaders(), self.peers[name].leader
        if name in leaders:
            return name
        if followed in leaders and name in self.running() and self.state.links.carries((name, followed)):
            return followed
        return None

    def serving_leader(self) -> str | None:
        """Returns the leader that has a majority. If there are several, it returns the one with the highest term."""
        serving = [name for name in self.leaders() if serves(self.state, name, self.meta)]
        return max(serving, key=self.term_of, default=None)

    def lacks_leader(self) -> bool:
        """Whether no leader has a majority. This is false for a protocol without terms, which needs no leader."""
        has_terms = any(peer.term is not None for peer in self.peers.values())
        return has_terms and self.serving_leader() is None

    def term_of(self, name: str) -> int:
        """Returns the term of a peer, or 0 if its protocol has none."""
        return self.peers[name].term or 0

    def hears_leader(self, name: str) -> bool:
        """Whether the heartbeats of a leader reach this peer."""
        return any(leader != name and self.state.links.carries((leader, name)) for leader in self.leaders())

    def are_linked(self, one: str, other: str) -> bool:
        """Whether messages get through between two peers, in both directions."""
        links = self.state.links
        return links.carries((one, other)) and links.carries((other, one))

    def reach(self, name: str) -> Quorum:
        """Returns how many voters this peer can exchange messages with, including itself."""
        return quorum(self.state, name, self.meta, as_leader=False)

    def voter_sets(self, name: str) -> list[Sequence[str]]:
        """Returns the voters that this peer counts. During a joint change there are two sets, the new one first."""
        return voter_sets(self.state, name, self.meta)

    def is_in_joint_change(self, name: str) -> bool:
        """Whether this peer needs two majorities."""
        return len(self.voter_sets(name)) > 1

    def live_hosts(self) -> dict[str, RaftHost]:
        """Returns the live peers of groupkit's Raft, including frozen ones, for facts that no row records.

        Do not modify them.
        """
        return {name: host for name, host in hosts_of(self.network).items() if host.process.alive}

    def rows_since(self, time: float) -> Iterator[Row]:
        """Yields the rows that were recorded at or after ``time``, newest first."""
        return takewhile(lambda row: row[TIME] >= time, reversed(self.recorder.rows))

    def mail(self, since: float) -> list[Mail]:
        """Returns the messages that were sent at or after the time ``since``, newest first."""
        return [Mail(*sent) for sent in self.recorder.opened(sent_since(self.recorder, since))]

    def on_the_way(self, since: float) -> list[Mail]:
        """Returns the messages from ``mail(since)`` that are still in flight."""
        return [mail for mail in self.mail(since) if self._is_on_the_way(mail)]

    def is_lost(self, mail: Mail) -> bool:
        """Whether a message has been dropped, either when it was sent or later."""
        fate, _ = self.recorder.fates.get(mail.number, (None, None))
        return mail.arrival is None or fate not in (None, "duplicate")

    def _is_on_the_way(self, mail: Mail) -> bool:
        if mail.arrival is None or self.is_lost(mail):
            return False
        if mail.arrival == self.now:  # The recording does not say which events at this exact time have run.
            return any(message.number == mail.number for message in self.network.in_flight())
        return mail.arrival > self.now
