"""Right key-value stores as ``Node`` classes, and subclasses with one published mistake each.

Clients can see each mistake, as a history that is not linearizable. The sources are named from memory.

- ``raft.py``, ``multi_paxos.py``, ``chain.py``, ``quorums.py``: the protocols and their mistakes.
- ``__main__.py``: counts the storms that find them.
"""
