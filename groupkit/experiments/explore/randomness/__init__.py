"""``self.random`` in a search: an event runs once for each result of its draws. Start with ``draws.py``.

- ``draws.py``: a stand-in for ``self.random``, whose results the search decides.
- ``outcomes.py``: runs one event with all results, and keeps the outcomes that differ.
- ``samples.py``: notes the draws that have too many results, and guesses which of them need a warning.
"""
