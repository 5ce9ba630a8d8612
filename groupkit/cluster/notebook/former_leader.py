"""Explains, below a cell, that the peer to which it sent a request used to be the leader.

Users often isolate the leader, read for a while, and then write to it. By then it has stepped down, and after several
seconds the error only says that it found no leader. If the peer is still *stranded*, that is, cut off from a majority,
the explanation appears as soon as the cell makes the request. Otherwise, it follows the traceback.

The immediate note is only for a cluster that a notebook variable holds. A function such as a lesson's check may strand
a leader on purpose, in a cluster of its own, and the user cannot apply the advice to that cluster.

The explanation is a separate note, because programs depend on the text of errors.
``add_note`` would not do either: ``pytest.raises(match=...)`` and the text of ``AppFailed`` both include such notes.
"""

from __future__ import annotations

import weakref
from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.cluster.errors import QueryError
from groupkit.cluster.notebook.earlier_clusters import variable_of
from groupkit.cluster.waits.obstacles import can_lead
from groupkit.internal.notes import hint
from groupkit.runtime.event_loop.defaults import in_script
from groupkit.runtime.notebook import cells
from groupkit.runtime.notebook.interrupts import jupyter_shell

if TYPE_CHECKING:
    from groupkit.cluster.groups.member import Member
    from groupkit.raft.host import RaftHost
    from groupkit.sim.recorder import Recorder, Row

REASONS = {  # by the code in an "unseated" row
    "no_quorum": "it had not heard from a majority for an election timeout (the `check_quorum` rule)",
    "removed": "it was removed from the voters",
}
WRITE_ADVICE = (
    "To write before {peer} steps down, put both calls in one cell, or end the fault's cell with "
    '`cluster.clock.pause(until="await")`.'
)
READ_ADVICE = (
    "A strong read needs a majority. For {peer}'s own state, which may be stale, use a weak read: "
    '`query(..., consistency="weak")`.'
)


class _Failure(NamedTuple):
    """A request failed at ``peer`` when ``recorder`` had written ``row_count`` rows."""

    peer: str
    recorder: Recorder
    row_count: int


_failures: weakref.WeakKeyDictionary[BaseException, _Failure] = weakref.WeakKeyDictionary()
# The running cell's explanations, by peer and by whether the request was a read. "" means that there was none to show.
_explained: dict[tuple[RaftHost, bool], str] = {}


def explain_if_stranded(member: Member, *, is_read: bool) -> None:
    """Shows a note if a cell is making a request to a stranded peer that has stepped down, but only once per cell."""
    host, pump = member.host, member.run.pump
    if cells.calling_cell() is None or host.recorder is None or not host.awake or (host, is_read) in _explained:
        return
    if pump.in_turn or pump.reactions.repeating:  # The request was scheduled, or is repeated by a fork or a replay.
        return
    if host.world.random_faults is not None or can_lead(host, member.group_hosts()):  # It may soon find a leader.
        return
    _follow_cells(jupyter_shell())
    text = why_stepped_down(host.recorder.rows, host.id, is_read=is_read) if variable_of(member.run) else ""
    _explained[host, is_read] = text
    if text:
        hint(text)


def explain_if_uncaught(error: BaseException, host: RaftHost) -> None:
    """Arranges for a note if ``error``, from a request at ``host``, ends a cell. Does nothing outside a notebook."""
    if host.recorder is None or not host.awake or host.node.leader is not None or in_script():
        return
    if (shell := jupyter_shell()) is not None:
        _failures[error] = _Failure(host.id, host.recorder, host.recorder.count)
        _follow_cells(shell)


@cache
def _follow_cells(shell: Any) -> None:
    shell.events.register("post_run_cell", _on_cell_end)


def _on_cell_end(result: Any) -> None:
    uncaught = getattr(result, "error_in_exec", None)
    for error, (peer, recorder, row_count) in list(_failures.items()):
        if error is uncaught:  # A user's exception may not be hashable, so it cannot be looked up.
            rows = recorder.rows[: max(0, row_count - recorder.dropped_rows)]
            text = why_stepped_down(rows, peer, is_read=isinstance(error, QueryError))
            if text and text not in _explained.values():
                hint(text)
    _explained.clear()


def why_stepped_down(rows: Sequence[Row], peer: str, *, is_read: bool = False) -> str:
    """Says when and why ``peer`` stepped down. Returns "" unless it was the last leader that it knew of.

    The result is also "" if its leadership ended with a crash. ``is_read`` selects the advice for a stranded leader.
    """
    advice = (READ_ADVICE if is_read else WRITE_ADVICE).format(peer=peer)
    reason, was_stranded = "", False
    next_state: tuple[float, int] | None = None  # The time and term of the state that followed the current row.
    for row in reversed(rows):
        match row:
            case (_, "unseated", name, _, (code,)) if name == peer:
                reason, was_stranded = REASONS.get(code, ""), code == "no_quorum"
            case (time, "state", name, role, term, leader) if name == peer:
                if role == "leader" and next_state is not None:
                    stepped_down, next_term = next_state
                    if not reason and next_term > term:
                        reason = f"it learned that term {next_term} had begun"
                    text = f"{peer} was the leader of term {term}, but stepped down at {stepped_down:.1f} s"
                    text = f"{text} because {reason}." if reason else f"{text}."
                    return f"{text}\n{advice}" if was_stranded else text
                if role == "down" or leader is not None:
                    return ""
                next_state = time, term
    return ""
