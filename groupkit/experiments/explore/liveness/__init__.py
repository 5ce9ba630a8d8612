"""Liveness checking for ``explore(settled=...)``: the user's goal must remain reachable from every state.

Start with ``settle.py``.

- ``goal.py``: wraps the user's function, and finds the peers that are waiting for it.
- ``settle.py``: looks for states from which no order of events leads to the goal.
- ``timed.py``: confirms that the goal is also reached when timers have their real durations.
"""
