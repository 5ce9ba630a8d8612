"""Tests of signals that arrive during ``sweep``, ``storm``, ``explore`` and the checking of exercises.

If the program's signal handler raises an exception, the whole call must end with that exception. If the code under test
raises the same exception, it is only the result of that run. Each ``in_*`` function calls ``act`` from a different kind
of user code.
"""

import asyncio
import faulthandler
import gc
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ProcessPoolExecutor
from contextlib import chdir, contextmanager, suppress
from functools import partial
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, SweepWarning, exercises, explore, rerun, storm, sweep, textbook
from groupkit.__main__ import main
from groupkit.runtime.event_loop.background_thread import BackgroundThread

pytestmark = [pytest.mark.further, pytest.mark.skipif(sys.platform == "win32", reason="Windows has few signals")]


def times_out():
    raise TimeoutError("too late")


RAISERS = {
    SystemExit: partial(sys.exit, 3),
    pytest.fail.Exception: partial(pytest.fail, "late"),
    TimeoutError: times_out,
}


@contextmanager
def handler(number, function):
    def own(*_):
        function()

    before = signal.signal(number, own)
    try:
        yield
        assert signal.getsignal(number) is own
    finally:
        signal.signal(number, before)


def in_scenario(act):
    async def scenario(seed):
        act()
        return {}

    return sweep(scenario, {}, 3, progress=False)


def in_event_of_a_sweep(act):
    async def scenario(seed):
        cluster = Cluster(1)
        cluster.at(1, lambda cluster: act())
        await cluster.clock.advance(2)
        return {}

    return sweep(scenario, {}, 3, progress=False)


def in_callback_of_a_sweep(act):
    async def scenario(seed):
        asyncio.get_running_loop().call_soon(act)
        await asyncio.Event().wait()

    return sweep(scenario, {}, 3, progress=False)


def in_rerun(act):
    acts = [act, int]

    async def scenario(seed):
        Cluster(1)
        acts.pop()()
        return {}

    return rerun(sweep(scenario, {}, 1, progress=False).iloc[0])


def in_app(act):
    async def app(group):
        act()

    return storm(0, peers=1, seconds=1, setup=lambda cluster: cluster.on_each_peer(app))


def in_check(act):
    return storm(0, peers=1, seconds=1, setup=lambda cluster: cluster.client() and (lambda: act()))


def in_apply(act):
    class Own(Counter):
        def apply(self, command, ctx):
            act()

    return storm(0, peers=1, seconds=1, machine=Own, commands=lambda _: Counter.Increment(1))


def in_shrinking(act):
    runs = []

    def setup(cluster):
        runs.append(cluster.client())
        return lambda: len(runs) > 2 and act()  # the second run shows that the storm repeats

    return storm(0, peers=3, seconds=2, setup=setup)


def in_search(act):
    return explore(textbook.Raft, 2, timers=1, invariants=[lambda nodes: act()], progress=False)


def in_exercise(act):
    class Mine(exercises.vote.Start):
        pass

    for name in exercises.vote.methods:
        setattr(Mine, name, lambda self, *arguments, **fields: act())
    return exercises.vote.check(Mine)


def in_storm_in_a_sweep(act):
    return in_scenario(partial(in_app, act))


PLACES = [in_scenario, in_event_of_a_sweep, in_callback_of_a_sweep, in_rerun, in_app, in_check, in_apply]
PLACES += [in_shrinking, in_search, in_exercise]


@pytest.mark.parametrize("error", RAISERS)
@pytest.mark.parametrize("place", PLACES)
def test_exception_from_a_signal_handler_ends_the_experiment_immediately(place, error):
    calls = []

    def end():
        calls.append(None)
        RAISERS[error]()

    with handler(signal.SIGTERM, end), pytest.raises(error):
        place(partial(signal.raise_signal, signal.SIGTERM))
    assert len(calls) == 1


@pytest.mark.parametrize("place", [in_scenario, in_app])
def test_tasks_interrupted_by_a_signal_log_no_unretrieved_exception(place, caplog):
    gc.collect()
    caplog.clear()
    with handler(signal.SIGTERM, RAISERS[SystemExit]), pytest.raises(SystemExit):
        place(partial(signal.raise_signal, signal.SIGTERM))
    gc.collect()
    assert "never retrieved" not in caplog.text


