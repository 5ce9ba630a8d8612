"""Masks passwords in the displayed counterexample of a search, by the same rules as in the report of a storm."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from groupkit.experiments.explore.sequence.differences import Value
from groupkit.experiments.explore.sequence.rows import Arrow, Diagram, Words
from groupkit.experiments.explore.sequence.values import Values
from groupkit.internal import secrets
from groupkit.plain.secret_values import result_text


class Mask:
    """Masks values that have a secret name, and the strings that had such a name in ``diagram`` or in ``steps``."""

    def __init__(self, diagram: Diagram, steps: Iterable[str], invariant_names: Iterable[str]) -> None:
        self._masked = secrets.masked
        found = secrets.secret_strings([*steps, *_texts_in(diagram)])
        self._secrets = secrets.except_in_names(found, [*diagram.peers, *invariant_names])

    def text(self, text: str) -> str:
        """Returns ``text`` with its passwords masked."""
        return self._masked(text, self._secrets)

    def diagram(self, diagram: Diagram) -> Diagram:
        """Returns ``diagram`` with the passwords in its labels and values masked."""
        rows = [row._replace(parts=[self._part(part) for part in row.parts]) for row in diagram.rows]
        first, last = self._values(diagram.first), self._values(diagram.last)
        return Diagram(diagram.peers, first, rows, last, self.text(diagram.violation))

    def _part(self, part: Words | Arrow) -> Words | Arrow:
        if isinstance(part, Arrow):
            return part._replace(text=self.text(part.text))
        return part._replace(texts=[self.text(text) for text in part.texts])

    def _values(self, by_peer: Mapping[str, Values]) -> dict[str, Values]:
        return {
            peer: {name: self._value(name, value) for name, value in values.items()} for peer, values in by_peer.items()
        }

    def _value(self, name: str, value: Value) -> Value:
        _, _, text = self.text(f"{name}={value}").partition("=")
        return value if text == value else Value(text)  # A new ``Value`` has no parts that the layout could reveal.


def masked_result(request: Any, result: str) -> str:
    """The ``ShowResult`` that masks the result of a request with a secret key."""
    return result_text(request, result)


def _texts_in(diagram: Diagram) -> Iterator[str]:
    for values in [*diagram.first.values(), *diagram.last.values()]:
        yield from (f"{name}={value}" for name, value in values.items())
    for row in diagram.rows:
        for part in row.parts:
            yield from [part.text] if isinstance(part, Arrow) else part.texts
