"""``SavedWidget``: keeps a still picture of a widget, which a saved notebook shows when it has no kernel.

If an output has a widget view, JupyterLab shows that view whatever else the output has. Without a kernel, the view is
an error text. So a cell that shows a widget gets two outputs: the widget, and below it the still picture.

- While the widget is alive, the page hides the picture (``hideStill`` in ``saved.js``).
- Without a kernel, the CSS in ``PICTURE`` hides the error text.
- The kernel replaces the picture after each cell, because the notebook may be saved at any time.
"""

from __future__ import annotations

import base64
import html
import sys
import threading
import time
import weakref
from typing import Any, TypeAlias
from uuid import uuid4

import anywidget
import traitlets
from ipywidgets import Layout

from groupkit.runtime.notebook.interrupts import jupyter_shell

LayoutArgument: TypeAlias = Layout | dict[str, Any] | None

# The rules of the CSS, in their order:
# - Hide the advice to run the cell (``gk-run``) outside a notebook, as in a page that was exported to HTML.
# - While the page loads the widget, its output is text without child elements. Show ``gk-wait`` then, not ``gk-run``.
# - Hide the error text of a widget that has no kernel.
# - Show the picture only after 1.5 s, so that it does not flash before a live widget hides it.
PICTURE = """<div data-gk-still="{uid}">
<p class="gk-run">This is a saved picture. To start again, use <i>Run All Above</i>, and run this cell.
If you have just installed groupkit, reload this page first.</p>
<p class="gk-wait" hidden>This is a saved picture. The page waits for the kernel.</p>
<img alt="{alt}" src="data:image/svg+xml;base64,{svg}">
<style>
.gk-run:not(.jp-NotebookPanel *) {{ display: none; }}
.gk-wait, .jp-OutputArea:has(.jp-OutputArea-output:not(.jupyter-widgets):not(:has(*))) .gk-run {{ display: none; }}
.jp-OutputArea:has(.jp-OutputArea-output:not(.jupyter-widgets):not(:has(*))) .gk-wait {{ display: block; }}
.jp-OutputArea:has([data-gk-still]) .jupyter-widgets:not(:has(*), [class*="widget-"]),
.jupyter-widgets-disconnected:has(> .gk[hidden]) {{ display: none; }}
[data-gk-still] {{ max-height: 0; overflow: hidden; animation: gk-still 0s 1.5s forwards; }}
[data-gk-still] img {{ max-width: 100%; }}
@keyframes gk-still {{ to {{ max-height: none; }} }}
</style></div>"""


