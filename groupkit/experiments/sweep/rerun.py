"""``rerun``: repeats one run of a sweep and returns its timeline."""

from __future__ import annotations

import math
import warnings
from typing import TYPE_CHECKING, Any

from groupkit.experiments.sweep import SweepWarning, plans
from groupkit.experiments.sweep.arguments import checked_scenario, python_number
from groupkit.experiments.sweep.runs import RunOutcome, Scenario, SweepPlan, name_of, one_line_repr, run_plan
from groupkit.internal.annotations import signature_of
from groupkit.internal.arguments import is_number, is_whole
from groupkit.internal.interruptible import interruptible
from groupkit.runtime.event_loop.defaults import rerun_networks

if TYPE_CHECKING:
    import pandas as pd

    from groupkit.timeline.timeline import Timeline

MAX_EXACT_FLOAT = 2**53  # a float can represent every integer up to this value exactly


@interruptible()
def rerun(
    row: pd.Series[Any] | pd.DataFrame, *, scenario: Scenario | None = None, network: int | None = None
) -> Timeline:
    """Repeat one run of a sweep, and return its timeline.

    The run is recorded even if the scenario passes ``record=False``. If its results differ from those in the row, you
    get a ``SweepWarning``.

    Parameters
    ----------
    row : Series or DataFrame
        A row of the DataFrame that ``sweep`` returned, such as ``frame.iloc[3]`` or ``frame.loc[3]``, or a DataFrame
        with exactly one row.
    scenario : callable, optional
        The scenario that was passed to ``sweep``. It is required if the DataFrame was read from a file or created by
        another process. In that case, the parameters are taken from the row, where None cannot be distinguished from a
        missing parameter, so the scenario's default is used if it has one. A CSV file preserves only parameters that
        are numbers or strings, whereas ``frame.to_pickle`` preserves all of them.
    network : int, optional
        Which network's timeline to return if the run creates several networks or clusters. The first is 0.

    Returns
    -------
    Timeline
        The recording of the run. If the run raises an exception, the timeline ends at that point.

    Raises
    ------
    LookupError
        If the run cannot be identified from the row, for example because the DataFrame was read from a CSV file and you
        did not pass ``scenario``. Also raised if the run creates no network, or if it creates several and you did not
        pass ``network``.

    Examples
    --------
    >>> from groupkit import Cluster, rerun, sweep
    >>> async def election(seed, peers):
    ...     return {"leader": await Cluster(peers).when().leader_elected()}
    >>> runs = sweep(election, {"peers": [3]}, 10, progress=False)
    >>> rerun(runs.iloc[4]).leadership()["leader"].tolist() == [runs["leader"][4]]
    True
    """
    if network is not None and not is_whole(network):
        raise TypeError(f"network must be an integer (0 for the first network), not {network!r}")
    if scenario is not None:
        checked_scenario(scenario)
    values, attrs = _one_row(row)
    label = row.index[0] if row.ndim == 2 else row.name
    plan = _plan_of(values, label, plans.get(attrs.get("sweep", "")), scenario)
    networks: list[Any] = []
    token = rerun_networks.set(networks)  # each network that the run creates is recorded, and added to this list
    try:
        outcomes: list[RunOutcome] = []
        run_plan(plan, outcomes.append)
    finally:
        rerun_networks.reset(token)
    if not outcomes:
        raise KeyboardInterrupt
    if not networks:
        why = f" ({outcomes[0].error})" if outcomes[0].error else ""
        raise LookupError(f"this run of {name_of(plan.scenario)} created no network, so there is no timeline{why}")
    if network is None and len(networks) > 1:
        raise LookupError(
            f"this run created {len(networks)} networks: specify which one, for example rerun(row, network=0) for the "
            "first"
        )
    if network is not None and not -len(networks) <= network < len(networks):
        raise ValueError(
            f"this run created {len(networks)} networks, numbered from 0, so network={network} is out of range"
        )
    _warn_if_different(values, outcomes[0])
    return networks[network or 0].timeline  # type: ignore[no-any-return]


