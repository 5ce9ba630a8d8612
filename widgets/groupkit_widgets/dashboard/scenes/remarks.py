"""``Remarks``: what slow motion says outside a scene: notices, and the words that stay in view afterwards.

A remark is kept as a ``Wording``, and never as a text. The run goes on while it is in view, so it is worded again for
each frame, and it goes when its facts have gone.
"""

from __future__ import annotations

from collections.abc import Callable

from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Scene
from groupkit_widgets.dashboard.scenes.words import Sentence

Wording = Callable[[], Sentence | None]  # It returns what is true at the moment of the call, or None if nothing is.


def ending_of(scene: Scene) -> Wording:
    """Returns the wording of the ending of a scene."""

    def wording() -> Sentence | None:
        ending = scene.ending()
        return None if ending is None else ending.sentence

    return wording


class Notice(Scene):
    """One sentence about what has just happened. The clock nearly stops, so the picture fits it while it is read."""

    kind = "notice"

    def __init__(self, facts: Facts, start: float, wording: Wording) -> None:
        super().__init__(facts, start, READING_FLIGHTS)
        self._wording = wording

    def is_being_read(self) -> bool:
        return True

    def sentence(self) -> Sentence:
        return self._wording() or Sentence("")

    def message_words(self) -> dict[int, str]:
        return {}

    def is_over(self) -> bool:
        return super().is_over() or self._wording() is None


class Remarks:
    """The notices that wait for the viewer, and the last words."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._notices: list[Notice] = []  # Each one starts at the deadline of the one before it.
        self._last_words: Wording | None = None
        self._interrupted: Sentence | None = None  # What the scene said when a notice interrupted it.

    @property
    def notice(self) -> Notice | None:
        """The notice that the viewer sees now."""
        return self._notices[0] if self._notices else None

    def sentence(self, scene: Scene | None) -> Sentence | None:
        """Returns the sentence to show, given the present ``scene``."""
        if self.notice is not None:
            return self.notice.sentence()
        if scene is None:
            return self._last_sentence()

        sentence = scene.sentence()
        if sentence == self._interrupted:  # The notice stays until the scene has something new to say.
            return self._last_sentence() or sentence
        return sentence

    def _last_sentence(self) -> Sentence | None:
        return None if self._last_words is None else self._last_words()

    def tell(self, wording: Wording, *, interrupting: Scene | None = None) -> None:
        """Adds a notice, which then stays as the last words. Random faults come too often for notices."""
        if self._facts.has_random_faults or wording() is None:
            return

        start = self._notices[-1].deadline if self._notices else self._facts.now
        self._notices.append(Notice(self._facts, start, wording))
        self._last_words = wording
        if interrupting is not None:
            self._interrupted = interrupting.sentence()

    def leave_in_view(self, wording: Wording | None) -> None:
        """Sets the last words, without slowing the clock for them."""
        self._last_words = wording
        self._interrupted = None

    def drop_finished_notices(self) -> None:
        """Removes the notices that have been read, or are no longer true."""
        self._notices = [notice for notice in self._notices if not notice.is_over()]

    def clear(self) -> None:
        """Removes all remarks, since something newer has happened."""
        self._notices.clear()
        self.leave_in_view(None)
