"""``Cluster.reload``: repeats a run with the latest definition of its machine or nodes, and continues in place.

A reload has two steps. First, a ``_Repetition`` builds the new run in a cluster of its own. This can fail or be
interrupted, but it does not touch the user's cluster. Only then does ``run_switch.py`` end the earlier run, and connect
the user's cluster to the new one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.errors import SafetyViolated
from groupkit.cluster.network import protocol_of, run_of
from groupkit.cluster.notebook.reruns import classes_of_peers, outdated_class, stop_watching
from groupkit.cluster.notebook.stranded_writes import stops_in
from groupkit.cluster.notebook.way_back import earlier_code_note
from groupkit.cluster.protocols.raft_cluster import RaftCluster
from groupkit.cluster.replays.fatal_request import FatalRequest, fatal_request
from groupkit.cluster.replays.outcomes import OutcomeCheck
from groupkit.cluster.replays.playback import Call, Playback, calls_of, note_messages, upcoming_calls_of
from groupkit.cluster.replays.reloadable import latest_definition, why_no_reload
from groupkit.cluster.replays.replay import (
    closed_after_error,
    continue_recording,
    forget_known_errors,
    rebuild_cluster,
    rebuild_same_group,
)
from groupkit.cluster.run_switch import switch_run
from groupkit.internal import printing, progress
from groupkit.internal.garbage import less_garbage_collection
from groupkit.internal.interruptible import interruptible
from groupkit.plain.redefined_classes import Renewer
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.notebook.cells import outside_cells
from groupkit.runtime.stop_button import indivisibly
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.schema import client_name

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster

UNCHANGED: Final = "reload() could not repeat the run with this code, so the cluster is unchanged."


def reload(cluster: Cluster, machine: Any = None, node: Any = None) -> list[str]:
    """Implements ``Cluster.reload``, and returns the sentences that the user should read."""
    old = run_of(cluster)
    old.pump.begin_api_call("reload()")
    if old.pump.in_turn:
        raise RuntimeError("reload() cannot be scheduled with at(): call it from a cell or a task")
    if why := why_no_reload(old):
        raise ValueError(f"this cluster cannot be reloaded, because {why}: make a new cluster instead")

    try:
        with interruptible(), progress.shown("reload"):
            repetition = _Repetition(cluster, machine, node)
            sentences = repetition.repeat()
    except Exception as error:
        error.add_note(UNCHANGED)
        raise

    unseen_error = old.pump.errors.pending
    sentences += indivisibly(old.pump, repetition.hand_over)
    new = run_of(cluster)
    if in_script() and isinstance(unseen_error, AssertionError):  # A reload must not let a failed test pass.
        new.pump.errors.raise_in_waiters(unseen_error)
    if outdated_class(new):
        stop_watching(new)
        sentences.append(earlier_code_note(new))
    return sentences


class _Repetition:
    """Repeats the run of ``cluster`` in a new cluster. ``machine`` and ``node`` are the arguments of ``reload``."""

    def __init__(self, cluster: Cluster, machine: Any, node: Any) -> None:
        self._cluster, self._old = cluster, run_of(cluster)
        self._timeline, self._recording = cluster.timeline, cluster.recorder
        self._fatal = fatal_request(self._old)

        # A subclass that only adds ``shows`` may be running under the recorded name, which is part of the digest.
        rebuild, self._passed_code = rebuild_cluster, machine if node is None else node
        if self._passed_code is None:
            rebuild, latest = rebuild_same_group, latest_definition(self._recording.machine)
            machine, node = (latest, None) if isinstance(protocol_of(cluster), RaftCluster) else (None, latest)
        self._code = machine or node

        self._renewer = Renewer(self._code, self._recording.machine)
        self._calls = self._renewed(calls_of(self._recording))
        with outside_cells():  # Otherwise, rerunning the cell that reloads would close the cluster.
            self._repeated = rebuild(self._timeline, machine, node, None, cluster.clock.pace)
        self._new = run_of(self._repeated)
        self._playback = Playback(self._repeated, self._recording, self._calls_to_repeat(), other_code=True)
        self._calls_kept = len(self._calls)

    def repeat(self) -> list[str]:
        """Runs the new cluster up to the point where it takes over, and returns sentences about the result."""
        with closed_after_error(self._repeated), less_garbage_collection(), printing.silence():
            protocol = protocol_of(self._repeated)
            if isinstance(protocol, RaftCluster) and protocol.reuses_machines:
                raise ValueError("machine returns machines that are in use: it must create a new one in each call")
            try:
                self._play()
            except Exception:
                self._raise_errors_of_code()  # They may be the reason why a recorded call has failed.
                raise
            self._raise_errors_of_code()

            sentences = [*self._describe_past(), *self._describe_violations()]
            if self._fatal is None:
                self._queue_calls_of_fork()
            else:
                sentences = [*self._go_back(self._fatal), *sentences]
            # The playback describes the calls that have become impossible in the origin.
            sentences += self._repeated.recorder.meta.pop("origin", ())

            forget_known_errors(self._repeated)
            continue_recording(self._timeline, self._repeated, self._new.world.now)
            self._keep_outdated_classes()
        return sentences

    def hand_over(self) -> list[str]:
        """Makes the new run that of the user's cluster, and returns sentences about what this has ended."""
        self._playback.move_to(self._cluster)
        return switch_run(self._cluster, self._repeated, self._playback.clients, self._calls_kept)

    # -- the past

    def _renewed(self, calls: list[Call]) -> list[Call]:
        return [call._replace(arguments=self._renewer.renewed(call.arguments)) for call in calls]

    def _calls_to_repeat(self) -> list[Call]:
        if self._fatal is None or self._fatal.client is not None:  # ``play_to_request`` drops the later calls itself.
            return self._calls
        return self._calls[: self._fatal.position_in(self._calls)]

    def _play(self) -> None:
        fatal = self._fatal
        if fatal is None:
            self._play_to(self._timeline.end, self._recording.events())
        elif fatal.client is None:
            self._play_to(fatal.time, self._calls[fatal.position_in(self._calls)].events)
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
        sentences = [f"{note} The values may therefore be wrong." for note in self._renewer.notes]
        # After going back, the recording has further rows in the last moment.
        until = self._new.world.now - (0 if self._fatal is None else 2 * TIME_TOLERANCE)
        outcome = OutcomeCheck(self._recording, self._code, self._renewer.text_of)
        if change := outcome.changed_past(self._repeated.recorder, until):
            sentences.append(change)
        return sentences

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
            self._playback.changed |= earlier_playback.changed
            upcoming = self._renewed(upcoming_calls_of(self._recording))
            self._playback.extend(upcoming)
            note_messages(self._recording, self._repeated.recorder, (), upcoming)

    def _go_back(self, fatal: FatalRequest) -> list[str]:
        """Makes the same clients run as before the reload, and describes what has been undone."""
        sentences = [
            f"The run went back from {self._old.world.now:.4g} s to {self._new.world.now:.4g} s, just before the "
            "failing command, and continues from there."
        ]
        self._calls_kept = len(self._repeated.recorder.inputs)
        self._playback.changed = True
        for call in self._calls:
            if call.verb == "client" and call.arguments[0] not in self._playback.clients:
                self._playback.make(call.verb, *call.arguments)
        for number in sorted(self._new.clients.keys() - self._old.clients.keys()):
            self._playback.make("stop_client", number)

        if fatal.client in self._new.clients and self._has_same_code():
            self._playback.make("stop_client", fatal.client)
            sentences.append(
                f"The machine is unchanged, so {client_name(fatal.client)} was stopped before it could send that "
                "command again. To start it again, repeat its `client(...)` call."
            )
        return sentences

    def _has_same_code(self) -> bool:
        has_same_classes = classes_of_peers(self._new) == classes_of_peers(self._old)
        return has_same_classes and self._passed_code in (None, self._recording.machine)

    def _keep_outdated_classes(self) -> None:
        """If the reload has found no new classes, those that were outdated still are."""
        if self._new.classes is not None and self._old.classes is not None and self._has_same_code():
            self._new.classes.inherit(self._old.classes, self._recording.inputs)
