"""The figure of a run: leaders, the committed index and faults, in three lanes on one time axis.

It is made in three steps:

1. What there is to see, whatever the size. ``bars.py`` says which bars hold at one moment, with their labels from the
   longest to the shortest; ``Periods`` notes when each begins and ends. ``writes.py`` has the bars of writes.
   ``content.py`` collects a stretch of time.
2. Where it stands. ``layout.py`` and ``commit_lane.py`` turn the content into the few kinds of shapes of ``shapes.py``,
   in pixels. Only this step decides which label fits.
3. The shapes are painted: by ``svg.py``, and by matplotlib in ``groupkit/plot/lanes.py``.

A page zooms and scrolls without a kernel, so the browser gets the result of step 1 and repeats step 2, in
``js/figure_layout.js`` and ``js/commit_lane.js``. A test compares the shapes of both.
"""
