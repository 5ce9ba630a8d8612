"""``Cluster.reload``: repeats a run with the latest definition of its machine or nodes, and continues in place.

The steps of a reload depend on each other, so they have this order:

1. Read the recorded calls. A pickled command can be opened only while the files are as they were.
2. Import a notebook's edited files again.
3. Find the latest code, which those imports have defined (``latest_code.py``).
4. Convert the recorded commands to the classes that this code uses (``converted_calls.py``).
5. Build a temporary cluster. This comes after the refusals of steps 3 and 4, because it runs the user's constructors,
   and has to be closed after an error.
6. Repeat the run in that cluster (``_Repetition.repeat``).
7. End the earlier run, and connect the user's cluster to the new one (``_Repetition.hand_over``).

Until step 7, the user's cluster has not been touched. If an earlier step fails, is refused or is interrupted, the
imports are undone. An interrupt during step 7 is deferred until that step has finished.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.code_changes.reloadable import has_storage, why_no_reload
from groupkit.cluster.code_changes.reruns import ignore_use
from groupkit.cluster.errors import SafetyViolated
from groupkit.cluster.network import protocol_of, run_of
from groupkit.cluster.protocols.raft_cluster import RaftCluster
from groupkit.cluster.reloading.aliases import remember_aliases
from groupkit.cluster.reloading.converted_calls import ConvertedCalls
from groupkit.cluster.reloading.failed_reload import describe_failure
from groupkit.cluster.reloading.fatal_request import FatalRequest, fatal_request
from groupkit.cluster.reloading.followed_requests import RepeatedRequests
from groupkit.cluster.reloading.latest_code import LatestCode, find_latest_code
from groupkit.cluster.reloading.reload_files import NO_EDITS, describe_imports
from groupkit.cluster.reloading.reload_refusals import UnusedCommands, check_peers
from groupkit.cluster.reloading.run_switch import switch_run
from groupkit.cluster.reloading.undone_functions import restore_functions
from groupkit.cluster.reloading.unrepeated_state import continue_fork, copy_wall_time_rows, pass_timeout_marks
from groupkit.cluster.replays.call_lists import first_calls_of, is_query
from groupkit.cluster.replays.meant_messages import note_messages
from groupkit.cluster.replays.outcomes import OutcomeCheck
from groupkit.cluster.replays.playback import Playback
from groupkit.cluster.replays.replay import (
    closed_after_error,
    continue_recording,
    forget_known_errors,
    rebuild_cluster,
    rebuild_same_group,
)
from groupkit.cluster.run import Position, Run
from groupkit.cluster.stopped_peers import stops_in
from groupkit.edits.reimport.steps import NOTHING_IMPORTED, Reimport, import_again
from groupkit.internal import progress
from groupkit.internal.annotations import without_type_arguments
from groupkit.internal.garbage import less_garbage_collection
from groupkit.internal.interruptible import interruptible
from groupkit.internal.printing import silence
from groupkit.plain.class_versions import classes_in
from groupkit.plain.objects import attributes
from groupkit.plain.redefined_classes import unpacked
from groupkit.plain.user_code import module_of
from groupkit.raft.host import RaftHost
from groupkit.runtime.event_loop.defaults import in_script, is_interactive, rerun_networks
from groupkit.runtime.notebook.cells import outside_cells
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.runtime.stop_button import indivisibly
from groupkit.sim.calls import Call, StartClient
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.content.comparison import note_other_code
from groupkit.timeline.schema import client_name

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.timeline.timeline import Timeline

UNCHANGED: Final = "reload() could not repeat the run with this code, so the cluster is unchanged."


def reload(cluster: Cluster, machine: Any = None, node: Any = None, *, brief: bool = False) -> list[str]:
    """Implements ``Cluster.reload``, and returns the sentences that the user should read.

    With ``brief``, the notes of an error say only where the new code has failed, and not what may have led to that.
    """
    machine, node = without_type_arguments(machine), without_type_arguments(node)
    old = run_of(cluster)
    old.pump.begin_api_call("reload()", allow_halted=True)
    _check_is_possible(old)

    follows_files = is_interactive() and machine is None and node is None
    try:
        with interruptible(), progress.shown("reload"), ExitStack() as undo:
            first_calls = _first_calls(cluster)
            reimport = _import_edits(old, first_calls, undo) if follows_files else NOTHING_IMPORTED
            timeline, recording, fatal = cluster.timeline, cluster.recorder, fatal_request(old)
            code = find_latest_code(old, recording, machine, node)
            calls = ConvertedCalls(old, recording, first_calls, code, fatal)
            calls.check()
            outcome = OutcomeCheck(recording, code.factory, calls.comparable_text())
            repeated = _build_cluster(cluster, timeline, code)
            repetition = _Repetition(cluster, repeated, timeline=timeline, code=code, calls=calls, outcome=outcome)
            about_run = repetition.repeat(brief=brief)
            about_files = _describe_files(reimport, code, old, run_of(repeated)) if follows_files else []
            undo.pop_all()
    except Exception as error:
        error.add_note(UNCHANGED)
        ignore_use(old)
        raise

    unseen_error = old.pump.errors.pending
    sentences = [*about_files, *about_run, *indivisibly(old.pump, repetition.hand_over)]
    new = run_of(cluster)
    if in_script() and isinstance(unseen_error, AssertionError):  # A reload must not let a failed test pass.
        new.pump.errors.raise_in_waiters(unseen_error)
    return sentences


def _check_is_possible(run: Run) -> None:
    if run.pump.in_turn:
        raise RuntimeError("reload() cannot be scheduled with at(): call it from a cell or a task")
    if why := why_no_reload(run):
        steps = "close it, " if has_storage(run) else ""
        steps += "" if run.files is None else "call groupkit.reload_files(), "
        steps += "and make" if steps else "make"
        raise ValueError(f"this cluster cannot be reloaded, because {why}: {steps} a new cluster instead")


def _first_calls(cluster: Cluster) -> list[Call]:
    """Returns the calls as they were first made. Pickled commands are opened while their files are as they were."""
    calls, run = first_calls_of(cluster.recorder), run_of(cluster)
    if run.files is None or run.files.has_earlier_import or run.pump.is_halted:
        return calls
    return [call._replace(arguments=unpacked(call.arguments)) for call in calls]


def _import_edits(run: Run, calls: list[Call], undo: ExitStack) -> Reimport:
    command_classes = classes_in([call.arguments for call in calls])
    modules = [*(() if run.files is None else run.files.roots), *map(module_of, command_classes)]
    return import_again(modules, jupyter_shell(), undo)


def _describe_files(reimport: Reimport, code: LatestCode, old: Run, new: Run) -> list[str]:
    """Says which files the reload has imported again."""
    sentences = describe_imports(reimport)
    if sentences or old.files is None or not code.is_same(old, new):
        return sentences
    return [NO_EDITS]


def _build_cluster(cluster: Cluster, timeline: Timeline, code: LatestCode) -> Cluster:
    """Returns a cluster at time 0 that has the settings of ``cluster`` and runs ``code``."""
    settings: dict[str, Any] = {"invariants": code.invariants, "pace": cluster.clock.pace}
    with _unregistered():
        if code.passed is not None:
            return rebuild_cluster(timeline, machine=code.machine, node=code.node, **settings)
        # A subclass that only adds ``shows`` may be running under the recorded name, which is part of the digest.
        if isinstance(protocol_of(cluster), RaftCluster):
            return rebuild_same_group(timeline, machine=code.factory, node=None, **settings)
        return rebuild_same_group(timeline, machine=None, node=code.factory, **settings)


@contextmanager
def _unregistered() -> Iterator[None]:
    """Hides a temporary cluster from ``rerun``, and from the running cell, which would close it when it is rerun."""
    token = rerun_networks.set(None)
    try:
        with outside_cells():
            yield
    finally:
        rerun_networks.reset(token)


class _Repetition:
    """Repeats the run of the user's ``cluster`` in the temporary cluster ``repeated``.

    Call ``repeat`` once. If it raises an error, it has closed ``repeated``. Otherwise, call ``hand_over`` once.
    """

    def __init__(
        self,
        cluster: Cluster,
        repeated: Cluster,
        *,
        timeline: Timeline,
        code: LatestCode,
        calls: ConvertedCalls,
        outcome: OutcomeCheck,
    ) -> None:
        # The earlier run. Only ``hand_over`` changes it, and ``cluster`` refers to the new run afterwards.
        self._cluster, self._old = cluster, run_of(cluster)
        self._timeline, self._recording = timeline, cluster.recorder
        # The new run. Only the playback and ``_go_back`` make calls on it.
        self._repeated, self._new = repeated, run_of(repeated)
        self._code = code
        self._calls = calls
        self._outcome = outcome  # Compares the results of the two runs.
        # The request that has made ``apply`` raise. The new run ends just before it, or at the present if it is None.
        self._fatal = calls.fatal
        self._playback = Playback(repeated, self._recording, calls.to_repeat(), other_code=True)
        self._requests = self._playback.requests = RepeatedRequests(self._recording)
        # How many of the recorded calls the new run has repeated. Only ``_go_back`` lowers it.
        self._calls_kept = len(calls.all)

    def repeat(self, *, brief: bool) -> list[str]:
        """Runs the new cluster up to the point where it takes over, and returns sentences about the result."""
        with closed_after_error(self._repeated), self._explaining_errors(brief), less_garbage_collection(), silence():
            protocol = protocol_of(self._repeated)
            if isinstance(protocol, RaftCluster) and protocol.reuses_machines:
                raise ValueError("machine returns machines that are in use: it must create a new one in each call")
            self._keep_outdated_classes()
            check_peers(self._old, self._new)
            commands = [call.arguments for call in self._calls.to_repeat() if not is_query(call)]
            unused_commands = UnusedCommands(self._old, self._new, classes_in(commands))
            unused_commands.check()
            try:
                self._play()
            except Exception:
                self._raise_errors_of_code()  # They may be the reason why a recorded call has failed.
                raise
            self._raise_errors_of_code()
            copy_wall_time_rows(self._recording, self._repeated.recorder)

            changed_past = self._describe_past()
            unused_commands.check(has_past_changed=bool(changed_past))
            sentences = [*self._calls.notes, *changed_past, *self._describe_violations()]
            if self._fatal is None:
                self._queue_calls_of_fork()
            else:
                sentences = [*self._go_back(self._fatal), *sentences]
            # The playback describes the calls that have become impossible in the origin.
            sentences += self._repeated.recorder.meta.pop("origin", ())

            forget_known_errors(self._repeated)
            continue_recording(self._timeline, self._repeated, self._new.world.now)
        return sentences

    @contextmanager
    def _explaining_errors(self, brief: bool) -> Iterator[None]:
        """Says where an error has occurred, and what went wrong in converting the commands, which is a likely cause."""
        try:
            yield
        except Exception as error:
            if not isinstance(error, SafetyViolated):  # It describes itself, and does not end the repetition.
                for sentence in describe_failure(self._new, self._recording, None if brief else self._outcome):
                    error.add_note(sentence)
            for note in () if brief else self._calls.notes:
                error.add_note(note)
            raise

    def hand_over(self) -> list[str]:
        """Makes the new run that of the user's cluster, and returns sentences about what this has ended."""
        self._calls.keep_renames(self._repeated.recorder)
        remember_aliases(self._old, self._new)
        self._playback.move_to(self._cluster)
        self._requests.notify(self._repeated)
        if self._fatal is None:
            continue_fork(self._old, self._new, self._playback)
        if not self._code.is_equal(self._old, self._new):
            note_other_code(self._repeated.recorder)
        sentences = switch_run(self._cluster, self._repeated, self._playback.clients)
        kept_until = Position(self._new.world.now, self._calls_kept)
        return [*sentences, *restore_functions(self._cluster, self._old.called_functions, kept_until)]

    # -- the past

    def _play(self) -> None:
        fatal = self._fatal
        if fatal is None:
            self._play_to(self._timeline.end, self._recording.events())
            pass_timeout_marks(self._old, self._new)
        elif fatal.client is None:
            calls = self._calls.all
            self._play_to(fatal.time, calls[fatal.position_in(calls)].events)
        else:
            self._playback.play_to_request(fatal.time, fatal.client)

    def _play_to(self, time: float, events: int) -> None:
        # The new code may cause more events, so their recorded number can only decide where to stop within the moment.
        self._playback.play_all(time - 2 * TIME_TOLERANCE, events=None)
        self._playback.play_all(time, events)

    def _raise_errors_of_code(self) -> None:
        """Raises the exception of a state machine, a handler or a client's query in the new run, if there is one."""
        for stop in stops_in(self._new.world):
            raise stop.failure.cause from None
        if self._new.pump.errors.pending is not None:
            raise self._new.pump.errors.pending

    def _describe_past(self) -> list[str]:
        # After going back, the recording has further rows in the last moment.
        until = self._new.world.now - (0 if self._fatal is None else 2 * TIME_TOLERANCE)
        old_attributes, new_attributes = _attributes_of_machines(self._old), _attributes_of_machines(self._new)
        change = self._outcome.changed_past(self._repeated.recorder, until, old_attributes, new_attributes)
        return [change] if change else []

    def _describe_violations(self) -> list[str]:
        """Describes the first violation that the earlier run did not have. With ``strict``, raises it instead."""
        known = {(violation.property, violation.time) for violation in self._old.violations}
        for violation in self._repeated.violations:
            if (violation.property, violation.time) not in known:
                if self._old.strict:
                    raise SafetyViolated(violation)
                return [f"{violation.property} is now violated at {violation.time:.4g} s; see `violations`."]
        return []

    # -- the future

    def _queue_calls_of_fork(self) -> None:
        """Queues the recorded calls that a fork has yet to make."""
        if isinstance(earlier_playback := self._old.world.playback, Playback):
            self._playback.take_over(earlier_playback)
            upcoming = self._calls.convert_upcoming()
            self._playback.extend(upcoming)
            note_messages(self._recording, self._repeated.recorder, (), upcoming)

    def _go_back(self, fatal: FatalRequest) -> list[str]:
        """Makes the same clients run as before the reload, and describes what has been undone."""
        sentences = [
            f"The run went back from {self._old.world.now:.4g} s to {self._new.world.now:.4g} s, just before the "
            "failing command, and continues from there."
        ]
        self._calls_kept = len(self._repeated.recorder.inputs)
        self._playback.mark_changed()
        for call in self._calls.all:
            if isinstance(client := call.details, StartClient) and client.number not in self._playback.clients:
                self._playback.repeat(call)
        for number in sorted(self._new.clients.keys() - self._old.clients.keys()):
            self._playback.make("stop_client", number)

        if fatal.client in self._new.clients and self._code.is_same(self._old, self._new):
            self._playback.make("stop_client", fatal.client)
            sentences.append(
                f"The machine is unchanged, so {client_name(fatal.client)} was stopped before it could send that "
                "command again. To start it again, repeat its `client(...)` call."
            )
        return sentences

    def _keep_outdated_classes(self) -> None:
        """If the reload has found no new classes, those that were outdated still are."""
        if self._new.classes is not None and self._old.classes is not None and self._code.is_same(self._old, self._new):
            self._new.classes.inherit(self._old.classes)


def _attributes_of_machines(run: Run) -> set[str]:
    hosts = [host for process in run.world.processes.values() for host in process.hosts.values()]
    return {name for host in hosts if isinstance(host, RaftHost) for name in attributes(host.replica.machine)}
