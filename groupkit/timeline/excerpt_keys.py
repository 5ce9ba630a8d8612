"""Chooses the keys under which an excerpt stores its own data in ``meta``.

The usual keys are "window" and "restated". Users can add their own items to ``meta``, and may have taken one of these
names. Their item then stays as it is, and the excerpt uses a key with the prefix "groupkit_" instead.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def window_key(meta: Mapping[str, Any]) -> str:
    """Returns the key of the outages that an excerpt takes from the whole run; see ``analysis/stored_outages.py``."""
    match meta:
        case {"window": {"start": _, "end": _, "run_end": _}}:
            return "window"
        case {"window": _} | {"groupkit_window": _}:
            return "groupkit_window"
    return "window"


def restated_key(meta: Mapping[str, Any]) -> str:
    """Returns the key of an excerpt's start time and its number of restated rows; see ``recording.restated_rows``."""
    match meta:
        case {"excerpt": _, "restated": [float() | int(), int()]} if "groupkit_restated" not in meta:
            return "restated"
        case {"restated": _} | {"groupkit_restated": _}:
            return "groupkit_restated"
    return "restated"
