"""``Stepping``: the states of a search by hand, one event after another. Start with ``stepping.py``.

- ``stepping.py``: the public class, with undo and hints.
- ``position.py``: one moment of such a run, and the events that can come next.
- ``effects.py`` and ``raft_effects.py``: what a step did, in sentences.
- ``cell.py``: the steps as a test in Python.
"""
