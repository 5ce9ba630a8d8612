"""Converts the cards of ``Timeline.explain`` to JSON data for ``js/card/``.

The browser knows an outage or a stuck client only as a *band* of its chart (see ``timeline/content/band.py``). It
identifies a band by its style and by its start, which is rounded to microseconds.
"""

from __future__ import annotations

from dataclasses import asdict
from heapq import nlargest
from operator import attrgetter
from typing import Any, Final

from groupkit.timeline.analysis.outages import client_outages_since, outages_since
from groupkit.timeline.analysis.stored_outages import cut_to
from groupkit.timeline.content.bands import bands_of
from groupkit.timeline.content.bars.bar import OUTAGE, STUCK
from groupkit.timeline.postmortem import card_of
from groupkit.timeline.postmortem.formats import as_markdown
from groupkit.timeline.recording import Recording

MAX_SAVED_CARDS: Final = 20  # The limit applies to outages and to stuck clients separately.
MICROSECOND: Final = 1e-6


def card_as_json(run: Recording, style: str, start: float) -> dict[str, Any] | None:
    """Returns the card of a band, including its Markdown, or None if the recording no longer contains that band."""
    find = outages_since if style == OUTAGE else client_outages_since
    candidates = cut_to(run, find(run, start - MICROSECOND, start + MICROSECOND))
    if not candidates:
        return None

    # If several clients got stuck simultaneously, the chart shows the one that waited longest.
    outage = min(candidates, key=lambda one: (abs(round(one.start, 6) - start), -one.end))
    card = card_of(run, outage)
    return {**asdict(card), "markdown": as_markdown(card)}


def saved_cards(run: Recording, since: float) -> list[dict[str, Any]]:
    """Returns the cards of the longest bands that end after ``since``, for a page that cannot ask a kernel."""
    bands = [band for band in bands_of(run) if band.end > since]
    cards = []
    for style in (OUTAGE, STUCK):
        of_style = [band for band in bands if band.style == style]
        for band in nlargest(MAX_SAVED_CARDS, of_style, key=attrgetter("duration")):
            start = band.json["start"]
            cards.append({"look": style, "start": start, "card": card_as_json(run, style, start)})
    return cards
