"""Bars in files: those of the original in a saved fork, and those of a figure that was pickled up to version 0.13.0.

These have some facts only as text. This is the one place that reads facts out of subjects and labels, and it does so
when the bars are loaded. The wordings here are those of the stored files: they do not follow today's labels.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from groupkit.timeline.content.bars.bar import FAULT, LEADS, MINORITY, OUTAGE, STUCK, Bar, Setting
from groupkit.timeline.content.names import short_name
from groupkit.timeline.verbs import LINK_SETTINGS


def as_stored(bar: Bar) -> list[Any]:
    """Returns what a fork stores about a bar of its original, as JSON data."""
    return [bar.subject, bar.start, bar.end, bar.style, bar.term, list(bar.labels)]


def from_stored(fields: Sequence[Any]) -> Bar:
    """Returns the bar that ``as_stored`` has stored. Of the other fields, only the leader is needed to draw it."""
    bar = Bar(*fields)
    if bar.style in (LEADS, MINORITY):
        leader = bar.subject.split(" ", 2)[-1]  # "leads 2 a"
        return bar._replace(leader=leader, name_label=short_name(leader))
    return bar


def from_pickle(pickled: Bar) -> Bar:
    """Returns a pickled bar with the facts that are needed to draw it again. Those that it has are kept."""
    bar = from_stored(pickled)
    if bar.style in (OUTAGE, STUCK) and not bar.causes:
        causes = [label.partition(": ")[2] for label in bar.labels if ": " in label]
        return bar._replace(causes=tuple(causes))

    if bar.style == FAULT and bar.subject in LINK_SETTINGS and bar.setting is None:
        return bar._replace(setting=Setting(text=bar.name, value_label=bar.labels[-2]))

    if bar.style == FAULT and bar.name.endswith(f"partly {bar.subject}"):
        return bar._replace(is_partly_healed=True)
    return bar
