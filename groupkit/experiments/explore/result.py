"""``Exploration``, the result of ``explore``, and the code that lets a later search continue from it."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.experiments.explore.live_run import STEP, run_live
from groupkit.experiments.explore.masking import Mask, masked_result
from groupkit.experiments.explore.models.model import Limits
from groupkit.experiments.explore.notes import assumptions, notes
from groupkit.experiments.explore.report import ReportFacts, as_html, as_text
from groupkit.experiments.explore.search import Search, Subject, new_judge
from groupkit.experiments.explore.sequence.picture import as_figure
from groupkit.experiments.explore.sequence.rows import Diagram, diagram_of
from groupkit.internal.formulas import without_formulas
from groupkit.internal.secrets import Secrets, except_in_names, masked, secret_strings
from groupkit.plain import short_repr
from groupkit.timeline.timeline import Timeline


def check_same(given: Any, before: Any, defaults: Any) -> None:
    """Raises ``ValueError`` if a field of ``given`` differs from both its value in ``before`` and its default."""
    for name, now, earlier, default in zip(given._fields, given, before, defaults):
        if now not in (earlier, default):
            raise ValueError(f"{name} differs from its value in start, which this search continues: omit {name}")


class Exploration:
    """The result of ``explore``: a verdict, and a counterexample if a violation was found.

    The result is truthy only if everything within the limits was tried and no violation was found. It has these
    attributes:

    - ``verdict``: "broken" if a violation was found and reproduced in a live cluster, "holds" if the search was
      completed without finding one, and "gave up" if it was not completed or has left something out.
    - ``why``: a sentence that explains the verdict.
    - ``states``: the number of distinct states that were visited.
    - ``seconds``: how long the search took, in real time.
    - ``steps``: the counterexample, as a list of sentences. It is usually as short as possible, but may be longer if a
      random walk or the liveness check (``settled``) found it. With ``start``, it begins with the steps of the earlier
      result. Printing the result also shows the responses that clients received, and the peers' final state.
    - ``waiting``: the peers that are stuck, if the goal passed as ``settled`` cannot be reached.
    - ``assumptions``: what the search assumed, such as its limits and that links deliver messages in order.
    - ``unused``: the names of the handlers that never ran.
    - ``notes``: further details about the search, including reasons not to rely on the result.

    ``why`` and ``steps`` mask passwords, as the printed result does. ``notes``, ``cluster`` and ``timeline`` do not.

    If the result is the last expression in a notebook cell, its counterexample is displayed as a sequence diagram, like
    the one that ``plot()`` draws.
    """

    _replies: Mapping[int, str] = {}  # responses to clients, by step number; missing from older pickles
    _facts = ReportFacts()
    _has_gaps = False  # whether the search has finished, and gave up only because it has left something out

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
        self._steps = [self._model.sentence(action) for action in self._actions]
        self._replies = self._model.replies(self._actions) if self._actions else {}
        self._why = self._model.with_steps(why, self._actions, self._invariants.of_history, search.space.exact_order)
        self._search = search if verdict == "gave up" else None  # kept so that ``start=`` can resume it
        self._stopped = search.stopped  # whether the violation is an exception in a handler
        wrong = None
        if self._actions and not self._stopped and not self.waiting:
            of_history, exact_order = self._invariants.of_history, search.space.exact_order
            wrong = self._model.wrong_response(why, self._actions, of_history, exact_order)
        walks = None if search.walks is None else search.walks.count
        self._facts = ReportFacts(wrong, search.met_limit, walks, len(search.earlier) + search.depth)

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        if "_why" not in state:  # Pickles of earlier releases have the unmasked texts under the public names.
            self._why, self._steps = vars(self).pop("why"), vars(self).pop("steps")

    @cached_property
    def why(self) -> str:
        """A sentence that explains the verdict. Passwords are masked."""
        if self.verdict != "broken":  # It may quote a violation that a live cluster has not reproduced.
            return masked(self._why, self._secrets_in_requests())
        _, steps, mask = self._masked()
        wrong = self._facts.wrong_response
        # Only this wording masks a response to a secret request.
        if wrong and steps != with_replies(self._steps, self._replies):
            return mask.text(f"{wrong.invariant} does not hold: {wrong.text}")
        return mask.text(self._why)

    @cached_property
    def steps(self) -> list[str]:
        """The counterexample, as a list of sentences. Passwords are masked."""
        if not self._steps:
            return []
        _, _, mask = self._masked()
        return [mask.text(step) for step in self._steps]

    def _secrets_in_requests(self) -> Secrets:
        found = secret_strings([short_repr(self._limits.requests, sys.maxsize)])
        return except_in_names(found, [*self._model.peers, *map(name_of, self._limits.invariants)])

    def __bool__(self) -> bool:
        return self.verdict == "holds"

    def _check_broken(self) -> None:
        if self.verdict != "broken":
            raise LookupError(f"there is no counter-example: the verdict is {self.verdict!r}")

    @cached_property
    def cluster(self) -> Any:
        """A live cluster in the state after the counterexample's last step, from which you can continue by hand.

        Its clock is paused. It is available only if the verdict is "broken".
        """
        self._check_broken()
        return run_live(self._model, self._actions, self._invariants.fresh() if self._limits.invariants else [])

    @cached_property
    def timeline(self) -> Timeline:
        """The counterexample as a recorded run. It is available only if the verdict is "broken"."""
        return self.cluster.timeline.until(STEP * len(self._actions))  # type: ignore[no-any-return]

    def plot(self, **options: Any) -> Any:
        """Draw the counterexample as a sequence diagram, with time running downwards and a numbered row per step.

        Each arrow is labelled with the kind and the fields of its message, and the text below it shows what changed at
        the receiver. A message that has not arrived by the last step is drawn as a dashed arrow. The bottom of the
        diagram shows the violation and the final values of the peers' attributes.

        By default, all attributes are shown. If the node class defines ``shows``, the diagram shows only the attributes
        listed there, the standard ones (``role``, ``term``, ``leader``, ``log`` and ``committed``), and any that were
        changed by the last step or by a crash. Attributes listed in ``ignore`` are never shown.

        Parameters
        ----------
        **options
            If you pass ``ax``, ``start``, ``end``, ``around`` or ``messages``, the steps are drawn with
            ``groupkit.plot.spacetime`` instead, and the time axis is labelled with step numbers.

        Returns
        -------
        matplotlib.axes.Axes
        """
        if options:
            return plot_steps(self.timeline, len(self._steps), options)
        self._check_broken()
        diagram, steps, _ = self._masked()
        return as_figure(diagram, steps)

    def _diagram(self) -> Diagram:
        wrong = self._facts.wrong_response
        violation = wrong.text if wrong else self._why
        return diagram_of(self._model, self._actions, self._subject.ignore, violation, masked_result)

    def _masked_steps(self) -> list[str]:
        """Returns the steps with the responses that clients receive, without passwords."""
        return self._masked()[1] if self._steps else []

    def _masked(self) -> tuple[Diagram, list[str], Mask]:
        """Returns the diagram and the steps without their passwords, and the mask for any further text."""
        replies = self._model.replies(self._actions, masked_result) if self._replies else {}
        diagram, steps = self._diagram(), with_replies(self._steps, replies)
        mask = Mask(diagram, steps, map(name_of, self._limits.invariants))
        return mask.diagram(diagram), [mask.text(step) for step in steps], mask

    def __repr__(self) -> str:
        return as_text(self)

    @without_formulas
    def _repr_html_(self) -> str:
        return as_html(self)


def with_replies(steps: Sequence[str], replies: Mapping[int, str]) -> list[str]:
    """Returns ``steps`` for display, with the responses to clients appended.

    ``Exploration.steps`` itself omits the responses, so that its sentences can be passed to ``Stepping.take``.
    """
    return ["; ".join(filter(None, [step, replies.get(number)])) for number, step in enumerate(steps, 1)]


def plot_steps(timeline: Timeline, steps: int, options: dict[str, Any]) -> Any:
    """Draws a space-time diagram of a run with this many ``steps``, labelling the time axis with step numbers."""
    from groupkit import plot
    from groupkit.plot.spacetime_diagram import number_steps

    if not options.keys() & {"start", "end", "around", "messages"}:
        options |= {"start": 0.0, "end": STEP * (steps + 0.5)}
    return number_steps(plot.spacetime(timeline, **options), STEP, steps)


def continued(start: Exploration, subject: Subject, limits: Limits) -> Search:
    """Returns the search for ``explore(start=...)``. Raises ``ValueError`` if ``start`` cannot be continued.

    - After "broken", ``start._search`` is None. A new search begins at the violation, and may use different ``limits``.
    - After "gave up", ``start._search`` is the unfinished search. It is resumed, so its limits cannot change.
    """
    if start.verdict == "holds":
        raise ValueError(
            "start has the verdict 'holds', so there is nothing to continue: omit start, and pass larger limits"
        )
    if start._stopped:
        raise ValueError("start ended with an exception in a handler: fix the handler, and search again without start")
    check_same(subject, start._subject, Subject())
    if start._search is None:
        judge = new_judge(start._model, start._subject, limits, start._actions, collect=True)
        return Search(judge, start._subject, limits, start._actions)
    check_same(limits, start._limits, Limits())
    return start._search
