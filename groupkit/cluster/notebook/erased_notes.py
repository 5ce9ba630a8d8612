"""Shows a note again at the end of its cell, if ``clear_output`` has erased it in the meantime.

``clear_output(wait=True)`` does not erase anything until the next output arrives. If a cell ends while such a call is
*pending*, a note would erase the cell's final figure, so the note is not shown again.
"""

from __future__ import annotations

from typing import Any

from groupkit.internal.notes import hint


class EarlyNotes:
    """The notes that are shown before a cell runs. ``shown`` holds the texts that need not be shown by another cell."""

    def __init__(self, shell: Any) -> None:
        self.shown: set[str] = set()
        self._shell = shell
        self._texts: list[str] = []  # The notes of the running cell.
        self._publisher: Any = None  # The display publisher that calls ``_on_message``, if there is one.
        self._was_cleared = self._is_clear_pending = False

    def show(self, text: str) -> None:
        """Shows a note, and watches the cell's output until ``on_cell_end`` is called."""
        hint(text)
        self.shown.add(text)
        self._texts.append(text)
        publisher = getattr(self._shell, "display_pub", None)
        if self._publisher is None and hasattr(publisher, "register_hook"):  # Only ipykernel has this method.
            self._publisher = publisher
            self._publisher.register_hook(self._on_message)

    def on_cell_end(self, result: Any) -> None:
        """Shows the notes again if they were erased. If that could erase the cell's output, a later cell shows them."""
        if self._publisher is not None:
            self._publisher.unregister_hook(self._on_message)
        if self._is_clear_pending and not _ends_with_text(result):
            self.shown.difference_update(self._texts)
        elif self._was_cleared:
            for text in self._texts:
                hint(text)
        self._texts, self._publisher = [], None
        self._was_cleared = self._is_clear_pending = False

    def _on_message(self, message: dict[str, Any]) -> dict[str, Any]:
        match message:
            case {"msg_type": "clear_output", "content": {"wait": wait}}:
                self._was_cleared, self._is_clear_pending = True, wait
            case {"msg_type": "display_data"}:
                self._is_clear_pending = False
        return message  # The publisher sends the message that its hooks return.


def _ends_with_text(result: Any) -> bool:
    """Whether a traceback or a ``print`` follows the cell's last ``clear_output``.

    Such text also ends a pending call, but it does not pass through the display publisher.
    """
    source = getattr(getattr(result, "info", None), "raw_cell", None) or ""
    _, call, later_source = source.rpartition("clear_output")
    return getattr(result, "error_in_exec", None) is not None or (bool(call) and "print(" in later_source)
