"""Remembers when the user last interfered with a cluster by pressing *Play*, *Recover* or *Write*.

The recording cannot tell a click from the same call in a cell. The lessons need that difference, to find out whether
an experiment still is the one that their text describes.
"""

from __future__ import annotations

import weakref
from typing import Final, Literal

from groupkit import Network
from groupkit.cluster.network import run_of
from groupkit_widgets.dashboard.pages import Request

Button = Literal["Play", "Recover", "Write"]

_latest_clicks: Final[weakref.WeakKeyDictionary[Network, dict[Button, float]]] = weakref.WeakKeyDictionary()


def button_of(network: Network, request: Request) -> Button | None:
    """Returns the button that an action stands for, if any. Call this before the action is performed.

    "Play" includes *Next change* and *Step*. These count only while a cell has paused the clock until the next
    ``await``, because ending the user's own *Pause* changes nothing.
    """
    match request:
        case {"do": "resume" | "step"} if run_of(network).pump.on_foreground_await is not None:
            return "Play"
        case {"do": "recover"}:
            return "Recover"
        case {"do": "write"} | {"do": "send", "mode": "write"}:
            return "Write"
    return None


def note_click(network: Network, button: Button) -> None:
    """Records that a button has been pressed at the current virtual time."""
    _latest_clicks.setdefault(network, {})[button] = run_of(network).world.now


def pressed_since(network: Network, time: float) -> list[Button]:
    """Returns the buttons that were pressed at or after this virtual time, in any widget."""
    return [button for button, latest in _latest_clicks.get(network, {}).items() if latest >= time]
