"""``storm(setup=)``: starts the apps of a run, checks its end, and finds out whether the run can be repeated."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import reduce
from inspect import isawaitable, isfunction
from typing import TYPE_CHECKING, Any, Final

from groupkit.arguments import check_function
from groupkit.bytecode import global_paths
from groupkit.cluster.apps import App
from groupkit.cluster.invariants import holds, name_of
from groupkit.cluster.network import run_of
from groupkit.experiments.explore.outside import Outside
from groupkit.experiments.storm.real_world import clock_name
from groupkit.experiments.storm.script import CALM, Culprit
from groupkit.plain import short_repr

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.play import Storm

NO_APP: Final = "setup has started no app: write @cluster.on_leader or @cluster.on_each_peer above an async function"
DIFFERS: Final = (
    "setup does not repeat: a second run of the same storm went another way. Make all state inside setup, draw from "
    "random.Random(cluster.seed), and read no real clock"
)
OF_CHANCE: Final = ("rand", "secrets", "uuid")  # in a name: the code may draw real random numbers


class CheckFailed(Exception):
    """The function that ``setup`` returned does not hold."""

    def __init__(self, text: str, culprit: Culprit) -> None:
        super().__init__(text)
        self.culprit = culprit


class Apps:
    """Calls ``setup(cluster)``, if there is one. ``doubt`` says if it has started no app."""

    def __init__(self, cluster: Cluster, setup: Callable[[Cluster], Any] | None) -> None:
        self._cluster, self._given = cluster, setup is not None
        made = None if setup is None else setup(cluster)
        apps = made if isinstance(made, list | tuple) and made else [made]
        self._check = None if all(isinstance(one, App | None) for one in apps) else made
        if self._check is not None:
            check_function(self._check, "setup returns nothing, or a function that checks the end: return lambda: ...")
        self.doubt = NO_APP if self._given and not cluster.apps else ""

    async def finish(self) -> None:
        """Let the apps go on without faults, check the end, and stop them: peers cannot settle while apps write."""
        if not self._given or self._cluster.violations:
            return
        await self._cluster.clock.advance(CALM)
        if self._check is not None:
            await _check_end(self._check)
        if (error := run_of(self._cluster).pump.pending_error) is not None:
            raise error
        for app in self._cluster.apps.values():
            app.stop()


async def _check_end(check: Callable[[], Any]) -> None:
    name, call = name_of(check).replace("<lambda>", "the check of setup"), "check()"
    try:
        result = check()
        if isawaitable(result):
            call = "await check()"
            result = await result
    except Exception as error:
        why = str(error).partition("\n")[0] if isinstance(error, AssertionError) else f"it raised {short_repr(error)}"
        text = f"{name} does not hold at the end{': ' if why else ''}{why}"
        raise CheckFailed(text, Culprit("check", type(error).__name__, line=call)) from error
    if not holds(check, result):
        raise CheckFailed(f"{name} does not hold at the end", Culprit("check", "", line=f"assert {call}"))


def play_watched(plan: Any, play: Callable[[Any], Storm]) -> Storm:
    """``play(plan)``. Its ``doubt`` names what makes one run differ from the next, and ``repeats`` whether they do."""
    setup = plan.setup
    if setup is None:
        return play(plan)
    given = [getattr(setup, name, None) for name in ("args", "keywords", "__self__")]  # of a partial or a method
    outside, drawn = Outside([setup], {"an argument of setup": given}), random.getstate()
    found, used = play(plan), dict(_used(outside))
    doubts = [found.doubt]
    if name := outside.changed():
        doubts.append(f"the run has changed {name}, and the next run begins with that: make it inside setup")
    if clock := next(filter(None, map(clock_name, used.values())), ""):
        doubts.append(f"setup uses {clock}(), which is not simulated: in an app, use asyncio.get_running_loop().time()")
    draws = random.getstate() != drawn or any(word in path.lower() for path in used for word in OF_CHANCE)
    course = _course(found), random.getstate()
    repeats = bool(found and not draws) or course == (_course(play(plan)), random.getstate())
    return replace(found, doubt="\n".join(filter(None, [*doubts, "" if repeats else DIFFERS])), repeats=repeats)


def _used(outside: Outside) -> Iterator[tuple[str, Any]]:
    """The global names that the user's functions use, such as "time.monotonic", with their values."""
    for function in filter(isfunction, outside.shared.values()):
        for first, *rest in global_paths(function.__code__):
            value = reduce(lambda owner, name: getattr(owner, name, None), rest, function.__globals__.get(first))
            yield ".".join([first, *rest]), value


def _course(found: Storm) -> object:
    """When what happened in a run. The values may differ without any effect, as random ids of requests do."""
    assert found.cluster is not None
    run = run_of(found.cluster)
    calls, alarms = [call[:3] for call in run.inputs or ()], sorted(alarm[:2] for alarm in run.world.alarms)
    return bool(found), found.culprit, run.world.now, calls, alarms
