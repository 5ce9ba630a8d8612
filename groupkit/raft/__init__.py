"""groupkit's Raft protocol, and what connects it with the simulated world.

Start reading at ``protocol.py``, which has every decision of a peer, then ``host.py``, which carries them out.

The protocol:

- ``protocol.py``: elections, replication, commit, snapshots, reads and changes of the voters
- ``messages.py``, ``log.py``, ``membership.py``: its messages, its log, and a change of the voters in progress
- ``bonded.py``: what differs under bonded quorum; ``acknowledged.py`` notices commands that are lost there
- ``config.py``: ``ConsensusConfig``, and the ``Rules`` that users can switch off
- ``types.py``, ``errors.py``: public values such as ``Index`` and ``GroupKey``, and their errors

A peer in the world:

- ``host.py``: the events of a peer, the disk before the send, crashes and restarts
- ``timers.py``: the timers for elections, heartbeats, retries and transfers
- ``reports.py``: tells the recorder, the checks and the waits what has changed
- ``applying.py``: applies committed entries, and takes and installs snapshots
- ``recovery.py``: what a peer takes from its disk when it starts
- ``requests.py``: the commands and queries of a peer's clients, with their retries
- ``bonds.py``: connections between peers, with handshake and failure detector
- ``machine.py``: ``StateMachine``, and how a peer applies, snapshots and restores one
- ``machine_shares.py``: the objects that machines share with each other, which a restart does not copy
- ``faults.py``: the faults that only Raft has

The disk:

- ``storage.py``: ``MemoryLog`` and ``SqliteLog``
- ``disk_imports.py``, ``disk_pickles.py``: the default and the strict check of the pickles in a file
- ``slow_writes.py``, ``unsynced.py``: a slow disk, and one that loses writes in a crash

Checks:

- ``safety.py``: the safety properties of the paper; ``violations.py`` reports a broken one
- ``machine_comparison.py``: when the state machines of the peers are compared
- ``machine_prints.py``, ``fingerprints.py``: whether two state machines, or two values, are equal
"""
