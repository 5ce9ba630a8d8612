"""Tests that the colours of terms are easy to tell apart and to read.

Hues and distances are measured in the Oklab colour space, where equal distances look equally large. The contrast ratio
of 4.5 is the minimum that WCAG requires for text.
"""

import math

import numpy as np
import pytest
from matplotlib.colors import to_rgb

from groupkit.internal.colours import DARK, LIGHT, term_colour

# Björn Ottosson's Oklab, and the deuteranopia of Machado, Oliveira and Fernandes (2009). All act on linear RGB.
CONES = np.array([[0.4122, 0.5363, 0.0514], [0.2119, 0.6807, 0.1074], [0.0883, 0.2817, 0.6300]])
OKLAB = np.array([[0.2105, 0.7936, -0.0041], [1.9780, -2.4286, 0.4506], [0.0259, 0.7828, -0.8087]])
EYES = [np.eye(3), np.array([[0.367, 0.861, -0.228], [0.280, 0.673, 0.047], [-0.012, 0.043, 0.969]])]
PINK = "#ff8fa3"
TERMS = range(1, 14)


def linear(colour):
    rgb = np.array(to_rgb(colour))
    return np.where(rgb <= 0.04045, rgb / 12.92, ((rgb + 0.055) / 1.055) ** 2.4)


def oklab(colour, eye=EYES[0]):
    return OKLAB @ np.cbrt(CONES @ eye @ linear(colour))


def degrees_of_hue_between(one, other):
    first, second = (math.degrees(math.atan2(b, a)) for _, a, b in (oklab(one), oklab(other)))
    return abs((first - second + 180) % 360 - 180)


@pytest.mark.parametrize("theme", [LIGHT, DARK], ids=["light", "dark"])
def test_term_colours_differ_in_hue_from_the_warning_colours_even_when_pale(theme):
    for term in TERMS:
        full = term_colour(term, theme.dark)
        pale = 0.3 * np.array(to_rgb(full)) + 0.7 * np.array(to_rgb(theme.paper))
        for colour in (full, pale):
            assert min(degrees_of_hue_between(colour, harm) for harm in (theme.red, theme.amber, PINK)) > 50, term
        assert math.hypot(*oklab(full)[1:]) > 0.08, f"term {term} looks grey"


def test_term_colour_is_the_same_in_both_themes_and_has_enough_contrast_with_its_text():
    for term in TERMS:
        assert term_colour(term, dark=True) == term_colour(term)
        fill, text = (linear(colour) @ [0.2126, 0.7152, 0.0722] for colour in (term_colour(term), LIGHT.on_term))
        assert (fill + 0.05) / (text + 0.05) > 4.5


@pytest.mark.parametrize("eye", EYES, ids=["usual", "deuteranopia"])
def test_consecutive_terms_have_distinct_colours_with_normal_vision_and_with_deuteranopia(eye):
    for term in TERMS:
        assert math.dist(oklab(term_colour(term), eye), oklab(term_colour(term + 1), eye)) > 0.1, term
