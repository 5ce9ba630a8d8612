"""``sweep``: many runs of one scenario as one pandas frame.

Start with ``sweep`` below, which builds the frame, and then read ``runs.py``.

- ``arguments.py``: checks the arguments, and turns them into a plan.
- ``runs.py``: the plan, and how one process does its runs.
- ``executors.py``: the same in other processes or on Dask, with recovery from workers that die.
- ``rerun.py``: ``rerun``, which repeats the run of one row and returns its timeline.
"""

from __future__ import annotations

import marshal
import warnings
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Executor
from contextlib import nullcontext
from hashlib import sha1
from typing import TYPE_CHECKING, Any, Literal

from groupkit.experiments.processes import cores, own_processes
from groupkit.experiments.sweep.arguments import checked_plan
from groupkit.experiments.sweep.executors import ExecutorRuns, run_chunk
from groupkit.experiments.sweep.runs import RunOutcome, Scenario, SweepPlan, name_of, run_plan
from groupkit.internal.arguments import check_switch, require
from groupkit.internal.progress import progress_bar
from groupkit.internal.warning_types import SweepWarning as SweepWarning

if TYPE_CHECKING:
    import pandas as pd

SECONDS_BEFORE_HINT = 5.0  # seconds of wall time, after which the progress bar may suggest to use all cores

plans: dict[str, SweepPlan] = {}  # the sweeps of this process: frame.attrs["sweep"] is the key


def sweep(
    scenario: Scenario,
    over: Mapping[str, Iterable[Any]] | Iterable[Mapping[str, Any]] | pd.DataFrame,
    seeds: int | Iterable[int],
    executor: Executor | Literal["processes"] | None = None,
    progress: bool = True,
) -> pd.DataFrame:
    """Run ``scenario`` at every point of ``over`` with every seed, and return the results as a frame.

    Parameters
    ----------
    scenario : callable
        ``async def scenario(seed, **params)``, which returns a dict of results. Networks that it makes have pace
        ``inf`` and that seed, unless they are given others. For random numbers of its own it uses
        ``random.Random(seed)``.
    over : dict of lists, list of dicts, or DataFrame
        The parameters. A dict of lists gives all combinations, the last name changing fastest. A list has a dict for
        each point, and a DataFrame a row. ``{}`` means no parameters.
    seeds : int or iterable of int
        A count (0, 1, 2, …) or the seeds themselves.
    executor : "processes" or concurrent.futures.Executor, optional
        ``"processes"`` uses all cores of this machine. It takes a second to start, in a notebook and in a script.
        Dask's ``client.get_executor()`` uses a cluster of machines. Without an executor the runs are done in this
        process, also while an event loop runs. The frame is always the same.
    progress : bool, default True
        Whether a progress bar is shown.

    Returns
    -------
    pandas.DataFrame
        One row for each run, by point and then by seed. The columns are the parameters, ``seed``, the results, and
        ``error``: missing, or the exception of the run in one line. ``rerun(frame.loc[3])`` gives the timeline of a
        row's run.

    Raises
    ------
    TypeError, ValueError
        For wrong arguments, before the first run. Also if the first run does not return a dict of results.

    Notes
    -----
    An interrupt keeps the finished runs; ``frame.attrs["interrupted"]`` and a ``SweepWarning`` say so. There is
    also a warning if all seeds give the same run, or if ``random_faults()`` is called without a seed.

    The ``sys.exit()`` of a signal handler, and pytest-timeout, are no error of a run: they end the sweep. Each run has
    its own copy of a parameter that is a list, dict, set or array.

    The scenario is sent to other processes with everything that it uses from the notebook or script. The processes end
    with the sweep. For many sweeps, make one pool, which starts only once:
    ``ProcessPoolExecutor(mp_context=multiprocessing.get_context("spawn"))``. In a script, such a pool needs ``if
    __name__ == "__main__":``. Do not use "fork": a process that is forked from a notebook's kernel may hang, since a
    kernel has threads.

    If a worker is lost, its runs are tried again. A run that kills its worker each time is a row with an ``error``.
    Dask asks a lost worker for its results for up to 30 s; its setting ``distributed.comm.timeouts.connect`` shortens
    that. A ``LocalCluster`` gives up a worker that is away for 15 s; to allow more, set
    ``distributed.deploy.lost-worker-timeout`` before you make it.

    Examples
    --------
    >>> async def election(seed, peers):
    ...     return {"leader": await Cluster(peers).when().leader_elected()}
    >>> runs = sweep(election, {"peers": [3, 5]}, 10, progress=False)
    >>> len(runs), list(runs)
    (20, ['peers', 'seed', 'leader', 'error'])
    """
    plan = checked_plan(scenario, over, seeds)
    if executor not in (None, "processes") and not isinstance(executor, Executor):
        raise TypeError(
            "executor is a concurrent.futures.Executor, such as Dask's client.get_executor(), or 'processes' for all "
            f"cores of this machine, not {executor!r}{_executor_hint(executor)}"
        )
    check_switch(progress, "progress")
    require("pandas")
    outcomes: dict[int, RunOutcome] = {}
    replaced = False
    with progress_bar(total=plan.runs, desc=name_of(scenario), unit="run", disable=not progress) as bar:
        report = _reporter(outcomes, bar, suggest=executor is None and cores() > 1)
        if executor is None:
            finished = run_plan(plan, report)
        else:
            with own_processes(plan.runs, run_chunk) if executor == "processes" else nullcontext(executor) as pool:
                # Level 8 is the line that calls sweep, seen from where ExecutorRuns warns.
                runs = ExecutorRuns(plan, pool, report, lambda text: warnings.warn(text, SweepWarning, stacklevel=8))
                finished = runs.run()
            replaced = runs.replaced
    if replaced:
        advice = "" if executor == "processes" else "; make a new pool for the next sweep"
        _warn(f"the process pool lost a worker: a new one did the rest{advice}")
    if not finished:
        _warn(f"interrupted: the frame has the {len(outcomes)} of {plan.runs} runs that were done")
    if outcomes and all(outcome.error is not None for outcome in outcomes.values()):
        _warn(f"every run ended in an error; the first: {outcomes[min(outcomes)].error}")
    elif text := _unused_seeds(plan, outcomes):
        _warn(text)
    return _frame(plan, outcomes, interrupted=not finished)


