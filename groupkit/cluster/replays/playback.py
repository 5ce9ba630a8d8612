"""Makes the recorded calls of a run again, in a new cluster. ``replay`` and ``fork`` both use it.

A run follows from its seed and from the calls that came from outside: faults, commands and queries. The recorder keeps
each call with its time and with the number of events before it. While a ``Playback`` has calls left, the world lets it
run the events, and it makes each call in between. Calls are no events, so they change no number of a message.

Several events can have one time. What must hold for the order within such a moment:

- While the run is as recorded, a call has exactly its recorded place. So the run has the digest of the recording.
- A change may have no effect. But once a call has found another number of events before it, places mean nothing. Then
  each call comes after all events and timeouts of its moment, as after a ``clock.sleep``. Calls in a row stay in a row.
"""

from __future__ import annotations

import logging
import math
import weakref
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Callable, Iterable
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit import printing
from groupkit.cluster.actions import do
from groupkit.cluster.as_python import as_python
from groupkit.cluster.errors import ChangeFailed, GroupTerminated
from groupkit.cluster.groups.member import Member
from groupkit.cluster.network import nodes_of, raft_of, run_of
from groupkit.cluster.run import VERBS
from groupkit.plain.revival import revived
from groupkit.runtime.futures import on_new_wait
from groupkit.sim import links
from groupkit.sim.faults import UnknownPeer
from groupkit.sim.world import SAME
from groupkit.timeline.verbs import DESCRIPTIONS

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.sim.recorder import Input, Recorder

REQUESTS: Final = frozenset({"submit", "query", "administer", "request"})  # of a client to one peer
GIVING_UP: Final = frozenset({"withdraw", "give_up"})  # the timeout of a request has run out
OF_FORKS: Final = frozenset({"reseed", "skip_random_faults", "stop_random_faults"})
KNOWN: Final = frozenset({*VERBS, *REQUESTS, *GIVING_UP, *OF_FORKS, "add_peer", "leave", "at", "offline", "undrop"})
IMPOSSIBLE: Final = (UnknownPeer, links.NotInFlight, ChangeFailed, GroupTerminated, ValueError)
MOST_NAMED: Final = 5  # calls that have become impossible
_log = logging.getLogger("groupkit")


class Call(NamedTuple):
    """A recorded call, made at ``time`` after so many ``events``. docs/recording.md lists the verbs."""

    events: int
    time: float
    verb: str
    arguments: tuple[Any, ...]

    @property
    def action(self) -> tuple[str, tuple[Any, ...]]:
        """The verb and its arguments; of a call of ``at``, those of the fault that it plans."""
        if self.verb == "at":
            return self.arguments[1], self.arguments[2:]
        return self.verb, self.arguments

    @property
    def due(self) -> float:
        """When it takes effect, in virtual seconds."""
        return float(self.time + self.arguments[0]) if self.verb == "at" else self.time


def calls_of(inputs: Iterable[Input]) -> list[Call]:
    """The calls among the ``inputs`` of a recorder."""
    return [Call(events, time, verb, tuple(arguments)) for events, time, verb, *arguments in inputs]


def check_repeatable(calls: Iterable[Call]) -> None:
    """``ValueError`` if one of the calls cannot be made again."""
    for call in calls:
        if call.verb not in KNOWN:
            raise ValueError(
                f"the recording has an input {call.verb!r} that this groupkit does not know: use the one that wrote it"
            )
        if call.verb in ("drop", "at") and call.action[0] == "drop":
            raise ValueError("this run had a drop rule: its predicate is code, which a recording does not hold")


def add_origin(recorder: Recorder, sentence: str) -> None:
    """Add a sentence to what ``timeline.origin`` says of this run, unless it is there."""
    sentences = recorder.meta.get("origin", [])
    if sentence not in sentences:
        recorder.meta["origin"] = [*sentences, sentence]


