"""Stores and loads the bars in saved forks, and loads those in figures pickled by version 0.13.0 or earlier.

A fork stores the bars of its *original*, the run that it was forked from.

Stored bars contain some facts only as text. This is the only module that parses subjects and labels, and it does so
when the bars are loaded. The strings here must match the stored files, so do not update them when labels change.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from groupkit.timeline.content.bars.bar import FAULT, LEADS, MINORITY, OUTAGE, STUCK, Bar, Setting
from groupkit.timeline.content.names import short_name
from groupkit.timeline.verbs import LINK_SETTINGS


def as_stored(bar: Bar) -> list[Any]:
    """Returns the JSON data that a fork stores for a bar of the original run."""
    return [bar.subject, bar.start, bar.end, bar.style, bar.term, list(bar.labels)]


def from_stored(fields: Sequence[Any]) -> Bar:
    """Rebuilds a bar from the output of ``as_stored``.

    Of the fields that are not stored, only the leader is needed for drawing. It is recovered from the subject.
    """
    bar = Bar(*fields)
    if bar.style in (LEADS, MINORITY):
        leader = bar.subject.split(" ", 2)[-1]  # "leads 2 a"
        return bar._replace(leader=leader, name_label=short_name(leader))
    return bar


def from_pickle(pickled: Bar) -> Bar:
    """Returns a pickled bar with the missing fields that are needed to draw it filled in."""
    bar = from_stored(pickled)
    if bar.style in (OUTAGE, STUCK) and not bar.causes:
        causes = [label.partition(": ")[2] for label in bar.labels if ": " in label]
        return bar._replace(causes=tuple(causes))

    if bar.style == FAULT and bar.subject in LINK_SETTINGS and bar.setting is None:
        return bar._replace(setting=Setting(text=bar.name, value_label=bar.labels[-2]))

    if bar.style == FAULT and bar.name.endswith(f"partly {bar.subject}"):
        return bar._replace(is_partly_healed=True)
    return bar
