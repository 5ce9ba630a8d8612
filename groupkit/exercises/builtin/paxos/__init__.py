"""The Paxos exercises, ``paxos`` and ``acceptor``.

- ``exercise.py``: the task of ``paxos``, and the runs (test functions) in each of its parts. Start here.
- ``acceptor.py``: the smaller exercise ``acceptor``, with its specification.
- ``written_runs.py``: scripted runs that check for progress, or set up one rare order of events.
- ``generated_runs.py``: runs in which peers take turns to propose, in many different orders.
- ``steps.py``: the helper methods that the runs are built from, and the invariant that they check.
- ``late_answers.py``: adapts the runs to a solution that replies from timers.
"""
