"""Tells a notebook's user how to continue after their state machine has raised an exception, or has changed.

The advice is to call ``Cluster.reload``. It uses the machine's latest definition, and ends before a command that has
made ``apply`` raise, so it helps whether the machine or the command was wrong. The grey notes, the errors and the
dashboard take their advice from this module, so that they agree. It offers a reload only if the cluster would accept
one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.code_changes.outdated import classes_of_peers, code_change, is_outdated, outdated_class
from groupkit.cluster.code_changes.reloadable import has_storage, latest_definition, why_no_reload
from groupkit.cluster.errors import MAKE_A_NEW_CLUSTER, GroupTerminated
from groupkit.cluster.notebook.earlier_clusters import variable_of
from groupkit.cluster.stopped_peers import stops_in
from groupkit.edits.stale_definitions import stale_definitions
from groupkit.internal.wording import listed
from groupkit.plain import opened, short_repr
from groupkit.plain.class_versions import aliases_of, current_classes, names_in_main, was_removed
from groupkit.raft.machine import accepted_namesake, namesake_advice
from groupkit.runtime.event_loop.defaults import in_script, is_interactive
from groupkit.runtime.notebook.interrupts import jupyter_shell

if TYPE_CHECKING:
    from groupkit.cluster.machine_errors import MachineBug
    from groupkit.cluster.run import Run
    from groupkit.plain.command_classes import Replaced
    from groupkit.raft.machine import StateMachine

MAX_NAMED_PEERS: Final = 5
WHY_OTHER_PEERS: Final = "Each peer applies the same command, so it can stop any of them, whichever peer you wrote to."
CALL_RELOAD: Final = "call the cluster's reload()"


def reload_helps(run: Run) -> bool:
    """Whether a reload is possible, and would either undo a failing command or use the latest code."""
    return not why_no_reload(run) and (goes_back(run) or _finds_new_code(run))


def goes_back(run: Run) -> bool:
    """Whether a reload would end before a command that has made ``apply`` raise, rather than at the present."""
    bug = run.machine_errors.latest_bug
    return bug is not None and bug.entry is not None


def _finds_new_code(run: Run) -> bool:
    """Whether a reload uses the latest definition of the machine or the nodes, from their cell or their file."""
    is_followed = run.classes is not None or bool(code_change(run))
    return is_followed and any(latest_definition(one.machine) for one in run.recorders.values())


# -- after an exception


def who_has_stopped(run: Run, bug: MachineBug) -> str:
    """Returns the sentence that follows the traceback of ``bug``, and names the peers that it has stopped."""
    others = (host.id for host, failure in stops_in(run.world) if failure.index == bug.failure.index)
    names = sorted({bug.host.id, *others})
    if len(names) == 1:
        subject = f"Peer {names[0]} has"
    elif len(names) <= MAX_NAMED_PEERS:
        subject = f"Peers {listed(names)} have"
    else:
        subject = f"{len(names)} peers have"

    replica, failure = bug.host.replica, bug.failure
    when = f"in {failure.call}" if bug.entry is None else f"when it applied {short_repr(opened(failure.command))}"
    cause = f"{type(replica.machine).__name__} raised this exception {when}"
    return f"{subject} stopped, because {cause}{replica.missing_attribute_hint(failure.cause)}."


def choices(run: Run, bug: MachineBug) -> str:
    """Returns the lines of a note that say how to continue after ``bug``."""
    advice = advice_after_bug(run, f"run {_reload_call(run)}")
    can_stop_others = bug.entry is not None and len(run.world.processes) > 1
    return f"{WHY_OTHER_PEERS}\n{advice}" if can_stop_others else advice


def advice_after_bug(run: Run, reload: str) -> str:
    """Says how to continue after a state machine's exception. ``reload`` is the phrase that says how to reload."""
    kind = classes_of_peers(run)[0]
    machine, load = kind.__name__, "rerun its cell" if names_in_main(kind) else "save its file"
    if not reload_helps(run):
        return f"Fix {machine}{' or the command' if goes_back(run) else ''}, and {_start_afresh(run)}."
    if not _finds_new_code(run):
        start = f"If {machine} is wrong, fix it and {_start_afresh(run)}. If only the command was wrong,"
    elif is_outdated(run):
        start = f"{_earlier_code_warning(run, 'this cluster')} {_before_reloading(run)}"
    elif goes_back(run):
        start = f"If {machine} is wrong, fix it and {load}. Then, or if only the command was wrong,"
    else:
        start = f"Fix {machine} and {load}. Then"
    return f"{start} {reload}, which {_effect(run)}."


