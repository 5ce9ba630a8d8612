"""The feed beside a picture: chooses the rows that it shows, and converts them to JSON. ``sentences.py`` words them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from heapq import merge
from operator import itemgetter
from typing import Any, Final

from groupkit.sim.recorder import Input, Row
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.sentences import feed_sentence

FEED_KINDS: Final = frozenset(  # the kinds of rows that can appear in the feed
    {
        "vote", "election", "defeated", "unseated", "rivals", "change", "changed", "transfer", "fault", "violation",
        "state", "log", "command", "print", "values", "request",
    }
)  # fmt: skip
QUIET_ROLES: Final = frozenset({"follower", "candidate", "observer", "down", "peer"})  # "peer": without a role


class FeedWriter:
    """Makes the feed from the rows of a run, which it takes in order, at once or in parts.

    ``values`` has the attributes of each of a user's nodes before the first row.
    """

    def __init__(self, values: dict[str, dict[str, Any]]) -> None:
        self._values = values
        self._pending: dict[tuple[str, int], Any] = {}  # (peer, number) -> commands that have no outcome yet

    def sentences(self, rows: Iterable[Row], inputs: Iterable[Input], most: int | None = None) -> list[list[Any]]:
        """Returns the lines of the feed for these rows and the requests in ``inputs``.

        Of more than ``most``, the newest stay. Their older half has no writes, which would crowd out the elections.
        """
        # The requests come first in the merge, so that a request stands before its effects of the same moment.
        events = merge(requests_in(inputs), only_changes(rows, self._values), key=itemgetter(TIME))
        shown = [(row, self._track_commands(row)) for row in events if is_in_feed(row)]
        if most and len(shown) > most:
            half = most // 2
            older = [(row, commands) for row, commands in shown[:-half] if row[KIND] != "command"]
            shown = [*older[-half:], *shown[-half:]]
        return [_line_as_json(row, commands) for row, commands in shown]

    def _track_commands(self, row: Row) -> Sequence[Any]:
        """Remembers submitted commands. Returns them for the row that has their outcome, and () for other rows."""
        if row[KIND] != "command":
            return ()
        _, _, peer, number, event, info = row
        if event == "submitted":
            _, self._pending[peer, number] = info
            return ()
        commands: Sequence[Any] = self._pending.pop((peer, number), ())
        return commands


def is_in_feed(row: Row) -> bool:
    """Whether the feed shows this row.

    It shows writes, commits, new leaders, the reasons for them, and what goes wrong. Of a user's protocol it also shows
    other roles, changed attributes, and printed lines.
    """
    kind = row[KIND]
    if kind not in FEED_KINDS:
        return False
    if kind == "log":
        _, _, _, _, entries, _, _ = row
        return not entries  # the log was only cut
    if kind == "command":
        _, _, _, _, event, _ = row
        return bool(event != "indexed")
    if kind == "state":
        _, _, _, role, _, _ = row
        return role not in QUIET_ROLES
    if kind == "vote":
        _, _, _, _, _, pre_vote, granted, _ = row
        return not (pre_vote and granted)  # a pre-vote that is granted changes nothing
    return True


def only_changes(rows: Iterable[Row], latest: dict[str, dict[str, Any]]) -> Iterator[Row]:
    """Yields ``rows``, but a "values" row keeps only the attributes that have changed.

    ``latest`` has the attributes of each peer so far, and is updated. The first values of a peer are no change.
    """
    for row in rows:
        if row[KIND] != "values":
            yield row
            continue
        time, kind, peer, values = row
        before = latest.get(peer)
        latest[peer] = dict(values)
        if before is None:
            continue
        changed = [(name, value) for name, value in values if name not in before or before[name] != value]
        # A role that is text has a "state" row, too.
        changed = [(name, value) for name, value in changed if name != "role" or type(value) is not str]
        if changed:
            yield time, kind, peer, tuple(changed)


def requests_in(inputs: Iterable[Input]) -> Iterator[Row]:
    """Yields ``(time, "request", peer, value)`` for each request to a user's node, also to one that was down."""
    for call in inputs:
        match call:
            case (_, time, "request", peer, value, *_) | (_, time, "offline", "request", peer, value, *_):
                yield time, "request", peer, value


def _line_as_json(row: Row, committed_commands: Sequence[Any]) -> list[Any]:
    """Returns ``[time, kind, the peers that it is about, sentence, term]``. The term is 0 if the row has none.

    The time is rounded like that of the row in the picture, so that a click on the line finds the row.
    """
    time, kind, peer = row[:3]
    peers, shown_term = [peer], 0
    match row:
        case (_, "vote", _, candidate, term, _, _, _):
            peers, shown_term = [peer, candidate], term
        case (_, "state", _, _, term, _) | (_, "election", _, term, _, _):
            shown_term = term or 0
        case (_, "violation", _, _, _, violators, _, _):
            peers = violators
        case (_, "fault", _, "add_peer", _):
            kind = "change"
    about = [str(name) for name in peers if name]
    return [round(time, 6), kind, about, feed_sentence(row, committed_commands), int(shown_term)]
