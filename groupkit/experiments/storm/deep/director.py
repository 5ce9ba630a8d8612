"""Turns the rounds of a deep storm into actions, while the cluster runs.

``Director.actions`` is an asynchronous generator: ``play`` takes one action from it, does it at its time, and asks for
the next. In between, the director sleeps. ``DirectedRun.on_step`` sees each step of the nodes. If a tactic has a
use for a step, it plans an action and wakes the director.

The director never touches the cluster itself, and to sleep or to watch changes no run. So its actions alone repeat the
run. Their times are whole milliseconds, a little after the step. That reads well in a script, and leaves room for the
small shifts that shrinking causes.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import AsyncGenerator, Hashable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import TYPE_CHECKING, Final

from groupkit.cluster.network import nodes_of, run_of
from groupkit.experiments.storm.actions import Call, NewestMessage, RawAction, StormAction, in_time_order
from groupkit.experiments.storm.deep.budget import FEWEST_ROUNDS, SHARE_PER_RUN, share_spent
from groupkit.experiments.storm.deep.rounds import Round, draw_rounds
from groupkit.experiments.storm.deep.steps import Step, StepWatcher
from groupkit.experiments.storm.deep.strikes import Strikes
from groupkit.experiments.storm.deep.time_scale import TimeScale
from groupkit.experiments.storm.deep.workload import Workload
from groupkit.sim.world import Seeds

if TYPE_CHECKING:
    from groupkit.check.models import Model
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.plan import MakeValue
    from groupkit.runtime.futures import Wait

ROUND_SCALES: Final = 4  # how long a round waits for answers, as a multiple of the time scale
ROUNDS_PER_SECOND: Final = 4  # at most, on average, in a storm with ``seconds``
LEARNING_SECONDS: Final = 30.0  # the longest wait while the time scale is learned
LEARNING_EVENTS: Final = 1500  # the most events in that wait
MOST_SILENT_ROUNDS: Final = 3  # in a row without an answer; then the run ends
MOST_LATE_MESSAGES: Final = 4  # of one kind in a round: a copy may cause further messages, which are copied in turn
LITTLE_ROOM: Final = 10  # for writes without an answer, see ``Workload.room``
READ_SHARE: Final = 0.3  # of the requests for which no tactic asks for a read
FOLLOW_SHARE: Final = 0.6  # of the answers, see ``Round.follows``
STEP_SHARE: Final = 0.2  # of the new steps end a round with ``end="step"``


@dataclass(eq=False)
class Director:
    """Chooses the actions of a deep storm. Each call of ``actions`` is a new run.

    Shrinking gives ``rounds`` and ``scale``. Without them, the rounds are drawn from the seed, and the time scale is
    learned. After a run, ``played``, ``learned`` and ``used`` have its rounds, its time scale, and its kinds of faults.
    """

    seed: int
    kinds: Sequence[str]  # of the faults that are allowed
    latency: tuple[float, float]
    seconds: float | None  # how long the faults last; None: for some rounds
    requests: MakeValue | None
    model: Model | None
    timestamps: bool  # whether the requests hold the time at which they were made
    rounds: Sequence[Round] | None = None
    scale: float | None = None
    run_class: type[DirectedRun] | None = None  # a subclass with other tactics
    rest: float = 0.0  # seconds for which the last fault stays after the last request
    runs_before: int = 0  # see ``for_next_run``
    spent_before: float = 0.0  # the share of the budget that these runs have used
    spent: float = field(default=0.0, init=False)  # the same with the last run
    played: list[Round] = field(default_factory=list, init=False)
    learned: float = field(default=0.0, init=False)
    used: set[str] = field(default_factory=set, init=False)
    full_since: float | None = field(default=None, init=False)  # since then the run has had no room for a write

    async def actions(self, cluster: Cluster) -> AsyncGenerator[StormAction, None]:
        """Yields the actions for ``cluster``. The caller does each at its time, before it asks for the next."""
        run = (self.run_class or DirectedRun)(self, cluster)
        self.played, self.used, self.full_since = [], run.strikes.used, None
        watcher = StepWatcher(cluster, run.on_step)
        try:
            for tactics in run.rounds():
                run.begin(tactics, with_faults=bool(self.played))
                self.played.append(tactics)
                while not run.round_is_over():
                    for action in await run.next_actions():
                        yield action
                await run.keep_pace()
            if self.rest:
                await cluster.clock.advance(self.rest)
        finally:
            self.learned, self.spent = run.scale.seconds, run.spent()
            watcher.stop()

    def for_next_run(self) -> Director | None:
        """Returns a director with other rounds, or None if the run of this one has left too little of the budget.

        A run ends early if the protocol no longer answers, or if its history gets too hard to check.
        """
        if self.spent + 2 * SHARE_PER_RUN >= 1:
            return None
        return replace(self, runs_before=self.runs_before + 1, spent_before=self.spent + SHARE_PER_RUN)

    def stream(self, purpose: str) -> Random:
        """Returns new random numbers for one purpose in the present run."""
        return Seeds(self.seed).stream(f"{purpose} {self.runs_before}" if self.runs_before else purpose)


@dataclass
class _Progress:
    """How far one round has come. Times are virtual seconds."""

    began: float
    events_before: int  # of the run, when the round began
    next_poll: float
    deadline: float = 0.0
    is_timed: bool = False  # it lasts until the deadline, however many answers come
    has_ended: bool = False  # before the deadline, by a step
    answers: int = 0  # from outside the victim's side
    late: Counter[str] = field(default_factory=Counter)  # the messages that were made late, by kind


class DirectedRun:
    """The state of a ``Director`` in one run."""

    def __init__(self, director: Director, cluster: Cluster) -> None:
        self._director, self._clock, self._world = director, cluster.clock, run_of(cluster).world
        nodes = nodes_of(cluster)
        self._hosts = nodes.hosts
        _, self._latency = director.latency
        self._last_time = director.seconds or math.inf
        self.strikes = Strikes(self._hosts, director.kinds, director.latency)
        self.scale = TimeScale(self._latency, director.scale, director.stream("deep scale"))
        self._workload: Workload | None = None
        self._takers: list[str] = []  # the peers that get requests
        if director.requests is not None:
            random, history = director.stream("deep requests"), nodes.growing_history()
            self._workload = Workload(director.requests, director.model, random, history, director.timestamps)
            self._takers = nodes.client_peers(None)

        self._tactics, self._random, self._round = Round(0), Random(0), _Progress(0.0, 0, 0.0)  # see ``begin``
        self._planned: list[RawAction] = []  # faults, each with its time
        self._asked: list[tuple[str, bool]] = []  # requests that are due: the peer, and whether to read
        self._sleep: Wait[None] | None = None
        self._seen: dict[Hashable, float] = {}  # when each sort of step was last seen
        self._late_kinds: dict[str, tuple[float, str]] = {}  # see ``_make_late``
        self._last = Step(next(iter(self._hosts)), "", [], False)  # the latest progress: its peer is the next victim
        self._key: Hashable = None if self._workload is None else self._workload.written  # that the majority writes
        self._side_keys: dict[str, Hashable] = {}  # the key that each peer on the victim's side writes
        self._has_clients = bool(self._takers)  # also true once the protocol's own clients have got an answer
        self._forwards = False  # whether a peer was seen to forward a request
        self._silent_rounds = 0
        self._actions = self._timer_messages = 0  # for ``share_spent``

    # -- rounds

    def rounds(self) -> Iterator[Round]:
        """Yields the rounds, for ``seconds`` or else as long as another one is worth its time."""
        director, is_full = self._director, False
        for tactics in director.rounds or draw_rounds(director.stream("deep")):
            # Writes that are on their way take room, too. So one round with only reads shows whether it is used up.
            was_full, is_full = is_full, self._room() <= 0
            if self._next_time() >= self._last_time:
                return
            is_stuck = (was_full and is_full) or self._silent_rounds >= MOST_SILENT_ROUNDS
            if director.seconds is None and (is_stuck or self.spent() >= 1):
                return
            yield tactics

    async def keep_pace(self) -> None:
        """Rests after some rounds, if they were too quick for a storm with ``seconds``.

        No budget ends such a storm. Without failovers a round takes milliseconds, and the requests would pile up.
        """
        rounds = len(self._director.played)
        rest = min(rounds / ROUNDS_PER_SECOND, self._last_time) - self._world.now
        if self._director.seconds is not None and rounds % FEWEST_ROUNDS == 0 and rest > 0:
            self._round.has_ended = True  # so that answers cause no further requests
            await self._clock.advance(rest)

    def spent(self) -> float:
        """Returns the share of the storm's budget that is used."""
        rounds, world = len(self._director.played), self._world
        share = share_spent(rounds, world.now, world.events, self._actions, self._timer_messages)
        return self._director.spent_before + share

    def begin(self, tactics: Round, with_faults: bool) -> None:
        """Plans the faults and the burst with which a round with these ``tactics`` begins."""
        if self.scale.learning:
            self.scale.note_timers(self._hosts.values())
        now, scale = self._next_time(), self.scale.seconds
        self._tactics, self._random = tactics, Random(tactics.seed)
        self._round = _Progress(began=now, events_before=self._world.events, next_poll=now)
        # Without faults, a protocol that was stuck can go on. If that has not helped, the faults begin again.
        if self._silent_rounds % MOST_SILENT_ROUNDS or not with_faults:
            self._planned += [(now, *call) for call in self.strikes.repair()]
        else:
            self._planned += self.strikes.begin(tactics, self._last, self._random, now, scale)
        if tactics.same_victim and len(self.strikes.side) > 1:
            # No failover is needed, so answers would end the round before the victim has reached its new company.
            self._round.next_poll += scale * self._random.uniform(0, 0.5)
        self._separate_keys()
        if self.strikes.side:
            burst = min(tactics.burst, self._room() // 2)
            self._asked += [(self.strikes.side[0], False)] * burst
        self._round.is_timed = not self._silent_rounds and (
            tactics.end == "time" or self.strikes.is_partial or not self._has_clients
        )
        if self._round.is_timed:
            self._round.deadline = now + scale * self._random.uniform(0, 3)
        else:
            self._round.deadline = now + scale * ROUND_SCALES

    def round_is_over(self) -> bool:
        """Whether the present round has ended. If so, notes whether it was silent."""
        now = self._world.now
        if self._next_time() >= self._last_time:
            return True
        if self._planned or (self._asked and not self._round.has_ended):
            return False
        if not self._round.has_ended and (now < self._round.deadline or self._waits_to_learn()):
            return False
        is_silent = not (self._round.has_ended or self._round.answers or self._round.is_timed)
        if is_silent and self.scale.learning:
            self.scale.note_wait(None)
        self._silent_rounds = self._silent_rounds + 1 if is_silent else 0
        return True

    def _waits_to_learn(self) -> bool:
        """Whether the round goes on after its deadline, since a failover may take longer than it seemed."""
        if not self.scale.learning or self._round.answers or self._round.is_timed:
            return False
        events = self._world.events - self._round.events_before
        return self._world.now < self._round.began + LEARNING_SECONDS and events < LEARNING_EVENTS

    def _separate_keys(self) -> None:
        """Lets the two sides write different keys.

        A write without an answer may take effect at any time. If the victim's burst had the key that the majority
        writes, it would explain why the majority's write has vanished.
        """
        self._side_keys = {name: self._side_keys.get(name, self._key) for name in self.strikes.side}
        if self._workload is not None and self.strikes.side:
            others = [key for key in self._workload.keys if key != self._side_keys[self.strikes.side[0]]]
            self._key = self._random.choice(others or self._workload.keys)

    # -- actions

    async def next_actions(self) -> Sequence[StormAction]:
        """Sleeps until something is due, and returns the actions of that moment.

        A call that finds nothing to do lets time pass, so every round ends.
        """
        due = min([self._round.next_poll, self._last_time, *[time for time, *_ in self._planned]])
        if self._round.deadline > self._world.now:
            due = min(due, self._round.deadline)
        is_idle = not self._asked and due <= self._next_time() < self._round.next_poll
        if not self._asked and due > self._next_time():
            self._sleep = self._clock.sleep(due - self._world.now)
            await self._sleep
            self._sleep = None
        now = self._next_time()
        if now >= self._last_time:
            return ()
        if now >= self._round.next_poll:
            self._poll(now)
        actions = [(now, *call) for time, *call in in_time_order(self._planned) if time <= now]
        self._planned = [action for action in self._planned if action[0] > now]
        asked, self._asked = self._asked, []
        actions += self._requests(asked, now)
        if not actions and (is_idle or not self._round.has_ended):
            await self._clock.advance(now - self._world.now)
        self._actions += len(actions)
        return in_time_order(actions)

    def _next_time(self) -> float:
        """Returns the time for an action: the next whole millisecond that is at least half a millisecond away."""
        return math.ceil(self._world.now * 1000 + 0.5) / 1000

    def _poll(self, now: float) -> None:
        """Asks the peers now and then, since only a request shows that one of them serves again."""
        rest = [peer for peer in self._takers if peer not in self.strikes.side] or self._takers
        if self.scale.learning and not self._round.answers:
            # The wait is measured, so ask all peers, and often at first.
            self._round.next_poll = now + 4 * self._latency + (now - self._round.began) / 2
            self._asked += [(peer, True) for peer in rest]
        else:
            self._round.next_poll = now + self.scale.seconds * self._random.random()
            if rest:
                self._ask(self._random.choice(rest))

    def _ask(self, peer: str) -> None:
        reads = self._round.answers < self._tactics.reads or self._random.random() < READ_SHARE
        # Before the first answer, a write is likely to stay open.
        self._asked.append((peer, reads or (not self._round.answers and self._room() < LITTLE_ROOM)))

    def _requests(self, asked: list[tuple[str, bool]], now: float) -> Iterator[RawAction]:
        """Yields writes of the key of each peer's side, and reads of what was written last or is written next."""
        workload, room = self._workload, self._room()
        for peer, reads in asked:
            if workload is None or peer not in self._takers:
                continue
            self._director.full_since = None if room > 0 else self._director.full_since or now
            if workload.can_read and (reads or room <= 0):
                key = self._random.choice((workload.written, workload.written, self._key))
                yield now, "request", peer, workload.request(now, True, key)
            elif room > 0:
                room -= 1
                yield now, "request", peer, workload.request(now, False, self._side_keys.get(peer, self._key))

    def _room(self) -> int:
        """Returns how many more writes may stay without an answer."""
        if self._workload is None:
            return 1
        self._workload.follow_answers()
        return self._workload.room

    # -- what the nodes do

    def on_step(self, step: Step) -> None:
        """Plans what the tactics of the round do after this step, and wakes the director for it."""
        if step.cause == "timer":
            # Timers with arguments mostly repeat the messages of one request. An ordinary storm has few of these.
            if not any(timer.arguments or timer.named for timer in self._hosts[step.peer].timers.by_key.values()):
                self._timer_messages += len(step.sent)
        elif step.cause == "client_request":
            self._forwards = True
        if self._round.has_ended:
            return
        planned = len(self._planned)
        if step.answered:
            self._on_answer(step)
        elif self._is_new(step) and step.peer not in self.strikes.side:
            self._on_new_step(step)
        if self._tactics.late_messages and not self._round.has_ended:
            self._make_late(step)
        if self._sleep is not None and (self._round.has_ended or self._asked or len(self._planned) > planned):
            self._sleep.resolve(None)

    def _is_new(self, step: Step) -> bool:
        """Whether the peer has not done this for a while. So heartbeats are not new, but the first of a leader is."""
        _, kind = step.sent[-1]
        sort, now = (step.peer, step.cause, kind, len(step.sent) > 1), self._world.now
        before, self._seen[sort] = self._seen.get(sort, -math.inf), now
        return now - before > self.scale.seconds and step.cause not in ("", "client_request")

    def _on_answer(self, step: Step) -> None:
        tactics, side = self._tactics, self.strikes.side
        self._has_clients = True
        if tactics.follows and self._takers and self._random.random() < FOLLOW_SHARE:
            peer = self._random.choice([*side, *self._takers])
            if peer in side:
                self._asked.append((peer, True))
            else:
                self._ask(peer)
        if step.peer in side:
            return
        if self.scale.learning and not self._round.answers:
            self.scale.note_timers(self._hosts.values())
            self.scale.note_wait(self._world.now - self._round.began)
        self._round.answers, self._last = self._round.answers + 1, step
        if self._round.is_timed:
            return
        if self._round.answers >= tactics.reads + tactics.more_answers:
            self._round.has_ended = True
        elif self._forwards and not side and self._takers:  # a forwarded request can be late, too
            self._ask(self._random.choice(self._takers))
        else:
            self._ask(step.peer)

    def _on_new_step(self, step: Step) -> None:
        end = self._tactics.end
        if step.is_broadcast:
            if not self._round.answers:
                self._last = step
            if self._tactics.greets:
                self._ask(step.peer)
        at_broadcast = end == "broadcast" and step.is_broadcast and step.cause != "timer"
        if at_broadcast or (end == "step" and self._random.random() < STEP_SHARE):
            self._last, self._round.has_ended = step, True

    def _make_late(self, step: Step) -> None:
        """Delays or repeats some of the messages of ``step``, by anything from one latency to several failovers.

        Only some kinds of messages are hit in a storm. If all were, the protocol would make no progress.
        """
        random = self._random
        for receiver, kind in dict.fromkeys(step.sent):
            if kind not in self._late_kinds:
                self._late_kinds[kind] = self._draw_lateness(kind)
            share, verb = self._late_kinds[kind]
            is_cut = (step.peer in self.strikes.side) != (receiver in self.strikes.side)
            if self._round.late[kind] < MOST_LATE_MESSAGES and not is_cut and random.random() < share:
                self._round.late[kind] += 1
                longest = ROUND_SCALES * self.scale.seconds
                seconds = self._latency * (longest / self._latency) ** (random.random() ** random.choice((1, 0.3)))
                call: Call = verb, NewestMessage(step.peer, receiver, kind), round(seconds, 3)
                self._planned.append((self._next_time(), *call))
                self.strikes.used |= {"reorder", "duplicate"} if verb == "duplicate_message" else {"reorder"}

    def _draw_lateness(self, kind: str) -> tuple[float, str]:
        """Returns which share of the messages of this kind is hit, and by which verb. A late copy is reordered, too."""
        random, allowed = self._director.stream(f"late {kind}"), self.strikes.kinds
        share = random.choice((0, 0.1, 0.3, 0.8)) if "reorder" in allowed else 0
        repeats = "duplicate" in allowed and random.random() < 2 / 3
        return share, "duplicate_message" if repeats else "delay_message"
