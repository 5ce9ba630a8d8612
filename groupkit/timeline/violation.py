"""Violation: a safety property that did not hold, with the events that led to it."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, field, fields
from html import escape
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.sim.disks import AFTER_LOST_WRITES
from groupkit.sim.recorder import BrokenProperty, Recorder, Row
from groupkit.timeline.analysis.causes import CAUSE, LEAST, MAIN, MOST, OTHER, _weighed
from groupkit.timeline.pictures.colours import LIGHT
from groupkit.timeline.sentences import AFTER_OTHER_COMMANDS, AFTER_SAME_COMMANDS, reason_code, reason_text, sentence

if TYPE_CHECKING:
    from matplotlib.axes import Axes

    from groupkit.timeline.timeline import Timeline


class Event(NamedTuple):
    """One event: ``time`` (virtual seconds), ``kind`` of row, ``peer`` (None: the whole network), ``text``."""

    time: float
    kind: str
    peer: str | None
    text: str

    def __str__(self) -> str:
        return f"{self.time:.3f} s: {self.text}"


MESSAGES = 150  # before the violation in its plot, at most
WHAT_DIFFERS = (
    "{} has another machine at index {} than {}, after the same commands: {}. A query may have changed it, as reading "
    "a defaultdict does; or {}.apply depends on more than its command; or snapshot() and restore() lose a part of the "
    "state"
)


@dataclass(frozen=True, repr=False)
class Violation(BrokenProperty):
    """A safety property that did not hold: ``property``, ``peers``, ``index`` and ``term`` (0: it is about none),
    ``time`` (virtual seconds) and ``text``.

    ``events`` led to it, ``timeline`` is the run up to that moment, ``plot()`` draws the messages around it. With
    ``record=False`` all three raise ``LookupError``.
    """

    recorder: Recorder | None = field(default=None, compare=False, repr=False)

    @property
    def text(self) -> str:
        """What did not hold, as a sentence."""
        match self.reason:
            case ("machines_differ", peer, index, other, machine, place, ours, theirs, *_):
                difference = f"{place} is {ours} on {peer}, but {theirs} on {other}"
                cause = self._why_machines_differ()
                if cause is AFTER_SAME_COMMANDS:
                    return WHAT_DIFFERS.format(peer, index, other, difference, machine)
                return f"{cause.format(peer, index, other) or reason_text(self.reason)}. {difference}"
            case ("machines_differ", peer, index, other, machine):  # the values are not known, as in earlier versions
                return self._why_machines_differ().format(peer, index, other, machine) or reason_text(self.reason)
        return reason_text(self.reason)

    def _why_machines_differ(self) -> str:
        """The sentence for the cause that the earlier rows show; "" if they show none."""
        if self.recorder is None:
            return ""
        rows = self.recorder.rows
        before = {reason_code(row[4]) for row in rows[: self._place(rows)] if row[1] == "violation"}
        if "committed_other_entry" in before:
            return AFTER_OTHER_COMMANDS
        is_complete = not self.recorder.dropped_rows and AFTER_LOST_WRITES not in self.reason
        return AFTER_SAME_COMMANDS if is_complete and before <= {"invariant"} else ""

    def __str__(self) -> str:
        by = f" by {' and '.join(self.peers)}" if self.peers else ""
        return f"{self.property} violated at {self.time:.3f} s{by}: {self.text}"

    @classmethod
    def of(cls, broken: BrokenProperty, recorder: Recorder | None) -> Violation:
        """The same violation, with the recorder of its run."""
        return cls(**vars(broken), recorder=recorder)

    @property
    def events(self) -> tuple[Event, ...]:
        """The 5 to 12 events that led to it, oldest first: what its peers logged, voted and committed at this index and
        in this term, and their faults. Each has ``time`` (s), ``kind``, ``peer`` and ``text``. Events that the recorder
        has dropped are missing."""
        rows = self._run().recorder.rows
        place = self._place(rows)
        itself = [row for row in rows[place + 1 : place + 2] if row[:2] == (self.time, "log") and row[2] in self.peers]
        return cause([*rows[:place], *itself], self)  # a log is recorded after its check

    @property
    def timeline(self) -> Timeline:
        """The run up to and at the moment of the violation: frames, plots, ``to_html`` and ``Replay`` end there."""
        return self._run().until(self.time)

    def plot(self, *, ax: Axes | None = None, start: float | None = None, end: float | None = None) -> Axes:
        """The messages around the violation, with its moment marked; see ``groupkit.plot.spacetime``.

        ``start`` and ``end`` are virtual seconds. Without them the window begins with the events that led to it, or
        150 messages before it if that is later, and ends a little after it.
        """
        from groupkit.plot.spacetime_diagram import spacetime_around  # an exception in the order of imports

        run = self._run()
        if start is None:
            before = [sent[1] for sent in run.recorder.sent if sent[1] <= self.time][-MESSAGES:]
            events = self.events
            start = max(before[0] if before else 0.0, events[0].time if events else 0.0)
            start = max(0.0, min(start, self.time - 0.05) - 0.01)
        if end is None:
            end = self.time + 0.1 * (self.time - start) + 0.005
        return spacetime_around(run, self.time, f"{self.property} violated", ax=ax, start=start, end=end)

    def _run(self) -> Timeline:
        from groupkit.timeline.timeline import Timeline  # it lists its violations, so it imports this module

        if self.recorder is None:
            raise LookupError(
                f"this run was not recorded, so the events that led to {self!r} are not known: "
                "make the cluster with record=True and run the same seed again"
            )
        return Timeline(self.recorder)

    def _place(self, rows: list[Any]) -> int:
        """The place of its own row."""
        place = bisect_left(rows, self.time, key=lambda row: row[0])
        while place < len(rows) and rows[place][0] == self.time:
            if rows[place][1] == "violation" and rows[place][4] == self.reason:
                return place
            place += 1
        return place

    def __reduce__(self) -> tuple[Any, ...]:
        """Pickled without its recorder."""
        return Violation, tuple([getattr(self, one.name) for one in fields(BrokenProperty)])

    def __repr__(self) -> str:
        return f"<{self.property} violated at {self.time:.3f} s{self._where()}>"

    def _where(self) -> str:
        """By whom, in which term and at which index, as far as it is about any."""
        peers = f" by {' and '.join(self.peers)}" if self.peers else ""
        term = f", term {self.term}" if self.term else ""
        return f"{peers}{term}{f', index {self.index}' if self.index else ''}"

    def _repr_html_(self) -> str:
        head = (
            f'<strong style="color:{LIGHT.red}">{escape(self.property)} violated</strong> at {self.time:.3f} s'
            f"{escape(self._where())}<div>{escape(self.text)}</div>"
        )
        if self.recorder is None:
            unknown = "This run was not recorded (record=False): the events that led to it are not known."
            return f"<div>{head}<div>{unknown}</div></div>"
        style = 'style="text-align:left;white-space:nowrap;font-variant-numeric:tabular-nums"'
        rows = "".join(
            f'<tr><td {style}>{event.time:.3f} s</td><td style="text-align:left">{escape(event.text)}</td></tr>'
            for event in self.events
        )
        none = "" if rows else "<div>The recorder has dropped the events that led to it.</div>"
        return f"<div>{head}<table>{rows}</table>{none}</div>"


def violations(recorder: Recorder) -> list[Violation]:
    """The recorded violations, in order."""
    found = []
    for row in recorder.rows:
        if row[1] == "violation":
            property, reason, *rest = row[3:]
            peers, index, term = rest or ((str(row[2]),), 0, 0)  # a file of an earlier version says less
            found.append(Violation(property, tuple(peers), index, term, row[0], reason, recorder))
    return found


# The events that led to a violation


def cause(rows: Sequence[Row], broken: BrokenProperty) -> tuple[Event, ...]:
    """The events that led to ``broken``, in order; ``rows`` are those before it.

    They are about its peers and the one that committed that index first: what they logged and committed at that index,
    the votes and leaders of that term, and their faults. At most 12; if there are fewer than 5, the latest other rows
    of these peers are added. A user's invariant names no peers: then they are the latest 12 events of all.
    """
    weighed = list(_weighed(rows, broken)) if broken.peers else [(place, MAIN) for place in range(len(rows))]
    found = [place for place, weight in weighed if weight == MAIN][-MOST:]
    found += [place for place, weight in weighed if weight == CAUSE][len(found) - MOST :] if len(found) < MOST else []
    if len(found) < LEAST:
        found += [place for place, weight in weighed if weight == OTHER][len(found) - LEAST :]
    return tuple([Event(float(row[0]), row[1], row[2], sentence(row)) for row in map(rows.__getitem__, sorted(found))])
