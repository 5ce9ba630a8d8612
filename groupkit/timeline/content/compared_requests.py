"""Finds the user's own requests that have ended differently in a fork than in its original.

The *fate* of a request is its outcome, as in ``Timeline.commands`` and ``Timeline.queries``. Its *results* are what its
commands or its query have returned. A client's requests are not compared, because a client reacts to the fork, and so
makes different requests there.
"""

from __future__ import annotations

import sys
from collections import defaultdict, deque
from collections.abc import Hashable, Iterator, Sequence
from typing import Any, NamedTuple

from groupkit.plain import short_repr
from groupkit.plain.equality import certainly_same
from groupkit.timeline.analysis.derived_rows import losses_of
from groupkit.timeline.command_labels import results_of
from groupkit.timeline.content.findings.requests import MAX_REQUESTS, Request, all_requests_in
from groupkit.timeline.content.findings.window import Window
from groupkit.timeline.recording import Recording


class Response(NamedTuple):
    """How a request has ended in one run. ``results`` is empty if it has failed, or if they are unknown."""

    request: Request
    fate: str
    results: Sequence[Any]


class Pair(NamedTuple):
    """The responses to the same request in the two runs."""

    fork: Response
    original: Response


class OtherResult(NamedTuple):
    """The texts of the results that the command or query ``value`` of a ``request`` has returned in the two runs."""

    request: Request
    value: Any
    in_fork: str
    in_original: str


def responses_in(window: Window) -> list[Response]:
    """Returns the responses to the user's requests as of the end of a window, oldest request first.

    The list is empty if there are so many requests that the first ones may have been forgotten.
    """
    requests = all_requests_in(window)
    if not 0 < len(requests) < MAX_REQUESTS:
        return []

    reverted = _reverted_writes(window)
    responses = []
    for request in requests:
        if request.number in reverted:
            responses.append(Response(request, "reverted", ()))
        else:
            responses.append(Response(request, request.outcome, _results(window.run, request)))
    return responses


def paired(in_fork: Sequence[Response], in_original: Sequence[Response]) -> list[Pair]:
    """Pairs each request of a fork with the one that it repeats. A request that the user has added is omitted."""
    unpaired: dict[Hashable, deque[Response]] = defaultdict(deque)
    for response in in_original:
        unpaired[_identity(response.request)].append(response)

    pairs = []
    for response in in_fork:
        if candidates := unpaired[_identity(response.request)]:
            pairs.append(Pair(response, candidates.popleft()))
    return pairs


def first_other_fate(pairs: Sequence[Pair]) -> Pair | None:
    """Returns the first request that has ended in the fork, and not as it did in the original."""
    return next((pair for pair in pairs if pair.fork.fate not in ("pending", pair.original.fate)), None)


def first_other_result(pairs: Sequence[Pair]) -> OtherResult | None:
    """Returns the first read with a different result, or else the first such write.

    Reads come first because, beside a client, the result of a write often differs merely because its position does.
    """
    reads_first = sorted(pairs, key=lambda pair: pair.fork.request.kind != "read")
    return next((found for pair in reads_first for found in _other_results(pair)), None)


def _reverted_writes(window: Window) -> set[int]:
    """Returns the numbers of the acknowledged writes that are lost at the end of a window."""
    lost_commands: dict[int, int] = {}
    for _, loss in losses_of(window.run.recorder):
        if loss.time <= window.end:
            lost_commands.update({write.number: count for write, count in loss.writes})
    return {number for number, count in lost_commands.items() if count}


def _results(run: Recording, request: Request) -> Sequence[Any]:
    if request.outcome == "committed":
        return results_of(run.recorder, request.number)
    return [request.answer] if request.outcome == "answered" else ()


def _identity(request: Request) -> Hashable:
    """Identifies a request in both runs. Its number cannot, because the requests of clients are numbered too."""
    return round(request.start, 6), request.peer, request.kind, *map(short_repr, request.values[:1])


def _other_results(pair: Pair) -> Iterator[OtherResult]:
    if certainly_same(pair.fork.results, pair.original.results):  # This is faster than comparing their texts.
        return
    request = pair.fork.request
    for value, new, old in zip(request.values, pair.fork.results, pair.original.results):
        in_fork, in_original = _result_text(request, new), _result_text(request, old)
        if in_fork != in_original:
            yield OtherResult(request, value, in_fork, in_original)


def _result_text(request: Request, result: Any) -> str:
    """Results are compared as text, because a run from a file has nothing else. A node's response is already text."""
    return str(result) if request.kind == "request" else short_repr(result, sys.maxsize)
