"""Matplotlib plots of a run. Each takes a ``Timeline`` and returns ``Axes``; ``ax=`` draws into your own axes.

Colours stand for terms in all plots. The plots adapt to a dark style (``plt.style.use("dark_background")``).
``cdf`` and ``heatmap`` draw the frame of a sweep.

    >>> cluster = Cluster(3, seed=7)
    >>> await cluster.clock.advance(5)
    >>> axes = plot.spacetime(cluster.timeline, start=0.0, end=3.0)

The files of this package; start with ``over_time.py``:

- ``over_time.py``: ``committed``, ``leadership`` and ``roles``. Each of these plots is made in four steps:

  1. ``request.py`` checks the arguments.
  2. ``plan.py`` decides on the panes (``pane_content.py``): the whole run, and the close-ups that ``closeups.py``
     chooses, if ``least_height.py`` finds room for them.
  3. ``panes.py`` makes axes for the panes.
  4. ``lanes.py`` draws each pane, in the place that ``room.py`` gives it.
     ``sized_pane.py`` makes its shapes, along ``scales.py``. ``painter.py``,
     ``group_line.py`` and ``hidden_legend.py`` make its artists, and ``pixels.py`` has its units.

- ``row_bars.py``: the rows of peers in ``leadership`` and ``roles``.
- ``state_bars.py``: the bars of peers without a role, which name what their class ``shows``.
- ``spacetime_diagram.py``: ``spacetime``. ``lifelines.py`` draws its peers, ``fault_marks.py`` its cuts, and
  ``free_labels.py`` places its texts.
- ``call_marks.py``: the calls of clients and their answers, in ``spacetime``.
- ``log_chart.py``, ``election_chart.py``: ``logs`` and ``elections``.
- ``scene.py``: axes with a lane for each peer, for ``spacetime``, ``logs`` and ``elections``.
- ``distributions.py``: ``cdf`` and ``heatmap``. ``setting_labels.py`` names the values of their parameters.
- ``drawing.py``: paints a drawing of a fixed size, such as the sequence diagram of ``explore``.
- ``glyphs.py``: escapes the characters of users' values that matplotlib's fonts lack.
- ``alternative.py``: the text alternative of a figure, in a notebook and in an SVG.
- ``checks.py``, ``axes.py``: the checks of arguments, and the theme and title of any axes.
"""

from groupkit.internal.arguments import require
from groupkit.internal.wrong_names import public_names

require("matplotlib", "pandas")

from groupkit.plot.distributions import cdf, heatmap  # noqa: E402
from groupkit.plot.election_chart import elections  # noqa: E402
from groupkit.plot.log_chart import logs  # noqa: E402
from groupkit.plot.over_time import committed, leadership, roles  # noqa: E402
from groupkit.plot.spacetime_diagram import spacetime  # noqa: E402

__all__ = ["committed", "leadership", "roles", "elections", "logs", "spacetime", "cdf", "heatmap"]


def __dir__() -> list[str]:
    return public_names(globals())
