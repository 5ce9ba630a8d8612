"""Finds the message that a recorded call, such as ``drop_message``, means in a run that has changed.

Such a call has the number of a message, but a change renumbers all later messages. Two messages count as the same if
they have the same sending time, position among the messages sent at that time, source, destination and kind.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from groupkit.cluster.recorded_calls import VERBS
from groupkit.sim.calls import Action, Call, Schedule, decoded
from groupkit.sim.links import NotInFlight
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.verbs import DESCRIPTIONS

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder


def with_new_message_number(
    verb: str, arguments: tuple[Any, ...], recording: Recorder, new_run: Recorder, now: float
) -> tuple[Any, ...]:
    """Returns the arguments of a call from ``recording``, with the number that its message has in ``new_run``.

    Raises ``NotInFlight`` if the new run has no such message. The arguments of a call that does not refer to a message
    are returned unchanged.
    """
    if verb == "at" and isinstance(schedule := decoded(verb, arguments), Schedule):
        renumbered = with_new_message_number(*schedule.fault, recording, new_run, now)
        return schedule._replace(fault=Action(schedule.fault.verb, renumbered)).as_arguments()
    if not _refers_to_message(verb):
        return arguments
    fault = Action(verb, arguments)
    if old := _noted_message(new_run.meta, fault.target, now) or _sent_message(recording, fault.target):
        time, position, *outline = old
        simultaneous = list(_sent_at(new_run, time).items())
        if position < len(simultaneous):
            new_number, new_outline = simultaneous[position]
            if list(new_outline) == outline:
                return fault.with_target(new_number).arguments
    raise NotInFlight("that message was not sent in this run")


def note_messages(recording: Recorder, fork: Recorder, past: Iterable[Call], upcoming: Iterable[Call]) -> None:
    """Store in a fork's ``meta`` which messages its calls refer to.

    ``past`` and ``upcoming`` are the calls from ``recording``. A fork of this fork needs the information for calls that
    have not been made yet, because their message numbers come from an earlier run.
    """
    meant = []
    for calls, noted_in in ((past, {}), (upcoming, recording.meta)):
        for call in calls:
            if _refers_to_message(call.action.verb):
                number = call.action.target
                if message := _noted_message(noted_in, number, call.time) or _sent_message(recording, number):
                    meant.append([call.time, number, *message])
    if meant:
        fork.meta["meant_messages"] = meant


def _refers_to_message(verb: str) -> bool:
    return verb in VERBS and DESCRIPTIONS[verb].acts_on == "message"


def _noted_message(meta: Mapping[str, Any], number: int, called: float) -> list[Any] | None:
    """Returns the message that ``note_messages`` stored for the call made at the time ``called``, or None.

    The result has the same form as that of ``_sent_message``.
    """
    for call_time, call_number, *message in meta.get("meant_messages", ()):
        if call_number == number and abs(call_time - called) <= TIME_TOLERANCE:
            return list(message)
    return None


def _sent_message(recording: Recorder, number: int) -> list[Any] | None:
    """Returns ``[time sent, position among messages sent then, source, destination, kind]`` for a message.

    Returns None if the message is not in the recording.
    """
    index = bisect_left(recording.sent, number, key=itemgetter(0))
    if index == len(recording.sent):
        return None
    _, time, *_ = recording.sent[index]
    sent = _sent_at(recording, time)
    return [time, list(sent).index(number), *sent[number]] if number in sent else None


def _sent_at(recorder: Recorder, time: float) -> dict[int, tuple[str, str, str]]:
    """Returns the source, destination and kind of each message that was sent at ``time``, keyed by its number."""
    sent, time_sent = recorder.sent, itemgetter(1)
    messages = sent[bisect_left(sent, time, key=time_sent) : bisect_right(sent, time, key=time_sent)]
    return {number: (src, dst, message.kind) for number, _, _, src, dst, message in recorder.opened(messages)}
