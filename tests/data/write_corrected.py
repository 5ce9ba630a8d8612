"""Writes runs that meet a mistake of 0.10.0, as data for tests:  python tests/data/write_corrected.py FOLDER"""

import json
import sys
from pathlib import Path

from groupkit import Cluster, ConsensusConfig, Counter, Rules, fork, run

ADD = Counter.Increment


async def order(cluster):
    cluster.kill("a")
    cluster.restart("a")
    for number in (1, 2, 3):
        cluster["e"].group.execute(ADD(number))
    cluster.timeout_now("d")
    await cluster["e"].group.when().leader_is("d")
    cluster.kill("d")
    cluster.restart("d")
    await cluster.clock.sleep(1)
    cluster.timeout_now("b")
    await cluster["e"].group.when().leader_is("b")
    cluster.partition({"b", "e"})
    await cluster.clock.sleep(0.2)
    cluster.timeout_now("c")
    await cluster["c"].group.execute(ADD(4))
    cluster.heal()


async def forwards(cluster):
    cluster.link("a", "b").duplicate = 0.3
    client = cluster.client(rate=100, peer="b")
    await cluster.clock.sleep(0.3)
    client.stop()


async def ended_requests(cluster):
    cluster.isolate("b")
    for timeout in (3, None):
        cluster["b"].group.execute(ADD(1), timeout=timeout)
        await cluster.clock.sleep(7)


async def late_query(cluster):
    cluster["b"].group.query(Counter.Value(), timeout=0.01)


async def cancelled(cluster):
    cluster["b"].group.execute(ADD(1), timeout=0.01).cancel()
    cluster["c"].group.execute(ADD(1), timeout=0.02)


async def partitions(cluster):
    cluster.partition({"a", "b"})
    cluster.isolate("a")
    cluster.partition({"d", "e"})


async def random_cuts(cluster):
    cluster.cut("a", "b", one_way=True)
    cluster.random_faults(1)
    await cluster.clock.sleep(30)
    cluster.end_random_faults()


async def wiped_voters(cluster):
    await cluster["a"].group.remove_voter("e")
    await cluster.clock.sleep(1)
    cluster.kill("b")
    cluster.restart("b", wipe=True)


SCRIPTS = [order, forwards, ended_requests, late_query, cancelled, partitions, random_cuts, wiped_voters]


async def played(script, **settings):
    cluster = Cluster(5, machine=Counter, seed=1, config=ConsensusConfig(**settings))
    cluster.timeout_now("a")
    await cluster.clock.sleep(0.5)
    await script(cluster)
    await cluster.clock.sleep(3)
    return cluster


async def facts_of(timeline):
    other = fork(timeline, rules=Rules(pre_vote=False))
    await other.clock.advance(timeline.end)
    return {
        "fork": other.timeline.digest(),
        "faults": timeline.faults()[["verb", "start", "end", "open"]].to_numpy().tolist(),
    }


async def write(folder):
    runs = {script.__name__: await played(script) for script in SCRIPTS}
    if hasattr(ConsensusConfig, "pipelining"):
        runs["pipelining"] = await played(forwards, pipelining=True)
    facts = {}
    for name, cluster in runs.items():
        cluster.timeline.save(folder / f"{name}.jsonl.gz")
        facts[name] = await facts_of(cluster.timeline)
        facts[name]["cut"] = sorted(pair for pair, link in cluster.view()["wires"].items() if link["cut"])
    (folder / "facts.json").write_text(json.dumps(facts) + "\n", encoding="utf-8")


if __name__ == "__main__":
    Path(sys.argv[1]).mkdir(parents=True, exist_ok=True)
    run(lambda: write(Path(sys.argv[1])))
