"""Liveness, ``explore(settled=...)``: a goal must stay reachable from every state. Start with ``settle.py``.

- ``goal.py``: the user's function, and which peers wait for it.
- ``settle.py``: looks for states from which no order of events leads to the goal.
- ``timed.py``: confirms with timers that take their time that the goal is really reached.
"""
