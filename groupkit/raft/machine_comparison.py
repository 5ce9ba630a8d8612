"""Checks the property *Machines Equal*: peers that have applied the same entries have equal state machines.

How it works
------------
Machines are compared by their fingerprints (``machine_prints.py``). A fingerprint costs as much as a snapshot, which
is too slow for every index. So there are two kinds of comparison:

1. **At checkpoints,** which are the multiples of ``checkpoint_interval``. The first peer that reaches one leaves its
   fingerprint, and the others are compared with that when they arrive. Larger machines get fewer checkpoints.
2. **Now,** between the live peers that stand at the same index. That covers the entries after the last checkpoint. It
   happens when the group is idle, before some queries, when the user reads the violations, and at the end of the run.

A read may fill a cache in the machine of one peer, which is no mistake. So ``compare_now`` leaves such a machine out
until its next command (``_Caches``). A checkpoint leaves out no machine, since it mostly follows a command. The limit
of this is a checkpoint at the no-op of a new leader: there a cache counts as a difference.

What always holds
-----------------
- Only the first difference is reported, since each later index would show it again.
- A violation is a row of the recording, and a replay must find it at the same moment. So a change of *when* machines
  are compared needs a condition on the release (``sim/releases.py``).
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from groupkit.raft.machine import ApplyError
from groupkit.raft.machine_prints import MachineFingerprint, differences, fingerprint_of, keep_snapshot, outline
from groupkit.raft.violations import Violations, Watched
from groupkit.sim.releases import Release

NEVER: Final = 1 << 64  # An interval so long that no index is a multiple of it.
CHARS_PER_INDEX: Final = 128  # Fingerprints may cost so many characters of text for each applied entry.
LONG_LOG: Final = 256  # From this index on, checkpoints are rarer by ``LONG_LOG_FACTOR``.
LONG_LOG_FACTOR: Final = 16
BATCH_FACTOR: Final = 16  # A batch of entries is split only at one of so many checkpoints.
MAX_CHECKPOINTS: Final = 4096  # If there are more, the older half is forgotten.
MAX_COMPARED_QUERIES: Final = 32  # So many queries may cause a comparison between two checkpoints.
FIRST_IDLE_HEARTBEATS: Final = 2  # After so many heartbeats without a new entry, a group is idle for the first time.


class MachineComparison:
    """Compares the state machines of one group.

    Each commit of each peer passes here, so ``applying.commit`` uses three attributes directly:

    - ``checkpoint_interval``: if a commit ends at a multiple of this, it calls ``compare_at_checkpoint``.
    - ``uncompared``: if it ends elsewhere, it sets this to True. ``compare_now`` resets it.
    - ``batch_interval``: a commit of many entries pauses at the last multiple of this, and is compared there.
      Otherwise batches might pass over all checkpoints.
    """

    def __init__(self, violations: Violations, release: Release) -> None:
        self.checkpoint_interval = 1
        self.batch_interval = NEVER  # The first checkpoint sets it.
        self.uncompared = False

        self._violations = violations
        self._release = release
        self._splits_batches = release >= (0, 12)
        self._hosts: dict[str, Watched] = {}  # By peer.
        self._caches = _Caches(release)
        self._found_difference = False

        self._checkpoints: dict[int, tuple[str, MachineFingerprint]] = {}  # By index: who came first, and its machine.
        self._affordable_interval = 1  # The lowest power of 2 that keeps all fingerprints within ``CHARS_PER_INDEX``.
        self._queries_left = MAX_COMPARED_QUERIES

        self._idle_index = 0  # The leader's applied index at the last heartbeat.
        self._idle_heartbeats = 0  # How many heartbeats it has sent at that index.
        self._idle_limit = FIRST_IDLE_HEARTBEATS

    def booted(self, host: Watched) -> None:
        """Note that ``host`` has started, with a new machine."""
        self._hosts[host.id] = host
        self._caches.forget(host)

    def close(self) -> None:
        """Let go of the hosts."""
        self._hosts.clear()

    # -- at checkpoints ------------------------------------------------------------------------------------------------

    def compare_at_checkpoint(self, host: Watched) -> None:
        """Check that the machine of ``host`` equals that of the first peer which has applied the same index."""
        index = host.replica.applied
        if index in self._checkpoints:
            first_peer, expected = self._checkpoints[index]
            fingerprint = fingerprint_of(host.replica, like=expected)
            if fingerprint is not expected:  # For an equal machine, ``fingerprint_of`` returns ``like`` itself.
                self._report_difference(host, first_peer, expected)
                return
        else:
            fingerprint = fingerprint_of(host.replica)
            keep_snapshot(fingerprint, host.replica)  # It describes a difference when this machine has long moved on.
            self._add_checkpoint(index, host.id, fingerprint)

        self._adapt_intervals(index, fingerprint.size)

    def _add_checkpoint(self, index: int, peer: str, fingerprint: MachineFingerprint) -> None:
        self._checkpoints[index] = (peer, fingerprint)
        if len(self._checkpoints) > MAX_CHECKPOINTS:
            for old_index in list(self._checkpoints)[: MAX_CHECKPOINTS // 2]:
                del self._checkpoints[old_index]

        if self._release >= (0, 13):  # Earlier releases had one budget of queries for the whole run.
            self._queries_left = MAX_COMPARED_QUERIES

    def _adapt_intervals(self, index: int, size: int) -> None:
        """Choose the next checkpoints, after the fingerprint at ``index`` has cost ``size`` characters."""
        while size > CHARS_PER_INDEX * self._affordable_interval:
            self._affordable_interval *= 2

        interval = self._affordable_interval
        if index >= LONG_LOG:
            interval *= LONG_LOG_FACTOR
        self.checkpoint_interval = interval
        if self._splits_batches:
            self.batch_interval = BATCH_FACTOR * interval

    # -- between checkpoints -------------------------------------------------------------------------------------------

    def heartbeat(self, leader: Watched) -> None:
        """Compare the machines if ``leader`` has applied nothing for some heartbeats. Called while ``uncompared``."""
        if leader.replica.applied != self._idle_index:
            self._idle_index = leader.replica.applied
            self._idle_heartbeats = 0

        self._idle_heartbeats += 1
        if self._idle_heartbeats >= self._idle_limit:
            self._idle_limit *= 2  # Otherwise a slow client would cause a comparison after each of its writes.
            self.compare_now()

    def before_query(self, host: Watched) -> None:
        """Compare the machines before that of ``host`` answers a query, since it is left out afterwards."""
        if self.uncompared and self._queries_left:
            self._queries_left -= 1
            self.compare_now()
        self._caches.before_query(host)

    def before_inspection(self, host: Watched) -> None:
        """Note that a user's invariant, or the condition of a wait, is about to read the machine of ``host``."""
        if self._release >= (0, 13):  # Earlier releases took a cache that these fill for a difference.
            self._caches.before_inspection(host)

    def compare_now(self) -> None:
        """Check that the live peers which have applied the same entries have equal machines."""
        if self._release < (0, 12):  # Those releases compared only at checkpoints.
            return
        if self._found_difference or not self.uncompared:
            return
        self.uncompared = False

        # The user's ``snapshot()`` may raise. That must stop a peer only when the peer itself needs a snapshot.
        with suppress(ApplyError):
            for first, *others in self._comparable_hosts():
                expected = fingerprint_of(first.replica)
                for host in others:
                    if fingerprint_of(host.replica, like=expected) is not expected:
                        keep_snapshot(expected, first.replica)
                        self._report_difference(host, first.id, expected)
                        return

    def _comparable_hosts(self) -> list[list[Watched]]:
        """Returns lists of two or more hosts whose machines must be equal now."""
        by_index: dict[int, list[Watched]] = {}
        for host in self._hosts.values():
            if host.process.alive and not host.left and not self._caches.may_be_filled(host):
                by_index.setdefault(host.replica.applied, []).append(host)
        return [hosts for hosts in by_index.values() if len(hosts) > 1]

    def _report_difference(self, host: Watched, other: str, expected: MachineFingerprint) -> None:
        """Report that the machine of ``host`` differs from that of the peer ``other``, and end all comparisons."""
        self._found_difference = True
        self.checkpoint_interval = self.batch_interval = NEVER

        index = host.replica.applied
        class_name = type(host.replica.machine).__name__
        texts, closer_look = differences(host.replica, expected)
        reason = ("machines_differ", host.id, index, other, class_name, *texts)
        peers = (host.id, other)
        self._violations.add(host, "Machines Equal", reason, index=index, peers=peers, closer_look=closer_look)


