"""What the page of a ``Stepper`` shows, as plain data. ``stepper_types.js`` has its form."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from groupkit.cluster.invariants import name_of
from groupkit.experiments.explore.model import Action, Model
from groupkit.experiments.explore.notes import overtaken
from groupkit.experiments.explore.position import Board, Position
from groupkit.experiments.explore.stepping import Stepping
from groupkit.timeline.still import still

QUICK: Final = 200  # states that are tried after each step to reach the goal
LABELS: Final = {"lose": "lose", "repeat": "twice", "restart": "crash", "stop": "stay down"}
Data = dict[str, Any]


def view(board: Board, positions: Sequence[Position], place: int) -> Data:
    """The position at ``place``. Those behind it were taken back."""
    now, model = positions[place], board.model
    space, stuck = now.judge.space, board.stuck(now, QUICK)
    left = space.left(now.state)._asdict() | {"down": board.limits.down - len(space.down)}
    violation = now.violation or stuck or ""
    notes = [*overtaken(model, now.actions), *(model.assumptions() if stuck else model.warnings())] if violation else []
    return {
        "name": model.name,
        "steps": [position.sentence for position in positions[1:]],
        "place": place,
        "violation": violation,
        "notes": notes,
        "checks": list(_checks(board, now, stuck)),
        "peers": [_peer(model, peer, positions[max(place - 1, 0)], now) for peer in model.peers],
        "events": _events(model, now),
        "left": ", ".join(
            f"{name} {left[name]}" for name in left if name != "requests" and getattr(board.limits, name)
        ),
        "messages": _messages(model, positions[: place + 1]),
        **_lanes(model, positions[: place + 1]),
    }


def _checks(board: Board, now: Position, stuck: str | None) -> Iterator[Data]:
    for number, (check, (why, _)) in enumerate(zip(board.checks, now.verdicts), 1):
        state = "open" if board.open_starts(now) else "broken" if why else "holds"
        yield {"text": name_of(check).replace("<lambda>", f"invariant {number}"), "state": state}
    if (goal := board.goal) is not None:
        reached = stuck == "" and now.judge.reached(now.state, goal)
        says = "is not reached yet" if stuck is None else f"can {'no longer' if stuck else 'still'} be reached"
        state = "holds" if reached else "broken" if stuck else "open"
        yield {"text": f"{goal.name} {'is reached' if reached else says}", "state": state}


def _attributes(model: Model, peer: str, position: Position) -> dict[str, str]:
    state = position.judge.space.locals(position.state).get(peer)
    return {} if state is None else model.attributes(state)


def _peer(model: Model, peer: str, before: Position, now: Position) -> Data:
    old, new = _attributes(model, peer, before), _attributes(model, peer, now)
    faults = {text: one for text, one in now.choices.items() if one.peer == peer and one.kind in ("restart", "stop")}
    return {
        "name": peer,
        "down": peer in now.judge.space.down,
        "values": [{"name": name, "value": value, "before": old.get(name, "not set")} for name, value in new.items()],
        "faults": [_button(text, action) for text, action in faults.items()],
    }


def _button(step: str, action: Action) -> Data:
    return {"label": LABELS[action.kind] + (f", draws {action.drawn}" if action.draws else ""), "step": step}


def _events(model: Model, now: Position) -> list[Data]:
    """What can happen, then the messages and timers that have to wait, each with the reason."""
    faults: dict[Action, list[Data]] = {}
    for text, action in now.choices.items():
        if action.kind in ("lose", "repeat"):
            faults.setdefault(action.event._replace(kind="deliver"), []).append(_button(text, action))
    possible = {text: action for text, action in now.choices.items() if action.kind not in LABELS}
    found = [{"step": text, "faults": faults.pop(action.event, []), "waits": ""} for text, action in possible.items()]
    if now.error or any(action.kind == "start" for action in possible.values()):
        return found
    space, listed = now.judge.space, {action.event for action in possible.values()}
    messages = [Action("deliver", to, number, sender) for (sender, to), number in space.messages(now.state)]
    timers = [action for state in space.locals(now.state).values() for action, _ in model.timers(state)]
    for action in [*messages, *timers]:
        if action not in listed:
            why = "behind an earlier one" if action.sender else "limit of timers"
            found.append({"step": model.sentence(action), "faults": [], "waits": why})
        listed.discard(action)
    return found


def _messages(model: Model, positions: Sequence[Position]) -> list[Data]:
    """Each message, with the steps in which it was sent, and in which it arrived or was lost."""
    found: list[Data] = []
    under_way: dict[tuple[str, str, int], list[Data]] = {}
    actions = positions[-1].actions
    later = [(step, action) for step, action in enumerate(actions, 1) if action.kind != "start"]
    for step, action in [*[(0, start) for start in model.starts(actions)], *later]:
        if action.sender:
            queue = under_way[action.sender, action.peer, action.what]
            if action.kind == "repeat":
                found.append({**queue[0], "ended": step})
            else:
                queue.pop(0).update(ended=step, lost=action.kind == "lose")
        if action.kind not in ("lose", "stop"):
            before = positions[max(step - 1, 0)]
            for to, number in model.outcome(before.judge.space.locals(before.state)[action.peer], action).sent:
                kind = model.under_way((action.peer, to), number).kind
                found.append({"src": action.peer, "dst": to, "kind": kind, "sent": step, "ended": None, "lost": False})
                under_way.setdefault((action.peer, to, number), []).append(found[-1])
        for key in [key for key in under_way if key[1] in positions[step].judge.space.down]:
            for message in under_way.pop(key):
                message.update(ended=step, lost=True)
    return sorted(found, key=lambda message: message["sent"])


def _lanes(model: Model, positions: Sequence[Position]) -> Data:
    """What stands on the lines of the peers: crashes, and one change of each step."""
    changes, crashes = [], []
    for step, now in enumerate(positions[1:], 1):
        peer, kind = now.actions[-1].peer, now.actions[-1].kind
        if kind in ("restart", "stop") or now.error:
            crashes.append({"peer": peer, "step": step, "restarts": kind == "restart" and not now.error})
        elif kind != "lose":
            old, new = _attributes(model, peer, positions[step - 1]), _attributes(model, peer, now)
            text = next((f"{name}={value}" for name, value in new.items() if old.get(name) != value), "")
            changes.append({"peer": peer, "time": step, "text": text})
    return {"changes": changes, "crashes": crashes}


def picture(play: Stepping) -> str:
    """The steps so far as SVG, for a saved notebook."""
    return still(play.timeline, ring=True, plot=bool(play.steps))
