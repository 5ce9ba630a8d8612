"""What a browser gets. Start with ``json_data.py``.

- ``json_data.py``: converts a run to JSON, for widgets and pages.
- ``outage_data.py``: the part of that about outages, waits and lost writes.
- ``outline.py``: the older part of a run in short, for the chart of a live widget.
- ``constants.py``: the colours and numbers that the JavaScript shares with Python.
- ``html_page.py``: the page that ``Timeline.to_html`` writes.
"""