def mention_reload(error: Exception, run: Run) -> None:
    """Replaces the advice of an ``ApplyFailed``, which is to make a new cluster, if that is not the best way back."""
    if reload_uses_new_code(run):
        advice = f"Fix the machine{' or the command' if goes_back(run) else ''}, and {CALL_RELOAD}"
    elif reload_helps(run):
        advice = f"If only the command was wrong, {CALL_RELOAD}. Otherwise, fix the machine and {_start_afresh(run)}"
    elif run.files is not None:
        advice = f"Fix the machine, and {_start_afresh(run)}"
    else:
        return
    _replace_advice(error, MAKE_A_NEW_CLUSTER, advice)


# -- after the code has changed


def earlier_code_note(run: Run) -> str:
    """Returns the note for a cell that has used ``run`` after one of its classes or files has changed."""
    name = variable_of(run)
    return advice_after_rerun(run, f"run {_reload_call(run)}", f"`{name}`" if name else "a cluster in this cell")


def advice_after_rerun(run: Run, reload: str, cluster: str = "this cluster") -> str:
    """Says that ``run`` has outdated code, and how to continue. See ``advice_after_bug`` for ``reload``."""
    remedy = f"{reload}, which {_effect(run)}" if reload_uses_new_code(run) else _start_afresh(run)
    return f"{_earlier_code_warning(run, cluster)} {_before_reloading(run)} {remedy}."


def halt_error(run: Run) -> GroupTerminated:
    """Returns the error for a call that needs the clock of ``run``, which has stopped after its code has changed."""
    name = variable_of(run)
    advice = advice_after_rerun(run, f"run {_reload_call(run)}", f"`{name}`" if name else "this cluster")
    return GroupTerminated(advice.removesuffix("."))


def reload_uses_new_code(run: Run) -> bool:
    """Whether a reload is possible, and would use the latest code."""
    return _finds_new_code(run) and not why_no_reload(run)


def explain_refusal(error: Exception, run: Run, machine: StateMachine, command: Any) -> None:
    """Improves the advice of ``error`` if ``machine`` only accepts another version of the class of ``command``."""
    accepted = accepted_namesake(machine, command)
    if accepted is None:
        return
    if run.pump.reactions.repeating and jupyter_shell() is not None and not in_script():
        _replace_advice(error, namesake_advice(type(machine)), "It was recorded earlier, and could not be converted")
    elif is_interactive():
        _replace_advice(error, namesake_advice(type(machine)), advice_for_earlier_code(run))


def advice_for_earlier_code(run: Run) -> str:
    """Says how to continue if the code of ``run`` holds on to the earlier version of a command's class."""
    remedy = CALL_RELOAD if reload_uses_new_code(run) else _start_afresh(run)
    return f"To use the new code, {_rerun_first(_classes_to_rerun(run))}{remedy}"


def advice_for_earlier_command(run: Run, replaced: Replaced) -> str:
    """Says how to create a command of the latest version of a class."""
    if replaced.command is not replaced.earlier and latest_definition(replaced.command) is replaced.command:
        return f"Define {replaced.command.__qualname__} again too, and create the command again"
    name, *_ = replaced.command.__qualname__.split(".")
    alias = next(iter(aliases_of(replaced.command)), "")
    if names_in_main(replaced.command):
        if not alias:
            return "Create the command again"
        name = replaced.command.__qualname__
        return f"The alias {alias} still refers to the earlier {name}: use {name} instead, or run `{alias} = {name}`"
    import_again = f"Import {name} again, and create the command again"
    if was_removed(replaced.command.__module__, alias):  # It is the earlier name, and not one from ``import as``.
        import_again += f". The alias {alias} still refers to the earlier {name}"
    if not (is_outdated(run) and reload_uses_new_code(run)):
        return import_again
    if name in current_classes():  # A reload updates this variable.
        return f"To use the new code, {CALL_RELOAD}, and create the command again"
    return f"To use the new code, {CALL_RELOAD}. {import_again}"


