"""Runs apps that raise an exception."""

import asyncio

from groupkit import Cluster, run


async def fails(cluster, error):
    await cluster.clock.sleep(1)
    raise error


def with_app(body, end=lambda cluster: None):
    """Runs ``body(cluster)`` as an app for five seconds, and then calls ``end(cluster)``."""

    async def main():
        cluster = Cluster(1, app_time="virtual")

        @cluster.on_each_peer
        async def app(group):
            kept = await body(cluster)
            await asyncio.sleep(100)
            return kept

        await cluster.clock.sleep(5)
        end(cluster)
        await cluster.clock.sleep(1)

    run(main)


async def waits_and_cancels(error, cluster):
    task = asyncio.create_task(fails(cluster, error))
    await asyncio.wait([task, cluster.clock.sleep(50)], return_when=asyncio.FIRST_COMPLETED)
    task.cancel()
    return task
