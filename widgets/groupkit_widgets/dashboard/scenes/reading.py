"""``ReadingTimer`` limits the speed of the clock so that the viewer can read each caption.

Any event of the simulation may make a caption false, and there is no way to tell in advance which one will. So until
the caption has been read, the clock runs just slowly enough not to reach the next event. After that it runs at the
pace of the scene, and after ``MAX_CAPTION_SECONDS`` it is not slowed at all until the caption changes.
"""

from __future__ import annotations

import math

from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Scene
from groupkit_widgets.dashboard.scenes.words import MAX_WORDS

WORDS_PER_SECOND = 4.0  # 240 words a minute
MAX_CAPTION_SECONDS = MAX_WORDS / WORDS_PER_SECOND
MARGIN_SECONDS = 0.25  # The next event comes at least this long after the caption has been read.
MIN_GAP = 1e-9  # In virtual seconds. An event that is due immediately would otherwise result in a pace of 0.
# The wall-clock time in which a nearly paused clock covers READING_FLIGHTS. It is long enough for several captions, so
# that a scene still shows its opening sentence after the notices that have covered it.
NEARLY_PAUSED_SECONDS = 4 * MAX_CAPTION_SECONDS


def reading_seconds(caption: str) -> float:
    """Returns the wall-clock time that the viewer gets to read a caption."""
    return min(len(caption.split()), MAX_WORDS) / WORDS_PER_SECOND


class ReadingTimer:
    """Measures for how many wall-clock seconds the current caption has been shown."""

    def __init__(self) -> None:
        self._text = ""
        self._seconds_needed = 0.0
        self._seconds_shown = 0.0

    @property
    def is_done(self) -> bool:
        """Whether the viewer has had enough time to read the caption."""
        return self._seconds_shown >= self._seconds_needed

    def show(self, text: str) -> None:
        """Sets the current caption. The timer restarts if the text has changed."""
        if text != self._text:
            self._text = text
            self._seconds_needed = reading_seconds(text)
            self._seconds_shown = 0.0

    def count(self, seconds: float) -> None:
        """Adds wall-clock time during which the caption was shown."""
        self._seconds_shown += seconds

    def pace(self, scene: Scene) -> float:
        """Returns the highest speed of the clock during ``scene``, in virtual seconds per wall-clock second."""
        if self._seconds_shown >= MAX_CAPTION_SECONDS:
            return math.inf
        if self.is_done:
            return scene.pace()

        facts = scene.facts
        gap = max(facts.world.next_time() - facts.now, MIN_GAP)
        until_next_event = gap / (self._seconds_needed - self._seconds_shown + MARGIN_SECONDS)
        if scene.is_being_read():
            return min(until_next_event, READING_FLIGHTS * facts.flight / NEARLY_PAUSED_SECONDS)
        return min(until_next_event, scene.pace())
