"""Describes simultaneous faults in one sentence if they concern a whole place, for the feed and for captions.

``kill("east")`` records a row for each peer, and ``set_loss(0.3, "east")`` a row for each direction of each link.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Any, Final, NamedTuple

from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.places import places_at
from groupkit.timeline.place_names import Places
from groupkit.timeline.schema import PEER, TIME
from groupkit.timeline.sentences import feed_sentence, setting_value_text
from groupkit.timeline.verbs import KINDS, PAUSING, RESUMING

OF_PEERS: Final = frozenset({"kill", "restart", *PAUSING, *RESUMING})  # the verbs with a row for each peer of a place


class PlaceSentence(NamedTuple):
    """A sentence that names a place, and the rows that it replaces."""

    text: str
    rows: Sequence[Row]


def place_sentences(rows: Sequence[Row], places: Places) -> Iterator[PlaceSentence]:
    """Yields the sentences for those of some simultaneous "fault" rows that concern whole places."""
    if not places.members:
        return
    called = [row for row in rows if not _is_effect(row)]
    for _, group in groupby(called, lambda row: _change_of(row, places)):
        alike = list(group)
        match alike[0]:
            case (_, "fault", _, "partition", sides) if places.can_name_sides(sides):
                yield PlaceSentence(f"the network was split: {places.sides_text(sides)}", alike)
            case (_, "fault", _, "link", _):
                yield from _of_links(alike, places)
            case (_, "fault", _, verb, () | ("wipe",)) if verb in OF_PEERS:
                yield from _of_peers(alike, places)


def fault_sentence(recorder: Recorder, row: Row) -> str:
    """Returns the feed's sentence for a "fault" row, or for the fault of a place that this row is a part of."""
    rows, time, time_of = seen_in(recorder).faults, row[TIME], itemgetter(TIME)
    simultaneous = rows[bisect_left(rows, time, key=time_of) : bisect_right(rows, time, key=time_of)]
    for sentence in place_sentences(simultaneous, places_at(recorder, time)):
        if row in sentence.rows:
            return sentence.text
    return feed_sentence(row)


def _is_effect(row: Row) -> bool:
    """Whether a row reports lost disk writes. Such rows lie between the kills of one call."""
    _, _, _, verb, _ = row
    return bool(verb == "lose_writes")


def _change_of(row: Row, places: Places) -> tuple[Any, ...]:
    """Returns what a row changes, regardless of its peer or link. A latency that is restored has the value None."""
    _, _, peer, verb, args = row
    if verb != "link":
        return verb, args
    destination, setting, value = args
    return setting, None if value == places.built.between(peer, destination) else value


def _of_links(rows: Sequence[Row], places: Places) -> Iterator[PlaceSentence]:
    if scope := places.scope_of({(source, destination) for _, _, source, _, (destination, _, _) in rows}):
        setting, value = _change_of(rows[0], places)
        change = "was restored" if value is None else f"became {setting_value_text(setting, value)}"
        yield PlaceSentence(f"{KINDS[setting].label} on {scope.links_text()} {change}", rows)


def _of_peers(rows: Sequence[Row], places: Places) -> Iterator[PlaceSentence]:
    time, kind, _, verb, args = rows[0]
    for place in places.whole({row[PEER] for row in rows}):
        peers = places.members[place]
        who = places.peers_text(peers)
        if len(peers) == 1:
            text = feed_sentence((time, kind, who, verb, args))
        else:
            text = KINDS[verb].words.several.format(who=who) + (" with empty disks" if args else "")
        yield PlaceSentence(text, [row for row in rows if row[PEER] in peers])
