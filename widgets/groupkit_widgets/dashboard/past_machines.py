"""Reconstructs the state of each peer's state machine at earlier times, which a recording does not contain.

The dashboard shows this state at each peer in its ring (the circle of peers), even when the user rewinds.

- groupkit's built-in machines are replayed: ``MachineHistory`` applies the recorded log entries to a new instance.
- A user-defined machine is not replayed, since its ``apply`` may have side effects. Only the states that a widget has
  shown are known, and ``note_machines`` caches them. At other times, the ring shows the commit index instead.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict, deque
from contextlib import suppress
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple
from weakref import WeakKeyDictionary

from groupkit import StateMachine
from groupkit.cluster.views import machine_texts
from groupkit.plain import BLANK, Voters, opened
from groupkit.raft.machine import Context
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import PeerState
from groupkit.timeline.schema import KIND, PEER, TIME
from groupkit.timeline.short_texts import is_shortened
from groupkit_widgets.dashboard.machines import MACHINES
from groupkit_widgets.dashboard.past import ROUNDING

if TYPE_CHECKING:
    from groupkit.pictures.page.json_data import Frame
    from groupkit.sim.recorder import Recorder, Row

STEPS_EACH_SIDE = 300  # The maximum number of steps to send per peer, on either side of the requested time.
MAX_CACHED_STATES = 5000  # Per peer.

# The displayed state of a machine, as (name, text) pairs. Numbers may follow a pair, to distinguish different values
# that have the same text.
StateTexts = tuple[tuple[Any, ...], ...]
LogPosition = tuple[int, Any]  # An entry's index and term. In Raft, they determine the whole log up to that entry.
LOG_START: LogPosition = (0, 0)


class Applied(NamedTuple):
    """A log entry that has been applied: the position of the previous entry, its command, and the resulting state."""

    before: LogPosition
    command: Any
    texts: StateTexts


class MachineHistory:
    """Replays a built-in state machine from the rows of a recording, which are passed to ``take`` one at a time.

    ``steps[peer]`` lists each change of the peer's commit index as (time, index, state). The state is None if it cannot
    be replayed.
    """

    def __init__(self, recorder: Recorder) -> None:
        self.steps: dict[str, list[tuple[float, int, StateTexts | None]]] = defaultdict(list)
        self._peers: dict[str, PeerState] = defaultdict(PeerState)
        self._new_machine = recorder.machine
        self._applied: dict[LogPosition, Applied] = {}
        self._machines: dict[LogPosition, StateMachine] = {}  # The state at the end of each log. Logs may diverge.
        self._can_replay = any(self._new_machine is kind for kind in MACHINES.values())
        if self._can_replay:
            self._applied[LOG_START] = Applied(LOG_START, BLANK, machine_texts(self._new_machine()))

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind == "violation":  # From here on, different entries may have the same position.
            self._can_replay = False
            self._applied.clear()
        if kind not in ("log", "applied", "committed", "state"):
            return
        peer, steps = self._peers[row[PEER]], self.steps[row[PEER]]
        if kind == "log" and self._can_replay:
            _, _, _, first, entries, _, _ = row
            before = _position_in_log(peer, first - 1)
            for index, (term, command, _) in enumerate(entries, first):
                self._apply(before, (index, term), command)
                before = index, term
        peer.take(row)
        _, last_index, _ = steps[-1] if steps else (None, None, None)
        if kind == "committed" or (kind == "state" and last_index != peer.committed):  # A restart resets the index.
            applied = self._applied.get(_position_in_log(peer, peer.committed))
            steps.append((row[TIME], peer.committed, applied and applied.texts))

    def _apply(self, before: LogPosition, position: LogPosition, command: Any) -> None:
        """Computes the state after the entry at ``position``, unless it is already known from another peer's log."""
        if position not in self._applied and before in self._applied:
            machine = self._machines.pop(before, None) or self._machine_at(before)
            with suppress(Exception):  # A command that raises an exception also stopped its peer in the real run.
                _run(machine, command)
                self._applied[position] = Applied(before, command, machine_texts(machine))
                self._machines[position] = machine

    def _machine_at(self, position: LogPosition) -> StateMachine:
        """Returns a new machine that has applied all entries up to ``position``."""
        machine: StateMachine = self._new_machine()
        commands = []
        while position != LOG_START:
            position, command, _ = self._applied[position]
            commands.append(command)
        for command in reversed(commands):
            _run(machine, command)
        return machine