class SavedWidget(anywidget.AnyWidget):
    """Base class of widgets whose last picture stays in a saved notebook. A subclass implements ``_still``."""

    _uid = traitlets.Unicode().tag(sync=True)  # identifies the widget and its picture on a page
    _shown = traitlets.Float().tag(sync=True)  # when a cell showed it last, in seconds of wall time

    # The picture in the notebook, by MIME type. None turns its updates off, as before the widget is shown and after it
    # is closed. An empty dict means that ``_update_after_cells`` has turned them on, but nothing is drawn yet.
    _drawn: dict[str, str] | None = None
    # What has shown the picture. ``%%capture`` replaces the shell's publisher by one that would swallow an update.
    _publisher: Any = None

    def __init__(self, **options: Any) -> None:
        uid = uuid4().hex
        super().__init__(model_id=uid, _uid=uid, **options)  # ``revive.js`` finds the comm by this id

    def _still(self) -> tuple[str, str] | None:
        """Returns the current picture as text and as SVG, or None if there is nothing to draw any more."""
        raise NotImplementedError

    def _repr_mimebundle_(self, **kwargs: Any) -> Any:
        """Returns the widget and its picture as one output, for front ends in which two outputs do not work."""
        bundle, still = super()._repr_mimebundle_(**kwargs), self._still()
        if bundle is None or still is None:
            return bundle
        data, metadata = bundle if isinstance(bundle, tuple) else (bundle, {})
        text, svg = still
        return {**data, "text/plain": text, "image/svg+xml": svg}, metadata

    def _ipython_display_(self) -> None:
        """Shows the widget, and below it the picture for the saved notebook."""
        shell = jupyter_shell()
        if shell is None or self.comm is None or not _can_hide_pictures():
            raise NotImplementedError  # IPython then uses ``_repr_mimebundle_``, or ``repr`` for a closed widget.
        self._shown = time.time()
        bundle: Any = super()._repr_mimebundle_()
        data, metadata = bundle if isinstance(bundle, tuple) else (bundle, {})
        shell.display_pub.publish({**data, "text/plain": ""}, metadata)
        self._update_after_cells()
        self._drawn = self._as_output()
        shell.display_pub.publish(self._drawn, transient=self._transient)

    def _update_after_cells(self) -> None:
        """Updates the picture after each cell from now on."""
        shell = jupyter_shell()
        if shell is not None and self._drawn is None:
            self._drawn = {}
            self._publisher = None if _is_captured(shell) else shell.display_pub
            shell.events.register("post_run_cell", _after_cell_callback(weakref.ref(self), shell.events))

    @property
    def _transient(self) -> dict[str, str]:
        """The display id with which IPython finds the output of the picture again."""
        return {"display_id": f"groupkit-{self._uid}"}

    def _as_output(self) -> dict[str, str]:
        """Returns the current picture by MIME type, or the last one if there is nothing to draw any more."""
        still = self._still()
        if still is None:
            return self._drawn or {"text/plain": ""}
        text, svg = still
        picture = base64.b64encode(svg.encode()).decode()
        page = PICTURE.format(uid=self._uid, alt=html.escape(text.split("\n")[0]), svg=picture)
        return {"text/plain": text, "text/html": page}

    def _is_on_other_thread(self) -> bool:
        """Whether the caller is on another thread than the simulation, which is usually on the main thread."""
        return threading.current_thread() is not threading.main_thread()

    def _cell_ended(self) -> None:
        self._update_still()

    def _update_still(self) -> None:
        """Replaces the picture in the notebook with the current one."""
        if self._drawn is not None:
            self._replace_still(self._as_output())

    def _replace_still(self, output: dict[str, str]) -> None:
        shell = jupyter_shell()
        if shell is not None and output != self._drawn:
            self._drawn = output
            publisher = self._publisher or shell.display_pub
            publisher.publish(output, transient=self._transient, update=True)

    def close(self) -> None:
        """Removes the widget from all pages, and its picture from the notebook."""
        if self._drawn is not None:
            self._replace_still({"text/plain": ""})
        self._drawn = None
        super().close()


def layout_option(layout: LayoutArgument) -> dict[str, Any]:
    """Returns the keyword argument that passes ``layout`` on to a base class, or none if ``layout`` is None.

    A user's subclass may have set its layout already, or may have another base class that takes no layout.
    """
    return {} if layout is None else {"layout": layout}


def _after_cell_callback(widget_ref: weakref.ref[SavedWidget], events: Any) -> Any:
    """Returns a callback for ``post_run_cell``. It does not keep the widget alive, and unregisters itself after it."""

    def update(*_: Any) -> None:
        widget = widget_ref()
        if widget is None or widget.comm is None:
            events.unregister("post_run_cell", update)
        elif not widget._is_on_other_thread():  # A cell on another subshell must not touch the simulation.
            widget._cell_ended()

    return update


def _is_captured(shell: Any) -> bool:
    """Whether ``%%capture`` is collecting the outputs now."""
    from IPython.core.displaypub import CapturingDisplayPublisher

    return isinstance(shell.display_pub, CapturingDisplayPublisher)


def _can_hide_pictures() -> bool:
    """Whether the CSS of one output reaches the other outputs. In Colab it does not: each cell is a separate page."""
    return "google.colab" not in sys.modules
