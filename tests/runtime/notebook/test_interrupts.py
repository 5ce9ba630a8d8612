"""Tests that SIGINT reaches code that blocks a running event loop.

This needs special handling, because both ``asyncio.run`` and a cell with ``await`` leave the signal to the loop.
"""

import asyncio
import math
import signal
import sys
import threading
from types import SimpleNamespace

import pytest

from groupkit import Cluster, run
from groupkit.runtime.notebook.interrupts import catch_interrupts


def test_sigint_interrupts_run_inside_a_running_event_loop():
    async def interrupted():
        signal.raise_signal(signal.SIGINT)
        await asyncio.Event().wait()

    async def cell():
        before = signal.getsignal(signal.SIGINT)
        with pytest.raises(KeyboardInterrupt):
            run(interrupted)
        assert signal.getsignal(signal.SIGINT) is before
        return "went on"

    assert asyncio.run(cell()) == "went on"


def test_catch_interrupts_keeps_ignoring_sigint_if_it_was_ignored():
    async def cell():
        before = signal.signal(signal.SIGINT, signal.SIG_IGN)
        try:
            with catch_interrupts():
                signal.raise_signal(signal.SIGINT)
                assert signal.getsignal(signal.SIGINT) is signal.SIG_IGN
        finally:
            signal.signal(signal.SIGINT, before)

    asyncio.run(cell())


def test_catch_interrupts_on_another_thread_leaves_the_signal_handler_unchanged():
    before = signal.getsignal(signal.SIGINT)
    seen = []

    def elsewhere():
        with catch_interrupts():
            seen.append(signal.getsignal(signal.SIGINT))

    thread = threading.Thread(target=elsewhere)
    thread.start()
    thread.join()
    assert seen == [before]


def test_catch_interrupts_defers_the_first_interrupt_until_check_and_raises_the_second():
    def press():
        signal.raise_signal(signal.SIGINT)

    with catch_interrupts() as heard:
        heard.check()
        press()
        with pytest.raises(KeyboardInterrupt):
            heard.check()
        with pytest.raises(KeyboardInterrupt):
            press()
    with catch_interrupts(0), pytest.raises(KeyboardInterrupt):
        press()


def test_cluster_in_marimo_runs_in_real_time_by_default(monkeypatch):
    assert Cluster(3).clock.pace == math.inf
    monkeypatch.setitem(sys.modules, "marimo", SimpleNamespace(running_in_notebook=lambda: True))
    assert Cluster(3).clock.pace == 1
