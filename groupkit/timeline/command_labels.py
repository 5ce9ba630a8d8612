"""Labels for users' commands and their results, such as "Book C3 Erin" for ``Book(seat='C3', who='Erin')``.

A label that is too long loses whole fields, at its start or its end: "C3 Erin", and then "Erin". Fields in the middle
are never dropped, because "Transfer bob 70" would make the payee look like the payer. The label keeps the fields that
distinguish the command from its *rivals*, such as the commands that other logs have at the same index.

``fitLabel`` in ``pictures/js/logs/log_commands.js`` applies the same rule to a width in pixels. Labels are only for
display, since different commands can have the same label.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass
from itertools import combinations, islice, zip_longest
from typing import Any, Final, NamedTuple

from groupkit.internal.new_builtins import DICTS
from groupkit.plain import Shown, cut, decode, opened, short_repr, without_address
from groupkit.plain.text import is_named_tuple, valid_xml
from groupkit.sim.recorder import Recorder
from groupkit.timeline.short_texts import ABBREVIATED_CLASSES, command_text, has_short_form, value_text

MAX_WORDS: Final = 12
MAX_LABEL_LENGTH: Final = 60
MAX_QUOTED_LENGTH: Final = 32
MAX_FULL_LENGTH: Final = 400
_READS_AS_OTHER_TYPE: Final = re.compile(r"|-?[\d.]+|True|False|None|–")
_MODULES_WITH_SHORT_STR: Final = frozenset({"datetime", "decimal", "fractions", "uuid"})
_SAVED_DECIMAL_OR_ENUM: Final = re.compile(r"Decimal\('(.*)'\)|<\w+\.(\w+): .*>")


class CommandTexts(NamedTuple):
    """The texts from which a command's label is chosen."""

    full: str  # as in Python, for tooltips
    preferred: str  # the label if there is enough space
    words: tuple[str, ...] = ()  # the class name and the fields; empty for a built-in command or a single value


def command_label(command: Any, most: int = MAX_LABEL_LENGTH, rivals: Iterable[Any] = ()) -> str:
    """Returns a label of at most ``most`` characters for a command or a query.

    The label keeps what distinguishes the command from the commands in ``rivals``, which may include the command.
    """
    own = command_texts(command)
    others = [other for other in map(command_texts, rivals) if other.full != own.full]
    if len(own.preferred) <= most and all(other.preferred != own.preferred for other in others):
        return own.preferred
    if not own.words or any(other.words == own.words for other in others):
        return shorten_unlike(own.full, [other.full for other in others], most)

    def text_of(span: slice) -> str:
        return " ".join(own.words[span])

    def merit(span: slice) -> tuple[int, bool, int, bool]:
        told_apart = sum(other.words[span] != own.words[span] for other in others)
        return told_apart, len(text_of(span)) <= most, span.stop - span.start, span.start > 0

    spans = [slice(*ends) for ends in combinations(range(len(own.words) + 1), 2)]
    best = max((span for span in spans if len(text_of(span)) <= most or span.stop - span.start == 1), key=merit)
    return shorten_unlike(text_of(best), [" ".join(other.words[best]) for other in others], most)


def quoted_label(command: Any, most: int = MAX_QUOTED_LENGTH, rivals: Iterable[Any] = ()) -> str:
    """Returns ``command_label`` for use in a sentence. A user's words are quoted, or they would read as prose."""
    label = command_label(command, most, rivals)
    return f"“{label}”" if command_texts(command).words else label


def shorten_unlike(text: str, others: Sequence[str], most: int) -> str:
    """Shortens ``text`` to ``most`` characters, keeping the first one that differs from the most similar other text."""
    position = max((shared_length(text, other) for other in others if other != text), default=0)
    if len(text) <= most or position < most - 1:
        return cut(text, most)
    start = min(position, len(text) - most + 1)
    return cut(f"…{text[start:]}", most)


def instead_of_text(new: str, old: str, most: int) -> str:
    """Returns "5 instead of 3" for the texts of two values. Each is put on one line, and keeps what differs."""
    new, old = (" ".join(valid_xml(text).splitlines()) for text in (new, old))
    return f"{shorten_unlike(new, [old], most)} instead of {shorten_unlike(old, [new], most)}"


def shared_length(one: Iterable[Any], other: Iterable[Any]) -> int:
    """Returns the first position at which two different sequences differ."""
    return next(position for position, (a, b) in enumerate(zip_longest(one, other)) if a != b)


