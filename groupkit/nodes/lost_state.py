"""Finds the attributes that a node has lost in a restart, for the report of a failed storm."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from groupkit.plain import attributes, plain_copy


class LostState:
    """The ``values`` that the node had before its crash, and that its successor does not have.

    Only plain data is compared, because other objects, such as locks, differ after every restart.
    """

    def __init__(self, former: object, successor: object) -> None:
        self.values: dict[str, Any] = {}
        self._changed = _missing_from(successor, attributes(former))

    def finish(self, successor: object) -> None:
        """Fills ``values`` once ``successor`` has started. Its ``on_start`` may have rebuilt some from the disk."""
        for name, value in _missing_from(successor, self._changed).items():
            with suppress(Exception):  # The value is not plain data.
                if (copy := plain_copy(value)) == value:
                    self.values[name] = copy
        self._changed = {}


def _missing_from(node: object, values: dict[str, Any]) -> dict[str, Any]:
    """Returns the ``values`` that differ from the node's attributes of the same names."""
    current, missing = attributes(node), {}
    for name, value in values.items():
        with suppress(Exception):  # The values cannot be compared.
            if value is not None and value != current.get(name):
                missing[name] = value
    return missing
