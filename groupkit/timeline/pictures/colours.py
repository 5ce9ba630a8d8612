"""The colours of all pictures, for light and dark backgrounds."""

from __future__ import annotations

from typing import Final, NamedTuple

# Red, amber and grey mean harm. So terms have only the hues from green to violet: a cycle of six, in which neighbours
# differ, also for eyes that confuse red and green. After a change, ``dev.py bundle`` hands the colours to the browser.
TERMS: Final = ("#66c2a5", "#8aaef5", "#a3dc7c", "#ab94ec", "#86dcec", "#5b9bd0")


class Theme(NamedTuple):
    """The colours of one theme, as ``#rrggbb``."""

    dark: bool
    terms: tuple[str, ...]
    none: str  # of term 0, or without a term
    ink: str  # text and lines
    quiet: str  # text that is less important
    faint: str  # axes and notes
    grid: str
    paper: str  # the background
    gold: str  # a leader
    red: str  # it stops the service, or is lost
    amber: str  # it is broken, but the group works
    accent: str = "#4fb6d8"  # what is selected
    on_term: str = "#111111"  # text on the colour of a term
    amber_text: str = "#8f5400"  # an amber that can be read as text
    green: str = "#1c7a45"  # all is well


LIGHT = Theme(
    dark=False,
    terms=TERMS,
    none="#d4d4d4",
    ink="#222222",
    quiet="#636363",
    faint="#8a8a8a",
    grid="#e4e4e4",
    paper="#ffffff",
    gold="#c99700",
    red="#c8102e",
    amber="#e08a00",
)
DARK = Theme(
    dark=True,
    terms=TERMS,
    none="#555555",
    ink="#eeeeee",
    quiet="#b0b0b0",
    faint="#9a9a9a",
    grid="#333333",
    paper="#111111",
    gold="#ffd700",
    red="#ff4d5e",
    amber="#ffb000",
    amber_text="#ffc04d",
    green="#6fd39a",
)

# The CSS of an alarm in HTML. It has its own background, since no red can be read on both white and dark grey.
ALARM: Final = f"color:#fff;background:{LIGHT.red};border-radius:3px;padding:0 .4em"


def theme(dark: bool) -> Theme:
    """Returns the theme for a dark or a light background."""
    return DARK if dark else LIGHT


def ink_on_term(term: int, dark: bool = False) -> str:
    """Returns the colour for text on the colour of a term: dark, but light on the dark grey of term 0."""
    return DARK.ink if dark and term <= 0 else LIGHT.on_term


def term_colour(term: int, dark: bool = False) -> str:
    """Returns the colour of a term. Terms 1 and 7 have the first of the cycle. Term 0, "nothing yet", is grey."""
    chosen = theme(dark)
    return chosen.terms[(term - 1) % len(chosen.terms)] if term > 0 else chosen.none
