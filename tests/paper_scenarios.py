"""Scenarios for sweeps that only the tests use: a drifting clock, and five shapes of partition."""

import asyncio
from typing import Any

from groupkit import Cluster, CommandError, ConsensusConfig, Group, KeyValue, Rules
from groupkit.papers import BROADCAST, raft, settled

# Settings for the ``divided`` scenario, which compares Raft with Mosaik, a Rust library whose quorum counts only
# connected peers. The times are a tenth of Mosaik's defaults, to keep the runs short.
QUICK = ConsensusConfig(
    heartbeat_interval=0.05,
    heartbeat_jitter=0.015,
    election_timeout=0.2,
    election_timeout_jitter=0.05,
    forward_timeout=0.2,
    query_timeout=0.2,
)
SHAPES = ("leader alone", "leader in the smaller part", "leader in the larger part", "three parts", "leader not heard")
CALM = 0.5  # how long the clients in ``divided`` write before the partition, in seconds
PAUSE = 0.2  # how long a client sleeps after an acknowledged write, in seconds
TRIES = 0.4  # the timeout of one write, in seconds
USUAL_WRITE = 0.12  # the longest that a write takes without faults, in seconds: eight messages of 15 ms each


async def drifting(
    seed: int, rate: float, pre_vote: bool, seconds: float = 4.0, low: float = 0.150, high: float = 0.300
) -> dict[str, Any]:
    """Scenario: one follower's clock runs too fast or too slow, and there are no other faults.

    Parameters
    ----------
    seed : int
        The seed of the run.
    rate : float
        The speed of that follower's clock, relative to the other clocks.
    pre_vote : bool
        Whether pre-vote and check-quorum are enabled.
    seconds : float, default 4
        How long the scenario lasts.
    low, high : float, default 0.150 and 0.300
        The range from which election timeouts are drawn, in seconds.

    Returns
    -------
    dict
        ``elections`` is the number of new terms. ``deposed`` is true if the original leader is not the leader at the
        end.
    """
    rules = Rules(pre_vote=pre_vote, check_quorum=pre_vote)
    async with raft(low, high, seed=seed, latency=BROADCAST, rules=rules) as cluster:
        await settled(cluster, low, high)
        cluster.drift("e", rate)
        term = int(cluster["a"].group.term())
        await cluster.clock.advance(seconds)
        newest = max(int(peer.group.term()) for peer in cluster)
        return {"elections": newest - term, "deposed": cluster.leader() != "a"}


async def divided(seed: int, shape: str, quorum: str, seconds: float = 3.0) -> dict[str, Any]:
    """Scenario: a network partition, under the quorum rule of either Raft or Mosaik.

    Mosaik is a Rust library whose quorum counts only connected peers. Each of the five peers has a client that keeps
    writing new keys.

    Parameters
    ----------
    seed : int
        The seed of the run.
    shape : str
        The shape of the partition, which must be one of ``SHAPES``.
    quorum : {"members", "bonded"}
        The quorum rule: "members" for Raft's, or "bonded" for Mosaik's.
    seconds : float, default 3
        How long the partition lasts.

    Returns
    -------
    dict
        - ``acknowledged``: the number of acknowledged writes.
        - ``lost``: how many of those writes no peer has at the end.
        - ``unavailable``: the fraction of the partition's duration in which a client could not write, averaged over the
          five clients.
        - ``rejoined``: the time in seconds from healing the partition until the pending writes have finished and all
          peers agree, or None if they do not agree in time.
    """
    async with Cluster(5, machine=KeyValue, seed=seed, config=QUICK, quorum=quorum, record=False) as cluster:
        clock = cluster.clock
        await cluster.when().leader_elected()
        clients = [_Client(peer.group) for peer in cluster]
        writing = [asyncio.ensure_future(client.write()) for client in clients]
        await clock.sleep(CALM)
        divide(cluster, shape)
        start = clock.now
        await clock.sleep(seconds)
        cluster.heal()
        healed = clock.now
        for client in clients:
            client.stopped = True
        await asyncio.gather(*[task for task, client in zip(writing, clients) if not client.pauses])
        try:
            await cluster.when().converged(timeout=20.0)
            rejoined: float | None = clock.now - healed
        except TimeoutError:
            rejoined = None
        await asyncio.gather(*writing)
        kept: set[str] = set()
        for client in clients:
            kept |= set((await client.group.query(KeyValue.Items(), "weak")).result)
        acknowledged = {key for client in clients for key in client.acknowledged}
        return {
            "acknowledged": len(acknowledged),
            "lost": len(acknowledged - kept),
            "unavailable": sum(client.unavailable(start, healed) for client in clients) / len(clients),
            "rejoined": rejoined,
        }


def divide(cluster: Cluster, shape: str) -> None:
    """Partitions five peers in one of the ``SHAPES``, which are defined relative to the current leader."""
    leader = cluster.leader()
    if leader is None:
        raise AssertionError("there is no leader yet")
    others = [peer.id for peer in cluster if peer.id != leader]
    if shape == "leader alone":
        cluster.partition({leader})
    elif shape == "leader in the smaller part":
        cluster.partition({leader, others[0]})
    elif shape == "leader in the larger part":
        cluster.partition({leader, *others[:2]})
    elif shape == "three parts":
        cluster.partition({leader, others[0]}, set(others[1:3]), {others[3]})
    elif shape == "leader not heard":
        for other in others:
            cluster.cut(leader, other, one_way=True)
    else:
        raise ValueError(f"there is no shape {shape!r}; the shapes are: {', '.join(SHAPES)}")


class _Client:
    """A client that writes one new key after another through a single peer, until ``stopped`` is set."""

    def __init__(self, group: Group) -> None:
        self.group = group
        self.stopped = False
        self.pauses = False  # true while it sleeps between two writes
        self.acknowledged: dict[str, float] = {}  # key -> time of the acknowledgement
        self._waits: list[tuple[float, float]] = []  # (time of a first attempt, time of the next success)

    async def write(self) -> None:
        """Writes until ``stopped`` is set, and records when each write was acknowledged."""
        clock, name, number = self.group.network.clock, self.group.peer_id(), 0
        first_try = clock.now
        while not self.stopped:
            number += 1
            key = f"{name}{number}"
            try:
                await self.group.execute(KeyValue.Put(key, number), timeout=TRIES)
                self.acknowledged[key] = clock.now
            except CommandError:
                continue  # the write may still be committed, but it was not acknowledged
            self._waits.append((first_try, clock.now))
            if not self.stopped:
                self.pauses = True
                await clock.sleep(PAUSE)
                self.pauses = False
            first_try = clock.now
        self._waits.append((first_try, clock.now))  # the last attempts may all have failed

    def unavailable(self, start: float, end: float) -> float:
        """Returns the fraction of the time from ``start`` to ``end`` in which this client could not write.

        As in ``Timeline.outages(clients=True)``, this counts the time from a write until the next success, provided
        that it is longer than a normal write takes.
        """
        stuck = [(first, last) for first, last in self._waits if last - first > USUAL_WRITE]
        return sum(max(0.0, min(last, end) - max(first, start)) for first, last in stuck) / (end - start)
