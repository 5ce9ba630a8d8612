"""Captures what a check writes to a notebook's stderr, so that the grade can display it instead.

nbgrader awards no points to a test cell that writes to stderr, even if the solution is correct. Only the text is
diverted: warning filters and logging handlers work as usual.

A logging handler keeps the stream that it was created with, so ``contextlib.redirect_stderr`` would miss its lines.
This module wraps the ``write`` method of the kernel's stream instead.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from io import StringIO
from typing import Any, Final

from groupkit.internal.wording import counted

MAX_LINES: Final = 10
MAX_LINE_LENGTH: Final = 400
# ``groupkit.run`` passes context variables on to its thread. Unrelated threads have their own, and are not captured.
_capture: Final[ContextVar[StringIO | None]] = ContextVar("groupkit_stderr", default=None)


@contextmanager
def captured_stderr() -> Iterator[StringIO]:
    """Yields a buffer that receives what the block writes to the stderr of a Jupyter kernel.

    Nothing is captured outside a kernel, or if the caller has redirected stderr. If the block raises an exception,
    there is no grade to display the text, so it is written to stderr after all.
    """
    buffer = StringIO()
    stream: Any = sys.stderr
    if not type(stream).__module__.startswith("ipykernel."):
        yield buffer
        return
    usual_write = stream.write

    def write(text: str) -> Any:
        return buffer.write(text) if _capture.get() is buffer else usual_write(text)

    token = _capture.set(buffer)
    try:
        stream.write = write
        yield buffer
    except BaseException:
        if text := buffer.getvalue():
            usual_write(text)
        raise
    finally:
        stream.write = usual_write
        _capture.reset(token)


def summary(text: str) -> tuple[str, ...]:
    """Returns the first few distinct lines of ``text``, with their counts. A handler can run thousands of times."""
    counts = Counter(line.strip() for line in text.splitlines() if line.strip())
    lines = []
    for line, count in list(counts.items())[:MAX_LINES]:
        shortened = line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}…"
        lines.append(shortened if count == 1 else f"{shortened} ({count:,} times)")
    if omitted := sum(list(counts.values())[MAX_LINES:]):
        lines.append(f"… and {counted(omitted, 'more line')}")
    return tuple(lines)
