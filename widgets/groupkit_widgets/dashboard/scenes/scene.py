"""``Scene``, the base class for the parts of a run that slow motion shows, such as an election.

A scene follows the *rows* of the recording. These are tuples ``(time, kind, peer, ...)``, whose fields are listed in
``groupkit/timeline/schema.py``. The length of a scene is measured in *flights*. A flight is the virtual time that the
slowest message takes, so a scene looks the same at any latency.

These invariants hold for every scene:

- It changes only when the director calls it, and it never changes the run or the clock.
- It has a ``deadline``, so the clock does not stay slow while waiting for an event that never comes.
- ``sentence`` is true at the time of the call. Its text contains no count that changes with each message, because
  every change gives the viewer a new caption to read.
- ``ending`` is also true at the time of the call. It can stay in view for minutes, and is called again for each update.
  Statements in the past tense are recorded in ``finish``. Statements in the present tense are looked up in each call,
  and are left out once they are false.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import ClassVar, Literal

from groupkit.sim.recorder import Row
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.words import Sentence

FLIGHT_WALL_SECONDS = 1.5  # The wall-clock duration of one flight, unless a caption needs more time.
READING_FLIGHTS = 0.02  # The virtual duration of an opening sentence or a notice, for which the clock nearly stops.

# The page chooses which symbols to draw by the kind.
Kind = Literal["timers", "votes", "won", "write", "read", "change", "repair", "notice"]


class Scene(ABC):
    """Defines how slowly a part of a run is shown, which captions explain it, and when it is over."""

    kind: ClassVar[Kind]
    outlasts_faults: ClassVar[bool] = False  # If false, any fault ends the scene, and no ending is shown.

    def __init__(self, facts: Facts, start: float, flights: float) -> None:
        self.facts = facts
        self.start = start
        self.deadline = start + flights * facts.flight

    def take(self, row: Row) -> None:  # noqa: B027
        """Processes a row that was recorded during the scene."""

    def update(self) -> None:  # noqa: B027
        """Processes changes that have no row, such as messages. It is called after the rows of each event."""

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
        """Returns the caption for what is happening at present."""

    def message_words(self) -> dict[int, str] | None:
        """Returns a short label for each message that belongs to the scene, keyed by the message's number.

        A message whose label is "" is drawn faintly. If the result is None, the page chooses the labels.
        """
        return None

    def is_over(self) -> bool:
        """Whether the scene has nothing more to show."""
        return self.facts.now >= self.deadline

    def finish(self) -> None:  # noqa: B027
        """Records the facts that the ending needs. It is called once, when the scene is over."""

    def sequel(self) -> Scene | None:
        """Returns the scene that follows immediately and replaces the ending, if there is one."""
        return None

    def ending(self) -> Sentence | None:
        """Returns the outcome of a finished scene, as far as it is still true."""
        return None

    def introduce(self, notice: Sentence) -> Sentence:
        """Returns a notice that is about to cover this scene, extended by anything that the viewer would miss."""
        return notice


class CallScene(Scene):
    """A scene for a request that can outlast it, such as a read at a leader without a majority.

    The director keeps passing rows to the scene until ``has_outcome`` is true, and then shows its ending, however late
    that is.
    """

    outlasts_faults = True
    has_outcome = False
    outcome: Sentence | None = None

    def conclude(self, outcome: Sentence) -> None:
        """Records how the request has ended."""
        self.outcome = outcome
        self.has_outcome = True

    def is_being_read(self) -> bool:
        return self.facts.now < self.start + READING_FLIGHTS * self.facts.flight

    def is_over(self) -> bool:
        return self.has_outcome or super().is_over()
