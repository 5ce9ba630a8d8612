"""Words the first result or shown value that a reload has changed, as in "At 5 s, “Pay 3” now returns 4 instead of 2."

The sentence can end up in a public log, so it masks secrets as the report of a storm does. It must not become a part of
an origin, because an origin is saved with the run.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.internal.secrets import HIDDEN, Secrets, is_secret, masked, secret_strings
from groupkit.plain import cut, opened, short_repr
from groupkit.plain.secret_values import result_text
from groupkit.timeline.analysis.derived_rows import entries_of
from groupkit.timeline.command_labels import MAX_LABEL_LENGTH, command_label, instead_of_text
from groupkit.timeline.schema import rows_of_kind
from groupkit.timeline.short_texts import is_write

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder


class ChangedResult(NamedTuple):
    """The ``command`` at a ``log_index`` has returned ``new`` at ``time``, whereas the recording has ``old``.

    For a request to a user's node, the index is 0.
    """

    time: float
    log_index: int
    command: Any
    new: Any
    old: Any


class ChangedValue(NamedTuple):
    """The value that ``peer`` shows as ``name`` is ``new`` at ``time``, whereas the recording has ``old``."""

    time: float
    peer: str
    name: str
    new: Any
    old: Any


def describe_first_change(
    recording: Recorder, repeated: Recorder, result: ChangedResult | None, value: ChangedValue | None
) -> str:
    """Describes whichever of ``result`` and ``value`` comes first in the log, or returns "" if both are None."""
    if value is not None:
        log_index, committed_at = _commit_index(repeated, value.peer, value.time)
        if result is None or log_index < result.log_index:
            # A value can also change without a command, when its peer starts or restores a snapshot.
            follows_command = committed_at == value.time and not _has_restored(repeated, value.peer, value.time)
            commands = _last_write(repeated, log_index) if follows_command else []
            return _as_plain_text(_value_sentence(value, commands, _secrets_in(recording, repeated)))
    return "" if result is None else _as_plain_text(_result_sentence(result, _secrets_in(recording, repeated)))


def quoted_command(command: Any, *runs: Recorder) -> str:
    """Returns the label of a command of these ``runs``, in quotation marks."""
    return _as_plain_text(f"“{_label(command, _secrets_in(*runs))}”")


def _commit_index(run: Recorder, peer: str, time: float) -> tuple[int, float | None]:
    """Returns the commit index of ``peer`` at ``time``, and when the peer reached it."""
    found: tuple[int, float | None] = 0, None
    for committed_at, _, committer, index in rows_of_kind(run.rows, "committed"):
        if committer == peer and committed_at <= time:
            found = index, committed_at
    return found


def _has_restored(run: Recorder, peer: str, time: float) -> bool:
    """Whether a snapshot has replaced the state of ``peer`` at ``time``."""
    return any((at, restorer) == (time, peer) for at, _, restorer, _ in rows_of_kind(run.rows, "applied"))


def _last_write(run: Recorder, log_index: int) -> list[Any]:
    """Returns a list with the last committed command up to ``log_index``, or an empty list if there is none."""
    entries = [entry for entry in entries_of(run) if entry.index <= log_index and entry.outcome == "committed"]
    return [entry.command for entry in entries if is_write(entry.command)][-1:]


def _result_sentence(result: ChangedResult, secrets: Secrets) -> str:
    new, old = (result_text(result.command, _masked_text(one, secrets)) for one in (result.new, result.old))
    change = "a different value" if new == old else instead_of_text(new, old, MAX_LABEL_LENGTH)
    return f"At {result.time:.4g} s, “{_label(result.command, secrets)}” now returns {change}."


def _value_sentence(value: ChangedValue, commands: list[Any], secrets: Secrets) -> str:
    new, old = (HIDDEN if is_secret(value.name) else _masked_text(one, secrets) for one in (value.new, value.old))
    change = "different" if new == old else instead_of_text(new, old, MAX_LABEL_LENGTH)
    after = "".join(f"after “{_label(command, secrets)}”, " for command in commands)
    return f"At {value.time:.4g} s, {after}the value of {value.name} is now {change}."


def _label(command: Any, secrets: Secrets) -> str:
    """A label omits the names of the fields, which masking needs. So a command with a secret is shown as code."""
    text = _masked_text(command, secrets)
    label = masked(command_label(command, sys.maxsize), secrets)
    if HIDDEN in text or HIDDEN in label:
        return cut(" ".join(text.split()), MAX_LABEL_LENGTH)
    return command_label(command)


def _as_plain_text(sentence: str) -> str:
    """Escapes the backticks in the user's values, because a note would display the text between them as code."""
    return sentence.replace("`", r"\x60")


def _masked_text(value: Any, secrets: Secrets) -> str:
    return masked(_whole_text(value), secrets)


def _whole_text(value: Any) -> str:
    return short_repr(opened(value), sys.maxsize)


def _secrets_in(*runs: Recorder) -> Secrets:
    """Returns the strings that the runs have seen under a secret name. Any later command may return one of them."""
    return secret_strings(_whole_text(value) for run in runs for value in _users_values(run))


def _users_values(run: Recorder) -> Iterator[Any]:
    for row in run.rows:
        match row:
            case (_, "command" | "call", _, _, "submitted", (_, commands)):
                yield from commands
            case (_, "query", _, _, _, value) | (_, "answer", _, _, value):
                yield value
            case (_, "shown", _, values):
                yield dict(values)
    for results in run.results.values():
        yield from results
