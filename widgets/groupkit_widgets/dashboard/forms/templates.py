"""``Template``: the fields of one kind of request, and how to build a request from their texts.

A template comes from a class, from *examples* (earlier requests of the same shape, newest first), or from both. A field
takes its type from its annotation if it has one, and otherwise from the examples.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from inspect import Parameter
from types import NoneType
from typing import Any, Final

from groupkit import GroupkitError, KeyValue
from groupkit.internal.new_builtins import DICTS
from groupkit.plain import class_name, short_str
from groupkit.plain.copies import is_immutable
from groupkit.plain.equality import exact_text, same_value
from groupkit.timeline.command_labels import command_label
from groupkit_widgets.dashboard.forms.field_text import choices_of, parse, text_of
from groupkit_widgets.dashboard.forms.hints import (
    alternatives,
    brackets_of,
    classes_in,
    description_of,
    hint_of,
    is_record,
    parameters_of,
    union_of,
    with_subclasses,
)

EMPTY: Final = Parameter.empty  # Marks a missing annotation or default.
MAX_ITEMS = 6  # A longer tuple, list or dict is typed into a single field.
MAX_DEPTH = 2  # So is a record that is nested more deeply.
MAX_SUGGESTIONS = 8
MAX_TEXT_LENGTH = 10_000
MAX_EXAMPLES_LENGTH = 25_000  # Finding suggestions is slow, so it stops after this many characters of examples.
MAX_TITLE_LENGTH = 20
# Without this, 5 would be a number, and appending a number to a string changes nothing.
BUILT_IN_HINTS: Final = {(KeyValue.Append, "value"): str}


class InvalidInput(GroupkitError, ValueError):
    """The form's content cannot be submitted. ``field`` names the field that is at fault, if there is a single one."""

    def __init__(self, text: str, field: str | None = None) -> None:
        super().__init__(text)
        self.field = field


@dataclass(frozen=True)
class Field:
    """One input of the form.

    ``examples`` holds its value in each example of the template, and ``classes`` the classes that its text may name.
    """

    name: str
    hint: Any
    examples: Sequence[Any]
    classes: Sequence[type]
    default: Any = EMPTY

    def fields(self) -> Iterator[Field]:
        """Yields this field, as ``Composite.fields`` yields several."""
        yield self

    def build(self, texts: Mapping[str, str]) -> Any:
        """Returns the value that was typed into this field, or ``EMPTY`` if its default applies."""
        text = texts.get(self.name, "").strip()
        if not text:
            if self.default is not EMPTY:
                return EMPTY
            if self._allows_none:
                return None
            raise InvalidInput(f"fill in {self.name} ({description_of(self.hint)})", self.name)
        if len(text) > MAX_TEXT_LENGTH:
            raise InvalidInput(f"{self.name} is longer than {MAX_TEXT_LENGTH:,} characters: use a cell", self.name)

        if text in self._suggestions:  # A suggestion is valid even if it does not match the annotation.
            return self._suggestions[text]
        try:
            return parse(text, self.hint, self.classes)
        except ValueError as error:
            raise InvalidInput(f"{self.name} {error}", self.name) from None

    def as_json(self, *, prefill: bool) -> dict[str, object]:
        """Describes the field for the browser. With ``prefill``, it starts with its most recent value.

        Otherwise, a text field starts empty unless several examples all agree. A machine that deduplicates its commands
        would silently ignore a new one that had the request ID of the previous one.
        """
        suggestions, choices = list(self._suggestions), choices_of(self.hint)
        is_constant = len(self.examples) > 1 and all(same_value(one, self.examples[0]) for one in self.examples)
        value = suggestions[0] if suggestions and (prefill or is_constant) else ""
        if choices and value not in choices:
            value = self._default_text if self._default_text in choices else choices[0]

        if self.default is not EMPTY or self._allows_none:
            placeholder = f"default {self._default_text}" if self._default_text else "optional"
        else:
            placeholder = f"e.g. {suggestions[0]}" if suggestions else description_of(self.hint).removeprefix("a ")
        return {
            "name": self.name,
            "value": value,
            "placeholder": placeholder,
            "description": description_of(self.hint),
            "choices": choices,
            "suggestions": suggestions,
        }

    @cached_property
    def _suggestions(self) -> dict[str, Any]:
        """The most recent examples that can be typed, by their text."""
        suggestions: dict[str, Any] = {}
        seen: set[str] = set()
        for example in self.examples:
            if (content := exact_text(example)) in seen:
                continue
            seen.add(content)
            if len(suggestions) == MAX_SUGGESTIONS or sum(map(len, seen)) > MAX_EXAMPLES_LENGTH:
                break
            if text := self._text_of(example):
                suggestions.setdefault(text, example)
        return suggestions

    def _text_of(self, value: Any) -> str:
        """Returns the text for ``value``, or "" if it is too long or if editing one part of it would change another."""
        with suppress(ValueError):
            text = text_of(value, self.hint, self.classes)
            has_parts = brackets_of(type(value))
            if len(text) <= MAX_TEXT_LENGTH and (
                not has_parts or same_value(parse(text, self.hint, self.classes), value)
            ):
                return text
        return ""

    @property
    def _allows_none(self) -> bool:
        return NoneType in alternatives(self.hint)

    @property
    def _default_text(self) -> str:
        """The default as text, or "" if it is missing, is None or comes from a ``default_factory``."""
        return self._text_of(self.default) if self.default is not None and is_immutable(self.default) else ""


