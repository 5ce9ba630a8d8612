"""Gets the commands and queries for the twins of a deep storm from the user's functions.

The twins start with the commands of the ordinary storm, because later commands may depend on them. For example, the
user's function may first open an account, and then pay into it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from typing import Any, Final

from groupkit.experiments.storm.call import StormCall
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.plan import MakeValue, Plan, sent_values
from groupkit.experiments.storm.twins.trials import Turn
from groupkit.plain import copied, short_repr
from groupkit.raft.machine import StateMachine, check_command
from groupkit.sim.world import Seeds

MORE_COMMANDS: Final = 200
RECENT_QUERIES: Final = 5  # After each command, one of this many most recent queries is repeated.
PAUSE_SECONDS: Final = (0.05, 1.0)  # The minimum and maximum virtual time between two commands.
WITHOUT_FUNCTION: Final = {
    "commands": "commands other than those sent by the apps, since commands= was not passed",
    "queries": "answers, since queries= was not passed",
}


@dataclass(frozen=True)
class Workload:
    """What the clients send to the twins. ``gaps`` describes anything that had to be omitted, and why."""

    turns: list[Turn]
    gaps: list[str]


def draw_workload(call: StormCall, plan: Plan, clocks: StormClocks, sent: Sequence[Any]) -> Workload:
    """Returns the commands ``sent`` in the run of ``plan``, followed by new ones, each with up to two queries."""
    random = Seeds(plan.seed).stream("twins' clients")
    times = []
    now = plan.length
    for _ in range(len(sent) + MORE_COMMANDS):
        now += random.uniform(*PAUSE_SECONDS)
        times.append(now)

    more_commands, commands_gap = _draw_values("commands", clocks.timed(call.commands), random, times[len(sent) :])
    queries, queries_gap = _draw_values("queries", clocks.timed(call.queries), random, times)
    gaps = [gap for gap in (commands_gap, queries_gap) if gap]

    machine = plan.machine()
    commands = [*sent, *more_commands]
    earlier_queries = sent_values(plan, "query")
    turns = []
    for place, command in enumerate(commands):
        if not _accepts(machine, command):
            continue
        new_queries = queries[place : place + 1]

        # Only a repeated query can reveal a stale cache.
        repeated = []
        if earlier_queries:
            repeated = [random.choice(earlier_queries[-RECENT_QUERIES:])]
        turns.append(Turn(clocks.readings_at(times[place]), command, queries=(*repeated, *new_queries)))
        earlier_queries += new_queries

    if len(turns) < len(commands):
        gaps.append("commands that the machine refuses")
    return Workload(turns, gaps)


def _draw_values(name: str, make: MakeValue | None, random: Random, times: Sequence[float]) -> tuple[list[Any], str]:
    """Generates a value with ``make`` for each of ``times``. ``name`` is the corresponding argument of ``storm``.

    Returns the values, and a text that explains why some are missing, or "" if none are.
    """
    if make is None:
        return [], WITHOUT_FUNCTION[name]

    values = []
    try:
        for time in times:
            values.append(copied(make(random, time)))
    except Exception as error:
        # The function may read from a list or a generator that is exhausted. That is not a bug in the machine.
        return values, f"further {name}, since {name}= raised {short_repr(error)}"
    return values, ""


def _accepts(machine: StateMachine, command: Any) -> bool:
    try:
        check_command(machine, command)
    except TypeError:
        return False
    return True
