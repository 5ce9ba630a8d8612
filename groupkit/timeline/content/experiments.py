"""``Experiments``: what the displays know about the user's experiments on a run, in addition to its recording.

None of this affects the run's DataFrames or digest, and none of it is saved. ``rests.py``, ``caveats.py`` and
``comparison.py`` each maintain one field. This module stores the fields, and passes them on to copies of the run.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder
    from groupkit.timeline.content.comparison import Comparison


@dataclass
class Experiments:
    """The rests of a run and, if it is a fork, how it relates to its original."""

    rests: list[float] = field(default_factory=list)  # Sorted virtual times.
    has_few_requests: bool = False  # Whether the fork repeats so few requests that its caveat is mild.
    comparison: Comparison | None = None


_EXPERIMENTS: Final[WeakKeyDictionary[Recorder, Experiments]] = WeakKeyDictionary()


def experiments_of(recorder: Recorder) -> Experiments:
    """Returns the experiments of a run, which the caller may modify."""
    return _EXPERIMENTS.setdefault(recorder, Experiments())


def copy_experiments(source: Recorder, copy: Recorder) -> None:
    """Passes the experiments of a run on to ``copy``, which is a replay or an excerpt of it.

    A replay omits the later calls, so it is compared only up to its present, and only until the next call.
    """
    known, now = experiments_of(source), copy.now()
    comparison = None
    if known.comparison is not None and known.comparison.start < now:
        max_inputs = min(known.comparison.max_inputs, len(copy.inputs))
        comparison = replace(known.comparison, end=min(known.comparison.end, now), max_inputs=max_inputs)
    _EXPERIMENTS[copy] = replace(known, rests=[time for time in known.rests if time <= now], comparison=comparison)


def keep_experiments(source: Recorder, reloaded: Recorder) -> None:
    """Passes the experiments of a run on to its reload, which also repeats the later calls of a fork."""
    known = experiments_of(source)
    _EXPERIMENTS[reloaded] = replace(known, rests=known.rests.copy())
