"""``bind`` and ``LivePlot``, which show a changing value from a cluster in the user's own widgets and plots.

- ``bind.py``: keeps a trait of any ipywidget in sync with the value. Start here.
- ``live_plot.py`` and ``live_plot.js``: redraw a matplotlib figure when the value changes.
- ``updater.py``: decides when ``bind`` and ``LivePlot`` read the value, and when they stop.
- ``arguments.py``: argument checks.
"""
