"""Draws what ``groupkit/timeline/content/`` says about a run. It needs neither matplotlib nor a kernel.

- ``shapes.py``: areas, lines, labels and scales. ``svg.py`` paints them, and so does ``groupkit/plot/``.
- ``heading.py``: the lines above a figure.
- ``figure/``: the figure of a run, as shapes.
- ``still/``: the still picture, for notebooks without a kernel.
- ``page/``: the data for a browser, and the HTML page.
- ``js/``, ``bundles/``: the JavaScript that draws in the browser.

The colours are in ``groupkit/internal/colours.py``.
"""
