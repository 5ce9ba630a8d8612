"""``sweep``: many runs of one scenario as one pandas frame."""

from __future__ import annotations

import inspect
import itertools
import marshal
import warnings
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Executor
from contextlib import nullcontext
from hashlib import sha1
from typing import TYPE_CHECKING, Any, Literal

from groupkit.arguments import check_switch, is_whole, require
from groupkit.experiments.processes import cores, own_processes
from groupkit.experiments.sweep.executors import ExecutorRuns, run_chunk
from groupkit.experiments.sweep.runs import RESERVED, Outcome, Plan, Scenario, name_of, run_plan, short_text
from groupkit.runtime.event_loop.pyodide import progress_bar
from groupkit.warning_types import SweepWarning as SweepWarning

if TYPE_CHECKING:
    import pandas as pd

MOST_SEEDS = 10_000_000
LONG = 5.0  # seconds of wall time

plans: dict[str, Plan] = {}  # the sweeps of this process: frame.attrs["sweep"] is the key


def sweep(
    scenario: Scenario,
    over: Mapping[str, Iterable[Any]] | Iterable[Mapping[str, Any]] | pd.DataFrame,
    seeds: int | Iterable[int],
    executor: Executor | Literal["processes"] | None = None,
    progress: bool = True,
) -> pd.DataFrame:
    """Run ``scenario`` at every point of ``over`` with every seed. The frame has one row for each run, in that order.

    - ``scenario``: ``async def (seed, **params) -> dict``. Networks that it makes have pace ``inf`` and that seed,
      unless they are given others. For random numbers of its own it uses ``random.Random(seed)``.
    - ``over``: a dict of lists (all combinations, the last name changing fastest), a list of dicts, or a DataFrame
      with a row for each point. ``{}``: no parameters.
    - ``seeds``: a count (0, 1, 2, …) or the seeds themselves.
    - ``executor``: ``"processes"`` uses all cores of this machine. It takes a second to start, in a notebook and in a
      script. Or any ``concurrent.futures.Executor``: Dask's ``client.get_executor()`` uses a cluster of machines.
      Without one the runs are done in this process, also while an event loop runs. The frame is always the same.

    Columns: the parameters, ``seed``, the results, and ``error``: missing, or the exception of the run in one line.
    Wrong arguments raise before the first run. A first run that does not return a dict ends the sweep.

    An interrupt keeps the finished runs; ``frame.attrs["interrupted"]`` and a ``SweepWarning`` say so.
    ``rerun(frame.loc[3])`` gives the timeline of a row's run.

    >>> async def election(seed, peers):
    ...     return {"leader": await Cluster(peers).when().leader_elected()}
    >>> runs = sweep(election, {"peers": [3, 5]}, 10, progress=False)
    >>> len(runs), list(runs)
    (20, ['peers', 'seed', 'leader', 'error'])
    """
    plan = _checked_plan(scenario, over, seeds)
    if executor not in (None, "processes") and not isinstance(executor, Executor):
        raise TypeError(
            "executor is a concurrent.futures.Executor, such as Dask's client.get_executor(), or 'processes' for all "
            f"cores of this machine, not {executor!r}{_executor_hint(executor)}"
        )
    check_switch(progress, "progress")
    require("pandas")
    outcomes: dict[int, Outcome] = {}
    replaced = False
    with progress_bar(total=plan.runs, desc=name_of(scenario), unit="run", disable=not progress) as bar:
        report = _reporter(outcomes, bar, suggest=executor is None and cores() > 1)
        if executor is None:
            finished = run_plan(plan, report)
        else:
            with own_processes(plan.runs, run_chunk) if executor == "processes" else nullcontext(executor) as pool:
                # Level 7 is the line that calls sweep, seen from where ExecutorRuns warns.
                runs = ExecutorRuns(plan, pool, report, lambda text: warnings.warn(text, SweepWarning, stacklevel=7))
                finished = runs.run()
            replaced = runs.replaced
    if replaced:
        new = "" if executor == "processes" else "; make a new pool for the next sweep"
        _warn(f"the process pool lost a worker: a new one did the rest{new}")
    if not finished:
        _warn(f"interrupted: the frame has the {len(outcomes)} of {plan.runs} runs that were done")
    if outcomes and all(outcome.error is not None for outcome in outcomes.values()):
        _warn(f"every run ended in an error; the first: {outcomes[min(outcomes)].error}")
    return _frame(plan, outcomes, interrupted=not finished)


