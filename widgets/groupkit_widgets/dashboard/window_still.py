"""``WindowStill``: chooses the parts of a run that the still picture of a ``TimelinePlot`` shows.

The picture is drawn after each cell, and once a second while the plot is in view. To cut and analyse an excerpt of a
long run can take half a second. So an excerpt that cannot change is kept, and a long one that still grows is avoided.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.pictures.page.outline import MAX_CHANGES
from groupkit.pictures.still.still_timeline import timeline_still
from groupkit_widgets.dashboard import past, still
from groupkit_widgets.dashboard.view_traits import WHOLE_RUN, Window

if TYPE_CHECKING:
    from groupkit import Network, Timeline

LONGEST_GROWING = 60.0  # A window that reaches the present is an excerpt only up to so many virtual seconds.


class WindowStill:
    """Draws the still of one plot. ``halves`` has "leadership", "commits" or both."""

    def __init__(self, halves: Sequence[str]) -> None:
        self._halves = halves
        self._kept: dict[str, tuple[Window, Timeline]] = {}  # The last excerpt for each of the two traits.

    def draw(self, cluster: Network, window: Window, time: float, title: str) -> tuple[str, str]:
        """Returns the plot as text and as SVG."""
        run = cluster.timeline
        earlier = self._excerpt(run, "time", (0.0, time + past.ROUNDING)) if time < run.end else None

        start, end = window
        if start < 0:
            start += run.end
        if end < run.end:
            shown = self._excerpt(run, "window", window)
        elif start > run.start and run.end - start <= LONGEST_GROWING:
            shown = run.between(start, None)
        else:
            shown = run

        most_changes = still.MAX_CHANGES_IN_ROWS if window == WHOLE_RUN else MAX_CHANGES
        since = max(start, still.start_of_chart(shown, most_changes))
        picture = timeline_still(
            shown, since, is_whole_run=shown is run, moment=earlier or run, halves=self._halves, title=title
        )
        return "\n".join(filter(None, [title, still.text(cluster, earlier)])), picture

    def forget(self) -> None:
        """Frees the excerpts."""
        self._kept.clear()

    def _excerpt(self, run: Timeline, trait: str, window: Window) -> Timeline:
        if trait not in self._kept or self._kept[trait][0] != window:
            self._kept[trait] = window, run.between(*window)
        return self._kept[trait][1]
