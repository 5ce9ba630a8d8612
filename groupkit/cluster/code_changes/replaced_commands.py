"""Refuses commands whose class has been defined again, and stops a cluster that would mix old and new code.

``plain/command_classes.py`` follows the classes of the commands that a run holds, and ``edits/code_watch.py`` follows
what its machine or nodes use. The pump asks both before each turn and each API call (see ``Pump.halt``). So no event
runs after a change, even within the same cell. ``Cluster.reload`` converts the commands for a new run.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from groupkit.cluster.code_changes.reload_advice import advice_for_earlier_code, advice_for_earlier_command, halt_error
from groupkit.cluster.errors import GroupTerminated
from groupkit.edits.user_files import user_imports
from groupkit.plain import short_repr
from groupkit.plain.class_versions import classes_in, has_only_scalars, instances_in
from groupkit.plain.command_classes import CommandClasses, is_built_in
from groupkit.runtime.event_loop.defaults import is_interactive
from groupkit.runtime.pump import Halt

if TYPE_CHECKING:
    from groupkit.cluster.run import Run


def follow_commands(run: Run, code: type) -> None:
    """Starts to check the commands of ``run``, unless ``code``, the class of a machine or node, is groupkit's own."""
    if not is_built_in(code):
        run.command_classes = run.command_classes or CommandClasses()
        run.command_classes.add_code(code)


def check_classes(run: Run, values: Sequence[Any], *, needs_clock: bool = True) -> list[type]:
    """Raises an error if the machine or the nodes may not recognise a part of these commands or queries.

    Returns the classes that are new to the run. Pass them to ``hold_classes`` once the commands have been accepted.
    """
    classes = run.command_classes
    if classes is None:
        return []
    if len(values) == 1 and is_built_in(type(values[0])) and has_only_scalars(values[0]):  # type: ignore[arg-type]
        return []  # a command such as ``Counter.Increment(1)``
    try:
        instances = [value for value in instances_in(values) if not is_built_in(type(value))]  # type: ignore[arg-type]
    except RecursionError:  # ``checked`` explains what is wrong with such a value.
        return []
    if not instances:
        return []

    if needs_clock:
        run.pump.refuse_if_halted()  # Creating the command again would not help.

    new_kinds: list[type] = []
    for value in instances:
        kind = type(value)
        if replaced := classes.replaced_class_of(value):
            classes.refusal = f"{replaced.describe(value)}. {advice_for_earlier_command(run, replaced)}"
            raise TypeError(classes.refusal)
        if kind not in classes.held and kind not in new_kinds:
            new_kinds.append(kind)
    if new_kinds and is_interactive():
        _check_code_knows(run, classes, new_kinds)
    return new_kinds


def repeat_refusal(run: Run) -> None:
    """Raises ``TypeError`` again if ``run`` has refused a command of an earlier class, even if an app has caught it."""
    if run.command_classes is not None and run.command_classes.refusal:
        raise TypeError(run.command_classes.refusal)


def _check_code_knows(run: Run, classes: CommandClasses, kinds: list[type]) -> None:
    """Raises ``TypeError`` if the code refers only to an earlier version of a class, as a dispatch table can.

    It also raises if the class is left over from an earlier version of its file, and the code does not refer to it.
    """
    used, imports = classes.used(), user_imports()
    for kind in kinds:
        home = imports.get(kind.__module__)
        if home is not None and kind in home.definitions.removed_classes.values() and not used.mentions(kind):
            raise TypeError(
                f"{home.files.name} no longer defines {kind.__qualname__}, so this cluster's code could ignore its "
                "instances: if you have renamed the class, import it under its new name"
            )
        if used.has_only_namesake(kind):
            raise TypeError(
                f"{kind.__qualname__} was defined again, but this cluster's code knows only the earlier class. "
                f"{advice_for_earlier_code(run)}"
            )


def hold_classes(run: Run, kinds: Iterable[type]) -> None:
    """Makes ``run`` stop if one of these classes is defined again, because it has accepted commands of them."""
    if run.command_classes is None:
        return
    if new_kinds := run.command_classes.hold(kinds):
        if run.code_watch is not None:
            run.code_watch.add_commands(new_kinds)
        stop_after_changes(run)


def stop_after_changes(run: Run) -> None:
    """Tells the pump of ``run`` when to stop. Each command pays for the checks, so needless ones are omitted."""
    classes, watch = run.command_classes, run.code_watch
    error = partial(_halt_error, weakref.ref(run))
    if classes is not None and classes.held:
        replaced = classes.replaced_since_accepted
        run.pump.halt = Halt(replaced if watch is None else lambda: replaced() or watch.change(), error)
    elif watch is not None:
        run.pump.halt = Halt(watch.change, error)


def adopt_recorded(run: Run, commands: Iterable[Any], queries: Iterable[Any]) -> None:
    """Accepts recorded values for a replay, a fork or a reload. Their conversion has kept any earlier class on purpose.

    Raises ``ValueError`` if a command's class is current, but derives from a class that has been defined again.
    """
    if run.command_classes is None:
        return
    kinds = classes_in(commands)
    run.command_classes.keep([*kinds, *classes_in(queries)])
    hold_classes(run, kinds)
    if replaced := run.command_classes.replaced_since_accepted():
        name = replaced.command.__qualname__
        raise ValueError(f"{replaced.change}, but {name} derives from the earlier class: define {name} again")


def check_recorded_classes(run: Run, values: Iterable[Any], call: str) -> None:
    """Raises ``ValueError`` if the recorded code of ``run`` may not recognise one of these recorded values.

    ``call`` is "replay" or "fork".
    """
    classes = run.command_classes
    if classes is None:
        return
    for value in {type(value): value for value in instances_in(values)}.values():
        if replaced := classes.replaced_class_of(value):
            keyword = "node" if any("protocol" in recorder.meta for recorder in run.recorders.values()) else "machine"
            raise ValueError(
                f"{replaced.change}, but the recorded {short_repr(value)} has the earlier class: "
                f"to convert the commands, pass {keyword}= to {call}(), as you would to Cluster"
            )


def _halt_error(run_ref: weakref.ref[Run]) -> GroupTerminated:
    run = run_ref()
    if run is None:  # The user has kept only the clock, or a future.
        return GroupTerminated("this cluster has stopped, because its code has changed: make a new one")
    return halt_error(run)
