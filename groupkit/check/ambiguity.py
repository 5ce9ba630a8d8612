"""Decides whether a word that a table spells in two ways, such as “v” and v, prevents a verdict.

``formats/spellings.py`` finds these words. The reader cannot reject them itself, because the user's own model may
interpret their punctuation.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from groupkit.check.history_warnings import name_of_call
from groupkit.check.models import CounterModel, KeyValueModel, Model, Operation, RegisterModel


class Ambiguity(NamedTuple):
    """The error messages for a table's first key and first value with two spellings. Each is "" if there is none."""

    key: str = ""
    value: str = ""

    def check(self, operations: Iterable[Operation], model: Model, verdict: bool | None) -> None:
        """Raises ``ValueError`` if a built-in model's verdict may be wrong in case both spellings mean the same."""
        if type(model) not in (RegisterModel, KeyValueModel, CounterModel):
            return
        if self.key:
            raise ValueError(self.key)
        # An order that is valid for two different values stays valid if they are equal, unless it relies on a
        # compare-and-set that found them to be different.
        if self.value and (verdict is False or any(map(_is_refused_swap, operations))):
            raise ValueError(self.value)


def _is_refused_swap(operation: Operation) -> bool:
    return name_of_call(operation.input) == "cas" and operation.output is False
