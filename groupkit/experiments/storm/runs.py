"""One run of a storm's plan: ``RaftRun`` for groupkit's Raft, and ``NodeRun`` for a user's protocol.

A *storm* is a test with random faults, and its *plan* lists the faults and the clients' calls. A run builds a new
cluster, does these actions at their times, ends all faults, and then checks the end. It ends with one ``Failure``, or
with None. ``script.py`` prints the same steps as Python, so a change here needs a change there.

A failure shows in one of two ways. A check of the end returns its text. A violation, or an error of a handler or an app
(a coroutine that ``plan.setup`` starts), is raised by whichever ``await`` is letting virtual time pass. The clusters
are ``strict`` for that reason: a broken group may send messages without end, so a run stops at its first violation.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterable
from contextlib import aclosing, suppress
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, Final

from groupkit.check import Undecided
from groupkit.cluster.apps import AppFailed, first_error
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import ChangeFailed, NodeFailed, QueryError, SafetyViolated, apply_failed
from groupkit.cluster.invariants import copied_invariants
from groupkit.cluster.network import run_of
from groupkit.codegen.source_writer import written
from groupkit.experiments.storm.actions import StormAction, do_action
from groupkit.experiments.storm.apps import Apps, CheckFailed, WrongSetup, failure_of
from groupkit.experiments.storm.deep.plans import directed_plan
from groupkit.experiments.storm.flood import watch_for_flood
from groupkit.experiments.storm.plan import NodePlan, Plan, with_repairs
from groupkit.experiments.storm.recovery import (
    check_isolation,
    check_recovery,
    compare_idle_machines,
    first_violation,
    leaders_voters,
)
from groupkit.experiments.storm.script import NODE_SECONDS_AFTER_FAULTS, UserCodeFailure
from groupkit.experiments.sweep.runs import error_text
from groupkit.internal.printing import other_logs
from groupkit.plain import opened, short_repr
from groupkit.raft.host import RaftHost
from groupkit.raft.machine import ApplyError
from groupkit.raft.types import Quorum
from groupkit.runtime.errors import WAY_OUT

if TYPE_CHECKING:
    from groupkit.experiments.storm.deep.director import Director
    from groupkit.runtime.futures import Wait

SECONDS_AFTER_SETTLING: Final = 5  # Invariants are checked for so many virtual seconds after the nodes have settled.
MIN_VOTERS_TO_ISOLATE: Final = 3  # With fewer voters, the others are no majority while one is isolated.


class Stage(Enum):
    """The part of a run that is needed to show a failure. The printed cell ends with that part."""

    MAIN = auto()  # The actions, and the time after the faults.
    ISOLATION = auto()  # The last check of groupkit's Raft, which isolates a follower and then the leader.
    SETTLING = auto()  # The wait for the condition ``settled`` of a user's protocol, which has timed out.


@dataclass(frozen=True)
class Failure:
    """Why a run has not passed."""

    text: str
    stage: Stage = Stage.MAIN
    cause: BaseException | None = None  # The exception whose traceback the report shows.
    culprit: UserCodeFailure | None = None  # The user's query, app or check that has failed.
    stopped_peer: str = ""  # The peer whose state machine has raised an error.
    undecided: bool = False  # There is no verdict: the history was too hard to check, or messages have flooded.


# What has ended a run: a check of the end that has failed, an exception, or None if all checks have passed.
_Ending = Failure | Exception | None


class RaftRun:
    """A run of groupkit's Raft. The constructor builds ``cluster`` and starts ``apps``. Await ``play`` once.

    Afterwards ``plan`` is the plan that repeats the run. ``until`` is explained at ``_EarlyEnd``.
    """

    def __init__(self, plan: Plan, until: float | None) -> None:
        self.plan = plan
        self.cluster = Cluster(
            plan.peers,
            machine=plan.machine,
            seed=plan.seed,
            quorum=plan.quorum,
            rules=plan.rules,
            latency=plan.latency,
            config=plan.config,
            strict=True,
            invariants=copied_invariants(plan.invariants),
            app_time=plan.app_time or "virtual",
        )
        self.cluster.recorder.keep_rows = sys.maxsize  # The checks of the end need the whole history.
        self._early_end = _EarlyEnd(self.cluster, until)
        self._stage = Stage.MAIN  # How far the run has come.
        self.apps = Apps(self.cluster, plan.setup)

    async def play(self) -> Failure | None:
        """Plays the plan, and returns its failure. Every exception but ``WrongSetup`` counts as one."""
        ending = await self._play_stages()
        stopped = _failed_host(self.cluster)

        if self._early_end.timed_out:
            failure = None
        elif stopped is None:
            failure = self._as_failure(ending)
        elif self.cluster.violations:
            # Raft stays safe when a peer stops. So a violation is a finding of its own, and keeps its text.
            failure = self._as_failure(ending)
            if failure is not None:
                failure = replace(failure, stopped_peer=str(stopped.id))
        else:
            failure = self._machine_failure(stopped, ending)
            self.plan = _with_command_for_stopped_peer(self.plan, self.cluster)
        return _conclude(self.cluster, failure)

    async def _play_stages(self) -> _Ending:
        """Plays until something ends the run, and returns that without judging it."""
        try:
            failure = await self._play_main_stage()
            if failure is not None or not self._can_isolate():
                return failure
            self._stage = Stage.ISOLATION
            return await self._play_isolation()
        except WrongSetup:
            raise
        except Exception as error:
            return error

    async def _play_main_stage(self) -> Failure | None:
        """Does the actions, lets the apps finish, and checks the end."""
        # Apps go on after the faults, so they need the repairs first. Without apps, ``check_recovery`` makes them.
        actions = self.plan.actions if self.plan.setup is None else with_repairs(self.plan)
        queries = await _do_actions(self.cluster, actions)
        await self.apps.finish()

        text = first_violation(self.cluster) or await self._check_end()
        if text:
            return Failure(text)
        return _failed_query(queries)

    async def _check_end(self) -> str:
        """Returns what is wrong with the group after the faults, or ""."""
        # If apps are the only clients, the storm has no command of its own with which to check for progress.
        if self.plan.only_apps:
            return compare_idle_machines(self.cluster, submitted(self.cluster))
        return await check_recovery(self.cluster, self.plan)

    def _can_isolate(self) -> bool:
        """Whether the check of isolated peers applies. It is about standard Raft, and is left out with apps."""
        if self.plan.setup is not None or self.cluster.quorum is not Quorum.MEMBERS:
            return False
        return len(leaders_voters(self.cluster)) >= MIN_VOTERS_TO_ISOLATE

    async def _play_isolation(self) -> Failure | None:
        text = await check_isolation(self.cluster, self.plan)
        if text:
            return Failure(text, Stage.ISOLATION)
        return None

    def _as_failure(self, ending: _Ending) -> Failure | None:
        match ending:
            case SafetyViolated() | AppFailed() | CheckFailed():
                return _failure_from(ending, self._stage)
            case Undecided():
                return Failure(str(ending), self._stage, undecided=True)
            case Exception():
                return Failure(self._describe_unexpected(ending), self._stage, cause=ending)
        return ending

    def _describe_unexpected(self, error: Exception) -> str:
        """Returns the text for an exception that no check raises on purpose."""
        has_ended_simulation = self.cluster.view(wires=False)["ended"]
        if not has_ended_simulation:
            return error_text(error)

        # ``WAY_OUT`` advises to close the cluster and build another, which is not the user's job in a storm.
        notes = [note for note in getattr(error, "__notes__", ()) if WAY_OUT not in note]
        return "\n".join([f"an event raised {short_repr(error)}", *notes])

    def _machine_failure(self, host: RaftHost, ending: _Ending) -> Failure:
        """Returns the error of the state machine of ``host``. The ``ending`` of the run only follows from that."""
        # A try of shrinking ends at the error, so its cell must not go on to the query, app or check that failed.
        culprit = None
        if not self._early_end.is_active:
            consequence = self._as_failure(ending)
            if consequence is not None:
                culprit = consequence.culprit

        assert isinstance(host.failed, ApplyError)
        text = str(apply_failed(host, host.failed))
        return Failure(text, cause=host.failed.cause, culprit=culprit, stopped_peer=str(host.id))


def _with_command_for_stopped_peer(plan: Plan, cluster: Cluster) -> Plan:
    """Returns ``plan`` with a command ``last``, which the printed cell executes to raise the error of a machine.

    If apps are the only clients, that has to be one of the commands that they have given to ``cluster``.
    """
    if not plan.only_apps:
        return plan
    commands = submitted(cluster)
    if not commands:
        return plan
    return replace(plan, last=commands[0])


class NodeRun:
    """A run of a user's protocol. It is used as ``RaftRun`` is."""

    def __init__(self, plan: NodePlan, until: float | None) -> None:
        self.plan = plan
        self.cluster = Cluster(
            plan.peers,
            node=plan.node,
            seed=plan.seed,
            latency=plan.latency,
            strict=True,
            invariants=copied_invariants(plan.invariants),
            app_time=plan.app_time or "virtual",
        )
        watch_for_flood(self.cluster)
        self._early_end = _EarlyEnd(self.cluster, until)
        self.apps = Apps(self.cluster, plan.setup)

    async def play(self) -> Failure | None:
        """Plays the plan, and returns its failure. An exception of an invariant or of ``settled`` is raised."""
        try:
            await self._do_plan()
            await self.apps.finish()
            failure = await self._check_end()
        except (SafetyViolated, AppFailed, CheckFailed) as error:
            failure = _failure_from(error, Stage.MAIN)
        except NodeFailed as error:
            failure = Failure(str(error), cause=error.__cause__)
        except Undecided as error:
            failure = Failure(str(error), cause=error.__cause__, undecided=True)
        except TimeoutError:
            name = written(self.plan.settled, "settled")
            text = f"{name} did not become true within {NODE_SECONDS_AFTER_FAULTS} virtual seconds after the last fault"
            failure = Failure(text, Stage.SETTLING)
        except _EndedEarly:
            failure = None

        if self._early_end.timed_out:  # An app may have received ``_EndedEarly``, and failed with it.
            failure = None
        return _conclude(self.cluster, failure)

    async def _do_plan(self) -> None:
        """Does the actions of the plan, and then the repairs that end its faults."""
        already_done = 0
        if self.plan.director is not None:
            already_done = await self._follow_director(self.plan.director)
        await _do_actions(self.cluster, with_repairs(self.plan)[already_done:])

    async def _follow_director(self, director: Director) -> int:
        """Does the actions of a deep storm as its director chooses them, until a violation. Returns their number.

        Afterwards ``plan`` has these actions and no director, even if a failure was raised.
        """
        chosen: list[StormAction] = []
        try:
            async with aclosing(director.actions(self.cluster)) as actions:
                async for action in actions:
                    chosen.append(action)
                    await _do_actions(self.cluster, [action])
                    if self.cluster.violations:
                        break
        finally:
            self.plan = directed_plan(self.plan, chosen, self.cluster.clock.now)
        return len(chosen)

    async def _check_end(self) -> Failure | None:
        """Waits for the nodes to settle, and a little longer. Raises ``TimeoutError`` if they do not settle."""
        cluster = self.cluster
        if not cluster.violations and self.plan.settled is not None:
            await cluster.when().holds(self.plan.settled, timeout=NODE_SECONDS_AFTER_FAULTS)
        if not cluster.violations:
            await cluster.clock.advance(SECONDS_AFTER_SETTLING)

        text = first_violation(cluster)
        if text:
            return Failure(text)

        # An error that has reached no ``await`` of this run still counts.
        pending = run_of(cluster).pump.errors.pending
        if pending is not None:
            raise pending
        return None


