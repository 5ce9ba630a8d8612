"""A progress bar for calls that are usually quick, but take long for a long run: ``fork``, ``save`` and others.

The public call is decorated with ``@shown("fork")``. The loops below it call ``report``, or iterate over ``counted``.
Outside such a call these two do nothing. The bar appears after ``DELAY`` seconds, only in a notebook or a terminal, and
is removed when the call ends.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from importlib import import_module
from itertools import chain
from time import monotonic
from typing import Any, Final, TypeVar

from groupkit.internal.printing import silenced

DELAY = 2.0  # seconds of wall time
INTERVAL: Final = 0.2  # seconds between two updates of a bar
BATCH: Final = 2000  # items between two reports
FORMAT: Final = "{desc} {percentage:3.0f}%|{bar}|"

Listener = Callable[[str, float], None]  # gets the present stage of the work, and which share of that stage is done
Item = TypeVar("Item")


class _Current(threading.local):
    """The listener of the call that runs on this thread. A ``ContextVar`` would live on in the tasks of a fork."""

    listener: Listener | None = None


_current: Final = _Current()


def report(stage: str, share: float) -> None:
    """Notes that ``share`` (0 to 1) of a ``stage`` of the running call, such as "comparing", is done."""
    if _current.listener is not None:
        _current.listener(stage, min(share, 1.0))


def counted(items: Sequence[Item], stage: str) -> Iterable[Item]:
    """Returns ``items`` for one loop over them, which then reports how far it is."""
    if _current.listener is None:
        return items

    def batches() -> Iterator[Sequence[Item]]:
        for start in range(0, len(items), BATCH):
            report(stage, start / len(items))
            yield items[start : start + BATCH]

    return chain.from_iterable(batches())


@contextmanager
def reported_to(listener: Listener) -> Iterator[None]:
    """Inside the block, ``listener`` gets all reports of this thread, and no bar is shown."""
    outer = _current.listener
    try:
        _current.listener = listener
        yield
    finally:
        _current.listener = outer


@contextmanager
def shown(call: str) -> Iterator[None]:
    """Shows a bar with the name ``call`` if the block takes long. Of nested blocks only the outermost has one."""
    if _current.listener is not None or silenced() or not _has_viewer():
        yield
        return
    bar = _Bar(call)
    try:
        with reported_to(bar.update):
            yield
    finally:
        bar.close()


def _in_notebook() -> bool:
    ipython = sys.modules.get("IPython")
    return ipython is not None and hasattr(ipython.get_ipython(), "kernel")


def _has_viewer() -> bool:
    """Whether this program runs in a notebook, or writes its errors to a terminal."""
    try:
        return _in_notebook() or sys.stderr.isatty()
    except (AttributeError, ValueError):  # there is no stderr, or it is closed
        return False


class _Bar:
    """The bar of one call. It is made only when it is due, so a quick call imports nothing and has no output."""

    def __init__(self, call: str) -> None:
        self._call = call
        self._due = monotonic() + DELAY
        self._picture: _NotebookBar | _TerminalBar | None = None

    def update(self, stage: str, share: float) -> None:
        if monotonic() >= self._due:
            if self._picture is None:
                self._picture = _NotebookBar() if _in_notebook() else _TerminalBar()
            self._picture.draw(f"{self._call}: {stage}", share)
            self._due = monotonic() + INTERVAL

    def close(self) -> None:
        if self._picture is not None:
            self._picture.remove()


class _NotebookBar:
    """An output that is empty at the end. The widget of tqdm would leave its first state in the saved notebook."""

    def __init__(self) -> None:
        self._output: Any = None

    def draw(self, title: str, share: float) -> None:
        text = f"{title} {share:.0%}"
        html = f'<progress value="{share:.3f}" aria-label="{title}"></progress> {text}'
        data = {"text/plain": text, "text/html": html}
        if self._output is None:
            self._output = import_module("IPython.display").display(data, raw=True, display_id=True)
        else:
            self._output.update(data, raw=True)

    def remove(self) -> None:
        if self._output is not None:
            self._output.update({"text/plain": "", "text/html": "<span></span>"}, raw=True)


class _TerminalBar:
    """A line on stderr."""

    def __init__(self) -> None:
        self._bar: Any = None

    def draw(self, title: str, share: float) -> None:
        if self._bar is None:
            self._bar = progress_bar(desc=title, total=1.0, initial=share, leave=False, bar_format=FORMAT)
        else:
            self._bar.n = share
            self._bar.set_description_str(title)

    def remove(self) -> None:
        if self._bar is not None:
            self._bar.close()


def progress_bar(**options: Any) -> Any:
    """Returns a progress bar of tqdm. In a browser it has no monitor, which would be a thread."""
    from tqdm.auto import tqdm

    if sys.platform == "emscripten":
        tqdm.monitor_interval = 0
    return tqdm(**options)
