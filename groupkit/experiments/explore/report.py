"""What is displayed for an ``Exploration``: the verdict, the counterexample or what was not checked, and the limits.

The printed report lists the steps in a table. The HTML shows them as a sequence diagram instead.
"""

from __future__ import annotations

from collections.abc import Iterator
from html import escape
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.experiments.explore.masking import masked_result
from groupkit.experiments.explore.models.model import MESSAGE_FATES, PEER_EVENTS, Action, ProtocolModel, WrongResponse
from groupkit.experiments.explore.models.nodes import NodeModel
from groupkit.experiments.explore.notes import limits_text
from groupkit.experiments.explore.sequence import picture
from groupkit.experiments.explore.sequence.rows import Diagram
from groupkit.experiments.explore.sequence.values import MAX_VALUE_CHARS
from groupkit.internal.report_layout import join_sections, labelled, paragraph, table
from groupkit.internal.wording import counted
from groupkit.plain import cut, short_repr

if TYPE_CHECKING:
    from groupkit.experiments.explore.result import Exploration

FAULT_LIMITS: Final = ("losses", "duplicates", "crashes", "down")


class ReportFacts(NamedTuple):
    """The facts about a search that only its report needs. A result from an older pickle has the defaults."""

    wrong_response: WrongResponse | None = None
    met_limit: bool = False  # whether the search gave up at ``most_states`` or ``seconds``
    walks: int | None = None  # the number of random walks, or None if the search did not switch to them
    depth: int = 0  # the step up to which the search is exhaustive
    copied_arguments: str = ""  # a note that only pickles of earlier releases have


def as_text(result: Exploration) -> str:
    """Returns the printed report."""
    if result.verdict != "broken":
        return "\n".join(_wrapped([*_verdict(result), *_remarks(result), *_settings(result)]))

    diagram, _, mask = result._masked()
    headline, *seen = map(mask.text, _verdict(result))
    verdict = _wrapped([headline]) + [line for text in seen for line in paragraph(text)]
    steps = [[*cells, mask.text(event)] for *cells, event in _step_rows(result)]
    replay = "To draw these steps, call .plot(). To replay them, use .cluster."
    return join_sections(
        verdict + table(steps, right={1}),
        _final_state(result, diagram),
        _wrapped([*map(mask.text, _remarks(result)), replay, *_settings(result)]),
    )


def as_html(result: Exploration) -> str:
    """Returns the report as static HTML. All values are escaped."""
    verdict, remarks, figures = _verdict(result), _remarks(result), []
    if result.verdict == "broken":
        diagram, steps, mask = result._masked()
        verdict, remarks = list(map(mask.text, verdict)), list(map(mask.text, remarks))
        if wrong := result._facts.wrong_response:  # Its sentence is above the diagram, which need not repeat it.
            diagram = diagram._replace(violation=mask.text(f"{wrong.invariant} does not hold"))
        figures.append(picture.as_html(diagram, steps))
    headline, *seen = map(escape, verdict)
    blocks = [f"<strong>{headline}</strong>", *seen, *figures, *map(escape, [*remarks, *_settings(result)])]
    return f"<div>{''.join(f'<div>{block}</div>' for block in blocks)}</div>"


def _wrapped(texts: list[str]) -> list[str]:
    return [line for text in texts for line in paragraph(text, hanging="  ")]


def _verdict(result: Exploration) -> list[str]:
    """Returns the headline, followed by what was seen and expected if a response is wrong."""
    if wrong := result._facts.wrong_response:
        return [f"{result.verdict}: {wrong.invariant} does not hold", wrong.text]
    return [f"{result.verdict}: {result.why}"]


def _remarks(result: Exploration) -> list[str]:
    """Returns what was not checked, what a counterexample depends on, and what to try next."""
    remarks = []
    if result.unused and result.verdict != "broken":
        remarks.append(f"never ran: {', '.join(result.unused)}")
    # After random walks, the first note describes them. ``_settings`` reports the same facts.
    notes = result.notes if result._facts.walks is None else result.notes[1:]
    remarks += [f"note: {note}" for note in notes if note not in result._why]
    if result._facts.copied_arguments:
        remarks.append(f"note: {result._facts.copied_arguments}")
    if result._facts.walks is not None and result._facts.depth + 1 < len(result._steps):
        remarks.append("note: a random walk found these steps, so a shorter counterexample may exist")
    if result._facts.met_limit:
        remarks += _next_steps(result)
    return remarks


