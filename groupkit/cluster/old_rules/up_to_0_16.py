"""The behaviour of Raft in 0.16.0 and earlier, where it differs from the current behaviour.

This module deliberately reproduces a bug that was fixed in 0.17.0. Do not fix it, or old recordings will stop
replaying.
"""

from __future__ import annotations

from typing import override

from groupkit.cluster.old_rules import up_to_2_1
from groupkit.raft.bonded import BondedRaft, end_of_append
from groupkit.raft.messages import Append


class OldBondedRaft(BondedRaft):
    """A Raft node under bonded quorum, as in 0.16.0 and earlier."""

    __slots__ = ()

    @override
    def _leaders_log_end(self, message: Append) -> tuple[int, int]:
        """A follower assumes that the leader's log ends where the append does, and so can depose a healthy leader."""
        return end_of_append(message)


class OldHost(up_to_2_1.OldHost):
    """A Raft host as in 0.16.0 and earlier."""

    __slots__ = ()
    bonded_class = OldBondedRaft
