"""Example arguments for each kind of fault, and a snapshot of the settings that faults change."""

import inspect
from itertools import permutations

from groupkit.cluster.actions import do
from groupkit.cluster.network import run_of
from groupkit.cluster.recorded_calls import VERBS
from groupkit.timeline.verbs import undo

# An example value for each parameter name. A new verb needs no entry here if it uses only these names.
EXAMPLES = {
    "peer": "a", "a": "a", "b": "b", "sides": ["a"], "rate": 2.0, "seconds": 0.25, "name": "loss", "value": 0.5,
    "latency": 0.02, "predicate": lambda message: False,
}  # fmt: skip
LASTING = [verb for verb in VERBS if undo(verb, "a")]  # drawn in tests/browser/test_widget_rendering.py


def cause(cluster, verb):
    examples = {**EXAMPLES, "message": next(iter(cluster.in_flight()), None)}
    _, *parameters = inspect.signature(VERBS[verb].check).parameters.values()
    return do(cluster, verb, *[examples[one.name] for one in parameters if one.default is one.empty])


def settings(network):
    """Returns the settings of the peers, links and network that a fault can change."""
    world = run_of(network).world
    parts = [*world.processes.values(), *[world.link(*ends) for ends in permutations(world.processes, 2)]]
    changing = ("boots", "lives", "hosts", "last")
    values = [{name: repr(getattr(part, name)) for name in part.__slots__ if name not in changing} for part in parts]
    return values, list(world.rules), world.random_faults, world.latency
