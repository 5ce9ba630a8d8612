"""*Next change*: finds the changes that a reader must not miss, words them, and stops the clock at the next one.

A *change* is one of these: a peer stands for election, a leader is elected, a write is committed, a fault or a repair
comes, or a safety property is violated.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import takewhile
from typing import TYPE_CHECKING

from groupkit.cluster.network import run_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.protocols import recorded
from groupkit.timeline.schema import TIME
from groupkit.timeline.sentences import feed_sentence

if TYPE_CHECKING:
    from groupkit import Network
    from groupkit.runtime.futures import Wait
    from groupkit.sim.recorder import Recorder, Row

LONGEST = 60.0  # virtual seconds that pass at pace inf if no change comes


class NextChange:
    """A watcher of the world that calls ``pause`` right after the next change. No later event runs before that."""

    def __init__(self, network: Network, pause: Callable[[], None]) -> None:
        self._pump, self._recorder, self._pause = run_of(network).pump, network.recorder, pause
        self._mark = network.recorder.count
        self._advance: Wait[None] | None = None
        self._pump.world.watchers[self] = None
        if self._pump.pace.infinite:  # at that pace, time passes only on request
            self._advance = self._pump.advance(LONGEST)
            self._advance.add_done_callback(self._advanced)

    def look(self) -> None:
        """Stops the clock if one of the new rows is a change."""
        self._mark, rows = self._recorder.since(self._mark)
        if any(_sentence(self._recorder, row) for row in rows):
            self._stop()

    def end(self, error: BaseException | None = None) -> None:
        """Stops watching."""
        self._pump.world.watchers.pop(self, None)
        if self._advance is not None:
            self._advance.cancel()

    def _advanced(self, advance: Wait[None]) -> None:
        if not advance.cancelled():
            advance.exception()  # the dashboard shows a violation as a change, so it needs no report
            self._stop()

    def _stop(self) -> None:
        self.end()
        self._pause()
        self._pump.let_tasks_run()  # ends the turn after this event


def watching(network: Network) -> list[NextChange]:
    """Returns the watchers that wait for the next change of this network."""
    return [watcher for watcher in run_of(network).world.watchers if isinstance(watcher, NextChange)]


def cancel(network: Network) -> None:
    """Lets the next change of this network pass without a pause."""
    for watcher in watching(network):
        watcher.end()


def newest_change(network: Network) -> str:
    """Returns the sentence of the last change of the present moment, or "" if this moment has none."""
    recorder, now = network.recorder, network.clock.now
    rows = takewhile(lambda row: row[TIME] == now, reversed(recorder.rows))
    return next(filter(None, (_sentence(recorder, row) for row in rows)), "")


def _sentence(recorder: Recorder, row: Row) -> str:
    """Returns the sentence of a row of the present moment, or "" if the row is no change."""
    match row:
        case (_, "election", _, _, False, _) | (_, "fault", _, _, _) | (_, "violation", _, *_):
            return feed_sentence(row)
        case (time, "state", peer, role, term, leader) if shown_role(peer, role, leader) == "leader":
            return feed_sentence((time, "state", peer, "leader", term, leader))
        case (_, "state", _, "candidate", _, _) if "election" not in recorded(recorder).rows:
            return feed_sentence(row)
        case (time, "committed", peer, index):
            times, indexes = present_of(recorder).group
            if index and (times[-1], indexes[-1]) == (time, index):  # the first peer that knows it
                return _commit_sentence(recorder, peer, index)
    return ""


def _commit_sentence(recorder: Recorder, peer: str, index: int) -> str:
    """Returns the sentence for the commit of ``index``. It names the command if the log of ``peer`` was recorded."""
    for row in reversed(recorder.rows):
        match row:
            case (time, "log", name, first, entries, _, _) if name == peer and first <= index < first + len(entries):
                term, command, *_ = entries[index - first]
                return feed_sentence((time, "command", peer, 0, "committed", (term, index, 1)), [command])
            case (_, "log", name, first, _, _, _) if name == peer and first <= index:
                break
    return f"index {index} is committed"
