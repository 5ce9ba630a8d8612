"""``CommandError``, and the errors that ``Index.result`` can raise. The other errors are in ``cluster/errors.py``."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from groupkit.internal.bases import GroupkitError


class CommandError(GroupkitError):
    """The base class of errors for commands that were not executed, or may not have been.

    Its subclasses also cover membership changes and leadership transfers that failed.

    The ``commands`` attribute holds the commands as they were passed to the call.
    """

    def __init__(self, text: str, commands: Sequence[Any] = ()) -> None:
        super().__init__(text)
        self.commands = tuple(commands)


class OutcomeUnknown(CommandError):
    """It is not known whether the commands have been applied, or ever will be. Retrying could apply them twice.

    ``Index.result`` also raises this error if the peer received a snapshot instead of the command. In that case the
    command was applied, and only its result is unknown.
    """


class ResultUnknown(OutcomeUnknown, LookupError):
    """The command was applied, but this peer has no result for it because it received a snapshot instead."""
