"""``ConvertedCalls``: the recorded calls of a run, with their commands converted to the latest classes.

Each reload converts the commands as they were first sent, and not the result of the previous reload. So a field that
one edit has dropped gets its value back if a later edit restores it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

from groupkit.cluster.reloading.aliases import check_stored_names
from groupkit.cluster.reloading.fatal_request import FatalRequest
from groupkit.cluster.reloading.latest_code import LatestCode
from groupkit.cluster.reloading.reload_refusals import check_command_classes
from groupkit.cluster.replays.call_lists import ConvertedCall, calls_of, first_upcoming_calls_of, has_converted_calls
from groupkit.edits.user_files import latest_age
from groupkit.plain.class_versions import classes_in
from groupkit.plain.pickles import Packed
from groupkit.plain.redefined_classes import Rename, Renewer
from groupkit.sim.calls import Call

if TYPE_CHECKING:
    from groupkit.cluster.run import Run
    from groupkit.sim.recorder import Recorder

_renames: Final[WeakKeyDictionary[Recorder, dict[type, Rename]]] = WeakKeyDictionary()  # for the next reload


class ConvertedCalls:
    """Converts ``first_calls``, the calls of ``old`` as they were first made, for ``code``.

    ``fatal`` is the request before which the new run has to stop, if any. Call ``check`` before you use the result.
    """

    def __init__(
        self, old: Run, recording: Recorder, first_calls: list[Call], code: LatestCode, fatal: FatalRequest | None
    ) -> None:
        self._old, self._recording, self._code = old, recording, code
        self.fatal = fatal
        # The code whose classes the commands have, or None if that is unknown. After an earlier reload or import, a
        # command can be older than its class even if the machine has not changed since.
        self._code_of_commands = None if has_converted_calls(recording) or latest_age() else code.recorded
        self._renewer = Renewer(code.factory, self._code_of_commands, for_reload=True, renames=_renames.get(recording))
        self.all = [self._converted(call) for call in first_calls]  # including those after ``fatal``

    @property
    def notes(self) -> list[str]:
        """Sentences about what the conversions so far have kept or dropped."""
        return list(self._renewer.notes)

    def to_repeat(self) -> list[Call]:
        """Returns the calls for the playback. For a client's fatal request, that drops the later calls itself."""
        if self.fatal is None or self.fatal.client is not None:
            return self.all
        return self.all[: self.fatal.position_in(self.all)]

    def check(self) -> None:
        """Raises ``ValueError`` if the new code could silently ignore a command that is to be repeated."""
        if self._renewer.failures:
            raise ValueError(" ".join(self._renewer.failures))
        if latest_age():  # Otherwise, no module has run again, so there is no need to read the commands.
            first_calls = [call.first if isinstance(call, ConvertedCall) else call for call in self.to_repeat()]
            check_command_classes(self._old, classes_in([call.arguments for call in first_calls]))
        check_stored_names(self._old, [call.arguments for call in self.to_repeat()])

    def convert_upcoming(self) -> list[Call]:
        """Returns the recorded calls that a fork has yet to make. Raises an error as ``check`` does."""
        upcoming = [self._converted(call) for call in first_upcoming_calls_of(self._recording)]
        self.check()
        return upcoming

    def comparable_text(self) -> Callable[[Any], str]:
        """Returns a function that gives a command the same text in the earlier run and in the new one."""
        if not has_converted_calls(self._recording):
            return self._renewer.text_of
        # The new run is compared with the last one, whose commands differ from those that were first sent.
        renewer = Renewer(self._code.factory, self._code_of_commands, for_reload=True)
        renewer.renewed([call.arguments for call in calls_of(self._recording)])
        return renewer.text_of

    def keep_renames(self, repeated: Recorder) -> None:
        """Lets a reload of the ``repeated`` recording follow the same aliases, even if they are deleted by then."""
        _renames[repeated] = self._renewer.renames

    def _converted(self, call: Call) -> Call:
        arguments = self._renewer.renewed(call.arguments)
        # A packed command opens as the current class, and is then packed without the fields that this class lacks.
        if arguments is call.arguments and Packed not in classes_in(arguments):
            return call
        converted = ConvertedCall(call.events, call.time, call.verb, arguments)
        converted.first = call
        return converted
