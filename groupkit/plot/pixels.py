"""The size of a pixel of the shapes in matplotlib, and the widths of texts.

Plots meet three units of length. Shapes are measured in *pixels*. matplotlib measures fonts and widths of lines in
*points*, and positions in *dots*, its display coordinates. Only dots depend on the dpi.
"""

from __future__ import annotations

from functools import lru_cache

import matplotlib.pyplot as plt
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path

from groupkit.plot.glyphs import drawable

POINTS_PER_INCH = 72
PIXELS_PER_INCH = 96  # With the default font size.
DEFAULT_FONT_SIZE = 10  # matplotlib's, in points.

HINTING_ALLOWANCE = 1.07  # Letters that are fitted to dots can be wider than their outlines.
LANE_TIGHTNESS = 0.97  # The labels of lanes get only a part of that allowance.


def pixel_size() -> float:
    """Returns the size of a pixel of the shapes, in inches. It grows with matplotlib's font size, as for a talk."""
    return float(plt.rcParams["font.size"]) / DEFAULT_FONT_SIZE / PIXELS_PER_INCH


def width_in(font: FontProperties, text: str, size: float) -> float:
    """Returns the width of a label of the lanes in a font, in the unit of its ``size``."""
    return unit_width(drawable(text), font) * size * LANE_TIGHTNESS


@lru_cache(maxsize=4096)
def unit_width(text: str, font: FontProperties) -> float:
    """Returns the room that a text needs in font size 1."""
    width, _, _ = text_to_path.get_text_width_height_descent(text, font, ismath=False)
    return HINTING_ALLOWANCE * width / font.get_size_in_points()
