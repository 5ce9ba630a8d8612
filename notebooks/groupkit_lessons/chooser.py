"""``Chooser``: a picture above rows of buttons, which is redrawn after each click."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Sequence
from functools import partial

from ipywidgets import HTML, Button, HBox, Label, VBox

from groupkit_lessons.base import display
from groupkit_lessons.picture import Picture
from groupkit_widgets import exports


class Row:
    """A caption and a button for each option. With ``is_single``, exactly one option is selected."""

    def __init__(
        self, caption: str, options: Iterable[str], selected: Iterable[str] = (), *, is_single: bool = False
    ) -> None:
        self.buttons = {option: Button(layout={"width": "auto", "padding": "0 8px"}) for option in options}
        self.selected, self.is_single = set(selected), is_single
        self.enabled: Collection[str] = self.buttons
        buttons = HBox([*self.buttons.values()], layout={"flex_flow": "row wrap", "flex": "1"})
        self.box = HBox([Label(caption, layout={"width": "110px"}), buttons])

    def draw(self) -> None:
        """Shows which options are selected, both by a symbol and by the colour of the button."""
        selected, unselected = "●○" if self.is_single else "☑☐"
        for option, button in self.buttons.items():
            button.description = f"{selected if option in self.selected else unselected} {option}"
            button.button_style = "primary" if option in self.selected else ""
            button.disabled = option not in self.enabled


class Chooser(ABC):
    """A subclass draws the picture from the selections in its rows, and keeps track of the student's progress."""

    def __init__(self, rows: Sequence[Row], *buttons: Button) -> None:
        self._rows, self._image = rows, HTML()
        # After Shift+Enter, JupyterLab shows only the end of a tall output, so the buttons are below the picture.
        self._box = VBox([self._image, *(row.box for row in rows), *buttons]).add_class("gk-chooser")
        for row in rows:
            for option, button in row.buttons.items():
                button.on_click(partial(self._on_click, row, option))
        self._draw()

    @abstractmethod
    def picture(self) -> Picture:
        """Draws the current selections, and says what follows from them."""

    @abstractmethod
    def on_change(self, row: Row) -> None:
        """Is called after a click has changed this row, and before the picture is redrawn."""

    def show(self) -> None:
        """Displays the widgets, with a static copy for saved notebooks. A batch run gets only that copy."""
        output: dict[str, object] = {**self.picture().output()}
        if not exports.in_document_cell():
            output["application/vnd.jupyter.widget-view+json"] = self._box.get_view_spec()
        display(output, raw=True)

    def _on_click(self, row: Row, option: str, _button: Button) -> None:
        if option in row.enabled:  # A click may have been on its way when its button was disabled.
            row.selected = {option} if row.is_single else row.selected ^ {option}
            self.on_change(row)
            self._draw()

    def _draw(self) -> None:
        self._image.value = self.picture().html
        for row in self._rows:
            row.draw()
