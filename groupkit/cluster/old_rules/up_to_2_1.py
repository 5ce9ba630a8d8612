"""The behaviour of Raft in 2.1.0 and earlier.

Do not fix the bugs in this file, or old recordings will stop replaying.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import override

from groupkit.raft.host import RaftHost
from groupkit.raft.slow_writes import SlowWrites


class OldSlowWrites(SlowWrites):
    """A slow disk as in 2.1.0 and earlier."""

    @override
    def _can_be_overtaken(self, action: Callable[..., None]) -> bool:
        """A queued election timer ends the batch, so a slow follower can fall behind without limit."""
        return False


class OldHost(RaftHost):
    """A Raft host as in 2.1.0 and earlier."""

    __slots__ = ()
    slow_writes_class = OldSlowWrites
