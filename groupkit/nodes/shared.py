"""``Shared``: what the hosts of all nodes have in common, and where a cluster, a storm or a search hooks into them."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from groupkit.nodes.loop_guard import LoopGuard
from groupkit.nodes.requests import Requests
from groupkit.plain import plain_copy

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.nodes.messages import NodeMessage
    from groupkit.nodes.node import Names, Node


class Surroundings(Protocol):
    """Runs users' code with simulated ``time`` and ``random``, or watches it for calls of the real ones.

    ``cluster/protocols/surroundings.py`` implements this."""

    def make(self, host: NodeHost) -> object:
        """Returns ``host.make()``."""

    def adopt(self, host: NodeHost) -> dict[str, int]:
        """Learns the class of a new node. Returns the dict in which its host must count the calls of each handler."""

    def call(self, host: NodeHost, number: int, function: Callable[..., Any], *arguments: Any) -> object:
        """Returns ``function(*arguments)``, which calls a handler for the ``number``-th time."""


class Shared(Requests):
    """What all hosts of one cluster share: each other, the settings, and the requests of all clients."""

    # These defaults stand in the class, since the pickled searches of earlier versions lack them.
    around: Surroundings | None = None  # A cluster sets it, and a search has none.
    long_queue = sys.maxsize  # A storm lowers it, to notice a flood of messages.
    has_flooded = False  # A storm has ended the run because of such a flood.
    on_long_queue: Callable[[], None]  # Called when a node has sent, and at least ``long_queue`` events wait.

    def __init__(self, groups: Mapping[str, Names], latency: tuple[float, float]) -> None:
        super().__init__()
        self.groups = groups  # The peers of each named group, such as "acceptors".
        self.latency = latency  # The shortest and the longest delay of a message, for ``Node.latency``.
        self.hosts: dict[str, NodeHost] = {}  # By peer.
        self.classes: set[type[Node]] = set()  # Those that were checked for mistakes already.
        self.loop_guard = LoopGuard()

        # Called with the host, the name of the handler and its exception. A cluster kills the peer then.
        self.failed: Callable[[NodeHost, str, BaseException], None] = _ignore_failure
        # Called with a new node in place of its first ``on_start``, to begin with given logs.
        self.first_start: Callable[[Any], None] | None = None

        # A search changes these three.
        self.echo = True  # Whether what nodes print also appears on the screen.
        self.copy: Callable[[Any], Any] = plain_copy  # Copies what nodes get from messages and from the disk.
        # If set, it gets each message with its receiver in place of the links, and also sees those that a node sends
        # to itself. No timers are scheduled then.
        self.collect: Callable[[str, NodeMessage], None] | None = None


def _ignore_failure(host: NodeHost, handler_name: str, error: BaseException) -> None:
    """Does nothing. This is the default of ``Shared.failed``."""
