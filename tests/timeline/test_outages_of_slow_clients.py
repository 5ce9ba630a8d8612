"""Tests that a client's outage continues through the pauses between its requests, until the client is stopped.

The expected outages are the series of failed writes in ``commands()``.
"""

from random import Random

import pytest

from groupkit import Cluster, Counter, Timeline
from groupkit.timeline.analysis.outages import attempts_of
from groupkit.timeline.content.bars.outage_bars import wait_bars
from tests.helpers import virtual
from tests.seeds import seeds
from tests.timeline.eventful_runs import quietly
from tests.timeline.outage_scenarios import story


def spans(timeline):
    return timeline.outages(clients=True)[["client", "start", "end", "open"]].to_numpy().tolist()


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_outage_lasts_from_the_first_failure_to_the_next_success_whatever_the_pause(seed, tmp_path):
    random = Random(seed)
    cluster = Cluster(3, machine=Counter, seed=7)
    await cluster.clock.advance(5)
    pauses = [random.uniform(0.5, 2), random.uniform(2, 4), random.uniform(4, 9)]
    clients = [cluster.client(peer="c", every=pause) for pause in pauses]
    clients += [cluster.client(peer="c", rate=1 / pause) for pause in pauses]
    stopped = random.sample(clients, 2)

    await cluster.clock.advance(0.4)
    cluster.kill("c")
    await cluster.clock.advance(random.uniform(10, 20))
    while_down = spans(cluster.timeline)
    stop_time = cluster.clock.now
    assert [span[2:] for span in while_down] == [[stop_time, True]] * len(clients)
    for client in stopped:
        client.stop()
    await cluster.clock.advance(5)
    cluster.restart("c")
    await cluster.clock.advance(12)

    expected = []
    for client in clients:
        writes = cluster.timeline.commands().query("client == @client.name and submitted > 5.4")
        end = writes["submitted"].max() if client in stopped else writes["committed"].min()
        expected.append([client.name, writes["submitted"].min(), end, False])
    assert sorted(spans(cluster.timeline)) == expected
    assert len(wait_bars(cluster.timeline, 6, cluster.clock.now)) == len(clients)

    cluster.timeline.save(tmp_path / "run.jsonl.gz")
    assert sorted(spans(Timeline.load(tmp_path / "run.jsonl.gz"))) == expected
    assert spans(cluster.timeline.until(stop_time)) == while_down


def test_slow_client_counts_as_a_client_during_its_first_pause():
    timeline = story(5, lambda c: c.client(every=30), 10, lambda c: c.client(every=1), 15, stop_first_client)
    attempts = attempts_of(timeline)
    assert attempts.clients_between(11, 14) == {"client 1", "client 2"}
    assert attempts.share_of_one(11, 14) == pytest.approx(1.5)
    assert attempts.clients_between(17, 20) == {"client 2"}
    assert attempts.share_of_one(17, 20) == pytest.approx(3)


def stop_first_client(cluster):
    cluster.clients[0].stop()


def start_two_isolated_clients(cluster):
    cluster.isolate("c")
    cluster.client(peer="c", timeout=3, every=1)
    cluster.client(peer="c", timeout=0.5, every=8)


def test_excerpt_without_the_start_and_stop_of_its_clients_knows_which_one_is_running():
    excerpt = story(5, start_two_isolated_clients, 6, stop_first_client).between(7, 20)
    assert attempts_of(excerpt).clients_between(19, 20) == {"client 2"}


def test_outage_of_the_users_own_request_ends_because_nothing_shows_that_the_user_keeps_trying():
    def write(cluster):
        cluster.isolate("c")
        quietly(cluster["c"].group.execute(Counter.Increment(1), timeout=1))

    assert spans(story(5, write)) == [["", 5, 6, False]]


@pytest.mark.further
@pytest.mark.parametrize("pause", [6, 15])
def test_group_outage_stays_the_cause_unless_a_request_fails_after_it(pause):
    def reasons(*steps):
        timeline = story(*steps, clients=[{"every": pause, "peer": "c", "timeout": 0.5}])
        return timeline.outages(clients=True)["reason"].tolist()

    assert reasons() == ["start"]
    assert reasons(5, lambda c: c.kill("c")) == ["peer_down"]
