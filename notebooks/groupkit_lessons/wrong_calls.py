"""Finds the wrong call behind a failed run of lesson 11.

A grade has failed runs and failed small cases, which may come from different bugs. To show a student one failure, the
runs of the failed parts are repeated with a subclass that compares each call of a rule with the Raft paper. It changes
no result, so the runs are the same, and each wrong call is known together with the logs at that time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

from groupkit import Cluster, Node, exercises
from groupkit.exercises import Exercise, Grade, Part, Section
from groupkit.exercises.builtin.raft.steps import Servers
from groupkit.exercises.parameters import adapted
from groupkit.exercises.small_cases import SmallCases
from groupkit.textbook import Raft

RULES: Final = ("grants_vote", "fits", "take", "can_commit")
# The search ends at a failure with only this many servers, and with logs of at most this many entries.
FEWEST_SERVERS: Final = 3
SHORT_LOG: Final = 6

Log = Sequence[tuple[int, Any]]


class Server(NamedTuple):
    """A server's state just before a call."""

    name: str
    role: str  # or "down"
    term: int
    committed: int
    log: Log


class WrongCall(NamedTuple):
    """A call of one of the student's rules that had the wrong result."""

    time: float
    server: str
    sender: str  # of the message that led to the call, or "" for ``can_commit``
    method: str
    arguments: dict[str, Any]
    outcome: str  # such as "returned true"
    reason: str  # why that is wrong; calls with different reasons may come from different bugs
    is_unsafe: bool  # the rule did something forbidden, rather than omitting something required
    servers: Sequence[Server]


class Failure(NamedTuple):
    """A run that has failed, and the wrong call in it that is shown."""

    part: Part
    call: WrongCall
    reasons: int  # how many different reasons the run's wrong calls have

    @property
    def size(self) -> tuple[int, int, int]:
        """A smaller failure is easier to understand."""
        longest = max(len(server.log) for server in self.call.servers)
        return len(self.call.servers), self.reasons, max(longest, SHORT_LOG)


# -- The specifications. Each returns why a result is wrong, or "" if it is allowed.


def term_at(log: Log, index: int) -> int:
    return log[index - 1][0] if index else 0


def vote_mistake(node: Any, granted: bool, candidate: str, term: int, last_index: int, last_term: int) -> str:
    if term < node.term:
        obstacle = "the request is from an earlier term"
    elif node.vote == candidate:
        return ""  # Repeating a vote changes nothing.
    elif node.vote is not None:
        obstacle = "it has already voted for another server in this term"
    elif (last_term, last_index) < (term_at(node.log, len(node.log)), len(node.log)):
        obstacle = "the candidate's log is less up to date than its own"
    else:
        # Nobody can win a term that has a leader.
        return "" if granted or node.leader else "it has not voted in this term, and the candidate's log is up to date"
    return obstacle if granted else ""


def fit_mistake(node: Any, fits: bool, prev_index: int, prev_term: int) -> str:
    if prev_index > len(node.log):
        return "its log ends before prev_index" if fits else ""
    if term_at(node.log, prev_index) != prev_term:
        return "its entry at prev_index is from another term" if fits else ""
    return "" if fits else "its log matches the leader's at prev_index"


def commit_mistake(node: Any, commits: bool, index: int) -> str:
    copies = sum(node.match[server] >= index for server in node.peers)
    if 2 * copies <= len(node.peers):
        return "no majority is known to have the entry" if commits else ""
    if term_at(node.log, index) == node.term:
        return "" if commits else "a majority has the entry, which is from the leader's own term"
    return "the entry is from an earlier term" if commits and copies < len(node.peers) else ""


def take_mistake(before: Log, after: Log, prev_index: int, entries: Log) -> str:
    overlap = zip(before[prev_index:], entries)
    if any(own[0] != new[0] for own, new in overlap):
        right, reason = [*before[:prev_index], *entries], "a conflicting entry and all after it must be replaced"
    elif prev_index + len(entries) > len(before):
        right, reason = [*before[:prev_index], *entries], "each missing entry must be appended, once"
    else:
        right, reason = [*before], "it already has these entries, so nothing may change"
    return "" if [*map(tuple, after)] == right else reason


# -- Watching a run


