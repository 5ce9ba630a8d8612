"""Reports mistakes that would otherwise end in a silent hang or a silent pass. Each file can be read alone.

- ``stuck_waits.py``: an error or a hint for a wait that cannot end.
- ``wall_clock.py``: warnings for code that uses wall time where it needs virtual time.
- ``pending_errors.py``: keeps an error until the main task has received it.
- ``handed_errors.py``: whether an error has reached the main task, or only tasks in the background.
- ``overlooked_by_tests.py``: failed storms, failed tasks and violations that a test has not looked at.
- ``seed_run.py``: the test that the pytest plugin is running, and its seed.
- ``seed_use.py``: whether the runs of a sweep depend on their seeds.
"""
