"""The sizes and thresholds of the chart, for still pictures and for pages.

A *band* is a period in the chart: red for an outage of the group, amber for a stuck client.

``python3 dev.py bundle`` writes each of them to ``js/measures.js``. It runs this file alone, so this imports nothing of
groupkit.
"""

from typing import Final

# Pixels
SIZE: Final = 11.0  # of all labels
LEADER_ROW: Final = 18.0
LABEL_ROW: Final = 16.0  # above the bands
FAULT_ROW: Final = 19.0
AXIS: Final = 20.0
LEAST_LANE: Final = 22.0  # for the bands and the commits
THINNEST: Final = 2.0
APART: Final = 8.0  # between two labels
NARROW_BAND: Final = 4.0  # a band up to this width needs a stronger colour
NARROW_BAR: Final = 6.0  # the same for a narrower bar of a fault
LEAST_BRANCH: Final = 8.0  # a shorter line of another history is left out
COMMITS_LABEL: Final = 60.0  # the room of the label "commits" at the end of the line
EXPLAINED_BAR: Final = 84.0  # has room for "a: no majority"

MOST_LEADER_ROWS: Final = 3
MOST_FAULT_ROWS: Final = 4
MOST_LABELLED: Final = 16  # faults or bands that try to get a label
MOST_LISTED: Final = 4  # faults, or kinds of faults, in a label that they share
FEW_BANDS: Final = 3  # of more bands of one colour, only the longest and one that lasts have a label
FEWEST_INDEXES: Final = 3  # in the height of the lane, so that a single commit is a small step

# Bursts of faults. The shares are of the time in the picture.
SHORT_FAULT: Final = 1 / 10  # a shorter bar has no room for its label
BURST_PAUSE: Final = 1 / 12  # a longer pause ends a burst
FEWEST_IN_BURST: Final = 4
