"""``PhaseRules``: the state machine of slow motion. It says which phase follows which.

The state is a ``Phase``, or None while nothing is shown. The inputs are the *rows* of the recording: tuples
``(time, kind, peer, ...)``, whose fields ``groupkit/timeline/schema.py`` lists.

| phase | it begins when | it ends early when |
|---|---|---|
| "timers" | the group lacks a leader, and nothing else is shown | a fault comes |
| "votes" | a peer stands for election, unless "votes" or "won" is shown | no message of a candidate is on its way |
| "won" | a peer wins during "votes", or in a calm group | a fault comes |
| "write" | a single write is submitted, unless "timers" or "votes" is shown | it is refused, or a series follows |

A phase that begins replaces the present one. ``slow_budget.py`` limits how often that happens.

What always holds:

- A phase is immutable. Each ``_after_*`` method takes the present phase and returns the next one. Only these methods
  charge the budgets.
- Each phase has a latest end, so the clock never stays slow for an event that does not come.
- Nothing here changes the run or the pace.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from groupkit import Network
from groupkit.cluster.network import run_of
from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.sim.recorder import Row
from groupkit.timeline.analysis.majority import quorum, serves
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.analysis.state import RunState, shown_role
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.schema import KIND
from groupkit.timeline.short_texts import command_text
from groupkit_widgets.dashboard.phases import Kind, Phase, WrittenEntry, hears_leader, leaders, on_the_way
from groupkit_widgets.dashboard.slow_budget import ElectionBudget, WriteSeries

# A *flight* is the virtual time that the slowest message takes. Phases are measured in flights, so that they look the
# same at any latency.
VOTE_FLIGHTS = 6  # An election is shown for at most so long.
VICTORY_FLIGHTS = 1.1  # By then, the winner's first messages have arrived.
WRITE_FLIGHTS = 4  # A write has so long to reach the leader's log, and so long again to be committed.
COMMIT_FLIGHTS = 1.2  # By then, the followers have learned of a commit.
LAST_HEARTBEAT_FLIGHTS = 2  # For so long, a heartbeat of a lost leader may still reset an election timer.
SHORTEST_FLIGHT = 1e-6  # Links without latency would otherwise give a pace of 0.

FLIGHT_WALL_SECONDS = 2.4  # The viewer watches one flight for so long.
COUNTDOWN_WALL_SECONDS = 5.0  # The viewer waits so long for the first election timer to run out.


class _Timer(NamedTuple):
    """The election timer of a peer, in virtual seconds. Timers are ordered by when they are due."""

    due: float
    longest_timeout: float


class PhaseRules:
    """Chooses the phases of one network. The caller keeps the present phase, and passes each row once."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self._recorder = network.recorder
        self._world = run_of(network).world
        self._elections = ElectionBudget()
        self.writes = WriteSeries()

    def next_phase(self, before: Phase | None, rows: Sequence[Row]) -> Phase | None:
        """Returns the phase to show now, given the phase ``before`` and the ``rows`` that were recorded since."""
        phase = before
        for row in _without_calls_of_clients(rows):
            phase = self._after_row(phase, row)
        phase = self._after_time_passed(phase)
        if phase is not None:
            return phase

        # This method runs after every event, so it looks for a countdown only if there can be a new reason for one.
        peers_have_changed = any(row[KIND] in ("state", "fault") for row in rows)
        if before is not None or peers_have_changed:
            return self.countdown()
        return None

    def countdown(self) -> Phase | None:
        """Returns the phase "timers" if the group lacks a leader and its next election will be shown, or else None."""
        if self._elections.is_exhausted or not self._lacks_leader():
            return None

        now = self._world.now
        first = min(self._timers_worth_watching(), default=None)
        if first is None:
            return None

        end = now + first.longest_timeout + LAST_HEARTBEAT_FLIGHTS * self._flight
        # A timer that has nearly run out is not stretched over the whole countdown: it would seem to stand still.
        virtual_seconds = max(first.due - now, first.longest_timeout / 2)
        return Phase("timers", start=now, end=end, pace=virtual_seconds / COUNTDOWN_WALL_SECONDS)

    @property
    def longest_election(self) -> float:
        """The virtual seconds for which an election is shown at most."""
        return VOTE_FLIGHTS * self._flight

    # -- transitions

    def _after_row(self, phase: Phase | None, row: Row) -> Phase | None:
        # groupkit's Raft records the kinds "election" and "command". A user's protocol has a role and a "call" instead.
        match row:
            case (_, "fault" | "transfer", *_):
                return self._after_fault(phase)
            case (time, "election", peer, _, _, _):
                return self._after_candidacy(phase, time, peer)
            case (time, "state", peer, role, _, _) if _is_candidate(role):
                return self._after_candidacy(phase, time, peer)
            case (time, "state", peer, role, _, leader) if shown_role(peer, role, leader) == "leader":
                return self._after_victory(phase, time, peer)
            case (time, "command" | "call", peer, _, "submitted", (_, (*_, last_command))):
                return self._after_submission(phase, time, peer, last_command)

        if phase is not None and phase.kind == "write":
            return self._after_progress_of_write(phase, row)
        return phase

    def _after_fault(self, phase: Phase | None) -> Phase | None:
        """Handles a fault, a repair, or a transfer of the leadership."""
        self._elections.note_fault()
        if _shows(phase, "timers", "won"):
            return None  # Other timers may run now, and the winner may be down.
        return phase

    def _after_candidacy(self, phase: Phase | None, time: float, candidate: str) -> Phase | None:
        if _shows(phase, "votes", "won"):
            return phase  # A rival is a part of the election that is being shown.

        can_win = self._can_win(candidate)
        if not self._elections.allows(can_win=can_win):
            return phase
        self._elections.spend(can_win=can_win)
        return self._message_phase("votes", time, VOTE_FLIGHTS)

    def _after_victory(self, phase: Phase | None, time: float, winner: str) -> Phase | None:
        was_calm = self._elections.is_calm(time)
        self._elections.note_victory(time, election_timeout=election_time(self._recorder.meta))

        if was_calm or _shows(phase, "votes"):
            return self._message_phase("won", time, VICTORY_FLIGHTS, peer=winner)
        if _shows(phase, "won"):
            return phase

        # The leader changes again and again. That ends any phase, and no further election is shown.
        self._elections.exhaust()
        return None

    def _after_submission(self, phase: Phase | None, time: float, peer: str, command: object) -> Phase | None:
        cell = getattr(jupyter_shell(), "execution_count", 0)
        is_single = not self.writes.is_continued_by(time, cell)
        self.writes.note_write(time, cell)

        if _shows(phase, "timers", "votes"):
            return phase
        if is_single and not self._lacks_leader():
            return self._message_phase("write", time, WRITE_FLIGHTS, peer=peer, command=command_text(command))
        if _shows(phase, "write"):
            return None  # The write that is being shown must not slow down those that follow it.
        return phase

    def _after_progress_of_write(self, phase: Phase, row: Row) -> Phase | None:
        """Follows the write that is being shown into the log of a leader, and then to its commit."""
        match row:
            case (time, "log", peer, first_index, entries, _, _) if phase.entry is None:
                for index, (term, command, _) in enumerate(entries, first_index):
                    if command_text(command) == phase.command and peer in leaders(self._state):
                        # The loop goes on: of equal commands in a batch, the last one is shown.
                        entry = WrittenEntry(leader=peer, term=term, log_index=index)
                        phase = replace(phase, entry=entry, end=time + WRITE_FLIGHTS * self._flight)
            case (time, "committed", _, index) if phase.entry is not None and index >= phase.entry.log_index:
                return replace(phase, end=min(phase.end, time + COMMIT_FLIGHTS * self._flight))
            case (_, "call", peer, _, _, _) if phase.entry is None and peer == phase.peer:
                return None  # The call has ended without an entry, for example with a refusal.
        return phase

    def _after_time_passed(self, phase: Phase | None) -> Phase | None:
        if phase is None:
            return None

        if self._world.now >= phase.end:
            if phase.kind == "timers":
                self._elections.exhaust()  # No peer has stood for election, so another countdown would be in vain, too.
            return None
        if phase.kind == "votes" and self._has_voting_stopped(since=phase.start):
            return None
        return phase

    def _message_phase(self, kind: Kind, start: float, flights: float, *, peer: str = "", command: str = "") -> Phase:
        """Returns a phase that lasts so many ``flights``, at a pace at which the viewer can follow each message."""
        end = start + flights * self._flight
        pace = self._flight / FLIGHT_WALL_SECONDS
        return Phase(kind, start=start, end=end, pace=pace, peer=peer, command=command)

    # -- questions about the group as it is now

    @property
    def _flight(self) -> float:
        return max(*self._world.latency.extremes(), SHORTEST_FLIGHT)

    @property
    def _state(self) -> RunState:
        return present_of(self._recorder).state

    def _lacks_leader(self) -> bool:
        """Whether no peer leads with a majority. A protocol without terms needs no leader, so it lacks none."""
        state = self._state
        if all(peer.term is None for peer in state.peers.values()):
            return False
        return not any(serves(state, name, self._recorder.meta) for name in leaders(state))

    def _can_win(self, peer: str) -> bool:
        return quorum(self._state, peer, self._recorder.meta, as_leader=False).is_majority

    def _timers_worth_watching(self) -> Iterator[_Timer]:
        """Yields the election timers that will run out, and whose election the budget allows."""
        for name, peer in self._network.view(wires=False)["peers"].items():
            if not peer["timer"] or peer["frozen"] or hears_leader(self._state, name):
                continue
            if self._elections.allows(can_win=self._can_win(name)):
                _, due, longest_timeout = peer["timer"]
                yield _Timer(due, longest_timeout)

    def _has_voting_stopped(self, since: float) -> bool:
        """Whether an election that began at the time ``since`` has no message from or to a candidate left to show."""
        if self._world.now <= since + self._flight:
            return False  # Even a candidate that reaches nobody is shown for one flight.
        if self._world.writing:
            return False  # A peer waits for its disk, and may send its vote after that.

        candidates = {name for name, peer in self._state.peers.items() if _is_candidate(peer.role)}
        return not any(src in candidates or dst in candidates for src, dst in on_the_way(self._recorder, since))


def _shows(phase: Phase | None, *kinds: Kind) -> bool:
    return phase is not None and phase.kind in kinds


def _is_candidate(role: str) -> bool:
    return role.lower() == "candidate"  # A user's protocol may write its roles in capitals.


def _without_calls_of_clients(rows: Sequence[Row]) -> Iterator[Row]:
    """Yields ``rows`` without the calls of background clients. A row "caller" comes directly before each such call."""
    previous_kind = None
    for row in rows:
        if previous_kind != "caller":
            yield row
        previous_kind = row[KIND]