# -- steps and questions of both kinds of runs


async def _do_actions(cluster: Cluster, actions: Iterable[StormAction]) -> dict[int, Wait[Any]]:
    """Does each action at its time, until a violation or an error of a state machine.

    Returns the futures of the queries, by their indexes in ``actions``.
    """
    queries = {}
    for place, action in enumerate(actions):
        if action.time > cluster.clock.now:
            await cluster.clock.advance(action.time - cluster.clock.now)
        if _failed_host(cluster) is not None:
            break

        # A change of the voters was drawn in advance, and may be impossible by now.
        with suppress(ChangeFailed):
            returned = do_action(cluster, action)
            if action.verb == "query":
                queries[place] = returned

        # ``cluster.violations`` would first compare the state machines, which is slow if they are large.
        if run_of(cluster).violations:
            break
    return queries


def _conclude(cluster: Cluster, failure: Failure | None) -> Failure | None:
    """Drops the errors that ``cluster`` would still raise, and returns ``failure`` if it counts."""
    run_of(cluster).pump.errors.forget()
    # A ``Storm`` without a text is true, so a failure needs one.
    if failure is None or not failure.text:
        return None
    return failure


def _failure_from(error: SafetyViolated | AppFailed | CheckFailed, stage: Stage) -> Failure:
    """Returns the failure for a violation, or for the error of an app or of the final check of ``setup``."""
    if isinstance(error, SafetyViolated):
        return Failure(str(error.violation), stage)

    if isinstance(error, CheckFailed):
        culprit = error.culprit
    else:
        culprit = failure_of("app", first_error(error.__cause__ or error))
    return Failure(str(error), stage, cause=error.__cause__, culprit=culprit)


