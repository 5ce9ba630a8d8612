"""Reconstructs ``votedFor`` of the built-in Raft's peers at earlier times, for their menus in a rewound dashboard.

The recording has each vote that was cast, but not the variable itself. The value is therefore unknown if a peer starts
from an existing disk, if a crash loses unsynced writes, or if the recorder has dropped the start of the term. It is
known again from the peer's next vote or term. The browser's side is ``js/run/past_votes.js``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from groupkit.timeline.schema import KIND
from groupkit.timeline.short_texts import value_text
from groupkit_widgets.dashboard.update_schema import TIME_DIGITS

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder

ROW_KINDS: Final = frozenset({"state", "vote", "election", "fault"})
NO_VOTE: Final = value_text(None)


def votes_by_peer(recorder: Recorder) -> dict[str, list[tuple[float, str | None]]]:
    """Returns the changes of each peer's ``votedFor``, as ``(time, text)``. The text is None while it is unknown."""
    changes = defaultdict(list)
    for time, peer, text in _vote_changes(recorder):
        changes[peer].append((round(time, TIME_DIGITS), text))
    return dict(changes)


def _vote_changes(recorder: Recorder) -> Iterator[tuple[float, str, str | None]]:
    are_persisted = recorder.meta["rules"].get("votes_persisted", True)
    terms: dict[str, int] = {}
    for row in recorder.rows:
        if row[KIND] not in ROW_KINDS:
            continue

        match row:
            case (time, "state", peer, role, term, _):
                is_new_term = term > terms.get(peer, term)
                terms[peer] = term
                if is_new_term or term == 0 or (role == "down" and not are_persisted):
                    yield time, peer, NO_VOTE
            case (time, "election", peer, _, False, _):
                yield time, peer, value_text(peer)
            case (time, "vote", peer, candidate, _, False, True, _):
                yield time, peer, value_text(candidate)
            case (time, "fault", peer, "lose_writes", _):
                yield time, peer, None
