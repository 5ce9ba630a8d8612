"""Users' own protocols: the peers of a ``Cluster`` that run ``Node`` classes."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from html import escape
from inspect import signature
from typing import TYPE_CHECKING, Any, Final, NoReturn

from groupkit.arguments import seconds
from groupkit.cluster import html_tables
from groupkit.cluster.client_history import NodeHistory, operation_of
from groupkit.cluster.errors import NodeFailed, Offline, OutcomeUnknown, OutcomeUnknownTimeout, Refused
from groupkit.cluster.peer import checked_peers
from groupkit.cluster.waits import obstacles
from groupkit.cluster.waits.when import LED
from groupkit.nodes.host import NodeHost, Shared, kept_copy
from groupkit.nodes.node import Names, Node, Nodes
from groupkit.nodes.requests import check_key
from groupkit.plain import attributes, checked, plain_copy, short_repr
from groupkit.runtime.futures import Wait, set_timeout
from groupkit.runtime.notebook.interrupts import stop_button_for
from groupkit.sim import faults
from groupkit.timeline.sentences import reason_text, value_text

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.cluster.run import Run
    from groupkit.timeline.timeline import Timeline

GROUP: Final = "nodes"  # the key of the one group in ``Process.hosts``


class NodeProtocol:
    """The peers of a cluster, each with a node of a user's class. ``machine``: what makes the nodes."""

    __slots__ = ("_groups", "_led", "_makes", "_run", "_shared", "hosts", "machine", "names")

    def __init__(self, peers: Any, node: Any) -> None:
        self._makes, self._groups = classes_of(peers, node)
        self.names = list(self._makes)
        self.machine: Any = node if node is not None else dict(peers)
        self.hosts: dict[str, NodeHost] = {}
        self._led: list[NodeHost] = []

    def start(self, run: Run) -> None:
        """``run`` has begun. There are no nodes yet."""
        self._run = run
        run.pump.captures = True

    def build(self) -> None:
        """Make the nodes, and let them begin."""
        run, world = self._run, self._run.world
        recorder = run.record(GROUP, self._described)
        self._shared = Shared(self._groups, world.built.extremes())
        self._shared.failed = self._node_failed
        for name, make in self._makes.items():
            near = next((names for names in self._groups.values() if name in names), Names(self._makes))
            host = NodeHost(world, world.processes[name], make, near, self._shared, recorder)
            self.hosts[name] = world.processes[name].hosts[GROUP] = host
            run.pump.stop_button = run.pump.stop_button or stop_button_for(host.node, run.clock.pause)
        self._led = [host for host in self.hosts.values() if all(hasattr(host.node, name) for name in LED)]
        if recorder is not None:
            recorder.meta["attributes"] = sorted({name for host in self.hosts.values() for name in _known(host)})
        for host in self.hosts.values():
            if host.running:
                host.begin()

    def _described(self) -> dict[str, Any]:
        """The ``meta`` of the recorder, as JSON data."""
        makes = self._makes.values()
        return {
            "seed": self._run.world.seeds.seed,
            "peers": self.names,
            "groups": {name: list(names) for name, names in self._groups.items()},
            "protocol": ", ".join(sorted({getattr(make, "__name__", "a function") for make in makes})),
            **self._run.world.built.as_meta(),
            "cluster": True,
        }

    # -- one peer

    def host(self, peer: str) -> NodeHost:
        """The host of a peer."""
        return self.hosts[peer]

    def node(self, peer: str) -> tuple[str, dict[str, Any], type]:
        """The name, the attributes and the class of what ``cluster[peer].node`` shows."""
        host = self.hosts[peer]
        given = {name: getattr(host, name) for name in ("id", "peers", "others", "groups", "latency")}
        own = {name: kept_copy(value) for name, value in attributes(host.node).items()}
        return repr(host.node), {**given, "now": host.clock(), **own}, type(host.node)

    def group(self, network: Any, peer: str) -> NoReturn:
        """Only peers of groupkit's own Raft have one."""
        self.groups(network, peer)

    def groups(self, network: Any, peer: str) -> NoReturn:
        """Only peers of groupkit's own Raft have them."""
        raise TypeError(
            f"{peer} runs {self.hosts[peer].protocol}, and only groupkit's own Raft has groups: see "
            f"cluster[{str(peer)!r}].node, or ask it with request(value)"
        )

    def request(self, peer: str, value: Any, timeout: float | None, key: Any) -> Wait[Any]:
        """See ``Peer.request``."""
        host, run, text = self.hosts[peer], self._run, short_repr(value)
        checked(value, lambda: "the request")
        checked(key, lambda: "the key")
        check_key(key)
        after = None if timeout is None else seconds(timeout, "timeout")
        what = f"request({text}) to {peer}"
        run.pump.check_caller(what)
        if not hasattr(host.node, "on_client_request"):
            raise TypeError(f"{host.protocol} takes no requests: define on_client_request(self, request, value)")
        run.journal_request("request", peer, plain_copy(value), key, timeout=after)
        wait: Wait[Any] = Wait(run.pump, what)
        wait.obstacle = lambda: "" if run.changes_later() else obstacles.stopped(host.process)
        if host.failure is not None:
            wait.fail(host.failure)
            return wait
        if not host.process.alive:
            wait.fail(Offline(f"{peer} is down, so {text} was not asked: restart it, or ask another peer", (value,)))
            return wait

        def done(outcome: str, result: Any) -> None:
            if outcome == "answer":
                wait.resolve(kept_copy(result))
            elif outcome == "refusal":
                wait.fail(Refused(f"{peer} refused {text}: {short_repr(result)}", (value,), result))
            elif outcome == "failed":
                wait.fail(result)
            else:
                why = reason_text(result)
                wait.fail(OutcomeUnknown(f"{text} was not answered: {why}. It may have taken effect", (value,)))

        number = host.ask(plain_copy(value), key, done)
        if after is not None:

            def late() -> BaseException:
                self.give_up(number)
                return OutcomeUnknownTimeout(f"{text} was not answered within {after:g} virtual seconds", (value,))

            set_timeout(run.pump, wait, after, late)
        run.touched()
        return wait

    def give_up(self, number: int) -> None:
        """A client no longer waits for the answer to its attempt."""
        self._run.journal("give_up", number)
        self._shared.attempts.pop(number, None)

    def _node_failed(self, host: NodeHost, where: str, error: BaseException) -> None:
        """An exception in a handler: its peer stops, and everybody who awaits something gets it."""
        raised = f"{type(error).__name__}: {error}"
        failure = NodeFailed(f"{host.id} has stopped: {host.protocol}.{where} raised {raised}", host.id, where)
        failure.__cause__ = error
        host.failure = failure
        for number in self._shared.held_by(host.id):
            self._shared.finish(number, "failed", failure)
        faults.kill(self._run.world, host.id, ("handler_failed", where, raised))
        self._run.pump.interrupt(failure)

    # -- what conditions, futures and tables ask

    @property
    def quorum(self) -> NoReturn:
        """Only groupkit's own Raft has one."""
        raise TypeError("quorum belongs to groupkit's own Raft; this cluster runs a protocol of your own")

    def check_newcomer(self, name: Any) -> None:
        """No peer has this name, and none can be added."""

    def add_peer(self, name: str | None, place: str | None) -> NoReturn:
        """Not possible: nodes know the names of all peers from the beginning."""
        self._run.pump.check_caller("add_peer()")
        raise TypeError(
            "add_peer() is for groupkit's own Raft. The peers of a protocol of your own are named when the cluster is "
            "made: Cluster(4, node=...). To let one join later, kill it at the beginning and restart it"
        )

    def led(self) -> list[NodeHost]:
        """The hosts of the peers that follow leaders."""
        return self._led

    def need(self, what: str, *names: str) -> None:
        """Refuse ``what`` unless some class has these attributes."""
        lacking = {}
        for host in self.hosts.values():
            missing = [name for name in names if not hasattr(host.node, name)]
            if not missing:
                return
            lacking[host.protocol] = missing
        why = " and ".join([f"{protocol} has no {', '.join(missing)}" for protocol, missing in lacking.items()])
        raise TypeError(
            f"{what} needs nodes with the attributes {', '.join(names)}, but {why}. To wait for something else, use "
            "cluster.when().holds(condition)"
        )

    def voters_of(self, leader: Node) -> Names:
        """The peers that vote with the node ``leader``; empty: all, since only this protocol knows it."""
        return Names()

    def nodes(self) -> Nodes:
        """What conditions and invariants look at."""
        hosts = self.hosts.values()
        return Nodes([h.node for h in hosts if h.process.alive], [h.id for h in hosts if not h.process.alive])

    def obstacle(self, outcome: str) -> str:
        """Certain only if no peer runs: what this protocol needs is not known."""
        return obstacles.all_stopped([host.process for host in self.hosts.values()])

    def history(self, *, weak: bool = True) -> list[Operation]:
        """The requests of all clients with their answers. Requests that were only refused are left out."""
        return list(map(operation_of, self._shared.history()))

    def growing_history(self) -> NodeHistory:
        """The history for a check that continues from its last call."""
        return NodeHistory(self._shared)

    def answers(self) -> int:
        """How many requests were answered so far."""
        return self._shared.answers

    def view(self) -> dict[str, dict[str, Any]]:
        """The state of each peer as plain data, see ``Network.view``."""
        return {name: host.view() for name, host in sorted(self.hosts.items())}

    def table(self, leader: str | None) -> tuple[str, Sequence[str], list[str]]:
        """What is said above a table of the peers, its columns (also those that a class ``shows``) and its rows."""
        hosts = [host for _, host in sorted(self.hosts.items())]
        names = list(dict.fromkeys(name for host in hosts for name in host.recording.shows))
        rows = []
        for host in hosts:
            online = "no" if not host.process.alive else "frozen" if host.process.frozen else "yes"
            shown = attributes(host.node) if host.process.alive else {}
            values = [value_text(shown[name]) if name in shown else "" for name in names]
            rows.append(html_tables.cells(map(escape, [host.id, host.protocol, online, *values])))
        return "", ["peer", "class", "online", *names], rows


