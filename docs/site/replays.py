"""Runs in the kernel of each lesson while the site is built, and replaces the widgets with snapshots and replays.

In JupyterLab, the dashboard stays beside the text, which describes it as it is after the previous cell has played out.
So ``conf.py`` adds a call of ``show_snapshots`` after each cell. A replay of a whole run would answer later questions,
so ``show_replays`` adds the replays at the end of the lesson.

Nobody can click a choice on the site, so the answer to each ``Predict`` question is marked, and ``folded_answers.py``
folds it.
"""

import json
from html import escape

import comm
import ipywidgets
from comm.base_comm import BaseComm
from IPython.display import HTML, display
from tqdm.notebook import TqdmHBox

from groupkit_widgets import Dashboard, Predict, Replay, Stepper
from groupkit_widgets.dashboard.live_widget import LiveWidget
from groupkit_widgets.saved import SavedWidget


class NoComm(BaseComm):
    """There is no page, so messages to it go nowhere."""

    def publish_msg(self, *args, **kwargs):
        pass


comm.create_comm = NoComm
displayed = []  # the widgets that the current cell has displayed
watched = {}  # at most one item: the latest dashboard or stepper, and the text of its last snapshot
timelines = {}  # each run that a widget has shown, by its recorder


def show_snapshots():
    """Shows the widgets that the previous cell displayed, and the watched widget if that cell changed it."""
    changed = [widget for widget, text in watched.items() if not has_ended(widget) and widget._still()[0] != text]
    widgets = list(displayed)
    if not any(isinstance(widget, Dashboard | Stepper) for widget in displayed):
        widgets += changed
    # Only the newest dashboard is in JupyterLab's side panel.
    replaced = [widget for widget in displayed if isinstance(widget, Dashboard)][:-1]
    for widget in widgets:
        still = widget._still()
        if still is None or widget in replaced:
            continue
        text, image = still
        display(snapshot(widget, text, image) if isinstance(widget, LiveWidget) else HTML(image))
        if isinstance(widget, Dashboard | Stepper):
            watched.clear()
            watched[widget] = text
    displayed.clear()


def has_ended(widget):
    if not isinstance(widget, LiveWidget):
        return False
    network = widget._network_ref()
    return network is None or bool(network.view(wires=False)["ended"])


def snapshot(widget, text, image):
    """Returns the static image, with the update from which ``static/replays.js`` draws the widget itself."""
    network = widget._network_ref()
    timelines[network.timeline.recorder] = network.timeline
    if widget._writer is not None:
        widget._writer.with_state_rows = "state" in (widget._show or ())
    messages = []
    widget.send = messages.append
    widget._restart_picture()
    del widget.send
    data = json.dumps({"_parts": widget._parts, "_show": widget._show, "update": messages[0]}).replace("<", r"\u003c")
    script = f'<script type="application/json">{data}</script>'
    return HTML(f'<div class="gk-snapshot" role="img" aria-label="{escape(text)}">{image}{script}</div>')


def page(replay):
    """Returns a replay as HTML, which ``static/replays.js`` plays."""
    _, picture = replay._still()
    return HTML(f'<div class="gk-run">{picture}<script type="application/json">{replay._run}</script></div>')


def show_replays():
    """Shows a folded replay of each run. This is called after the last cell."""
    for number, timeline in enumerate(timelines.values(), start=1):
        title = f"Replay cluster {number} of this lesson ({len(timeline.peers)} peers, {timeline.end:.0f} s)"
        display(HTML(f"<details><summary>{title}</summary>{page(Replay(timeline)).data}</details>"))


def show_control(widget):
    """Shows a standard ipywidget as its label and value, because it cannot work without a kernel."""
    if isinstance(widget, ipywidgets.Box):
        display(*widget.children)
    elif isinstance(widget, ipywidgets.HTML):
        display(HTML(widget.value))
    elif not isinstance(widget, ipywidgets.Output):
        text = f"{getattr(widget, 'description', '')} {getattr(widget, 'value', '')}".strip()
        display(HTML(f"<p><kbd>{escape(text)}</kbd> (this widget works only in a running notebook)</p>"))


def show_answer(question, output):
    display(HTML(f'<div class="gk-answer">{output["text/html"]}</div>'))


ipywidgets.Widget._ipython_display_ = show_control
TqdmHBox._ipython_display_ = lambda bar: None  # a progress bar would stay at 0 %
Predict._ipython_display_ = None  # It shows its question, and not the placeholder of a control.
Predict._display_answer = show_answer
SavedWidget._ipython_display_ = lambda widget: displayed.append(widget)
Replay._ipython_display_ = lambda replay: display(page(replay))
