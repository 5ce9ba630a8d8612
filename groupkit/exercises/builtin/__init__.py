"""groupkit's own exercises: their tasks, and the runs that check a solution.

- ``raft/``, ``paxos/`` and ``two_phase_commit/``: one folder for each protocol. Start with the last, the shortest.
- ``directed.py``: steps for *written* runs, which arrange one order of events by hand.
- ``turns.py``: the base of the *generated* runs of Raft and Paxos, which try many orders.

Each protocol has the tasks and the list of their runs (``exercise.py`` or ``exercises.py``), the steps of which runs
are made (``steps.py``), and the runs. The name and the docstring of a run appear in grades, so students read them.

A run may not depend on the names of a solution's messages, or on its timers. After a change, run
``python -m tests.exercises.mutation`` (see CONTRIBUTING.md).
"""