def _failed_query(queries: dict[int, Wait[Any]]) -> Failure | None:
    """Returns the failure of the first query in which the machine raised an error. A missing answer is no failure."""
    for place, query in queries.items():
        if not query.done():
            continue
        error = query.exception()
        if isinstance(error, QueryError) and error.__cause__ is not None:
            culprit = UserCodeFailure("query", raised=type(error.__cause__).__name__, place=place)
            return Failure(str(error), cause=error.__cause__, culprit=culprit)
    return None


def _failed_host(cluster: Cluster) -> RaftHost | None:
    """Returns the host of a peer whose state machine has raised an error, or None."""
    for process in run_of(cluster).world.processes.values():
        for host in process.hosts.values():
            if isinstance(host, RaftHost) and isinstance(host.failed, ApplyError):
                return host
    return None


def submitted(cluster: Cluster) -> list[Any]:
    """Returns the commands that clients have submitted to ``cluster``, in order."""
    all_commands = []
    for row in cluster.recorder.rows:
        match row:
            case (_, "command", _, _, "submitted", (_, commands)):
                all_commands += [opened(command) for command in commands]
    return all_commands


# -- the runs of shrinking


class _EndedEarly(Exception):
    """Raised by ``_EarlyEnd`` in the coroutine that plays the plan."""


