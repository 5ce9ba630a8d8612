"""Experiments that run a protocol many times.

- ``sweep/``: one scenario with many parameters and seeds, as a pandas frame.
- ``storm/``: one run with random faults from a seed, checked for safety and recovery.
- ``explore/``: every order of events, with the shortest way to a violation.
- ``processes.py``: the pool of worker processes for sweeps and storms.

Start with the ``__init__.py`` of a folder: it has the public function, and lists the other files.
"""
