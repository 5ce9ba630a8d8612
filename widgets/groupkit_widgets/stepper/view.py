"""What the page of a ``Stepper`` shows, as plain data. ``types.js`` has its form."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from groupkit.cluster.invariants import name_of
from groupkit.experiments.explore.manual.effects import effects
from groupkit.experiments.explore.manual.position import Board, Position
from groupkit.experiments.explore.models.model import Action, Model
from groupkit.experiments.explore.notes import overtaken
from groupkit_widgets.stepper.diagram import Diagram, term_class, token
from groupkit_widgets.stepper.signs import Signs, signs

QUICK: Final = 200  # states that are tried after each step to reach the goal
LABELS: Final = {"lose": "lose", "repeat": "twice", "restart": "crash", "stop": "stay down"}
Data = dict[str, Any]


def view(board: Board, positions: Sequence[Position], place: int) -> Data:
    """The position at ``place``. Those behind it were taken back."""
    now, model = positions[place], board.model
    space, stuck = now.judge.space, board.stuck(now, QUICK)
    left = space.left(now.state)._asdict() | {"down": board.limits.down - len(space.down)}
    violation = now.violation or stuck or ""
    notes = [*overtaken(model, now.actions), *(model.assumptions() if stuck else board.warnings())] if violation else []
    if now.error:
        notes.append("The peers are shown as they were before this step.")
    return {
        "name": model.name,
        "off": board.subject.rules.off() if board.subject.rules else (),
        "steps": [position.sentence for position in positions[1:]],
        "place": place,
        "effects": [effect._asdict() for effect in effects(positions[: place + 1])],
        "violation": board.titled(violation),
        "notes": notes,
        "checks": list(_checks(board, now, stuck)),
        "peers": [_peer(peer, positions[max(place - 1, 0)], now) for peer in model.peers],
        "events": _events(model, now),
        "left": ", ".join(
            f"{name} {left[name]}" for name in left if name != "requests" and getattr(board.limits, name)
        ),
        "diagram": Diagram(positions[: place + 1]).as_data(),
    }


def _checks(board: Board, now: Position, stuck: str | None) -> Iterator[Data]:
    for number, (check, (why, _)) in enumerate(zip(board.checks, now.verdicts), 1):
        state = "open" if board.open_starts(now) else "broken" if why else "holds"
        yield {"text": board.titled(name_of(check)).replace("<lambda>", f"invariant {number}"), "state": state}
    if (goal := board.goal) is not None:
        reached = stuck == "" and now.judge.reached(now.state, goal)
        says = "is not reached yet" if stuck is None else f"can {'no longer' if stuck else 'still'} be reached"
        state = "holds" if reached else "broken" if stuck else "open"
        yield {"text": f"{goal.name} {'is reached' if reached else says}", "state": state}


def _peer(peer: str, before: Position, now: Position) -> Data:
    old, new = signs(before, peer), signs(now, peer)
    faults = {text: one for text, one in now.choices.items() if one.peer == peer and one.kind in ("restart", "stop")}
    return {
        "name": peer,
        "token": token(new, 10),
        "role": new.role,
        "term": new.term,
        "acted": bool(now.actions) and now.actions[-1].peer == peer and now.actions[-1].kind != "lose",
        "log": None if new.log is None else list(_cells(new)),
        "values": [
            {"name": name, "value": value, "before": old.values.get(name, "not set")}
            for name, value in new.values.items()
        ],
        "faults": [_button(text, action) for text, action in faults.items()],
    }


def _cells(peer: Signs) -> Iterator[Data]:
    for index, (term, text) in enumerate(peer.log or (), 1):
        yield {"text": text, "term": term, "colour": term_class(term), "committed": index <= peer.committed}


def _event(step: str, action: Action, faults: list[Data], waits: str = "") -> Data:
    return {"step": step, "kind": action.kind, "faults": faults, "waits": waits}


def _button(step: str, action: Action) -> Data:
    return {"label": LABELS[action.kind] + (f", draws {action.drawn}" if action.draws else ""), "step": step}


def _events(model: Model, now: Position) -> list[Data]:
    """What can happen, then the messages and timers that have to wait, each with the reason."""
    faults: dict[Action, list[Data]] = {}
    for text, action in now.choices.items():
        if action.kind in ("lose", "repeat"):
            faults.setdefault(action.event._replace(kind="deliver"), []).append(_button(text, action))
    possible = {text: action for text, action in now.choices.items() if action.kind not in LABELS}
    found = [_event(text, action, faults.pop(action.event, [])) for text, action in possible.items()]
    if now.error or any(action.kind == "start" for action in possible.values()):
        return found
    space, listed = now.judge.space, {action.event for action in possible.values()}
    messages = [Action("deliver", to, number, sender) for (sender, to), number in space.messages(now.state)]
    timers = [action for state in space.locals(now.state).values() for action, _ in model.timers(state)]
    for action in [*messages, *timers]:
        if action not in listed:
            why = "behind an earlier one" if action.sender else "limit of timers"
            found.append(_event(model.sentence(action), action, [], why))
        listed.discard(action)
    return found
