"""The static image of one half of a ``TimelinePlot``."""

from groupkit.pictures.static.static_timeline import timeline_still
from groupkit.timeline.content.findings import Window


def half_image(timeline, half, since=0):
    """Returns the SVG image of the half "leadership" or "commits" of a whole run."""
    return timeline_still(Window.of(timeline), since, moment=timeline, halves=[half], title="", focus=None)
