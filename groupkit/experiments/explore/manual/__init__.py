"""``Stepping``, which lets the user walk through the model checker's states by choosing each event by hand.

Start with ``stepping.py``.

- ``stepping.py``: the public class, with undo and hints.
- ``position.py``: one point in such a run, and the events that can happen next.
- ``effects.py`` and ``raft_effects.py``: sentences that describe what a step did.
- ``cell.py``: exports the steps as a Python test.
"""
