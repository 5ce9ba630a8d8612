"""Decides whether something that a built-in model could misread in a file prevents a verdict.

``formats/spellings.py`` finds words that a table spells in two ways, such as “v” and v, and ``formats/transactions.py``
finds transactions. The reader cannot reject them itself, because the user's own model may interpret them correctly.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from groupkit.check.history_warnings import name_of_call
from groupkit.check.models import CounterModel, KeyValueModel, Model, Operation, RegisterModel


class Ambiguity(NamedTuple):
    """The error messages for the first finding of each kind in a file. Each is "" if there is none."""

    key: str = ""  # a key with two spellings
    value: str = ""  # a value with two spellings, or a Jepsen write with two values
    transaction: str = ""

    def check(self, operations: Iterable[Operation], model: Model, verdict: bool | None) -> None:
        """Raises ``ValueError`` if a built-in model's verdict may be wrong because of one of these findings."""
        if type(model) not in (RegisterModel, KeyValueModel, CounterModel):
            return
        if message := self.transaction or self.key:
            raise ValueError(message)
        # An order that is valid for two different values stays valid if they are equal, unless it relies on a
        # compare-and-set that found them to be different.
        if self.value and (verdict is False or any(map(_is_refused_swap, operations))):
            raise ValueError(self.value)


def _is_refused_swap(operation: Operation) -> bool:
    return name_of_call(operation.input) == "cas" and operation.output is False
