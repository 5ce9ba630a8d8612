"""Explains a violation of *Machines Equal* that follows a rerun of the cell that defines the machine.

After the rerun, a restarted peer applies its log with the new code, so it can differ from the others although ``apply``
is correct. This cause cannot be the recorded reason: a rerun is not an event, so a replay would not repeat it.
"""

from __future__ import annotations

from groupkit.sim.recorder import Recorder


def rerun_cause(recorder: Recorder | None, property: str, time: float) -> str:
    """Returns the likely cause of the violation of ``property`` at ``time`` if that is a rerun, and otherwise ""."""
    classes = None if recorder is None else recorder._classes
    if property != "Machines Equal" or classes is None or time <= classes.outdated_at:
        return ""
    return f"the peers' states differ, probably because {classes.outdated} was defined again during the run"
