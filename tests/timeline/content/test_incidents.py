"""Tests the incidents that a live chart follows.

The expected incidents come from the times at which a test acts, and from ``Timeline.outages``. The default election
timeout is 2 s, so a pause of 8 s ends an incident, and a lasting problem counts for 52 s.
"""

import random

import pytest

from groupkit import Cluster, Counter, fork
from groupkit.timeline.content.bands import bands_of
from groupkit.timeline.content.incident_views import incidents_as_json
from groupkit.timeline.content.incidents import incidents_of
from groupkit.timeline.content.user_calls import user_calls_of
from tests.helpers import virtual
from tests.seeds import seeds

PAUSE, LONGEST = 8, 52


def incidents(timeline):
    return incidents_of(timeline, bands_of(timeline))


def spans(timeline):
    return [(round(incident.start, 3), round(incident.end, 3)) for incident in incidents(timeline)]


def merged(intervals):
    """Joins the intervals that are less than ``PAUSE`` apart."""
    result = []
    for start, end in sorted(intervals):
        if result and start - result[-1][1] < PAUSE:
            result[-1] = (result[-1][0], max(end, result[-1][1]))
        else:
            result.append((start, end))
    return [(round(start, 3), round(end, 3)) for start, end in result]


async def settled_cluster(every=None, seed=7):
    """Returns a cluster of three peers at 20 s. If ``every`` is passed, a client has been writing since the start."""
    cluster = Cluster(3, machine=Counter, seed=seed)
    if every:
        cluster.client(every=every)
    await cluster.clock.advance(20)
    return cluster


def follower_of(cluster):
    return next(peer.id for peer in cluster if peer.id != cluster.leader())


@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_live_chart_groups_user_actions_and_outages_into_one_incident_across_short_pauses(seed):
    draw, cluster = random.Random(seed), await settled_cluster(seed=seed)
    action_times = []

    async def wait():
        action_times.append(cluster.clock.now)
        await cluster.clock.advance(draw.choice([6, 7.5, 9, 25]))
        incidents(cluster.timeline)  # This settles the older changes, as a live chart would.

    for _ in range(5):
        action = draw.choice(["kill leader", "kill follower", "client", "write"])
        if action == "write":
            cluster[cluster.leader()].group.execute(Counter.Increment(1))
        elif action == "client":
            client = cluster.client(every=2)
            await wait()
            client.stop()
        else:
            victim = cluster.leader() if action == "kill leader" else follower_of(cluster)
            cluster.kill(victim)
            await wait()
            cluster.restart(victim)
        await wait()

    outages = cluster.timeline.outages()
    expected = merged([*zip(action_times, action_times), *zip(outages["start"], outages["end"])])
    assert spans(cluster.timeline) == expected


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_live_chart_finds_the_same_incidents_incrementally_as_in_one_pass_over_the_run(seed):
    draw, cluster = random.Random(seed), await settled_cluster(every=1, seed=seed)
    for _ in range(5):
        draw.choice([lambda: cluster.set_loss(0.3), lambda: cluster.isolate("a"), cluster.random_faults])()
        for _ in range(draw.choice([3, 28])):
            await cluster.clock.advance(3)
            incidents(cluster.timeline)
        cluster.recover()
        await cluster.clock.advance(draw.choice([3, 20]))

    copy = cluster.timeline.until(cluster.clock.now)  # It has a recorder of its own, so nothing is cached for it.
    assert incidents(cluster.timeline) == incidents(copy)


@virtual
async def test_live_chart_does_not_treat_the_startup_of_a_cluster_as_an_incident():
    cluster = await settled_cluster(every=1)
    assert incidents(cluster.timeline) == []


@virtual
async def test_live_chart_ends_a_failover_incident_even_if_the_old_leader_stays_down():
    cluster = await settled_cluster(every=0.5)
    cluster.kill(cluster.leader())
    await cluster.clock.advance(65)

    (incident,) = incidents(cluster.timeline)
    assert incident.start == 20 and incident.end < cluster.timeline.outages()["end"].iloc[0] + 2
    assert not incident.is_cut_short


@virtual
async def test_live_chart_stops_following_a_long_outage_and_links_the_later_repair_to_its_start():
    cluster = await settled_cluster()
    victims = sorted([cluster.leader(), follower_of(cluster)])
    for victim in victims:
        cluster.kill(victim)
    await cluster.clock.advance(80)
    cluster.recover()
    await cluster.clock.advance(10)

    outage, repair = incidents(cluster.timeline)
    assert (outage.start, outage.end, outage.is_cut_short) == (20, 20 + LONGEST, True)
    assert (repair.start, repair.causes, repair.title) == (100, (20,), f"{victims[0]} and {victims[1]} restarted")


@pytest.mark.further
@pytest.mark.parametrize("fault", ["loss", "latency"])
@virtual
async def test_live_chart_follows_a_fault_that_delays_writes_only_for_a_limited_time(fault):
    cluster = await settled_cluster(every=0.25)
    if fault == "loss":
        cluster.set_loss(0.2)
    else:
        cluster.set_latency(0.1)
    await cluster.clock.advance(150)

    (incident,) = incidents(cluster.timeline)
    assert (incident.start, incident.end) == (20, 20 + LONGEST)
    assert incident.delays_requests and incident.is_cut_short


@virtual
async def test_live_chart_names_an_incident_after_its_faults_rather_than_the_earlier_start_of_a_client():
    cluster = await settled_cluster()
    cluster.client(every=1)
    await cluster.clock.advance(1)
    victim = follower_of(cluster)
    cluster.kill(victim)
    await cluster.clock.advance(1)
    cluster.set_loss(0.1)

    assert incidents(cluster.timeline)[0].json["title"] == f"{victim} went down, and 1 more fault"


@virtual
async def test_live_chart_stops_treating_requests_as_an_incident_once_they_are_a_steady_load():
    cluster = await settled_cluster()
    for _ in range(12):
        cluster[cluster.leader()].group.execute(Counter.Increment(1))
        await cluster.clock.advance(4)

    assert spans(cluster.timeline) == [(20, 40)] and incidents(cluster.timeline)[0].is_minor


@virtual
async def test_live_chart_of_a_forked_run_has_an_incident_from_the_fork_to_the_end_of_the_original():
    cluster = await settled_cluster()
    cluster.kill(cluster.leader())
    await cluster.clock.advance(10)

    other = fork(cluster.timeline, 15, without=cluster.timeline.faults().iloc[0])
    await other.clock.advance(15)
    (incident,) = incidents_as_json(other.timeline, bands_of(other.timeline))
    assert (incident["start"], incident["end"]) == (15, cluster.clock.now)


@virtual
async def test_live_chart_treats_both_the_start_and_the_stop_of_a_client_as_incidents():
    cluster = await settled_cluster()
    client = cluster.client(every=1)
    await cluster.clock.advance(10)
    client.stop()
    await cluster.clock.advance(1)

    titles = [(incident.start, incident.title) for incident in incidents(cluster.timeline)]
    assert titles == [(20, "a client started"), (30, "a client stopped")]


@virtual
async def test_count_of_faults_injected_by_the_user_includes_scheduled_faults_but_not_random_ones():
    cluster = await settled_cluster()
    cluster.random_faults(1)
    cluster.at(15, "heal")
    counts = []
    for _ in range(2):
        await cluster.clock.advance(10)
        counts.append(user_calls_of(cluster.timeline).faults_until(cluster.clock.now))

    assert len(cluster.timeline.faults()) > 2 and counts == [1, 2]
