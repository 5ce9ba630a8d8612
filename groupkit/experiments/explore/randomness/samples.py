"""Tracks the random calls (*draws*) for which a search tries only samples, and guesses which may hide a violation.

A draw such as ``self.random.uniform(1, 2)`` has too many possible results, so the search tries only a low and a high
one. This hides nothing if the number is used only as a timeout, because a timer may expire at any point in a search.
However, a draw that *decides* more than that, such as the contents of a message or an attribute that other code reads,
may hide a violation. The search's result lists all sampled draws, but only those that appear to decide more than a
timeout are gaps, which prevent the verdict "holds".

The *kind* of a draw is its method, such as "uniform()".

The search runs an event once for each sample, and compares the runs. In this table, ``x`` is the drawn number::

    the handler                       the runs differ in          gap
    self.after(x, ...)                a timeout                   no
    sends x                           more than numbers           yes
    if x == 1.5: ...                  nothing                     yes: another result may have an effect
    self.t = x; self.after(x, ...)    an attribute and a timeout  if code uses ``t`` outside ``after(...)``
    self.t = x                        an attribute                the same, and also if no code reads ``t``

``is_timeout`` resolves the first three cases. It records the last two in ``_kept``, and ``gaps`` resolves those.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Set
from types import CodeType
from typing import Any

from groupkit.experiments.explore.models.model import Action, StepOutcome
from groupkit.experiments.explore.randomness.draws import PROBE_COUNT, Draw, Script
from groupkit.internal.bytecode import attributes_read, names_used

EventRun = tuple[StepOutcome, Script | None]  # one run of an event, and its draws if it had any


class Samples:
    """The sampled draws of the node class called ``name``.

    ``numbers`` is a function that takes the ids of two local states of one node, and returns the attributes that hold
    different numbers. For example, it returns {"t"} for ``t=1.0`` and ``t=2.0``, and an empty set for equal states. It
    returns None if the states differ in anything other than floats or a single int.
    """

    def __init__(self, name: str, numbers: Callable[[int, int], Set[str] | None]) -> None:
        self._name = name
        self._numbers = numbers
        self._decides: dict[str, bool] = {}  # for each kind of draw, whether it decides more than a timeout
        # The attributes that store a drawn number, as (kind of draw, attribute, ``in_timeout``). ``in_timeout`` is true
        # if the draw also changed a timeout or an ignored attribute in the same event.
        self._kept: set[tuple[str, str, bool]] = set()
        self._probed: set[Any] = set()  # each ``Draw.line`` that ``probe`` has tried

    def add(self, kind: str, decides: bool = True) -> None:
        """Records that a kind of draw was only sampled, and whether it ``decides`` more than a timeout."""
        self._decides[kind] = decides or self._decides.get(kind, False)

    def is_timeout(self, draw: Draw, run: EventRun, other_run: EventRun) -> bool:
        """Compares two runs of an event with different results of ``draw``, and records what the draw decides.

        Returns True if the runs differ in the durations of their timers, and otherwise at most in numeric attributes.
        The caller then merges the two runs into one step. Gaps are based on what is recorded, not on this return
        value.
        """
        (first, script), (second, other_script) = run, other_run
        names = self._differences(first, second)  # None if a message differs, for example; empty if no attribute does
        # ``harmless`` holds the timeouts that a run has set, and the numbers in attributes that the search ignores.
        in_timeout = script is not None and other_script is not None and script.harmless != other_script.harmless
        no_visible_effect = not (in_timeout or names)  # such as ``if random() == 0.5``: other results may have one
        self.add(draw.sampled, decides=names is None or no_visible_effect)
        self._kept.update((draw.sampled, name, in_timeout) for name in names or ())
        return names is not None and first.timers != second.timers

    def probe(self, draw: Draw, first: StepOutcome, action: Action, run: Callable[[Action], EventRun]) -> None:
        """Tries values between the two samples, once per call site. ``action`` specifies the preceding draws."""
        if not self._decides[draw.sampled] and draw.line not in self._probed:
            for number in range(1, PROBE_COUNT):
                probed, _ = run(action._replace(draws=(*action.draws, -number)))  # negative: see ``Script``
                names = self._differences(first, probed)
                self.add(draw.sampled, names is None)
                # True means that an attribute that only a probe changes is a gap only if it is used outside
                # ``after``.
                self._kept.update((draw.sampled, name, True) for name in names or ())
            self._probed.add(draw.line)

    def _differences(self, first: StepOutcome, second: StepOutcome) -> Set[str] | None:
        """Returns the numeric attributes in which two outcomes differ, or None if they differ in anything else."""
        same = (first.sent, first.calls, first.timers.keys()) == (second.sent, second.calls, second.timers.keys())
        return self._numbers(first.state, second.state) if same and not (first.error or second.error) else None

    def sentences(self) -> Iterator[str]:
        """Yields a sentence for each kind of draw that was sampled."""
        return map(self._sentence, sorted(self._decides))

    def gaps(self, readers: Iterable[CodeType]) -> Iterator[str]:
        """Yields a sentence for each kind of draw that may hide a violation.

        ``readers`` is all the code that can see the nodes. A drawn number that a node stores counts as a mere timeout
        only if that code uses it for nothing but ``self.after``.
        """
        codes = list(readers) if self._kept else []
        read = {name for code in codes for name in attributes_read(code)}
        # The names that are read outside the arguments of ``after``. ``if self.t > 1`` gives ("t", False), and
        # ``def delay(self): return self.t`` gives ("t", "delay").
        uses = [(name, returned and code.co_name) for code in codes for name, returned in names_used(code, "after")]
        used_names = {name for name, _ in uses}
        # In the second example, ``if self.delay() > 1`` adds "t" to ``deciding``, but ``self.after(self.delay())`` does
        # not.
        deciding = {name for name, returned_by in uses if not returned_by or returned_by in used_names}
        kept = set()  # the kinds of draws whose result is stored and may be more than a timeout
        for kind, name, in_timeout in self._kept:
            # The second condition: the number changed no timeout and no code reads it, so nothing suggests that it is a
            # timeout.
            if name in deciding or not (in_timeout or name in read):
                kept.add(kind)
        return (self._sentence(kind) for kind in sorted(self._decides) if self._decides[kind] or kind in kept)

    def _sentence(self, kind: str) -> str:
        return f"{self._name} uses self.random, and only samples of {kind} were tried"