def _one_row(row: Any) -> tuple[dict[str, Any], dict[str, Any]]:
    """Returns the row's values keyed by column name, and the ``attrs`` of its DataFrame."""
    kind, shape = type(row).__name__, getattr(row, "shape", ())
    if kind == "DataFrame":
        if len(row) != 1:
            raise ValueError(f"rerun takes one row, not a DataFrame with {len(row)} rows: use rerun(frame.iloc[0])")
        values = {str(name): row[name].iloc[0] for name in row.columns}
    elif kind == "Series" and len(shape) == 1:
        values = {str(name): value for name, value in row.items()}
    else:
        raise TypeError(
            f"rerun takes a row of the DataFrame that sweep returned, such as frame.iloc[0], not {one_line_repr(row)}"
        )
    if "seed" not in values:
        raise ValueError(f"this row has no seed, so it does not come from a sweep. Its columns are {', '.join(values)}")
    return {name: python_number(value) for name, value in values.items()}, dict(row.attrs)


def _plan_of(values: dict[str, Any], label: Any, sweep: SweepPlan | None, scenario: Scenario | None) -> SweepPlan:
    """Returns a plan that contains only the run for this row.

    If the original plan, ``sweep``, is known and contains the run, the parameters are taken from it, because pandas may
    have converted the row's numbers to floats. Otherwise they are read from the row, using the parameter names of
    ``scenario``.
    """
    seed = _seed(values["seed"])
    if sweep is not None and seed in sweep.seeds:
        points = list(sweep.points)
        # Two points, such as {} and {"victim": None}, can produce identical rows. A row's index label is normally its
        # run number, so try that run's point first.
        if is_whole(label) and 0 <= label < sweep.runs:
            _, likely_point, its_seed = sweep.job(label)
            if its_seed == seed:
                points.insert(0, likely_point)
        for point in points:
            if all(_equal(values.get(name), point.get(name)) for name in sweep.names):
                return SweepPlan(scenario or sweep.scenario, (point,), (seed,))
    if scenario is None:
        if sweep is not None:
            raise LookupError("this row does not match any run of its sweep: its parameters or its seed were changed")
        raise LookupError(
            "cannot find the sweep that produced this row (its DataFrame was read from a file, combined with another "
            "one, or created by another process): pass the scenario, as in rerun(row, scenario=...)"
        )
    signature = signature_of(scenario).parameters
    if any(parameter.kind is parameter.VAR_KEYWORD for parameter in signature.values()):
        raise LookupError(
            f"{name_of(scenario)} accepts arbitrary keyword arguments, so rerun cannot tell which columns are "
            "parameters and which are results: pass a scenario that names its parameters"
        )
    params = {}
    for name, parameter in list(signature.items())[1:]:
        if name in values and not (_is_missing(values[name]) and parameter.default is not parameter.empty):
            params[name] = _as_parameter(values[name])
    return SweepPlan(scenario, (params,), (seed,))


def _seed(value: Any) -> int:
    if not is_number(value) or not math.isfinite(value) or value % 1:
        raise ValueError(f"the seed of this row must be an integer, not {value!r}")
    if isinstance(value, float) and abs(value) >= MAX_EXACT_FLOAT:
        raise ValueError(
            f"this row stores its seed as a float, {value!r}, which may have been rounded: pass a one-row DataFrame, "
            "which preserves the column types, as in rerun(frame.iloc[[3]])"
        )
    return int(value)


def _as_parameter(value: Any) -> Any:
    """Guesses a parameter's original value, from before pandas converted None to NaN and integers to floats."""
    if _is_missing(value):
        return None
    return int(value) if isinstance(value, float) and value.is_integer() else value


def _is_missing(value: Any) -> bool:
    """Whether a value is None or NaN, which is how a row represents a parameter that its point does not set."""
    return value is None or (isinstance(value, float) and value != value)


def _equal(left: Any, right: Any) -> bool:
    if isinstance(left, float) and isinstance(right, float) and math.isclose(left, right, rel_tol=1e-14):
        return True  # pandas may change the last digit when it reads a CSV file
    try:
        return bool(left == right) or (_is_missing(left) and _is_missing(right))
    except ValueError:  # arrays
        return repr(left) == repr(right)


def _warn_if_different(values: dict[str, Any], outcome: RunOutcome) -> None:
    """Warns about the first result of ``outcome`` that differs from the row's ``values``."""
    error = values.get("error")
    before = {**values, "error": error if isinstance(error, str) else None}
    for name, now in {**outcome.result, "error": outcome.error}.items():
        if name not in values or _equal(before[name], python_number(now)):
            continue
        if isinstance(before[name], str) and before[name] == str(now):  # read from a CSV file
            continue
        warnings.warn(
            f"in this run, {name} is {one_line_repr(now)}, but the row has {one_line_repr(before[name])}: "
            "the scenario has changed, or it depends on something besides its seed and parameters",
            SweepWarning,
            stacklevel=4,
        )
        return