def _warn(text: str) -> None:
    warnings.warn(text, SweepWarning, stacklevel=3)


def _executor_hint(executor: Any) -> str:
    if isinstance(executor, type) and issubclass(executor, Executor):
        return f": write {executor.__name__}()"
    if callable(getattr(executor, "get_executor", None)):
        return ": that is the client, give client.get_executor()"
    return ""


def _reporter(outcomes: dict[int, Outcome], bar: Any, suggest: bool) -> Callable[[Outcome], None]:
    """Keeps each outcome and moves the bar. If a long sweep is ahead, the bar can ``suggest`` to use all cores."""
    errors, hint = 0, ""

    def report(outcome: Outcome) -> None:
        nonlocal errors, hint
        if outcome.misuse is not None and outcome.number == 0:  # the same run on any executor
            raise outcome.misuse(str(outcome.error).partition(": ")[2])
        outcomes[outcome.number] = outcome
        before = errors, hint
        errors += outcome.error is not None
        if suggest and not hint and _is_long(bar):
            hint = f"executor='processes' uses {cores()} cores"
        if (errors, hint) != before:
            bar.set_postfix_str(
                ", ".join([*([f"errors={errors}"] if errors else []), *([hint] if hint else [])]), False
            )
        bar.update()

    return report


def _is_long(bar: Any) -> bool:
    """Whether a sweep has taken a while, and is going to take longer than processes need to start."""
    elapsed = bar.format_dict["elapsed"]
    return bool(elapsed > LONG and bar.n and elapsed / bar.n * (bar.total - bar.n) > LONG)


def _frame(plan: Plan, outcomes: dict[int, Outcome], *, interrupted: bool) -> pd.DataFrame:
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


def _remember(plan: Plan) -> str:
    """Keep the plan for ``rerun``, also if its scenario is defined again later. Returns its key in ``plans``."""
    code = getattr(plan.scenario, "__code__", None)
    digest = sha1(marshal.dumps(code) if code is not None else repr(type(plan.scenario)).encode()).hexdigest()[:12]
    key = f"{name_of(plan.scenario)}-{digest}-{len(plans)}"
    plans[key] = plan
    return key


# -- Checks of the arguments ---------------------------------------------------------------------------------------


def _checked_plan(scenario: Any, over: Any, seeds: Any) -> Plan:
    """Refuse before the first run what would fail in every run."""
    plan = Plan(checked_scenario(scenario), _checked_points(over), _checked_seeds(seeds))
    signature = inspect.signature(scenario)
    for point in plan.points:
        try:
            signature.bind(plan.seeds[0], **point)
        except TypeError as error:
            call = ", ".join(["seed", *(f"{name}={value!r}" for name, value in point.items())])
            raise TypeError(
                f"the scenario {name_of(scenario)}{signature} cannot be called with ({call}): {error}"
            ) from None
    return plan


def checked_scenario(scenario: Any) -> Scenario:
    """Refuse what does not return a coroutine."""
    call = getattr(scenario, "__call__", None)  # noqa: B004 - an object with an async __call__ is allowed
    if inspect.iscoroutinefunction(scenario) or (not inspect.isclass(scenario) and inspect.iscoroutinefunction(call)):
        return scenario  # type: ignore[no-any-return]
    name = name_of(scenario)
    if inspect.iscoroutine(scenario):
        scenario.close()
        raise TypeError(f"leave out the brackets: sweep({name}, ...), not sweep({name}(...), ...)")
    raise TypeError(
        f"scenario is a function made by 'async def', called with (seed, **params), "
        f"not {scenario!r}{_scenario_hint(scenario)}"
    )


def _scenario_hint(scenario: Any) -> str:
    if inspect.isasyncgenfunction(scenario):
        return "; it yields: return one dict instead"
    if inspect.iscoroutinefunction(inspect.unwrap(scenario)):
        return "; its decorator hides the 'async def': make the function inside the decorator async, and await there"
    if name_of(scenario) == "<lambda>":
        return "; in place of a lambda, functools.partial gives a scenario fixed arguments"
    return "; write 'async def' in place of 'def'" if inspect.isfunction(scenario) else ""


