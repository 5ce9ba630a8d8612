"""Lays out the figure of a run as shapes: leaders, the commit index, faults and clients, on a shared time axis.

Each of these is drawn in a *lane*, a horizontal strip of the figure. The middle lane is the commit index chart. The
other lanes consist of *rows* of labelled bars. The content of a figure offers several wordings for each label, and this
package decides which one fits. Start with ``layout.py``, which stacks the lanes.

The lanes of bars:

- ``rows.py`` assigns bars to rows.
- ``row_shapes.py`` draws a row, and ``row_labels.py`` positions its labels. Both use the styles in ``styles.py``.
- ``strip.py`` stacks only the faults and the labels of outages, for ``plot.faults``.

The commit index chart:

- ``histories.py`` works out which lines the chart has, and ``commit_lane.py`` draws them.
- ``canvas.py`` converts indexes to curves, and keeps track of the space that is free for labels.
- ``lags.py``, ``history_labels.py``, ``fall_marks.py`` and ``line_marks.py`` add further lines, symbols and labels.
- ``layers.py`` holds the resulting shapes in drawing order.

``value_lane.py`` draws a number from ``shows`` in place of that chart.
"""