def _warn(text: str) -> None:
    warnings.warn(text, SweepWarning, stacklevel=3)


def _unused_seeds(plan: SweepPlan, outcomes: dict[int, RunOutcome]) -> str:
    """Returns a warning if the seeds change no run, or not its random faults, and nothing says that this is meant."""
    points: dict[int, dict[int, str]] = {}  # for each point: the fingerprint of each seed
    with_default_faults = set()
    for number, outcome in outcomes.items():
        _, _, seed = plan.job(number)
        if outcome.fingerprint:
            points.setdefault(number // len(plan.seeds), {})[seed] = outcome.fingerprint
        if outcome.default_faults:
            with_default_faults.add(seed)
    texts = []
    compared = [set(of_seeds.values()) for of_seeds in points.values() if len(of_seeds) > 1]
    if compared and all(len(fingerprints) == 1 for fingerprints in compared):  # one point may be a baseline
        texts.append(
            f"all seeds gave the same run, since {name_of(plan.scenario)} gives its cluster a fixed seed, or its fork "
            "no seed: write Cluster(..., seed=seed) or fork(..., seed=seed). If you mean one run, use seeds=1"
        )
    if len(with_default_faults) > 1:
        texts.append(
            "random_faults() gave every seed the same faults, so the results vary too little: write "
            "random_faults(seed), or random_faults(1) if you mean the same faults"
        )
    return ". Also, ".join(texts)


def _executor_hint(executor: Any) -> str:
    """Returns the end of an error's text for two usual mistakes in ``executor``; else ""."""
    if isinstance(executor, type) and issubclass(executor, Executor):
        return f": write {executor.__name__}()"
    if callable(getattr(executor, "get_executor", None)):
        return ": that is the client, give client.get_executor()"
    return ""


def _reporter(outcomes: dict[int, RunOutcome], bar: Any, suggest: bool) -> Callable[[RunOutcome], None]:
    """Returns a function that adds an outcome to ``outcomes`` and moves the progress bar.

    With ``suggest``, the bar of a long sweep names the option that uses all cores.
    """
    errors, hint = 0, ""

    def report(outcome: RunOutcome) -> None:
        nonlocal errors, hint
        if outcome.misuse is not None and outcome.number == 0:  # the same run on any executor
            _, _, text = str(outcome.error).partition(": ")  # without the name of the exception
            raise outcome.misuse(text)
        outcomes[outcome.number] = outcome
        before = errors, hint
        errors += outcome.error is not None
        if suggest and not hint and _is_long(bar):
            hint = f"executor='processes' uses {cores()} cores"
        if (errors, hint) != before:
            parts = [f"errors={errors}" if errors else "", hint]
            bar.set_postfix_str(", ".join(filter(None, parts)), False)  # False: ``update`` draws the bar
        bar.update()

    return report


def _is_long(bar: Any) -> bool:
    """Whether a sweep has taken a while, and is going to take longer than processes need to start."""
    elapsed = bar.format_dict["elapsed"]
    return bool(elapsed > SECONDS_BEFORE_HINT and bar.n and elapsed / bar.n * (bar.total - bar.n) > SECONDS_BEFORE_HINT)


def _frame(plan: SweepPlan, outcomes: dict[int, RunOutcome], *, interrupted: bool) -> pd.DataFrame:
    """Returns the frame of a sweep, with a row for each outcome."""
    import pandas as pd

    done = [outcomes[number] for number in sorted(outcomes)]
    results = dict.fromkeys(name for outcome in done for name in outcome.result)
    rows = []
    for outcome in done:
        _, params, seed = plan.job(outcome.number)
        rows.append({**params, "seed": seed, **outcome.result, "error": outcome.error})
    frame = pd.DataFrame(rows, columns=[*plan.names, "seed", *results, "error"])
    frame.attrs = {
        "scenario": name_of(plan.scenario),
        "sweep": _remember(plan),
        "planned": plan.runs,
        "interrupted": interrupted,
    }
    return frame


def _remember(plan: SweepPlan) -> str:
    """Keeps the plan for ``rerun``, also if its scenario is defined again later. Returns its key in ``plans``."""
    code = getattr(plan.scenario, "__code__", None)
    digest = sha1(marshal.dumps(code) if code is not None else repr(type(plan.scenario)).encode()).hexdigest()[:12]
    key = f"{name_of(plan.scenario)}-{digest}-{len(plans)}"
    plans[key] = plan
    return key
