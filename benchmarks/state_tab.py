"""``python -m benchmarks.state_tab``: the share of a core that the *State* tab takes in the kernel.

Five peers hold 10,000 keys, one of them is isolated, and a client writes 50 times a second, in real time. Three writers
build 20 updates a second: one that does not compare states at all, one with a closed tab, and one with an open tab.

The result is the extra processor time of the last two writers. The output also shows how often the table was refreshed,
which depends on the kind of value. The results come from a single run, so they are rough.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from typing import Final

from groupkit import Cluster, KeyValue, run
from groupkit_widgets.dashboard.updates import FrameWriter

KEYS: Final = 10_000
SECONDS: Final = 15
INTERVAL: Final = 0.05
VALUES: Final[dict[str, Callable[[int], object]]] = {
    "numbers": lambda key: key,
    "nested dicts": lambda key: {"to": "Oslo", "status": key, "route": ["Bonn", "Kiel"]},
}


async def measure(name: str, value_of: Callable[[int], object]) -> None:
    """Print what the tab adds to the cost of the updates."""
    async with Cluster(5, machine=KeyValue, seed=7) as cluster:
        await cluster["a"].group.execute_many([KeyValue.Put(key, value_of(key)) for key in range(KEYS)])
        await cluster.when().converged()
        cluster.isolate(next(peer for peer in cluster if peer.id != cluster.leader()))
        cluster.client(every=0.02, peer=cluster.leader())
        # The extra writer goes first and is not reported, because it fills the caches that all writers share.
        writers = [FrameWriter(cluster, says=True, messages=True, states=on) for on in (False, False, True, True)]
        _, without, closed, opened = writers
        for writer in writers:
            writer.mark_sent(writer.full(cluster))
        opened.with_state_rows = True

        costs, tables, began = dict.fromkeys(writers, 0.0), 0, time.monotonic()
        while (elapsed := time.monotonic() - began) < SECONDS:
            await cluster.clock.advance(INTERVAL)
            for writer in writers:
                start = time.process_time()
                json.dumps(update := writer.delta(cluster))
                costs[writer] += time.process_time() - start
                tables += writer is opened and update is not None and "state" in update
            time.sleep(max(0, began + elapsed + INTERVAL - time.monotonic()))

        of_closed, of_open = ((costs[writer] - costs[without]) / elapsed for writer in (closed, opened))
        print(f"{name:<14}closed {of_closed:5.1%}   open {of_open:5.1%}   {tables / elapsed:.1f} tables a second")


async def main() -> None:
    """Measure each kind of value."""
    print(f"== the State tab with {KEYS:,} keys, as a share of a core; at most 10% ==")
    for name, value_of in VALUES.items():
        await measure(name, value_of)


if __name__ == "__main__":
    run(main)
