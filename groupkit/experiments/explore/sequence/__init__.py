"""The sequence diagram of the steps of an ``Exploration`` or a ``Stepping``: time runs down, a row for each step.

It is made in three stages. Start with ``rows.py``.

- ``rows.py``: what happens in each step, as texts. ``values.py`` has the attributes of the peers, and chooses those
  that are shown. ``differences.py`` compares users' values.
- ``layout.py``: where each text and arrow stands, as the shapes of ``pictures/shapes.py``.
- ``picture.py``: paints the shapes, as SVG for the output of a cell, or with matplotlib for ``plot()``.

Everything is read from the outcomes that the model has kept. No handler and no invariant runs again.
"""
