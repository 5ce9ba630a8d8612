"""Tests ``Cluster(leader=...)``. The expected time of the election is computed from the generated latencies."""

import json
from itertools import combinations
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Rules, SqliteLog, Timeline, fork, replay, textbook
from groupkit.cluster.network import run_of
from groupkit_widgets.dashboard.answers import recipe
from tests.helpers import virtual
from tests.place_scripts import random_places
from tests.seeds import seeds

PLACES = {"east": ["a", "b"], "west": ["d", "c"], "eu": ["e"], "asia": []}


def first_leader(timeline):
    return timeline.leadership().leader.iloc[0]


async def run_until(cluster, time):
    await cluster.clock.advance(time - cluster.clock.now)
    return cluster.timeline


async def run_with_failover():
    cluster = Cluster(places=PLACES, machine=Counter, leader="west", seed=1)
    cluster.client(every=0.5, peer="eu")
    cluster.at(1, "kill", "west")
    await cluster.clock.advance(5)
    return cluster


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(6))
@virtual
async def test_chosen_peer_leads_after_one_round_trip_to_a_majority(seed, caplog):
    random = Random(seed)
    places = {place: random.sample(peers, len(peers)) for place, peers in random_places(random).items()}
    peers = sorted(peer for own in places.values() for peer in own)
    latency = {pair: random.uniform(0.001, 0.2) for pair in combinations(peers, 2)}
    leader = random.choice([*places, *peers])
    cluster = Cluster(places=places, latency=latency, leader=leader, seed=seed)
    timeline = await run_until(cluster, 3)

    peer = places.get(leader, [leader])[0]
    delays = sorted([0, *(seconds for pair, seconds in latency.items() if peer in pair)])
    assert timeline.leadership()[["leader", "start"]].values.tolist() == [
        [peer, pytest.approx(2 * delays[len(peers) // 2])]
    ]
    assert timeline.faults().empty and timeline.outages().empty
    assert not caplog.text and not run_of(cluster).world.watchers


@virtual
async def test_place_stands_for_its_first_voter():
    config = ConsensusConfig(voters=["a", "c", "e"])
    assert await Cluster(places=PLACES, leader="west", config=config).when().leader_elected() == "c"
    assert await Cluster(places={1: 2, 2: 1}, leader=2).when().leader_elected() == "c"


@pytest.mark.parametrize(
    "settings", [{"quorum": "bonded"}, {"config": ConsensusConfig(bootstrap_delay=5)}, {"record": False}]
)
@virtual
async def test_chosen_peer_leads_with_other_settings(settings):
    cluster = Cluster(3, leader="c", **settings)
    await cluster.clock.advance(0.1)
    assert cluster.leader() == "c"


@virtual
async def test_chosen_peer_has_no_advantage_in_later_elections():
    successors = set()
    for seed in range(8):
        cluster = Cluster(3, leader="a", seed=seed)
        await cluster.clock.advance(0.5)
        cluster.kill("a", "b", "c")
        cluster.restart("a", "b", "c")
        successors.add(await cluster.when().leader_elected())
    assert successors == {"a", "b", "c"}


@pytest.mark.parametrize("verb", ["kill", "isolate", "freeze"])
@virtual
async def test_one_note_names_the_winner_if_a_fault_stops_the_chosen_peer(verb, caplog):
    cluster = Cluster(places=PLACES, leader="eu")
    getattr(cluster, verb)("eu")
    timeline = await run_until(cluster, 6)
    [note] = caplog.messages
    assert note.startswith(f"`leader='eu'` chose e, but {first_leader(timeline)} has become the first leader.")
    assert replay(timeline).timeline.digest() == timeline.digest()


@pytest.mark.further
@virtual
async def test_chosen_peer_with_an_outdated_disk_loses_and_no_write_is_lost(tmp_path, caplog):
    settings = {"machine": Counter, "storage": lambda name: SqliteLog(tmp_path / f"{name}.db")}
    async with Cluster(3, leader="a", **settings) as cluster:
        cluster.kill("c")
        await cluster["a"].group.execute(Counter.Increment(5))
    async with Cluster(3, leader="c", **settings) as cluster:
        assert await cluster.when().leader_elected() != "c"
        assert (await cluster["c"].group.execute(Counter.Increment(1))).result == 6
    assert "`leader='c'` chose c, but" in caplog.text


@pytest.mark.parametrize(
    ("settings", "error", "text"),
    [
        ({"leader": "z"}, ValueError, "leader is 'z', but the peers are a, b, c, d, e, and the places are east, west"),
        ({"leader": ["a"]}, TypeError, r"leader must be the name of a peer or of a place, not \['a'\]"),
        ({"leader": True}, TypeError, "not True"),
        ({"leader": "asia"}, ValueError, "leader='asia' is an empty place: pass one of the voters a, b, c, d, e"),
        ({"leader": "e", "config": ConsensusConfig(voters=["a"])}, ValueError, "'e' is an observer.*voters a,"),
        ({"leader": "eu", "config": ConsensusConfig(voters=["a"])}, ValueError, "'eu' has only observers"),
        ({"leader": "a", "node": textbook.Raft}, TypeError, "leader applies only to groupkit's own Raft"),
    ],
)
@virtual
async def test_leader_that_cannot_lead_is_refused(settings, error, text):
    with pytest.raises(error, match=text):
        Cluster(places=PLACES, **settings)


@pytest.mark.parametrize(("leader", "version"), [("b", 13), (None, 9)])
@virtual
async def test_only_a_run_with_a_first_leader_is_saved_in_format_13(leader, version, tmp_path):
    timeline = await run_until(Cluster(3, leader=leader), 0.5)
    timeline.save(tmp_path / "run.jsonl")
    header, *_ = (tmp_path / "run.jsonl").read_text(encoding="utf-8").splitlines()
    assert json.loads(header)["version"] == version


@virtual
async def test_leader_survives_saving_replay_and_reload(tmp_path):
    cluster = await run_with_failover()
    digest = cluster.timeline.digest()
    cluster.timeline.save(tmp_path / "run")
    assert replay(Timeline.load(tmp_path / "run")).timeline.digest() == digest
    cluster.reload(machine=Counter)
    assert cluster.timeline.digest() == digest and first_leader(cluster.timeline) == "d"


@virtual
async def test_forks_keep_the_leader():
    timeline = (await run_with_failover()).timeline
    assert (await run_until(fork(timeline, at=0), 5)).digest() == timeline.digest()
    for change in {"without": "all"}, {"rules": Rules(pre_vote=False)}, {"at": 0, "seed": 5}:
        other = await run_until(fork(timeline, **change), 2)
        assert first_leader(other) == "d" and "leader=" not in other.origin


@virtual
async def test_fork_can_change_the_leader():
    cluster = await run_with_failover()
    other = fork(cluster.timeline, leader=cluster["b"])
    assert other.clock.now == 0
    timeline = await run_until(other, 3)
    assert timeline.origin.startswith("A fork at 0 s, with leader='b' from the start.")
    assert first_leader(timeline) == "b" and timeline.outages().empty
    assert replay(timeline).timeline.digest() == timeline.digest()
    assert "leader=" not in fork(timeline, leader="west").timeline.origin, "the first run had that leader"
    assert fork(cluster.timeline, at=2, leader="eu").leader() == "e"


@virtual
async def test_fork_can_choose_a_leader_for_a_run_that_had_none():
    timeline = await run_until(Cluster(3, seed=7), 3)
    assert (first_leader(timeline), fork(timeline, at=0.1, leader="b").leader()) == ("a", "b")


@virtual
async def test_fork_with_other_voters_chooses_again_in_a_place_and_refuses_an_observer():
    timeline, config = (await run_with_failover()).timeline, ConsensusConfig(voters=["a", "c", "e"])
    assert fork(timeline, at=0.1, config=config).leader() == "c"
    with pytest.raises(ValueError, match="'d' is an observer"):
        fork(timeline, config=config, leader="d")


@virtual
async def test_recipe_of_the_dashboard_builds_a_cluster_with_the_same_leader_and_places():
    *build, _ = recipe(await run_with_failover()).splitlines()  # The last line displays a dashboard.
    variables = {}
    exec("\n".join(build), variables)
    [rebuilt] = [value for value in variables.values() if isinstance(value, Cluster)]
    await rebuilt.clock.advance(0.1)
    assert (rebuilt.leader(), rebuilt.places) == ("d", PLACES)


@virtual
async def test_error_tells_a_numbered_place_from_an_observer():
    with pytest.raises(ValueError, match="leader='2' has only observers"):
        Cluster(places={1: 1, 2: 1}, leader=2, config=ConsensusConfig(voters=["a"]))
