"""``Violation``: a report that a safety property was violated, with the events that led to it."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.internal.formulas import without_formulas
from groupkit.internal.secrets import is_secret, masked
from groupkit.sim.disks import AFTER_LOST_WRITES
from groupkit.sim.recorder import BrokenProperty, Recorder, Row
from groupkit.timeline.analysis.causes import rows_leading_to
from groupkit.timeline.analysis.reloaded_logs import sentence_in
from groupkit.timeline.recorded_secrets import recorded_secrets
from groupkit.timeline.schema import KIND, PEER, SENT_AT, TIME, event_rows, rows_of_kind
from groupkit.timeline.sentences import (
    AFTER_OTHER_COMMANDS,
    AFTER_SAME_COMMANDS,
    AFTER_SAME_COMMANDS_WITH_VALUES,
    POSSIBLE_CAUSES,
    reason_code,
    reason_text,
)
from groupkit.timeline.violation_report import as_html

if TYPE_CHECKING:
    from matplotlib.axes import Axes

    from groupkit.timeline.timeline import Timeline


class Event(NamedTuple):
    """An event that led to a violation.

    ``time`` is in virtual seconds, ``kind`` is the kind of event as in ``Timeline.events``, and ``text`` describes it.
    ``peer`` is None if the event concerns the whole network.
    """

    time: float
    kind: str
    peer: str | None
    text: str

    def __str__(self) -> str:
        return f"{self.time:.3f} s: {self.text}"


MESSAGES_BEFORE = 150  # the maximum number of earlier messages that ``Violation.plot`` shows by default


@dataclass(frozen=True, repr=False)
class Violation(BrokenProperty):
    """A violation of a safety property or of an invariant.

    ``property`` is the name of the property, ``time`` is when it was violated (in virtual seconds), and ``text``
    describes the violation. ``peers``, ``index`` and ``term`` identify the peers, log index and term involved.
    ``index`` and ``term`` are 0 if they do not apply. Passwords are masked only when a violation is displayed.

    To investigate, use ``events`` to list the events that led to the violation, ``timeline`` to get the run up to that
    time, or ``plot()`` to draw the messages around it. All three raise ``LookupError`` if the cluster was created with
    ``record=False``.
    """

    recorder: Recorder | None = field(default=None, compare=False, repr=False)

    @property
    def text(self) -> str:
        """A sentence that describes the violation."""
        match self.reason:
            case ("machines_differ", peer, index, other, machine, place, ours, theirs, *_):
                place, ours, theirs = self._closer_look or (place, ours, theirs)
                difference = f"{place} is {ours} on {peer}, but {theirs} on {other}"
                if ours == theirs or is_secret(place):
                    difference = f"{place} differs between {peer} and {other}"

                cause = self._why_machines_differ()
                if cause is AFTER_SAME_COMMANDS:
                    found = AFTER_SAME_COMMANDS_WITH_VALUES.format(peer, index, other, difference)
                    return found + POSSIBLE_CAUSES.format(machine)
                return f"{cause.format(peer, index, other) or reason_text(self.reason)}. {difference}"
            case ("machines_differ", peer, index, other, machine):  # the values are not known, as in earlier versions
                return self._why_machines_differ().format(peer, index, other, machine) or reason_text(self.reason)
        return reason_text(self.reason)

    def _why_machines_differ(self) -> str:
        """Returns the sentence template for the cause that the earlier rows reveal, or "" if they reveal none."""
        if self.recorder is None:
            return ""
        rows = self.recorder.rows
        earlier = rows_of_kind(rows[: self._position(rows)], "violation")
        earlier_codes = {reason_code(reason) for _, _, _, _, reason, *_ in earlier}
        if "committed_other_entry" in earlier_codes:
            return AFTER_OTHER_COMMANDS
        # "After the same commands" blames the user's state machine, so all other causes must be ruled out first: no
        # rows are missing, no disk has lost writes, and any earlier violations were of the user's own invariants.
        is_complete = not self.recorder.dropped_rows and AFTER_LOST_WRITES not in self.reason
        return AFTER_SAME_COMMANDS if is_complete and earlier_codes <= {"invariant"} else ""

    def __str__(self) -> str:
        by = f" by {' and '.join(self.peers)}" if self.peers else ""
        text = self.text
        return f"{self.property} violated at {self.time:.3f} s{by}: {self._mask(text)(text)}"

    def _mask(self, *texts: str) -> Callable[[str], str]:
        """Returns a function that masks passwords in ``texts``. It searches the run only if they may contain one."""
        is_users_text = reason_code(self.reason) == "invariant"  # It can quote a password without its name.
        if self.recorder is None or not (is_users_text or any(map(is_secret, texts))):
            return masked
        return partial(masked, secrets=recorded_secrets(self.recorder))

    @classmethod
    def of(cls, broken: BrokenProperty, recorder: Recorder | None) -> Violation:
        """Converts a ``BrokenProperty`` to a ``Violation`` that refers to the recorder of its run."""
        arguments = {attribute.name: getattr(broken, attribute.name) for attribute in fields(broken)}
        return cls(**arguments, recorder=recorder)

    @property
    def events(self) -> tuple[Event, ...]:
        """Up to 12 events that led to the violation, oldest first.

        The events are chosen from those that concern the peers involved. Their log changes and commits at this index
        and their votes in this term have the highest priority, and their faults have the next highest. If the violation
        names no peers, you get the most recent events instead. Events that the recorder has dropped are missing.

        Each event has the attributes ``time`` (in virtual seconds), ``kind``, ``peer`` and ``text``.
        """
        earlier = self._earlier_rows()
        causes, sentence = rows_leading_to(self, earlier), sentence_in(earlier)
        return tuple([Event(float(row[TIME]), row[KIND], row[PEER], sentence(row)) for row in causes])

    def _earlier_rows(self) -> list[Row]:
        """Returns the rows of all recorded events before the violation."""
        rows = self._run().recorder.rows
        position = self._position(rows)
        earlier = event_rows(rows[:position])
        # A change to a log is checked before it is recorded, so the cause may be the row just after the violation.
        for row in rows[position + 1 : position + 2]:
            match row:
                case (self.time, "log", peer, _, _, _, _) if peer in self.peers:
                    earlier.append(row)
        return earlier

    @property
    def timeline(self) -> Timeline:
        """The run up to and including the time of the violation.

        Its DataFrames and plots end at that time, and so does its playback in ``to_html`` or a ``Replay`` widget.
        """
        return self._run().until(self.time)

    def plot(self, *, ax: Axes | None = None, start: float | None = None, end: float | None = None) -> Axes:
        """Draws the messages around the violation, and marks its time. See ``groupkit.plot.spacetime``.

        Parameters
        ----------
        ax : Axes, optional
            Where to draw. By default, a new figure is created.
        start : float, optional
            The start of the plot, in virtual seconds. By default, the plot starts with the events that led to the
            violation, or 150 messages before the violation if that is later.
        end : float, optional
            The end of the plot, in virtual seconds. The default is shortly after the violation.
        """
        from groupkit.plot.spacetime_diagram import spacetime_around  # local: plot is a higher layer

        run = self._run()
        if start is None:
            before = [sent[SENT_AT] for sent in run.recorder.sent if sent[SENT_AT] <= self.time][-MESSAGES_BEFORE:]
            events = self.events
            start = max(before[0] if before else 0.0, events[0].time if events else 0.0)
            start = max(0.0, min(start, self.time - 0.05) - 0.01)
        if end is None:
            end = self.time + 0.1 * (self.time - start) + 0.005
        return spacetime_around(run, self.time, f"{self.property} violated", ax=ax, start=start, end=end)

    def _run(self) -> Timeline:
        from groupkit.timeline.timeline import Timeline  # local, because that module imports this one

        if self.recorder is None:
            raise LookupError(
                f"this run was not recorded, so the events that led to {self!r} are not known: create the cluster with "
                "record=True and run the same seed again"
            )
        return Timeline(self.recorder)

    def _position(self, rows: list[Row]) -> int:
        """Returns the position of this violation's row in ``rows``, or that of the first later row if it is missing."""
        position = bisect_left(rows, self.time, key=itemgetter(TIME))
        while position < len(rows) and rows[position][TIME] == self.time:
            match rows[position]:
                case (_, "violation", _, _, reason, *_) if reason == self.reason:
                    return position
            position += 1
        return position

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickles the violation without its recorder."""
        arguments = self.property, self.peers, self.index, self.term, self.time, self.reason
        return Violation, arguments, {"_closer_look": self._closer_look}

    def __repr__(self) -> str:
        return f"<{self.property} violated at {self.time:.3f} s{self._where()}>"

    def _where(self) -> str:
        """Returns the peers, the term and the index as text, omitting those that do not apply."""
        peers = f" by {' and '.join(self.peers)}" if self.peers else ""
        term = f", term {self.term}" if self.term else ""
        index = f", index {self.index}" if self.index else ""
        return peers + term + index

    @without_formulas
    def _repr_html_(self) -> str:
        return as_html(self)


def violations(recorder: Recorder) -> list[Violation]:
    """Returns the recorded violations, in order."""
    recorded = []
    for row in rows_of_kind(recorder.rows, "violation"):
        match row:
            case (time, "violation", _, property, reason, peers, index, term):
                recorded.append(Violation(property, tuple(peers), index, term, time, reason, recorder))
            case (time, "violation", peer, property, reason):  # from an early file
                recorded.append(Violation(property, (str(peer),), 0, 0, time, reason, recorder))
    return recorded
