"""Describes what one step of a ``Stepping`` did: its messages, timers, replies, printed lines and any exception.

Here, ``way`` is the list of a ``Stepping``'s positions, from the beginning to the current one. A *start* is the event
in which a peer starts up. It happens before the first step, unless it makes random choices (``draws``), in which case
it is a step of its own.
"""

from __future__ import annotations

import linecache
import sysconfig
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Final

from groupkit.experiments.explore.manual.position import Effect, Position
from groupkit.experiments.explore.manual.raft_effects import raft_effects
from groupkit.experiments.explore.models.model import Action, ProtocolModel, StepOutcome
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.plain import short_repr

LIBRARIES: Final = (str(Path(__file__).parents[3]), *map(sysconfig.get_path, ("stdlib", "purelib", "platlib")))
MAX_TRACEBACK_FRAMES: Final = 4  # how many of a traceback's innermost frames are shown


def effects(way: Sequence[Position]) -> list[Effect]:
    """Returns the effects of the last step of ``way``, or of the peers' starts if no step has been taken yet."""
    now = way[-1]
    model = now.judge.space.model
    if not now.actions:
        starts = [start for start in model.starts(()) if not start.draws]
        return [effect for start in starts for effect in _effects_of(model, start, way)]
    action = now.actions[-1]
    if action.kind == "lose":
        return [Effect("lost", f"{action.peer} never receives this message")]
    if action.kind == "stop":
        return [Effect("lost", f"{action.peer} is down: its timers end, and all messages to it are lost")]
    done = list(_effects_of(model, action, way))
    unchanged = way[-2].local_state(action.peer) == now.local_state(action.peer)
    nothing = "changes nothing and sends nothing" if unchanged else "sends nothing"
    return done or [Effect("state", f"{action.peer} {nothing}")]


def _effects_of(model: ProtocolModel, action: Action, way: Sequence[Position]) -> Iterator[Effect]:
    """Yields the effects of an event that a peer handles. ``way`` ends with the position after it."""
    peer = action.peer
    # -1 is a placeholder: a start has no state before it.
    before = -1 if action.kind == "start" else way[-2].local_state(peer)
    outcome = model.outcome(before, action)
    if action.kind == "restart":
        yield Effect("state", f"{peer} keeps only what is on its disk")
    if not isinstance(model, RaftModel):
        yield from _noted_effects(model, peer, outcome)
        yield from _message_effects(model, peer, outcome, way[-1].judge.space.down)
        yield from _timer_effects(model, action, before, outcome)
    elif action.kind != "start":
        yield from raft_effects(model, way, outcome)
        yield from _message_effects(model, peer, outcome, way[-1].judge.space.down)
        if ("timer",) in outcome.notes:
            yield Effect("timer", f"{peer} restarts its election timer")


def _noted_effects(model: ProtocolModel, peer: str, outcome: StepOutcome) -> Iterator[Effect]:
    """Yields what a user's node printed, sent to itself, replied to clients, or raised."""
    for note in outcome.notes:
        match note:
            case "print", line:
                yield Effect("print", f"{peer} prints: {line}")
            case "own", message:
                yield Effect("message", f"{peer} sends to itself: {message!r}")
            case ("answer" | "refusal") as kind, number, value:
                asked = model.describe(Action("request", peer, number))
                verb = "answers" if kind == "answer" else "refuses"
                yield Effect(kind, f"{peer} {verb} the request for {asked}: {short_repr(value, 200)}")
            case "raised", error, frames:
                yield Effect("error", "\n".join([f"{peer} raises {error}", *_source_lines(frames)]))


def _source_lines(frames: Sequence[tuple[str, int, str]]) -> Iterator[str]:
    """Yields the lines of a traceback that are in the user's code. ``frames`` holds (file, line number, function).

    If all frames are in libraries, as for an installed protocol, it yields the outermost frame, which is the handler's.
    """
    user_frames = [(file, number, function) for file, number, function in frames if not _is_library(file)]
    without_repeats = [frame for frame, _ in groupby(user_frames or frames[:1])]  # a recursion repeats its frame
    for file, number, function in without_repeats[-MAX_TRACEBACK_FRAMES:]:
        # Leave out the file of a notebook cell, which has a name such as 1234567.py.
        where = f" of {Path(file).name}" if Path(file).stem.isidentifier() else ""
        yield f"line {number}{where}, in {function}: {linecache.getline(file, number).strip()}".removesuffix(": ")


def _is_library(file: str) -> bool:
    return any(map(Path(file).is_relative_to, LIBRARIES))


def _message_effects(model: ProtocolModel, peer: str, outcome: StepOutcome, down: Iterable[str]) -> Iterator[Effect]:
    """Yields one sentence for each message that was sent, with all of its receivers."""
    receivers: dict[int, list[str]] = {}
    for to, number in outcome.sent:
        receivers.setdefault(number, []).append(f"{to} (down)" if to in down else to)
    for number, names in receivers.items():
        yield Effect("message", f"{peer} sends to {', '.join(names)}: {model.describe(Action('deliver', '', number))}")


def _timer_effects(model: ProtocolModel, action: Action, before: int, outcome: StepOutcome) -> Iterator[Effect]:
    """Yields the timers that a user's node cancelled, lost or set. ``before`` is its previous local state."""
    if outcome.error:
        return
    peer = action.peer
    # A timer is represented by the ``Action`` in which it expires. Exclude the one that has just expired, so that it is
    # not reported as cancelled.
    running = [] if action.kind == "start" else [timer for timer, _ in model.timers(before) if timer != action.event]

    def name(timer: Action) -> str:
        return model.describe(timer).removesuffix(f" of {peer} runs out")

    for timer in running:
        if timer not in dict(model.timers(outcome.state)):
            yield Effect("timer", f"{peer} {'loses' if action.kind == 'restart' else 'cancels'} {name(timer)}")
    for timer, bounds in outcome.timers.items():
        seconds = " to ".join(dict.fromkeys(f"{bound:.4g}" for bound in bounds))
        yield Effect("timer", f"{peer} {'restarts' if timer in running else 'sets'} {name(timer)}: {seconds} s")
