"""Writes a run for each old rule that write_corrected.py does not meet:  python tests/data/write_old_rules.py RELEASE

Run it with that release of groupkit. ``tests/releases/test_old_rules.py`` says which rule each script meets.
"""

import copyreg
import gzip
import json
import pickle
import sys
from contextlib import suppress
from pathlib import Path
from types import CodeType

from groupkit import Cluster, ConsensusConfig, Counter, Node, NodeFailed, Rules, Timeline, explore, fork, run

DATA = Path(__file__).parent
ADD, VALUE = Counter.Increment(1), Counter.Value()


async def led_by_a(peers=3, *, quorum="members", latency=0.05, **settings):
    config = ConsensusConfig(**settings)
    cluster = Cluster(peers, machine=Counter, quorum=quorum, latency=latency, config=config, seed=1)
    cluster.timeout_now("a")
    await cluster.clock.sleep(1)
    return cluster


async def lose(cluster, seconds, is_lost):
    """Drops these messages for a while. A drop rule would do the same, but cannot be replayed."""
    for _ in range(round(seconds / 0.01)):
        for message in filter(is_lost, cluster.in_flight()):
            cluster.drop_message(message)
        await cluster.clock.sleep(0.01)


# -- Raft up to 0.10.0


async def unanswered_forward():
    cluster = await led_by_a()
    cluster["b"].group.execute(ADD)
    await lose(cluster, 0.3, lambda message: message.kind == "forward_reply")
    cluster["b"].group.execute(ADD)
    await cluster.clock.sleep(2)
    return cluster


async def ended_read():
    cluster = Cluster(3, machine=Counter, config=ConsensusConfig(query_timeout=0.5), seed=1)
    first = cluster["b"].group.query(VALUE)
    await cluster.clock.sleep(1.1)
    cluster.timeout_now("a")
    await first
    cluster.isolate("b")
    cluster.timeout_now("b")
    cluster["b"].group.query(VALUE)
    await cluster.clock.sleep(1.9)
    cluster.heal()
    await cluster.clock.sleep(3)
    return cluster


async def entry_of_a_dead_leader():
    cluster = await led_by_a()
    cluster["b"].group.execute(ADD)
    await lose(cluster, 0.15, lambda message: message.kind == "append")
    cluster.kill("a")
    cluster.timeout_now("b")
    return cluster


async def read_index_of_a_former_leader():
    cluster = await led_by_a(quorum="bonded")
    cluster["a"].group.execute(ADD)
    cluster["b"].group.query(VALUE)
    await lose(cluster, 0.3, lambda message: message.dst == "b" and message.kind in ("append", "heartbeat"))
    cluster.timeout_now("c")
    return cluster


async def overtaken():
    cluster = await led_by_a(5)
    group = cluster["e"].group
    group.execute(Counter.Increment(1))
    cluster.kill("a")
    cluster.restart("a")
    await cluster.clock.sleep(0.5)
    cluster.timeout_now("b")
    await group.when().leader_is("b")
    cluster.partition({"b", "e"})  # b appends the command, and cannot commit it
    await cluster.clock.sleep(0.3)
    cluster.timeout_now("c")
    await cluster["c"].group.when().is_leader()
    cluster["c"].group.execute(Counter.Increment(10))
    cluster.heal()
    await lose(cluster, 1.2, lambda message: message.dst == "c" and message.payload.get("ok"))
    cluster.timeout_now("e")  # it has c's entry in the place of its own, and no commit
    await group.when().is_leader()
    group.execute(Counter.Increment(100))
    return cluster


async def second_voter(quorum="members"):
    cluster = await led_by_a(1, quorum=quorum)
    await cluster.clock.sleep(0.66)  # its timer runs out before the next answer of b
    cluster.add_peer("b")
    if quorum == "members":
        cluster["a"].group.add_voter("b")
    return cluster


async def second_bonded_peer():
    return await second_voter("bonded")


async def frozen_query():
    cluster = await led_by_a(1)
    group = cluster["a"].group
    group.execute(ADD)
    group.execute(ADD)  # it waits for the end of the moment
    cluster.freeze("a")
    group.query(VALUE)
    await cluster.clock.sleep(3)
    cluster.thaw("a")
    return cluster


async def read_behind_a_timeout():
    cluster = await led_by_a()
    cluster["b"].group.execute(ADD, timeout=0.1)
    cluster["b"].group.query(VALUE)
    await lose(cluster, 0.01, lambda message: message.kind == "forward")
    return cluster


