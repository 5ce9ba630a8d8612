"""``Exploration``, the result of ``explore``: its verdict, its steps, its picture, and how a search continues it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from html import escape
from typing import Any

from groupkit.experiments.explore.live_run import STEP, run_live
from groupkit.experiments.explore.models.model import Limits
from groupkit.experiments.explore.notes import assumptions, notes
from groupkit.experiments.explore.search import Search, Subject, new_judge
from groupkit.experiments.explore.sequence.picture import as_figure, as_html
from groupkit.experiments.explore.sequence.rows import Diagram, diagram_of
from groupkit.internal.formulas import without_formulas
from groupkit.timeline.timeline import Timeline


def check_same(given: Any, before: Any, defaults: Any) -> None:
    """Raises ``ValueError`` for a field of ``given`` that differs from the earlier search, unless it is the default."""
    for name, now, earlier, default in zip(given._fields, given, before, defaults):
        if now not in (earlier, default):
            raise ValueError(f"{name} is not the same as in start, which this search continues: leave out {name}")


class Exploration:
    """The result of ``explore``. True only if everything within the limits was tried and no invariant was broken.

    - ``verdict``: "broken", "holds" or "gave up"; ``why`` says more.
    - ``states``: how many different ones were seen, in so many ``seconds``.
    - ``steps``: the shortest way to the violation, as sentences. ``print`` adds what the clients were answered.
    - ``waiting``: the peers that wait, if the goal of ``settled`` cannot be reached.
    - ``assumptions``: what the search took for granted, such as its limits and the order on links.
    - ``unused``: handlers that never ran.
    - ``notes``: what else was tried, and why the result may mean little.

    As the last value of a cell, it shows its steps as the sequence diagram of ``plot()``.
    """

    _replies: Mapping[int, str] = {}  # to clients, by the number of the step. Pickles of earlier versions lack them

    def __init__(self, search: Search, verdict: str, why: str, seconds: float) -> None:
        self.verdict = verdict
        self.states = search.states
        self.seconds = seconds
        self.unused = tuple(search.model.unused())
        self.notes = tuple(notes(search, verdict))
        self.assumptions = tuple(assumptions(search))
        self.waiting = tuple(search.waiting) if verdict == "broken" else ()
        self._model = search.model
        self._subject = search.subject
        self._limits = search.limits
        self._left, self._earlier = search.left, search.earlier
        self._invariants = search.invariants
        self._actions = search.way() if verdict == "broken" else []
        self.steps = [self._model.sentence(action) for action in self._actions]
        self._replies = self._model.replies(self._actions) if self._actions else {}
        self.why = self._model.with_steps(why, self._actions, self._invariants.of_history, search.space.exact_order)
        self._search = search if verdict == "gave up" else None  # for ``start=``, which lets it go on
        self._stopped = search.stopped  # a handler has raised an exception

    def __bool__(self) -> bool:
        return self.verdict == "holds"

    def _check_broken(self) -> None:
        if self.verdict != "broken":
            raise LookupError(f"there is no counter-example: the verdict is {self.verdict!r}")

    @cached_property
    def cluster(self) -> Any:
        """A live cluster at the last step, to continue by hand. Its clock is paused."""
        self._check_broken()
        return run_live(self._model, self._actions, self._invariants.fresh() if self._limits.invariants else [])

    @cached_property
    def timeline(self) -> Timeline:
        """The steps as a recorded run."""
        return self.cluster.timeline.until(STEP * len(self._actions))  # type: ignore[no-any-return]

    def plot(self, **options: Any) -> Any:
        """Draw the steps as a sequence diagram: time runs down, and each step has a numbered row.

        An arrow has the kind and the fields of its message. Below it stands what has changed at the receiver. A message
        that has not arrived by the last step is dashed. The foot has the violation, and the last values of the peers.

        If a class has ``shows``, the diagram keeps to these attributes, those of Raft's pictures, and those that the
        last step or a crash has changed. Otherwise it has all. It never has those in ``ignore``.

        Parameters
        ----------
        **options
            With ``ax``, ``start``, ``end``, ``around`` or ``messages``, it draws ``groupkit.plot.spacetime`` instead,
            with the numbers of the steps on its axis.

        Returns
        -------
        matplotlib.axes.Axes
        """
        if options:
            return plot_steps(self.timeline, len(self.steps), options)
        self._check_broken()
        return as_figure(self._diagram(), self._steps_with_replies())

    def _diagram(self) -> Diagram:
        return diagram_of(self._model, self._actions, self._subject.ignore, self.why)

    def _lines(self) -> tuple[str, list[str]]:
        """Returns the headline, and the lines with assumptions, notes and unused handlers."""
        text = f"{self.verdict}: {self.why} ({self.states:,} states, {self.seconds:.1f} s)"
        unused = [f"never ran: {', '.join(self.unused)}"] if self.unused and self.verdict != "broken" else []
        assumed = [f"assumed: {line}" for line in self.assumptions if self and line not in self.notes]
        return text, [*assumed, *self.notes, *unused]

    def _steps_with_replies(self) -> list[str]:
        return with_replies(self.steps, self._replies)

    def __repr__(self) -> str:
        headline, more = self._lines()
        steps = [f"  {number}. {step}" for number, step in enumerate(self._steps_with_replies(), 1)]
        return "\n".join([headline, *steps, *more])

    @without_formulas
    def _repr_html_(self) -> str:
        headline, more = self._lines()
        rest = "".join(f"<div>{escape(line)}</div>" for line in more)
        picture = as_html(self._diagram(), self._steps_with_replies()) if self.verdict == "broken" else ""
        return f"<div><div><strong>{escape(headline)}</strong></div>{rest}{picture}</div>"


def with_replies(steps: Sequence[str], replies: Mapping[int, str]) -> list[str]:
    """Returns ``steps`` as they are shown. The attribute stays without replies, so that ``Stepping`` can take them."""
    return ["; ".join(filter(None, [step, replies.get(number)])) for number, step in enumerate(steps, 1)]


def plot_steps(timeline: Timeline, steps: int, options: dict[str, Any]) -> Any:
    """Draws a space-time diagram of so many steps, with their numbers on its axis."""
    from groupkit import plot
    from groupkit.plot.spacetime_diagram import number_steps

    if not options.keys() & {"start", "end", "around", "messages"}:
        options |= {"start": 0.0, "end": STEP * (steps + 0.5)}
    return number_steps(plot.spacetime(timeline, **options), STEP, steps)


def continued(start: Exploration, subject: Subject, limits: Limits) -> Search:
    """Returns the search for ``explore(start=...)``. Raises ``ValueError`` if ``start`` cannot be continued.

    - After "broken", ``start._search`` is None. A new search begins at the violation, and may have other ``limits``.
    - After "gave up", ``start._search`` is the unfinished search. It goes on, so its limits cannot change.
    """
    if start.verdict == "holds":
        raise ValueError("start holds, so nothing is left to continue: leave out start, and give larger limits")
    if start._stopped:
        raise ValueError("start ended with an exception in a handler: mend it, and begin again without start")
    check_same(subject, start._subject, Subject())
    if start._search is None:
        judge = new_judge(start._model, start._subject, limits, start._actions, collect=True)
        return Search(judge, start._subject, limits, start._actions)
    check_same(limits, start._limits, Limits())
    return start._search
