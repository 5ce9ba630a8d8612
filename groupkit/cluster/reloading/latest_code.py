"""``LatestCode``: the machine or nodes, and the invariants, with which a reload repeats a run."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.code_changes.cell_invariants import latest_from_cells
from groupkit.cluster.code_changes.outdated import classes_of_peers, code_change
from groupkit.cluster.code_changes.reloadable import latest_definition
from groupkit.cluster.reloading.reload_refusals import check_arguments
from groupkit.cluster.reloading.same_definitions import same_definition
from groupkit.edits.user_files import latest_age
from groupkit.plain.class_versions import newer_version
from groupkit.runtime.event_loop.defaults import is_interactive

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.sim.recorder import Recorder


class LatestCode(NamedTuple):
    """The code of a reload. A *factory* is a ``machine`` or ``node`` argument of ``Cluster``."""

    # The arguments of ``reload``. Both are None unless the user has passed the code.
    machine: Any
    node: Any
    # The passed factory, or else the latest version of ``recorded``. It is None if that cannot be found by its name,
    # in which case the new run uses ``recorded`` itself.
    factory: Any
    recorded: Any  # The factory of the earlier run.
    invariants: Sequence[Any]

    @property
    def passed(self) -> Any:
        """The factory that the user has passed to ``reload``, or None."""
        return self.machine if self.node is None else self.node

    def is_same(self, old: Run, new: Run) -> bool:
        """Whether ``new``, which runs this code, has the very same machine or nodes as ``old``."""
        has_same_classes = classes_of_peers(new) == classes_of_peers(old)
        return has_same_classes and not _has_edits(old) and self.passed in (None, self.recorded)

    def is_equal(self, old: Run, new: Run) -> bool:
        """Like ``is_same``, but also true if the cell with the classes has run again without an edit."""
        if _has_edits(old) or not isinstance(self.passed, type | None):  # A function may pass other arguments.
            return self.is_same(old, new)
        old_classes, new_classes = classes_of_peers(old), classes_of_peers(new)
        return len(old_classes) == len(new_classes) and all(map(same_definition, old_classes, new_classes))


def find_latest_code(old: Run, recording: Recorder, machine: Any, node: Any) -> LatestCode:
    """Returns the code for a reload of ``old``. Raises ``ValueError`` if that would still hold earlier code."""
    factory = machine if node is None else node
    if factory is None:
        factory = latest_definition(recording.machine)
    invariants = _latest_invariants(old, recording.invariants)
    check_arguments(old, factory or recording.machine, invariants)
    return LatestCode(machine=machine, node=node, factory=factory, recorded=recording.machine, invariants=invariants)


def _latest_invariants(old: Run, invariants: Sequence[Any]) -> Sequence[Any]:
    """In a notebook, the file of an invariant may have been imported again, or its cell may have been rerun."""
    if old.files is not None or latest_age():
        invariants = list(map(_latest_in_its_file, invariants))
    return latest_from_cells(invariants) if is_interactive() else invariants


def _latest_in_its_file(invariant: Any) -> Any:
    if type(invariant) is partial and (function := newer_version(invariant.func)):
        return partial(function, *invariant.args, **invariant.keywords)
    return newer_version(invariant) or invariant


def _has_edits(run: Run) -> bool:
    # The classes can be the same after an edit, because ``%autoreload`` also updates the old machines.
    return bool(code_change(run) or (run.files is not None and run.files.change))
