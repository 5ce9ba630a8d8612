"""``Cluster.reload``: repeats a run with the latest code, and continues in place.

This package builds on the cluster, on ``replays/`` and on ``code_changes/``. Start with ``reload.py``, which imports
the others:

- ``reload_files.py``: the public call that imports edited files again.
- ``same_definitions.py``: tells whether a class whose cell has run again is unchanged.
- ``aliases.py``: refuses a reload that needs an alias which has been removed.
- ``reload_refusals.py``: refuses a reload that would keep earlier code.
- ``fatal_request.py``: finds the command before which a reload has to stop.
- ``latest_code.py``: finds the machine or nodes, and the invariants, for the new run.
- ``converted_calls.py``: converts the recorded commands to the latest classes.
- ``failed_reload.py``: says where the new code has failed.
- ``unrepeated_state.py``: copies what the recorded calls do not reproduce.
- ``undone_functions.py``: deals with the scheduled functions that going back undoes.
- ``followed_requests.py``: gives widgets the futures of the repeated requests.
- ``run_switch.py``: connects a cluster and its handles to the new run.
- ``reload.py``: ``Cluster.reload`` repeats a live run with the latest code, and continues in place.
"""
