"""Converts a position of a ``Stepper`` to plain data for its page. ``types.js`` describes the fields.

In a ``Stepper`` the user chooses each event of a run by hand. A ``Position`` is the state after some steps, with the
``choices`` for the next one. The ``Board`` has the invariants, the limits on faults, and perhaps a goal to reach.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any, Final

from groupkit.cluster.invariants import name_of
from groupkit.experiments.explore.manual.effects import effects
from groupkit.experiments.explore.manual.position import Board, Effect, Position
from groupkit.experiments.explore.models.model import Action, ProtocolModel
from groupkit.experiments.explore.notes import overtaken
from groupkit_widgets.stepper.diagram import Diagram, term_class, token
from groupkit_widgets.stepper.signs import PeerSigns, signs

QUICK_SEARCH: Final = 200  # states that are tried after each step to reach the goal
FEW_CELLS: Final = 6  # of a longer log, the beginning that all peers share is folded
FAULT_LABELS: Final = {"lose": "lose", "repeat": "twice", "restart": "crash", "stop": "stay down"}
Data = dict[str, Any]


def view(board: Board, positions: Sequence[Position], place: int, story: Sequence[str] = ()) -> Data:
    """Returns the position at the index ``place`` as plain data. *Next* leads to the positions after it.

    The lines of a ``story`` are shown before the first step."""
    now, model = positions[place], board.model
    stuck = board.why_goal_unreachable(now, QUICK_SEARCH)  # the reason; "" if it is reachable; None if that is unknown
    space = now.judge.space
    # How much is left of each limit. ``space.stops`` counts the peers that steps have made stay down.
    left = space.left(now.state)._asdict() | {"down": board.limits.down - space.stops}
    violation = now.violation or stuck or ""
    notes: list[str] = []
    if violation:
        notes += overtaken(model, now.actions)  # a note if a timer ran out before one that was due earlier
        notes += model.assumptions() if stuck else board.warnings()
    if now.error:
        notes.append("The peers are shown as they were before this step.")
    done = [Effect("state", line) for line in story] if story and not place else effects(positions[: place + 1])
    folded = _folded([signs(now, peer).log for peer in model.peers])
    # The page keeps one peer in view: that of the last step, or at the beginning that of the first step to come.
    step = max(place, 1)
    peer_in_view = positions[step].actions[-1].peer if step < len(positions) else None
    return {
        "name": model.name,
        "off": board.subject.rules.off() if board.subject.rules else (),
        "steps": [position.sentence for position in positions[1:]],
        "place": place,
        "effects": [effect._asdict() for effect in done],
        "about": peer_in_view,
        "violation": board.titled(violation),
        "notes": notes,
        "checks": list(_checks(board, now, stuck)),
        "peers": [_peer(peer, positions[max(place - 1, 0)], now, folded) for peer in model.peers],
        "folded": folded,
        "events": _events(model, now),
        "left": ", ".join(
            f"{name} {left[name]}" for name in left if name != "requests" and getattr(board.limits, name)
        ),
        "diagram": Diagram(positions[: place + 1]).as_data(),
    }


def _checks(board: Board, now: Position, stuck: str | None) -> Iterator[Data]:
    """Yields each invariant, and then the goal, with its state: "holds", "broken" or "open"."""
    for number, (check, (why_broken, _)) in enumerate(zip(board.checks, now.verdicts), 1):
        if board.open_starts(now):  # nothing is checked until the user has chosen each peer's random start
            state = "open"
        else:
            state = "broken" if why_broken else "holds"
        yield {"text": board.titled(name_of(check)).replace("<lambda>", f"invariant {number}"), "state": state}
    if (goal := board.goal) is not None:
        if stuck is None:  # the quick search has not decided it
            text, state = "is not reached yet", "open"
        elif stuck:
            text, state = "can no longer be reached", "broken"
        elif now.judge.reached(now.state, goal):
            text, state = "is reached", "holds"
        else:
            text, state = "can still be reached", "open"
        yield {"text": f"{goal.name} {text}", "state": state}


def _folded(logs: Sequence[Sequence[tuple[int, str]] | None]) -> int:
    """Returns how many entries at the beginning of the logs get no cell. The last entry that all share keeps one."""
    known = [log for log in logs if log is not None]
    shared = len(list(takewhile(lambda entries: len(set(entries)) == 1, zip(*known))))
    folded = min(shared - 1, max(map(len, known), default=0) - FEW_CELLS + 1)
    return folded if folded > 1 else 0  # a single entry is not worth folding


def _peer(peer: str, before: Position, now: Position, folded: int) -> Data:
    """Returns the card of one peer: its signs, its attributes before and after the last step, and its faults."""
    old, new = signs(before, peer), signs(now, peer)
    faults = [
        _button(text, action)
        for text, action in now.choices.items()
        if action.peer == peer and action.kind in ("restart", "stop")
    ]
    return {
        "name": peer,
        "token": token(new, 10),
        "role": new.role,
        "term": new.term,
        "acted": now is not before and now.actions[-1].peer == peer and now.actions[-1].kind != "lose",
        "log": None if new.log is None else list(_log_cells(new))[folded:],
        "values": [
            {"name": name, "value": value, "before": old.values.get(name, "not set")}
            for name, value in new.values.items()
        ],
        "faults": faults,
    }


def _log_cells(peer: PeerSigns) -> Iterator[Data]:
    for index, (term, text) in enumerate(peer.log or (), 1):
        yield {"text": text, "term": term, "colour": term_class(term), "committed": index <= peer.committed}


def _event(step: str, action: Action, faults: list[Data], waits: str = "") -> Data:
    """Returns one line of the list of events. ``waits`` is the reason why the event cannot happen now, or ""."""
    return {"step": step, "kind": action.kind, "faults": faults, "waits": waits}


def _button(step: str, action: Action) -> Data:
    """Returns the button for a fault. A click on it takes the step with the sentence ``step``."""
    return {"label": FAULT_LABELS[action.kind] + (f", draws {action.drawn}" if action.draws else ""), "step": step}


def _events(model: ProtocolModel, now: Position) -> list[Data]:
    """Returns the events that can happen next, and then the messages and timers that have to wait, with the reason."""
    faults: dict[Action, list[Data]] = {}  # the delivery of a message -> its buttons "lose" and "twice"
    for text, action in now.choices.items():
        if action.kind in ("lose", "repeat"):
            faults.setdefault(action.event._replace(kind="deliver"), []).append(_button(text, action))
    possible = {text: action for text, action in now.choices.items() if action.kind not in FAULT_LABELS}
    events = [_event(text, action, faults.pop(action.event, [])) for text, action in possible.items()]
    if now.error or any(action.kind == "start" for action in possible.values()):
        return events
    space, listed = now.judge.space, {action.event for action in possible.values()}
    messages = [Action("deliver", to, number, sender) for (sender, to), number in space.messages(now.state)]
    timers = [action for state in space.locals(now.state).values() for action, _ in model.timers(state)]
    for action in [*messages, *timers]:
        if action not in listed:  # it is no choice now. Only messages have a ``sender``
            why = "behind an earlier one" if action.sender else "limit of timers"
            events.append(_event(model.sentence(action), action, [], why))
        listed.discard(action)  # an equal message behind this one has to wait
    return events
