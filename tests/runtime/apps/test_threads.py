"""Tests that work scheduled with ``run_coroutine_threadsafe`` or ``call_soon_threadsafe`` belongs to the app."""

import asyncio
import threading
from contextlib import suppress

import pytest

from groupkit import AppFailed, Cluster, storm
from tests.helpers import virtual


async def on_own_thread(work):
    results = []
    thread = threading.Thread(target=lambda: results.append(work()))
    thread.start()
    thread.join()
    return results.pop()


WAYS = {
    "own thread": on_own_thread,
    "in a step": lambda work: asyncio.sleep(0, work()),
    "to_thread": asyncio.to_thread,
    "run_in_executor": lambda work: asyncio.get_running_loop().run_in_executor(None, work),
}


@pytest.mark.slow(ci=35)
@pytest.mark.parametrize("error", [AssertionError, KeyError, TimeoutError])
@pytest.mark.parametrize("use", ["drops", "keeps", "result", "exception", "awaits"])
@pytest.mark.parametrize("way", WAYS)
def test_unretrieved_error_of_run_coroutine_threadsafe_fails_a_storm_unless_it_is_a_timeout(way, use, error):
    async def raises():
        await asyncio.sleep(0.1)
        raise error("job 7")

    def setup(cluster):
        @cluster.on_each_peer
        async def app(group):
            loop = asyncio.get_running_loop()
            future = await WAYS[way](lambda: asyncio.run_coroutine_threadsafe(raises(), loop))
            with suppress(error):
                if use == "drops":
                    del future
                elif use == "awaits":
                    await asyncio.wrap_future(future)
                await asyncio.sleep(1)
                if use in ("result", "exception"):
                    getattr(future, use)(0)
            await asyncio.sleep(1000)

    found = storm(0, setup=setup, peers=1, seconds=1, faults=[], shrink=False)
    assert ("job 7" in found.harm) is (use in ("drops", "keeps") and error is not TimeoutError) is (not found)


@pytest.mark.parametrize("app_time", ["real", "virtual"])
@virtual
async def test_exception_in_a_call_soon_threadsafe_callback_fails_the_app(app_time):
    cluster = Cluster(1, app_time=app_time)

    @cluster.on_each_peer
    async def app(group):
        asyncio.get_running_loop().call_soon_threadsafe(divmod, 1, 0)

    with pytest.raises(AppFailed, match="ZeroDivisionError"):
        await cluster.clock.sleep(1)
