"""Follows the code of a cluster, and shows one note if a cell uses the cluster after that code has changed.

If old and new code would be mixed, the cluster stops (see ``replaced_commands.py``). After any other change, such as
saving a file, it continues with its earlier code. In both cases, the note waits until a cell uses the cluster, because
most people make a new cluster after an edit, and need no advice.

To notice a use without slowing down commands, ``Pump.on_call`` is replaced from the start of each cell until that cell
first calls the cluster.
"""

from __future__ import annotations

import weakref
from functools import cache
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.code_changes.cell_invariants import note_lambdas
from groupkit.cluster.code_changes.outdated import classes_of_peers, is_outdated
from groupkit.cluster.code_changes.reload_advice import earlier_code_note
from groupkit.cluster.code_changes.replaced_commands import follow_commands, stop_after_changes
from groupkit.cluster.errors import GroupTerminated
from groupkit.edits.code_watch import CodeWatch, notebook_watches, on_cell_boundary
from groupkit.edits.used_files import used_files
from groupkit.edits.used_modules import modules_of
from groupkit.edits.used_names import UsedNames
from groupkit.internal.notes import hint
from groupkit.internal.printing import silenced
from groupkit.plain.class_versions import ClassVersions, names_in_main
from groupkit.plain.user_code import is_library, module_of, under_test
from groupkit.runtime.diagnostics.seed_run import in_storm
from groupkit.runtime.event_loop.defaults import is_interactive
from groupkit.runtime.notebook import cells
from groupkit.runtime.notebook.interrupts import jupyter_shell

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.runtime.pump import Pump

_watchers: Final[weakref.WeakKeyDictionary[Run, _Watcher]] = weakref.WeakKeyDictionary()
_used: Final[weakref.WeakSet[_Watcher]] = weakref.WeakSet()  # the watchers whose clusters the running cell has called


class _Watcher:
    """Notices whether the running cell uses one cluster."""

    def __init__(self, run: Run) -> None:
        self._pump: Pump = weakref.proxy(run.pump)
        self._usual_hook = run.pump.on_call

    def listen(self) -> None:
        """Forgets the calls so far, and waits for the running cell's next call."""
        _used.discard(self)
        self._pump.on_call = self._on_call

    def stop_listening(self) -> None:
        self._pump.on_call = self._usual_hook

    def _on_call(self) -> None:
        if self._usual_hook is not None:
            self._usual_hook()
        if cells.calling_cell() is not None and not cells.in_tool_request():
            _used.add(self)
            self.stop_listening()


def follow_code(run: Run, factory: Any) -> None:
    """Remembers the user's code behind a new cluster. ``factory`` is its ``machine`` or ``node`` argument."""
    kinds = classes_of_peers(run)
    for kind in kinds:
        follow_commands(run, kind)
    if is_interactive():
        _watch_notebook(run, kinds, factory)
        note_lambdas(check for recorder in run.recorders.values() for check in recorder.invariants)
    elif not (silenced() or in_storm.get()) and (modules := modules_of(kinds)):  # A script can import a file again.
        run.code_watch = CodeWatch(None, modules)
    stop_after_changes(run)

    if run.files is None and not any(map(names_in_main, kinds)):
        return
    run.classes = ClassVersions(kinds)
    for recorder in run.recorders.values():
        recorder._classes = run.classes
    if not is_interactive():
        return

    if cells.calling_cell() is not None:
        # The cell may have used an earlier cluster only to replace it, as in ``cluster = replay(cluster.timeline)``.
        for watcher in list(_used):
            watcher.listen()
    _watchers[run] = _Watcher(run)
    if run.files is not None:  # The cell may have created the cluster from an earlier version of a file.
        _watchers[run].listen()
    cells.before_each_cell[_on_cell_start] = None
    _follow_cell_ends(jupyter_shell())


def _watch_notebook(run: Run, kinds: list[type], factory: Any) -> None:
    """Sets the ``files`` and the ``code_watch`` of ``run``, unless all of its code belongs to libraries."""
    # The factory counts because it runs again for each new peer.
    definitions = [*(base for kind in kinds for base in kind.__mro__), *under_test([factory])]
    if all(is_library(module_of(definition)) for definition in definitions):
        return
    code = [*definitions, factory]  # A ``partial`` also holds arguments.
    run.files = used_files(code)
    run.code_watch = CodeWatch(UsedNames(code, kinds), () if run.files is None else run.files.modules.values())
    notebook_watches.add(run.code_watch)


def stop_watching(run: Run) -> None:
    """Prevents any further note about ``run``, because the user has been told that it runs earlier code."""
    if (watcher := _watchers.pop(run, None)) is not None:
        watcher.stop_listening()


def ignore_use(run: Run) -> None:
    """Postpones the note about ``run`` to a later cell, because this cell has already tried to reload it."""
    if (watcher := _watchers.get(run)) is not None:
        _used.discard(watcher)


def _watched_runs() -> list[tuple[Run, _Watcher]]:
    return [(run, watcher) for run, watcher in list(_watchers.items()) if not run.ended]


def _on_cell_start() -> None:
    for _, watcher in _watched_runs():
        watcher.listen()


@cache
def _follow_cell_ends(shell: Any) -> None:
    shell.events.register("post_run_cell", _on_cell_end)


def _on_cell_end(result: object) -> None:
    if not cells.can_follow_cells():  # For example, the cell has run on the thread of a subshell.
        return
    notes = []
    on_cell_boundary()
    has_terminated = isinstance(getattr(result, "error_in_exec", None), GroupTerminated)
    for run, watcher in _watched_runs():
        watcher.stop_listening()
        if is_outdated(run) and watcher in _used:
            stop_watching(run)
            if not (run.pump.is_halted and has_terminated):  # That error has the same text.
                notes.append(earlier_code_note(run))
    _used.clear()
    for text in dict.fromkeys(notes):  # The clusters in a list have no names, so their notes can be equal.
        hint(text)
