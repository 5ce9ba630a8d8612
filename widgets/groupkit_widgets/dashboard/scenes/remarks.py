"""``Remarks`` holds the captions that do not belong to a running scene.

A *notice* is a caption for which the clock nearly stops, such as the ending of a scene. The most recent notice then
stays in view at full speed as the *last words*.

A remark is stored as a ``Wording``, which is a function, rather than as text. The run continues while the remark is in
view, so it is regenerated for each update, and disappears once it is no longer true.
"""

from __future__ import annotations

from collections.abc import Callable

from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Scene
from groupkit_widgets.dashboard.scenes.words import Sentence

Wording = Callable[[], Sentence | None]  # Returns what is true at the time of the call, or None if nothing is.


class Notice(Scene):
    """A caption about something that has just happened. The clock nearly stops while it is read."""

    kind = "notice"

    def __init__(self, facts: Facts, start: float, wording: Wording) -> None:
        super().__init__(facts, start, READING_FLIGHTS)
        self.wording = wording

    def is_being_read(self) -> bool:
        return True

    def sentence(self) -> Sentence:
        return self.wording() or Sentence("")

    def message_words(self) -> dict[int, str]:
        return {}

    def is_over(self) -> bool:
        return super().is_over() or self.wording() is None


class Remarks:
    """The queue of notices, and the last words."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._notices: list[Notice] = []  # Each one starts at the deadline of the one before it.
        self._last_words: tuple[Wording, Sentence] | None = None  # The wording, and what it returned at first.
        self._interrupted: Sentence | None = None  # What the scene said when a notice interrupted it.

    @property
    def notice(self) -> Notice | None:
        """The notice that the viewer currently sees."""
        return self._notices[0] if self._notices else None

    def sentence(self, scene: Scene | None) -> Sentence | None:
        """Returns the caption to show, given the current ``scene``."""
        if self.notice is not None:
            return self.notice.sentence()
        if scene is None:
            return self._last_sentence()

        sentence = scene.sentence()
        if sentence == self._interrupted:  # The notice stays until the scene has something new to say.
            return self._last_sentence() or sentence
        return sentence

    def _last_sentence(self) -> Sentence | None:
        """Returns the unchanged start of the last words. At full speed, there is no time to read anything new."""
        if self._last_words is None:
            return None
        wording, original = self._last_words
        current = wording()
        return None if current is None else current.shared_start(original)

    def tell(self, wording: Wording, *, interrupting: Scene | None = None) -> None:
        """Adds a notice, which then stays as the last words. Under random faults, notices are omitted to save time."""
        if self._facts.has_random_faults or wording() is None:
            return

        start = self._notices[-1].deadline if self._notices else self._facts.now
        self._notices.append(Notice(self._facts, start, wording))
        self._leave_in_view(wording)
        if interrupting is not None:
            self._interrupted = interrupting.sentence()

    def conclude(self, ending: Wording) -> None:
        """Shows the ending of a scene, if it has one. Under random faults, it is shown without slowing the clock."""
        if ending() is not None:
            self._leave_in_view(ending)
            self.tell(ending)

    def _leave_in_view(self, wording: Wording) -> None:
        sentence = wording()
        self._last_words = None if sentence is None else (wording, sentence)
        self._interrupted = None

    def forget_last_words(self) -> None:
        """Removes the last words, but keeps the notices."""
        self._last_words = self._interrupted = None

    def skip_notice(self) -> None:
        """Removes the notice that is being shown, if any."""
        del self._notices[:1]

    def withdraw(self, wording: Wording) -> None:
        """Removes the notice with this wording, so that it stops slowing the clock."""
        self._notices = [notice for notice in self._notices if notice.wording != wording]

    def drop_finished_notices(self) -> None:
        """Removes the notices whose virtual time has expired, or that are no longer true."""
        self._notices = [notice for notice in self._notices if not notice.is_over()]

    def clear(self) -> None:
        """Removes all remarks, since something newer has happened."""
        self._notices.clear()
        self.forget_last_words()
