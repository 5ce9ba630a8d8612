"""Collects, in the main process, everything that a worker needs for a sweep."""

from __future__ import annotations

import inspect
import math
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from groupkit.experiments.edited_code import used_modules
from groupkit.experiments.sweep.runs import SweepPlan, error_text, name_of, one_line_repr
from groupkit.experiments.sweep.workers.adoption import Group
from groupkit.experiments.sweep.workers.digests import Digests, has_identity
from groupkit.experiments.sweep.workers.generators import (
    COPY_NAME,
    Generator,
    digest_of,
    global_generators,
    is_generator,
)
from groupkit.experiments.sweep.workers.pickles import (
    Pickled,
    References,
    dumps,
    dumps_settings,
    per_process_references,
)
from groupkit.experiments.sweep.workers.settings import owners_in, settings_of
from groupkit.experiments.sweep.workers.versions import Version, version_of
from groupkit.internal.bytecode import globals_read

MAX_SETTING_BYTES: Final = 1_000_000  # A larger group is only compared, because each chunk of runs carries all groups.


class Shipment(NamedTuple):
    """What the main process sends with each chunk of runs."""

    scenario: bytes
    parameters: tuple[str, ...]
    versions: dict[str, Version]
    groups: list[Group]
    generator_states: frozenset[bytes]  # The digests of the states that the main process's generators have.


class PackedSweep(NamedTuple):
    """A shipment, and what the main process keeps."""

    shipment: Shipment
    references: References  # For pickling the parameters of each chunk.
    generators: list[Generator]  # All that the runs can reach, as this process has them.


def pack(plan: SweepPlan) -> PackedSweep:
    """Packs a sweep. Raises ``TypeError`` if its scenario or a parameter cannot be sent to another process."""
    modules = used_modules(plan.code)
    settings = settings_of(owners_in(modules))
    digests = Digests(settings, modules)
    per_process = per_process_references()
    variables = {id(value): key for key, value in settings.items() if key.owner in modules and has_identity(value)}
    references = variables | per_process

    scenario = _pickled_scenario(plan, references)
    points = _pickled_points(plan.points, references)
    used_directly = scenario.variables | points.variables
    groups = []
    for keys in digests.groups():
        # Like any other data that a cell's scenario holds, an object from a module is sent whatever its size.
        max_bytes = MAX_SETTING_BYTES if used_directly.isdisjoint(keys) else math.inf
        data = dumps_settings({key: settings[key] for key in keys}, per_process, max_bytes)
        groups.append(Group({key: digests.by_key[key] for key in keys}, data))

    generators = [
        *global_generators(),
        *(Generator(str(key), source) for key, source in digests.generators),
        *_named_copies([*scenario.generators, *points.generators], plan, references),
    ]
    versions = {module: version_of(module) for module in modules}
    states = frozenset(digest_of(generator.state()) for generator in generators)
    return PackedSweep(Shipment(scenario.data, plan.names, versions, groups, states), references, generators)


def _pickled_scenario(plan: SweepPlan, references: References) -> Pickled:
    """A top-level function of a module is pickled by name, and one from a notebook or a script by value."""
    try:
        return dumps(plan.scenario, references)
    except Exception as error:
        raise TypeError(
            f"the scenario {name_of(plan.scenario)} cannot be sent to another process ({error_text(error)}): create "
            "the objects that it needs inside the scenario, rather than in the surrounding code, or omit executor="
        ) from error


def _pickled_points(points: Sequence[dict[str, Any]], references: References) -> Pickled:
    try:
        return dumps(points, references)
    except Exception:
        for point in points:
            for name, value in point.items():
                try:
                    dumps(value, references)
                except Exception as error:
                    raise TypeError(
                        f"the parameter {name}={one_line_repr(value)} cannot be sent to another process "
                        f"({error_text(error)}): create it inside the scenario from a simpler parameter, or omit "
                        "executor="
                    ) from error
        raise


def _named_copies(sources: list[Any], plan: SweepPlan, references: References) -> list[Generator]:
    """Names the generators that are sent with the scenario or its parameters, after the variables that hold them."""
    names = {}
    for name, value in _variables_of(plan) if sources else ():
        with suppress(Exception):  # The scenario may not need this variable.
            for source in dumps(value, references).generators:
                names[id(source)] = name if is_generator(value) else f"a generator behind {name}"
    return [Generator(names.get(id(source), COPY_NAME), source) for source in sources]


def _variables_of(plan: SweepPlan) -> Iterator[tuple[str, Any]]:
    """Yields the parameters of a sweep, and the outer variables that its scenario mentions."""
    for point in plan.points:
        yield from point.items()
    if inspect.isfunction(plan.scenario):
        outer_variables = plan.scenario.__globals__
        for name in globals_read(plan.scenario.__code__):
            yield name, outer_variables.get(name)
        yield from inspect.getclosurevars(plan.scenario).nonlocals.items()
