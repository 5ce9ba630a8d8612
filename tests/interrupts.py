"""Raises keyboard interrupts at chosen points, and provides the different ways in which a script can wait."""

import asyncio
import gc
import signal
import sys
from contextlib import contextmanager, suppress
from functools import partial

from groupkit import run_sync


def press():
    signal.raise_signal(signal.SIGINT)


class Finger:
    """Simulates Ctrl-C after given numbers of points where Python checks for signals: calls, and returns from C."""

    def __init__(self, *places):
        self.left = list(places)
        self.pressed = 0

    @contextmanager
    def over_the_button(self):
        """Counts points only inside this block, and interrupts the block at most once."""
        former, collects = sys.getprofile(), gc.isenabled()
        try:
            # A collection can begin as Python calls the profile function. After a press inside that collection,
            # the outer call raises in the midst of an event, or Python crashes.
            gc.disable()
            if self.left:
                sys.setprofile(self._count)
            yield
        finally:
            sys.setprofile(former)
            if collects:
                gc.enable()

    def _count(self, frame, event, _):
        if event in ("call", "c_return") and frame.f_globals.get("__name__") not in (__name__, "contextlib"):
            self.left[0] -= 1
            if self.left[0] <= 0 and not _python_cannot_take_it(frame):
                sys.setprofile(None)
                del self.left[0]
                self.pressed += 1
                signal.getsignal(signal.SIGINT)(signal.SIGINT, frame)  # as Python calls it at this place


def _python_cannot_take_it(frame):
    """Returns whether an interrupt in this frame must be postponed.

    Python ignores an exception in a finalizer. An exception while an event loop starts or stops leaves the loop marked
    as running.
    """
    module, name = frame.f_globals.get("__name__"), frame.f_code.co_name
    if name in ("__del__", "_run_forever_setup", "_run_forever_cleanup"):
        return True
    if module in ("weakref", "_weakrefset") and "remove" in name:
        return True
    return frame.f_back is not None and _python_cannot_take_it(frame.f_back)


# Each of the following functions calls the functions in ``steps``, and waits for their results. It repeats a step
# that was interrupted, and returns the number of interrupts.


def with_run_sync(steps, finger):
    return _repeating(steps, finger, run_sync)


def with_own_loop(steps, finger):
    loop, futures = asyncio.new_event_loop(), []

    def wait(step):
        async def main():
            if (awaitable := step()) is not None:
                await awaitable

        futures.append(loop.create_task(main()))
        try:
            with finger.over_the_button():
                loop.run_until_complete(futures[-1])
        except KeyboardInterrupt:
            futures[-1].cancel()
            for _ in range(2):  # asyncio may already have scheduled the stop of the interrupted run
                with suppress(RuntimeError):
                    loop.run_until_complete(asyncio.sleep(0))
            futures[-1].get_coro().close()  # asyncio may have lost its first step
            raise

    loop.set_exception_handler(lambda *_: None)  # it reports the tasks whose callbacks asyncio has lost
    try:
        return _repeating((partial(wait, step) for step in steps), Finger(), None)
    finally:
        loop.close()


def with_asyncio_run(steps, finger):
    """Interrupts at most once, because ``asyncio.run`` cancels its task only once."""
    del finger.left[1:]

    async def main():
        interrupts = 0
        for step in steps:
            while True:
                try:
                    with finger.over_the_button():
                        if (awaitable := step()) is not None:
                            await awaitable
                    if asyncio.current_task().cancelling():
                        await asyncio.sleep(0)
                    break
                except asyncio.CancelledError:
                    asyncio.current_task().uncancel()
                    interrupts += 1
        return interrupts

    with asyncio.Runner() as runner:
        return runner.run(main())


def _repeating(steps, finger, wait):
    interrupts = 0
    for step in steps:
        while True:
            try:
                with finger.over_the_button():
                    if (awaitable := step()) is not None:
                        wait(awaitable)
                break
            except KeyboardInterrupt:
                interrupts += 1
    return interrupts
