"""Runs a trial (a list of steps) once on two new state machines, the *original* and its *twin*, and compares them.

The machines see simulated ``time`` and ``random`` modules, so a trial is repeatable. As on real servers, they get
different random numbers, and the twin does its work slightly later than the original. However, both answer a query at
the same time, because a correct machine may hide records that have expired according to its own clock.

The run continues if the answers to a query differ, because a query may be deliberately random. Any other difference
ends the run.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Collection
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, field
from enum import Enum, auto
from random import Random
from typing import Any, Final

from groupkit.experiments.storm.trace import value_line
from groupkit.experiments.storm.twins.answers import equal_answers
from groupkit.experiments.storm.twins.trials import Step, Trial
from groupkit.plain import copied, short_repr
from groupkit.plain.differences import first_difference, looks_unclear
from groupkit.plain.objects import set_state, state_of
from groupkit.raft.fingerprints import same
from groupkit.raft.machine import ApplyError, Context, Replica, StateMachine
from groupkit.raft.machine_equality import machines_equal
from groupkit.runtime.apps.time_and_random import TimeAndRandom
from groupkit.runtime.apps.virtual_time import Clocks
from groupkit.sim.world import World

MakeMachine = Callable[[], StateMachine]
DEFAULT_CLOCK: Final = (1_800_000_000.25, 1000.25)  # Used if a trial has no "clock" step.
STEP_SECONDS: Final = 0.002
TWIN_DELAY_SECONDS: Final = STEP_SECONDS / 2  # Less than a step, so that the twin's clock never goes back.


class Kind(Enum):
    """What went wrong at a step."""

    RESULT = auto()  # The results differ, or only the twin's ``apply`` raised an error.
    ANSWER = auto()
    SNAPSHOT = auto()
    APPLY_ERROR = auto()  # The original's ``apply`` raised an error.
    SNAPSHOT_ERROR = auto()  # ``snapshot`` or ``restore`` raised an error.


@dataclass(frozen=True)
class Difference:
    """A difference between the two machines at the step with index ``place``.

    ``original`` and ``twin`` describe what each machine did, such as "returns 3".
    """

    kind: Kind
    place: int
    original: str
    twin: str = ""
    error: BaseException | None = None
    only_order: bool = False  # The two results have the same items, in a different order.
    closer_look: str = ""  # Says where the values differ, if ``original`` and ``twin`` do not show that.


@dataclass
class Played:
    """The outcome of running a trial once."""

    fatal: Difference | None = None  # The difference that ended the run.
    answers: dict[int, Difference] = field(default_factory=dict)  # The answers that differ, keyed by step index.
    equal_answers: int = 0
    reordered_answers: int = 0  # How many of the equal answers were equal only if order is ignored.
    failed_queries: int = 0  # How many queries raised the same type of error on both machines.
    attributes: set[str] = field(default_factory=set)  # The original's attribute names when the twin was disturbed.

    @property
    def differences(self) -> list[Difference]:
        """All differences, in the order of their steps."""
        if self.fatal is None:
            return list(self.answers.values())
        return [*self.answers.values(), self.fatal]


@dataclass(slots=True)
class Outcome:
    """What a call of ``apply`` or ``query`` returned or raised."""

    value: Any = None
    error: Exception | None = None

    def __str__(self) -> str:
        if self.error is not None:
            return f"raises {short_repr(self.error)}"
        return f"returns {value_line(self.value)}"

    def answers_like(self, other: Outcome, tolerance: float = 0.0) -> bool:
        """Whether two queries have returned equal answers (see ``equal_answers``), or raised the same type of error."""
        return type(self.error) is type(other.error) and equal_answers(self.value, other.value, tolerance)


def closer_look(ours: Any, theirs: Any, name: str, shown: Callable[[Any], str] = value_line) -> str:
    """Returns a sentence that says where two values differ, referring to them as ``name``.

    Returns "" if formatting the values with ``shown`` already makes the difference visible.
    """
    texts = shown(ours), shown(theirs)
    is_cut = any(text.endswith("…") for text in texts)
    if not (is_cut or looks_unclear(*texts)):
        return ""
    found = first_difference(ours, theirs, same)
    if found is None:
        return ""
    return f"The first difference: {name}{found.path} is {found.ours} on one machine, and {found.theirs} on the other."


def apply_command(machine: StateMachine, command: Any, index: int, term: int = 1) -> Outcome:
    """Applies a copy of ``command`` as the log entry with the given index and term."""
    context = Context()
    context._index, context._term = index, term
    try:
        return Outcome(machine.apply(_own_copy(command), context))
    except Exception as error:
        return Outcome(error=error)


def answer_query(machine: StateMachine, query: Any) -> Outcome:
    """Runs a copy of ``query`` on ``machine``."""
    try:
        return Outcome(machine.query(_own_copy(query)))
    except Exception as error:
        return Outcome(error=error)


def _own_copy(value: Any) -> Any:
    """Returns a copy of ``value`` that a machine may modify.

    This uses pickle, because ``deepcopy`` would account for half of a trial's running time.
    """
    try:
        return pickle.loads(pickle.dumps(value))
    except Exception:  # For example, instances of a local class cannot be pickled.
        return copied(value)


class Pair:
    """The two machines for one run of a trial. Call ``play`` only once.

    The keyword arguments are used to search for the cause of a difference. Each value of ``attempt`` gives different
    random numbers. With ``disturb=False``, the twin is not restarted, does not miss commands, and gets no extra
    queries. ``repaired`` lists attributes that are copied from the original to the twin after each disturbance.
    """

    def __init__(
        self, make: MakeMachine, trial: Trial, *, attempt: int = 0, disturb: bool = True, repaired: Collection[str] = ()
    ) -> None:
        self._steps = trial.steps
        self._disturb = disturb
        self._repaired = repaired
        self._played = Played()

        self._index = 0
        self._term = 1
        self._twin_lags = False

        self._clock = Clock(trial, Random(attempt))
        self._delay = trial.clock_skew + TWIN_DELAY_SECONDS
        self._original = Replica(self._clock.call(make), make)
        self._twin = Replica(self._clock.call(make, delay=self._delay), make)

    def play(self) -> Played:
        """Performs the steps of the trial, stopping at the first difference other than a differing answer."""
        # This outer call patches ``time`` and ``random`` once, which makes the thousands of nested calls cheap.
        self._clock.call(self._do_steps)
        return self._played

    def _do_steps(self) -> None:
        for place, step in enumerate(self._steps):
            try:
                self._played.fatal = self._do(step, place)
            except ApplyError as error:
                what = f"{error.call} raises {short_repr(error.cause)}"
                self._played.fatal = Difference(Kind.SNAPSHOT_ERROR, place, what, error=error.cause)
            if self._played.fatal is not None:
                return

    def _do(self, step: Step, place: int) -> Difference | None:
        if self._twin_lags and step.verb not in ("miss", "clock", "election"):
            self._catch_up()
        self._clock.tick()

        match step.verb:
            case "clock":
                self._clock.set(*step.value)
            case "election":
                self._index += 1
                self._term += 1
            case "apply" | "miss":
                self._twin_lags = step.verb == "miss" and self._disturb
                return self._apply(step.value, place)
            case "query":
                self._compare_answers(step.value, place)
            case "snapshot":
                return self._compare_snapshots(place)
            case "restart" if self._disturb:
                self._restart()
            case "read" if self._disturb:
                self._clock.call(answer_query, self._twin.machine, step.value)
                self._repair()
        return None

    # -- comparisons

    def _apply(self, command: Any, place: int) -> Difference | None:
        self._index += 1
        entry = (command, self._index, self._term)

        ours = self._clock.call(apply_command, self._original.machine, *entry)
        if ours.error is not None:
            return Difference(Kind.APPLY_ERROR, place, str(ours), error=ours.error)
        if self._twin_lags:
            return None

        theirs = self._clock.call(apply_command, self._twin.machine, *entry, delay=self._delay)
        if theirs.error is not None:
            return Difference(Kind.RESULT, place, str(ours), str(theirs), error=theirs.error)
        if same(ours.value, theirs.value):
            return None
        only_order = isinstance(ours.value, list | tuple) and equal_answers(ours.value, theirs.value)
        closer = closer_look(ours.value, theirs.value, "result")
        return Difference(Kind.RESULT, place, str(ours), str(theirs), only_order=only_order, closer_look=closer)

    def _compare_answers(self, query: Any, place: int) -> None:
        # Each reading advances the clock slightly, and a machine with an empty cache may read the clock more often. An
        # answer such as a record's time to live may differ by that amount.
        ours = self._clock.call(answer_query, self._original.machine, query)
        tolerance = self._clock.seconds_spent
        theirs = self._clock.call(answer_query, self._twin.machine, query)
        tolerance += self._clock.seconds_spent

        if not ours.answers_like(theirs, tolerance):
            have_values = ours.error is None and theirs.error is None
            closer = closer_look(ours.value, theirs.value, "answer") if have_values else ""
            difference = Difference(Kind.ANSWER, place, str(ours), str(theirs), error=theirs.error, closer_look=closer)
            self._played.answers[place] = difference
        elif ours.error is not None:
            self._played.failed_queries += 1
        else:
            self._played.equal_answers += 1
            if not equal_answers(ours.value, theirs.value, tolerance, in_order=True):
                self._played.reordered_answers += 1

    def _compare_snapshots(self, place: int) -> Difference | None:
        if self._clock.call(machines_equal, self._original, self._twin):
            return None
        ours = Outcome(self._clock.call(self._original.state))
        theirs = Outcome(self._clock.call(self._twin.state))
        closer = closer_look(ours.value, theirs.value, "snapshot()")
        return Difference(Kind.SNAPSHOT, place, str(ours), str(theirs), closer_look=closer)

    # -- disturbances

    def _restart(self) -> None:
        self._clock.call(lambda: self._twin.restore(self._twin.snapshot(), self._index), delay=self._delay)
        self._repair()

    def _catch_up(self) -> None:
        """Calls ``restore`` on the running twin, as real Raft libraries do.

        groupkit's own peers create a new machine instead.
        """
        self._clock.tick()
        snapshot = self._clock.call(self._original.snapshot)
        self._clock.call(lambda: self._twin.restore(snapshot, self._index, renew=False), delay=self._delay)
        self._twin_lags = False
        self._repair()

    def _repair(self) -> None:
        original, twin = self._original.machine, self._twin.machine
        state = state_of(original)
        self._played.attributes.update(state)

        memo = {id(original): twin}  # With a common memo, attributes that share an object also share its copy.
        for name in self._repaired:
            # An attribute that is not set yet or cannot be copied (such as a lock) is never reported as the cause.
            with suppress(Exception):
                set_state(twin, {name: deepcopy(state[name], memo)})


class Clock:
    """The simulated ``time`` and ``random`` of a ``Pair``. A call does not affect the time that later calls see."""

    def __init__(self, trial: Trial, random: Random) -> None:
        self._clocks = Clocks(World(0))
        self._functions = TimeAndRandom(self._clocks, "twins", lambda: self._clocks.world.now, random)
        self._elapsed = 0.0  # Seconds since the last ``set``.

        # The machines are created one second before the first step.
        time, monotonic = next((step.value for step in trial.steps if step.verb == "clock"), DEFAULT_CLOCK)
        self.set(time - 1, monotonic - 1)

    def set(self, time: float, monotonic: float) -> None:
        self._clocks.start.update(time=time, monotonic=monotonic)
        self._elapsed = 0.0

    def tick(self) -> None:
        self._elapsed += STEP_SECONDS

    def call(self, function: Callable[..., Any], *arguments: Any, delay: float = 0.0) -> Any:
        """Calls ``function`` with the clock at the current time plus ``delay``, and returns its result."""
        self._clocks.world.now = self._elapsed + delay
        self._clocks.ahead.clear()
        return self._functions.call(function, *arguments, watched=False)

    @property
    def seconds_spent(self) -> float:
        """How far the last call advanced its clock by reading it."""
        return sum(self._clocks.ahead.values())