@pytest.mark.parametrize("place", [in_scenario, in_app, in_shrinking, in_search])
def test_exception_from_a_custom_sigint_handler_ends_the_experiment(place):
    with handler(signal.SIGINT, RAISERS[SystemExit]), pytest.raises(SystemExit, match="3"):
        place(partial(signal.raise_signal, signal.SIGINT))


@pytest.mark.parametrize("place", [in_scenario, in_app, in_storm_in_a_sweep, in_exercise])
def test_signal_handler_ends_an_experiment_that_runs_in_a_background_thread(place):
    signals = [signal.SIGTERM]

    def act():
        if signals:  # After a second signal the call would stop waiting for its thread, and a third would end pytest.
            signal.raise_signal(signals.pop())

    async def cell():
        with pytest.raises(SystemExit):
            place(act)

    with handler(signal.SIGTERM, RAISERS[SystemExit]):
        asyncio.run(cell())


@pytest.mark.parametrize("place", [in_scenario, in_app])
def test_background_thread_is_stopped_if_a_signal_arrives_as_it_starts(place, monkeypatch):
    threads, start = [], BackgroundThread.start

    def interrupted(thread):
        threads.append(thread)
        start(thread)
        signal.raise_signal(signal.SIGTERM)

    async def cell():
        with pytest.raises(SystemExit):
            place(int)

    monkeypatch.setattr(BackgroundThread, "start", interrupted)
    with handler(signal.SIGTERM, RAISERS[SystemExit]):
        asyncio.run(cell())
    assert [thread.stopped for thread in threads] == [True]


@pytest.mark.parametrize("error", RAISERS)
def test_exception_from_user_code_is_only_a_result_even_if_a_signal_handler_would_raise_it_too(error):
    with handler(signal.SIGTERM, RAISERS[error]):
        with pytest.warns(SweepWarning, match="every run"):
            assert in_scenario(RAISERS[error])["error"].str.startswith(error.__name__).tolist() == [True] * 3
        assert error.__name__ in in_app(RAISERS[error]).harm


def test_sweep_ends_after_a_run_that_swallows_the_exception_of_a_signal_handler():
    calls = []

    def act():
        with suppress(BaseException):
            calls.append(None)
            signal.raise_signal(signal.SIGTERM)

    with handler(signal.SIGTERM, RAISERS[SystemExit]), pytest.raises(SystemExit):
        in_scenario(act)
    assert len(calls) == 1


def test_sweep_continues_if_the_signal_handler_raises_nothing():
    calls = []
    with handler(signal.SIGTERM, lambda: calls.append(None)):
        assert in_scenario(partial(signal.raise_signal, signal.SIGTERM))["error"].isna().all()
    assert len(calls) == 3


@contextmanager
def alarm_in(seconds, timer):
    signal.setitimer(timer, seconds)
    try:
        yield
    finally:
        signal.setitimer(timer, 0)


@pytest.mark.parametrize("error", [TimeoutError, pytest.fail.Exception])
@pytest.mark.parametrize(
    ("name", "timer"),
    [
        ("SIGALRM", "ITIMER_REAL"),
        ("SIGVTALRM", "ITIMER_VIRTUAL"),
        ("SIGPROF", "ITIMER_PROF"),
        ("SIGXCPU", None),
        ("SIGUSR1", None),
    ],
)
def test_run_can_catch_its_own_alarm_but_a_timer_set_outside_the_sweep_ends_the_sweep(name, timer, error):
    number, caught = getattr(signal, name), []

    def limited():
        try:
            signal.raise_signal(number)
        except error:
            caught.append(None)

    with handler(number, RAISERS[error]):
        assert in_scenario(limited)["error"].isna().all() and len(caught) == 3
        if timer is not None:
            with pytest.raises(error), alarm_in(1000, getattr(signal, timer)):
                in_scenario(limited)
            assert len(caught) == 3


def test_system_exit_from_a_sigusr1_handler_ends_the_sweep():
    with handler(signal.SIGUSR1, RAISERS[SystemExit]), pytest.raises(SystemExit):
        in_scenario(partial(signal.raise_signal, signal.SIGUSR1))


