"""``Bar``: a labelled interval in the figure of a run, such as a leadership, a fault or an outage.

A bar holds both facts and labels. Code bases its decisions on the facts, and only measures and draws the labels. If you
need information that appears only in a label, add a field, and set it where the label is created:

| style | subject | created in |
|---|---|---|
| ``LEADS``, ``MINORITY`` | unique for each peer and term | ``leader_bars.py`` |
| ``LEADERLESS`` | same as the style | ``leader_bars.py`` |
| ``DOWN``, ``FAULT`` | the kind of fault, such as "split" | ``fault_bars.py`` |
| ``OUTAGE``, ``STUCK`` | same as the style | ``outage_bars.py`` |
| ``REVERTED`` | same as the style | ``reverts.py`` |
| ``MARK``, ``VIOLATION`` | the kind of the recorded row, such as "join" | ``marks.py``, ``discards.py`` |

Bars with the styles ``WAITS`` and ``NOTE`` do not come from the recording. They are created during layout.

Bars are stored in saved forks and pickled figures (see ``stored_bars.py``), and are read by the JavaScript code. So do
not change the values of styles or subjects, or the order of the fields. Add a new field at the end, with a default.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.timeline.content.times import duration_text
from groupkit.timeline.place_names import Scope
from groupkit.timeline.verbs import PAUSING, word_of

# Bar styles. The style determines which lane (horizontal strip of the figure) a bar is in, and how it is drawn.
LEADS: Final = "leads"  # A peer leads, and has a majority.
MINORITY: Final = "minority"  # A peer leads, but has no majority.
LEADERLESS: Final = "gap"  # No peer leads.
DOWN: Final = "down"  # Peers are down.
FAULT: Final = "fault"  # Peers or links have any other fault.
OUTAGE: Final = "outage"  # No leader has a majority.
STUCK: Final = "stuck"  # A client's requests do not succeed, although the group is available.
REVERTED: Final = "reverted"  # Writes were acknowledged and later lost.
MARK: Final = "mark"  # An instantaneous event, such as a peer joining.
VIOLATION: Final = "violation"  # A safety property was violated at this time.
WAITS: Final = "waits"  # Several ``STUCK`` bars that were merged during layout.
NOTE: Final = "note"  # A remark about the whole figure. Only its label is drawn.

# The subjects that get special treatment.
PAUSED: Final = tuple(map(word_of, PAUSING))  # Peers are paused. Each verb has its own subject, such as "frozen".
SPLIT: Final = "split"  # The network is partitioned.
DISCARD: Final = "discard"  # Peers have discarded uncommitted entries.
WIPE: Final = "fault"  # A peer restarted with an empty disk. This is the only "fault" row that gets a mark.

WHOLE_NETWORK: Final = ""  # The sole entry in ``members`` if a fault is not specific to any peer or link.
DURATION: Final = "{duration}"  # A placeholder in labels, because a bar can grow after its labels are created.
FOR_DURATION: Final = f"for {DURATION}"  # Likewise, but "since 3 s" replaces both words. Stored labels use both forms.

# Virtual seconds
ROUNDS_TO_ZERO: Final = 0.0005  # A duration up to this would be written as "0 ms".
# A bar that ``began_earlier`` is extended back by this much, so that it is drawn with a pointed end.
POINTED_END_MARGIN: Final = 1e-5

StartAndEnd = tuple[float, float]  # An interval, in virtual seconds.


class Setting(NamedTuple):
    """A changed link setting: the latency, or the rate at which messages are lost, duplicated or reordered."""

    text: str  # The value and what it measures, such as "40 % packet loss".
    value_label: str  # The label to use if the lane is named after the setting, such as "40 %" or "a–b: 40 %".
    is_everywhere: bool = False  # Whether the setting applies to every link in the network.
    peer: str = ""  # If the setting applies to all links of one peer and to no others, the name of that peer.


class Bar(NamedTuple):
    """A labelled interval from ``start`` to ``end``, in virtual seconds. A *mark* is a bar for a point in time."""

    # What the bar is about. Bars with the same subject show the same leadership or the same kind of event.
    subject: str
    start: float
    end: float
    style: str
    term: int | None = None  # The term of a leader, if the protocol has terms.
    labels: Sequence[str] = ()  # Alternative wordings, the best first. The first that fits is drawn.
    members: Sequence[str] = ()  # The peers or links affected by a fault, or the peer that a stuck client contacted.
    colour: int | None = None  # The term whose colour to use instead, if another leader already has this term's colour.
    # Whether it is ongoing. ``end`` cannot show this: a repair may fall exactly on the figure's end.
    lasts: bool = False

    leader: str = ""  # In a leader's bar, the name of the leader.
    began_earlier: bool = False  # Its start is not in the recording, so its true duration is unknown.
    is_partly_healed: bool = False  # Some of the links cut by a partition or an isolation have been restored.
    setting: Setting | None = None  # The link setting that a fault changed. None for all other bars.
    causes: Sequence[str] = ()  # Wordings of the cause of an outage or a wait. ``labels[n]`` ends with ``causes[n]``.
    listed: Sequence[Bar] = ()  # If the bar represents several faults: one fault for each name in its first label.
    name_label: str | None = None  # The label that consists of just the leader's name.
    sides: Sequence[Sequence[str]] = ()  # The peers on each side of a partition.
    # For a setting or a partition: the label to use if the lane is named after the kind of fault.
    value_label: str = ""
    scope: Scope | None = None  # For a cut or a setting: its links by the names of places, if they have such a name.
    place_label: str = ""  # Its peers, links or sides by the names of places, if they have such names.

    @property
    def duration(self) -> float:
        """The length of the bar, in virtual seconds."""
        return self.end - self.start

    @property
    def has_length(self) -> bool:
        """Whether the bar is long enough that its duration would not be shown as "0 ms"."""
        return self.duration > ROUNDS_TO_ZERO

    @property
    def name(self) -> str:
        """The best label that does not include a duration, such as "a, b down". Every fault has one."""
        return untimed(self.labels)[0]

    def texts(self) -> list[str]:
        """Returns the labels as they are drawn, with the duration filled in. "0 ms" is avoided if possible."""
        if not self.has_length and untimed(self.labels):
            return untimed(self.labels)
        return filled(self.labels, duration_text(self.duration))

    def seen_between(self, start: float, end: float) -> Bar:
        """Returns this bar as it should be labelled in a figure from ``start`` to ``end``.

        If the bar extends beyond the figure, "in all" is added after the duration in its labels.
        """
        if start - 2 * POINTED_END_MARGIN <= self.start and self.end <= end:
            return self
        return self._replace(labels=filled(self.labels, f"{DURATION} in all"))

    def without_causes(self) -> Bar:
        """Returns this bar without the labels that name a cause."""
        return self._replace(labels=self.labels[len(self.causes) :], causes=())

    def with_shortest_cause(self) -> Bar:
        """Returns this bar without the labels that name a cause, except for the last (shortest) of them."""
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
