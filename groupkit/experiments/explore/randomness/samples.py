"""Draws of which the search tries only samples, and which of them decide more than a timeout."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Set
from types import CodeType
from typing import Any

from groupkit.bytecode import attributes_read, names_used
from groupkit.experiments.explore.models.model import Action, Outcome
from groupkit.experiments.explore.randomness.draws import PROBES, Draw, Script

Run = tuple[Outcome, Script | None]


class Samples:
    """The sampled draws of the class ``name``. A timer may run out at any moment, so a drawn timeout hides nothing.

    ``numbers``: the attributes in which two states of a node differ, or None if they differ in more than numbers."""

    def __init__(self, name: str, numbers: Callable[[int, int], Set[str] | None]) -> None:
        self._name = name
        self._numbers = numbers
        self._decides: dict[str, bool] = {}  # for each kind of draw, whether it decides more than a timeout
        self._kept: set[tuple[str, str, bool]] = set()  # (kind of draw, attribute, whether it was a timeout at once)
        self._probed: set[Any] = set()

    def add(self, what: str, decides: bool = True) -> None:
        """Not all results of ``what`` were tried."""
        self._decides[what] = decides or self._decides.get(what, False)

    def is_timeout(self, draw: Draw, one: Run, other: Run) -> bool:
        """Whether two runs of an event, with different results of ``draw``, differ only in a timeout."""
        (first, script), (second, its) = one, other
        names = self._differences(first, second)
        used = script is not None and its is not None and script.harmless != its.harmless
        self.add(draw.sampled, names is None or not (used or names))
        self._kept.update((draw.sampled, name, used) for name in names or ())
        return names is not None and first.timers != second.timers

    def probe(self, draw: Draw, first: Outcome, action: Action, run: Callable[[Action], Run]) -> None:
        """Try results between the two samples, once for each line that draws. ``action`` has the earlier draws."""
        if not self._decides[draw.sampled] and draw.line not in self._probed:
            for number in range(1, PROBES):
                names = self._differences(first, run(action._replace(draws=(*action.draws, -number)))[0])
                self.add(draw.sampled, names is None)
                self._kept.update((draw.sampled, name, True) for name in names or ())
            self._probed.add(draw.line)

    def _differences(self, one: Outcome, other: Outcome) -> Set[str] | None:
        same = (one.sent, one.calls, one.timers.keys()) == (other.sent, other.calls, other.timers.keys())
        return self._numbers(one.state, other.state) if same and not (one.error or other.error) else None

    def sentences(self) -> Iterator[str]:
        """One for each kind of draw."""
        return map(self._sentence, sorted(self._decides))

    def warnings(self, readers: Iterable[CodeType]) -> Iterator[str]:
        """Those that may hide a violation. ``readers``: all functions that see the nodes."""
        codes = list(readers) if self._kept else []
        read = {name for code in codes for name in attributes_read(code)}
        uses = [(name, returned and code.co_name) for code in codes for name, returned in names_used(code, "after")]
        used_names = {name for name, _ in uses}
        deciding = {name for name, returned_by in uses if not returned_by or returned_by in used_names}
        kept = {what for what, name, used in self._kept if name in deciding or not (used or name in read)}
        return (self._sentence(what) for what in sorted(self._decides) if self._decides[what] or what in kept)

    def _sentence(self, what: str) -> str:
        return f"{self._name} uses self.random, and only samples of {what} were tried"