def _earlier_code_warning(run: Run, cluster: str) -> str:
    """Says what has changed, and whether ``run`` has stopped or continues with its earlier code."""
    if replaced := _cause_of_halt(run):
        return f"{replaced.change}, so {cluster} has stopped: it holds commands of the earlier class."
    if change := code_change(run):
        return f"{change}, so {cluster} has stopped: it would mix the earlier code with the new."
    if run.files is not None and run.files.change:
        return f"{run.files.change}, but {cluster} started with the earlier code."
    return f"{outdated_class(run)} was defined again, but {cluster} runs the earlier code."


def _cause_of_halt(run: Run) -> Replaced | None:
    return None if run.command_classes is None else run.command_classes.replaced_since_accepted()


def _before_reloading(run: Run) -> str:
    """Returns the start of the sentence that says how to use the new code."""
    replaced = _cause_of_halt(run)
    if replaced is None and code_change(run):
        return f"To continue, {_rerun_first(_stale_names(run))}".rstrip()
    if replaced is None:
        return f"To use the new code, {_rerun_first(_classes_to_rerun(run))}".rstrip()

    assert run.command_classes is not None
    names = _stale_names(run)
    # A dispatch table or ``commands`` in the machine's class body would keep the earlier class after a reload.
    if run.command_classes.used().refers_directly_to(replaced.earlier):
        names += _classes_to_rerun(run)
    if replaced.command is not replaced.earlier and latest_definition(replaced.command) is replaced.command:
        names.insert(0, replaced.command.__qualname__)
    return f"To continue, {_rerun_first(list(dict.fromkeys(names)))}".rstrip()


def stale_code(run: Run, code: list[Any]) -> tuple[str, list[str]]:
    """Returns the result of ``stale_definitions`` for the code with which a stopped ``run`` would be reloaded."""
    if run.code_watch is None or run.code_watch.names is None or not run.pump.is_halted:
        return "", []
    return stale_definitions(code, ignored=run.code_watch.names.logs())


def _stale_names(run: Run) -> list[str]:
    _, names = stale_code(run, [latest_definition(one.machine) for one in run.recorders.values()])
    return names


def definitions_of(names: list[str]) -> str:
    """Returns a phrase such as "the definition of Order and then of Shop"."""
    return f"the definition of {' and then of '.join(names)}"


def _classes_to_rerun(run: Run) -> list[str]:
    """Returns the names of the machines or nodes from cells, unless one of them has been defined again."""
    names = {names_in_main(kind)[0] for kind in classes_of_peers(run) if names_in_main(kind)}
    is_redefined = run.classes is not None and not names.isdisjoint(run.classes.redefined())
    return [] if is_redefined else sorted(names)


def _rerun_first(names: list[str]) -> str:
    return f"rerun {definitions_of(names)} too. Then " if names else ""


def _start_afresh(run: Run) -> str:
    """Returns what to do if a reload cannot use the new code. A new cluster would not import an edited file."""
    calls = [_method_call(run, "close")] if has_storage(run) else []
    if run.files is not None:
        calls.append("groupkit.reload_files()")
    return f"make a new cluster after calling {listed(calls)}" if calls else "make a new cluster"


def _effect(run: Run) -> str:
    return "goes back to just before the failing command" if goes_back(run) else "repeats the run"


def _reload_call(run: Run) -> str:
    return _method_call(run, "reload")


def _method_call(run: Run, method: str) -> str:
    name = variable_of(run)
    return f"`{name}.{method}()`" if name else f"the cluster's `{method}()`"


def _replace_advice(error: Exception, usual: str, better: str) -> None:
    before, found, after = str(error).rpartition(usual)  # The user's own text comes before the advice.
    if found:
        error.args = (f"{before}{better}{after}",)
