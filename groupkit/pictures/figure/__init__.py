"""Lays out the figure of a run as shapes: leaders, the committed index, faults and clients, on one time axis.

Start with ``layout.py``, which stacks the lanes. Only this folder decides which label fits.

- ``rows.py`` puts bars into rows. ``row_shapes.py`` draws a row and ``row_labels.py`` places its labels, both by the
  table in ``looks.py``.
- ``histories.py`` finds the lines of the plot. ``commit_lane.py`` draws them on its ``canvas.py``, adds the shapes of
  ``lags.py``, ``history_labels.py``, ``fall_marks.py`` and ``line_marks.py``, and returns all in ``layers.py``.
"""
