"""Checks a fault that ``at`` or ``post`` will apply later, and splits it into a call for each peer or link.

A place stands for the peers that it has when the fault takes effect. But a fault such as ``at(5, "kill", "east")`` is
scheduled and recorded for each peer separately, so that a fork can leave out each of its rows. If a peer is added
before the fault is due, ``extend_to`` therefore schedules the calls that concern the new peer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.needless_calls import NOTED_VERBS, later_note
from groupkit.cluster.recorded_calls import VERBS
from groupkit.internal.annotations import signature_of
from groupkit.internal.arguments import check_function
from groupkit.sim import faults
from groupkit.sim.world import TIME_TOLERANCE

if TYPE_CHECKING:
    from groupkit.cluster.network import Network
    from groupkit.cluster.run import Run
    from groupkit.sim.world import World

# The names that ``at`` and ``post`` accept. A fault is checked immediately, whereas a method is called like a function.
FAULT_VERBS: Final = (*VERBS, "set_loss")
METHOD_VERBS: Final = ("recover", "add_peer")  # Only a cluster adds peers.


class LaterFault(NamedTuple):
    """A call of a fault method that takes effect at the time ``due``."""

    due: float
    verb: str
    arguments: tuple[Any, ...]
    between: Any = None  # the keyword of ``set_loss`` and ``set_latency``

    @property
    def sets_links(self) -> bool:
        """Whether it is applied as one "link" call for each direction."""
        has_ends = len(self.arguments) > 1 or self.between is not None
        return self.verb == "set_loss" or (self.verb == "set_latency" and has_ends)

    def calls(self, world: World) -> tuple[str, list[tuple[Any, ...]]]:
        """Validates the fault. Returns its verb, and the plain arguments for each peer or link that it affects now."""
        if self.sets_links:
            value, peer, *_ = *self.arguments, None
            return "link", faults.for_each_link(world, self.verb, value, peer, self.between)
        verb = VERBS[self.verb]
        calls = faults.for_each_peer(world, self.verb, verb, self.arguments)
        return self.verb, [faults.check_scheduled(world, self.verb, verb, given, self.due) for given in calls]


def later_fault(
    network: Network, call: str, due: float, verb: Any, arguments: tuple[Any, ...], named: Mapping[str, Any]
) -> LaterFault:
    """Checks that a fault can be called with these arguments. ``call`` is "at" or "post", for error messages."""
    if not isinstance(verb, str):
        hint = ". With parentheses, the function is called immediately: omit them" if verb is None else ""
        raise TypeError(f"{call}(...) takes the name of a fault as a string, or a function, not {verb!r}{hint}")
    if verb not in FAULT_VERBS:
        valid = ", ".join([*FAULT_VERBS, *(name for name in METHOD_VERBS if hasattr(network, name))])
        raise ValueError(f"{call}(...) got the unknown verb {verb!r}; the valid verbs are {valid}")

    if verb == "restart" and named and not arguments and "peer" not in named:
        raise TypeError(f'restart takes a peer, as in {call}(2, "restart", "a", wipe=True)')

    if "place" in named:
        raise TypeError(f"{verb} has no keyword place=: pass {named['place']!r} where you would pass a peer")

    between = None
    if named or verb == "set_loss" or (verb == "set_latency" and len(arguments) > 1):
        method = getattr(network, verb)
        check_function(method, f"{call}(...) calls {verb} with the arguments that follow", *arguments, **named)
        arguments, between = _without_keywords(method, arguments, named)
    if verb in ("set_loss", "set_latency"):
        refuse_more_peers(verb, arguments[2:])
        if arguments[1:] == (None,):
            arguments = arguments[:1]
    rereadable = tuple(list(one) if isinstance(one, Iterator) else one for one in arguments)
    return LaterFault(due, verb, rereadable, between)


def refuse_more_peers(verb: str, more: tuple[Any, ...]) -> None:
    """Raises ``TypeError`` if ``set_loss`` or ``set_latency`` was passed ``more`` than one peer."""
    if more:
        way_out = f"cluster.link('a', 'b').{verb.removeprefix('set_')} = 0.1"
        error = TypeError(f"{verb} takes a value and at most one peer. For one link, write {way_out}")
        error.add_note("For both directions between two peers or places, pass between=('a', 'b').")
        raise error


def _without_keywords(
    method: Callable[..., object], arguments: tuple[Any, ...], named: Mapping[str, Any]
) -> tuple[tuple[Any, ...], Any]:
    """Returns all arguments for a fault method by position, and its keyword ``between`` separately."""
    bound = signature_of(method).bind(*arguments, **named)
    bound.apply_defaults()
    keywords = dict(bound.kwargs)
    between = keywords.pop("between", None)
    return (*bound.args, *keywords.values()), between  # ``restart`` accepts ``wipe`` as its last argument


def schedule(run: Run, fault: LaterFault, after: float) -> None:
    """Schedules a fault, which is due ``after`` this many seconds."""
    verb, calls = fault.calls(run.world)
    run.pump.begin_api_call(f"at({after:g}, {verb!r})")
    note = None
    if verb in NOTED_VERBS and not run.pump.reactions.repeating:
        note = later_note(run.world, verb, [peer for peer, *_ in calls])
    for checked in calls:
        run.schedule_fault(verb, checked, after, before=note)
        note = None  # The first call checks all of the peers.
    if of_places := _by_names(run.world, fault):
        run.faults_of_places.append(of_places)


def _by_names(world: World, fault: LaterFault) -> LaterFault | None:
    """Returns a validated fault with names instead of objects, if it has been split up and names a place."""
    if fault.sets_links:
        value, *peer = fault.arguments
        names = [faults.peer_or_place(world, end) for end in fault.between or peer]
        plain = fault._replace(between=names) if fault.between else fault._replace(arguments=(value, *names))
    elif VERBS[fault.verb].accepts_several_peers:
        names, options = faults.names_and_options(world, fault.verb, fault.arguments)
        plain = fault._replace(arguments=(*names, *options))
    else:
        return None
    return plain if any(faults.is_place(world, name) for name in names) else None


def extend_to(run: Run, peer: str) -> None:
    """Applies the scheduled faults of places to a ``peer`` that has just been added, or to its links."""
    world = run.world
    run.faults_of_places = [fault for fault in run.faults_of_places if fault.due > world.now + TIME_TOLERANCE]
    for fault in run.faults_of_places:
        verb, calls = fault.calls(world)
        for checked in calls:
            if peer in checked[:2]:
                run.schedule_fault(verb, checked, fault.due - world.now)
