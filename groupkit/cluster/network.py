"""Network: peers, links, one clock and one seed, with all fault verbs."""

from __future__ import annotations

import inspect
import weakref
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Never, Self

from groupkit.arguments import check_function, check_switch, latency_range, seconds
from groupkit.cluster import posted_calls, views
from groupkit.cluster.groups.group import Group
from groupkit.cluster.links import Dropping
from groupkit.cluster.links import Link as Link  # TEMPORARY
from groupkit.cluster.peer import MOST_PEERS, Peer, checked_name, peer_names
from groupkit.cluster.protocols.nodes import NodeProtocol
from groupkit.cluster.protocols.raft import RaftProtocol
from groupkit.cluster.protocols.raft_cluster import RaftCluster
from groupkit.cluster.run import VERBS, Run
from groupkit.plain import PeerId
from groupkit.runtime.clock import Clock, checked_pace
from groupkit.runtime.diagnostics.pending_errors import unread_violations
from groupkit.runtime.event_loop.runner import default_pace, default_seed, reopening
from groupkit.runtime.futures import Wait
from groupkit.runtime.handles import Handle, HelpfulHandle, Misplaced
from groupkit.runtime.notebook.cells import close_former
from groupkit.sim import faults, links
from groupkit.sim.links import USUAL
from groupkit.sim.places import Latencies
from groupkit.sim.process import Process
from groupkit.sim.world import World

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.sim.links import Parcel
    from groupkit.sim.recorder import Recorder
    from groupkit.timeline.timeline import Timeline
    from groupkit.timeline.violation import Violation

# What people try in place of a call, and that call.
OTHER_WORDS: Final = {
    **dict.fromkeys(("crash", "fail"), "cluster.kill(peer)"),
    **dict.fromkeys(("stop", "shutdown"), "cluster.kill(peer) for one peer, or cluster.close() for all"),
    **dict.fromkeys(("revive", "start"), "cluster.restart(peer)"),
    **dict.fromkeys(("disconnect", "unlink"), "cluster.cut(a, b)"),
    **dict.fromkeys(("connect", "reconnect"), "cluster.heal(a, b)"),
    **dict.fromkeys(("write", "submit"), "cluster[peer].group.execute(command)"),
    "links": "cluster.link(a, b)",
    "remove_peer": "group.remove_voter(peer), and then cluster[peer].group.leave()",
    "split": "cluster.partition({a, b})",
    "unfreeze": "cluster.thaw(peer)",
}