def classes_of(peers: Any, node: Any) -> tuple[dict[str, Callable[[], Any]], dict[str, Names]]:
    """What makes the node of each peer, and the names in each group."""
    if not isinstance(peers, Mapping):
        return dict.fromkeys(checked_peers(peers), _checked_class(node, "node")), {}
    if node is not None:
        raise TypeError("peers names the class of each peer already: leave out node=")
    nested = [isinstance(value, Mapping) for value in peers.values()]
    if any(nested) and not all(nested):
        raise TypeError("peers is a dict of classes, or a dict of groups that are dicts of classes, not a mixture")
    groups: dict[str, Mapping[str, Any]] = dict(peers) if any(nested) else {"": peers}
    names = [name for group in groups.values() for name in group]
    for name in names:
        if names.count(name) > 1:
            raise ValueError(f"{name!r} is in two groups: give each peer a name of its own")
    ordered = checked_peers(names)
    makes = {name: _checked_class(make, repr(name)) for group in groups.values() for name, make in group.items()}
    return {name: makes[name] for name in ordered}, {
        name: Names(sorted(group)) for name, group in groups.items()
    } if any(nested) else {}


def _checked_class(node: Any, name: str) -> Callable[[], Any]:
    if not callable(node) or (isinstance(node, type) and not issubclass(node, Node)):
        raise TypeError(
            f"{name} takes a Node class, or a function without arguments that makes a node, not {short_repr(node)}"
        )
    make: Any = node
    parameters = list(signature(make.__init__ if isinstance(node, type) else make).parameters.values())
    needed = [
        parameter.name
        for parameter in parameters[isinstance(node, type) :]
        if parameter.default is parameter.empty
        and parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
    ]
    if needed:
        called = getattr(node, "__name__", "make")
        given = ", ".join([f"{argument}=..." for argument in needed])
        raise TypeError(f"{called} needs {', '.join(needed)}: write lambda: {called}({given}) in its place")
    return make  # type: ignore[no-any-return]


