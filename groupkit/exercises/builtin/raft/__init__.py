"""The Raft exercises.

- ``exercises.py``: the tasks, their ``Start`` classes, and the runs (test functions) in each part. Start here.
- ``small_states.py``: the specifications of individual rules, such as voting, and the small states used to test them.
- ``renamings.py``: alternative terms, indexes and commands with which those states are tested again.
- ``written_runs.py``: scripted runs, each of which exposes a common bug.
- ``generated_runs.py``: runs in which randomly chosen servers take turns to lead.
- ``timer_restarts.py``: a run that points out a needless restart of the election timer, which costs no points.
- ``steps.py``: the helper methods that the runs are built from, such as "elect this server".
- ``late_answers.py``: lets a solution that replies from timers do so even while its clock is stopped.
- ``properties.py``: the safety properties that are checked in every run.
"""
