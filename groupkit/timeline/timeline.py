"""Timeline: a recorded run as pandas frames, as text and as files."""

from __future__ import annotations

import os
import warnings
from bisect import bisect_right
from html import escape
from typing import TYPE_CHECKING, Self

from groupkit.arguments import require, seconds
from groupkit.sim.recorder import Recorder, Waits
from groupkit.timeline import files
from groupkit.timeline.analysis import excerpts
from groupkit.timeline.compare import Difference, difference, digest, planned_arrivals
from groupkit.timeline.pictures import still
from groupkit.timeline.recording import Recording, rules_off
from groupkit.timeline.violation import Violation, violations

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.axes import Axes
    from matplotlib.figure import FigureBase


class RowsLetGo(UserWarning):
    """The recorder's memory is bounded, so a frame does not contain the beginning of this run."""


class Timeline(Recording):
    """What happened in a group, as pandas frames.

    Each call makes a new frame of what is recorded until now. All times are virtual seconds (float64), all indexes,
    terms and counts int64 (0: none yet), peers, roles, kinds and outcomes categoricals; peers sort in id order. A
    stretch of time has ``start``, ``end`` and ``duration`` (seconds); ``open`` is true if it had not ended.

    A run in which nothing happened gives empty frames with the same columns and dtypes. So does a run of a protocol of
    your own where it has no such thing, for example no elections. If it has no terms, the columns ``term`` and
    ``entries`` are left out.

    A reason is a sentence (``why``) and a code (``reason``), which is better for counting and comparing; "" is none.

    The ``attrs`` of each frame have the ``seed``, the ``quorum`` rule, the safety rules that were switched off
    (``rules_off``) and a ``note``. The note is empty unless the recorder has dropped the beginning of the run to keep
    its memory bounded; then each frame also gives the warning ``RowsLetGo``.

    >>> cluster = Cluster(3, seed=7)
    >>> await cluster.clock.advance(5)
    >>> cluster.timeline.leadership()["leader"].tolist()
    ['a']
    """

    def digest(self) -> str:
        """SHA-256 over everything recorded, 64 hex digits: equal for equal runs, in any process, under any hash seed.

        Rows about wall time (stalls, changes of pace) do not count. A loaded run has the digest of the run saved.
        """
        return digest(self.recorder)

    def diff(self, other: Timeline) -> Difference:
        """The first difference between this run and ``other``; it is false if there is none."""
        if not isinstance(other, Timeline):
            raise TypeError(f"diff takes another Timeline, not {other!r}")

        in_course = difference(self.recorder, other.recorder, ids=False)  # says where another rule first matters
        return in_course or difference(self.recorder, other.recorder)

    @property
    def violations(self) -> list[Violation]:
        """Every violation of a safety property, in order of time, each with the events that led to it."""
        return violations(self.recorder)

    def until(self, time: float) -> Timeline:
        """The run up to and at ``time`` (virtual seconds), as a new timeline that does not grow."""
        return Timeline(until(self.recorder, seconds(time, "until(seconds)", zero=True)))

    def last(self, duration: float) -> Timeline:
        """The last ``duration`` virtual seconds of the run, as a new timeline that does not grow.

        Times stay those of the run. What had begun earlier, such as a leadership or a fault, begins at its ``start``.
        Its frames and plots cost the same however long the run is, so use it in a live plot. Only the first call reads
        the whole run.
        """
        start = self.end - seconds(duration, "last(seconds)")
        return Timeline(excerpts.since(self.recorder, start)) if start > self.start else self.until(self.end)

    def plot(
        self,
        *,
        start: float | None = None,
        end: float | None = None,
        around: float | None = None,
        figsize: tuple[float, float] | None = None,
        ax: Axes | FigureBase | None = None,
    ) -> Axes:
        """Draw the figure of the run with matplotlib: three lanes on one time axis.

        Above: who led in which term, and how long there was no leader. A leader without a majority is pale. In the
        middle: the committed index of the group. A peer has a thin line while it is behind, and a ring where it
        restarts; an index that falls is a red arrow. Below: the faults that last. Labels that do not fit are shortened
        or left out.

        Of a protocol without a committed index it draws ``plot.leadership``, or else ``plot.roles``.

        Parameters
        ----------
        start, end
            The first and the last time, in virtual seconds. By default it shows the whole run.
        around
            A moment, such as that of a crash, in place of ``start`` and ``end``. It is shown with the time that an
            election takes.
        figsize
            Width and height of a new figure, in inches.
        ax
            Axes, a figure or a subfigure to draw into, in place of a new figure.

        Returns
        -------
        Axes
            The middle lane. Its x is the time and its y the index, so you can add a title or lines of your own.
        """
        from groupkit.plot.over_time import figure_of

        return figure_of(self, start=start, end=end, around=around, figsize=figsize, ax=ax)

    def events(self) -> pd.DataFrame:
        """Everything that happened, in order: ``time`` (s), ``kind``, ``peer`` (missing: the whole network) and
        ``text``, a sentence that says what and why."""
        return self._frame("events")

    def committed(self, corners: bool = True, *, every: float | None = None) -> pd.DataFrame:
        """Committed indexes: the frame's index is ``time`` (s), with a column for each peer and a row for each change.

        It is ready for ``.plot()``: a second row just before each change repeats the old values, so that straight lines
        between the rows look like steps. ``corners=False`` leaves these rows out. A peer keeps its value while it is
        down (see ``roles()``) and begins at 0 after a restart.

        ``every=1.0`` gives a row for each full second instead, with the values at that time. Then ``.diff()`` is the
        change in each second.
        """
        return self._frame("committed", corners, every)

    def log(self, terms: bool = False, corners: bool = True, *, every: float | None = None) -> pd.DataFrame:
        """The last log index of each peer, uncommitted entries included, in the shape of ``committed()``. With
        ``terms=True`` it is the term of that entry. It falls when entries are removed."""
        return self._frame("log", terms, corners, every)

    def leadership(self) -> pd.DataFrame:
        """A row for each time that a peer led a term: ``leader``, ``term``, ``start``, ``end``, ``duration`` (s),
        ``open``, and ``followers_max``, the largest number of peers that followed it at once. In a cluster with places,
        ``place`` is where the leader is."""
        return self._frame("leadership")

    def roles(self) -> pd.DataFrame:
        """A row for each stretch in which a peer had one role in one term: ``peer``, ``role`` (follower, candidate,
        leader, observer, down; protocols of your own may have others), ``term``, ``start``, ``end``, ``duration`` (s),
        ``open``."""
        return self._frame("roles")

    def elections(self) -> pd.DataFrame:
        """A row for each candidacy: ``peer``, ``term``, ``pre`` (true for a pre-vote), ``start``, ``end``,
        ``duration`` (s), ``votes_for`` and ``votes_against`` (its own vote included, and votes whose message was
        lost), ``outcome`` (won, lost, timed out, open), ``why`` it began, and the ``reason`` for that as a code.

        Lost: too many peers refused, another leader or a later term appeared, or the candidate went down. Timed out:
        the candidate started another election.
        """
        return self._frame("elections")

    def votes(self) -> pd.DataFrame:
        """Who voted for whom: a row for each answer to a candidate, also if its message was lost: ``time`` (s),
        ``term``, ``pre`` (true for a pre-vote), ``candidate``, ``voter``, ``granted``, the ``reason`` as a code, such
        as ``log_behind``, and ``why``, the same as a sentence.

        A candidate votes for itself; that row has no reason. A peer that did not get the question has no row.
        """
        return self._frame("votes")

    def timers(self) -> pd.DataFrame:
        """A row for each time that an election timer was set: ``time`` (s), ``peer``, ``due`` (when it was to run out),
        ``timeout`` (the seconds in between), and ``ran_out``: whether the peer then stood for election.

        Each message of the leader sets the timer again. After a crash, the last row of each peer shows who was to stand
        first. Empty for a protocol of your own."""
        return self._frame("timers")

    def messages(self, details: bool = False) -> pd.DataFrame:
        """A row for each message: ``number``, ``sent``, ``arrived`` (s; NaN if it never did), ``src``, ``dst``,
        ``kind``, ``term``, ``entries`` (the number of log entries or forwarded commands in it) and ``fate``:
        delivered, on its way, lost, cut (the link was), down (the receiver was), no bond, dropped (by a rule or by
        hand), duplicate (an extra copy, delivered). Messages of your own protocol have their fields as ``text``.

        ``details=True`` adds a column for each field of the messages, missing where a message has no such field. Of
        groupkit's Raft these are indexes and terms (``prev_index``, ``commit``, …), yes or no (``granted``, ``ok``, …),
        and the ``reason`` of a vote as a code and as a sentence (``why``). A field that is called like a column above
        gets an underscore: ``kind_``.
        """
        return self._frame("messages", details)

    def bonds(self) -> pd.DataFrame:
        """A row for each stretch in which a bond was up on both sides: ``a``, ``b``, ``start``, ``end``, ``duration``
        (s), ``open``, the ``reason`` why it ended, as given by the side that lost it first, and its ``code``."""
        return self._frame("bonds")

    def faults(self) -> pd.DataFrame:
        """A row for each fault verb, and for each stall of the notebook: ``time`` (s), ``verb``, ``peer`` (missing: the
        whole network), ``args``, ``start``, ``end``, ``duration`` (s), ``open``.

        A kill lasts until the restart, a freeze until the thaw, a drop until its rule is removed; a cut, partition or
        isolation until the last link that it cut is healed; a fault of a disk until it is mended or gets another
        value. Other verbs have duration 0.
        """
        return self._frame("faults")

    def commands(self) -> pd.DataFrame:
        """A row for each submission: ``ident``, ``origin``, ``command`` (its text; of many the first three),
        ``count``, ``submitted``, ``indexed``, ``committed`` (s; NaN: not so far), ``term`` and ``index`` of the first
        (0: none so far), ``latency`` (s, from submitted to committed), ``outcome`` (pending, committed, lost, unknown,
        offline, reverted), ``why``, and the ``reason`` as a code. ``committed`` is when the origin had applied it. In a
        cluster with places, ``place`` is where the origin is."""
        return self._frame("commands")

    def voters(self) -> pd.DataFrame:
        """Who believed in which voters, and when: a row for each stretch with ``peer``, ``voters``, ``before``,
        ``start``, ``end``, ``duration`` (s) and ``open``. Voters are names in order, with spaces between.

        During a joint change ``before`` has the old voters, whose majority is needed too; otherwise it is empty."""
        return self._frame("voters")

    def states(self) -> pd.DataFrame:
        """The attributes that a protocol of your own lists in ``shows``: a row for each change with ``time`` (s),
        ``peer`` and a column for each attribute (``time_`` for one that is called ``time``). Empty for groupkit's own
        Raft."""
        return self._frame("states")

    def _frame(self, name: str, *options: object) -> pd.DataFrame:
        """What the function ``name`` of ``frames.py`` makes. pandas is imported here, when it is first needed."""
        require("pandas")
        from groupkit.timeline import frames

        frame: pd.DataFrame = getattr(frames, name)(self, *options)
        frame.attrs = {
            "seed": self.meta.get("seed"),
            "quorum": self.meta.get("quorum"),
            "rules_off": rules_off(self.meta),
            "note": self.note,
        }
        if self.note:
            warnings.warn(self.note, RowsLetGo, stacklevel=3)
        return frame

    def save(self, path: str | os.PathLike[str]) -> None:
        """Write the run to ``path``, as compressed JSON lines (see ``groupkit/timeline/files.py``)."""
        files.save(self.recorder, path)

    def to_html(self, path: str | os.PathLike[str], *, at: float | None = None) -> None:
        """Write the run to ``path`` as one HTML page that plays it in any browser, without a kernel or a network.

        The page opens at the beginning, or at the virtual time ``at``.
        It has the run up to this moment. Of a very long run the oldest part is left out, and the page says so.
        """
        from groupkit.timeline.pictures import html_page

        with files.replacing(path) as partial:
            partial.write_text(html_page.page(self, at), encoding="utf-8", errors="replace", newline="\n")

    @classmethod
    def load(cls, path: str | os.PathLike[str]) -> Self:
        """The run that was saved to ``path``, with equal frames and an equal digest. Commands are kept as text.

        A file that is not a complete timeline is refused with ``TimelineFileError``, which names the line.
        """
        return cls(files.load(path))

    def __repr__(self) -> str:
        return f"Timeline({still.headline(self)})"

    def _repr_html_(self) -> str:
        text = "".join(f"<div>{escape(line)}</div>" for line in (still.headline(self), self.origin, self.note) if line)
        return f'<div class="groupkit-timeline"><strong>Timeline</strong>{text}{still.still(self)}</div>'


