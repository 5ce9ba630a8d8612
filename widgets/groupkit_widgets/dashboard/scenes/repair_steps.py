"""``RepairSteps`` tracks the progress of a log repair at each peer (section 5.3 of the Raft paper).

The leader checks whether a follower has a certain entry. The follower refuses, so the leader goes back to where the
logs agree, and sends the remaining entries or a snapshot. A follower whose log is merely longer accepts the check. In
that case, the leader appends an empty entry, which conflicts with the surplus entries and so removes them.

Several peers are repaired in parallel, but the leader may reach one of them a whole message later than the others. The
steps therefore follow only the *early* peers, and advance with the slowest of those. If there are too many peers to
name, the steps follow one of them as an example. The captions are in ``raft_repair.py``.
"""

from __future__ import annotations

from collections.abc import Collection
from enum import IntEnum

from groupkit.raft.messages import Append, AppendReply, Snapshot
from groupkit_widgets.dashboard.scenes.facts import Mail
from groupkit_widgets.dashboard.scenes.log_gap import LogGap
from groupkit_widgets.dashboard.scenes.words import MAX_NAMES

EARLY_FLIGHTS = 0.5  # A peer is early if its first message is sent within this time of the repair's first message.


class Step(IntEnum):
    """The progress of the repair at one peer. A repair can skip steps, but never goes back."""

    CHECK = 0
    REFUSAL = 1
    LONGER_LOG = 2
    ENTRIES = 3
    SNAPSHOT = 4
    INSTALLED = 5


class RepairSteps:
    """Follows the messages of one repair."""

    def __init__(self, gap: LogGap, flight: float) -> None:
        self.of_peer = dict.fromkeys(gap.peers, Step.CHECK)
        self.early: set[str] = set()
        self.is_crowd = len(gap.peers) > MAX_NAMES
        self.snapshot_index = 0  # The last index that a snapshot of this repair covers.
        self.sent_entries = range(0)  # The missing indexes, up to the end of the first message that carries any.

        self._gap = gap
        self._flight = flight
        self._first: Mail | None = None
        self._taken: set[tuple[str, Step]] = set()

    @property
    def followed(self) -> Collection[str]:
        """The peers that the captions name."""
        if self.is_crowd and self._first is not None:
            return [self._first.dst]
        return self.early

    @property
    def present(self) -> Step:
        """The current step of the slowest peer that is followed."""
        return min(self.of_peer[name] for name in self.followed)

    @property
    def actors(self) -> Collection[str]:
        """The followed peers that the current step is about. A peer that has skipped a response is left out."""
        if self.present not in (Step.REFUSAL, Step.LONGER_LOG):
            return self.followed
        return [name for name in self.followed if (name, self.present) in self._taken]

    def take_mail(self, mail: Mail) -> None:
        """Processes the next message between the leader and a peer of the gap."""
        peer = mail.dst if mail.src == self._gap.leader else mail.src
        step = self.step_of(mail)
        self.of_peer[peer] = max(self.of_peer[peer], step)
        self._taken.add((peer, step))

        self._first = self._first or mail
        if mail.sent <= self._first.sent + EARLY_FLIGHTS * self._flight:
            self.early.add(peer)

        match mail.content:
            case Snapshot(index=index):
                self.snapshot_index = max(self.snapshot_index, index)
            case Append(prev_index=before, entries=entries) if step == Step.ENTRIES and not self.sent_entries:
                self.sent_entries = range(self._gap.agreed + 1, before + len(entries) + 1)

    def note_installed_snapshot(self, peer: str) -> None:
        """Notes that a snapshot has replaced the state of a peer."""
        if self.of_peer.get(peer) == Step.SNAPSHOT:
            self.of_peer[peer] = Step.INSTALLED

    def step_of(self, mail: Mail) -> Step:
        """Returns the step that a message belongs to."""
        gap = self._gap
        match mail.content:
            case Snapshot():
                return Step.SNAPSHOT
            case Append(prev_index=before, entries=entries) if before <= gap.agreed < before + len(entries):
                return Step.ENTRIES
            case AppendReply(ok=False):
                return Step.REFUSAL
            case AppendReply(index=matched) if gap.surplus and not gap.missing and matched == gap.agreed:
                return Step.LONGER_LOG
        return Step.CHECK
