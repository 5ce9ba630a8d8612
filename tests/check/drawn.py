"""Reads what a history plot shows from its SVG file and from its artists."""

import io
import re
from html import unescape

import matplotlib.pyplot as plt
from matplotlib.collections import PolyCollection


def drawn_labels(ax):
    """Returns the labels of bars that appear when the figure is saved. They are the texts that begin with a space."""
    picture = io.StringIO()
    with plt.rc_context({"svg.fonttype": "none"}):
        ax.figure.savefig(picture, format="svg")
    return [unescape(text) for text in re.findall(r"> ([^<\n]+)</text>", picture.getvalue())]


def drawn_spans(ax):
    """Returns the sorted start and end of each bar."""
    collections = [bars for bars in ax.collections if isinstance(bars, PolyCollection)]
    boxes = [path.get_extents() for bars in collections for path in bars.get_paths()]
    return sorted((box.x0, box.x1) for box in [*boxes, *(patch.get_bbox() for patch in ax.patches)])
