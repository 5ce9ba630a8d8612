"""Formats the values of a sweep parameter as short labels. Different values always get different labels."""

from __future__ import annotations

import dataclasses
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import zip_longest
from typing import Any

from groupkit.plain import cut

LONGEST_LABEL = 40  # in characters, not counting an ellipsis or a number added to make the label unique


def labels_of(values: Sequence[Any]) -> list[str]:
    """Returns a label for each of the distinct ``values``. Long labels are shortened to the part that differs."""
    full = _full_labels(values)
    for short in _shortened(full):
        if len(set(short)) == len(set(full)):
            return numbered(short)
    return numbered([cut(text, LONGEST_LABEL) for text in full])


def numbered(labels: Sequence[str]) -> list[str]:
    """Makes the labels unique. Each duplicate gets its position as a suffix, as in "Model (2)"."""
    counts = Counter(labels)
    if len(counts) == len(labels):
        return list(labels)
    # Recurse, because a numbered label may collide with a label that already looked like that.
    return numbered([f"{text} ({at})" if counts[text] > 1 else text for at, text in enumerate(labels, 1)])


def _full_labels(values: Sequence[Any]) -> list[str]:
    full = [_text(value, values, with_defaults=True) for value in values]
    if any(len(text) > LONGEST_LABEL for text in full):
        full = [_text(value, values, with_defaults=False) for value in values]
    if len(set(full)) < len(full):  # floats that are equal when rounded
        full = [str(value) if isinstance(value, float) else text for value, text in zip(values, full)]
    if len(set(full)) < len(full):  # such as 1 and "1"
        full = [repr(value) if isinstance(value, str) else text for value, text in zip(values, full)]
    return full


def _text(value: Any, values: Sequence[Any], *, with_defaults: bool) -> str:
    """Formats a value. For a dataclass, includes only the fields that differ among ``values``."""
    if isinstance(value, float):
        return f"{value:g}"
    if not dataclasses.is_dataclass(value) or isinstance(value, type):
        return str(value) or repr(value)
    alike = [other for other in values if type(other) is type(value)]
    settings = []
    differs = False
    for field in dataclasses.fields(value):
        setting = getattr(value, field.name)
        if any(setting != getattr(other, field.name) for other in alike):
            differs = True
            if with_defaults or setting != field.default:
                settings.append(f"{field.name}={setting}")
    return ", ".join(settings) or ("default" if differs else type(value).__name__)


def _shortened(full: Sequence[str]) -> Iterator[list[str]]:
    """Yields alternative shortenings of the labels, best first."""
    yield [cut(text, LONGEST_LABEL) for text in full]

    first_difference = next(position for position, letters in enumerate(zip_longest(*full)) if len(set(letters)) > 1)
    start = max(0, first_difference - 8)
    yield [text if len(text) <= LONGEST_LABEL else f"…{text[start : start + LONGEST_LABEL]}" for text in full]

    for separator in (", ", " "):  # first elide whole settings that all labels share, then single words
        parts_of_texts = [text.split(separator) for text in full]
        shared = set(parts_of_texts[0]).intersection(*parts_of_texts)
        shorter = []
        for parts in parts_of_texts:
            text = separator.join("…" if part in shared else part for part in parts)
            shorter.append(cut(re.sub(f"…({separator}…)+", "…", text), LONGEST_LABEL))
        yield shorter
