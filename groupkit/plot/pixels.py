"""Converts the pixels used by shapes to matplotlib's units, and measures text.

The plots use three units of length. Shapes are measured in *pixels*. matplotlib measures fonts and line widths in
*points*, and positions in display coordinates, which this package calls *dots*. Only dots depend on the dpi.
"""

from __future__ import annotations

from functools import lru_cache

import matplotlib.pyplot as plt
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path

from groupkit.plot.glyphs import drawable

POINTS_PER_INCH = 72
PIXELS_PER_INCH = 96  # With the default font size.
DEFAULT_FONT_SIZE = 10  # matplotlib's default, in points.

HINTING_ALLOWANCE = 1.07  # Font hinting can make rendered text wider than its outlines.
LANE_TIGHTNESS = 0.97  # Lane labels get only part of that allowance.


def pixel_size() -> float:
    """Returns the size of one pixel in inches. It scales with matplotlib's font size, for example for slides."""
    return float(plt.rcParams["font.size"]) / DEFAULT_FONT_SIZE / PIXELS_PER_INCH


def width_in(font: FontProperties, text: str, size: float) -> float:
    """Returns the width of a lane label in ``font``, in the same unit as ``size``."""
    return unit_width(drawable(text), font) * size * LANE_TIGHTNESS


@lru_cache(maxsize=4096)
def unit_width(text: str, font: FontProperties) -> float:
    """Returns the width of ``text`` at font size 1, including the allowance for hinting."""
    width, _, _ = text_to_path.get_text_width_height_descent(text, font, ismath=False)
    return HINTING_ALLOWANCE * width / font.get_size_in_points()
