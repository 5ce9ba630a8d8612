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
    "groupkit.checks": "groupkit.arguments",
    "groupkit.cluster.history": "groupkit.cluster.operations",
    "groupkit.experiments.old_storms": "groupkit.experiments.storm.old_versions",
    "groupkit.experiments.rerun": "groupkit.experiments.sweep.rerun",
    "groupkit.experiments.storm_checks": "groupkit.experiments.storm.recovery",
    "groupkit.experiments.storm_command": "groupkit.experiments.storm.command",
    "groupkit.experiments.storm_faults": "groupkit.experiments.storm.faults",
    "groupkit.experiments.storm_plan": "groupkit.experiments.storm.plan",
    "groupkit.experiments.storm_script": "groupkit.experiments.storm.script",
    "groupkit.experiments.sweep_runs": "groupkit.experiments.sweep.runs",
    "groupkit.experiments.workers": "groupkit.experiments.sweep.executors",
    "groupkit.timeline.history": "groupkit.timeline.periods",
}
HOMES: Final = (  # where the classes and functions of ``PACKAGES`` and ``MODULES`` are now
    "groupkit", "groupkit.plain", "groupkit.check.models", "groupkit.check.result", "groupkit.raft.bonds",
    "groupkit.raft.machine", "groupkit.raft.messages", "groupkit.sim.links", "groupkit.sim.recorder",
    "groupkit.nodes.host", "groupkit.timeline.state", "groupkit.timeline.timeline", "groupkit.experiments.storm.plan",
    "groupkit.schedules", "groupkit.papers", "groupkit.arguments",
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
