"""Simulates elections and whole terms message by message, using the nodes' real handlers.

``Situation`` answers questions about given Raft logs, such as "can this entry be overwritten?". Its searches treat a
whole term as one move, a ``Turn``. ``Answer`` confirms each "yes" with a ``Play``, which delivers or drops each
individual message so that the nodes end up with the logs that the search predicted. The resulting list of steps is a
*story*, which a user can step through in the stepper widget.

No cluster or clock is involved. Instead, ``Play`` uses the *model* from the model checker ``explore``. The model
assigns a number to each state of a node, and computes the outcome of an ``Action`` in a given state: the next state,
and the messages that were sent.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Sequence
from typing import Any, Final

from groupkit.cluster.invariant_checks.invariants import UnderWay
from groupkit.cluster.protocols.given_logs import GivenLogs, GivenPeer
from groupkit.experiments.explore.arguments import checked_subject, model_of
from groupkit.experiments.explore.manual.position import Board
from groupkit.experiments.explore.models.model import Action, Limits, StepOutcome
from groupkit.experiments.explore.space import Left
from groupkit.situation.terms import Log, Logs, Turn
from groupkit.textbook import Raft

SPARE_FAULTS: Final = 2  # extra losses, timers and crashes, so that a user of the stepper can deviate from the story
MAX_MESSAGES: Final = 20_000  # the limit on the messages that can follow from one event


class OneEntryAtATime(Raft):
    """A variant of ``textbook.Raft`` whose leader sends at most one entry per message.

    Figure 2 of the Raft paper allows this. An ``Answer`` uses this class if its story requires a follower to receive
    only some of the entries that the leader had when it was elected.
    """

    def replicate(self, server: str) -> None:
        """Send the next entry that the server lacks, or a heartbeat if it lacks none."""
        prev = self.next[server] - 1
        self.send(
            server, "append_entries", term=self.term, prev_index=prev, prev_term=self.term_at(prev),
            entries=self.log[prev : prev + 1], committed=self.committed,
        )  # fmt: skip

    def on_appended(self, sender: str, term: int, ok: bool, index: int) -> None:
        """Handle a follower's response and, if it reports success, send the next entry."""
        super().on_appended(sender, term, ok, index)
        if ok and self.role == "leader" and self.next[sender] <= len(self.log):
            self.replicate(sender)


def needs_single_entries(logs: Logs, turns: Sequence[Turn]) -> bool:
    """Whether the turns require ``OneEntryAtATime``.

    They do if a follower receives only part of the leader's existing log, because ``textbook.Raft`` would send it all.
    """
    for turn in turns:
        if any(log != logs[name] and len(log) < len(logs[turn.leader]) for name, log in turn.logs.items()):
            return True
        logs = turn.logs
    return False


