"""``RacePlan``, the plan of one race (a very short run of a protocol), and the kinds of fault that races use."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from groupkit.experiments.storm.plan import NodePlan

LATENCY: Final = 0.001  # the seconds that a message takes unless it is held, and the usual time between two steps

# For each kind of fault that races use, the verb of its actions. "crash" is used only if "restarts" is not allowed.
VERBS: Final = {
    "restarts": "kill",
    "crash": "kill",
    "loss": "drop_message",
    "duplicate": "duplicate_message",
    "reorder": "delay_message",
    "slow": "delay_message",
}


@dataclass(frozen=True, repr=False)
class RacePlan(NodePlan):
    """The plan of one race. ``race`` is its number, from 1. All races of a storm have the storm's ``seed``."""

    race: int = 1

    @property
    def call(self) -> str:
        """The call of ``storm`` that runs this race, as Python code."""
        return f"groupkit.storm({self.seed}, peers={self.cluster}{self.options}, races=True)"

    def __str__(self) -> str:
        return f"race {self.race} of {super().__str__()}"
