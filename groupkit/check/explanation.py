"""The text of ``LinearizabilityResult.explanation``, which is also the message of ``Undecided``.

Programs depend on this text, so its wording must stay as it is. ``report.py`` builds the report that is displayed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from groupkit.history.operation import Operation
from groupkit.history.short_text import brief_repr
from groupkit.internal.wording import counted

if TYPE_CHECKING:
    from groupkit.check.result import LinearizabilityResult

LINES_SHOWN: Final = 12  # how many operations a text lists


def explanation(result: LinearizabilityResult) -> str:
    """Returns the verdict, the reasons for it, and the last operations of the failing prefix."""
    lines = [headline(result), *_reasons(result)]
    shown = last_operations(result, LINES_SHOWN)
    if shown:
        whole = len(result.prefix)
        part = "" if len(shown) == whole else f" (the last {len(shown)} of {whole:,} calls)"
        lines.append(f"The {'shortest ' if result.shortest else ''}failing prefix{part}:")
        lines += [f"  {'>' if operation is result.failed else ' '} {operation}" for operation in shown]
    return "\n".join(lines)


def headline(result: LinearizabilityResult, budget_option: str = "budget=") -> str:
    """Returns one sentence with the verdict and what was checked."""
    in_parts = f" in {counted(result.parts, 'part', ',')}" if result.keyed else ""
    checked = f"{counted(len(result.history), 'operation', ',')}{in_parts}, {result.model}"
    if result.incomplete:
        return f"Not known whether linearizable ({checked}). {result.incomplete}"
    if result.linearizable is None and result.memory:
        return f"Not known whether linearizable ({checked}){undecided_keys(result)}: the search {result.memory}."
    if result.linearizable is None:
        return (
            f"Not known whether linearizable ({checked}): the budget ran out after {counted(result.steps, 'step', ',')}"
            f"{undecided_keys(result)}. Give a larger {budget_option}, or none to search until it is certain."
        )
    if result.linearizable:
        return f"Linearizable: {checked}."
    where = f" at key {brief_repr(result.key)}" if result.keyed else ""
    return f"Not linearizable{where}: {checked}."


def _reasons(result: LinearizabilityResult) -> list[str]:
    """Returns the sentences that explain a failure, or that say why a linearizable history proves little."""
    failure = result.failure
    if failure is None:
        return [result.doubt] if result.history and result.doubt else []
    lines = [f"{failure.failed} fits no order of the calls made until it returned."]
    if failure.shortest:
        order = "; ".join(operation.summary() for operation in result.order[-LINES_SHOWN:])
        before = "... " if len(result.order) > LINES_SHOWN else ""
        example = f", for example in this order: {before}{order}" if order else ""
        lines.append(f"Without the answer to this call everything fits{example}.")
    else:
        lines.append("A shorter prefix may fail, too; the search for it took too long.")
    if failure.states:
        states = "; ".join(brief_repr(state) for state in failure.states)
        every = "every order" if failure.all_states else "some order"
        leads = "leads to the state" if len(failure.states) == 1 else "leads to one of these states:"
        lines.append(f"By then {every} of the others {leads} {states}.")
    if result.undecided:
        lines.append(f"Not everything was searched up to that time{undecided_keys(result)}.")
    for value in map(brief_repr, result.other_start):
        lines.append(start_hint(result, f"{result.model}({value})"))
    return lines


def start_hint(result: LinearizabilityResult, way: str) -> str:
    """Returns a hint for a failure that a different initial value would explain.

    ``way`` is the code or the command-line option that sets this value.
    """
    (value,) = result.other_start
    text = f"If the value was {brief_repr(value)} before the history began, check with {way}."
    if result.parts > 1:
        text += " That sets every key; for different values, begin the history with a put for each."
    return text


def last_operations(result: LinearizabilityResult, limit: int) -> tuple[Operation, ...]:
    """Returns the last ``limit`` operations of the failing prefix, making sure that the failed one is among them."""
    shown = result.prefix[-limit:]
    if result.failed is None or any(operation is result.failed for operation in shown):
        return shown
    return (result.failed, *shown[1:])


def undecided_keys(result: LinearizabilityResult) -> str:
    """Returns a clause that lists the keys without a verdict, or "" if the model has no keys."""
    if not result.keyed:
        return ""
    keys = ", ".join(brief_repr(key) for key in result.undecided[:5]) + (", ..." if len(result.undecided) > 5 else "")
    return f": {len(result.undecided):,} of {counted(result.parts, 'part', ',')} undecided ({keys})"
