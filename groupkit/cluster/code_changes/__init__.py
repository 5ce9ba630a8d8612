"""What happens when code changes under a live cluster: it notices the change, stops if it must, and can be reloaded.

The first half of this package is used by the cluster itself, so it does not import ``run.py`` or ``network.py``. Each
of these files imports only those that are listed before it:

- ``outdated.py``: says whether the code of a run has changed. The package ``edits`` does the work for files.
- ``reloadable.py``: says whether a reload is possible, and finds the latest definition of a machine or a node.
- ``cell_invariants.py``: finds the current versions of the invariants that cells define.
- ``way_back.py``: says how to continue after a state machine's exception, or with a class's new definition.
- ``replaced_commands.py``: stops a cluster that would mix old and new code, and refuses commands of earlier classes.
- ``reruns.py``: follows a cluster's code, and shows a note if a cell uses the cluster after that code has changed.

The second half loads the new code, and builds on the cluster and on ``replays/``. Start with ``reload.py``, which
imports the others:

- ``reload_files.py``: the public call that imports edited files again.
- ``same_definitions.py``: tells whether a class whose cell has run again is unchanged.
- ``aliases.py``: refuses a reload that needs an alias which has been removed.
- ``reload_refusals.py``: refuses a reload that would keep earlier code.
- ``fatal_request.py``: finds the command before which a reload has to stop.
- ``latest_code.py``: finds the machine or nodes, and the invariants, for the new run.
- ``converted_calls.py``: converts the recorded commands to the latest classes.
- ``failed_reload.py``: says where the new code has failed.
- ``carried_over.py``: copies what the recorded calls do not reproduce.
- ``undone_functions.py``: deals with the scheduled functions that going back undoes.
- ``followed_requests.py``: gives widgets the futures of the repeated requests.
- ``run_switch.py``: connects a cluster and its handles to the new run.
- ``reload.py``: ``Cluster.reload`` repeats a live run with the latest code, and continues in place.
"""
