"""The bars of a run. Start with ``bar.py``. No later step reads a fact out of a label.

- ``run_bars.py`` passes the recorded rows to ``leader_bars.py``, ``fault_bars.py``, ``marks.py``, ``discards.py`` and
  ``reverts.py`` (lost writes), which put their bars on a ``board.py``.
- ``harm.py``: outages and stuck clients. ``titles.py``: roles such as "primary".
- ``bursts.py``: merges short faults. ``stored_bars.py``: loads the bars of forks and of pickled figures.
"""
