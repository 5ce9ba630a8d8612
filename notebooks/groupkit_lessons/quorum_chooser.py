"""``QuorumChooser``: lets a student choose the servers of a write and of a read, and draws the two quorums."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from typing import Final

from ipywidgets import HTML, Button, HBox, VBox
from ipywidgets import Label as Caption

from groupkit.internal.wording import counted
from groupkit.pictures.shapes import Label
from groupkit_lessons import overlap
from groupkit_lessons.base import display, listed
from groupkit_lessons.overlap import Servers, overlap_shapes
from groupkit_lessons.picture import WIDTH, Picture
from groupkit_widgets import exports

NAMES: Final = "abcde"
SIZES: Final = (3, 4, 5)
LINE_HEIGHT: Final = 20  # in pixels


class QuorumChooser:
    """A picture above three rows of buttons: for the number of servers, and for the members of each quorum.

    Each quorum always has at least one member, and only members that exist.
    """

    def __init__(self) -> None:
        self._servers = NAMES[:3]
        self._write, self._read = {"a", "b"}, {"c"}
        self._image = HTML()
        self._size_buttons = {size: new_button(str(size)) for size in SIZES}
        self._write_buttons = {name: new_button(name) for name in NAMES}
        self._read_buttons = {name: new_button(name) for name in NAMES}

        for size, button in self._size_buttons.items():
            button.on_click(partial(self._on_size, size))
        for name in NAMES:
            self._write_buttons[name].on_click(partial(self._on_member, self._write, name))
            self._read_buttons[name].on_click(partial(self._on_member, self._read, name))
        self._box = VBox([
            self._image,
            new_row("Write stores on", self._write_buttons.values()),
            new_row("Read asks", self._read_buttons.values()),
            new_row("Servers", self._size_buttons.values()),
        ])  # fmt: skip
        self._draw()

    def show(self) -> None:
        """Displays the widgets, with a static copy for saved notebooks. A batch run gets only that copy."""
        output: dict[str, object] = {**quorums_picture(self._servers, self._write, self._read).output()}
        if not exports.in_document_cell():
            output["application/vnd.jupyter.widget-view+json"] = self._box.get_view_spec()
        display(output, raw=True)

    def _on_size(self, size: int, _button: Button) -> None:
        self._servers = NAMES[:size]
        for quorum in self._write, self._read:
            quorum.intersection_update(self._servers)
            if not quorum:
                quorum.add(self._servers[-1])
        self._draw()

    def _on_member(self, quorum: set[str], name: str, _button: Button) -> None:
        # A click may have been on its way when its button was hidden.
        if name in self._servers and quorum != {name}:
            quorum ^= {name}
        self._draw()

    def _draw(self) -> None:
        self._image.value = quorums_picture(self._servers, self._write, self._read).html
        for size, button in self._size_buttons.items():
            mark(button, f"{size}", "●○", is_selected=size == len(self._servers))
        for quorum, buttons in (self._write, self._write_buttons), (self._read, self._read_buttons):
            for name, button in buttons.items():
                mark(button, name, "☑☐", is_selected=name in quorum)
                button.layout.display = None if name in self._servers else "none"
                button.tooltip = "A quorum needs at least one server" if quorum == {name} else ""


def new_button(text: str) -> Button:
    return Button(description=text, layout={"width": "56px"})


def new_row(caption: str, buttons: Collection[Button]) -> HBox:
    return HBox([Caption(caption, layout={"width": "110px"}), *buttons])


def mark(button: Button, text: str, symbols: str, *, is_selected: bool) -> None:
    """Shows whether a button is selected, by its colour and by the first or the second of the two ``symbols``."""
    button.description = f"{symbols[0 if is_selected else 1]} {text}"
    button.button_style = "primary" if is_selected else ""


def quorums_picture(servers: Sequence[str], write: set[str], read: set[str]) -> Picture:
    """Draws the two quorums, and says what follows for this read and for all quorums of these sizes."""
    if shared := sorted(write & read):
        outcome = f"The quorums share {listed(shared)}, so this read sees the write."
    else:
        outcome = "The quorums share no server, so this read misses the write."
    total = len(read) + len(write)
    if total > len(servers):
        rule = f"R + W = {total} > {len(servers)}, so all quorums of these sizes overlap."
    else:
        rule = f"R + W = {total} ≤ {len(servers)}, so quorums of these sizes can miss each other."
    # A write first collects R copies, so it needs both quorums.
    spare = len(servers) - max(len(read), len(write))
    crashes = f"Writes survive {counted(spare, 'crashed server')}." if spare else "A single crash stops all writes."

    first, second = Servers(f"write: W = {len(write)}", write), Servers(f"read: R = {len(read)}", read)
    top = overlap.HEIGHT + LINE_HEIGHT
    shapes = [
        *overlap_shapes(servers, first, second, left=0, top=4, width=WIDTH),
        Label(outcome, WIDTH / 2, top, "ink" if shared else "red", size=13, bold=True),
        Label(rule, WIDTH / 2, top + LINE_HEIGHT, "ink", size=13),
        Label(crashes, WIDTH / 2, top + 2 * LINE_HEIGHT, "ink", size=13),
    ]
    choice = f"The write stores on {listed(sorted(write))}, and the read asks {listed(sorted(read))}."
    return Picture(shapes, top + 3 * LINE_HEIGHT - 6, "\n".join([choice, outcome, rule, crashes]))