class WatchedServers(Servers):
    """A trial that collects the wrong calls of its latest cluster in ``wrong_calls``."""

    wrong_calls: list[WrongCall]

    def nodes(self, peers: Any) -> dict[str, Any]:
        """Runs the solution's rules through ``decide`` and ``take``."""
        return {"peers": peers} if isinstance(peers, dict) else {"peers": peers, "node": watched(self)}

    def invariants(self) -> list[Any]:
        """Starts afresh for a new cluster, and notes the servers' roles after each event."""
        self.wrong_calls, self._states = [], dict[str, tuple[str, int, int]]()

        def note_states(nodes: Any) -> None:
            self._states.update({node.id: (node.role, node.term, node.committed) for node in nodes})

        return [*super().invariants(), note_states]

    def decide(
        self, node: Any, rule: Callable[..., object], mistake: Callable[..., str], method: str, **arguments: Any
    ) -> bool:
        """Calls a yes-or-no rule, and notes the call if its result is wrong."""
        # The rule may change the node, so both of its possible results are judged first.
        reasons = {result: mistake(node, result, **arguments) for result in (False, True)}
        with self._noting_errors(node, node.log, method, arguments):
            result = bool(rule(**arguments))
        if reasons[result]:
            self._note(node, node.log, method, arguments, f"returned {str(result).lower()}", reasons[result], result)
        return result

    def take(self, node: Any, rule: Callable[..., object], prev_index: int, entries: list[Any]) -> None:
        """Calls ``take``, and notes the call if it leaves the wrong log."""
        before, sent = [*map(tuple, node.log)], [*entries]
        arguments = {"prev_index": prev_index, "entries": sent}
        with self._noting_errors(node, before, "take", arguments):
            rule(prev_index=prev_index, entries=entries)
        is_log = isinstance(node.log, list) and all(isinstance(entry, tuple | list) for entry in node.log)
        if prev_index > len(before) or not is_log:
            return  # The first is a bug in ``fits``, and the run itself reports the second.
        if reason := take_mistake(before, node.log, prev_index, sent):
            self._note(node, before, "take", arguments, f"left the log {list_text(node.log)}", reason, True)

    @contextmanager
    def _noting_errors(self, node: Any, log: Log, method: str, arguments: dict[str, Any]) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self.wrong_calls.clear()  # The exception is what ends this run.
            self._note(node, log, method, arguments, f"raised {type(error).__name__}", "", True)
            raise

    def _note(
        self, node: Any, log: Log, method: str, arguments: dict[str, Any], outcome: str, reason: str, is_unsafe: bool
    ) -> None:
        servers = []
        for peer in self.cluster:
            role, term, committed = self._states.get(peer.id, ("follower", 0, 0))
            if peer.id == node.id:
                servers.append(Server(peer.id, node.role, node.term, node.committed, [*log]))
            else:
                role = role if peer.alive else "down"
                servers.append(Server(peer.id, role, term, committed, self.history.logs.get(peer.id, [])))
        sender = "" if method == "can_commit" else arguments.get("candidate") or node.leader
        time = self.cluster.clock.now
        self.wrong_calls.append(
            WrongCall(time, node.id, sender, method, arguments, outcome, reason, is_unsafe, servers)
        )


def watched(trial: WatchedServers) -> type[Raft]:
    """Returns a subclass of the trial's solution, with the same name, whose rules report to the trial."""
    solution = trial.solution[0]

    class Watched(solution):  # type: ignore[misc, valid-type]
        def grants_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> bool:
            request = {"candidate": str(candidate), "term": term, "last_index": last_index, "last_term": last_term}
            return trial.decide(self, super().grants_vote, vote_mistake, "grants_vote", **request)

        def fits(self, prev_index: int, prev_term: int) -> bool:
            return trial.decide(self, super().fits, fit_mistake, "fits", prev_index=prev_index, prev_term=prev_term)

        def take(self, prev_index: int, entries: list[Any]) -> None:
            trial.take(self, super().take, prev_index, entries)

        def can_commit(self, index: int) -> bool:
            return trial.decide(self, super().can_commit, commit_mistake, "can_commit", index=index)

    Watched.__name__ = Watched.__qualname__ = solution.__name__  # so that errors name your class
    return Watched


def list_text(entries: Sequence[object]) -> str:
    """Formats a list, of which only the end is shown if it is long."""
    return str([*entries]) if len(entries) <= 4 else f"[…, {str([*entries[-3:]])[1:]} ({len(entries)} entries)"


def smallest_failure(exercise: Exercise, node: type[Node], grade: Grade) -> Failure | None:
    """Returns the smallest run that fails after a wrong call, or None if no run does."""
    if not issubclass(node, Raft) or exercise in (exercises.timeout, exercises.disk):  # These have no such rule.
        return None
    failures = []
    for section, part in zip(exercise._parts, grade.parts):
        runs = [run for run in section.runs if part._displayed().run and not isinstance(run, SmallCases)]
        for run in runs:
            if failure := _failure_in(section._replace(runs=[run]), adapted(node, RULES)):
                failures.append(failure)
                if failure.size <= (FEWEST_SERVERS, 1, SHORT_LOG):
                    return failure
    return min(failures, key=lambda failure: failure.size, default=None)


def _failure_in(section: Section, node: type[Node]) -> Failure | None:
    """Repeats the only run of a section, with the seeds that the grader uses."""
    trials: list[WatchedServers] = []

    class Remembered(WatchedServers):
        def make(self, peers: int = 3, **options: Any) -> Cluster:
            trials.append(self)
            return super().make(peers, **options)

    (part,) = Exercise(section.name, "", "", Remembered, [section]).check(node).parts
    if not part._displayed().run or part.cluster is not trials[-1].cluster:
        return None
    calls = trials[-1].wrong_calls
    is_unsafe = part.cluster is not None and bool(part.cluster.violations)
    if is_unsafe:  # Refusing too much cannot violate safety.
        calls = [call for call in calls if call.is_unsafe]
    if not calls:
        return None
    # The last wrong call is the closest to the failure, so its reason is the one to show. The last wrong vote decides
    # an election. Otherwise, the first call with that reason is the clearest, since the later ones follow from it.
    last = calls[-1]
    first = next(call for call in calls if call.reason == last.reason)
    call = last if is_unsafe and last.method == "grants_vote" else first
    return Failure(part, call, reasons=len({call.reason for call in calls}))
