"""The rules of 0.11.0 and earlier. Each method is a mistake that 0.12.0 has corrected: do not mend it."""

from __future__ import annotations

from groupkit.raft.bonded import BondedRaft
from groupkit.raft.host import RaftHost
from groupkit.raft.log import Ident
from groupkit.raft.messages import AppendReply
from groupkit.raft.protocol import Progress, Raft


class OldRaft(Raft):
    """A peer as it was."""

    __slots__ = ()

    def _send_next_entries(self, peer: str, progress: Progress) -> None:
        """Even with pipelining, an answer lets only one append go."""
        self.send_append(peer, progress)

    def _repeat_append(self, peer: str, progress: Progress) -> None:
        """A heartbeat always repeats from the last acknowledged entry, if need be with a snapshot."""
        self.send_append(peer, progress)


class OldBondedRaft(OldRaft, BondedRaft):
    """A peer under bonded quorum as it was."""

    __slots__ = ()

    def _has_caught_up(self, peer: str, progress: Progress) -> bool:
        """A follower counts only once it holds all that is committed by now."""
        return progress.match >= self.commit

    def _is_out_of_date(self, progress: Progress, refusal: AppendReply) -> bool:
        """Even after a late refusal, a follower counts no more."""
        return False


class OldHost(RaftHost):
    """A host as it was."""

    __slots__ = ()
    raft_class = OldRaft
    bonded_class = OldBondedRaft

    def _send_held(self) -> None:
        """All unanswered reads are sent again after a write of a slow disk, as after a thaw."""
        if self.running:
            self.requests.send_again()
            self.settle()
        else:
            self.queue_or_drop(self._send_held)

    def _send_again(self) -> None:
        """A thaw during a write shares one queued event with the requests that wait for that write."""
        self._send_held()

    def end_transfer(self, ident: Ident) -> None:
        """The reads that waited behind commands stay held."""
        self.node.transfer_timeout(ident)
        self.requests.flush()