@dataclass(slots=True)
class _Inspection:
    """The ``outline`` (a cheap summary) that a machine had before it was first inspected in this ``version``."""

    version: int
    outline: object


class _Caches:
    """Knows the machines in which a read may have filled a cache since their last command.

    Each query is suspected of that. An *inspection* by an invariant or a condition is suspected only if the machine
    has changed: these read all machines all the time, so none would ever be compared.
    """

    def __init__(self, release: Release) -> None:
        self._release = release
        self._queried_versions: dict[str, int] = {}  # By peer: the version of its machine at the last query.
        self._inspections: dict[str, _Inspection] = {}  # By peer.

    def before_query(self, host: Watched) -> None:
        self._queried_versions[host.id] = self._version(host)

    def before_inspection(self, host: Watched) -> None:
        version = self._version(host)
        last = self._inspections.get(host.id)
        if last is None or last.version != version:
            self._inspections[host.id] = _Inspection(version, outline(host.replica.machine))

    def forget(self, host: Watched) -> None:
        """Forget the reads of the machine that ``host`` had before it restarted."""
        self._inspections.pop(host.id, None)
        if self._release >= (0, 13):  # Earlier releases suspected the new machine, too.
            self._queried_versions.pop(host.id, None)

    def may_be_filled(self, host: Watched) -> bool:
        """Whether the machine of ``host`` may differ from the others only because it was read."""
        version = self._version(host)
        if self._queried_versions.get(host.id) == version:
            return True

        last = self._inspections.get(host.id)
        if last is None or last.version != version:
            return False
        return last.outline != outline(host.replica.machine)

    def _version(self, host: Watched) -> int:
        """Returns the index of the last command in the machine of ``host``, which should have cleared its caches."""
        if self._release >= (0, 13):
            return host.replica.changed_at
        return host.replica.applied  # This also counts a no-op, which the machine never sees.
