"""The fault kind "members": peers join and leave, the set of voters changes, and leadership is transferred.

The actions of a storm (a test with random faults) are drawn before the run, so there is no way to know which changes
will succeed. This module assumes that all of them do. A change that turns out to be impossible is skipped when the
storm runs.

In the code below, ``wait(20, 60)`` is a random pause of 20 to 60 times the longest latency.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from random import Random
from typing import Final

from groupkit.cluster.actions import EVERYBODY, LEADER
from groupkit.experiments.storm.actions import Call, RawAction, StormAction, in_time_order, named_peers
from groupkit.experiments.storm.faults import MAX_PERIOD, ActionSequence, Span
from groupkit.timeline.verbs import undo

NEW_PEERS: Final = ("new1", "new2", "new3", "new4")  # the names of the peers that join, in this order
LEADER_FAULTS: Final[dict[Call, Call]] = {  # maps each fault on the leader to the call that ends it
    (verb, LEADER): undo(verb, EVERYBODY)[0] for verb in ("isolate", "kill", "freeze")
}


class _MemberChanges(ActionSequence):
    """Draws a sequence of membership changes.

    ``_voters`` and ``_non_voters`` track the membership as it would be if all changes so far succeeded.

    The inherited methods add actions at the time ``now``. ``call`` adds an arbitrary action, ``elect(peer)`` makes the
    peer start elections, and ``append(peer)`` makes its client write a value.
    """

    def __init__(self, random: Random, span: Span, voters: list[str], new: list[str]) -> None:
        super().__init__(random, span)
        self._span = span
        self._not_joined, self._voters, self._non_voters = list(new), list(voters), list[str]()

    def change_voters(self) -> None:
        """Draws voter changes and leadership transfers until the span ends.

        In half of all cases, they are preceded by one of three scripted scenarios.
        """
        changes = (
            self._add,
            self._add,
            self._remove,
            self._change_several,
            self._replace,
            self._hand_over,
            self._hand_over,
        )
        pause = min(self._span.end, MAX_PERIOD) / self._random.choice((3, 6, 12))
        scenario = self._random.choice((None, None, None, self._two_leaders, self._many_clients, self._leader_alone))
        if scenario is not None:
            scenario()
        while self.now < self._span.end:
            self._random.choice(changes)()
            self.now = round(self.now + self._random.expovariate(1.0) * pause, 3)

    def join_and_leave(self) -> None:
        """Draws peers joining and leaving until the span ends. Used with bonded quorum, which has no fixed voters."""
        peers = list(self._voters)
        while self.now < self._span.end:
            self.now = round(self.now + self._random.uniform(0.0, 0.3) * self._span.end, 3)
            if self._not_joined and self._random.random() < 0.6:
                peers.append(self._join())
            elif len(peers) > 2:
                peers.remove(peer := self._random.choice(peers))
                self.call("leave", peer)

    def ask(
        self, client: str, *, add: Sequence[str] = (), remove: Sequence[str] = (), leader: str | None = None
    ) -> None:
        """Makes a client of the peer ``client`` request a change of voters or a leadership transfer."""
        self.call("administer", client, tuple(add), tuple(remove), leader)

    def _client(self) -> str:
        """Picks the member whose client sends the next request."""
        return self._random.choice([*self._voters, *self._non_voters])

    def _join(self) -> str:
        """Adds the next new peer to the cluster, and returns its name."""
        self.call("add_peer", peer := self._not_joined.pop(0))
        return peer

    def _candidates(self, count: int) -> list[str]:
        """Returns up to ``count`` non-voters that could become voters. New peers join if there are too few."""
        while self._not_joined and len(self._non_voters) < count:
            self._non_voters.append(self._join())
        return self._random.sample(self._non_voters, min(count, len(self._non_voters)))

    def _change(self, add: Sequence[str], remove: Sequence[str], *, at_once: bool = False) -> None:
        """Requests a change of voters, as a single request if ``at_once`` is true, or else as one request per peer."""
        client = self._client()
        if at_once:
            self.ask(client, add=add, remove=remove)
        else:
            for peer in add:
                self.ask(client, add=[peer])
            for peer in remove:
                self.ask(client, remove=[peer])
        self._voters = [peer for peer in [*self._voters, *add] if peer not in remove]
        self._non_voters = [peer for peer in [*self._non_voters, *remove] if peer not in add]
        if self._random.random() < 0.5:
            self._disturb([client, *add, *remove, *self._voters])

    def _disturb(self, peers: Sequence[str]) -> None:
        """Injects a temporary fault at one of ``peers``, or at the leader, while a change is in progress."""
        longest = self._random.choice((8 * self._latency, 8 * self._latency, 1.2 * self._span.timeout))
        start = round(self.now + self._random.uniform(0.0, longest), 4)
        end = round(start + self._random.expovariate(0.5) * self._span.timeout, 4)
        peer = self._random.choice(peers)
        fault, repair = self._random.choice(
            (
                *LEADER_FAULTS.items(),
                (("kill", peer), ("restart", peer)),
                (("freeze", peer), ("thaw", peer)),
                (("isolate", peer), ("heal",)),
                (("timeout_now", peer), ("heal",)),
            )
        )
        self.actions += [(start, *fault), (end, *repair)]

    def _add(self) -> None:
        self._change(self._candidates(1), [])

    def _remove(self) -> None:
        if len(self._voters) > 1:
            self._change([], [self._random.choice(self._voters)])

    def _change_several(self) -> None:
        add = self._candidates(self._random.randint(0, 2))
        most = len(self._voters) if add else len(self._voters) - 1  # one voter must remain
        remove = self._random.sample(self._voters, min(most, self._random.randint(0 if add else 1, 3)))
        if add or remove:
            self._change(add, remove, at_once=True)

    def _replace(self) -> None:
        """A voter crashes, and another peer replaces it as a voter."""
        old = self._random.choice(self._voters)
        add = self._candidates(1)
        if add:
            self.call("kill", old)
            self._change(add, [old], at_once=self._random.random() < 0.5)
            later = round(self.now + self._random.expovariate(0.2) * self._span.timeout, 3)
            self.actions.append((later, "restart", old))

    def _hand_over(self) -> None:
        target = self._random.choice(self._voters)
        self.ask(self._client(), leader=target)
        if self._random.random() < 0.5:
            self._disturb([target])

    def _two_leaders(self) -> None:
        """Two leaders remove each other. This targets the bug found in 2015 in section 4.1 of the Raft dissertation.

        Suppose that the voters are a, b, c and d. The isolated leader a removes b, and the next leader b removes a. Now
        {b, c} is a majority of b's voters, and {a, d} is a majority of a's voters. Both sides could commit, unless a
        leader is required to commit an entry of its own term before it changes the voters. Such disjoint majorities
        need an even number of voters.
        """
        if len(self._voters) < 4:
            return
        if len(self._voters) % 2:
            self._change([], [self._voters[-1]])
            self.wait(20, 60)
        first, second, *rest = self._random.sample(self._voters, len(self._voters))
        self.elect(first)
        self.call("isolate", first)
        self.ask(first, remove=[second])
        self.elect(second)
        self.call("heal")
        self.call("partition", tuple(sorted((second, *rest[: len(rest) // 2]))))
        self.ask(second, remove=[first])
        self.append(second)
        self.wait(4, 12)
        self.call("kill", first)  # it restarts as a follower, and can be elected on its side of the partition
        self.call("restart", first)
        self.wait(6, 20)
        self.elect(first)
        self.append(first)
        self.wait(4, 12)
        self.call("heal")

    def _many_clients(self) -> None:
        """The clients of all followers simultaneously ask to remove one voter each. The leader is then isolated."""
        first, *rest = self._random.sample(self._voters, len(self._voters))
        if rest:
            self.elect(first)
            self.append(first)
            self.wait(3, 8)
            for client, peer in zip(rest, reversed(rest)):
                self.ask(client, remove=[peer])
            self.wait(1.0, 1.3)  # the requests have just reached the leader
            self._cut_off(first, rest)

    def _leader_alone(self) -> None:
        """A leader removes all other voters in a single request, and is then isolated."""
        first, *rest = self._random.sample(self._voters, len(self._voters))
        if rest:
            self.elect(first)
            self.append(first)
            self.wait(3, 8)
            self.ask(first, remove=rest)
            self.wait(0, 3)
            self._cut_off(first, rest)

    def _cut_off(self, leader: str, others: Sequence[str]) -> None:
        """Isolates the leader, and lets both sides write before the network heals."""
        self.call("isolate", leader)
        self.append(leader)
        for peer in others[:3]:  # try several, because not every peer's log is recent enough to win
            self.elect(peer)
            self.append(peer)
            self.wait(4, 12)
        self.call("heal")


def member_changes(random: Random, names: list[str], new: list[str], span: Span, quorum: str) -> list[RawAction]:
    """Returns random membership changes for a group that starts with ``names``. The peers in ``new`` may join."""
    changes = _MemberChanges(random, span, names, new)
    if quorum == "bonded":
        changes.join_and_leave()
    else:
        changes.change_voters()
    return changes.actions


def possible_actions(actions: Iterable[RawAction]) -> tuple[StormAction, ...]:
    """Returns the actions sorted by time, omitting those that refer to a peer that has not joined yet or has left."""
    absent, possible = set(NEW_PEERS), []
    for action in in_time_order(actions):
        if action.verb == "add_peer":
            absent.discard(action.peer)
        if absent.isdisjoint(named_peers(action)):
            possible.append(action)
            if action.verb == "leave":
                absent.add(action.peer)
    return tuple(possible)