async def vote_in_a_snapshot():
    config, rules = ConsensusConfig(snapshot_every=1), Rules(votes_persisted=False)
    cluster = Cluster(3, machine=Counter, config=config, rules=rules, seed=1)
    cluster.isolate("c")
    cluster.timeout_now("a")
    await cluster["b"].group.execute(ADD)
    cluster.kill("a", "b")
    cluster.heal()
    cluster.restart("b")
    await cluster.clock.sleep(0.5)
    cluster.timeout_now("c")
    return cluster


# -- The world and users' nodes up to 0.10.0


async def kill_of_a_dead_peer():
    cluster = await led_by_a(heartbeat_interval=1)
    cluster.random_faults(1)
    while all(peer.alive for peer in cluster):
        await cluster.clock.sleep(0.25)
    cluster.kill(next(peer for peer in cluster if not peer.alive))
    await cluster.clock.sleep(8)
    cluster.end_random_faults()
    return cluster


class Tally(Node):
    def __init__(self):
        self.durable, self.shows = ("count",), ("count",)
        self.count, self.role, self.leader, self.log = 0, "Leader", "a", []

    def on_client_request(self, request, value):
        self.count += 1
        self.send("b", "asked", client=request.client, key=request.key)
        if value == "flood":
            for _ in range(10_001):
                self.send("b", "drop")
        elif value == "log":
            self.log.append((1, request))
        self.answer(request, self.count)

    def on_asked(self, sender, client, key):
        pass

    def on_drop(self, sender):
        pass

    def start_election(self):
        self.broadcast("drop")


async def asked(*values):
    cluster = Cluster(2, node=Tally, latency=0.05, seed=1)
    with suppress(NodeFailed):
        for value in values:
            await cluster["a"].request(value)
        await cluster.clock.sleep(1)
    return cluster


async def node_restarts():
    cluster = await asked("x")
    cluster.kill("a")
    cluster.restart("a")
    await cluster["a"].request("y")
    return cluster


async def node_gets_a_key_twice():
    cluster = await asked()
    await cluster["a"].request("x")
    await cluster["a"].request("y", key=1)
    return cluster


async def node_leads_under_another_name():
    cluster = await asked()
    cluster.timeout_now("a")
    return cluster


async def node_logs_a_request():
    return await asked("log")


async def node_is_flooded():
    return await asked("flood")


# -- Raft up to 0.11.0


async def busy_lone_leader():
    cluster = await led_by_a(1, quorum="bonded")
    client = cluster.client(rate=50, peer="a")
    cluster.add_peer("b")
    await cluster.clock.sleep(1)
    client.stop()
    return cluster


async def late_refusal():
    cluster = await led_by_a(1, quorum="bonded")
    await cluster["a"].group.execute(ADD)
    cluster.add_peer("b")
    await cluster.clock.sleep(0.17)
    (refusal,) = [message for message in cluster.in_flight() if message.kind == "append_reply"]
    cluster.duplicate_message(refusal)
    cluster.delay_message(refusal, 0.15)
    await cluster.clock.sleep(0.185)
    cluster["a"].group.execute(ADD)
    return cluster


async def reads_on_a_slow_disk():
    cluster = await led_by_a()
    cluster.slow_disk("b", 0.04)
    cluster["b"].group.query(VALUE)
    cluster["a"].group.execute(ADD)
    await cluster.clock.sleep(0.06)
    cluster["b"].group.query(VALUE)
    return cluster


async def thaw_during_a_write():
    cluster = await led_by_a()
    cluster.slow_disk("b", 0.2)
    cluster["a"].group.execute(ADD)
    await cluster.clock.sleep(0.06)
    cluster["b"].group.query(VALUE)
    cluster.freeze("b")
    cluster.thaw("b")
    return cluster


async def failed_transfer():
    cluster = await led_by_a()
    cluster.isolate("c")
    cluster["a"].group.transfer_leadership("c")
    await cluster.clock.sleep(1.9)
    cluster["a"].group.execute(ADD)
    cluster["a"].group.query(VALUE)
    return cluster


async def far_behind():
    cluster = await led_by_a(pipelining=True)
    cluster.kill("c")
    await cluster["a"].group.execute_many([ADD] * 2100)
    cluster.restart("c")
    return cluster


async def slow_follower():
    cluster = await led_by_a(pipelining=True, snapshot_every=2)
    cluster.set_latency(0.3, peer="c")
    for _ in range(6):
        await cluster["a"].group.execute(ADD)
    return cluster


