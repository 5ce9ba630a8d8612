"""Holds the messages and replies that a node's handlers have sent, until the node's disk has been written.

Messages are checked and copied when they are added, so that any error points to the line of the user's ``send`` call.
They are sent in the order of their receivers' names. A handler that iterates over a set of peers therefore produces the
same run in every Python process, even though the order of the set varies.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from groupkit.nodes.class_checks import check_message
from groupkit.nodes.messages import ANSWER, CLIENT_REQUEST, RESERVED, NodeMessage, adapter_message, plain_message
from groupkit.nodes.sent_lists import SentLists
from groupkit.plain import plain_copy, short_repr
from groupkit.sim.faults import UnknownPeer

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost
    from groupkit.nodes.requests import Request


@dataclass(slots=True)
class _Reply:
    """The reply to a request from outside the simulation, such as from a notebook cell."""

    request: Request
    outcome: str  # ``ANSWER`` or ``REFUSAL``.
    value: object


class Outbox:
    """The messages and replies of one node that have not been sent yet."""

    __slots__ = ("_checked_shapes", "_host", "_replies", "_sent_lists", "to_itself", "to_others")

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self.to_others: list[tuple[str, NodeMessage]] = []  # Each message with its receiver.
        self.to_itself: list[NodeMessage] = []  # These bypass the links. The host handles them within the same event.
        self._replies: list[_Reply] = []

        self._sent_lists = SentLists()
        # Checking a handler's signature is slow, so each receiving class is checked only once for each *shape* of
        # message. A shape is the message's kind, followed by the names of its fields.
        self._checked_shapes: set[tuple[type, tuple[str, ...]]] = set()

    def add_message(self, receivers: Iterable[str], kind: str, fields: dict[str, Any]) -> None:
        """Adds one message for all ``receivers``. Raises an error at the first that is unknown or cannot handle it."""
        hosts = self._host.shared.hosts
        shape = (kind, *fields)
        message: NodeMessage | None = None

        for name in receivers:
            if not isinstance(name, str) or name not in hosts:
                raise self._unknown_peer_error(name)
            node_class = type(hosts[name].node)
            if (node_class, shape) not in self._checked_shapes:
                check_message(node_class, kind, fields)
                self._checked_shapes.add((node_class, shape))

            if message is None:
                message = self._new_message(name, kind, fields)
            if name == self._host.id:
                self.to_itself.append(message)
            else:
                self.to_others.append((name, message))

    def _new_message(self, first_receiver: str, kind: str, fields: dict[str, Any]) -> NodeMessage:
        host = self._host
        message: NodeMessage
        if host.has_adapter and kind not in RESERVED:
            message = adapter_message(kind, fields, host)
        else:
            message = plain_message(kind, fields, self._sent_lists, first_receiver)
        host.shared.loop_guard.add_to_chain(message)
        return message

    def _unknown_peer_error(self, name: object) -> Exception:
        host = self._host
        if not isinstance(name, str):
            return TypeError(f"a peer is named by text, such as {host.id!r}, not {short_repr(name)}")
        if name in host.groups:
            return UnknownPeer(f"{name!r} is a group: send to one of its peers, or to all, self.groups[{name!r}]")
        return UnknownPeer(f"there is no peer {name!r} here; the peers are: {', '.join(sorted(host.shared.hosts))}")

    def add_reply(self, request: Request, outcome: str, value: object) -> None:
        """Adds the reply to a request from outside the simulation. ``outcome`` is ``ANSWER`` or ``REFUSAL``."""
        self._replies.append(_Reply(request, outcome, plain_copy(value, f"the {outcome}")))

    def clear(self) -> None:
        """Discards all messages and replies."""
        self.to_others.clear()
        self.to_itself.clear()
        self._replies.clear()

    def send(self) -> None:
        """Sends the messages to other peers, and then the replies. The disk must have been written already."""
        if self.to_others:
            self._send_messages()
        if self._replies:
            self._send_replies()

    def _send_messages(self) -> None:
        host, shared, world = self._host, self._host.shared, self._host.world
        messages, self.to_others = self.to_others, []
        if len(messages) > 1:
            messages.sort(key=itemgetter(0))  # The sort is stable, so the messages to one receiver keep their order.

        if shared.collect is not None:  # A search (``explore``) has no links.
            for name, message in messages:
                shared.collect(name, message)
            return

        for name, message in messages:
            if message.kind == CLIENT_REQUEST:
                self._hand_over(message.fields["attempt"], name)
            receiver = shared.hosts[name]
            world.send(world.link(host.id, name), receiver.receive, receiver, message, host.recorder)

        if len(world.heap) >= shared.long_queue:
            shared.on_long_queue()

    def _hand_over(self, attempt_number: int, receiver: str) -> None:
        """Notes that ``receiver`` now holds a forwarded request, so that the caller's wait ends if it crashes."""
        attempt = self._host.shared.attempts.get(attempt_number)
        if attempt is not None:  # There is none if the client is a node, or has stopped waiting.
            attempt.peer = receiver

    def _send_replies(self) -> None:
        """Delivers the replies to the callers that are still waiting, in the order of their requests."""
        shared, now = self._host.shared, self._host.world.now
        replies, self._replies = self._replies, []
        replies.sort(key=lambda reply: reply.request.attempt)

        for reply in replies:
            request = reply.request
            if request.attempt not in shared.attempts:
                continue
            if reply.outcome == ANSWER:
                shared.answered(request.client, request.key, reply.value, now, attempt=request.attempt)
            shared.finish(request.attempt, reply.outcome, reply.value)
