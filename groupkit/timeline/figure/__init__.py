"""The figure of a run: leaders, the committed index, writes and faults, in lanes on one time axis.

It is made in three steps:

1. What there is to see, whatever the size. ``bars.py`` has the bars of leaders and the marks, with their labels from
   the longest to the shortest; ``fault_bars.py``, ``discards.py`` and ``reverts.py`` have those of faults, discarded
   entries and lost writes. ``Periods`` keeps them. ``harm.py`` adds outages and stuck clients, and decides what is
   red. ``content.py`` collects a period of time, and ``words.py`` turns it into the text alternative.
2. Where it stands, on linear axes. ``layout.py``, ``commit_lane.py`` and ``strips.py`` turn the content into the few
   kinds of shapes of ``shapes.py``, in pixels. Only this step decides which label fits. ``bursts.py`` merges faults.
3. The shapes are painted: by ``svg.py``, and by matplotlib in ``groupkit/plot/lanes.py``.

The chart of widgets and pages has the same content in a smaller layout: see ``pictures/chart.py``.
``measures.py`` has its sizes and thresholds, for Python and JavaScript.
"""
