"""``hunt``, which runs storms (tests with random faults) of every suitable kind until one fails, and ``Hunt``.

``schedule.py`` decides which storms are run. Users may store pickles of ``Hunt``, so it holds only numbers and text.
"""

from __future__ import annotations

import warnings
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from math import inf
from time import monotonic
from typing import Any, Final

from groupkit.experiments.edited_code import refuse_edited_code
from groupkit.experiments.storm import CALLER_STACKLEVEL, Storm, fail_test_if_ignored, run_storm, storm
from groupkit.experiments.storm.activity_counts import Activity, count_rows, few_answers, total
from groupkit.experiments.storm.call import StormCall
from groupkit.experiments.storm.pass_report import TRY_EXPLORE, names_of_checks, not_tried
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.report import remarks
from groupkit.experiments.storm.schedule import (
    Ending,
    Kind,
    Schedule,
    ending_of,
    five_peers_advice,
    with_advice_on_peers,
)
from groupkit.experiments.storm.shrink import bar_of_hunt
from groupkit.experiments.storm.twins.texts import Coverage
from groupkit.experiments.storm.unchecked import doubts
from groupkit.internal import progress
from groupkit.internal.annotations import signature_of
from groupkit.internal.arguments import seconds, whole
from groupkit.internal.interruptible import interruptible
from groupkit.internal.report_layout import join_sections, labelled
from groupkit.internal.signal_errors import signals_end_it
from groupkit.internal.warning_types import StormWarning
from groupkit.internal.wording import counted
from groupkit.internal.wrong_names import suggestion

DEFAULT_BUDGET: Final = 30.0  # seconds
MAX_NOTES: Final = 5  # the number of different notes of storms that the report shows
FIVE_PEERS: Final = five_peers_advice("peers=3")


@dataclass(frozen=True, repr=False)
class Hunt:
    """The result of a ``hunt`` that has found no failure. It is always true.

    ``print(result)`` shows what was tried and what was not, and ``storms`` is the number of storms that were run. As
    for a ``Storm`` that has passed, ``harm`` is empty and ``unknown`` is false, so you can read these from any result
    of ``hunt``.
    """

    storms: int
    _report: str
    harm = ""
    unknown = False

    def __repr__(self) -> str:
        return f"<no failure in {counted(self.storms, 'storm')}; print this result to see what was tried>"

    def __str__(self) -> str:
        return self._report


@interruptible()
@signals_end_it()
def hunt(*, budget: float | None = None, most_storms: int | None = None, **arguments: Any) -> Storm | Hunt:
    """Search for a bug by running storms of every suitable kind, until one fails or the time is up.

    A *storm* is a simulation run with random faults. Your own protocol gets deep storms, races and ordinary storms.
    Unless you pass ``peers``, some of them have five peers instead of three. A state machine that is a class gets deep
    storms, which include the ordinary ones. The order of the storms depends only on the arguments.

    Parameters
    ----------
    budget : float, optional
        The real time, in seconds, after which no further storm begins. The default is 30, or no limit if you pass
        ``most_storms``. The last storm, and the shrinking of a failure, take additional time.
    most_storms : int, optional
        The number of storms after which to stop. Without a ``budget``, the result does not depend on the speed of the
        computer. Neither limit ends the hunt before each kind of storm has had a turn, which takes up to six storms.
    **arguments
        The arguments of ``storm``, such as ``node``, ``requests``, ``invariants`` and ``settled``, except for ``seed``,
        ``deep`` and ``races``. Pass ``retries=True`` or ``down=1`` if your protocol promises to handle these. Only some
        of the storms then use them.

    Returns
    -------
    Storm or Hunt
        The first storm that failed or had no verdict, which is false. A failure is shrunk as usual. If there is no such
        storm, the result is a ``Hunt``, which is true and lists what was tried.

    See Also
    --------
    storm : Run a single storm.
    explore : Try every order of events in a small cluster.

    Examples
    --------
    This Raft also votes for candidates whose log is behind, and so loses committed entries:

    >>> from groupkit import hunt
    >>> from groupkit.textbook import Raft
    >>> class AnyVote(Raft):
    ...     def grants_vote(self, candidate, term, last_index, last_term):
    ...         return self.vote in (None, candidate)
    >>> print(hunt(node=AnyVote, requests=lambda random: random.randint(1, 9), shrink=False))
    FAILED: leader_has_committed_entries violated at ...

    Notes
    -----
    Two causes of a missing verdict do not end a hunt, because they are not faults of your test: a history that is too
    hard to check, and races that are over before the protocol responds. The report counts these storms. If every
    history of one kind of storm was too hard to check, the hunt finally returns the first of these storms.

    A hunt runs on one core. The command ``groupkit storm FILE --budget 60`` runs the same storms on all cores.
    """
    budget = _checked_budget(budget, most_storms)
    call = checked_call(arguments)
    refuse_edited_code("hunt", [call.peers, call.node, *call.user_code])
    schedule = Schedule(call)
    totals = _Totals()
    too_hard: dict[Kind, Storm] = {}  # the first such storm of each kind

    begun = monotonic()
    with _one_progress_bar() as update_bar, noting_interrupt(schedule):
        for turn in schedule.turns():
            options: dict[str, Any] = {"seed": turn.seed, "retries": False, "down": 0} | turn.kind.options
            with turn.noting_errors(FIVE_PEERS):
                result = run_storm(replace(call, **options))
            ending = ending_of(result)
            if ending is Ending.ENDS_HUNT:
                return _stopped_at(with_advice_on_peers(result, turn.kind, FIVE_PEERS))
            if ending is Ending.TOO_HARD:
                too_hard.setdefault(turn.kind, result)

            schedule.add(turn, ending)
            totals.add(result)
            for doubt in doubts(result, call.node, call.peers, call.machine):
                if doubt not in totals.doubts:
                    totals.doubts.append(doubt)
                    warnings.warn(doubt, StormWarning, stacklevel=CALLER_STACKLEVEL)

            share = max((monotonic() - begun) / budget, schedule.storms / (most_storms or inf))
            if share >= 1 and schedule.storms >= len(schedule.kinds):
                break
            update_bar(schedule.progress_text(), min(share, 1))

    for kind, result in too_hard.items():
        if schedule.is_too_hard(kind):
            return _stopped_at(result)
    return Hunt(schedule.storms, _report(schedule, totals))