class Playback:
    """Makes ``calls`` in ``cluster``, each at its time. ``recording`` is the run that they come from.

    ``changed`` says that the cluster may differ from the recording by now.
    """

    def __init__(self, cluster: Cluster, recording: Recorder, calls: Iterable[Call]) -> None:
        self.changed = False
        self._cluster = weakref.ref(cluster)  # the world must not keep a forgotten cluster alive
        self._run = run_of(cluster)
        self._world = self._run.world
        self._recording, self._recorder = recording, cluster.recorder
        self._calls = deque(calls)
        self._last = Call(0, -math.inf, "", ())  # the call that was made last
        self._in_step = True  # so far each call had its recorded number of events before it
        self._inputs_then = 0  # how many calls were recorded here after it
        self._named: set[str] = set()
        self._world.playback = self if self._calls else None

    # -- what the world asks

    def next_time(self) -> float:
        """When the next call is due."""
        return self._calls[0].time

    def run(self, until: float, most: int) -> int:
        """As ``World.run``, with the calls between the events."""
        world, calls, ran = self._world, self._calls, 0
        world.woken = False
        while calls and calls[0].time <= until + SAME:
            if ran == most or world.woken:
                return ran
            ran += self._step(most - ran)
        return ran if ran == most or world.woken else ran + world.run_events(until, most - ran)

    # -- to a place in the run, at once

    def play_before(self, time: float, stops: Callable[[Call], bool] = lambda call: True) -> None:
        """Play up to the moment ``time``. In it, go on until a planned fault is next, or a call that ``stops``."""
        world, calls = self._world, self._calls
        while world.next_time() < time - SAME:
            world.run(time - 2 * SAME, 10_000)
        while world.next_time() <= time + SAME and not self._run.next_event_is_fault(time):
            if calls and calls[0].time <= time + SAME:
                if not self._event_comes_first() and stops(calls[0]):
                    break
                self._step(1)
            else:
                world.run_events(time, 1)
        world.now = max(world.now, min(time, world.next_time()))

    def play_all(self, time: float, events: int | None) -> None:
        """Make all calls, and play to ``time``. ``events``: how many had run then; None: all of that moment."""
        world = self._world
        while self._calls:
            self._step(10_000)
        if events is None:
            while world.next_time() <= time + SAME:
                world.run_events(time, 10_000)
        else:
            while world.events < events and world.next_time() <= time + SAME:
                world.run_events(time, events - world.events)
        world.now = max(world.now, time)

    # -- one step

    def _step(self, most: int) -> int:
        """Run at most ``most`` events that come before the next call, or else make it. Returns how many ran."""
        world, call = self._world, self._calls[0]
        if world.next_time() < call.time - SAME:
            return world.run_events(call.time - 2 * SAME, most)
        if self._event_comes_first():
            return world.run_events(call.time, 1)
        if self.changed and not (self._follows_directly() or self._event_is_due()) and world.ring_alarm(call.time):
            return 0
        world.now = max(world.now, call.time)
        self._calls.popleft()
        if not self._calls:
            world.playback = None
        self.make(call.verb, *call.arguments)
        self._last, self._in_step = call, self._in_step and world.events == call.events
        return 0

    def _event_comes_first(self) -> bool:
        """Whether an event of the moment of the next call runs before that call."""
        world, call = self._world, self._calls[0]
        self.changed |= len(self._recorder.inputs) != self._inputs_then  # the user has made a call
        has_its_place = self._in_step and world.events == call.events
        if self.changed and world.now < call.time - SAME:  # nothing of this moment can have led to the call
            has_its_place = False
        return self._event_is_due() and not has_its_place and not self._follows_directly()

    def _event_is_due(self) -> bool:
        """Whether an event is left in the moment of the next call."""
        heap = self._world.heap
        return bool(heap) and heap[0][0] <= self._calls[0].time + SAME

    def _follows_directly(self) -> bool:
        """Whether nothing has happened in the recording between the last call and the next one."""
        call, last = self._calls[0], self._last
        return (call.events, call.time) == (last.events, last.time)

    def make(self, verb: str, *arguments: Any) -> None:
        """Make one call now. If it has become impossible, the timeline says so."""
        cluster, pump = self._cluster(), self._run.pump
        if cluster is None:
            return
        # Nobody awaits the futures of these calls, so they must not receive an error that is meant for the user.
        news, pump.news, token = pump.news, None, on_new_wait.set(None)
        try:
            if verb == "offline":
                self._act(cluster, *arguments, was_down=True)
            elif verb in GIVING_UP:
                self._give_up(cluster, verb, arguments)
            elif verb in OF_FORKS:
                self._run.change_luck(verb, *arguments)
            elif verb != "undrop":  # its rule was left out
                self._act(cluster, verb, *arguments)
        finally:
            on_new_wait.reset(token)
            pump.news = news or pump.news
        self._inputs_then = len(self._recorder.inputs)

    def _act(self, cluster: Cluster, verb: str, *recorded: Any, was_down: bool = False) -> None:
        arguments = revived(recorded, cluster.machine)
        if not self.changed:
            do(cluster, verb, *arguments)
            return
        try:
            do(cluster, verb, *self._with_own_message(verb, arguments))
        except IMPOSSIBLE as error:
            self._name(f"{as_python(verb, *arguments)} has become impossible", str(error))
            return
        if verb in REQUESTS and not was_down and self._recorder.inputs[-1][2] == "offline":
            self._name(f"Recorded calls to {arguments[0]} fail", "it is down")

    def _give_up(self, cluster: Cluster, verb: str, arguments: tuple[Any, ...]) -> None:
        """A client has given up here. The request has its timeout, which only has to ring at this place."""
        inputs = self._recorder.inputs
        before = len(inputs)
        while len(inputs) == before and self._world.ring_alarm(self._world.now):
            pass
        if len(inputs) > before or self.changed:
            return
        if verb == "give_up":  # up to format 5, requests were recorded without their timeouts
            nodes_of(cluster).give_up(*arguments)
        else:
            peer, *details = arguments
            Member(self._run, raft_of(cluster).host(peer)).withdraw(*details)

    def _with_own_message(self, verb: str, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        """The arguments; in a fault of a message, with the number that this message has here."""
        if verb == "at":
            after, planned, *rest = arguments
            return after, planned, *self._with_own_message(planned, tuple(rest))
        if verb not in VERBS or DESCRIPTIONS[verb].acts_on != "message":
            return arguments
        number, *rest = arguments
        place = bisect_left(self._recording.sent, number, key=itemgetter(0))
        for recorded, time, *_ in self._recording.sent[place : place + 1]:
            theirs, ours = _sent_at(self._recording, time), _sent_at(self._recorder, time)
            for their_number, our_number in zip(theirs, ours):
                if their_number == recorded == number and theirs[number] == ours[our_number]:
                    return our_number, *rest
        raise links.NotInFlight("that message was not sent in this run")

    def _name(self, what: str, why: str) -> None:
        if what in self._named or len(self._named) > MOST_NAMED:
            return
        self._named.add(what)
        text = f"{what} at {self._world.now:.3f} s: {why}."
        if len(self._named) > MOST_NAMED:
            text = f"More calls have become impossible from {self._world.now:.3f} s on."
        add_origin(self._recorder, text)
        if not printing.silenced():
            _log.warning("in the fork: %s", text)


def _sent_at(recorder: Recorder, time: float) -> dict[int, tuple[str, str, str]]:
    """Source, destination and kind of the messages that were sent at ``time``, by their numbers."""
    sent = recorder.sent
    of_moment = sent[bisect_left(sent, time, key=itemgetter(1)) : bisect_right(sent, time, key=itemgetter(1))]
    return {number: (src, dst, message.kind) for number, _, _, src, dst, message in recorder.opened(of_moment)}
