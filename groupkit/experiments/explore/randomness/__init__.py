"""Handles ``self.random`` in a search, by running an event once for each result of its *draws* (random calls).

Start with ``draws.py``.

- ``draws.py``: a stand-in for ``self.random``, whose results the search chooses.
- ``outcomes.py``: runs one event with each combination of results, and keeps the distinct outcomes.
- ``samples.py``: tracks the draws that have too many results to try, and guesses which of them need a warning.
"""
