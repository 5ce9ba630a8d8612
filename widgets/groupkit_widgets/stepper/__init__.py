"""``Stepper``: runs a protocol by hand, with one event for each click.

The steps themselves are made by ``groupkit.Stepping`` (``groupkit/experiments/explore/manual/``). This package shows
them. A *position* is the state after some steps, and a *way* is the list of positions from the beginning.

- ``widget.py``: the widget, and the messages of its page. Start here.
- ``view.py``: one position as plain data for the page.
- ``signs.py``: what is drawn of one peer.
- ``diagram.py``: the space-time diagram as SVG.
- ``still.py``: the picture for a saved notebook.
- ``stepper.js``, ``parts.js`` and ``types.js``: the page.
"""

from groupkit_widgets.stepper.widget import Stepper

__all__ = ["Stepper"]
