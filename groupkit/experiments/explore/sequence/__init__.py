"""Draws the steps of an ``Exploration`` or a ``Stepping`` as a sequence diagram, with one row per step.

Time runs downwards. The diagram is built in three stages. Start with ``rows.py``.

- ``rows.py``: describes what happens in each step. It uses ``values.py``, which selects and formats the peers'
  attributes, and ``differences.py``, which compares users' values.
- ``layout.py``: positions each label and arrow, producing the shapes of ``pictures/shapes.py``.
- ``picture.py``: renders the shapes, as SVG for the output of a cell, or with matplotlib for ``plot()``.

Everything is read from the outcomes that the model has cached, so no handler or invariant runs again.
"""
