"""``Headline``, and the small pieces of text that all headlines share."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any, NamedTuple

from groupkit.timeline.content.findings import Rate, Window
from groupkit.timeline.content.times import length_text, moment_text


class Headline(NamedTuple):
    """The worst finding in words. Pickled figures hold these fields by position, and pages read them by name."""

    kind: str  # "loss", "violation", "split brain", "lack", "outage", "slowdown", "stuck" or "none".
    texts: Sequence[str]  # Alternative wordings, the longest first. The first that fits is drawn.
    cause: str = ""  # Whole sentences, for the second line.
    moment: float | None = None  # When the finding began, in virtual seconds.
    lasts: bool = False  # The finding is not over.
    red: str = ""  # The words that are drawn in red. Each of the ``texts`` contains them.
    rates: Sequence[Rate] = ()  # If commits fell: the usual rate and the slow one.

    # The parts of the last line. Each may be "".
    protocol: str = ""  # Such as "Raft, 5 peers".
    safe: str = ""  # "No acknowledged write was lost", if that is known.
    ending: str = ""  # Such as "At the end, e leads and all are up".

    notes: str = ""  # The last sentences of the ``cause``, which are not about the worst finding.

    @property
    def below(self) -> str:
        """The last line below the headline."""
        return sentences(self.protocol, self.safe, self.ending)

    def as_json(self) -> dict[str, Any]:
        """Returns the headline for a page, which has its own line about the present in place of the ``ending``."""
        rates = [[round(rate.start, 6), round(rate.end, 6), rate.text] for rate in self.rates]
        return {**self._asdict(), "rates": rates, "ending": ""}


def sentences(*texts: str) -> str:
    """Joins the texts that are not empty, each with one full stop."""
    return " ".join(f"{text.removesuffix('.')}." for text in texts if text)


def elapsed_text(seconds: float, *, lasts: bool, is_live: bool, is_longest: bool = False) -> str:
    """Returns the length of a finding, such as "18 s so far". If it ``is_longest`` of several, "up to 18 s so far"."""
    up_to = "up to " if is_longest else ""
    if not lasts:
        return f"{up_to}{length_text(seconds)}"
    has_just_begun = seconds < 0.001
    if not is_live and not has_just_begun:
        return f"{up_to}{length_text(seconds)} so far"

    # Whole seconds stay true between two updates of a live picture.
    if seconds < 1:
        return "under 1 s so far"
    if seconds < 9.5:
        return f"{up_to}about {round(seconds)} s so far"
    return f"{up_to}{int(seconds)} s so far"


def edge_text(time: float, window: Window) -> str:
    """Returns the start or the end of a window, with enough decimals for two digits of the window's length."""
    length = max(window.end - window.start, 1e-6)  # An empty window has no logarithm.
    if length >= 10:
        return moment_text(time)
    decimals = 1 - math.floor(math.log10(length))
    return f"{time:.{decimals}f} s"
