"""Masks passwords and other secrets in a saved page, which people share. ``internal/secrets.py`` has the rules.

A label such as "Login ann hunter2" omits the names of its fields, so it cannot be masked by name. The secrets are
therefore first collected from the full texts of the run's values, and then masked wherever they appear.
"""

from __future__ import annotations

import html
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from itertools import chain, filterfalse
from typing import Any, Final

from groupkit.internal.secrets import (
    MIN_SECRET_CHARS,
    except_in_names,
    is_secret,
    masked,
    numbers_in,
    secret_numbers,
    secret_strings,
)
from groupkit.plain import opened, short_repr
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.command_labels import MAX_FULL_LENGTH, command_texts
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND

MAX_SEARCHED_LENGTH: Final = 100_000  # A label shows only the first few fields of a value.
ROLES: Final = ("leader", "follower", "candidate", "observer", "down", "left")
_QUOTED_LABEL: Final = re.compile("(?<=“)[^”]+")
_TEXT_IN_MARKUP: Final = re.compile(r'(?<=>)[^<]+(?=<)|(?<=aria-label=")[^"]+')


class Masker:
    """Masks the secrets of one run."""

    def __init__(self, run: Recording) -> None:
        self._labels: dict[str, str] = {}  # the replacement for the label of each value that contains a secret
        texts = []
        for value in {id(value): value for value in _values_in(run)}.values():
            text = _text_of(value)
            if is_secret(text) and masked(text) != text:
                texts.append(text)
                self._labels[command_texts(value).preferred] = masked(_text_of(value, MAX_FULL_LENGTH))

        long_numbers = {number for number in secret_numbers(texts) if len(number) >= MIN_SECRET_CHARS}
        # The page's script cannot draw the run without these words.
        keywords = {*run.peers, *ROLES, *(row[KIND] for row in run.recorder.rows)}
        self._secrets = except_in_names(secret_strings(texts) | long_numbers, keywords)
        self.text = cache(self._masked_text)

    def _masked_text(self, text: str) -> str:
        text = _QUOTED_LABEL.sub(lambda label: self._labels.get(label[0], label[0]), text)
        return masked(self._labels.get(text, text), self._secrets)

    def markup(self, markup: str) -> str:
        """Returns HTML or SVG without the secrets in its text."""

        def replacement(found: re.Match[str]) -> str:
            text = html.unescape(found[0])
            return found[0] if self.text(text) == text else html.escape(self.text(text))

        return _TEXT_IN_MARKUP.sub(replacement, markup)

    def json(self, text: str) -> str:
        """Returns JSON without the secrets in its strings."""
        if not (self._labels or is_secret(text)):
            return text
        return json.dumps(self._masked_data(json.loads(text)), separators=(",", ":"))

    def _masked_data(self, data: Any) -> Any:
        match data:
            case str():
                return self.text(data)
            case {"numbers": labels, "names": _, "peers": steps}:  # the chart's values; see ``value_data.py``
                for _, numbers, _ in chain.from_iterable(steps.values()):
                    for position, ((label, _), number) in enumerate(zip(labels, numbers)):
                        if self._is_secret_number([label, number]):
                            numbers[position] = None
                return {key: self._masked_data(part) for key, part in data.items()}
            case {"numbers": numbers, "values": _}:  # a peer before the first row
                data = {**data, "numbers": list(filterfalse(self._is_secret_number, numbers))}
                return {key: self._masked_data(part) for key, part in data.items()}
            case [time, kind, peer, list(values), list(numbers)] if kind == "values":  # see ``row_as_json``
                return [time, kind, peer, self._masked_data(values), list(filterfalse(self._is_secret_number, numbers))]
            case dict():
                return {key: self._masked_data(part) for key, part in data.items()}
            case [str(label), str(), *_] if label in self._labels:  # a label, followed by its single words
                return [self.text(label)] * 2
            case list():
                return [self._masked_data(part) for part in data]
        return data

    def _is_secret_number(self, pair: list[Any]) -> bool:
        label, number = pair
        return is_secret(label) or not self._secrets.isdisjoint(numbers_in(str(number)))


def _values_in(run: Recording) -> Iterator[Any]:
    """Yields the commands, requests, queries and shown values of a run."""
    for row in with_derived(run.recorder.rows, run.recorder):
        match row:
            case (_, "log", _, _, entries, _, _):
                yield from (command for _, command, *_ in entries)
            case (_, "command" | "call", _, _, "submitted", (_, commands)):
                yield from commands
            case (_, "discard", _, discard):  # An excerpt may lack the rows in which these were appended.
                yield from (entry.command for entry in discard.entries)
            case (_, "query", _, _, _, query):
                yield query
            case (_, "values" | "shown", _, values):
                yield dict(values)


def _text_of(value: Any, most: int = MAX_SEARCHED_LENGTH) -> str:
    with suppress(Exception):  # A packed command may no longer open, if its class was removed.
        return short_repr(opened(value), most)
    return ""
