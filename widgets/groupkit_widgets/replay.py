"""``Replay``: a widget that plays back a recorded run."""

from __future__ import annotations

import traitlets

from groupkit import Timeline
from groupkit.pictures import static
from groupkit.pictures.page import html_page
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content import one_line
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import LayoutArgument, SavedWidget, layout_option

MAX_LEADERSHIPS = 12  # The maximum number that the plain-text output lists.


class Replay(SavedWidget):
    """A widget that plays back a recorded run.

    It shows the ring of peers, the commit index chart, the logs and the event feed, with controls for moving through
    time. The replay covers the run up to the moment when the widget was created. Playback happens in the browser, and
    needs no further help from the kernel.

    Click an outage in the chart to see the card of ``Timeline.explain``. The replay includes the cards of its 20
    longest outages, and of the 20 longest waits of clients.

    To save the same replay as a standalone HTML page, use ``timeline.to_html(path)``.

    Parameters
    ----------
    timeline : Timeline
        The run to play, such as ``cluster.timeline`` or ``Timeline.load(path)``.
    layout : ipywidgets.Layout or dict, optional
        The widget's layout, as for any other ipywidget.

    Examples
    --------
    Record a crash of the leader, and play it back:

    >>> from groupkit import Cluster
    >>> from groupkit_widgets import Replay
    >>> cluster = Cluster(3, seed=7)
    >>> await cluster.clock.advance(5)
    >>> cluster.kill(cluster.leader())
    >>> await cluster.clock.advance(5)
    >>> Replay(cluster.timeline)
    """

    _esm = bundle("replay.min.js")
    _css = bundle("replay.min.css")

    _run = traitlets.Unicode().tag(sync=True)  # The run's data, as JSON.

    def __init__(self, timeline: Timeline, *, layout: LayoutArgument = None) -> None:
        if not isinstance(timeline, Timeline):
            raise TypeError(
                f"Replay takes a Timeline, such as cluster.timeline or Timeline.load(path), not {timeline!r}"
            )
        self._description = repr(timeline)
        self._picture = _text(timeline), static.still(timeline)
        super().__init__(_run=html_page.data(timeline), **layout_option(layout))

    def __repr__(self) -> str:
        return f"<Replay of {self._description}>"

    def _still(self) -> tuple[str, str]:
        return self._picture


def _text(timeline: Timeline) -> str:
    """Returns a short text summary of the run and its leaders, for front ends that cannot show widgets or images."""
    leaderships = periods_of(timeline.recorder).leaderships(timeline.end)
    lines = [one_line.headline(timeline)]
    for period in leaderships[:MAX_LEADERSHIPS]:
        term = f" term {period.term}" if period.term else ""
        lines.append(f"  {period.leader} led{term} from {period.start:.4g} to {period.end:.4g} s")
    if len(leaderships) > MAX_LEADERSHIPS:
        lines.append(f"  … and {len(leaderships) - MAX_LEADERSHIPS} more")
    if timeline.note:
        lines.append(timeline.note)
    return "\n".join([*lines, "(a replay: it moves only in a running notebook)"])