def _stopped_at(result: Storm) -> Storm:
    fail_test_if_ignored(result, "hunt")
    return result


def _checked_budget(budget: float | None, most_storms: int | None) -> float:
    """Validates both limits, and returns the time limit, which may be infinite."""
    if most_storms is not None and whole(most_storms, "most_storms") < 1:
        raise ValueError(f"most_storms must be at least 1, not {most_storms!r}")
    if budget is None:
        return DEFAULT_BUDGET if most_storms is None else inf
    return inf if budget == inf else seconds(budget, "budget")


def checked_call(arguments: dict[str, Any]) -> StormCall:
    """Validates the arguments that a hunt passes on to its storms."""
    defaults = {name: parameter.default for name, parameter in signature_of(storm).parameters.items()}
    for name in arguments:
        if name in ("seed", "deep", "races"):
            raise TypeError(f"hunt chooses {name} itself: omit {name}=, or call storm to run a single storm")
        if name not in defaults:
            hint, _ = suggestion(
                name, [*defaults, "budget", "most_storms"], ["node", "requests", "invariants", "budget"]
            )
            raise TypeError(f"hunt() got an unexpected keyword argument {name!r}. {hint}")
    defaults["seed"] = 0
    return StormCall(**defaults | arguments).checked()


@contextmanager
def _one_progress_bar() -> Iterator[progress.Listener]:
    """Yields the function that updates the bar. Shrinking uses the same bar, and other stages of a storm use none."""

    def ignore(stage: str, share: float) -> None:
        pass

    with progress.shown("hunt"):
        update_bar = progress.current_listener()
        with progress.reported_to(ignore), bar_of_hunt.set(update_bar):
            yield update_bar or ignore


@contextmanager
def noting_interrupt(schedule: Schedule) -> Iterator[None]:
    """Adds to a ``KeyboardInterrupt`` how far the hunt has come."""
    try:
        yield
    except KeyboardInterrupt as interrupt:
        interrupt.add_note(f"The hunt had found {schedule.progress_text()} when it was interrupted.")
        raise


class _Totals:
    """What the report needs from the storms that have not ended the hunt."""

    def __init__(self) -> None:
        self.first: Storm | None = None  # Its checks and its ``untried`` stand for those of all storms.
        self.activity: Activity | None = None
        self.twins: Coverage | None = None
        self.notes: Counter[str] = Counter()
        self.doubts: list[str] = []

    def add(self, result: Storm) -> None:
        if self.first is None:
            self.first = result
        self.notes.update(result.note.splitlines())
        if result.twin_coverage is not None:
            self.twins = (self.twins or Coverage()) + result.twin_coverage
        if result and (activity := result._activity()) is not None:
            earlier = [] if self.activity is None else [self.activity.reached]
            self.activity = activity._replace(reached=total([*earlier, activity.reached, *result.further]))


def _report(schedule: Schedule, totals: _Totals) -> str:
    first, activity, twins = totals.first, totals.activity, totals.twins
    assert first is not None
    opening = [f"PASSED: {schedule.progress_text()}"]
    opening += [f"warning: {line}" for doubt in totals.doubts for line in doubt.splitlines()]
    opening += [f"note ({counted(count, 'storm')}): {note}" for note, count in totals.notes.most_common(MAX_NOTES)]
    if len(totals.notes) > MAX_NOTES:
        opening.append(f"{counted(len(totals.notes) - MAX_NOTES, 'rarer note')} omitted")

    counts, closing = [], list(schedule.omitted)
    if isinstance(first.plan, NodePlan):
        closing += not_tried(schedule.never_chosen(first.plan.untried))
    if twins is not None:
        opening += twins.not_compared()
        closing += twins.compared()
    if activity is not None:
        opening += few_answers(activity.reached)
        counts = count_rows(names_of_checks(first), activity.reached, elects=activity.elects)
        if not (activity.elects or activity.has_adapter):
            closing.append(TRY_EXPLORE)
    return join_sections(remarks(opening), schedule.table(), labelled(counts), remarks(closing))
