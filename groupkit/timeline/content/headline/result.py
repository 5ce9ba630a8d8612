"""``Result``: the wordings of one thing that resulted in an experiment, and the actions that they may follow."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from typing import NamedTuple

from groupkit.timeline.analysis.outage_causes import with_large_sides_counted
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.findings.actions import Action
from groupkit.timeline.content.findings.attribution import Blame
from groupkit.timeline.place_names import MAX_NAMES


class Result(NamedTuple):
    """Something that resulted from ``start`` to ``end``, in virtual seconds."""

    start: float
    end: float
    phrases: Sequence[str]  # Alternatives for the first line, the longest first. Empty if it cannot be the headline.
    sentence: str = ""  # For the second line. "" if it is not worth a sentence.
    outage: Outage | None = None  # Set if the result is a single outage.
    wait: Outage | None = None  # Set if the result is a client's wait.
    blame: Blame = Blame()
    explained: Sequence[str] = ()  # Like ``phrases``, but each names the cause. Empty if the cause is unknown.
    whole_cause: Sequence[Bar] = ()  # For a lost majority: all the faults that removed it.
    alarm: str = ""  # The words that report an ongoing outage.
    is_total: bool = False  # It reports no harm, or describes the whole window, so it can follow any action.
    is_routine: bool = False  # Its sentence comes last.
    # For an outage that began when state machines raised: the wordings of that cause, the longest first. A figure names
    # it in place of an action.
    stops: Sequence[str] = ()

    def can_follow(self, actions: Sequence[Action]) -> bool:
        """Whether ``phrases`` may follow these actions and a colon, which readers take as a claim of cause and effect.

        Of two actions in sequence, only the second stands directly before the result, and has to be blamed for it.
        """
        if self.is_total or not actions:
            return True
        blamed, is_complete = self.blame
        before = actions if len(actions) > 2 else [action for action in actions if action.start == actions[-1].start]
        return is_complete and all(action in blamed for action in before)

    def phrases_after(self, actions: Sequence[Action]) -> Sequence[str]:
        """Returns the wordings that are true after these actions and a colon. There may be none."""
        return self.phrases if self.can_follow(actions) else self.explained


def cause_texts(period: Outage) -> list[str]:
    """Returns the analysis's own words for the cause of an outage or a wait, the longest first."""
    texts = [with_large_sides_counted(text, period.splits) for text in (period.why, period.brief)]
    return [text.replace("the leader ", "leader ", 1) if text.startswith("the leader ") else text for text in texts]


def because_of(phrases: Sequence[str], waits: Sequence[Outage]) -> list[str]:
    """Adds the cause of some waits to each phrase. Returns no phrases unless the waits share one known cause."""
    if len({wait.why for wait in waits}) != 1 or waits[0].reason == "unknown":
        return []
    return [f"{phrase} because {cause}" for phrase, cause in product(phrases, cause_texts(waits[0]))]


def about_peers(count: int, text: str) -> str:
    """Turns a phrase that begins with ``named_peers`` into a sentence. A name must not be capitalised."""
    if count > MAX_NAMES:
        return text
    return f"{'Peer' if count == 1 else 'Peers'} {text}"
