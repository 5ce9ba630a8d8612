"""A progress bar for calls such as ``fork`` and ``save``, which are usually quick but can be slow for a long run.

Decorate the public function with, for example, ``@shown("fork")``. The loops that it runs then call ``report``, or
iterate over ``counted(...)``. Both do nothing unless a listener is active. The bar appears after ``DELAY`` seconds,
only in a notebook or a terminal, and is removed when the call ends.
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from itertools import chain
from math import inf
from time import monotonic
from typing import Any, Final, TextIO

from groupkit.internal.notes import in_kernel
from groupkit.internal.printing import silenced

DELAY = 2.0  # seconds of wall time
INTERVAL: Final = 0.2  # seconds between two updates of a bar
BATCH: Final = 2000  # items between two reports
FORMAT: Final = "{desc} {percentage:3.0f}%|{bar}|"

Listener = Callable[[str, float], None]  # receives the current stage of the work, and the fraction of it that is done


class _Current(threading.local):
    """The listener for the call that is running on this thread.

    This is a thread-local rather than a ``ContextVar``, whose value would outlive the call in the tasks of a fork.
    """

    listener: Listener | None = None


_current: Final = _Current()


def report(stage: str, share: float) -> None:
    """Reports that the fraction ``share`` (0 to 1) of the current ``stage``, such as "comparing", is done."""
    if _current.listener is not None:
        _current.listener(stage, min(share, 1.0))


def current_listener() -> Listener | None:
    """Returns the listener to which ``report`` sends its reports, if there is one."""
    return _current.listener


def counted[Item](items: Sequence[Item], stage: str) -> Iterable[Item]:
    """Wraps ``items`` in a single-use iterable that reports progress as it is consumed."""
    if _current.listener is None:
        return items

    def batches() -> Iterator[Sequence[Item]]:
        for start in range(0, len(items), BATCH):
            report(stage, start / len(items))
            yield items[start : start + BATCH]

    return chain.from_iterable(batches())


@contextmanager
def reported_to(listener: Listener) -> Iterator[None]:
    """Sends this thread's progress reports to ``listener`` inside the block, instead of showing a bar."""
    outer = _current.listener
    try:
        _current.listener = listener
        yield
    finally:
        _current.listener = outer


@contextmanager
def shown(call: str) -> Iterator[None]:
    """Shows a progress bar titled ``call`` if the block is slow. If blocks are nested, only the outermost has a bar."""
    if _current.listener is not None or silenced() or _bars_disabled() or not _has_viewer():
        yield
        return
    bar = _Bar(call)
    try:
        with reported_to(bar.update):
            yield
    finally:
        bar.close()


def _has_viewer(stream: TextIO | None = None) -> bool:
    """Whether this program is running in Jupyter, or ``stream`` (by default, stderr) is a terminal."""
    try:
        return in_kernel() or (stream or sys.stderr).isatty()
    except AttributeError, ValueError:  # there is no stderr, or it is closed
        return False


class _Bar:
    """The progress bar of one call. Its display is created lazily, so a quick call imports and prints nothing."""

    def __init__(self, call: str) -> None:
        self._call = call
        self._due = monotonic() + DELAY
        self._picture: _NotebookBar | _TerminalBar | None = None

    def update(self, stage: str, share: float) -> None:
        if monotonic() >= self._due:
            if self._picture is None:
                self._picture = _NotebookBar() if in_kernel() else _TerminalBar()
            self._picture.draw(f"{self._call}: {stage}", share)
            self._due = monotonic() + INTERVAL

    def close(self) -> None:
        if self._picture is not None:
            self._picture.remove()


class _NotebookBar:
    """A notebook output that is blanked at the end. tqdm's widget would leave its initial state in the saved file."""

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
    """A tqdm progress bar on stderr."""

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
    """Returns a tqdm progress bar. When Python runs in a browser, tqdm's monitor thread is disabled.

    The bar is redrawn only in a terminal or a notebook, because a log file would keep every version of it. It is
    disabled if there is no stream to write to, or if the environment variable ``TQDM_DISABLE`` is set.
    """
    from tqdm.auto import tqdm

    if _bars_disabled() or not _is_open(options.get("file") or sys.stderr):
        options["disable"] = True
    if sys.platform == "emscripten":
        tqdm.monitor_interval = 0
    marimo = sys.modules.get("marimo")
    if _has_viewer(options.get("file")) or (marimo is not None and marimo.running_in_notebook()):
        return tqdm(**options)
    return _logged_bar_class(tqdm)(**options)


def _bars_disabled() -> bool:
    """Whether ``TQDM_DISABLE`` is set. tqdm ignores the variable in a notebook, and when ``disable`` is passed."""
    return os.environ.get("TQDM_DISABLE", "").lower() not in ("", "0", "false", "no", "off")


def _is_open(stream: TextIO | None) -> bool:
    return stream is not None and not getattr(stream, "closed", False)


@cache
def _logged_bar_class(tqdm: Any) -> Any:
    """Returns the class of a bar in a log. It is defined here so that importing this module does not load tqdm."""

    class LoggedBar(tqdm):  # type: ignore[misc]
        """Prints only the line that would remain in a terminal after the bar is closed."""

        def __init__(self, delay: float = 0.0, **options: Any) -> None:
            self._visible_from = monotonic() + delay
            super().__init__(delay=inf, **options)  # tqdm neither draws nor erases a bar during its delay

        def display(self, *arguments: Any, **options: Any) -> None:
            """Does nothing. A change of the bar's text would otherwise draw it in spite of the delay."""

        def close(self) -> None:
            if not self.disable and self.leave and monotonic() >= self._visible_from:
                print(self, file=self.fp)
            super().close()

    return LoggedBar
