"""Runs in the kernel of each lesson while the site is built: a replay takes the place of each live widget.

Nobody can click a choice on the site, so the answer to each ``Predict`` question is folded.
"""

import comm
from comm.base_comm import BaseComm
from IPython.display import HTML, display
from tqdm.notebook import TqdmHBox

from groupkit_widgets import Predict, Replay
from groupkit_widgets.dashboard import static_image
from groupkit_widgets.dashboard.live_widget import LiveWidget


class NoComm(BaseComm):
    """There is no page, so messages to it go nowhere."""

    def publish_msg(self, *args, **kwargs):
        pass


comm.create_comm = NoComm
places = []  # the first place of each run: its timeline, and the display that gets the replay


def show_live(widget):
    """The replay needs the whole run, so it comes at the end. Further widgets of the same run are still pictures."""
    network = widget._network_ref()
    timeline = network.timeline
    if any(timeline.recorder is known.recorder for known, _ in places):
        display(HTML(static_image.picture(network, widget.parts)))
    else:
        places.append((timeline, display(HTML(""), display_id=True)))


def page(replay):
    """As HTML, which ``static/replays.js`` makes move."""
    _, picture = replay._still()
    return HTML(f'<div class="gk-run">{picture}<script type="application/json">{replay._run}</script></div>')


def show_folded(question, output):
    display(HTML(f"<details><summary>Answer</summary>{output['text/html']}</details>"))


def show():
    """Called after the last cell."""
    for timeline, place in places:
        place.update(page(Replay(timeline)))


TqdmHBox._ipython_display_ = lambda bar: None  # a progress bar would stay at 0 %
Predict._display_answer = show_folded
LiveWidget._ipython_display_ = show_live
Replay._ipython_display_ = lambda replay: display(page(replay))
