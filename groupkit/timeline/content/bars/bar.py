"""``Bar``: a labelled period in the figure of a run, such as a leadership, a fault or an outage.

A bar holds facts and labels. Code decides by the facts, and only measures and draws the labels. So if you need to know
something that a label says, add a field, and set it where the label is worded:

| style | subject | made in |
|---|---|---|
| ``LEADS``, ``MINORITY`` | one for each peer and term | ``leader_bars.py`` |
| ``LEADERLESS`` | the style | ``leader_bars.py`` |
| ``DOWN``, ``FAULT`` | the kind of fault, such as "split" | ``fault_bars.py`` |
| ``OUTAGE``, ``STUCK`` | the style | ``harm.py`` |
| ``REVERTED`` | the style | ``reverts.py`` |
| ``MARK``, ``VIOLATION`` | the kind of the recorded row, such as "join" | ``marks.py``, ``discards.py`` |

``WAITS`` and ``NOTE`` are no periods of the run. They are made while the figure is laid out.

Saved forks and pickled figures hold bars, and the JavaScript of the pages reads them. So styles and subjects keep their
values, fields keep their order, and a new field comes last and has a default. ``stored_bars.py`` loads stored bars.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.timeline.content.times import duration_text

# The styles of bars. The style decides in which lane a bar stands, and how it is drawn.
LEADS: Final = "leads"  # A peer leads, and has a majority.
MINORITY: Final = "minority"  # A peer leads, but has no majority.
LEADERLESS: Final = "gap"  # No peer leads.
DOWN: Final = "down"  # Peers are down.
FAULT: Final = "fault"  # Peers or links have any other fault.
OUTAGE: Final = "outage"  # No leader has a majority.
STUCK: Final = "stuck"  # A client does not succeed, although the group works.
REVERTED: Final = "reverted"  # Writes were acknowledged, and are lost.
MARK: Final = "mark"  # Something happened at one moment, such as a join.
VIOLATION: Final = "violation"  # A safety property did not hold at this moment.
WAITS: Final = "waits"  # The layout has merged several ``STUCK`` bars.
NOTE: Final = "note"  # A remark about the whole figure. Only its label is drawn.

# The subjects that get special treatment.
FROZEN: Final = "frozen"  # Peers are frozen.
SPLIT: Final = "split"  # The network is partitioned.
DISCARD: Final = "discard"  # Peers have discarded uncommitted entries.
WIPE: Final = "fault"  # A peer has restarted with an empty disk. No other row of the kind "fault" gets a mark.

WHOLE_NETWORK: Final = ""  # The only member of a fault that is not about particular peers or links.
DURATION: Final = "{duration}"  # Stands for the duration in a label, since a bar grows after it was worded.
FOR_DURATION: Final = f"for {DURATION}"  # The same, but "since 3 s" replaces both words. Stored labels have both forms.

# Virtual seconds
ROUNDS_TO_ZERO: Final = 0.0005  # A duration up to this would be written as "0 ms".
POINTED_END_MARGIN: Final = 1e-5  # A bar that ``began_earlier`` starts this much early, which gives it a pointed end.

StartAndEnd = tuple[float, float]  # A period, in virtual seconds.


class Setting(NamedTuple):
    """A changed setting of links: their latency, or their rate of lost, duplicated or reordered messages."""

    text: str  # The value and what it measures, such as "40 % packet loss".
    value_label: str  # The label for a lane that is named after the setting, such as "40 %" or "a–b: 40 %".
    is_everywhere: bool = False  # All links of the network have the setting.
    peer: str = ""  # If exactly the links of one peer have the setting, this is that peer.


class Bar(NamedTuple):
    """A labelled period from ``start`` to ``end``, in virtual seconds. A *mark* is a bar that shows one moment."""

    subject: str  # What it is about. Bars with equal subjects show the same leadership, or the same kind of event.
    start: float
    end: float
    style: str
    term: int | None = None  # The term of a leader, if the protocol has terms.
    labels: Sequence[str] = ()  # Alternative wordings, the best first. The first that fits is drawn.
    members: Sequence[str] = ()  # The peers or links that have a fault, or the peer that a stuck client has called.
    colour: int | None = None  # A leader takes the colour of this term if a rival has the colour of its own term.
    lasts: bool = False  # It is not over. ``end`` cannot show that, since a repair may come at the picture's very end.

    leader: str = ""  # The peer that leads.
    began_earlier: bool = False  # The recording lacks its beginning, so its true duration is unknown.
    is_partly_healed: bool = False  # Some of the links that a partition or an isolation has cut work again.
    setting: Setting | None = None  # What a fault has changed about its links, unless it has cut them.
    causes: Sequence[str] = ()  # Wordings of the cause of an outage or a wait. ``labels[n]`` ends with ``causes[n]``.
    listed: Sequence[Bar] = ()  # If it stands for several faults: one of them for each name that its first label lists.
    name_label: str | None = None  # The label that is nothing but the name of the leader.
    sides: Sequence[Sequence[str]] = ()  # The peers on each side of a split.
    value_label: str = ""  # Of a setting or a split: the label for a lane that is named after the kind of fault.

    @property
    def duration(self) -> float:
        """Its length in virtual seconds."""
        return self.end - self.start

    @property
    def has_length(self) -> bool:
        """Whether it is long enough for a label to give its duration."""
        return self.duration > ROUNDS_TO_ZERO

    @property
    def name(self) -> str:
        """The best label that needs no duration, such as "a, b down". Every fault has one."""
        return untimed(self.labels)[0]

    def texts(self) -> list[str]:
        """Returns the labels as they are drawn, with the duration filled in. "0 ms" is avoided if possible."""
        if not self.has_length and untimed(self.labels):
            return untimed(self.labels)
        return filled(self.labels, duration_text(self.duration))

    def seen_between(self, start: float, end: float) -> Bar:
        """Returns this bar for a figure of that interval. If the interval cuts the bar, its labels say "in all"."""
        if start - 2 * POINTED_END_MARGIN <= self.start and self.end <= end:
            return self
        return self._replace(labels=filled(self.labels, f"{DURATION} in all"))

    def without_causes(self) -> Bar:
        """Returns this bar without the labels that name a cause."""
        return self._replace(labels=self.labels[len(self.causes) :], causes=())

    def with_shortest_cause(self) -> Bar:
        """Returns this bar with only the last of the labels that name a cause, and with all that name none."""
        dropped = max(0, len(self.causes) - 1)
        return self._replace(labels=self.labels[dropped:], causes=self.causes[dropped:])


def filled(labels: Sequence[str], duration: str) -> list[str]:
    """Returns the labels with this text in place of ``DURATION``."""
    return [label.replace(DURATION, duration) for label in labels]


def filled_since(labels: Sequence[str], since: str) -> list[str]:
    """Returns the labels with a text such as "since 3 s" in place of ``FOR_DURATION`` or ``DURATION``."""
    return filled([label.replace(FOR_DURATION, since) for label in labels], since)


def untimed(labels: Sequence[str]) -> list[str]:
    """Returns the labels that have no ``DURATION`` to fill in."""
    return [label for label in labels if DURATION not in label]
