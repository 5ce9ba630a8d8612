"""Tests ``Timeline.summary(by=...)``. The expected rows come from ``commands()`` and ``queries()`` of the whole run."""

import pickle
from contextlib import suppress
from random import Random

import pytest

import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, GroupkitError, Timeline, fork, textbook
from groupkit.timeline.schema import CLIENT_SETTINGS
from tests.helpers import virtual
from tests.releases.stored_runs import RUNS, opened
from tests.seeds import seeds
from tests.timeline.eventful_runs import QUICK
from tests.timeline.expected_summary import assert_agrees, client_arguments, request_figures

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "north": ["e"]}  # The peer f is in no place.


def assert_rows_agree(part, whole, within=None):
    """Asserts that each table of ``part`` has the rows that the DataFrames of ``whole`` imply, and that they add up."""
    arguments = client_arguments(whole)
    place_of = {peer: place for place, peers in whole.meta.get("places", {}).items() for peer in peers}

    def place(client, peer):
        is_roaming = client and arguments[client][1] is None
        return "(no place)" if is_roaming else place_of.get(peer, "(no place)")

    labellers = {"client": lambda client, peer: client or "(no client)"} | ({"place": place} if place_of else {})
    total = part.summary(within)
    for by, label_of in labellers.items():
        table = part.summary(within, by=by)
        assert table.index.name == by and list(table.columns) == list(total["client_downtime":].index)
        for label, row in table.iterrows():

            def is_chosen(client, peer, label=label, label_of=label_of):
                return label_of(client, peer) == label

            assert_agrees(row, request_figures(whole, part.start, part.end, within, is_chosen=is_chosen))
        counts = table.filter(regex="count|pending|lost").sum()
        assert counts.to_dict() == total[counts.index].to_dict()


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", seeds(6))
def test_rows_agree_with_the_dataframes_for_generated_runs_excerpts_and_forks(seed, tmp_path):
    random = Random(seed)

    async def main():
        cluster = Cluster(6, machine=Counter, places=PLACES, config=ConsensusConfig(**QUICK))
        for peer in None, *random.sample([*PLACES, "a", "c", "f"], 2):
            timing = random.choice([{"rate": 4}, {"every": 0.2}])
            cluster.client(peer=peer, reads=random.choice([0, 0.3]), timeout=random.choice([0.5, 5]), **timing)
        for verb, repair in random.sample([("kill", "restart"), ("freeze", "thaw"), ("isolate", "heal")], 2):
            place = random.choice(list(PLACES))
            await cluster.clock.advance(random.uniform(1, 2))
            getattr(cluster, verb)(place)
            with suppress(GroupkitError):
                await cluster[random.choice("abcdef")].group.query(Counter.Value(), timeout=0.3)
            await cluster.clock.advance(random.uniform(1, 2))
            getattr(cluster, repair)(place)
        await cluster.clock.advance(random.uniform(0, 1))
        other = fork(cluster.timeline, at=2, without="all")
        await other.clock.advance(2)
        return cluster.timeline, other.timeline

    run, other = groupkit.run(main, seed=seed)
    first, start, end, last = sorted(random.uniform(0, run.end) for _ in range(4))
    run.between(first, last).save(tmp_path / "part")
    assert list(run.summary(by="place").index) == [*PLACES, "(no place)"]
    assert_rows_agree(run, run, 0.3)
    assert_rows_agree(other, other)
    assert_rows_agree(pickle.loads(pickle.dumps(Timeline.load(tmp_path / "part").between(start, end))), run, 0.3)


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize(("release", "name"), RUNS)
def test_rows_agree_with_the_dataframes_for_runs_of_earlier_releases(release, name):
    run = opened(release, name)
    assert_rows_agree(run, run, 1)
    assert_rows_agree(run.between(run.end / 3.1, run.end / 1.4), run)


@virtual
async def test_roaming_client_does_not_flatter_the_place_that_it_has_left():
    cluster = Cluster(5, places=PLACES, config=ConsensusConfig(**QUICK))
    await cluster.clock.advance(2)
    cluster.client(rate=5)
    cluster.client(rate=5, peer="east")
    cluster.at(1.9, "kill", "east")
    await cluster.clock.advance(7.9)
    table = cluster.timeline.last(7.9).summary(within=2, by="place")
    assert table.write_count.to_dict() == {"east": 40, "west": 0, "north": 0, "(no place)": 40}
    assert table.write_on_time["east"] == 0.25 and table.write_on_time["(no place)"] > 0.8
    assert table.client_downtime["east"] == pytest.approx(5.9) and table.client_downtime["west"] == 0


@virtual
async def test_protocol_of_a_user_has_rows_too():
    cluster = Cluster(5, places=PLACES, node=textbook.Raft)
    cluster.client(rate=5, peer="west")
    await cluster.clock.advance(1.9)
    assert cluster.timeline.summary(by="place").write_count.to_dict() == {"east": 0, "west": 10, "north": 0}


@virtual
async def test_run_without_requests_has_no_rows_but_all_columns():
    table = Cluster(3).timeline.summary(within=1, by="client")
    assert table.empty and "write_on_time" in table


@virtual
async def test_excerpt_that_lacks_the_place_of_a_client_is_refused():
    cluster = Cluster(5, places=PLACES)
    cluster.client(rate=5, peer="west")
    await cluster.clock.advance(2)
    part = cluster.timeline.last(1)
    old = pickle.loads(pickle.dumps(part))
    del old.meta[CLIENT_SETTINGS]
    with pytest.raises(ValueError, match=r"without the place of client 1: take it from the whole run again"):
        old.summary(by="place")
    assert old.summary(by="client").equals(part.summary(by="client"))


@pytest.mark.parametrize(
    ("by", "message"),
    [("place", "this run has no places"), ("region", '"place" or "client", not \'region\''), (["place"], "not ")],
)
@virtual
async def test_invalid_grouping_is_refused(by, message):
    with pytest.raises(ValueError, match=message):
        Cluster(3).timeline.summary(by=by)
