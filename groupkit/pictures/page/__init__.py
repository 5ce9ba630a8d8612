"""Produces the JSON data and the HTML that are sent to a browser. Start with ``json_data.py``.

- ``json_data.py``: converts a run to JSON, for widgets and standalone HTML pages.
- ``outage_data.py``: the part of that JSON that describes outages, client waits and lost writes.
- ``card_data.py``: the cards that explain an outage or a stuck client.
- ``value_data.py``: the values in ``shows`` over time, for the charts.
- ``outline.py``: a compact summary of the earlier part of a run, for the chart in a live widget.
- ``constants.py``: the colours and constants that the JavaScript shares with Python.
- ``html_page.py``: the page that ``Timeline.to_html`` writes. ``masking.py`` hides the secrets in it.
"""