def _known(host: NodeHost) -> set[str]:
    """The attributes that pictures know, where they have the right shape. Entries of a log have terms. A log or an
    index that the class ``shows`` is a plain value."""
    shapes = {"role": (str,), "term": (int,), "leader": (str, type(None)), "log": (list,), "committed": (int,)}
    found = {name for name, kinds in shapes.items() if type(getattr(host.node, name, shapes)) in kinds}
    found -= {"log", "committed"}.intersection(host.recording.shows)
    return found if "term" in found else found - {"log"}


# -- replay


def arguments_of(timeline: Timeline, peers: list[str], machine: Any, node: Any) -> dict[str, Any]:
    """The arguments with which ``Cluster`` makes the recorded cluster again."""
    name = timeline.meta["protocol"]
    if machine is not None:
        raise TypeError(
            f"this run is one of {name}, which has no state machine: leave out machine={short_repr(machine)}"
        )
    node = timeline.recorder.machine if node is None else node
    if node is None:
        raise ValueError(
            f"the recording is of a protocol {name!r}, which is not here: give its class, or the dict that Cluster "
            "was given, replay(..., node=...)"
        )
    if not isinstance(node, Mapping):
        return {"peers": peers, "node": node}
    names = NodeProtocol(node, None).names
    if names != peers:
        raise ValueError(f"the recording has the peers {', '.join(peers)}, and node= has {', '.join(names)}")
    return {"peers": node}
