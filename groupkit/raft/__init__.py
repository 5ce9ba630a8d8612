"""groupkit's implementation of Raft, and the code that runs it in the simulated world.

Start with ``protocol.py``, which makes a peer's decisions, and then read ``host.py``, which carries them out.

The protocol:

- ``protocol.py``: elections, replication, commits, snapshots, reads and membership changes
- ``messages.py``, ``log.py``, ``membership.py``: the messages, the log, and the state of a pending membership change
- ``bonded.py``: the variant for *bonded quorum*, where a majority of the currently connected peers is enough
- ``acknowledged.py``: detects acknowledged commands that are lost under bonded quorum
- ``config.py``: ``ConsensusConfig``, and the ``Rules`` that users can switch off
- ``types.py``, ``errors.py``: public value types such as ``Index`` and ``GroupKey``, and the errors that they raise
- ``old_slots.py``: the former names of attributes, for loading old pickles

Running a peer in the simulated world:

- ``host.py``: handles a peer's events, writes to disk before sending, and handles crashes and restarts
- ``timers.py``: the timers for elections, heartbeats, retries and leadership transfers
- ``reports.py``: reports changes to the recorder, the safety checks and ``when()``
- ``applying.py``: applies committed entries, and takes and installs snapshots
- ``recovery.py``: loads a peer's state from its disk when it starts
- ``requests.py``: tracks, forwards and retries the commands and queries that clients submit to a peer
- ``bonds.py``: connections between peers (*bonds*), with their handshake and failure detector
- ``machine.py``: ``StateMachine``, and how a peer applies commands to one, snapshots it and restores it
- ``shown.py``: records the attributes that a state machine lists in ``shows``
- ``shared_objects.py``: finds objects that several state machines share, so that a restart does not copy them
- ``faults.py``: the faults that are specific to Raft

The disk:

- ``storage.py``: ``MemoryLog`` and ``SqliteLog``, whose file ``disk_lock.py`` locks
- ``disk_imports.py``, ``disk_pickles.py``: the default check and the strict check for the pickles in a ``SqliteLog``
- ``slow_writes.py``, ``unsynced.py``: a slow disk, and a disk that loses recent writes in a crash

Safety checks:

- ``safety.py``: checks the safety properties from the Raft paper; ``violations.py`` reports violations
- ``machine_comparison.py``: decides when to compare the peers' state machines
- ``machine_equality.py``, ``fingerprints.py``: decide whether two state machines, or any two values, are equal
"""