class _EarlyEnd:
    """Keeps a *try* short: one of the many runs in which shrinking looks for a smaller plan that still fails.

    A try ends at the first error of a state machine, or at the virtual time ``until``. What the user's code logs goes
    into its recording, for the report. With ``until=None`` the run is no try, and this object does nothing.
    """

    def __init__(self, cluster: Cluster, until: float | None) -> None:
        self._cluster = cluster
        self._run = run_of(cluster)
        self.is_active = until is not None
        self.timed_out = False  # The try has reached ``until``, and so counts as passed.
        if until is None:
            return

        other_logs.set(self._record_log)
        self._run.world.watchers[self] = None  # The dict is an ordered set. The world now calls ``poll`` and ``end``.
        if until < math.inf:
            self._run.world.alarm(until, self._time_out)

    def poll(self) -> None:
        """Ends the run if a state machine has raised an error in the last event."""
        if _failed_host(self._cluster) is not None:
            del self._run.world.watchers[self]
            self._end_run()

    def end(self, error: BaseException) -> None:
        """Does nothing: when the simulation ends, this watcher has no future to fail."""

    def _time_out(self) -> None:
        self.timed_out = True
        self._end_run()

    def _end_run(self) -> None:
        self._run.pump.errors.raise_in_waiters(_EndedEarly(), fails_run=True)

    def _record_log(self, line: str) -> None:
        self._cluster.recorder.rows.append((self._run.world.now, "print", "your code", line))
