"""Users' own protocols, as the search sees them."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from traceback import walk_tb
from typing import Any, Final, NamedTuple

from groupkit.check import Operation
from groupkit.cluster.cluster import Cluster
from groupkit.cluster.invariants import UnderWay
from groupkit.cluster.network import nodes_of, run_of
from groupkit.cluster.protocols.nodes import classes_of
from groupkit.experiments.explore.live_run import STEP, pass_message
from groupkit.experiments.explore.models.copies import DICTS, PLAIN, SETS, Copier, content
from groupkit.experiments.explore.models.global_state import Outside, code_of, takes_elements
from groupkit.experiments.explore.models.model import Action, History, Link, Model, Numbers, Outcome
from groupkit.experiments.explore.randomness.draws import SMALL, Event
from groupkit.experiments.explore.randomness.outcomes import all_outcomes
from groupkit.experiments.explore.randomness.samples import Run, Samples
from groupkit.nodes.host import NodeHost, NodeMessage, Shared
from groupkit.nodes.node import Names, Node, empty_copy
from groupkit.nodes.requests import Attempt
from groupkit.plain import attributes as attributes_of
from groupkit.plain import plain_copy, set_state, short_repr
from groupkit.sim import faults, links
from groupkit.sim.process import Process
from groupkit.sim.world import World

CLIENT: Final = "client"  # code outside of the simulation
REPLIES: Final = ("answer", "refusal")
Call = tuple[str, Any, str, Any]  # (client, key, "request", "answer" or "refusal", value)


SAMPLE: Final = 5_000  # states and messages in which something that grows is looked for
STARTS: Final = 4_096  # combinations of what the peers draw at their start
MANY: Final = 100  # values of one attribute that are noticed


class _NodeState(NamedTuple):
    """One state of one node. Nothing in it is ever changed. ``keys``: how many keys it gave to requests of its own."""

    node: Node
    timers: dict[Any, Any]
    keys: int
    unordered: bool  # it has a set of several elements, whose order is another in each process
    due: Sequence[tuple[Action, int]]


class _Host(NodeHost):
    """Keeps what the present event has done besides its messages, such as printed lines."""

    notes: list[tuple[Any, ...]]

    def record(self, kind: str, *details: Any) -> None:
        self.notes.append((kind, *details))


class NodeModel(Model):
    """Nodes as a ``Model``. Each event runs in the ``NodeHost`` that also runs nodes in a live cluster."""

    hint = "give requests={'a': ...}, or allow timers=1"
    invariants: Sequence[Callable[..., Any]] = ()

    def __init__(self, peers: Any, node: Any, ignore: Sequence[str]) -> None:
        makes, groups = classes_of(peers, node)
        self.peers = sorted(makes)
        self._given = peers, node
        self._ignore = frozenset(ignore)
        self._world = World(0)
        self._shared = Shared(groups, (STEP, STEP))
        self._shared.echo = False
        self._shared.collect = self._collect
        self._shared.failed = self._failed
        self._hosts: dict[str, _Host] = {}
        self._ran: set[tuple[str, str]] = set()  # (peer, kind of message) of the handlers that have run
        self._making: dict[str, Event] = {}  # the first start of each peer, which begins with ``__init__``
        for peer in self.peers:
            near = next((names for names in groups.values() if peer in names), Names(self.peers))
            with Event(self.peers, {}) as self._making[peer]:
                self._hosts[peer] = _Host(self._world, Process(peer), makes[peer], near, self._shared, None)
        self.name = ", ".join(sorted({host.protocol for host in self._hosts.values()}))
        self._begun: dict[str, Mapping[Action, Outcome]] = {}
        self.known = {}
        self._clock_readers: set[str] = set()
        self._samples = {host.protocol: Samples(host.protocol, self._other_numbers) for host in self._hosts.values()}
        self.seconds: dict[int, dict[Action, tuple[float, float]]] = {}
        self._to_itself = False  # a node has sent a message to itself
        self.states = Numbers()
        self._messages = Numbers()
        self._timers = Numbers()
        self._requests: dict[int, Any] = {}  # what clients ask for
        self._attempts: dict[int, Attempt] = {}  # the same requests, as hosts know them
        self._calls = Numbers()  # (client, key, "request", "answer" or "refusal", value), for ``operations``
        # What the present event has done:
        self._now: Action | None = None
        self._running = ""
        self._sent: list[tuple[str, int]] = []
        self._replies: list[Call] = []
        self._error = ""
        # Sets from so many elements on have an order. Even an empty one counts in ``next(iter(others - self.asked))``.
        self._least = 0 if any(map(takes_elements, {type(host.node) for host in self._hosts.values()})) else 2
        self._checking = False  # whether it does the same with sets in another order
        self._outside = Outside(makes.values(), self._find_common())
        self.shared: Mapping[int, Any] = self._outside.shared
        self._copier = Copier(self.shared)
        self._other_order = Copier(self.shared, reorder=True)
        self._unordered: set[tuple[str, int]] = set()  # messages and requests with a set of several elements

    def _find_common(self) -> dict[str, Any]:
        """The objects that are attributes of several nodes, by name."""
        owners: dict[int, str] = {}
        found: dict[str, Any] = {}
        kept = []  # or another object could get the same id
        for host in self._hosts.values():
            for name, value in attributes_of(host.node).items():
                parts: dict[Any, Any] = {id(host.node): (-1, host.node)}
                content(value, parts)
                kept.append(parts)
                for key, part in parts.items():
                    if type(key) is int and owners.setdefault(key, host.id) != host.id:
                        found[f"{host.id}.{name}"] = part[1]
        return found

    def begin(self) -> Mapping[str, Mapping[Action, Outcome]]:
        """See ``Model``."""
        for peer in self.peers[len(self._begun) :]:
            found = self._outcomes(-1, Action("start", peer), self._start)
            if math.prod(map(len, [found, *self._begun.values()])) > STARTS:
                self._samples[self._hosts[peer].protocol].add("the draws at the start")
                found = dict(list(found.items())[:1])
            self._begun[peer] = found
        return self._begun

    def _start(self, action: Action) -> Run:
        host, made = self._hosts[action.peer], self._making.pop(action.peer, None)
        self._now = action
        if made is None:  # once more, with other draws
            host.keys, host.timers = 0, {}
            host.stand_still(lives=0)
        with made or Event(self.peers, {host.id: action.draws}) as event:
            return self._observed(host, event, self._run(host, host.begin if made else lambda: host.restart(True)))

    def act(self, state: int, action: Action) -> dict[Action, Outcome]:
        """See ``Model``."""
        return self._outcomes(state, action, lambda one: self._try(state, one))

    def _outcomes(self, state: int, action: Action, run: Callable[[Action], Run]) -> dict[Action, Outcome]:
        """Also notes the seconds of the timers. If several events lead to one state, the last one counts."""
        found = all_outcomes(action, run, self._samples[self._hosts[action.peer].protocol])
        for outcome in found.values():
            if outcome.state in self.seconds:
                self.seconds[outcome.state].update(outcome.timers)
            elif not outcome.error:
                due = self.timers(outcome.state)
                self.seconds[outcome.state] = {
                    one: outcome.timers.get(one) or self.seconds[state][one] for one, _ in due
                }
        return found

    def _try(self, state: int, action: Action) -> Run:
        with Event(self.peers, {action.peer: action.draws}) as event:
            found = self._observed(self._hosts[action.peer], event, self._happen(state, action, self._copier))
        if self.states.values[state].unordered or (action.kind, action.what) in self._unordered:
            self._compare(found[0], state, action)
        return found

    def _observed(self, host: NodeHost, event: Event, outcome: Outcome) -> Run:
        """Notes how the event that has just run used time and chance."""
        self._clock_readers |= event.clock_readers
        script = event.scripts.get(host.id)
        if script is not None:
            ignored = [attributes_of(host.node).get(name) for name in self._ignore]
            script.harmless = [*event.timeouts, *[value for value in ignored if type(value) in (int, float)]]
        if event.timers and not outcome.error:
            timers = {self._timer(host, key): seconds for key, seconds in event.timers.items() if key in host.timers}
            outcome = outcome._replace(timers=timers)
        return outcome, script

    def _timer(self, host: NodeHost, key: Any) -> Action:
        return Action("timer", host.id, self._timers.of(key, (key, host.timers[key])))

    def _other_numbers(self, one: int, other: int) -> set[str] | None:
        """The attributes in which two states differ, if these are floats or one int, as a drawn timeout is."""
        if one == other:
            return set()
        first, second = [self.states.values[state] for state in (one, other)]
        ours, theirs = [self._key(found.node, found.timers, found.keys)[0] for found in (first, second)]
        names = {name for name, _ in set(ours[1]) ^ set(theirs[1])}
        kinds = {type(attributes_of(found.node).get(name)) for found in (first, second) for name in names}
        return names if ours[2:] == theirs[2:] and (kinds <= {float} or (kinds == {int} and len(names) == 1)) else None

    def _happen(self, state: int, action: Action, copier: Copier) -> Outcome:
        before: _NodeState = self.states.values[state]
        self._now = action
        self._world.now += STEP  # a peer refuses to run too many handlers at one instant
        host = self._hosts[action.peer]
        host.keys = before.keys
        host.stand_still()
        self._shared.copy = plain_copy if copier is self._copier else lambda value: copier.copy(plain_copy(value), {})
        if action.kind == "restart":
            host.timers = {}
            host.node, host.disk = before.node, host.disk_of(before.node)
            return self._run(host, lambda: host.restart(False))
        host.node, host.timers = _copy(before, copier)
        if action.kind == "deliver":
            message = self._messages.values[action.what]
            self._ran.add((host.id, message.kind))
            fields, is_reply = message.fields, message.kind in REPLIES
            arrived = [(host.id, fields["key"], message.kind, fields["value"])] if is_reply else []
            return self._run(host, lambda: host.take(action.sender, message), arrived)
        if action.kind == "request":
            return self._run(host, lambda: self._ask(host, action.what))
        key, _ = self._timers.values[action.what]
        return self._run(host, lambda: host.fire(key, host.timers[key]))

    def request(self, peer: str, value: Any) -> Action:
        """See ``Model``."""
        host = self._hosts[peer]
        if not hasattr(host.node, "on_client_request"):
            raise TypeError(f"{host.protocol} takes no requests: define on_client_request(self, request, value)")
        number = len(self._requests) + 1
        self._requests[number] = value
        seen: dict[Any, Any] = {}
        content(value, seen)
        if seen.get(SETS, -1) >= self._least:
            self._unordered.add(("request", number))
        self._attempts[number] = Attempt(
            peer, lambda kind, result: self._replies.append((CLIENT, number, kind, result))
        )
        return Action("request", peer, number)

    def asked(self, request: Action) -> Any:
        """See ``Model``."""
        return self._requests[request.what]

    def is_unchanged(self, state: int) -> bool:
        """See ``Model``."""
        found: _NodeState = self.states.values[state]
        return self.states.find(self._key(found.node, found.timers, found.keys)[0]) == state

    def under_way(self, link: Link, message: int) -> UnderWay:
        """See ``Model``."""
        found = self._messages.values[message]
        return UnderWay(*link, found.kind, found.fields)

    def operations(self, history: History) -> list[Operation]:
        """See ``Model``."""
        found: dict[Any, Operation] = {}
        refused: set[Any] = set()
        for now, group in enumerate(history):
            for number in group:
                client, key, what, value = self._calls.values[number]
                name = client, key
                if what == "request":
                    found.setdefault(name, Operation(client, float(now), None, value))
                    refused.discard(name)
                elif what == "refusal":
                    refused.add(name)
                elif found[name].ret is None:
                    found[name] = replace(found[name], ret=float(now), output=value)
        return [one for name, one in found.items() if one.ret is not None or name not in refused]

    def unused(self) -> list[str]:
        """See ``Model``."""
        found: dict[str, bool] = {}
        for peer, host in self._hosts.items():
            for name in dir(type(host.node)):
                if name.startswith("on_") and name != "on_start":
                    handler = f"{host.protocol}.{name}"
                    found[handler] = found.get(handler, False) or (peer, name.removeprefix("on_")) in self._ran
        return [handler for handler, ran in found.items() if not ran]

    def running(self) -> str:
        """See ``Model``."""
        return "an invariant or the goal" if self._now is None else f"the event '{self.sentence(self._now.event)}'"

    def notes(self) -> Iterator[str]:
        """See ``Model``."""
        self._check_outside()
        yield from self._clocks()
        yield from self.samples()

    def warnings(self, checks: Sequence[Callable[..., Any]] = ()) -> dict[str, str]:
        """See ``Model``."""
        found = dict.fromkeys(self._clocks(), "Use timers, or try storms")
        for samples in self._samples.values():
            readers = code_of([*checks, *[host.node for host in self._hosts.values()]])
            found |= dict.fromkeys(samples.warnings(readers), f"Draw from at most {SMALL} results, or try storms")
        return found

    def _clocks(self) -> Iterator[str]:
        for name in sorted(self._clock_readers):
            yield f"{name} uses self.now, which stands still: what depends on the time was not tried"

    def samples(self) -> Iterator[str]:
        """See ``Model``."""
        for name in sorted(self._samples):
            yield from self._samples[name].sentences()

    def assumptions(self) -> Iterator[str]:
        """See ``Model``."""
        if self._to_itself:
            yield "a message that a peer sends to itself arrives at once, and is never lost"
        yield from self.samples()
        yield from self._clocks()

    def growing(self) -> Iterator[str]:
        """See ``Model``."""
        states = list(self.states.keys())[-SAMPLE:]
        for name in dict.fromkeys(name for _, own, *_ in states for name, _ in own):
            values = {dict(own).get(name) for _, own, *_ in states}
            others = {(peer, tuple([one for one in own if one[0] != name]), *more) for peer, own, *more in states}
            if len(values) >= MANY and len(values) + 3 * len(others) < 2 * len(states):
                yield (
                    f"self.{name} has {len(values):,} different values, so most states are new: if nothing depends on "
                    f"it, leave it out with ignore={name!r}"
                )
        messages = list(self._messages.keys())[-SAMPLE:]
        found: dict[tuple[str, str], set[Any]] = {}
        number = Counter(kind for kind, _ in messages)
        for kind, (_, *fields) in messages:
            for name, value in fields:
                found.setdefault((kind, name), set()).add(value)
        for (kind, name), values in found.items():
            if len(values) >= MANY and 2 * len(values) > number[kind]:
                yield f"the field {name!r} of {kind!r} has {len(values):,} different values: a run may never end"

    def describe(self, action: Action) -> str:
        """See ``Model``."""
        if action.kind == "timer":
            _, timer = self._timers.values[action.what]
            given = [short_repr(value) for value in timer.arguments]
            given += [f"{name}={short_repr(value)}" for name, value in timer.named.items()]
            call = f"{timer.method}({', '.join(given)})" if given else timer.method
            return f"the timer {call} of {action.peer} runs out"
        if action.kind == "request":
            return short_repr(self._requests[action.what])
        return repr(self._messages.values[action.what])

    # One event.

    def _run(self, host: _Host, event: Callable[[], None], arrived: Sequence[Call] = ()) -> Outcome:
        """Run ``event`` to its end. ``arrived``: the reply that it begins with."""
        self._running, self._sent, self._replies, self._error = host.id, [], [], ""
        host.notes = []
        self._shared.operations = {}
        self._shared.attempts = dict(self._attempts)
        try:
            event()
        except BaseException:  # the stop button, in the midst of a handler
            host.discard()
            raise
        if self._error:
            return Outcome(-1, error=self._error, notes=host.notes)
        made = [(client, key, "request", one.value) for (_, client, key), one in self._shared.operations.items()]
        calls = [
            (turn, self._calls.of(content(call), call))
            for turn, group in ((1, arrived), (0, made), (1, self._replies))
            for call in group
        ]
        if not self._outside.many:
            self._check_outside()
        self._now = None
        notes = (*host.notes, *[(kind, key, value) for _, key, kind, value in self._replies])
        return Outcome(-1 if self._checking else self._number(host), self._sent, calls, notes=notes)

    def _check_outside(self) -> None:
        name = self._outside.changed()
        if name:
            raise TypeError(
                f"a handler of {self.name} changes {name}, which all nodes and all branches of the search share: keep "
                "it in an attribute that __init__ sets, such as self.seen = []"
            )

    def _ask(self, host: NodeHost, number: int) -> None:
        self._ran.add((host.id, "client_request"))
        self._shared.tried = number - 1
        host.ask(plain_copy(self._requests[number]), number, self._attempts[number].done)

    def _failed(self, host: NodeHost, where: str, error: BaseException) -> None:
        frames = [(at.f_code.co_filename, line, at.f_code.co_name) for at, line in walk_tb(error.__traceback__)]
        host.record("raised", "\n".join([f"{type(error).__name__}: {error}", *getattr(error, "__notes__", ())]), frames)
        self._error = f"{host.id} has stopped: {host.protocol}.{where} raised {type(error).__name__}: {error}"

    def _collect(self, receiver: str, message: NodeMessage) -> None:
        """The node that runs has sent ``message``, perhaps to itself."""
        if receiver == self._running:
            self._to_itself = True
            self._hosts[receiver].record("own", message)
            self._ran.add((receiver, message.kind))
            return
        seen: dict[Any, Any] = {}
        key = (message.kind, content(message.fields, seen))
        number = self._messages.find(key)
        if number is None:
            if self._checking:
                message = NodeMessage(message.kind, self._copier.copy(message.fields, {}))
            number = self._messages.of(key, message)
            if seen.get(SETS, -1) >= self._least:
                self._unordered.add(("deliver", number))
        self._sent.append((receiver, number))

    def _number(self, host: NodeHost) -> int:
        """The number of the state that the host is in now."""
        key, seen = self._key(host.node, host.timers, host.keys)
        number = self.states.find(key)
        if number is not None:
            return number
        due = [(self._timer(host, key), 1) for key in sorted(host.timers, key=str)]
        unordered = seen.get(SETS, -1) >= self._least or (self._other_order.dicts and DICTS in seen)
        return self.states.of(key, _NodeState(host.node, host.timers, host.keys, unordered, due))

    def _key(self, node: Node, timers: dict[Any, Any], keys: int, ordered: bool = True) -> tuple[Any, dict[Any, Any]]:
        """What makes one state of a node differ from another, and the objects that ``content`` has seen."""
        attributes, seen = attributes_of(node), {id(node): (-1, node)}
        own = [
            (name, value if type(value) in PLAIN else content(value, seen, self.shared, ordered))
            for name, value in sorted(attributes.items())
            if name not in self._ignore
        ]
        due = []
        for key in sorted(timers, key=str):
            timer, more = timers[key], None
            if timer.arguments or timer.named or id(timer.function) not in self.shared:
                more = content([timer.function, timer.arguments, timer.named], seen, self.shared, ordered)
            due.append((key, more))
        return (node.id, tuple(own), tuple(due), keys), seen

    def _compare(self, outcome: Outcome, state: int, action: Action) -> None:
        """Refuse a handler that does something else if sets have another order."""
        self._checking = True
        try:
            with Event(self.peers, {action.peer: action.draws}):
                other = self._happen(state, action, self._other_order)
        finally:
            self._checking = False
        if bool(other.error) == bool(outcome.error):
            if outcome.error:
                return
            host, found = self._hosts[action.peer], self.states.values[outcome.state]
            for ordered in (True, False):
                one = self._key(found.node, found.timers, found.keys, ordered)[0], self._shown(outcome, ordered)
                two = self._key(host.node, host.timers, host.keys, ordered)[0], self._shown(other, ordered)
                if one == two:
                    return
                self._other_order.dicts = True  # a dict got its order from a set: nothing may depend on it either
        raise TypeError(
            f"{self._hosts[action.peer].protocol} depends on the order of a set, which is another one in each process "
            f"(when {self.sentence(action.event)}): sort it first, such as min(...) or sorted(...)"
        )

    def _shown(self, outcome: Outcome, ordered: bool) -> Any:
        """What others notice of an event."""
        if ordered:
            return list(outcome.sent), sorted(outcome.calls)
        sent = [(receiver, self._messages.values[number]) for receiver, number in outcome.sent]
        calls = [(turn, content(self._calls.values[number], ordered=False)) for turn, number in outcome.calls]
        return [(receiver, one.kind, content(one.fields, ordered=False)) for receiver, one in sent], set(calls)

    # The same in a live cluster.

    def live(self, invariants: Sequence[Callable[..., Any]], starts: Sequence[Action]) -> Any:
        """See ``Model``."""
        peers, node = self._given
        with Event(self.peers, {start.peer: start.draws for start in starts}):
            return Cluster(peers, node=node, seed=0, pace=math.inf, latency=STEP, invariants=invariants)

    def find(self, message: links.InFlight) -> int | None:
        """See ``Model``."""
        return self._messages.find((message.kind, content(message.payload)))

    def repeat(self, cluster: Any, action: Action, message: int) -> None:
        """See ``Model``."""
        for host in nodes_of(cluster).hosts.values():
            host.postpone(STEP)
        host, world = nodes_of(cluster).host(action.peer), run_of(cluster).world
        host.stand_still()
        with Event(self.peers, {host.id: action.draws}):
            if action.sender:
                pass_message(world, action, message)
            elif action.kind == "request":
                host.ask(plain_copy(self._requests[action.what]), action.what, lambda *reply: None)
            elif action.kind == "timer":
                key, _ = self._timers.values[action.what]
                host.fire(key, host.timers[key])
            elif action.kind != "start":
                faults.kill(world, action.peer)
                if action.kind == "restart":
                    faults.restart(world, action.peer)
        host.random.setstate(world.seeds.of_peer(host.id, 0).getstate())  # for events after the last step


def _copy(state: _NodeState, copier: Copier) -> tuple[Node, dict[Any, Any]]:
    """The node and its timers, which may hold the same objects."""
    node = state.node
    copy = empty_copy(node)
    memo: dict[int, Any] = {id(node): copy}
    own = attributes_of(node)
    set_state(copy, {name: value if type(value) in PLAIN else copier.copy(value, memo) for name, value in own.items()})
    timers = dict(state.timers)
    for key, timer in timers.items():
        if timer.arguments or timer.named:
            arguments, named = copier.copy(timer.arguments, memo), copier.copy(timer.named, memo)
            timers[key] = type(timer)(timer.method, timer.function, arguments, named, timer.due)
    return copy, timers
