"""Builds the *live rows* of an update for the browser, such as the current values of each peer's state machine.

Live rows have the same layout as recorded events (*rows*), but are not in the recording. They are derived from the
*view*, which is the current state as returned by ``Network.view``.
"""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress

from groupkit import Network, StateMachine
from groupkit.plain import attributes
from groupkit.plain.equality import certainly_same, same_value
from groupkit_widgets.dashboard.machines import machines_of
from groupkit_widgets.dashboard.update_schema import TIME_DIGITS, JsonList, JsonObject

# The kinds of live rows, which are also keys in a peer's view, and the values that the browser assumes at first.
FIRST_VALUES: dict[str, object] = {"timer": None, "ballot": None, "progress": {}, "machine": (), "variables": None}
TIMER_DIGITS = 4  # This is precise enough to draw a timer's arc, and timers are sent often.

Label = tuple[str, str]  # How one value of a state machine is displayed: its name, and a short text.


class LiveRows:
    """Remembers the live values that were sent to the browser, so that only changes need to be sent."""

    def __init__(self) -> None:
        self._sent: dict[str, dict[str, object]] = defaultdict(FIRST_VALUES.copy)  # By peer, and then by kind.

    def take_changes(self, view: JsonObject) -> JsonList:
        """Returns a row ``[time, kind, peer, value]`` for each value that has changed since the last call."""
        now = round(view["now"], TIME_DIGITS)
        rows = []
        for name, peer in view["peers"].items():
            sent = self._sent[name]
            for kind, first_value in FIRST_VALUES.items():
                value = peer.get(kind, first_value)
                if value == sent[kind]:
                    continue

                sent[kind] = value
                if kind == "timer" and value is not None:
                    value = [round(time, TIMER_DIGITS) for time in value]
                rows.append([now, kind, name, value])
        return rows


def mark_hidden_differences(network: Network, view: JsonObject) -> None:
    """Marks the state machine values in ``view`` that differ between peers even though their labels are equal.

    For example, two long lists can be shortened to the same text. The label of the second such value then becomes
    ``(name, text, 1)`` instead of ``(name, text)``, the third gets a 2, and so on. ``view`` is modified in place.
    """
    variants: dict[Label, _Variants] = defaultdict(_Variants)
    for name, machine in machines_of(network).items():
        peer = view["peers"][name]
        labels = peer["machine"]

        marked = []
        for label, value in zip(labels, _values_behind(labels, machine)):
            number = variants[label].add(value)
            marked.append((*label, number) if number else label)
        peer["machine"] = tuple(marked)


def _values_behind(labels: tuple[Label, ...], machine: StateMachine) -> list[object]:
    """Returns the value behind each label. This must be consistent with ``machine_texts``, which creates the labels."""
    values = [value for name, value in attributes(machine).items() if not name.startswith("_")]

    # If a machine consists of one small dict, each of its items has a label. A large dict has one label without a name.
    is_one_dict = len(values) == 1 and type(values[0]) is dict
    if is_one_dict and any(name for name, _ in labels):
        return list(values[0].values())
    return values


class _Variants:
    """The distinct values that share one label. They are kept in a list, since users' values need not be hashable."""

    def __init__(self) -> None:
        self._values: list[object] = []

    def add(self, value: object) -> int:
        """Adds ``value`` unless an equal one is known, and returns its position."""
        for position, known in enumerate(self._values):
            if _are_equal(value, known):
                return position
        self._values.append(value)
        return len(self._values) - 1


def _are_equal(value: object, other: object) -> bool:
    """Whether two user-defined values are equal. Objects without ``__eq__`` are compared by their attributes."""
    with suppress(Exception):  # For example, comparing two arrays does not produce a single truth value.
        if value == other:
            return True
    with suppress(Exception):
        return certainly_same(value, other) or same_value(value, other)
    return False
