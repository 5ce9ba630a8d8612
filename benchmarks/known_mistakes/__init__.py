"""Right replicated stores as ``Node`` classes, and subclasses with one published mistake each.

Clients can see each mistake, as a history that is not linearizable, or as peers that never agree or respond.
The sources are named from memory.

- ``raft.py``, ``multi_paxos.py``, ``chain.py``, ``quorums.py``, ``leases.py``, ``zab.py``, ``gossip.py``: the
  protocols and their mistakes.
- ``invalidation.py``: a protocol whose bugs were not used to develop any kind of storm.
- ``isr.py``, ``viewstamped.py``: protocols whose followers pull, with bugs that need two failovers.
- ``client_tables.py``, ``lasting_failures.py``: bugs that need ``retries=True``, and bugs that need ``down=1``.
- ``__main__.py``: counts the storms that find them.
"""
