"""Names the rows of ``timeline.faults()`` that a fork leaves out, for its heading and for error messages."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from groupkit.internal.wording import counted, listed
from groupkit.timeline.analysis.fault_calls import FaultCall
from groupkit.timeline.verbs import PEER_VERBS, kind_of

MAX_LISTED_FAULTS: Final = 3  # the maximum number of faults to list in one sentence
NOUNS: Final = {"isolate": "isolation", "loss": "packet loss", "fail_disk": "disk failure"}  # where the verb is no noun


def brief_text(rows: Sequence[FaultCall]) -> str:
    """Returns a text such as "the kill of d and e" or "the packet loss". Faults of different kinds are only counted."""
    kinds = {kind_of(row.parts[0].called, row.parts[0].args) for row in rows}
    if len(kinds) != 1:
        return counted(len(rows), "fault")
    [kind] = kinds
    noun = NOUNS.get(kind, kind.replace("_", " "))
    if rows[0].verb in PEER_VERBS:
        names = {_places_text(row) or str(row.peer) for row in rows}
        return f"the {noun} of {listed(rows[-1].parts[0].places.names(names))}"
    links = dict.fromkeys(map(_places_text, rows))
    return f"the {noun} of {listed(links)}" if all(links) and len(links) <= MAX_LISTED_FAULTS else f"the {noun}"


def listed_text(rows: Sequence[FaultCall]) -> str:
    """Returns a description of the faults, such as "the kill of east at 6 s, the heal at 8 s".

    At most ``MAX_LISTED_FAULTS`` are listed, followed by the number of remaining ones.
    """
    together = defaultdict(set)
    for row in rows:
        together[row.verb, row.start].add(str(row.peer))

    texts: list[str] = []
    for row in rows:
        places = row.parts[0].places
        is_of_place = row.verb in PEER_VERBS and row.place in places.whole(together[row.verb, row.start])
        who = listed(places.names(places.members[str(row.place)])) if is_of_place else _places_text(row) or row.peer
        text = f"the {row.verb}{f' of {who}' if who else ''} at {row.start:.4g} s"
        if not is_of_place or text not in texts:
            texts.append(text)
    more = f" and {len(texts) - MAX_LISTED_FAULTS} more" if len(texts) > MAX_LISTED_FAULTS else ""
    return ", ".join(texts[:MAX_LISTED_FAULTS]) + more


def _places_text(row: FaultCall) -> str:
    """Returns a text such as "east" or "east–west" if the row is about the links of places, or else an empty one."""
    fault = row.parts[0]
    if fault.scope:
        return fault.scope.label
    if fault.verb == "partition" and fault.places.can_name_sides(fault.args):
        return fault.places.sides_text(fault.args)
    return "–".join(row.ends) if any(end in fault.places.members for end in row.ends) else ""
