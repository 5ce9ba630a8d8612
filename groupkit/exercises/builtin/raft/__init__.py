"""The exercises on Raft.

- ``exercises.py``: the tasks, their ``Start`` classes, and the runs of each part. Start here.
- ``small_states.py``: the specifications of the small rules, and all small states on which they are tried.
- ``renamings.py``: other terms, indexes and commands, with which these states are tried again.
- ``written_runs.py``: runs that each show one usual mistake.
- ``generated_runs.py``: runs in which random servers lead in turn.
- ``steps.py``: the steps of which the runs are made, such as "elect this server".
- ``late_answers.py``: lets a solution that answers from timers do so while its clocks are stopped.
- ``properties.py``: the safety properties that hold in all runs.
"""
