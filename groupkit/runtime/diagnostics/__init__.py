"""Reports bugs in user code that would otherwise cause a silent hang, or let a failing test pass.

Each of these files can be read on its own:

- ``stuck_waits.py``: raises an error or logs a hint when a wait cannot finish.
- ``repeated_hints.py``: shows a hint only once in a cell or a sweep.
- ``wall_clock.py``: warns about code that uses wall time where it needs virtual time.
- ``pending_errors.py``: keeps an error until the main task (the user's script or test) has received it.
- ``unseen_errors.py``: detects whether an error reached the main task, or only background tasks.
- ``overlooked_by_tests.py``: collects failed storms and failed tasks that a test never checked.
- ``seed_run.py``: the state of the test that the pytest plugin is running, including its seed.
- ``seed_use.py``: detects whether the runs of a sweep depend on their seeds.
"""
