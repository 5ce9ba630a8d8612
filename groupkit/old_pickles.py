"""Opens what earlier versions pickled: a pickle names modules and classes as they were called then."""

from __future__ import annotations

from importlib import import_module
from importlib.machinery import ModuleSpec
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import ModuleType

PACKAGES: Final = ("groupkit.group", "groupkit.record", "groupkit.trials")  # of version 0.1.0
MODULES: Final = frozenset(  # of earlier versions, with classes that pickles may name; some are still there
    {
        "groupkit.check.models", "groupkit.check.narrow", "groupkit.check.operation", "groupkit.check.result",
        "groupkit.cluster.commands", "groupkit.cluster.errors", "groupkit.cluster.joining", "groupkit.cluster.network",
        "groupkit.cluster.when", "groupkit.experiments.storm", "groupkit.machines", "groupkit.raft.bonds",
        "groupkit.raft.config", "groupkit.raft.ids", "groupkit.raft.machine", "groupkit.raft.messages",
        "groupkit.raft.replica", "groupkit.raft.rules", "groupkit.raft.storage", "groupkit.raft.types",
        "groupkit.sim.disks", "groupkit.sim.greetings", "groupkit.sim.mail", "groupkit.sim.node",
        "groupkit.sim.node_host", "groupkit.sim.recorder", "groupkit.sim.sqlite", "groupkit.textbook",
        "groupkit.timeline.state", "groupkit.timeline.timeline", "groupkit.timeline.violation", "groupkit.values",
    }
)  # fmt: skip
RENAMED: Final = {  # old path -> new path. A module that stays goes on exporting the classes that have left it.
    "groupkit.check.histories": "groupkit.check.formats",
    "groupkit.check.work": "groupkit.check.monitor",
    "groupkit.checks": "groupkit.arguments",
    "groupkit.cluster.between_cells": "groupkit.cluster.waits.between_cells",
    "groupkit.cluster.callbacks": "groupkit.cluster.widget_callbacks",
    "groupkit.cluster.changes": "groupkit.cluster.waits.changes",
    "groupkit.cluster.conditions": "groupkit.cluster.waits.futures",
    "groupkit.cluster.fork": "groupkit.cluster.replays.fork",
    "groupkit.cluster.group": "groupkit.cluster.groups.group",
    "groupkit.cluster.group_builder": "groupkit.cluster.groups.builder",
    "groupkit.cluster.history": "groupkit.cluster.client_history",
    "groupkit.cluster.member": "groupkit.cluster.groups.member",
    "groupkit.cluster.missed": "groupkit.cluster.waits.missed_changes",
    "groupkit.cluster.nodes": "groupkit.cluster.protocols.nodes",
    "groupkit.cluster.obstacles": "groupkit.cluster.waits.obstacles",
    "groupkit.cluster.omissions": "groupkit.cluster.replays.omissions",
    "groupkit.cluster.operations": "groupkit.cluster.client_history",
    "groupkit.cluster.playback": "groupkit.cluster.replays.playback",
    "groupkit.cluster.posted": "groupkit.cluster.posted_calls",
    "groupkit.cluster.queries": "groupkit.cluster.groups.queries",
    "groupkit.cluster.raft": "groupkit.cluster.protocols.raft",
    "groupkit.cluster.raft_cluster": "groupkit.cluster.protocols.raft_cluster",
    "groupkit.cluster.replay": "groupkit.cluster.replays.replay",
    "groupkit.cluster.source_writer": "groupkit.codegen.source_writer",
    "groupkit.cluster.summary": "groupkit.cluster.views",
    "groupkit.cluster.voters": "groupkit.cluster.groups.voters",
    "groupkit.cluster.when": "groupkit.cluster.waits.when",
    "groupkit.exercises.archives": "groupkit.exercises.classroom.archives",
    "groupkit.exercises.catalogue": "groupkit.exercises.grading.catalogue",
    "groupkit.exercises.class_grading": "groupkit.exercises.classroom.class_grading",
    "groupkit.exercises.directed": "groupkit.exercises.builtin.directed",
    "groupkit.exercises.file_formats": "groupkit.exercises.grading.file_formats",
    "groupkit.exercises.file_grading": "groupkit.exercises.grading.file_grading",
    "groupkit.exercises.find_solution": "groupkit.exercises.grading.find_solution",
    "groupkit.exercises.gradebooks": "groupkit.exercises.classroom.gradebooks",
    "groupkit.exercises.grading_process": "groupkit.exercises.grading.grading_process",
    "groupkit.exercises.handed_out": "groupkit.exercises.grading.handed_out",
    "groupkit.exercises.layouts": "groupkit.exercises.classroom.layouts",
    "groupkit.exercises.loading": "groupkit.exercises.grading.loading",
    "groupkit.exercises.paxos_exercise": "groupkit.exercises.builtin.paxos.exercise",
    "groupkit.exercises.paxos_runs": "groupkit.exercises.builtin.paxos.written_runs",
    "groupkit.exercises.paxos_steps": "groupkit.exercises.builtin.paxos.steps",
    "groupkit.exercises.paxos_turns": "groupkit.exercises.builtin.paxos.generated_runs",
    "groupkit.exercises.raft_exercises": "groupkit.exercises.builtin.raft.exercises",
    "groupkit.exercises.raft_properties": "groupkit.exercises.builtin.raft.properties",
    "groupkit.exercises.raft_runs": "groupkit.exercises.builtin.raft.written_runs",
    "groupkit.exercises.raft_steps": "groupkit.exercises.builtin.raft.steps",
    "groupkit.exercises.raft_turns": "groupkit.exercises.builtin.raft.generated_runs",
    "groupkit.exercises.results": "groupkit.exercises.grading.results",
    "groupkit.exercises.runs": "groupkit.exercises.trial",
    "groupkit.exercises.submissions": "groupkit.exercises.classroom.submissions",
    "groupkit.exercises.tables": "groupkit.exercises.classroom.tables",
    "groupkit.exercises.turns": "groupkit.exercises.builtin.turns",
    "groupkit.exercises.two_phase_commit_exercise": "groupkit.exercises.builtin.two_phase_commit.exercise",
    "groupkit.exercises.two_phase_commit_runs": "groupkit.exercises.builtin.two_phase_commit.generated_runs",
    "groupkit.experiments.explore.cell": "groupkit.experiments.explore.manual.cell",
    "groupkit.experiments.explore.copies": "groupkit.experiments.explore.models.copies",
    "groupkit.experiments.explore.draws": "groupkit.experiments.explore.randomness.draws",
    "groupkit.experiments.explore.effects": "groupkit.experiments.explore.manual.effects",
    "groupkit.experiments.explore.goal": "groupkit.experiments.explore.liveness.goal",
    "groupkit.experiments.explore.live": "groupkit.experiments.explore.live_run",
    "groupkit.experiments.explore.model": "groupkit.experiments.explore.models.model",
    "groupkit.experiments.explore.nodes": "groupkit.experiments.explore.models.nodes",
    "groupkit.experiments.explore.outcomes": "groupkit.experiments.explore.randomness.outcomes",
    "groupkit.experiments.explore.outside": "groupkit.experiments.explore.models.global_state",
    "groupkit.experiments.explore.position": "groupkit.experiments.explore.manual.position",
    "groupkit.experiments.explore.raft": "groupkit.experiments.explore.models.raft",
    "groupkit.experiments.explore.raft_effects": "groupkit.experiments.explore.manual.raft_effects",
    "groupkit.experiments.explore.samples": "groupkit.experiments.explore.randomness.samples",
    "groupkit.experiments.explore.settle": "groupkit.experiments.explore.liveness.settle",
    "groupkit.experiments.explore.stepping": "groupkit.experiments.explore.manual.stepping",
    "groupkit.experiments.explore.timed": "groupkit.experiments.explore.liveness.timed",
    "groupkit.experiments.find_source": "groupkit.codegen.find_source",
    "groupkit.experiments.import_paths": "groupkit.codegen.import_paths",
    "groupkit.experiments.old_storms": "groupkit.experiments.storm.old_versions",
    "groupkit.experiments.preamble": "groupkit.codegen.preamble",
    "groupkit.experiments.rerun": "groupkit.experiments.sweep.rerun",
    "groupkit.experiments.storm_checks": "groupkit.experiments.storm.recovery",
    "groupkit.experiments.storm_command": "groupkit.experiments.storm.command",
    "groupkit.experiments.storm_faults": "groupkit.experiments.storm.faults",
    "groupkit.experiments.storm_plan": "groupkit.experiments.storm.plan",
    "groupkit.experiments.storm_script": "groupkit.experiments.storm.script",
    "groupkit.experiments.sweep_runs": "groupkit.experiments.sweep.runs",
    "groupkit.experiments.workers": "groupkit.experiments.sweep.executors",
    "groupkit.runtime.app_callbacks": "groupkit.runtime.apps.callbacks",
    "groupkit.runtime.browser": "groupkit.runtime.event_loop.pyodide",
    "groupkit.runtime.cells": "groupkit.runtime.notebook.cells",
    "groupkit.runtime.hints": "groupkit.runtime.diagnostics.stuck_waits",
    "groupkit.runtime.internals": "groupkit.runtime.asyncio_internals",
    "groupkit.runtime.interrupts": "groupkit.runtime.notebook.interrupts",
    "groupkit.runtime.kernels": "groupkit.runtime.notebook.kernels",
    "groupkit.runtime.loop": "groupkit.runtime.event_loop.runner",
    "groupkit.runtime.nesting": "groupkit.runtime.event_loop.nesting",
    "groupkit.runtime.oversights": "groupkit.runtime.diagnostics.overlooked_by_tests",
    "groupkit.runtime.tasks": "groupkit.runtime.apps.tasks",
    "groupkit.runtime.testing": "groupkit.runtime.diagnostics.seed_run",
    "groupkit.runtime.time_and_random": "groupkit.runtime.apps.time_and_random",
    "groupkit.runtime.timers": "groupkit.runtime.apps.timers",
    "groupkit.runtime.unnoticed": "groupkit.runtime.diagnostics.pending_errors",
    "groupkit.runtime.unread": "groupkit.runtime.apps.task_errors",
    "groupkit.timeline.ballots": "groupkit.timeline.analysis.ballots",
    "groupkit.timeline.colours": "groupkit.timeline.pictures.colours",
    "groupkit.timeline.data": "groupkit.timeline.pictures.json_data",
    "groupkit.timeline.faults": "groupkit.timeline.analysis.faults",
    "groupkit.timeline.feed": "groupkit.timeline.pictures.feed",
    "groupkit.timeline.history": "groupkit.timeline.analysis.periods",
    "groupkit.timeline.html": "groupkit.timeline.pictures.html_page",
    "groupkit.timeline.links": "groupkit.timeline.analysis.links",
    "groupkit.timeline.majority": "groupkit.timeline.analysis.majority",
    "groupkit.timeline.periods": "groupkit.timeline.analysis.periods",
    "groupkit.timeline.present": "groupkit.timeline.analysis.present",
    "groupkit.timeline.reading": "groupkit.timeline.analysis.incremental",
    "groupkit.timeline.recent": "groupkit.timeline.analysis.excerpts",
    "groupkit.timeline.spans": "groupkit.timeline.analysis.spans",
    "groupkit.timeline.state": "groupkit.timeline.analysis.state",
    "groupkit.timeline.still": "groupkit.timeline.pictures.still",
    "groupkit.timeline.timers": "groupkit.timeline.analysis.timers",
    "groupkit.timeline.wide": "groupkit.timeline.wide_frame",
    "groupkit_widgets.actions": "groupkit_widgets.dashboard.actions",
    "groupkit_widgets.answers": "groupkit_widgets.dashboard.answers",
    "groupkit_widgets.binding": "groupkit_widgets.bindings.bind",
    "groupkit_widgets.follower": "groupkit_widgets.bindings.updater",
    "groupkit_widgets.following": "groupkit_widgets.dashboard.saved_moment",
    "groupkit_widgets.forks": "groupkit_widgets.dashboard.forks",
    "groupkit_widgets.holds": "groupkit_widgets.dashboard.menu_pauses",
    "groupkit_widgets.live": "groupkit_widgets.dashboard.widgets",
    "groupkit_widgets.live_plot": "groupkit_widgets.bindings.live_plot",
    "groupkit_widgets.outputs": "groupkit_widgets.bindings.cleared_outputs",
    "groupkit_widgets.past": "groupkit_widgets.dashboard.past",
    "groupkit_widgets.stepper_diagram": "groupkit_widgets.stepper.diagram",
    "groupkit_widgets.stepper_signs": "groupkit_widgets.stepper.signs",
    "groupkit_widgets.stepper_still": "groupkit_widgets.stepper.still",
    "groupkit_widgets.stepper_view": "groupkit_widgets.stepper.view",
    "groupkit_widgets.still": "groupkit_widgets.dashboard.still",
    "groupkit_widgets.updates": "groupkit_widgets.dashboard.updates",
}
HOMES: Final = (  # where the classes and functions of ``PACKAGES`` and ``MODULES`` are now
    "groupkit", "groupkit.plain", "groupkit.check.models", "groupkit.check.result", "groupkit.raft.bonds",
    "groupkit.raft.machine", "groupkit.raft.messages", "groupkit.sim.links", "groupkit.sim.recorder",
    "groupkit.nodes.host", "groupkit.timeline.analysis.state", "groupkit.timeline.timeline",
    "groupkit.experiments.storm.plan", "groupkit.schedules", "groupkit.papers", "groupkit.arguments",
)  # fmt: skip