async def bonded_far_behind():
    cluster = await led_by_a(quorum="bonded", pipelining=True)
    cluster.kill("c")
    await cluster["a"].group.execute_many([ADD] * 2100)
    cluster.restart("c")
    return cluster


async def pipelined_fork():
    stored = Timeline.load(DATA / "old-rules-0.10.0" / "unanswered_forward.jsonl.gz")
    cluster = fork(stored, config=ConsensusConfig(pipelining=True))
    await cluster.clock.advance(stored.end)
    client = cluster.client(rate=50, peer="b")
    await cluster.clock.advance(0.4)
    client.stop()
    return cluster


# -- Raft up to 0.16.0


async def read_before_first_heartbeat():
    cluster = await led_by_a(5, quorum="bonded")
    await cluster["a"].group.execute(ADD)
    await cluster.clock.sleep(1)
    cluster.timeout_now("b")
    await cluster["b"].group.when().is_leader()
    await lose(cluster, 0.01, lambda message: message.dst == "c")
    await cluster["b"].group.query(VALUE, "strong")
    return cluster


# -- Safety checks up to 0.18.0


async def term_won_twice():
    cluster = await led_by_a()
    await cluster["a"].group.execute(ADD)
    for peer in "abc":
        cluster.kill(peer)
        cluster.restart(peer, wipe=True)
    await cluster.clock.sleep(0.1)
    cluster.timeout_now("a")
    await cluster.clock.sleep(1)
    return cluster


# -- Raft up to 2.1.0


async def timer_in_a_batch():
    cluster = await led_by_a(latency=0.002, election_timeout=0.3, heartbeat_interval=0.1, pipelining=True)
    cluster.slow_disk("b", 1)
    cluster.client(rate=5, peer="a")
    await cluster.clock.sleep(2)
    return cluster


SHARED = [busy_lone_leader, late_refusal, reads_on_a_slow_disk, thaw_during_a_write, failed_transfer]
SCRIPTS = {
    "0.10.0": [
        unanswered_forward, ended_read, entry_of_a_dead_leader, read_index_of_a_former_leader, overtaken, second_voter,
        second_bonded_peer, frozen_query, read_behind_a_timeout, vote_in_a_snapshot, kill_of_a_dead_peer, node_restarts,
        node_gets_a_key_twice, node_leads_under_another_name, node_logs_a_request, node_is_flooded, *SHARED,
    ],
    "0.11.0": [*SHARED, far_behind, slow_follower, bonded_far_behind, pipelined_fork],
    "0.16.0": [read_before_first_heartbeat],
    "0.18.0": [term_won_twice],
    "2.1.0": [timer_in_a_batch],
}  # fmt: skip


async def play_until(cluster, end):
    while cluster.clock.now < end - 1e-6:
        with suppress(NodeFailed):
            await cluster.clock.advance(end - cluster.clock.now)


def code_of(timeline):
    return {"node": Tally} if "protocol" in timeline.meta else {}


async def digest_of_a_fork(timeline):
    """Returns the digest of a fork with other random numbers, which goes on for longer than its recording."""
    other = fork(timeline, at=0, seed=2, **code_of(timeline))
    await play_until(other, timeline.end + 1)
    return other.timeline.digest()


async def write(release):
    folder, forks = DATA / f"old-rules-{release}", {}
    folder.mkdir(exist_ok=True)
    for script in SCRIPTS[release]:
        cluster = await script()
        await play_until(cluster, cluster.clock.now + 2)
        cluster.timeline.save(folder / f"{script.__name__}.jsonl.gz")
        forks[script.__name__] = await digest_of_a_fork(Timeline.load(folder / f"{script.__name__}.jsonl.gz"))
    (folder / "forks.json").write_text(json.dumps(forks, indent=1) + "\n", encoding="utf-8")


def write_search(release):
    """Stores the model of a search. The code objects in its keys would fit only one Python, so they become names."""
    copyreg.pickle(CodeType, lambda code: (str, (code.co_name,)))
    model = explore(peers=2, timers=1, crashes=1, requests={"a": 1}, progress=False)._model
    (DATA / f"old-rules-{release}" / "model.pickle.gz").write_bytes(gzip.compress(pickle.dumps(model), mtime=0))


if __name__ == "__main__":
    run(lambda: write(sys.argv[1]))
    write_search(sys.argv[1])