class Network(HelpfulHandle):
    """A simulated network: peers, links between them, one virtual clock and one seed.

    - ``seed``: the same seed and the same calls give the same run. Default 0.
    - ``pace``: virtual seconds per wall second. Default 1.0 in a notebook, ``math.inf`` elsewhere.
    - ``latency``: of every link, in seconds: a number, or (low, high) to draw from.
    - ``record=False`` keeps no timeline.
    - ``strict=True`` raises a violation of a safety property as ``SafetyViolated`` in the cell that awaits something,
      or else at the end of ``async with`` or of ``run``.

    Peers are given to its methods by name, ``PeerId`` or ``Peer``. Every fault takes effect at once and is recorded.
    Doing twice what is done already is harmless; an unknown peer is ``UnknownPeer``, whose text lists those there are.

    >>> alice = Network(seed=7).peer("alice")
    >>> group = alice.groups().with_key(GroupKey.from_secret("demo")).with_state_machine(Counter()).join()
    >>> await group.when().online()
    >>> group.leader()
    PeerId('alice')
    """

    __slots__ = ("__weakref__", "_peers", "_protocol", "_pump", "_run", "_world")
    _kind = "network"
    pace = Misplaced()

    def __init__(
        self,
        *,
        seed: int | None = None,
        pace: float | None = None,
        latency: float | tuple[float, float] = USUAL,
        record: bool = True,
        strict: bool = False,
    ) -> None:
        self._start(RaftProtocol(), seed, pace, Latencies(latency_range(latency)), record, strict)

    def _start(
        self,
        protocol: RaftProtocol | NodeProtocol,
        seed: int | None,
        pace: float | None,
        built: Latencies,
        record: bool,
        strict: bool,
    ) -> None:
        check_switch(record, "record")
        check_switch(strict, "strict")
        reopened = reopening.get()
        self._world = World(default_seed() if seed is None else seed)
        self._world.built = self._world.latency = built
        pace = checked_pace(default_pace() if pace is None else pace)
        self._run = Run(self._world, pace, record=record or reopened is not None, strict=strict)
        self._pump = self._run.pump
        self._protocol = protocol
        self._peers: weakref.WeakValueDictionary[str, Peer] = weakref.WeakValueDictionary()
        protocol.start(self._run)
        if reopened is not None:
            reopened.append(self)
        close_former(self._run)
        self._pump.bind_if_running()

    @property
    def clock(self) -> Clock:
        """The virtual clock: now, pace, pause, resume, step, advance, sleep."""
        return self._run.clock

    @property
    def seed(self) -> int:
        """The seed of all random numbers."""
        return self._world.seeds.seed

    def peer(self, name: str | None = None) -> Peer:
        """The peer of that name (1 to 40 printable characters). It is made at its first mention; without a name, a new
        one is made. More than 100 peers are a ``ValueError``."""
        processes = self._world.processes
        if name is None:
            name = next(n for n in peer_names(MOST_PEERS + 1) if n not in processes)
        else:
            name = str(checked_name(name))
        if name not in processes:
            self._pump.check_caller(f"peer({name!r})")
            if len(processes) >= MOST_PEERS:
                raise ValueError(f"a network has at most {MOST_PEERS} peers; {name!r} would be one more")
            processes[name] = Process(name)
        return self._peer(name)

    def _peer(self, name: str) -> Peer:
        """The handle of a known peer: the same object as long as it is referenced."""
        peer = self._peers.get(name)
        if peer is None:
            peer = self._peers[name] = Peer(self, self._run, self._protocol, PeerId(name))
        return peer

    # -- faults

    def kill(self, peer: Any, *more: Any) -> None:
        """Crash a peer, or several. Its memory is lost, its disk is kept."""
        self._do_each("kill", peer, *more)

    def restart(self, peer: Any, wipe: Any = False, *more: Any) -> None:
        """Start a killed peer again, or several. ``wipe=True``: with an empty disk; Raft does not promise safety
        then."""
        self._do_each("restart", peer, *([] if wipe is False else [wipe]), *more)

    def freeze(self, peer: Any, *more: Any) -> None:
        """Stop a peer, or several, without losing its memory. Messages to it wait."""
        self._do_each("freeze", peer, *more)

    def thaw(self, peer: Any, *more: Any) -> None:
        """Let a frozen peer continue, or several."""
        self._do_each("thaw", peer, *more)

    def _do_each(self, verb: str, *arguments: Any) -> None:
        self._pump.check_caller(verb)
        for call in faults.for_each_peer(self._world, verb, arguments):
            self._run.do(verb, *call)

    def fail_disk(self, peer: Any, writes: int = 0) -> None:
        """After so many more writes the peer's disk is full: the peer stops as it writes again, see ``DiskFailed``."""
        self._run.do("fail_disk", peer, writes)

    def slow_disk(self, peer: Any, seconds: float) -> None:
        """Each write of the peer takes so many virtual seconds, until ``mend_disk``. Meanwhile its messages, timers and
        clients wait; what piles up is written together. A crash loses the write, which nobody has relied on."""
        self._run.do("slow_disk", peer, seconds)

    def unsynced_disk(self, peer: Any, seconds: float) -> None:
        """The peer's disk acknowledges writes before it has synced them, until ``mend_disk``: a crash loses those of
        the last ``seconds``, as a power cut does without fsync. Raft does not promise safety then."""
        self._run.do("unsynced_disk", peer, seconds)

    def mend_disk(self, peer: Any) -> None:
        """End all faults of the peer's disk, and sync it. If the peer has stopped, ``restart`` it."""
        self._run.do("mend_disk", peer)

    def cut(self, a: Any, b: Any, one_way: bool = False) -> None:
        """Cut the link between ``a`` and ``b``; with ``one_way`` only from ``a`` to ``b``. Messages on it are lost."""
        self._run.do("cut", a, b, one_way)

    def partition(self, *sides: Iterable[Any]) -> None:
        """Cut all links between the sides. Peers that are not named form one more side. It replaces an earlier
        partition."""
        self._run.do("partition", *sides)

    def isolate(self, peer: Any, *more: Never) -> None:
        """Cut all links of ``peer``."""
        self._do_each("isolate", peer, *more)

    def heal(self, a: Any = None, b: Any = None) -> None:
        """Repair all cut links, or that between ``a`` and ``b``. Other faults stay, such as the loss that ``link`` has
        set: ``recover`` ends them all."""
        self._run.do("heal", a, b)

    def link(self, a: Any, b: Any) -> Link:
        """The link from ``a`` to ``b``. Set its ``latency`` (seconds), ``loss``, ``duplicate`` or ``reorder``
        (fractions)."""
        src, dst = faults.two_peers(self._world, a, b)
        return Link(self._run, self._world.link(src, dst))

    def drift(self, peer: Any, rate: float) -> None:
        """Let the peer's clock run ``rate`` times as fast as the others, from 1/1000 to 1000."""
        self._run.do("drift", peer, rate)

    def timeout_now(self, peer: Any) -> None:
        """Let the peer start an election now."""
        self._run.do("timeout_now", peer)

    def drop(self, predicate: Callable[[Parcel], object]) -> Dropping:
        """Drop every message for which ``predicate(message)`` is true; it has src, dst, kind, term and payload."""
        return Dropping(self._run, self._run.do("drop", predicate))

    def in_flight(self) -> list[links.InFlight]:
        """The messages on their way, the next to arrive first. Each has ``number``, ``src``, ``dst``, ``kind``,
        ``term``, ``sent`` and ``arrival`` (virtual seconds), ``brief`` (one line of text) and ``payload``."""
        self._pump.catch_up()
        return links.in_flight(self._world)

    def drop_message(self, message: Any) -> None:
        """Lose one message on its way: ``message`` is its number, or one of ``in_flight()``. ``NotInFlight`` if it is
        not on its way any more."""
        self._run.do("drop_message", message)

    def delay_message(self, message: Any, seconds: float) -> None:
        """Let one message arrive so many virtual seconds later. Later messages may overtake it."""
        self._run.do("delay_message", message, seconds)

    def duplicate_message(self, message: Any, after: float = 0.0) -> None:
        """Send a copy of one message; it arrives ``after`` virtual seconds behind the message itself."""
        self._run.do("duplicate_message", message, after)

    def align_timers(self) -> None:
        """Let all election timers that are running now run out at the same time. This causes a split vote, unless a
        heartbeat arrives before and resets a timer."""
        self._run.do("align_timers")

    def spread_timers(self) -> None:
        """Let the election timers that are running now run out as far apart as ``election_timeout_jitter`` allows, so
        that one peer stands alone."""
        self._run.do("spread_timers")

    def set_latency(self, latency: float | tuple[float, float] | None) -> None:
        """Set the latency of all links: seconds, or (low, high); None: as they were built. Messages that are on their
        way keep their arrival."""
        self._run.do("set_latency", latency)

    def random_faults(self, seed: int = 1) -> None:
        """Kill, freeze, isolate and cut peers at random until ``end_random_faults()``. Each fault is repaired after 1
        to 4 virtual seconds. The same ``seed`` gives the same faults."""
        self._run.do("random_faults", seed)

    def end_random_faults(self) -> None:
        """End the random faults, and repair what they broke."""
        self._run.do("end_random_faults")

    def recover(self) -> None:
        """End all faults: peers are restarted and thawed, disks and clocks work again, links are as they were built,
        and drop rules and random faults end. Faults that ``at`` has planned still come.

        It does not wait for the protocol: ``await cluster.when().converged()`` does."""
        self._pump.check_caller("recover()")
        for rule in list(self._world.rules):
            Dropping(self._run, rule).remove()
        for call in faults.repairs(self._world):
            self._run.do(*call)

    # -- later, and from other threads

    def at(self, seconds_from_now: float, verb: str | Callable[..., object], *arguments: Any) -> None:
        """Do ``verb`` (its name) with these arguments after so many virtual seconds. Names are checked now. ``"link"``
        takes two peers, what is set, and its value: ``at(2, "link", "a", "b", "loss", 0.3)``.

        A message must be on its way still by then, as things stand now; if it is dropped before, nothing happens.

        ``verb`` may also be a function: it is called with the cluster (or network) between two events, as a cell would
        call it, and may use everything but ``await``. A method of groupkit gets only the arguments:
        ``at(1, cluster.add_peer)``, ``at(2, group.execute, command)``."""
        after = seconds(seconds_from_now, "at(seconds, ...)", zero=True)
        verb = self._verb_or_function(verb)
        if callable(verb):
            self._call_at(after, verb, arguments)
            return
        calls = self._checked_later("at", verb, arguments, after)
        self._pump.check_caller(f"at({after:g}, {verb!r})")
        for plain in calls:
            self._run.plan(verb, plain, after)

    def _verb_or_function(self, verb: Any) -> Any:
        """The name of a fault for its method; a method of this network for any other name of one."""
        if getattr(verb, "__self__", None) is self and verb.__name__ in VERBS:
            return verb.__name__
        return getattr(self, verb) if verb in ("recover", "add_peer") and hasattr(self, verb) else verb

    def _call_at(self, after: float, function: Callable[..., object], arguments: tuple[Any, ...]) -> None:
        name, owner = getattr(function, "__name__", "function"), getattr(function, "__self__", None)
        if inspect.iscoroutinefunction(function):
            raise TypeError(
                f"at(seconds, {name}) calls a plain function: write def {name}({self._kind}), without async"
            )
        if isinstance(owner, Handle):
            check_function(function, f"at(seconds, {name}, ...) calls {name}(...)", *arguments)
            function = getattr(type(self), name) if owner is self else partial(_without_network, function)
        else:
            check_function(function, f"at(seconds, {name}) calls {name}({self._kind}, ...)", self, *arguments)
        self._pump.check_caller(f"at({after:g}, {name})")
        run, ref = self._run, weakref.ref(self)  # the event queue must not keep a forgotten cluster alive

        def call() -> None:
            run.planned -= 1
            network = ref()
            if network is not None:
                run.pump.call(function, network, *arguments)

        run.planned += 1
        run.between_cells.fault()
        self._world.alarm(self._world.now + after, call)
        run.touched()

    def post(self, verb: str | Callable[..., object], *arguments: Any) -> None:
        """As calling ``verb`` at once, from any thread or callback: it is done on the group's own event loop.

        ``verb`` is the name of a fault verb, or any function, which is called on that loop with these arguments.
        It may be async. Its exception fails a script, or appears below the cell that made the network.
        """
        loop = self._pump.loop_for_threads()
        verb = verb if callable(verb) else self._verb_or_function(verb)
        if callable(verb):
            check_function(verb, "post(function, ...) calls it with the arguments that follow", *arguments)
            loop.call_soon_threadsafe(posted_calls.call, self._pump, verb, arguments)
        else:
            for plain in self._checked_later("post", verb, arguments):
                loop.call_soon_threadsafe(self._posted, verb, plain)

    def _checked_later(
        self, call: str, verb: str, arguments: tuple[Any, ...], after: float = 0.0
    ) -> list[tuple[Any, ...]]:
        """The arguments as plain data, once for each peer that the fault is for."""
        if not isinstance(verb, str):
            called = ". A call with brackets is made at once: leave them out" if verb is None else ""
            raise TypeError(f"{call}(...) takes the name of a verb in quotes, or a function, not {verb!r}{called}")
        if verb not in VERBS:
            raise ValueError(f"{call}(...) knows no verb {verb!r}; it knows {', '.join(VERBS)}")
        world = self._world
        calls = faults.for_each_peer(world, verb, arguments)
        return [faults.check_later(world, verb, VERBS[verb], given, world.now + after) for given in calls]

    def _posted(self, verb: str, plain: tuple[Any, ...]) -> None:
        if self._pump.closed:
            return
        with suppress(links.NotInFlight):  # the message has arrived since
            self._run.do(verb, *plain)

    # -- what was recorded

    @property
    def timeline(self) -> Timeline:
        """Everything recorded of the one group of this network. ``LookupError`` if there is none, if there are several
        (use ``group.timeline``), and with ``record=False``."""
        return self._run.timeline()

    @property
    def recorder(self) -> Recorder:
        """The recorded rows behind ``timeline``, for live widgets."""
        return self.timeline.recorder

    @property
    def violations(self) -> list[Violation]:
        """Every violation of a safety property so far, in order of time. See ``Violation``."""
        unread_violations.read(self._run.violations)
        return list(self._run.violations)

    def history(self, *, weak: bool = True) -> list[Operation]:
        """All commands and queries with their results, for ``groupkit.check.linearizable``.

        ``weak=False`` leaves out weak queries, which need not be linearizable. The commands of groupkit's own machines
        become the inputs of the ready-made models, see ``groupkit.cluster.client_history.operations``."""
        check_switch(weak, "weak")
        return self._protocol.history(weak=weak)

    def view(self, *, wires: bool = True) -> dict[str, Any]:
        """The current state of all peers as plain data, see ``groupkit.cluster.views``. Never waits."""
        return views.view(self._run, self._protocol.view(), wires=wires)

    # -- the end

    def close(self) -> Wait[None]:
        """End the simulation now: everything that is pending raises ``GroupTerminated``. Twice is harmless.

        To await it raises an error that no other ``await`` has raised, such as a violation with ``strict=True``."""
        self._pump.check_thread("close()")
        self._run.end(f"the {self._kind} was closed")
        wait: Wait[None] = Wait(self._pump, "close()")
        error = self._pump.pending_error
        wait.resolve(None) if error is None else wait.fail(error)
        return wait

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        if any(error):  # it must not be replaced by another one
            self._pump.forget_interrupts()
        await self.close()

    def _where(self, name: str) -> str:
        from groupkit.timeline.timeline import Timeline

        if name == "group":
            return "cluster[peer].group"
        for place, kind in (("cluster[peer].group", Group), ("cluster.clock", Clock), ("cluster.timeline", Timeline)):
            if hasattr(kind, name):
                return f"{place}.{name}"
        return OTHER_WORDS.get(name, "")

    def __repr__(self) -> str:
        count = len(self._world.processes)
        state = f"ended at {self._world.now:.3f} s: {self._run.ended}" if self._run.ended else repr(self._run.clock)
        origin = self._run.origin and f". {self._run.origin}"
        return f"<{type(self).__name__} of {count} peer{'s'[: count != 1]}, seed {self.seed}, {state}{origin}>"


def _without_network(method: Callable[..., object], network: Network, *arguments: Any) -> None:
    method(*arguments)


def run_of(network: Network) -> Run:
    """The simulation behind a network, for groupkit's other packages."""
    return network._run


def protocol_of(network: Network) -> RaftProtocol | NodeProtocol:
    """What runs on the peers of a network, with their hosts. For groupkit's other packages."""
    return network._protocol


def raft_of(cluster: Network) -> RaftCluster:
    """The protocol of a cluster that runs groupkit's own Raft."""
    if not isinstance(cluster._protocol, RaftCluster):
        raise TypeError(f"{cluster!r} is no cluster of groupkit's own Raft")
    return cluster._protocol


def nodes_of(cluster: Network) -> NodeProtocol:
    """The protocol of a cluster of users' nodes."""
    if not isinstance(cluster._protocol, NodeProtocol):
        raise TypeError(f"{cluster!r} was not made with node=")
    return cluster._protocol
