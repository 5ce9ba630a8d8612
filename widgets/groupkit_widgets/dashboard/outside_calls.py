"""Describes the *outside calls* of a run for *Copy as cell*: those that did not come from this widget's clicks.

A fault becomes a line of Python. Any other call is named in a comment, because the recording lacks the code that made
it and that may have depended on its result.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from operator import attrgetter
from typing import Final, NamedTuple

from groupkit import Network
from groupkit.cluster.as_python import as_python
from groupkit.cluster.network import run_of
from groupkit.cluster.recorded_calls import FORK_VERBS, TIMEOUT_VERBS, VERBS
from groupkit.cluster.run import CalledFunction
from groupkit.sim.calls import Call
from groupkit.sim.faults import as_data, for_each_link

WHERE_TO_PASTE: Final = (
    "# Paste this into the cell that creates the cluster and its\n"
    "# clients, in place of its first await and all that follows.\n"
    "# If that cell has no await, paste this at its end."
)
BOOKKEEPING_VERBS: Final = frozenset({"wake", *TIMEOUT_VERBS, *FORK_VERBS})  # No user makes these calls.
METHOD_NAMES: Final = {
    "administer": "a change of the voters or the leader",
    "stop_client": "client.stop()",
    "undrop": "the end of a drop() rule",
}


class Fault(NamedTuple):
    """The Python code for a fault, which stands for this many recorded calls."""

    code: str
    call_count: int


def recorded_call(network: Network, position: int) -> Call:
    """Returns the call at a position of the run's recorded inputs."""
    events, time, verb, *arguments = network.recorder.inputs[position]
    return Call(events, time, verb, tuple(arguments))


def scheduled_function(network: Network, position: int) -> CalledFunction | None:
    """Returns the function that made a recorded call, if ``at`` has called that function."""
    functions = run_of(network).called_functions
    return next((one for one in functions if one.first_call <= position < one.ended.calls), None)


def fault_at(network: Network, position: int, variable: str) -> Fault | None:
    """Returns the fault that begins at a position of the inputs, or None if that call cannot be written as code."""
    call = recorded_call(network, position)
    verb = call.action.verb
    if verb == "link" and (setting := _setting_of_links(network, position, variable)):
        return setting
    # The predicate of a drop rule is not recorded, and ``at`` has no form for a single link.
    if verb not in VERBS or verb == "drop" or (call.verb, verb) == ("at", "link"):
        return None
    return Fault(as_python(call.verb, *call.arguments, cluster=variable), call_count=1)


def _setting_of_links(network: Network, position: int, variable: str) -> Fault | None:
    """Returns the call of ``set_loss`` or ``set_latency`` that was recorded as one call for each link, if any."""
    first, world = recorded_call(network, position), run_of(network).world
    source, destination, setting, value = first.action.arguments
    if setting not in ("loss", "latency"):
        return None

    method = f"set_{setting}"
    opening = f"at({first.arguments[0]!r}, {method!r}, " if first.verb == "at" else f"{method}("
    recorded = network.recorder.inputs
    shared = recorded[position][: -len(first.action.arguments)]  # the time and the verb
    matches = []
    for peer, between in _possible_ends(network, source, destination):
        expected = [(*shared, *as_data(one)) for one in for_each_link(world, method, value, peer, between)]
        ends = f", between={between!r}" if between else f", {peer!r}" if peer else ""
        # Without ends, ``set_latency`` is recorded as a fault of its own.
        if recorded[position : position + len(expected)] == expected and (ends or setting == "loss"):
            matches.append(Fault(f"{variable}.{opening}{value!r}{ends})", len(expected)))
    return max(matches, key=attrgetter("call_count"), default=None)


def _possible_ends(network: Network, source: str, destination: str) -> list[tuple[str | None, tuple[str, str] | None]]:
    """Returns the arguments ``peer`` and ``between`` of each call that affects the link between two peers."""
    places = network.recorder.meta.get("places", {})
    sources = [*(place for place, peers in places.items() if source in peers), source]
    destinations = [*(place for place, peers in places.items() if destination in peers), destination]
    is_within_place = not set(sources).isdisjoint(destinations)
    pairs = [(source, destination)] if is_within_place else product(sources, destinations)
    return [(None, None), *((name, None) for name in sources + destinations), *((None, pair) for pair in pairs)]


def name_of_call(call: Call) -> str:
    """Returns the method as the user has called it, such as "execute()"."""
    verb, *arguments = call.arguments if call.verb == "offline" else (call.verb, *call.arguments)
    if verb == "submit":
        _, verb, *_ = arguments
    return METHOD_NAMES.get(verb, f"{verb}()")


def missing_comment(network: Network, name: str, time: float) -> str:
    """Returns the comment that takes the place of the calls of one kind, the first of which was made at ``time``."""
    comment = f"# Missing: {name}, first called at {time:g} s."
    if network.recorder.meta.get("apps"):
        return f"{comment}\n# The run will differ, unless an app makes these calls."
    return f"{comment}\n# The run will differ from here."


def introduction(setup: Sequence[Call]) -> str:
    """Returns the comment that opens a script. ``setup`` has the calls that were made when the cluster was created."""
    names = dict.fromkeys(name_of_call(call) for call in setup if call.verb not in {"client", *BOOKKEEPING_VERBS})
    if not names:
        return WHERE_TO_PASTE
    return f"{WHERE_TO_PASTE}\n# Keep the calls made at 0 s above it: {', '.join(names)}."