@pytest.mark.parametrize("chain", [False, True])
@pytest.mark.parametrize("name", ["SIGUSR1", "SIGTERM"])
def test_faulthandler_stays_registered_during_and_after_an_experiment(name, chain, tmp_path):
    number, calls = getattr(signal, name), []
    with (tmp_path / "dumps").open("wb") as dumps, handler(number, lambda: calls.append(None)):
        faulthandler.register(number, dumps, all_threads=False, chain=chain)
        try:
            in_scenario(partial(signal.raise_signal, number))
            in_app(int)
            signal.raise_signal(number)
        finally:
            faulthandler.unregister(number)
    assert (tmp_path / "dumps").read_bytes().count(b"most recent call first") == 4
    assert len(calls) == 4 * chain


def test_signal_handler_installed_by_a_scenario_remains_after_the_sweep():
    before = signal.signal(signal.SIGUSR1, lambda *_: None)
    in_scenario(partial(signal.signal, signal.SIGUSR1, print))
    assert signal.signal(signal.SIGUSR1, before) is print


async def stops_its_worker(seed):
    if seed == 0:
        signal.raise_signal(signal.SIGTERM)
    return {"done": True}


@pytest.mark.filterwarnings("ignore:.*use of fork.*:DeprecationWarning", "ignore::groupkit.SweepWarning")
def test_signal_handler_inherited_by_a_forked_worker_fails_only_the_current_run():
    pool = ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
    with handler(signal.SIGTERM, RAISERS[SystemExit]), pool:
        frame = sweep(stops_its_worker, {}, 3, executor=pool, progress=False)
    assert frame["error"].fillna("").tolist() == ["its worker failed: SystemExit: 3", "", ""]


def busy_app(cluster):
    @cluster.on_each_peer
    async def app(group):
        while True:
            await asyncio.gather(asyncio.sleep(0.01), asyncio.sleep(0.02))


async def busy_scenario(seed):
    async with Cluster(3, app_time="virtual") as cluster:
        busy_app(cluster)
        await cluster.clock.advance(1e6)


LONG_CALLS = {
    "sweep": partial(sweep, busy_scenario, {}, 2, progress=False),
    "storm": partial(storm, 1, setup=busy_app, seconds=100),
    "explore": partial(explore, timers=5, seconds=5, progress=False),
}


def time_out_often(name, times=100):
    for place in (in_scenario, in_app, in_search):
        place(lambda: None)  # an import that is interrupted, such as that of numpy, cannot be repeated
    gc.freeze()
    moments = random.Random(0)
    for _ in range(times):
        # The signal must arrive after the call has begun, so the timer counts CPU time and garbage is collected first.
        gc.collect()
        with handler(signal.SIGPROF, RAISERS[SystemExit]), pytest.raises(SystemExit):
            signal.setitimer(signal.ITIMER_PROF, moments.uniform(0.01, 0.04))
            LONG_CALLS[name]()


@pytest.mark.long
@pytest.mark.parametrize("name", LONG_CALLS)
def test_timeout_signal_at_a_random_time_ends_the_experiment(name):
    """This runs in a subprocess, since an object left by the interruption, such as a coroutine, would warn later."""
    code = f"from {__name__} import time_out_often; time_out_often({name!r})"
    subprocess.run([sys.executable, "-c", code], cwd=Path(__file__).parents[2], check=True, timeout=300)


def test_interrupt_at_the_start_of_explore_cancels_its_deadline_timer(monkeypatch):
    timers = []

    def start(timer):
        timers.append(timer)
        raise KeyboardInterrupt

    monkeypatch.setattr(threading.Timer, "start", start)
    with suppress(KeyboardInterrupt):
        LONG_CALLS["explore"]()
    assert [timer.finished.is_set() for timer in timers] == [True]


@pytest.mark.slow
def test_sigterm_ends_grading_without_waiting_for_a_submission_that_hangs(tmp_path):
    (folder := tmp_path / "class" / "ann").mkdir(parents=True)
    body = f"os.kill({os.getpid()}, {signal.SIGTERM:d}); time.sleep(90)"
    code = f"import os, time\nfrom groupkit import Node\nclass Mine(Node):\n    {body}\n"
    (folder / "solution.py").write_text(code, encoding="utf-8")
    began = time.monotonic()
    with handler(signal.SIGTERM, RAISERS[SystemExit]), pytest.raises(SystemExit, match="3"), chdir(tmp_path):
        main(["exercises", "class", "paxos", "class"])
    assert time.monotonic() - began < 80
