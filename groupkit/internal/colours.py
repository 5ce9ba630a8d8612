"""The colours of all plots and widgets, for light and dark backgrounds."""

from __future__ import annotations

from typing import Final, NamedTuple

# Red is reserved for safety violations, amber for faults and grey for outages, so terms cycle through five hues from
# green to violet. The figures and the dashboard share these colours. After changing them, run ``dev.py bundle`` to
# update the copy that the browser uses.
TERMS: Final = ("#62cdbc", "#84a3ff", "#daa5eb", "#acd674", "#aaa3f7")  # fills behind dark text, and lines on black
DEEP_TERMS: Final = ("#0b8577", "#2b6bd6", "#9d47b8", "#55821a", "#4f42b5")  # lines and text on white


class Theme(NamedTuple):
    """The colours of one theme, as ``#rrggbb``."""

    dark: bool
    terms: tuple[str, ...]  # fill colours for terms; text on them uses ``on_term``
    none: str  # for term 0, or if there is no term
    ink: str  # text and lines
    quiet: str  # secondary text
    faint: str  # axes and notes
    grid: str
    paper: str  # the background
    red: str  # lost writes, or a violation
    amber: str  # a fault
    accent: str = "#4fb6d8"  # the current selection
    on_term: str = "#111111"  # text on the colour of a term
    amber_text: str = "#a05a00"  # a shade of amber that is legible as text
    green: str = "#1c7a45"  # a healthy state
    deep: tuple[str, ...] = DEEP_TERMS  # term colours for a leader and its line; text on them uses ``paper``
    card: str = "#f6f7f9"  # the background of the ring diagram and of a lane
    slate: str = "#64748b"  # a stuck client
    band: str = "#5b6b86"  # an outage, drawn as a translucent tint
    soft: str = "#434b59"  # the label of a bar
    idle: str = "#949ca9"  # the line of a lagging peer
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

# The fill colour of each phase of an outage, in both themes. Text on these colours uses ``on_term``.
PHASE_COLOURS: Final = {
    "no_majority": "#eba7a0",
    "reconnecting": TERMS[3],
    "old_leader": TERMS[1],
    "timeout": "#aeb9cb",
    "failed_election": TERMS[2],
    "election": TERMS[0],
    "unknown": LIGHT.none,
}

# The CSS for an alert in HTML. It sets its own background, since no red is legible on both white and dark grey.
ALARM: Final = f"color:#fff;background:{LIGHT.red};border-radius:3px;padding:0 .4em"


def theme(dark: bool) -> Theme:
    """Returns the theme for a dark or a light background."""
    return DARK if dark else LIGHT


def ink_on_term(term: int, dark: bool = False) -> str:
    """Returns the colour for text on a term's colour. It is dark, except on the dark theme's grey for term 0."""
    return DARK.ink if dark and term <= 0 else LIGHT.on_term


def leader_colour(term: int | None, dark: bool = False) -> str:
    """Returns the strong variant of a term's colour, as used for its leader. Term 0 and None are treated as term 2."""
    return theme(dark).deep[((term or 2) - 1) % len(DEEP_TERMS)]


def term_colour(term: int, dark: bool = False) -> str:
    """Returns the fill colour of a term. The cycle repeats every five terms. Term 0 (no election yet) is grey."""
    chosen = theme(dark)
    return chosen.terms[(term - 1) % len(chosen.terms)] if term > 0 else chosen.none


def colour_of_term(term: int | None) -> str:
    """Returns the palette name of a term's fill colour, such as "term1"."""
    return f"term{(term - 1) % len(LIGHT.terms) + 1 if term else 0}"


def colour_of_leader(term: int | None) -> str:
    """Returns the palette name of a term's leader colour, such as "leader1".

    Term 0 and None use the colour of term 2, because a grey leader would look as if it had failed.
    """
    return f"leader{((term or 2) - 1) % len(LIGHT.deep) + 1}"
