"""Draws the content that ``groupkit/timeline/content/`` provides for a run. It needs neither matplotlib nor a kernel.

- ``shapes.py``: basic shapes (areas, lines, labels) and scales. ``svg.py`` renders the shapes as SVG, and
  ``groupkit/plot/`` renders them with matplotlib.
- ``heading.py``: the lines of text above a figure.
- ``figure/``: lays out the figure of a run as shapes.
- ``static/``: the static image that a notebook shows when it has no kernel.
- ``page/``: the JSON data for the browser, and the standalone HTML page.
- ``js/``, ``bundles/``: the JavaScript that draws in the browser.

The colours are defined in ``groupkit/internal/colours.py``.
"""
