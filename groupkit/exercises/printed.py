"""Collects the last lines that a solution prints, so that a failed part can show them.

A cluster records what its nodes print. The small cases have no cluster, so ``Prints.in_small_cases`` captures their
output. Some small cases build a log of a thousand entries, and formatting it after each entry would take most of the
grader's time limit. A check therefore replaces ``print`` with a function that abbreviates long lists in small cases.
"""

from __future__ import annotations

import builtins
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, ClassVar, Final

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.network import run_of
from groupkit.internal.printing import Capture
from groupkit.plain import cut

MAX_LINES: Final = 5
MAX_LINE_LENGTH: Final = 160
MAX_ITEMS: Final = 20  # a longer list, tuple, dict or set is abbreviated
MAX_CAPTURED_LENGTH: Final = 5_000  # above this many characters, the earlier lines are discarded


class Prints(Capture):
    """The output of one check. ``text`` holds the end of what the current small case has printed."""

    characters: ClassVar[int] = 0  # the total that all checks in this process have printed

    def __init__(self) -> None:
        super().__init__(echo=False)
        self.has_printed = False
        self.abbreviated_stream: object = None  # ``sys.stdout`` during the small cases, and otherwise None

    @property
    def text(self) -> str:
        """The captured text."""
        return self._text

    @text.setter
    def text(self, text: str) -> None:
        if len(text) > MAX_CAPTURED_LENGTH:
            lines = text.split("\n")[-MAX_LINES - 1 :]  # the last item is the unfinished line
            text = "\n".join([line[: MAX_LINE_LENGTH + 1] for line in lines])
        self._text = text

    def in_small_cases(self, search: Callable[..., Any], *arguments: Any) -> Any:
        """Calls ``search``, and captures what it prints."""
        self.abbreviated_stream = sys.stdout
        try:
            return self.call(search, arguments, {})
        finally:
            self.abbreviated_stream = None


current_prints: Final[ContextVar[Prints]] = ContextVar("groupkit_prints")  # set during a check
_lock: Final = threading.Lock()
_running_checks = 0  # in all threads
_usual_print: Callable[..., None] = builtins.print


@contextmanager
def watching_prints() -> Iterator[Prints]:
    """Replaces ``print`` during a check. It works as usual in other threads, whose checks may overlap with this one."""
    global _running_checks, _usual_print
    with _lock:
        if not _running_checks and builtins.print is not _print:
            _usual_print, builtins.print = builtins.print, _print
        _running_checks += 1
    try:
        with current_prints.set(prints := Prints()):
            yield prints
    finally:
        with _lock:
            _running_checks -= 1
            if not _running_checks:
                builtins.print = _usual_print


def _print(*values: object, **options: Any) -> None:
    prints = current_prints.get(None)
    if prints is not None and options.get("file") is None:
        # If the solution has redirected ``sys.stdout``, it may read the text, so nothing is abbreviated.
        to_text = _abbreviated if sys.stdout is prints.abbreviated_stream else str
        values = texts = tuple(map(to_text, values))
        prints.has_printed = True
        Prints.characters += sum(map(len, texts))
    _usual_print(*values, **options)


def _abbreviated(value: Any) -> str:
    if type(value) in (list, tuple, dict, set) and len(value) > MAX_ITEMS:
        return f"<{type(value).__name__} of {len(value)} items>"
    return str(value)


def forget_prints() -> None:
    """Discards what the small cases have printed so far. A search calls this before the call that it tests."""
    if prints := current_prints.get(None):
        prints.text = ""


def printed_in_case() -> tuple[str, ...]:
    """Returns the last lines that were printed since ``forget_prints``."""
    prints = current_prints.get(None)
    return tuple([cut(line, MAX_LINE_LENGTH) for line in prints.text.splitlines()[-MAX_LINES:]]) if prints else ()


def printed_in_run(cluster: Cluster | None, mask: Callable[[str], str]) -> tuple[str, ...]:
    """Returns the last lines that the nodes of a cluster have printed, with their times. ``mask`` hides passwords."""
    recorders = [] if cluster is None else list(run_of(cluster).recorders.values())
    rows = [row for recorder in recorders for row in recorder.rows if row[1] == "print"]
    lines = [f"{time:.3f} s  {peer}: {mask(text)}" for time, _, peer, text in rows[-MAX_LINES:]]
    return tuple([cut(line, MAX_LINE_LENGTH) for line in lines])