def _next_steps(result: Exploration) -> list[str]:
    """Suggests how to get a verdict after a search has reached its limit of states or seconds."""
    faults = [f"{name}={count}" for name in FAULT_LIMITS if (count := getattr(result._limits, name))]
    smaller = "allow fewer peers, requests, timers or faults"
    if len(faults) > 1:
        smaller = f"try one kind of fault at a time: first only {', then only '.join(faults)}"
    return [
        f"next: to make the search smaller, {smaller}",
        "next: to continue it, call explore(start=result), optionally with a larger most_states or seconds",
    ]


def _settings(result: Exploration) -> list[str]:
    """Returns what the verdict "holds" assumes, and the invariants, the limits and the size of the search."""
    assumptions = result.assumptions[1:] if result else ()  # the first one states the limits
    assumed = [f"assumed: {line}" for line in assumptions if line not in result.notes]
    if result and (unchecked := result._model.unchecked_properties()):
        assumed.append(f"assumed: {', '.join(unchecked)}. Only a cluster or a storm checks these properties")
    searched = f"searched: {counted(result.states, 'state', ',')}"
    facts = result._facts
    if facts.walks is not None:
        searched += f" (all up to step {facts.depth}) and {counted(facts.walks, 'random walk', ',')}"
    searched += f" in {result.seconds:.1f} s"
    order = "" if result._subject.ordered else ", ordered=False"
    names = ", ".join(map(name_of, result._limits.checks(result._model)))
    invariants = [f"invariants: {names}"] if names and result.verdict != "broken" else []
    return [*assumed, *invariants, f"limits: {limits_text(result._model, result._limits)}{order}", searched]


def _step_rows(result: Exploration) -> Iterator[list[str]]:
    """Yields (marker, number, peers, event) for each step, and a row without a number for each response."""
    model, actions, wrong = result._model, result._actions, result._facts.wrong_response
    request_steps = {action.number: step for step, action in enumerate(actions, 1) if action.kind == "request"}
    effects = {step: outcome.notes for step, _, outcome in model.outcomes_along(actions)} if result._replies else {}
    for step, action in enumerate(actions, 1):
        peers, event = _event(model, action.event)
        yield ["", f"{step}.", peers, f"{event}; {action.peer} draws {action.drawn}" if action.draws else event]
        for effect in effects.get(step, ()):
            match effect:
                case ("answer" | "refusal") as kind, request, value:
                    requested = request_steps[request]
                    shown = masked_result(model.asked(actions[requested - 1]), short_repr(value))
                    text = f"{'response' if kind == 'answer' else 'refusal'} {shown}"
                    text += "" if requested == step else f" (to step {requested})"
                    marker = ""
                    if wrong and (wrong.request_step, wrong.response_step) == (requested, step):
                        marker = ">"
                        text += f", expected {wrong.expected}" if wrong.expected else ""
                    yield [marker, "", f"{action.peer} -> client", text]


def _event(model: ProtocolModel, action: Action) -> tuple[str, str]:
    """Returns who takes part in a step, and what happens."""
    if action.sender:
        return f"{action.sender} -> {action.peer}", model.describe(action) + MESSAGE_FATES.get(action.kind, "")
    if action.kind == "request":
        return f"client -> {action.peer}", f"request {model.describe(action)}"
    if action.kind == "timer":
        return action.peer, f"{'timer ' if isinstance(model, NodeModel) else ''}{model.timer_name(action)} expires"
    return action.peer, PEER_EVENTS[action.kind]


def _final_state(result: Exploration, diagram: Diagram) -> list[str]:
    """Returns the attributes of the running peers, with one row for peers whose attributes are equal."""
    peers_by_state: dict[tuple[str, ...], list[str]] = {}
    for peer, values in diagram.last.items():
        peers_by_state.setdefault(tuple(f"{name}={value}" for name, value in values.items()), []).append(peer)
    rows = labelled(
        (", ".join(peers), ", ".join(cut(attribute, MAX_VALUE_CHARS) for attribute in state))
        for state, peers in peers_by_state.items()
    )
    title = "State before the exception:" if result._stopped else "Final state:"
    return [title, *rows] if rows else []
