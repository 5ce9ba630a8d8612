"""Shows hints: as a grey *note* below the cell in a Jupyter kernel, and as a log line elsewhere.

Call ``hint`` for any advice that a correct program can receive. A notebook shows stderr in red, like an error, and
nbgrader gives no points to a cell that writes to it, so a note is an HTML output instead. It cannot affect a program.

To turn off both forms, users raise the level of the ``groupkit`` logger above ``WARNING``.
"""

from __future__ import annotations

import logging
import re
import sys
from collections.abc import Callable, Hashable
from html import escape
from importlib import import_module
from typing import Final
from weakref import WeakKeyDictionary

from groupkit.internal.formulas import without_formulas
from groupkit.internal.kernel_requests import request_id
from groupkit.internal.printing import silenced

# The text is the page's own colour, made paler, so that it is grey in both light and dark themes.
STYLE: Final = "border-left:3px solid #8888;padding:2px 8px;margin:2px 0;opacity:.72;overflow-wrap:anywhere"
CODE_STYLE: Final = "background:none;padding:0;font-size:92%"
_log = logging.getLogger("groupkit")
_hinted_topics: WeakKeyDictionary[Callable[..., object], set[Hashable]] = WeakKeyDictionary()
_last_requests: dict[str, str] = {}  # for each text of ``hint_once_per_cell``, the kernel request that last showed it


def hint(text: str, preformatted: str = "") -> None:
    """Shows ``text`` as a note in a Jupyter kernel, and logs it as a warning elsewhere.

    ``text`` is plain text. In a note, a newline starts a new line, and text between backticks is shown as code. Nothing
    is shown inside ``printing.silence``, where groupkit runs the same code many times, as in a storm.

    ``preformatted`` precedes the text in a note, in a fixed-width font. It is not logged.
    """
    if not can_hint():
        return
    if in_kernel():
        import_module("IPython.display").display(_output(text, preformatted), raw=True)
    else:
        _log.warning("%s", text)


def can_hint() -> bool:
    """Whether hints are currently shown, rather than silenced or turned off by the user."""
    return not silenced() and _log.isEnabledFor(logging.WARNING)


def hint_once(subject: Callable[..., object], topic: Hashable, text: str) -> None:
    """Shows a hint about a user's class or function, unless one on the same ``topic`` has been shown for it."""
    topics = _hinted_topics.setdefault(subject, set())
    if topic not in topics and not silenced():
        topics.add(topic)
        hint(text)


def hint_once_per_cell(text: str) -> None:
    """Shows a hint once for each execution of a cell or, outside a Jupyter kernel, once per process."""
    request = request_id(sys.modules["IPython"].get_ipython()) if in_kernel() else ""
    if _last_requests.get(text) != request and not silenced():
        _last_requests[text] = request
        hint(text)


def in_kernel() -> bool:
    """Whether this code runs in a Jupyter kernel."""
    ipython = sys.modules.get("IPython")  # Do not import it: if it is not loaded, this is not a Jupyter kernel.
    return ipython is not None and hasattr(ipython.get_ipython(), "kernel")


class ChangingNote:
    """A note whose text can be replaced later. Creating it displays it, so create one only in a Jupyter kernel."""

    def __init__(self, text: str, preformatted: str = "") -> None:
        self._text = text
        self._handle = import_module("IPython.display").display(_output(text, preformatted), raw=True, display_id=True)

    def update(self, text: str) -> None:
        """Replaces the text in place. Nothing is sent to the page if the text has not changed."""
        if text != self._text:
            self._text = text
            self._handle.update(_output(text), raw=True)

    def remove(self) -> None:
        """Empties the note's output, because Jupyter cannot delete a single output."""
        self._handle.update({"text/plain": "", "text/html": ""}, raw=True)


def note_html(text: str, preformatted: str = "") -> str:
    """Returns the HTML of a note, for a ``_repr_html_`` that includes one. ``text`` is plain text, as for ``hint``."""
    body = re.sub(r"`([^`\n]+)`", rf'<code style="{CODE_STYLE}">\1</code>', escape(text)).replace("\n", "<br>")
    if preformatted:
        body = f'<pre style="{CODE_STYLE};margin:4px 0;white-space:pre-wrap">{escape(preformatted)}</pre>{body}'
    return _grey_box(body)


@without_formulas
def _grey_box(body: str) -> str:
    return f'<div class="groupkit-note" role="status" style="{STYLE}">{body}</div>'


def _output(text: str, preformatted: str = "") -> dict[str, str]:
    plain = f"{preformatted}\n{text}" if preformatted else text
    return {"text/plain": plain, "text/html": note_html(text, preformatted)}