class Play:
    """A run that starts from given logs, and in which the caller chooses each event.

    ``actions`` records the events, in the form that a ``Stepping`` can replay.
    """

    def __init__(self, start: GivenLogs) -> None:
        self._subject = checked_subject(start, peers=3, rules=None, ignore=(), ordered=True)
        self._model = model_of(self._subject)
        self._skipped = start.first - 1  # how many entries all logs share before those that the user has given
        self._states: dict[str, int] = {}  # for each peer, the model's number for its current state
        self._under_way: deque[Action] = deque()
        self.actions: list[Action] = []
        for action in self._model.starts(()):
            self._keep(action.peer, self._model.outcome(-1, action))  # -1: there is no state before the start

    def node(self, name: str) -> Any:
        """Returns the node of a peer as it is now."""
        return self._model.view(self._states[name])

    def log(self, name: str) -> Log:
        """Returns the terms in the log of a peer, without the first ``_skipped`` entries."""
        return tuple(term for term, _ in self.node(name).log[self._skipped :])

    def _keep(self, peer: str, outcome: StepOutcome) -> None:
        """Stores the new state of the peer, and queues the messages that it has sent to peers that are up."""
        if outcome.error:
            raise RuntimeError(outcome.error)
        self._states[peer] = outcome.state
        sent = [Action("deliver", to, number, peer) for to, number in outcome.sent]
        self._under_way += [action for action in sent if action.peer not in self._model.down]

    def _take(self, action: Action) -> None:
        if action.kind != "lose":
            # The model has one outcome for each result of the random draws in the handler. Take the first.
            action, outcome = next(iter(self._model.outcomes(self._states[action.peer], action).items()))
            self._keep(action.peer, outcome)
        self.actions.append(action)

    def _message(self, action: Action) -> UnderWay:
        return self._model.under_way((action.sender, action.peer), action.number)

    def pass_messages(self, arrives: Callable[[UnderWay], bool]) -> None:
        """Delivers or drops each message in flight, and any that are sent in response, until none is left.

        A message is delivered if ``arrives`` returns true for it.
        """
        for _ in range(MAX_MESSAGES):
            if not self._under_way:
                return
            action = self._under_way.popleft()
            self._take(action if arrives(self._message(action)) else action._replace(kind="lose"))
        raise RuntimeError(
            f"the peers of {self._model.name} are still responding to each other after {MAX_MESSAGES:,} messages"
        )

    def time_out(self, name: str) -> None:
        """Makes a peer's election timer expire. A leader has no such timer, so it is crashed and restarted first."""
        if self.node(name).role == "leader":
            self._take(Action("restart", name))
        timers = [timer for timer, _ in self._model.timers(self._states[name])]
        # The election timer is the one that calls ``start_election``. If there is no such timer, the node must have
        # exactly one timer, which is used instead.
        named = [timer for timer in timers if self._model.describe(timer).startswith("the timer start_election ")]
        if len(named or timers) != 1:
            raise TypeError(
                f"{name} has no election timer: {self._model.name} must set a timer that calls self.start_election"
            )
        self._take(*named or timers)

    def turn(self, turn: Turn) -> None:
        """Simulates one term. Raises ``RuntimeError`` if the handlers do not produce the logs in ``turn``."""
        # ``logs`` holds the logs at the end of the term. The leader has to commit up to the index ``commits``, unless
        # that is 0. Neither value includes the ``_skipped`` entries.
        term, leader, voters, logs, commits = turn

        def arrives(message: UnderWay) -> bool:
            """Vote requests reach only the voters, and entries reach a follower only until it has the planned log."""
            if message.kind == "request_vote":
                return message.dst in voters
            return message.kind != "append_entries" or self.log(message.dst) != logs[message.dst]

        # If there are no voters, the leader has already been elected, and its heartbeats are in flight. Move those that
        # will be dropped to the front, so that a stepper can start after these losses.
        if not voters:
            self._under_way = deque(sorted(self._under_way, key=lambda action: arrives(self._message(action))))
        while self.node(leader).term < term:  # each timeout increments its term; earlier elections must fail
            self.pass_messages(lambda message: False)
            self.time_out(leader)
        self.pass_messages(arrives)
        for _ in logs[leader][len(self.log(leader)) :]:  # a client request for each entry that the leader appends
            self._take(self._model.request(leader, term))
            self.pass_messages(arrives)
        node, differs = self.node(leader), any(self.log(name) != log for name, log in logs.items())
        if node.role != "leader" or differs or (commits and node.committed < commits + self._skipped):
            raise RuntimeError(f"the handlers did not reproduce {turn}: this is a bug in groupkit")

    def sentences(self) -> list[str]:
        """Returns a description of each step."""
        return list(map(self._model.sentence, self.actions))

    def board(self) -> Board:
        """Returns the stepper's setup: the model, and limits that allow the steps so far and a few more."""
        counts = Counter(action.kind for action in self.actions)
        losses, crashes, timers = (counts[kind] + SPARE_FAULTS for kind in ("lose", "restart", "timer"))
        requests = tuple(action for action in self.actions if action.kind == "request")
        limits = Limits(losses=losses, crashes=crashes, timers=timers)
        return Board(self._model, self._subject, limits, Left(requests, losses, crashes, timers))


def election(given: GivenLogs, candidate: str, new_term: bool = True) -> tuple[list[str], bool]:
    """Returns the peers that vote for a candidate, and whether it wins.

    With ``new_term``, all peers first move to the highest term among them, so the election takes place in a term that
    is new to all of them. Otherwise, each peer keeps its term, and the candidate only increments its own.
    """
    term = max(peer.term for peer in given._peers.values()) if new_term else given._peers[candidate].term
    followers = {
        name: GivenPeer(log, term if new_term else own, committed, role.replace("leader", "follower"))
        for name, (log, own, committed, role) in given._peers.items()
    }
    play = Play(GivenLogs(followers, given.node))
    play.time_out(candidate)
    play.pass_messages(lambda message: message.kind != "append_entries")
    voters = [name for name in followers if play.node(name).term > term and play.node(name).vote == candidate]
    return voters, play.node(candidate).role == "leader"