def _checked_points(over: Any) -> tuple[dict[str, Any], ...]:
    """All combinations of a dict of lists, the last name changing fastest; or the given dicts or rows."""
    if isinstance(over, Mapping):
        axes = {_checked_name(name): _axis(name, values) for name, values in over.items()}
        return tuple(dict(zip(axes, choice)) for choice in itertools.product(*axes.values()))
    if type(over).__name__ == "DataFrame":  # asks for the name, so that pandas need not be loaded
        over = over.to_dict("records")
    if isinstance(over, str | bytes) or not isinstance(over, Iterable):
        raise TypeError(f"over is a dict of lists, such as {{'peers': [3, 5]}}, or a list of dicts, not {over!r}")
    points = []
    for point in over:
        if not isinstance(point, Mapping):
            hint = "; give the whole DataFrame, or its rows as dicts" if type(point).__name__ == "Series" else ""
            raise TypeError(
                f"over is a list of dicts, such as [{{'peers': 3}}, {{'peers': 5}}]; {short_text(point)} is none{hint}"
            )
        points.append({_checked_name(name): python_number(value) for name, value in point.items()})
    if not points:
        raise ValueError("over is an empty list: there is nothing to run; [{}] runs the scenario without parameters")
    repeated = _first_repeated(tuple((name, type(value), value) for name, value in point.items()) for point in points)
    if repeated is not None:
        raise ValueError(
            f"over has {points[repeated]!r} twice: its runs would be counted twice; for more runs, give more seeds"
        )
    return tuple(points)


def _axis(name: str, values: Any) -> list[Any]:
    if isinstance(values, str | bytes | Mapping) or not isinstance(values, Iterable):
        raise TypeError(f"over[{name!r}] is a list of values, not {values!r}: write [{values!r}] for just this one")
    axis = [python_number(value) for value in values]
    if not axis:
        raise ValueError(f"over[{name!r}] is empty, so there is nothing to run: give it at least one value")
    repeated = _first_repeated((type(value), value) for value in axis)
    if repeated is not None:
        raise ValueError(
            f"over[{name!r}] has {axis[repeated]!r} twice: its runs would be counted twice; for more runs, give more "
            "seeds"
        )
    return axis


def _first_repeated(values: Iterable[Any]) -> int | None:
    """The place of the first value that was there before. Values without a hash are not compared."""
    seen: set[Any] = set()
    for place, value in enumerate(values):
        try:
            if value in seen:
                return place
            seen.add(value)
        except TypeError:
            continue
    return None


def _checked_name(name: Any) -> str:
    """Refuse a parameter's name that is no keyword argument, or the name of another column."""
    if not isinstance(name, str) or not name.isidentifier():
        raise TypeError(f"a parameter is called by a name, as in async def scenario(seed, peers), not {name!r}")
    if name in RESERVED:
        why = "seeds are given by seeds=" if name == "seed" else "that column has the exception of a run"
        raise ValueError(f"a parameter cannot be called {name!r}: {why}; give it another name")
    return name


def _checked_seeds(seeds: Any) -> tuple[int, ...]:
    """A count gives 0, 1, 2, …"""
    seeds = python_number(seeds)
    if is_whole(seeds):
        if seeds < 1:
            raise ValueError(f"seeds={seeds} runs nothing: give a count of at least 1, or the seeds themselves")
        if seeds > MOST_SEEDS:
            raise ValueError(f"seeds={seeds} would never end: give a count up to {MOST_SEEDS:,}")
        return tuple(range(seeds))
    if isinstance(seeds, str | bytes) or not isinstance(seeds, Iterable):
        raise TypeError(f"seeds is a count or the seeds themselves, such as 100 or range(100, 200), not {seeds!r}")
    given = tuple(python_number(seed) for seed in seeds)
    if not given:
        raise ValueError("seeds is empty: there is nothing to run")
    for seed in given:
        if not is_whole(seed):
            raise TypeError(f"a seed is a whole number, not {seed!r} ({type(seed).__name__})")
    repeated = _first_repeated(given)
    if repeated is not None:
        raise ValueError(f"the seed {given[repeated]} is given twice: the same run would be counted twice")
    return given


def python_number(value: Any) -> Any:
    """A number of numpy as one of Python, because some functions take nothing else."""
    if type(value).__module__ == "numpy" and getattr(value, "ndim", None) == 0:
        return value.item()
    return value
