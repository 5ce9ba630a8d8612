"""Lists the calls of a recording, so that a ``Playback`` can repeat them.

A reload converts the commands in these calls to their new classes, which can drop a field. This module therefore also
remembers each call as it was first made, and the next reload begins with that form.
"""

from __future__ import annotations

import weakref
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.replays import old_calls
from groupkit.plain.redefined_classes import Renewer
from groupkit.runtime.diagnostics.repeated_hints import hint_unless_repeated
from groupkit.sim.calls import Call, calls_in, unwrapped

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder

# For each reloaded recording, the converted calls as they were first made, by their positions in ``inputs``.
_first_calls: Final[weakref.WeakKeyDictionary[Recorder, dict[int, Call]]] = weakref.WeakKeyDictionary()


class ConvertedCall(Call):
    """A call whose commands a reload has converted. The next reload begins with ``first``, so no field gets lost."""

    first: Call


def calls_of(recording: Recorder) -> list[Call]:
    """Returns the calls that were made in a recorded run."""
    return [_call(recording, *call) for call in calls_in(recording.inputs)]


def upcoming_calls_of(recording: Recorder) -> list[Call]:
    """Returns the calls that a recorded fork had yet to repeat."""
    return [_call(recording, *call) for call in recording.upcoming]


def remember_first_call(recorder: Recorder, index: int, call: ConvertedCall) -> None:
    """Remember how the call was first made that ``recorder`` has just stored in ``inputs[index]``."""
    _first_calls.setdefault(recorder, {})[index] = call.first


def has_converted_calls(recording: Recorder) -> bool:
    """Whether a reload has converted a command of this recording."""
    return recording in _first_calls or any(isinstance(call, ConvertedCall) for call in recording.upcoming)


def first_calls_of(recording: Recorder) -> list[Call]:
    """Like ``calls_of``, but with the commands as they were first sent, before any reload converted them."""
    calls = calls_of(recording)
    for position, first in _first_calls.get(recording, {}).items():
        if calls[position].verb == first.verb:  # A request whose peer is now down is recorded in another form.
            calls[position] = calls[position]._replace(arguments=first.arguments)
    return calls


def first_upcoming_calls_of(recording: Recorder) -> list[Call]:
    """Like ``upcoming_calls_of``, but with the commands as they were first sent."""
    return [_call(recording, *(call.first if isinstance(call, ConvertedCall) else call)) for call in recording.upcoming]


def with_current_classes(calls: list[Call], renewer: Renewer) -> list[Call]:
    """Returns ``calls`` with their arguments converted, and shows a hint for each new note of ``renewer``.

    Raises ``ValueError`` if a command cannot be converted, because the new code may silently skip it.
    """
    known_notes = len(renewer.notes)
    renewed = [call._replace(arguments=renewer.renewed(call.arguments)) for call in calls]
    if renewer.failures:
        raise ValueError(" ".join(renewer.failures))
    for note in list(renewer.notes)[known_notes:]:
        hint_unless_repeated(note, topic=note)
    return renewed


def _call(recording: Recorder, events: int, time: float, verb: str, arguments: Iterable[Any]) -> Call:
    return Call(events, time, verb, old_calls.marked(recording, verb, tuple(arguments)))


def is_query(call: Call) -> bool:
    """Whether ``call`` is a query, including one to a peer that was down."""
    return unwrapped(call.verb, call.arguments).verb == "query"
