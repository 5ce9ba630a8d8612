"""The exercise on two-phase commit.

- ``exercise.py``: the task, and the runs of each part. Start here.
- ``generated_runs.py``: the runs, which try each fault at each step of a transaction.
- ``steps.py``: the steps of which the runs are made, and the property that they check.
"""
