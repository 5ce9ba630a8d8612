"""Lets a widget keep showing the response to a request after a reload.

A reload fails the futures of the earlier run, and makes each recorded request again. A *follower* is a function that
receives the future of such a repeated request.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from groupkit.cluster.network import Network
    from groupkit.runtime.futures import Wait
    from groupkit.sim.recorder import Recorder

    Follower = Callable[[Network, Wait[Any]], None]

# For each recording, the followers by the positions of their requests in ``inputs``.
_followers: Final[WeakKeyDictionary[Recorder, dict[int, Follower]]] = WeakKeyDictionary()


def follow_last_request(recording: Recorder, follower: Follower) -> None:
    """Makes each reload call ``follower`` for the request that was recorded last. It must not refer to the run."""
    _followers.setdefault(recording, {})[len(recording.inputs) - 1] = follower


class RepeatedRequests:
    """Collects the futures that the followers of ``recording`` want, while a playback repeats its calls."""

    def __init__(self, recording: Recorder) -> None:
        self._followers = _followers.get(recording, {})
        self._responses: list[tuple[Follower, Wait[Any]]] = []

    def add(self, position: int, repeated: Recorder, response: Wait[Any] | None) -> None:
        """Notes that the call at ``position`` has just been repeated. If that was impossible, ``response`` is None."""
        if position in self._followers and response is not None:
            follow_last_request(repeated, self._followers[position])
            self._responses.append((self._followers[position], response))

    def notify(self, network: Network) -> None:
        """Calls the followers, in the order of their requests. ``network`` has the new run."""
        for follower, response in self._responses:
            follower(network, response)
        self._responses.clear()
