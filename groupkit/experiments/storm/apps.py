"""``storm(setup=)``: starts the apps of a run, checks its end, and finds out whether the run can be repeated."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace
from functools import partial, reduce
from inspect import isawaitable, isfunction
from traceback import walk_tb
from typing import TYPE_CHECKING, Any, Final, Literal

from groupkit.arguments import check_function
from groupkit.bytecode import global_paths, may_return_none
from groupkit.cluster.apps import App, AppFailed, first_of
from groupkit.cluster.invariants import is_verdict, name_of
from groupkit.cluster.network import run_of
from groupkit.experiments.explore.can_fail import can_fail
from groupkit.experiments.explore.outside import Outside
from groupkit.experiments.storm.real_world import clock_name
from groupkit.experiments.storm.script import CALM, Culprit
from groupkit.plain import short_repr
from groupkit.plain.user_code import UserCode
from groupkit.runtime.tasks import belongs_to_apps

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster
    from groupkit.experiments.storm.play import Storm

NO_APP: Final = "setup has started no app: write @cluster.on_leader or @cluster.on_each_peer above an async function"
CANNOT_FAIL: Final = "the check of setup returned None, and has no assert: let it return True or False"
DIFFERS: Final = (
    "setup does not repeat: a second run of the same storm went another way. Make all state inside setup, draw from "
    "random.Random(cluster.seed), and read no real clock"
)
OF_CHANCE: Final = ("rand", "secrets", "uuid")  # in a name: the code may draw real random numbers
LONGEST_CHECK: Final = 600  # virtual seconds
IDLE: Final = 1000  # iterations of the event loop, after which a check that awaits nothing of the cluster is stuck


class CheckFailed(Exception):
    """The function that ``setup`` returned does not hold."""

    def __init__(self, text: str, culprit: Culprit) -> None:
        super().__init__(text)
        self.culprit = culprit


class WrongSetup(TypeError):
    """A storm cannot judge what ``setup`` has made. This is no failure of the apps."""


class Apps:
    """Calls ``setup(cluster)``, if there is one. ``doubt`` says if nothing can fail; ``checked`` names its check."""

    def __init__(self, cluster: Cluster, setup: Callable[[Cluster], Any] | None) -> None:
        self._cluster, self._given = cluster, setup is not None
        before = asyncio.all_tasks()
        made = None if setup is None else setup(cluster)
        if not all(map(belongs_to_apps, asyncio.all_tasks() - before)):
            raise WrongSetup(
                "setup has started a task outside its apps, whose timers and failures a storm does not follow: put "
                "its code into an app, or give it to the storm in invariants=[...]"
            )
        apps = made if isinstance(made, list | tuple) and made else [made]
        self._check = None if all(isinstance(one, App | None) for one in apps) else made
        if self._check is not None:
            check_function(self._check, "setup returns nothing, or a function that checks the end: return lambda: ...")
        self.checked = "" if self._check is None else name_of(self._check).replace("<lambda>", "the check of setup")
        self.doubt = NO_APP if self._given and not cluster.apps else ""

    async def finish(self) -> None:
        """Let the apps go on without faults, check the end, and stop them: peers cannot settle while apps write."""
        if not self._given or self._cluster.violations:
            return
        await self._cluster.clock.advance(CALM)
        if self._check is not None:
            await self._check_end(self._check)
        if (error := run_of(self._cluster).pump.pending_error) is not None:
            raise error
        for app in self._cluster.apps.values():
            app.stop()

    async def _check_end(self, check: Callable[[], Any]) -> None:
        failed, call = f"{self.checked} does not hold at the end", "check_end()"
        try:
            result = check()
            if isawaitable(result):
                call = "await check_end()"
                result = await self._ended(result)
        except (WrongSetup, AppFailed, asyncio.CancelledError, KeyboardInterrupt, SystemExit):
            raise
        except BaseException as raised:  # pytest.fail raises no Exception
            error = first_of(raised)
            asserted = isinstance(error, AssertionError)
            why = str(error).partition("\n")[0] if asserted else f"it raised {short_repr(error)}"
            raise CheckFailed(f"{failed}{': ' if why else ''}{why}", culprit_of("check", error, call)) from raised
        if result is None:
            self.doubt = self.doubt or ("" if can_fail(check, returned_none=True) else CANNOT_FAIL)
        elif not is_verdict(result):
            raise WrongSetup(
                f"{self.checked} returned {short_repr(result)}: let it return True or False, or use assert"
            )
        elif not result:
            or_none = isfunction(check) and may_return_none(check.__code__)
            raise CheckFailed(failed, Culprit("check", "", line=f"assert {call}{' is not False' * or_none}"))

    async def _ended(self, result: Awaitable[Any]) -> Any:
        """The result of an async check. As in the printed cell, time passes only while it awaits the cluster."""

        async def awaited() -> Any:
            return await result

        check, pump, idle = asyncio.create_task(awaited()), run_of(self._cluster).pump, 0
        pump.world.alarm(pump.world.now + LONGEST_CHECK, partial(pump.call, check.cancel))
        while not check.done() and idle < IDLE:
            idle += 1
            await asyncio.sleep(0)
            if pump.awaited:
                await asyncio.wait([check, *pump.awaited], return_when=asyncio.FIRST_COMPLETED)
                idle = 0
        if check.cancelled():
            raise WrongSetup(
                f"{self.checked} has not ended in {LONGEST_CHECK} virtual seconds: give its waits a timeout="
            )
        if check.cancel():
            raise WrongSetup(
                f"{self.checked} waits for something other than the cluster, so virtual time stands still: await "
                "cluster.clock.sleep(seconds), and then assert what must be true"
            )
        return check.result()


def culprit_of(part: Literal["app", "check"], error: BaseException, line: str = "") -> Culprit:
    """What a smaller storm has to raise to count as the same failure."""
    frames = walk_tb(error.__traceback__)
    own = [(frame.f_code.co_name, at) for frame, at in frames if frame.f_globals.get("__name__") in UserCode()]
    return Culprit(part, type(error).__name__, line=line, where=own[-1] if own else None)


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
