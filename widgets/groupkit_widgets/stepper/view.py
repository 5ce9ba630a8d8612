"""Converts a position of a ``Stepper`` to plain data for the browser. ``types.js`` describes the fields.

In a ``Stepper``, the user chooses each event of a run by hand. A ``Position`` is the state after some steps, together
with the ``choices`` for the next step. The ``Board`` holds the invariants, the limits on faults, and an optional goal.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any, Final

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.experiments.explore.manual.effects import effects
from groupkit.experiments.explore.manual.position import Board, Effect, Position
from groupkit.experiments.explore.models.model import Action, ProtocolModel
from groupkit.experiments.explore.notes import overtaken
from groupkit.timeline.command_labels import command_label
from groupkit_widgets.stepper.diagram import Diagram, term_class, token
from groupkit_widgets.stepper.symbols import PeerSigns, signs

QUICK_SEARCH: Final = 200  # The number of states that are searched after each step to see if the goal is reachable.
FEW_CELLS: Final = 6  # If a log is longer than this, the prefix that all peers share is collapsed.
FAULT_LABELS: Final = {"lose": "lose", "repeat": "twice", "restart": "crash", "stop": "stay down"}
Data = dict[str, Any]
MAX_LABEL_LENGTH = 15  # The number of characters that fit into a cell of a log.


def view(board: Board, positions: Sequence[Position], place: int, story: Sequence[str] = ()) -> Data:
    """Returns ``positions[place]`` as plain data. Any later positions are those that the *Next* button leads to.

    The lines of ``story`` are shown at the initial position, in place of the effects of the last step.
    """
    now, model = positions[place], board.model
    # Why the goal is unreachable. "" if it is reachable, and None if that is unknown.
    stuck = board.why_goal_unreachable(now, QUICK_SEARCH)
    space = now.judge.space
    # How much of each limit remains. ``space.stops`` counts the peers that earlier steps have stopped permanently.
    left = space.left(now.state)._asdict() | {"down": board.limits.down - space.stops}
    violation = now.violation or stuck or ""
    notes: list[str] = []
    if violation:
        notes += overtaken(model, now.actions)  # Adds a note if a timer expired before one that was due earlier.
        notes += model.assumptions() if stuck else board.warnings()
    if now.error:
        notes.append("The peers are shown as they were before this step.")
    done = [Effect("state", line) for line in story] if story and not place else effects(positions[: place + 1])
    everyone = [signs(now, peer) for peer in model.peers]
    folded = _folded([one.log for one in everyone])
    # The browser keeps one peer in view: the peer of the last step or, at the initial position, that of the next step.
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
        "peers": [_peer(peer, positions[max(place - 1, 0)], now, folded, everyone) for peer in model.peers],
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
        if board.open_starts(now):  # Nothing is checked until the user has made each peer's initial random choices.
            state = "open"
        else:
            state = "broken" if why_broken else "holds"
        yield {"text": board.titled(name_of(check)).replace("<lambda>", f"invariant {number}"), "state": state}
    if (goal := board.goal) is not None:
        if stuck is None:  # The quick search was inconclusive.
            text, state = "is not reached yet", "open"
        elif stuck:
            text, state = "can no longer be reached", "broken"
        elif now.judge.reached(now.state, goal):
            text, state = "is reached", "holds"
        else:
            text, state = "can still be reached", "open"
        yield {"text": f"{goal.name} {text}", "state": state}


def _folded(logs: Sequence[Sequence[tuple[int, str]] | None]) -> int:
    """Returns how many entries at the start of the logs are collapsed. The last shared entry always stays visible."""
    known = [log for log in logs if log is not None]
    shared = len(list(takewhile(lambda entries: len(set(entries)) == 1, zip(*known))))
    folded = min(shared - 1, max(map(len, known), default=0) - FEW_CELLS + 1)
    return folded if folded > 1 else 0  # A single entry is not worth collapsing.


def _peer(peer: str, before: Position, now: Position, folded: int, everyone: list[PeerSigns]) -> Data:
    """Returns the data for a peer's card: symbols, attributes before and after the last step, and fault buttons."""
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
        "log": None if new.log is None else list(_log_cells(new, everyone))[folded:],
        "values": [
            {"name": name, "value": value, "before": old.values.get(name, "not set")}
            for name, value in new.values.items()
        ],
        "faults": faults,
    }


def _log_cells(peer: PeerSigns, everyone: list[PeerSigns]) -> Iterator[Data]:
    for index, (term, text) in enumerate(peer.log or (), 1):
        rivals = [other.commands[index - 1] for other in everyone if index <= len(other.commands)]
        yield {
            "text": text,
            "label": command_label(peer.commands[index - 1], MAX_LABEL_LENGTH, rivals),
            "term": term,
            "colour": term_class(term),
            "committed": index <= peer.committed,
        }


def _event(step: str, action: Action, faults: list[Data], waits: str = "") -> Data:
    """Returns one line of the event list. ``waits`` is the reason why the event cannot happen yet, or "" if it can."""
    return {"step": step, "kind": action.kind, "faults": faults, "waits": waits}


def _button(step: str, action: Action) -> Data:
    """Returns the button for a fault. Clicking it takes the step whose description is ``step``."""
    return {"label": FAULT_LABELS[action.kind] + (f", draws {action.drawn}" if action.draws else ""), "step": step}


def _events(model: ProtocolModel, now: Position) -> list[Data]:
    """Returns the events that can happen next, followed by the blocked messages and timers, each with the reason."""
    faults: dict[Action, list[Data]] = {}  # Maps the delivery of a message to its "lose" and "twice" buttons.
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
        if action not in listed:  # The action cannot be chosen at present. Only messages have a ``sender``.
            why = "behind an earlier one" if action.sender else "limit of timers"
            events.append(_event(model.sentence(action), action, [], why))
        listed.discard(action)  # An identical message that is queued behind this one has to wait.
    return events
