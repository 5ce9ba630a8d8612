"""The implementation of ``when()``, whose futures wait for changes in a peer or in a whole cluster.

A *wait* is a groupkit future. Start with ``when.py``, then read ``changes.py``. Most of the other files diagnose waits
that do not finish.

- ``when.py``: the public classes, which have a method for each condition.
- ``convergence.py``: the condition of ``converged()``, and why writes can keep it from ending.
- ``futures.py``: creates the future for a condition, and sets its timeout.
- ``changes.py``: resolves futures when a host reports a change, and determines the cluster's leader.
- ``obstacles.py``: detects what is blocking a group, such as a lost majority.
- ``wait_diagnosis.py``: decides which of those causes apply to a particular wait, taking background clients into
  account.
- ``standstill.py``: detects that a group is making no progress, so that a script can fail even if no cause is known.
- ``missed_changes.py``: explains that the change for which a future waits happened before the call.
- ``replaced_entries.py``: fails ``reaches`` if another leader has replaced the entries of ``feed``.
- ``between_cells.py``: remembers changes, such as a new leader, that happened while no notebook cell was running.
"""
