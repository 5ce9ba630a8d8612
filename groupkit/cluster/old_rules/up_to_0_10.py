"""The rules of 0.10.0 and earlier. Each method is a mistake that 0.11.0 has corrected: do not mend it."""

from __future__ import annotations

from collections.abc import Sequence

from groupkit.cluster.old_rules import up_to_0_11
from groupkit.raft.protocol import Raft
from groupkit.raft.requests import ClientRequests, ClientSubmission, ReadRequest


class OldRequests(ClientRequests):
    """Forwards and retries as they were."""

    __slots__ = ()

    def placed(self, places: Sequence[tuple[int, int, int]]) -> None:
        """Any answer lets the next forward go, also a late or doubled one."""
        self.busy = False
        super().placed(places)

    def _ends_forward(self) -> bool:
        """Nothing but an answer lets the next forward go."""
        return False

    def _forget_old_timeouts(self) -> None:
        """The timeouts without a leader count across commands."""

    def _forget_old_read_timeouts(self) -> None:
        """The timeouts without a leader count across reads."""

    def _await_former_entries(self) -> None:
        """No empty entry follows a command that only the former leader had."""

    def _forget_read_indexes(self) -> None:
        """A read keeps its read index under a new leader."""

    def _is_overtaken(self, submission: ClientSubmission) -> bool:
        """An overwritten command is sent again, even after a later one."""
        return False

    def _queue_again(self, submission: ClientSubmission) -> None:
        """Overwritten commands are sent again one by one, in reverse order."""
        self.pending.insert(0, submission)
        self.flush()

    def _pending_up_to(self, serial: int) -> list[ClientSubmission]:
        """``_queue_again`` leaves the pending commands out of order, so each may have that serial."""
        return list(self.pending)


class OldRaft(up_to_0_11.OldRaft):
    """A peer with named voters as it was."""

    __slots__ = ()

    def set_others_needed(self, count: int) -> None:
        """A lone leader keeps its quorum timer when a second voter is added."""
        self.others_needed = count


class OldBondedRaft(up_to_0_11.OldBondedRaft):
    """A peer under bonded quorum as it was."""

    __slots__ = ()

    def set_others_needed(self, count: int) -> None:
        """A lone leader keeps its quorum timer when a second peer begins to count."""
        self.others_needed = count


class OldHost(up_to_0_11.OldHost):
    """A host as it was."""

    __slots__ = ()
    raft_class = OldRaft
    bonded_class = OldBondedRaft
    requests_class = OldRequests

    def _report_lost_voters(self, former: Raft) -> None:
        """No row follows when a disk loses a change of the voters."""

    def read(self, request: ReadRequest) -> None:
        """A strong query makes a frozen peer pass on its held commands."""
        if self._has_batch:
            self._propose_batch()
        super().read(request)

    def withdraw(self, request: ClientSubmission | int) -> None:
        """What waited behind the request goes on even in a frozen peer, and leaves only with the next event."""
        if isinstance(request, int):
            self.requests.withdraw_number(request)
        else:
            self.requests.withdraw(request)

    @property
    def vote_beside_snapshot(self) -> str | None:
        """A snapshot writes the vote in spite of ``votes_persisted=False``."""
        return self.node.vote
