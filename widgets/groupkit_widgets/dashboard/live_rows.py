"""Builds the *live rows* of an update for the browser, such as the current values of each peer's state machine.

Live rows have the same layout as recorded events (*rows*), but are not in the recording. They are derived from the
*view*, which is the current state as returned by ``Network.view``.
"""

from __future__ import annotations

from collections import defaultdict

from groupkit_widgets.dashboard.update_schema import TIME_DIGITS, JsonList, JsonObject

# The kinds of live rows, which are also keys in a peer's view, and the values that the browser assumes at first.
FIRST_VALUES: dict[str, object] = {"timer": None, "ballot": None, "progress": {}, "machine": (), "variables": None}
TIMER_DIGITS = 4  # This is precise enough to draw a timer's arc, and timers are sent often.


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
