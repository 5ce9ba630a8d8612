"""Decides whether a design of ``two_phase_family.py`` is safe, with a model checker that uses no code of groupkit.

Any message that was ever sent may arrive at any time, any number of times or never. Peers restart any number of times,
and timers expire in any order. There are only two workers, so a design that needs three to go wrong counts as safe.
"""

from functools import cache
from typing import NamedTuple

from tests.exercises.builtin.two_phase_family import classes

PEERS = ("boss", "a", "b")
START = ("on_start",)


class Local(NamedTuple):
    """The state of one peer."""

    decision: str | None = None
    attributes: frozenset = frozenset()  # those that differ from the class's defaults, as (name, value)
    timers: frozenset = frozenset()  # the names of their methods


class AbstractNode:
    """Takes the place of ``Node``, and collects what a handler does. A message is (receiver, kind, sender, *fields)."""

    __slots__ = ("__dict__", "id", "others", "sent", "timers")

    def send(self, to, kind, **fields):
        receivers = [to] if isinstance(to, str) else to
        self.sent |= {(receiver, kind, self.id, *fields.values()) for receiver in receivers}

    def broadcast(self, kind, **fields):
        self.send(self.others, kind, **fields)

    def after(self, seconds, method):
        self.timers |= {method.__name__}

    def answer(self, request, result):
        self.sent |= {("client", result)}


@cache
def why_unsafe(design):
    """Returns why a design is unsafe, or "" if it is safe."""
    boss, worker = classes(design, AbstractNode)

    @cache
    def step(peer, local, event):
        return _step((boss if peer == "boss" else worker)(), peer, local, event)

    return _search(step, no=("b",)) or _search(step, no=())


def _step(node, peer, local, event):
    """Returns a peer's state after an event, which is (method, *arguments), and the messages that the peer sends."""
    method, *arguments = event
    if event == START:
        local = Local(attributes=[(name, value) for name, value in local.attributes if name in node.durable])
    vars(node).update(local.attributes)
    node.id, node.others = peer, [other for other in PEERS if other != peer]
    node.sent, node.timers = frozenset(), local.timers - {method}

    getattr(node, method)(*arguments)
    changed = [(name, value) for name, value in vars(node).items() if value != getattr(type(node), name)]
    return Local(node.decision, frozenset(changed), node.timers), node.sent


def _search(step, no):
    """Visits each state, which consists of the peers' states and all messages that were sent."""
    (boss, *workers), sent_at_start = zip(*[step(peer, Local(), START) for peer in PEERS], strict=True)
    boss, sent = step("boss", boss, ("on_client_request", "request", no))
    queue = [((boss, *workers), sent.union(*sent_at_start))]
    seen = set(queue)
    for peers, messages in queue:
        responses = {message[1] for message in messages if message[0] == "client"}
        decisions = {local.decision for local in peers if local.decision} | responses
        if no and "commit" in decisions:
            return "a commit despite a no"
        if len(decisions) > 1:
            return "different decisions"

        for successor in _successors(step, peers, messages):
            next_peers, _ = successor
            if any(old.decision not in (None, new.decision) for old, new in zip(peers, next_peers, strict=True)):
                return "a decision is lost or changed"
            if successor not in seen:
                seen.add(successor)
                queue.append(successor)
    return ""


def _successors(step, peers, messages):
    successors = []
    for index, (peer, local) in enumerate(zip(PEERS, peers, strict=True)):
        arrivals = [(f"on_{kind}", *rest) for receiver, kind, *rest in messages if receiver == peer]
        for event in [START, *[(timer,) for timer in local.timers], *arrivals]:
            after, sent = step(peer, local, event)
            if after != local:
                successors.append(((*peers[:index], after, *peers[index + 1 :]), messages | sent))
            elif not sent <= messages:  # More messages only allow more, so this successor is enough.
                return [(peers, messages | sent)]
    return successors