def until(recorder: Recorder, time: float) -> Recorder:
    """What ``recorder`` holds up to and at ``time`` (virtual seconds). Messages that were on their way still are."""
    end = min(time, recorder.now())
    later = [entry[3] for entry in recorder.inputs if entry[2] == "add_peer" and entry[1] > end]
    meta = recorder.meta
    if later:
        meta = {**meta, "peers": [peer for peer in meta["peers"] if peer not in later]}
    cut = Recorder(
        lambda: end, meta, keep_rows=recorder.keep_rows, keep_messages=recorder.keep_messages,
        events=lambda: -1,  # not known
    )  # fmt: skip
    cut.machine, cut.invariants = recorder.machine, recorder.invariants
    place = bisect_right(recorder.rows, end, key=lambda row: row[0])
    cut.rows = recorder.rows[:place]
    planned = planned_arrivals(recorder.rows[place:])  # these messages are not delayed yet
    sent = recorder.messages[: bisect_right(recorder.messages, end, key=lambda one: one[1])]
    cut.sent = [(*one[:2], planned[one[0]], *one[3:]) if one[0] in planned else one for one in sent]
    cut.fates = {number: fate for number, fate in recorder.fates.items() if fate[1] <= end}
    for peer, (factor, times) in recorder.waits.items():
        if peer not in later:
            cut.waits[peer] = Waits(factor, times[: 2 * bisect_right(times[::2], end)])
    cut.inputs = [entry for entry in recorder.inputs if entry[1] <= end]
    cut.dropped_rows, cut.dropped_messages = recorder.dropped_rows, recorder.dropped_messages
    return cut
