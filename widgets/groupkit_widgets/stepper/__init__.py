"""``Stepper``: a widget for running a protocol by hand, one event per click.

The steps themselves are executed by ``groupkit.Stepping`` (see ``groupkit/experiments/explore/manual/``), and this
package displays them. A *position* is the state of the system after some steps, and a *way* is the list of positions
from the beginning. A *page* is a view of the widget in a browser.

- ``widget.py``: the widget, and the messages that it exchanges with the page. Start here.
- ``view.py``: converts a position to plain data for the page.
- ``symbols.py``: decides how the attributes of a peer are shown.
- ``diagram.py``: draws the space-time diagram as SVG.
- ``static_image.py``: draws the static image for a saved notebook.
- ``stepper.js``, ``parts.js`` and ``types.js``: the JavaScript that runs in the page.
"""

from groupkit_widgets.stepper.widget import Stepper

__all__ = ["Stepper"]
