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
        self.values: dict[str, Any] = attributes(former)
        self.omit_restored(successor)

    def omit_restored(self, successor: object) -> None:
        """Removes the values that ``successor`` has now. Its ``on_start`` may have rebuilt some from the disk."""
        current, lost = attributes(successor), {}
        for name, value in self.values.items():
            with suppress(Exception):  # The value is not plain data.
                if value is not None and value != current.get(name) and (copy := plain_copy(value)) == value:
                    lost[name] = copy
        self.values = lost
