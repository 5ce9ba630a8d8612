"""The colours of all pictures, for light and dark backgrounds."""

from __future__ import annotations

from typing import Final, NamedTuple

# Red is broken safety, amber a fault, and grey an outage. So terms have only the hues from green to violet: a cycle of
# five. The figure and the dashboard share them. After a change, ``dev.py bundle`` hands the colours to the browser.
TERMS: Final = ("#62cdbc", "#84a3ff", "#daa5eb", "#acd674", "#aaa3f7")  # behind dark text, and as lines on black
DEEP_TERMS: Final = ("#0b8577", "#2b6bd6", "#9d47b8", "#55821a", "#4f42b5")  # as lines and text on white


class Theme(NamedTuple):
    """The colours of one theme, as ``#rrggbb``."""

    dark: bool
    terms: tuple[str, ...]  # as a fill behind ``on_term``
    none: str  # of term 0, or without a term
    ink: str  # text and lines
    quiet: str  # text that is less important
    faint: str  # axes and notes
    grid: str
    paper: str  # the background
    red: str  # lost writes, or a violation
    amber: str  # a fault
    accent: str = "#4fb6d8"  # what is selected
    on_term: str = "#111111"  # text on the colour of a term
    amber_text: str = "#a05a00"  # an amber that can be read as text
    green: str = "#1c7a45"  # all is well
    deep: tuple[str, ...] = DEEP_TERMS  # a leader and its line; text on them has the colour ``paper``
    card: str = "#f6f7f9"  # behind the ring, and behind a lane
    slate: str = "#64748b"  # a stuck client
    band: str = "#5b6b86"  # an outage, as a tint
    soft: str = "#434b59"  # the label of a bar
    idle: str = "#949ca9"  # the line of a peer that is behind
    rule: str = "#c5cad2"  # the time axis


LIGHT = Theme(
    dark=False,
    terms=TERMS,
    none="#d4d4d4",
    ink="#1b2230",
    quiet="#6b7381",
    faint="#8a8a8a",
    grid="#edeff2",
    paper="#ffffff",
    red="#d3222f",
    amber="#f0a93b",
)
DARK = Theme(
    dark=True,
    terms=TERMS,
    none="#555555",
    ink="#f1f3f6",
    quiet="#9ba3b0",
    faint="#9a9a9a",
    grid="#26292f",
    paper="#111111",
    red="#ff6670",
    amber="#e9a63e",
    amber_text="#ffc04d",
    green="#6fd39a",
    deep=TERMS,
    card="#1b1c1f",
    slate="#94a3b8",
    band="#c4d2ee",
    soft="#ccd1d9",
    idle="#7f8794",
    rule="#555b66",
)

# The CSS of an alarm in HTML. It has its own background, since no red can be read on both white and dark grey.
ALARM: Final = f"color:#fff;background:{LIGHT.red};border-radius:3px;padding:0 .4em"


def theme(dark: bool) -> Theme:
    """Returns the theme for a dark or a light background."""
    return DARK if dark else LIGHT


def ink_on_term(term: int, dark: bool = False) -> str:
    """Returns the colour for text on the colour of a term: dark, but light on the dark grey of term 0."""
    return DARK.ink if dark and term <= 0 else LIGHT.on_term


def leader_colour(term: int | None, dark: bool = False) -> str:
    """Returns the full colour of a term, which only its leader has. Without a term it is that of term 2."""
    return theme(dark).deep[((term or 2) - 1) % len(DEEP_TERMS)]


def term_colour(term: int, dark: bool = False) -> str:
    """Returns the colour of a term. Terms 1 and 6 have the first of the cycle. Term 0, "nothing yet", is grey."""
    chosen = theme(dark)
    return chosen.terms[(term - 1) % len(chosen.terms)] if term > 0 else chosen.none


def colour_of_term(term: int | None) -> str:
    """Returns the name of the colour of a term."""
    return f"term{(term - 1) % len(LIGHT.terms) + 1 if term else 0}"


def colour_of_leader(term: int | None) -> str:
    """Returns the name of the full colour of a term. Grey would look broken, so no term looks like term 2."""
    return f"leader{((term or 2) - 1) % len(LIGHT.deep) + 1}"
