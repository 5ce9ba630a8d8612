"""Builds the *bars* of a run: the labelled intervals in its plots, such as leaderships, faults and outages.

Start with ``bar.py``. Code that uses a bar reads its fields, and must not parse its labels.

- ``run_bars.py`` passes the recorded events (*rows*) to ``leader_bars.py``, ``fault_bars.py``, ``marks.py``,
  ``discards.py`` and ``reverts.py`` (lost writes). These store their bars in a ``Board`` (``board.py``).
- ``fault_lane.py``: a faster way to get only the bars of faults.
- ``outage_bars.py``: bars for outages and stuck clients. ``titles.py``: bars for roles such as "primary".
- ``bursts.py``: merges short faults. ``stored_bars.py``: loads the bars stored in forks and pickled figures.
"""