@dataclass(frozen=True)
class Composite:
    """A record, tuple, list or dict with an input for each part. ``make`` builds it from a dict of their values."""

    parts: Mapping[Any, Field | Composite]
    make: Callable[[dict[Any, Any]], Any]

    def fields(self) -> Iterator[Field]:
        """Yields the fields, including those of nested records."""
        for part in self.parts.values():
            yield from part.fields()

    def build(self, texts: Mapping[str, str]) -> Any:
        """Returns the value that was typed. ``texts`` is keyed by the names of the fields."""
        values = {key: part.build(texts) for key, part in self.parts.items()}
        try:
            return self.make({key: value for key, value in values.items() if value is not EMPTY})
        except Exception as error:  # from a user's ``__post_init__``, for example
            raise InvalidInput(f"{type(error).__name__}: {short_str(error)}") from error


@dataclass(frozen=True)
class Template:
    """One kind of request. ``key`` identifies it, and stays the same when further examples are added."""

    key: str
    title: str
    content: Field | Composite

    def as_json(self, *, prefill: bool) -> dict[str, object]:
        """Describes the template for the browser. See ``Field.as_json`` for ``prefill``."""
        fields = [field.as_json(prefill=prefill) for field in self.content.fields()]
        return {"key": self.key, "title": self.title, "fields": fields}


def templates_of(declared: Sequence[Any], examples: Sequence[Any], name: str) -> list[Template]:
    """Returns a template for each declared record class, and for each other shape among the ``examples``.

    Requests that are not records can also be typed as a whole, into a single field called ``name``.
    """
    shapes: dict[str, list[Any]] = {}
    for example in examples:
        shapes.setdefault(_shape_of(example), []).append(example)
    whole_values = shapes.pop("", [])

    declared = [kind for base in declared for kind in with_subclasses(base)]
    records = {class_name(kind): kind for kind in declared if is_record(kind)}  # A rerun cell's class wins.
    classes = [*records.values(), *classes_in(examples)]
    templates = [
        Template(key, kind.__name__, _record(kind, shapes.pop(key, []), classes)) for key, kind in records.items()
    ]
    templates += [_from_examples(shape, same_shape, classes) for shape, same_shape in shapes.items()]

    declared_kinds = tuple(kind for kind in declared if not is_record(kind))
    seen_kinds = [type(example) for example in examples if not is_record(type(example))]
    if declared_kinds or seen_kinds:
        hint = declared_kinds or union_of(seen_kinds)
        templates.append(Template("", "Other", Field(name, hint, whole_values, classes)))
    return templates


def _shape_of(example: Any) -> str:
    """Returns a text that is equal for requests with the same fields, or "" for a request that is a single value."""
    kind = type(example)
    if is_record(kind):
        return class_name(kind)
    if kind not in (tuple, list, *DICTS) or not 0 < len(example) <= MAX_ITEMS:
        return ""
    if kind in DICTS:
        return repr(sorted(example)) if all(type(key) is str for key in example) else ""
    return f"{kind.__name__} of {len(example)}"


def _from_examples(shape: str, examples: Sequence[Any], classes: Sequence[type]) -> Template:
    kind, oldest = type(examples[0]), examples[-1]
    if is_record(kind):
        return Template(shape, kind.__name__, _record(kind, examples, classes))

    parts = {}
    for key in oldest if kind in DICTS else range(len(oldest)):
        values = [example[key] for example in examples]
        parts[key] = Field(str(key) if kind in DICTS else f"[{key}]", hint_of(values), values, classes)
    content = Composite(parts, lambda values: kind(values if kind in DICTS else values.values()))
    return Template(shape, f"like {command_label(oldest, MAX_TITLE_LENGTH)}", content)


def _record(kind: Any, examples: Sequence[Any], classes: Sequence[type], path: tuple[str, ...] = ()) -> Composite:
    parts: dict[str, Field | Composite] = {}
    for parameter in parameters_of(kind):
        name = parameter.name
        values = [getattr(example, name) for example in examples if hasattr(example, name)]
        hint = hint_of(values) if parameter.annotation is EMPTY else parameter.annotation
        hint = BUILT_IN_HINTS.get((kind, name), hint)
        if _has_fixed_fields(hint, values) and parameter.default is EMPTY and len(path) < MAX_DEPTH:
            parts[name] = _record(hint, values, classes, (*path, name))
        else:
            parts[name] = Field(".".join((*path, name)), hint, values, classes, parameter.default)
    return Composite(parts, lambda values: kind(**values))


def _has_fixed_fields(hint: Any, values: Sequence[Any]) -> bool:
    """Whether a value is always the record ``hint`` itself, rather than one of its subclasses or something else."""
    if not is_record(hint) or hint not in with_subclasses(hint):
        return False
    return all(class_name(type(value)) == class_name(hint) for value in values)
