"""Finds the requests that a verdict of "not linearizable" names, so that the report's table of events keeps them.

These are the request that failed and those that conflict with it. An ``Operation`` does not refer to the recording, so
its rows and messages are found by their times and values.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.check.result import LinearizabilityResult
from groupkit.experiments.storm.events import Subject
from groupkit.history.operation import Operation
from groupkit.nodes.messages import ANSWER, CLIENT_REQUEST, NodeMessage
from groupkit.plain import opened, short_repr
from groupkit.sim.recorder import Recorder, Row

TIME_TOLERANCE: Final = 1e-6  # A history separates simultaneous requests by nanoseconds, which the rows do not.


def named_subjects(history: LinearizabilityResult, recorder: Recorder) -> list[Subject]:
    """Returns the subjects of the failed request, and then those of the conflicting requests, the newest first."""
    assert history.failure is not None
    conflicting = [history.prefix[position] for position in reversed(history._conflict)]
    subjects = []
    for operation in (history.failure.failed, *conflicting):
        subjects += [Subject("request", number) for number in _request_numbers(operation, recorder.rows)]
        subjects += [Subject("message", number) for number in _message_numbers(operation, recorder)]
    return subjects


def _request_numbers(operation: Operation, rows: Sequence[Row]) -> list[int]:
    """Returns the number of an operation's request or, if it was retried, those of its first and its answered try."""
    begun, answered = set(), set()
    values = {}  # by number, for requests to nodes. Raft's commands have another form in a history.
    for row in rows:
        match row:
            case (time, "call", _, number, "submitted", (_, (value,))):
                values[number] = value
                if _is_at(time, operation.call):
                    begun.add(number)
            case (time, "command", _, number, "submitted", _) | (time, "query", _, number, _, _):
                if _is_at(time, operation.call):
                    begun.add(number)
            case (time, "call" | "command", _, number, "answered" | "committed", _) | (time, "answer", _, number, _):
                if _is_at(time, operation.ret):
                    answered.add(number)

    text = short_repr(operation.input)
    others = {number for number in (begun | answered) & values.keys() if short_repr(opened(values[number])) != text}
    begun, answered = begun - others, answered - others
    return sorted(begun & answered or begun | answered)


def _message_numbers(operation: Operation, recorder: Recorder) -> Iterator[int]:
    """Yields the numbers of the messages with an operation's request and its response, if its client is a node."""
    for number, sent, arrival, source, destination, message in recorder.sent:
        if isinstance(message, NodeMessage):
            is_request = message.kind == CLIENT_REQUEST and source == operation.client and _is_at(sent, operation.call)
            is_response = message.kind == ANSWER and destination == operation.client and _is_at(arrival, operation.ret)
            if is_request or is_response:
                yield number


def _is_at(time: float | None, other: float | None) -> bool:
    return time is not None and other is not None and abs(time - other) < TIME_TOLERANCE