def command_texts(command: Any) -> CommandTexts:
    """Returns the texts of a command. It does not raise, even if the command's ``__str__`` does."""
    with suppress(Exception):
        command = opened(command)
        if not _is_built_in(command):
            full, own_text = short_repr(command, MAX_FULL_LENGTH), _handwritten_text(command)
            if own_text or not has_short_form(command, full):
                words = _words(command)[:MAX_WORDS]
                preferred = own_text or " ".join(_keyed_words(command) if isinstance(command, DICTS) else words)
                return CommandTexts(full, cut(preferred, MAX_FULL_LENGTH) or full, tuple(words))
    text = command_text(command)
    return CommandTexts(text, text)


def results_of(recorder: Recorder, number: int) -> tuple[Any, ...]:
    """Returns what ``apply`` returned for each command of the request ``number``, or () if that is unknown.

    Results are known once the request's peer has applied the commands. Files and pickles do not keep them.
    """
    return recorder.results.get(number, ())


def result_label(result: Any, most: int = MAX_LABEL_LENGTH) -> str:
    """Returns a result in at most ``most`` characters, or "" if it is None."""
    if result is None:
        return ""
    text = _one_line(short_repr(result, MAX_FULL_LENGTH))
    if len(text) > most and not isinstance(result, str):
        text = command_texts(result).preferred if _record(result) else _one_line(value_text(result))
    return cut(text, most)


def _is_built_in(command: Any) -> bool:
    return type(command).__module__.startswith("groupkit.") and type(command).__name__ in ABBREVIATED_CLASSES


def _record(value: Any) -> tuple[str, dict[str, Any]] | None:
    """Returns the class name and the displayed fields of a dataclass or a named tuple, even if it is from a file."""
    kind = type(value)
    if isinstance(value, Shown) and value.form and "fields" in value.form:
        name = re.split(r"[:.]", value.form.get("type", ""))[-1]
        return name, {key: decode(data) for key, data in value.form["fields"].items() if f"{key}=" in value.text}
    if is_dataclass(kind):
        return kind.__name__, {field.name: getattr(value, field.name, None) for field in fields(kind) if field.repr}
    if is_named_tuple(kind):
        return kind.__name__, value._asdict()
    return None


def _words(command: Any) -> list[str]:
    if record := _record(command):
        name, values = record
        return [name, *_field_words(values.items())]
    if isinstance(command, enum.Enum):
        return [field_text(command)]
    if isinstance(command, str):
        return field_text(command).split(maxsplit=MAX_WORDS - 1)
    if isinstance(command, tuple | list):
        return _field_words(enumerate(command)) if len(command) <= MAX_WORDS else []
    if isinstance(command, DICTS):
        # The values of {"op": "set", "key": "x"} make sense without their keys, but those of {"x": 1, "y": 2} do not.
        is_record = len(command) > 1 and any(isinstance(value, str) for value in command.values())
        return _field_words(command.items()) if is_record else _keyed_words(command)
    return []


def _keyed_words(command: dict[Any, Any]) -> list[str]:
    return [f"{field_text(key)}={field_text(value)}" for key, value in islice(command.items(), MAX_WORDS)]


def _field_words(items: Iterable[tuple[Any, Any]]) -> list[str]:
    words = []
    for key, value in islice(items, MAX_WORDS):
        if _record(value):  # for example, a command that is wrapped in a request with an ID
            inner = command_texts(value)
            words += list(inner.words) if inner.preferred == " ".join(inner.words) else [inner.preferred]
        elif isinstance(value, bool) and isinstance(key, str):
            words.append(f"{key}={value}")
        else:
            words.append(field_text(value))
    return words


def field_text(value: Any) -> str:
    """Returns a value on one line. A string has quotes only if it would look like another type."""
    if isinstance(value, enum.Enum):
        return str(value.name)
    if isinstance(value, str):
        text = _one_line(cut(value, MAX_FULL_LENGTH))
        return f"'{text}'" if _READS_AS_OTHER_TYPE.fullmatch(text) else text
    if isinstance(value, Shown) and (saved := _SAVED_DECIMAL_OR_ENUM.fullmatch(value.text)):
        return saved[1] or saved[2]
    return str(value) if type(value).__module__ in _MODULES_WITH_SHORT_STR else _one_line(value_text(value))


def _handwritten_text(command: Any) -> str:
    """Returns ``str(command)`` for a dataclass or a named tuple, or "" if that is the text that Python generates."""
    if not isinstance(command, Shown) and (record := _record(command)):
        name, values = record
        with suppress(Exception):
            text = str(command)
            arguments = ", ".join(f"{key}={value!r}" for key, value in values.items())
            if not text.endswith(f"{name}({arguments})") and text != object.__repr__(command):
                return _one_line(without_address(text))
    return ""


def _one_line(text: str) -> str:
    return " ".join(valid_xml(text).split())
