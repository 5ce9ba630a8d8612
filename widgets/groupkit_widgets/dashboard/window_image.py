"""``WindowStill``: chooses which parts of a run the static image of a ``TimelinePlot`` shows.

The image is redrawn after each cell, and up to once a second while the plot is in view. Like the live plot, it shows a
window onto the whole run, so the two agree. If the plot is rewound, the description of the cluster's state needs a copy
of the run up to that time. Such a copy is slow to create and to analyse, so it is cached.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.pictures.page.outline import MAX_CHANGES
from groupkit.pictures.static.static_timeline import timeline_still
from groupkit.timeline.content import findings
from groupkit.timeline.timeline import beginning_of
from groupkit_widgets.dashboard import past, static_image
from groupkit_widgets.dashboard.view_traits import WHOLE_RUN, Window

if TYPE_CHECKING:
    from groupkit import Network, Timeline

# In virtual seconds. A longer window that extends to the present uses the headline of the whole run.
LONGEST_GROWING = 60.0


class WindowStill:
    """Draws the static image of one plot. ``halves`` contains "leadership", "commits" or both."""

    def __init__(self, halves: Sequence[str]) -> None:
        self._halves = halves
        self._kept: tuple[float, Timeline] | None = None  # The last rewound time, and the run up to that time.

    def draw(self, cluster: Network, window: Window, time: float, title: str, view: str | None) -> tuple[str, str]:
        """Returns the plot as text and as SVG. ``view`` is the view that the user has chosen, if any."""
        run = cluster.timeline
        earlier = self._until(run, time + past.ROUNDING) if time < run.end else None

        start, end = window
        if start < 0:
            start += run.end
        is_long_and_growing = end >= run.end and run.end - start > LONGEST_GROWING
        shown = findings.Window.of(run) if is_long_and_growing else findings.Window.of(run, start, end)

        most_changes = static_image.MAX_CHANGES_IN_ROWS if window == WHOLE_RUN else MAX_CHANGES
        since = max(start, static_image.start_of_chart(run, most_changes, shown.end))
        # The present is not part of a window that ends in the past.
        moment = earlier or (run if end >= run.end else None)
        focus = static_image.focus_on_screen(cluster, view) if window == WHOLE_RUN and not earlier else None
        picture = timeline_still(shown, since, moment=moment, halves=self._halves, title=title, focus=focus)
        return "\n".join(filter(None, [title, static_image.text(cluster, earlier)])), picture

    def forget(self) -> None:
        """Frees the cached copy of the run."""
        self._kept = None

    def _until(self, run: Timeline, time: float) -> Timeline:
        if self._kept is None or self._kept[0] != time:
            self._kept = time, beginning_of(run, time)
        return self._kept[1]