def _position_in_log(peer: PeerState, index: int) -> LogPosition:
    """Returns the (index, term) of ``index`` in a peer's log. The term is None if the log no longer has the entry."""
    if (entry := peer.log.entry(index)) is not None:
        term, _, _ = entry
        return index, term
    if index == 0:
        return LOG_START
    if index == peer.log.last:  # The entry is in a snapshot, but the log knows its last term.
        return index, peer.log.term
    return index, None


def _run(machine: StateMachine, command: Any) -> None:
    if command is not BLANK and not isinstance(command, Voters):
        machine.apply(opened(command), Context())


_HISTORIES = ReaderCache(MachineHistory)
_CACHED_STATES: WeakKeyDictionary[Recorder, dict[str, deque[tuple[float, int, StateTexts]]]] = WeakKeyDictionary()
_time = itemgetter(0)


def note_machines(recorder: Recorder, view: Frame) -> None:
    """Caches the states of the machines in ``view``, which comes from ``network.view()``."""
    cached = _CACHED_STATES.setdefault(recorder, defaultdict(lambda: deque(maxlen=MAX_CACHED_STATES)))
    for name, peer in view["peers"].items():
        state = peer["committed"], peer.get("machine", ())
        if not cached[name] or cached[name][-1][1:] != state:
            cached[name].append((view["now"], *state))


def machines_around(recorder: Recorder, time: float) -> Frame:
    """Returns a response for the browser with the states of the machines near ``time``.

    "steps" holds a list of ``[time, state]`` for each peer. These lists are all complete between "from" and "to". As in
    other responses, "k" is the kind of message.
    """
    complete_from, complete_to = 0.0, recorder.now()
    shown: dict[str, list[list[Any]]] = {}
    for name, steps in _HISTORIES.of(recorder).steps.items():
        middle = bisect_right(steps, time + ROUNDING, key=_time)
        first, stop = max(0, middle - STEPS_EACH_SIDE), middle + STEPS_EACH_SIDE
        if first > 0:  # Earlier steps are omitted.
            complete_from = max(complete_from, _time(steps[first]))
        if stop < len(steps):  # Later steps are omitted.
            complete_to = min(complete_to, _time(steps[stop - 1]))
        cached = list(_CACHED_STATES.get(recorder, {}).get(name, ()))
        next_times = [*map(_time, steps[first + 1 : stop + 1]), recorder.now()]  # A step lasts until the next one.
        shown[name] = []
        for (since, index, texts), until in zip(steps[first:stop], next_times):
            state = _cached_state(cached, index, since, until) if texts is None else texts
            # A shortened text may hide a change, so add the index. Such texts are then equal only at the same index.
            state = tuple((*fact, index) if is_shortened(fact[1]) else fact for fact in state)
            shown[name].append([round(since, 6), state])
    return {"k": "machines", "from": min(time, complete_from), "to": max(time, complete_to), "steps": shown}


def _cached_state(cached: list[tuple[float, int, StateTexts]], index: int, since: float, until: float) -> StateTexts:
    """Returns the state that was cached for ``index`` between the two times, or a label with the index if none was."""
    for time, cached_index, texts in cached[
        bisect_left(cached, since, key=_time) : bisect_right(cached, until, key=_time)
    ]:
        # A peer that is down has no state. If it was cached at ``until``, the crash belongs to the next step.
        if cached_index == index and (texts or time < until):
            return texts
    return (("committed", str(index)),)
