"""Tests overlapping cuts, partitions and heals in random sequences of calls.

The expected state of the links comes from ``Model``, which tracks each fault as a set of directed links.
"""

from itertools import permutations
from random import Random

import pytest

from groupkit import Cluster, Timeline, replay
from groupkit.timeline.analysis.state import RunState, summarise
from tests.helpers import others, virtual


def cut_links(cluster):
    return {pair for pair in permutations(others(cluster), 2) if cluster.link(*pair).is_cut}


class Model:
    """Makes random calls. ``lasting`` lists each active fault as (verb, start, the directions that it still cuts)."""

    def __init__(self, cluster, seed):
        self.cluster, self.random, self.lasting = cluster, Random(seed), []

    def cut(self, *verbs):
        return {pair for verb, _, pairs in self.lasting if verb in verbs or not verbs for pair in pairs}

    def call(self):
        cluster, random, names = self.cluster, self.random, others(self.cluster)
        a, b = random.sample(names, 2)
        everything, both = set(permutations(names, 2)), {(a, b), (b, a)}
        verb, arguments, pairs = random.choice(
            [
                ("cut", (a, b), both),
                ("cut", (a, b, True), {(a, b)}),
                ("isolate", (a,), {pair for pair in everything if a in pair}),
                ("partition", ({a},), {pair for pair in everything if a in pair}),
                ("partition", ({a, b},), {pair for pair in everything if len({a, b} & set(pair)) == 1}),
                *[("heal", (a, b), both)] * 4,
                ("heal", (), everything),
                ("add_peer", (), set()),
            ]
        )
        if verb == "add_peer" and (self.cut("partition") or len(names) > 4):
            return
        getattr(cluster, verb)(*arguments)
        if verb == "heal":
            self.lasting = [(old, start, cut - pairs) for old, start, cut in self.lasting if cut - pairs]
        elif verb == "partition":
            if pairs != self.cut(verb):
                self.lasting = [*(old for old in self.lasting if old[0] != verb), (verb, cluster.clock.now, pairs)]
        elif pairs - self.cut("cut", "isolate"):
            self.lasting.append((verb, cluster.clock.now, pairs))


def lasting_in(frame, time):
    lasting = frame[(frame.time <= time) & ((frame.end > time) | frame.open)]
    return list(zip(lasting.verb, lasting.time))


def check_recording(cluster, random):
    """Asserts that the recorded rows give the actual cuts, even if a summary replaces the older rows."""
    rows, peers = [row for row in cluster.recorder.rows if row[1] == "fault"], others(cluster)
    shown = {pair: link["cut"] for pair, link in cluster.view()["wires"].items()}
    assert RunState.after(rows, peers).links.cut == shown
    kept = random.randint(0, len(rows))
    summary = summarise(rows[:kept], peers, rows[kept - 1][0]) if kept else []
    assert RunState.after([*summary, *rows[kept:]], peers).links.cut.keys() == shown.keys()


@pytest.mark.slow(main=4)
@pytest.mark.parametrize("seed", range(60))
@virtual
async def test_network_link_stays_cut_until_all_overlapping_faults_that_cut_it_have_ended(seed):
    cluster = Cluster(3 + seed % 2)
    model, expected = Model(cluster, seed), {}
    for _ in range(30):
        model.call()
        assert cut_links(cluster) == model.cut()
        check_recording(cluster, model.random)
        expected[cluster.clock.now] = [(verb, start) for verb, start, _ in model.lasting]
        await cluster.clock.sleep(0.125)
    frame = cluster.timeline.faults()
    assert {time: lasting_in(frame, time) for time in expected} == expected


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(60))
@virtual
async def test_random_faults_heal_their_own_cuts_but_not_manual_cuts(seed, tmp_path):
    cluster = Cluster(4)
    model = Model(cluster, seed)
    cluster.random_faults(seed)
    for _ in range(20):
        model.call()
        await cluster.clock.sleep(1)
        assert cut_links(cluster) >= model.cut()
        check_recording(cluster, model.random)
    cluster.end_random_faults()
    assert cut_links(cluster) == model.cut()
    frame = cluster.timeline.faults()
    at_random = frame[frame.verb.isin(["cut", "isolate"]) & (frame.time % 1 > 0)]
    assert lasting_in(frame.drop(at_random.index), 20) == [(verb, start) for verb, start, _ in model.lasting]
    for start in at_random.time[at_random.open]:  # A fault stays open if it shares a cut link with an earlier one.
        assert len(lasting_in(at_random, start)) > 1
    cluster.timeline.save(tmp_path / "run")
    assert cut_links(replay(Timeline.load(tmp_path / "run"))) == model.cut()


@pytest.mark.parametrize("verb, repair", [("kill", "restart"), ("freeze", "thaw")])
@pytest.mark.parametrize("repaired", [False, True])
@virtual
async def test_random_fault_injection_does_not_revive_a_peer_that_the_user_also_killed_or_froze(verb, repair, repaired):
    cluster = Cluster(3)
    cluster.random_faults(1)
    while not (stopped := [row[2] for row in cluster.recorder.rows if row[1] == "fault" and row[3] == verb]):
        await cluster.clock.sleep(0.25)
    if repaired:
        getattr(cluster, repair)(stopped[0])
    getattr(cluster, verb)(stopped[0])
    await cluster.clock.sleep(5)
    cluster.end_random_faults()
    assert cluster.timeline.faults().query("open")[["verb", "peer"]].to_numpy().tolist() == [[verb, stopped[0]]]


@virtual
async def test_inspecting_network_links_does_not_change_the_recorded_timeline():
    digests = set()
    for look in (cut_links, lambda cluster: None):
        cluster = Cluster(4, seed=1)
        cluster.random_faults(2)
        cluster.cut("a", "d", one_way=True)
        for call in (cluster.add_peer, cluster.heal, cluster.close):
            await cluster.clock.sleep(1)
            look(cluster)
            call()
        digests.add(cluster.timeline.digest())
    assert len(digests) == 1
