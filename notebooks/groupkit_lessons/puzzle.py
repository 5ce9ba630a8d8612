"""``Puzzle``: a slider or a column of buttons that reruns an experiment, and shows its picture and verdict."""

from __future__ import annotations

import asyncio
import base64
import html
import io
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ipywidgets import HTML, FloatSlider, HBox, IntSlider, ToggleButtons, VBox

from groupkit_lessons.base import display
from groupkit_lessons.checks import not_yet
from groupkit_widgets import exports

if TYPE_CHECKING:
    from matplotlib.axes import Axes

RUNNING: Final = "Running the experiment…"
# A compact column. Radio buttons would not work with the keyboard, because JupyterLab takes the arrow keys.
OPTIONS_STYLE: Final = """<style>
.gk-options { flex: 0 0 158px; }
.gk-options .jupyter-button { display: block; width: 100%; height: 20px; line-height: 20px; margin: 2px 0; padding: 0; }
.gk-options .jupyter-button.mod-active { background: var(--jp-brand-color1); color: var(--jp-ui-inverse-font-color1); }
</style>"""


class Attempt(NamedTuple):
    """The result of an experiment for one value of the control."""

    verdict: str
    svg: str


Experiment = Callable[[Any], Awaitable[Attempt]]


class Puzzle:
    """Reruns an experiment whenever the student changes the value of a control.

    A new value cancels the run for the previous one, so an experiment must open its cluster with ``async with``. It
    must not print or use pyplot, because no cell is running that could show the output.
    """

    def __init__(self, control: IntSlider | FloatSlider | ToggleButtons) -> None:
        self._control = control
        self._picture, self._verdict = HTML(), HTML()
        # After Shift+Enter, JupyterLab shows only the end of a tall output, so the control is never above the picture.
        rows = [self._picture, control]
        if isinstance(control, ToggleButtons):
            rows = [HBox([control.add_class("gk-options"), self._picture, HTML(OPTIONS_STYLE)])]
        self._box = VBox([*rows, self._verdict])
        self._rerun: asyncio.Task[Attempt] | None = None
        self._on_move: Callable[[Any], object] | None = None

    async def show(self, experiment: Experiment) -> None:
        """Runs the experiment for the control's current value, and displays the puzzle below the running cell."""
        self._cancel()
        if self._on_move is not None:
            self._control.unobserve(self._on_move, "value")
        loop = asyncio.get_running_loop()
        # Some kernels call the observer on another thread.
        self._on_move = lambda change: loop.call_soon_threadsafe(self._restart, experiment)
        self._control.observe(self._on_move, "value")
        self._display(await self._run(experiment))

    def _cancel(self) -> None:
        if self._rerun is not None:
            self._rerun.cancel()

    def _restart(self, experiment: Experiment) -> None:
        self._cancel()
        self._verdict.value = as_text(RUNNING)
        self._rerun = asyncio.create_task(self._run(experiment))

    async def _run(self, experiment: Experiment) -> Attempt:
        value = self._control.value
        try:
            attempt = await experiment(value)
        except Exception as error:
            attempt = Attempt(not_yet(error), "")
        if value == self._control.value:  # A student's code can catch the cancellation, and so finish late.
            self._picture.value, self._verdict.value = as_image(attempt.svg), as_text(attempt.verdict)
        return attempt

    def _display(self, attempt: Attempt) -> None:
        """Displays the widgets, with a static copy for saved notebooks. A batch run gets ordinary outputs instead."""
        if exports.in_document_cell():
            if attempt.svg:
                picture = {"text/plain": "", "text/html": as_image(attempt.svg)}
                display(exports.with_png(picture, attempt.svg), raw=True)
            print(f"In a running notebook, you can choose {describe(self._control)}.\n{attempt.verdict}")
            return
        output = {
            "application/vnd.jupyter.widget-view+json": self._box.get_view_spec(),
            "text/html": as_image(attempt.svg) + as_text(attempt.verdict),
            "text/plain": attempt.verdict,
        }
        display(output, raw=True)


def describe(control: IntSlider | FloatSlider | ToggleButtons) -> str:
    if isinstance(control, ToggleButtons):
        return f"one of: {', '.join(label for label, _ in control.options)}"
    return f"“{control.description}” from {control.min:g} to {control.max:g}"


def draw_svg(draw: Callable[[Axes], object], figsize: tuple[float, float]) -> str:
    """Calls ``draw`` with the axes of a new figure, which pyplot does not know of, and returns the figure as SVG."""
    from matplotlib.figure import Figure  # Lesson 1 must work in JupyterLite without matplotlib.

    figure, svg = Figure(figsize=figsize, layout="constrained"), io.StringIO()
    draw(figure.subplots())
    figure.savefig(svg, format="svg")
    return svg.getvalue()


def as_image(svg: str) -> str:
    """Returns the HTML that shows an SVG document, or "" if ``svg`` is empty."""
    source = f"data:image/svg+xml;base64,{base64.b64encode(svg.encode()).decode()}"
    return f'<img alt="The latest run of the experiment" style="max-width: 100%" src="{source}">' if svg else ""


def as_text(text: str) -> str:
    """Returns the HTML that shows text as if a cell had printed it."""
    style = "margin: 0; line-height: 1.4; white-space: pre-wrap; word-break: normal"
    return f'<pre style="{style}">{html.escape(text)}</pre>'
