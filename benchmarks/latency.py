"""``python -m benchmarks.latency``: the latency of writes compared with theory, and the cost of pipelining.

For the latency, a client writes for 20 s at ``rate=100``, over links with a one-way latency of 50 ms, with seed 1. In
theory, a write takes one round trip if it is sent to the leader, and two if it is sent to a follower. The table shows
virtual milliseconds, as median / 99th percentile. ``docs/real-systems.md`` quotes some of these figures.

With pipelining, each write has its own messages, so the simulation takes more processor time. To measure this cost,
three peers serve a client with ``rate=1000``, and the result is the processor time of the best of three runs.
"""

from __future__ import annotations

import time
from functools import partial
from itertools import product
from typing import Final

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, run

ONE_WAY: Final = 0.05  # seconds, of each link
ROLES: Final = {"a": "leader", "c": "follower"}


async def writes(
    peers: int, peer: str, pipelining: bool, *, loss: float = 0, rate: int = 100, seconds: int = 20, cut: bool = False
) -> Timeline:
    """Returns a run in which "a" leads, and a client writes at ``peer``. With ``cut``, "c" is isolated."""
    config = ConsensusConfig(pipelining=pipelining)
    async with Cluster(peers, machine=Counter, config=config, latency=ONE_WAY, seed=1) as cluster:
        cluster.timeout_now("a")
        await cluster.clock.sleep(1)
        cluster.set_loss(loss)
        if cut:
            cluster.isolate("c")
        client = cluster.client(peer=peer, rate=rate, timeout=30)
        await cluster.clock.sleep(seconds)
        client.stop()
        await cluster.clock.sleep(10)
    return cluster.timeline


def microseconds(peer: str, pipelining: bool, cut: bool, seconds: int) -> float:
    """Returns the processor time for each write at ``rate=1000``, the best of three runs."""
    costs = []
    for _ in range(3):
        start = time.process_time()
        run(partial(writes, 3, peer, pipelining, rate=1000, seconds=seconds, cut=cut))
        costs.append(time.process_time() - start)
    return 1000 * min(costs) / seconds


def main() -> None:
    """Prints both tables."""
    print("| peers | loss | write at | theory | default | pipelining |")
    for peers, loss, peer in product((3, 5), (0, 0.05), ROLES):
        cells = [str(peers), f"{100 * loss:g} %", ROLES[peer], f"{(2000 if peer == 'a' else 4000) * ONE_WAY:g}"]
        for pipelining in (False, True):
            waited = 1000 * run(partial(writes, peers, peer, pipelining, loss=loss)).commands()["waited"]
            cells.append(f"{waited.median():.0f} / {waited.quantile(0.99):.0f}")
        print(f"| {' | '.join(cells)} |")
    print("\n| write at | a follower is isolated | pipelining ÷ default | each of 16,000 writes ÷ each of 4,000 |")
    for peer, cut in product(ROLES, (False, True)):
        short, long = microseconds(peer, True, cut, 4), microseconds(peer, True, cut, 16)
        print(f"| {ROLES[peer]} | {cut} | {long / microseconds(peer, False, cut, 16):.1f} | {long / short:.2f} |")


if __name__ == "__main__":
    main()
