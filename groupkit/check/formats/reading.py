"""What the readers of all formats return, and the calls that they know."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from groupkit.check.models import Operation

CALLS: Final = {  # (name, number of arguments) -> the ready-made model that takes it
    ("read", 0): "register", ("write", 1): "register", ("cas", 2): "register",
    ("get", 1): "key-value", ("put", 2): "key-value", ("append", 2): "key-value", ("delete", 1): "key-value",
    ("cas", 3): "key-value",
    ("value", 0): "counter", ("inc", 1): "counter", ("dec", 1): "counter", ("reset", 0): "counter",
}  # fmt: skip
NAMES: Final = frozenset(name for name, _ in CALLS)
READS: Final = ("read", "get", "value")


@dataclass
class Reading:
    """A history as it was read. `failed`: the calls that did not happen. `notes`: sentences on what was assumed."""

    format: str
    operations: list[Operation] = field(default_factory=list)
    failed: list[Operation] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def call_name(name: str) -> str:
    """`PUT` is `put`. The names of other models' calls stay as they are."""
    return name.lower() if name.lower() in NAMES else name


def model_for(call: tuple[Any, ...]) -> str | None:
    """The name of the ready-made model that takes this call."""
    return CALLS.get((call[0], len(call) - 1)) if isinstance(call[0], str) else None
