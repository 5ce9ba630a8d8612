"""Compares the peers' states, for the *State* tab.

A peer's *state* consists of the attributes of its state machine, and the values that its class lists in ``shows``.

- ``copies.py``: copies a state into plain containers, which can be compared and kept. Start here.
- ``table.py``: chooses and orders the rows of the table. ``texts.py`` formats their names and values.
- ``observer.py``: copies the current states for a widget's updates, within a share of the processor.
- ``past.py``: finds the states at an earlier time.
"""
