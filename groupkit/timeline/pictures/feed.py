"""The feed beside a picture: the sentences about a run, as JSON data. ``sentences.py`` words them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from heapq import merge
from operator import itemgetter
from typing import Any

from groupkit.sim.recorder import Input, Row
from groupkit.timeline.sentences import said, worth_saying


class FeedWriter:
    """Takes the rows of a run in order, at once or in parts. ``values``: the attributes of each peer before them."""

    def __init__(self, values: dict[str, dict[str, Any]]) -> None:
        self._values = values
        self._waiting: dict[tuple[str, int], Any] = {}  # the commands of submissions that have no outcome yet

    def sentences(self, rows: Iterable[Row], inputs: Iterable[Input], most: int | None = None) -> list[list[Any]]:
        """The sentences about these rows, and about what cells have asked of users' nodes; the ``most`` newest."""
        events = merge(
            requests_in(inputs), only_changes(rows, self._values), key=itemgetter(0)
        )  # a request before its effects
        shown = [row for row in map(self._with_commands, events) if worth_saying(row)]
        return [_as_json(row) for row in (shown[-most:] if most else shown)]

    def _with_commands(self, row: Row) -> Row:
        """The row; one about a commit ends with the commands."""
        if row[1] == "command" and row[4] != "indexed":
            time, kind, peer, number, what, info = row
            if what == "submitted":
                self._waiting[peer, number] = info[1]
            elif (commands := self._waiting.pop((peer, number), None)) and what == "committed":
                return time, kind, peer, number, what, (*info, commands)
        return row


def only_changes(rows: Iterable[Row], before: dict[str, dict[str, Any]]) -> Iterator[Row]:
    """``rows``, but those about a node's attributes name only what has changed. ``before``: the attributes of each peer
    so far, which are brought up to date. The first values of a peer are no change."""
    for row in rows:
        if row[1] != "values":
            yield row
            continue
        time, kind, peer, values = row
        was = before.get(peer)
        before[peer] = dict(values)
        if was is None:
            continue
        changed = [(name, value) for name, value in values if name not in was or was[name] != value]
        changed = [one for one in changed if one[0] != "role" or type(one[1]) is not str]  # a row "state" says it too
        if changed:
            yield time, kind, peer, tuple(changed)


def _as_json(row: Row) -> list[Any]:
    """[time, kind, peers it is about, sentence, term]; the time is that of its row, so that a click finds it."""
    about, text, term = said(row)
    kind = "change" if row[1] == "fault" and row[3] == "add_peer" else row[1]
    return [round(row[0], 6), kind, about, text, term]


def requests_in(inputs: Iterable[Input]) -> Iterator[Row]:
    """``(time, "request", peer, value)`` for each request of a client to a user's node, also to one that was down."""
    for call in inputs:
        match call:
            case (_, time, "request", peer, value, *_) | (_, time, "offline", "request", peer, value, *_):
                yield time, "request", peer, value
