"""``Replay``: the widget that plays a recorded run."""

from __future__ import annotations

import traitlets

from groupkit import Timeline
from groupkit.pictures import still
from groupkit.pictures.page import html_page
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content import one_line
from groupkit_widgets.bundles import bundle
from groupkit_widgets.saved import LayoutArgument, SavedWidget, layout_option

MOST_LEADERSHIPS = 12  # in the text alternative


class Replay(SavedWidget):
    """Plays a recorded run: ring, commit plot, logs and feed, with controls to move in time.

    It shows the run up to the moment at which the widget was made, and needs no kernel after that.
    ``timeline.to_html(path)`` writes the same as a page of its own.

    Parameters
    ----------
    timeline : Timeline
        The run, such as ``cluster.timeline`` or ``Timeline.load(path)``.
    layout : ipywidgets.Layout or dict, optional
        The layout of the widget, as for any other widget.
    """

    _esm = bundle("replay.min.js")
    _css = bundle("replay.min.css")

    _run = traitlets.Unicode().tag(sync=True)  # the whole run as JSON

    def __init__(self, timeline: Timeline, *, layout: LayoutArgument = None) -> None:
        if not isinstance(timeline, Timeline):
            raise TypeError(
                f"Replay takes a Timeline, such as cluster.timeline or Timeline.load(path), not {timeline!r}"
            )
        self._description = repr(timeline)
        self._picture = _text(timeline), still.still(timeline)
        super().__init__(_run=html_page.data(timeline), **layout_option(layout))

    def __repr__(self) -> str:
        return f"<Replay of {self._description}>"

    def _still(self) -> tuple[str, str]:
        return self._picture


def _text(timeline: Timeline) -> str:
    """Returns the run and its leaders in a few lines, for front ends that show neither widgets nor pictures."""
    leaderships = periods_of(timeline.recorder).leaderships(timeline.end)
    lines = [one_line.headline(timeline)]
    for period in leaderships[:MOST_LEADERSHIPS]:
        term = f" term {period.term}" if period.term else ""
        lines.append(f"  {period.leader} led{term} from {period.start:.4g} to {period.end:.4g} s")
    if len(leaderships) > MOST_LEADERSHIPS:
        lines.append(f"  … and {len(leaderships) - MOST_LEADERSHIPS} more")
    if timeline.note:
        lines.append(timeline.note)
    return "\n".join([*lines, "(a replay: it moves only in a running notebook)"])
