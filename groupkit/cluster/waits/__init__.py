"""``when()``: futures for changes of a peer or of a cluster. Start with ``when.py``, then read ``changes.py``.

- ``when.py``: the public classes, with a method for each condition.
- ``futures.py``: makes the future of a condition, with its timeout.
- ``changes.py``: resolves futures when a host reports a change, and decides who leads the cluster.
- ``obstacles.py``: explains why a wait cannot end, such as a lost majority.
- ``outlook.py``: which of these reasons hold for a wait, also while clients write.
- ``standstill.py``: whether a group only repeats itself, so that a script gives up without a known reason.
- ``missed_changes.py``: explains a wait that was called after its change.
- ``between_cells.py``: keeps a leader that was elected while no notebook cell ran.
"""
