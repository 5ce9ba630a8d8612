"""Data types for client histories, which ``cluster.history()`` returns and ``groupkit.check`` checks.

A *history* is a list of the requests that clients made, with their responses and times.

- ``operation.py``: ``Operation``, one client request and its response.
- ``values.py``: compares and hashes the values in a history.
- ``short_text.py``: formats those values for display.
"""
