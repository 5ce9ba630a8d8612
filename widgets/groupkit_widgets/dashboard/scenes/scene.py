"""``Scene``: a part of a run that slow motion shows, such as an election. Each kind of scene is a subclass.

A scene follows the *rows* of the recording: tuples ``(time, kind, peer, ...)``, whose fields
``groupkit/timeline/schema.py`` lists. Its length is measured in *flights*. A flight is the virtual time that the
slowest message takes, so a scene looks the same at any latency.

What always holds:

- A scene changes only when the director passes it news. No scene changes the run or the clock.
- Each scene has a ``deadline``, so the clock never stays slow for an event that does not come.
- ``sentence`` is true at the moment of the call. It has no count that changes with each message: that would flicker.
- So is ``ending``. It stays in view for minutes, and is asked again for each frame. What it says in the past tense is
  noted in ``finish``. What it says in the present tense is looked up in each call, and goes when it is no longer so.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import ClassVar, Literal

from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.words import Sentence

FLIGHT_WALL_SECONDS = 1.5  # The viewer watches one flight for so long.
READING_FLIGHTS = 0.02  # The virtual duration of an opening sentence or a notice, for which the clock nearly stops.

Kind = Literal[
    "timers", "votes", "won", "write", "read", "change", "repair", "notice"
]  # Pages choose their signs by it.


class Scene(ABC):
    """Says how slowly a part of a run is shown, what happens in it, and when it is over."""

    kind: ClassVar[Kind]
    outlasts_faults: ClassVar[bool] = False  # Otherwise any fault ends it, without an ending.

    def __init__(self, facts: Facts, start: float, flights: float) -> None:
        self.facts = facts
        self.start = start
        self.deadline = start + flights * facts.flight

    def take(self, row: Row) -> None:  # noqa: B027
        """Follows a row that was recorded during the scene."""

    def update(self) -> None:  # noqa: B027
        """Follows what has no row, such as messages. It is called after the rows of each event."""

    def pace(self) -> float:
        """Returns the highest speed of the clock, in virtual seconds per wall-clock second.

        The clock can be slower than this while the viewer reads the caption; see ``reading.py``.
        """
        return self.facts.flight / FLIGHT_WALL_SECONDS

    def is_being_read(self) -> bool:
        """Whether the current sentence describes a single point in time, so the clock nearly stops while it is read."""
        return False

    @abstractmethod
    def sentence(self) -> Sentence:
        """Returns what is going on now."""

    def message_words(self) -> dict[int, str] | None:
        """Returns a word for each message that belongs to the scene, by its number.

        A message whose word is "" is drawn faintly. With None, the page chooses.
        """
        return None

    def is_over(self) -> bool:
        """Whether the scene has nothing more to show."""
        return self.facts.now >= self.deadline

    def finish(self) -> None:  # noqa: B027
        """Notes what the ending has to know of this moment. It is called once, when the scene is over."""

    def sequel(self) -> Scene | None:
        """Returns the scene that follows this one at once, in place of an ending."""
        return None

    def ending(self) -> Sentence | None:
        """Returns the outcome of a scene that is over, as far as it is still true."""
        return None

    def introduce(self, notice: Sentence) -> Sentence:
        """Returns a notice that is about to cover this scene, with what the viewer would miss meanwhile."""
        return notice


class CallScene(Scene):
    """The scene of a call that can outlast it, such as a read at a leader without a majority.

    The director goes on passing rows to it until it ``has_outcome``. Then its ending is shown, however late that is.
    """

    outlasts_faults = True
    has_outcome = False

    def is_over(self) -> bool:
        return self.has_outcome or super().is_over()
