"""Notices that code has changed under a live cluster, stops the cluster if it must, and says how to continue.

The cluster itself uses this package, so it does not import ``run.py`` or ``network.py``. The reload is in
``../reloading/``. Each of these files imports only those that are listed before it:

- ``outdated.py``: says whether the code of a run has changed. The package ``edits`` does the work for files.
- ``reloadable.py``: says whether a reload is possible, and finds the latest definition of a machine or a node.
- ``cell_invariants.py``: finds the current versions of the invariants that cells define.
- ``reload_advice.py``: says how to continue after a state machine's exception, or with a class's new definition.
- ``replaced_commands.py``: stops a cluster that would mix old and new code, and refuses commands of earlier classes.
- ``reruns.py``: follows a cluster's code, and shows a note if a cell uses the cluster after that code has changed.
"""