class MovedModules:
    """Finds modules of earlier versions that are gone. Each has the classes of today by their old names."""

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        """Called by the import system where no module of this name was found."""
        if name in MODULES or name in RENAMED or ".".join(name.split(".")[:2]) in PACKAGES:
            return ModuleSpec(name, MovedModules, is_package=name in PACKAGES)  # type: ignore[arg-type]
        return None

    @staticmethod
    def create_module(spec: ModuleSpec) -> None:
        """An ordinary module."""

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        """Its classes are found when they are asked for."""

        def find(name: str) -> Any:
            if name.startswith("__"):
                raise AttributeError(name)
            return moved(module.__name__, name)

        module.__getattr__ = find  # type: ignore[method-assign]


def moved(module: str, name: str) -> Any:
    """The class that an earlier version had under this name. Where its attributes have changed, it translates them."""
    if module in RENAMED:
        return getattr(import_module(RENAMED[module]), name)
    if module == "groupkit.record.recorder" and name == "Recorder":
        from groupkit.timeline.old_versions import OldRecorder

        return OldRecorder
    if module == "groupkit.trials.weather" and name == "Plan":
        from groupkit.experiments.storm.plan import OldPlan

        return OldPlan
    for home in HOMES:
        found = getattr(import_module(home), name, None)
        if found is not None:
            return found
    raise AttributeError(f"{module} had {name!r}, which groupkit has no longer")
