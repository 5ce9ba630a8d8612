"""The service that lessons 6 to 10 replicate: a number that clients can read, overwrite and add to.

Lessons 6 and 8 define ``perform`` and ``OneServer`` in their cells, and later lessons import them from here.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit import CommandError, OutcomeUnknown, Peer

__all__ = ["ADD", "READ", "OneServer", "ask", "perform"]

READ: Final = ("read",)
ADD: Final = ("add", 1)


def perform(value: Any, call: tuple[Any, ...]) -> tuple[Any, Any]:
    """Returns the new value and the response."""
    match call:
        case ("read",):
            return value, value
        case ("write", new):
            return new, "ok"
        case ("add", amount):
            return value + amount, value + amount
    raise ValueError(f'call must be ("read",), ("write", value) or ("add", amount), not {call!r}')


async def ask(peer: Peer, call: tuple[Any, ...]) -> Any:
    """Sends a request, and waits up to two seconds. Returns the response, "no response" or "refused"."""
    try:
        return await peer.request(call, timeout=2)
    except OutcomeUnknown:
        return "no response"
    except CommandError:
        return "refused"


class OneServer:
    """A model for the linearizability checker, which describes how a single server would respond."""

    init = 0

    def step(self, value: Any, call: tuple[Any, ...], answer: Any) -> tuple[bool, Any]:
        """Returns whether the response is correct, and the next value."""
        value, expected = perform(value, call)
        return answer == expected, value
