"""The two-phase commit exercise.

- ``exercise.py``: the task, and the runs (test functions) in each part. Start here.
- ``generated_runs.py``: the runs, many of which inject a crash or a partition at each step of a transaction.
- ``steps.py``: the helper methods that the runs are built from, and the invariant that they check.
- ``search.py``: the search through losses, copies, crashes and timeouts, which the last run uses.
"""
