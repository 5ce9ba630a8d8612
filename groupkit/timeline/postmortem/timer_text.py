"""Describes the wait for an election timer."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.downtime import timeouts
from groupkit.timeline.analysis.downtime.mechanisms import Mechanisms, drift_of
from groupkit.timeline.analysis.elections import WITHOUT_PRE_VOTE
from groupkit.timeline.postmortem import fault_text, mechanism_text
from groupkit.timeline.postmortem.words import code, names, size_text, time_text
from groupkit.timeline.sentences import reason_code
from groupkit.timeline.verbs import PAUSING, word_of

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence, Timer
    from groupkit.timeline.analysis.downtime.phases import Analysis, Phase

NOTABLE_OFFSET_IN_TIMEOUTS: Final = 0.25  # A timer's start is mentioned if it is this far from the start of the phase.
RESETS: Final[dict[timeouts.Reset | None, str]] = {
    "restart": "{peer} restarted at {time}",
    "resume": "{resumed} at {time} and handled its queued messages",
    "step_down": "{peer} stepped down at {time}",
    "attempt": "{peer}'s failed attempt at {time}",
    "vote": "{peer} voted at {time}",
    "leader": "a message from the old leader at {time}",
    None: "{time}",
}
# The state in which each kind of fault keeps a peer from acting on its timer.
HELD_STATES: Final = {**{kind: word_of(kind) for kind in ("kill", *PAUSING)}, "slow_disk": "blocked by a slow disk"}


def setting(evidence: Evidence) -> str:
    """Returns the range of the election timeout, such as " (2–2.5 s)", or "" if it is not recorded."""
    return f" ({size_text(*evidence.timeouts)})" if evidence.timeouts else ""


def wait(analysis: Analysis, phase: Phase) -> Iterator[str]:
    """Says whose timer the group was waiting for."""
    evidence = analysis.evidence
    following, timer = timeouts.next_round(analysis, phase), timeouts.awaited_timer(analysis, phase)
    if not evidence.is_raft:
        who = code(following.candidate) if following else "a peer that could reach a majority"
        yield f"the group waited for {who} to become a candidate"
    elif following and reason_code(following.election.reason) not in WITHOUT_PRE_VOTE:
        since = _running_since(analysis, phase, timer) if timer else ""
        yield f"the group waited for {code(following.candidate)}'s election timer{setting(evidence)}{since}"
    else:
        yield f"a majority was connected, and waited for an election timer{setting(evidence)}"
        if following:
            yield f"at {time_text(phase.end)}, {code(following.candidate)} was told to start an election"
        elif timer and timer.due > phase.end:
            yield f"the next one, {code(timer.peer)}'s, was not due until {time_text(timer.due)}"


def late_start(analysis: Analysis, phase: Phase) -> str:
    """Says if the timer that the group waited for was set long after the phase had begun, or else returns ""."""
    timer = timeouts.awaited_timer(analysis, phase)
    if timer is None or timer.start - phase.start <= NOTABLE_OFFSET_IN_TIMEOUTS * analysis.evidence.timeout:
        return ""
    return f"{code(timer.peer)}'s timer had been running only since {_reset(analysis, timer)}"


def _running_since(analysis: Analysis, phase: Phase, timer: Timer) -> str:
    is_offset = abs(timer.start - phase.start) > NOTABLE_OFFSET_IN_TIMEOUTS * analysis.evidence.timeout
    # Without the timer's start, a wait below the range of the election timeout would look impossible.
    is_short = phase.duration < min(analysis.evidence.timeouts, default=0) - TIME_TOLERANCE
    if not (is_offset or is_short) and timeouts.reset_cause(analysis, timer) != "step_down":
        return ""
    return f", which had been running since {_reset(analysis, timer)}"


def _reset(analysis: Analysis, timer: Timer) -> str:
    pause = timeouts.ended_at_reset(analysis.evidence, timer, PAUSING)
    resumed = fault_text.repair([pause], analysis.evidence.peers) if pause else ""
    template = RESETS[timeouts.reset_cause(analysis, timer)]
    return template.format(peer=code(timer.peer), time=time_text(timer.start), resumed=resumed)


def delays(analysis: Analysis, phase: Phase) -> Iterator[str]:
    """Describes the clocks, settings, pauses and disks that changed when a timer took effect."""
    evidence = analysis.evidence
    if timer := timeouts.awaited_timer(analysis, phase):
        drift = drift_of(evidence, timer)
        yield from mechanism_text.describe(evidence, Mechanisms(drift))
        length = timer.due - timer.start
        # A peer can set a longer timer than the settings allow, for example if it is reluctant to lead.
        if not drift and length > max(evidence.timeouts, default=length) + TIME_TOLERANCE:
            yield f"{code(timer.peer)}'s timer had been set to {time_text(length)}"

    all_held = timeouts.held_timers(analysis, phase)
    for kind, state in HELD_STATES.items():
        held = [one for one in all_held if one.fault.kind == kind]
        if len(held) == 1:
            peer = code(held[0].timer.peer)
            yield f"{peer}'s timer was due at {time_text(held[0].timer.due)}, but {peer} was {state}"
        elif held:
            yield f"the timers of {names([one.timer.peer for one in held])} were due while those peers were {state}"
