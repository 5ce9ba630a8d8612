"""Pictures of a run that need no matplotlib: still ones as SVG, and the data for those that move in a browser.

Start with ``json_data.py`` for pictures that move, and with ``still.py`` for the others.

- ``json_data.py``: converts a run to JSON, for widgets and pages.
- ``outline.py``: the older part of a run in short, for the chart of a live widget.
- ``health.py``: decides the health line. ``settings.py``: the line above it, about the quorum and the rules.
- ``bands.py``: the outages in the chart, and the sentence below it.
- ``titles.py``: the chart's bars for roles such as "primary". ``../js/chart_layout.js`` lays out the chart.
- ``roles.py``: the role of each peer over time. ``role_rows.py`` and ``still_roles.py``: their rows in a still picture.
  ``../js/tall_panels.js`` is the start of the live ``Leadership`` and ``CommitPlot``.
- ``feed.py``: chooses the sentences that stand beside a picture.
- ``clients.py``: what each client does, for its sign beside the ring.
- ``html_page.py``: the page that ``Timeline.to_html`` writes.
- ``still.py``, ``still_ring.py``: the still picture, and its ring of peers.
- ``colours.py``: the colours of all pictures and plots.
"""
