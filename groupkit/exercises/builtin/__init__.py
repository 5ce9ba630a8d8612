"""The built-in exercises: their tasks, and the *runs* (test functions) that check a solution.

- ``raft/``, ``paxos/`` and ``two_phase_commit/``: one package per protocol. Start with the last, which is the shortest.
- ``directed.py``: helpers for *written* runs, each of which scripts a particular order of events.
- ``turns.py``: the base class for the *generated* runs of Raft and Paxos, which try many orders of events.

Each package contains the tasks with their lists of runs (``exercise.py`` or ``exercises.py``), the runs themselves, and
the helper methods, called *steps*, that the runs are built from (``steps.py``). The name and docstring of a run can
appear in grades, so students read them.

A run must not depend on how a solution names its messages, or on its timers. After making a change, run
``python -m tests.exercises.mutation`` (see docs/contributing/testing.md).
"""
