"""Tests that a worse run never gets the better figures or words.

How good a run is comes from ``commands()`` of a client with a steady rate. Whether its first election is an outage
comes from ``leadership()``, the client's start and the scheduled faults.
"""

import re
from itertools import permutations
from random import Random

import pytest

import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, Node, Timeline, fork
from groupkit.timeline.content.comparison import comparison_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.headline.comparison import comparison_headline
from tests.helpers import virtual
from tests.seeds import seeds

SECONDS = 12
TIMEOUTS = 0.75, 2, 3.4, 5, 8
CLEARLY = 0.5  # seconds


def record(steps, seed=7, seconds=SECONDS, **config):
    """Returns a run of three peers. A step is (time, verb, *arguments), or (time, the options of a client)."""

    async def main():
        async with Cluster(3, machine=Counter, config=ConsensusConfig(**config), seed=seed) as cluster:
            for time, action, *arguments in sorted(steps, key=lambda step: step[0]):
                await cluster.clock.advance(time - cluster.clock.now)
                cluster.client(**action) if isinstance(action, dict) else getattr(cluster, action)(*arguments)
            await cluster.clock.advance(seconds - cluster.clock.now)
        return cluster.timeline

    return groupkit.run(main)


def scenario(random):
    time, peer = random.choice([1.5, 3, 5, 8]), random.choice("abc")
    faults = [
        [],
        [(time, "kill", peer)],
        [(time, "freeze", peer), (time + 3, "thaw", peer)],
        [(time, "isolate", peer), (time + 3, "heal")],
        [(time, "kill", "a", "b"), (time + 2, "restart", "a", "b")],
        [(0, "set_loss", random.choice([0.2, 0.5, 0.7]))],
    ]
    return [(random.choice([0, 0, 1, 3]), {"rate": 5, "timeout": random.choice([1, 3.75, 30])}), *random.choice(faults)]


def share_on_time(run):
    writes = run.commands()
    return ((writes.outcome == "committed") & (writes.latency <= 1)).mean()


def ordinary_wait(run):
    """Returns how long the client waited for a first election that is no outage. ``client_downtime`` omits that."""
    if "start" in set(run.outages().reason):
        return 0
    return run.outages(clients=True).query("reason == 'start' and duration <= 4").duration.sum()


def heading_of_fork(run, timeout):
    async def main():
        async with fork(run, config=ConsensusConfig(election_timeout=timeout)) as other:
            await other.clock.advance(run.end - other.clock.now)
            heading = comparison_headline(other.timeline, comparison_of(other.timeline))
        return f"{heading.texts[0]}. {heading.cause}"

    return groupkit.run(main)


def seconds_in(text):
    number, unit = (text or "none").replace("none", "0 s").split()
    return float(number) / (1000 if unit == "ms" else 1)


@pytest.mark.slow(ci=12)
@pytest.mark.parametrize("seed", seeds(60))
def test_run_with_far_fewer_timely_writes_never_has_clearly_less_downtime_or_a_better_headline(seed):
    steps = scenario(Random(seed))
    runs = {timeout: record(steps, seed, election_timeout=timeout) for timeout in TIMEOUTS}
    shares = {timeout: share_on_time(run) for timeout, run in runs.items()}
    pairs = [(good, bad) for good, bad in permutations(TIMEOUTS, 2) if shares[bad] <= shares[good] - 0.2]
    assert pairs or max(shares.values()) < 0.5

    client_start, _ = steps[0]  # The writes say nothing about the time before it.
    for good, bad in pairs:
        better, worse = (runs[timeout].between(client_start).summary(within=1) for timeout in (good, bad))
        assert worse.downtime >= better.downtime - CLEARLY
        assert worse.longest_outage >= better.longest_outage - CLEARLY
        assert worse.client_downtime + ordinary_wait(runs[bad]) >= better.client_downtime - CLEARLY
        assert worse.write_on_time < better.write_on_time
        if better.downtime > CLEARLY:
            assert "no outage" not in headline_of(runs[bad]).texts[0].lower()

    for good, bad in pairs[:2]:
        heading = heading_of_fork(runs[good], bad)
        before_client = runs[good].outages()[["start", "end"]].clip(upper=client_start).diff(axis=1).end.sum()
        for new, old in re.findall(r"(?:[Nn]o outage|([\d.]+ m?s) of outage) instead of ([\d.]+ m?s|none)", heading):
            assert seconds_in(new) >= seconds_in(old) - before_client - CLEARLY, heading
        assert not re.search(r"\d\d+ more commits", heading)


def degradations(kind, random):
    """Returns the steps of three runs in which the service is slow, or fails immediately, to different degrees."""
    for _ in range(3):
        size, end = random.choice([0.03, 0.1, 0.2, 0.3]), random.choice([7, 10, 16])
        if kind == "slow links":
            yield [(5, "set_latency", size), (end, "set_latency", 0.01)]
        elif kind == "slow disks":
            yield [*((5, "slow_disk", peer, size) for peer in "abc"), (end, "recover")]
        else:
            yield [(5, "kill", "b"), (end, "restart", "b")]


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("seed", seeds(12))
@pytest.mark.parametrize("kind", ["slow links", "slow disks", "instant failures"])
def test_estimate_for_a_closed_loop_client_ranks_runs_as_a_steady_rate_does(kind, seed):
    random = Random(f"{kind} {seed}")
    every, within = random.choice([0.02, 0.05, 0.2]), random.choice([0.1, 0.15])

    def on_time(faults, **timing):
        run = record([(4, {"peer": "b", **timing}), *faults], seed, 17, pipelining=True)
        return run.summary(within).write_on_time

    shares = [(on_time(faults, rate=5), on_time(faults, every=every)) for faults in degradations(kind, random)]
    for measured, estimated in shares:
        assert estimated == pytest.approx(measured, abs=0.12)
    for (good, good_estimate), (bad, bad_estimate) in permutations(shares, 2):
        assert bad > good - 0.1 or bad_estimate < good_estimate


@pytest.mark.further(main=6)
@pytest.mark.parametrize("seed", seeds(60))
def test_first_election_is_an_outage_if_a_request_waits_too_long_or_a_peer_fails_during_it(seed):
    random = Random(seed)
    timeout, delay = random.choice([2, 3.5, 5]), random.choice([0, 0, 1.5])
    request, fault = random.choice([0, 1, 2.5, 9]), random.choice([0, 0.5, 3, 9])
    failures = [("kill", "c"), ("freeze", "c"), ("isolate", "c"), ("cut", "b", "c"), ("set_loss", 1.0, "c")]
    settings = [("set_latency", 0.02), ("drift", "c", 1.01), ("slow_disk", "c", 0.01), ("set_loss", 0.001)]
    action = random.choice(failures + settings)
    run = record([(request, {"rate": 1}), (fault, *action)], seed, 20, election_timeout=timeout, bootstrap_delay=delay)

    elected = run.leadership().start[0]
    is_disturbed = action in failures and 0 < fault < elected and request < elected
    is_outage = request < elected - 4 - delay or is_disturbed
    first = run.outages().query("reason == 'start'")
    assert first[["start", "end"]].to_numpy().tolist() == [[0, elected]] * int(is_outage)
    assert set(first.why) <= {"no leader had been elected yet"}


@pytest.mark.further
def test_all_views_show_a_slow_first_election_and_blame_no_fault_that_left_a_majority(tmp_path):
    run = record([(0, {"rate": 5, "timeout": 1}), (2, "kill", "c")], election_timeout=8)
    (length,) = run.outages().duration
    run.save(tmp_path / "run")
    assert Timeline.load(tmp_path / "run").summary().downtime == length == pytest.approx(run.downtime().duration.sum())
    assert (run.between(1, 3).summary().downtime, run.until(6).summary().downtime) == (2, 6)
    assert run.until(1.5).outages().empty

    headline = headline_of(run)
    assert headline.texts[0] == f"Peer a elected after an outage of {length:.1f} s"
    assert headline.cause.startswith("The outage began at the start: no leader had been elected yet.")
    assert f"Outage of {length:.2f} s" in str(run.explain())


@pytest.mark.parametrize(
    ("steps", "timeout", "reason"),
    [
        ([(0, {"rate": 5}), (1, "kill", "c")], 2, "a request and a fault both occurred during it, whether or not"),
        ([(0, {"rate": 5}), (1, "kill", "c")], 5, "it went on for more than 4 s after a request was made"),
        ([(0, "set_loss", 0.99)], 2, "it took more than three election timeouts"),
    ],
)
def test_card_of_a_first_election_says_why_it_counts(steps, timeout, reason):
    card = " ".join(str(record(steps, election_timeout=timeout).explain(at=0.5)).split())
    assert f"This first election counts as an outage because {reason}" in card


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(8))
@virtual
async def test_fork_without_a_harmless_kill_counts_its_first_election_as_the_original_does(seed):
    cluster = Cluster(5, seed=seed)
    cluster.client(rate=5)
    cluster.at(1, "kill", "e")
    await cluster.clock.advance(8)
    other = fork(cluster.timeline, without="all")
    await other.clock.advance(8 - other.clock.now)
    heading = comparison_headline(other.timeline, comparison_of(other.timeline)).texts[0]
    assert other.timeline.outages().empty
    assert f": {other.timeline.leadership().start[0]:.1f} s without a leader" in heading


def test_heading_of_a_fork_that_has_no_leader_yet_names_its_change():
    heading = heading_of_fork(record([(0, {"rate": 5}), (5, "kill", "a")]), timeout=30)
    assert re.match(r"[^:]*election_timeout=30[^:]*: no leader yet, although the original had one after", heading)
    assert "of outage" not in heading


@virtual
async def test_card_names_the_place_of_a_client_that_has_one():
    cluster = Cluster(places={"east": 2, "west": 1}, leader="a")
    cluster.client(peer="west", timeout=1)
    await cluster.clock.advance(1)
    cluster.kill("a")
    await cluster.clock.advance(8)
    assert "Client 1 in west had no success" in str(cluster.timeline.explain())
    (row,) = cluster.timeline.outages(clients=True).query("duration > 1").to_dict("records")
    assert "Client 1 in west had no successful request" in str(cluster.timeline.explain(row))
    for shift in -0.001, 0.001:
        with pytest.raises(ValueError, match="no outage of this timeline starts"):
            cluster.timeline.explain(row | {"start": row["start"] + shift})

    cluster.clients[0].stop()
    cluster.client(timeout=1)
    cluster.freeze("b", "c")
    await cluster.clock.advance(20)
    assert "Client 2 had no success" in str(cluster.timeline.explain())


@pytest.mark.parametrize(("timeout", "reasons"), [(2, ["kill"]), (8, ["start", "kill"])])
@virtual
async def test_first_leader_that_is_killed_as_it_wins_has_an_outage_of_its_own(timeout, reasons):
    cluster = Cluster(3, config=ConsensusConfig(election_timeout=timeout))
    cluster.client(rate=1)
    cluster.kill(await cluster.when().leader_elected())
    await cluster.clock.advance(20)
    assert cluster.timeline.outages().reason.tolist() == reasons


@virtual
async def test_fault_at_the_very_end_of_the_first_election_does_not_make_it_an_outage():
    cluster = Cluster(3)
    cluster.client(rate=1)
    leader = await cluster.when().leader_elected()
    cluster.kill(next(peer for peer in cluster if peer != leader))
    await cluster.clock.advance(5)
    assert cluster.timeline.outages().empty


def test_client_that_stays_stuck_after_an_ordinary_first_election_has_downtime():
    run = record([(0, "set_latency", 0.4), (0, {"rate": 1, "timeout": 0.5})], election_timeout=2.2)
    assert run.summary().write_success == 0 and run.summary().client_downtime == SECONDS


class RoleOnly(Node):
    """Shows a role but no leader. Peer a becomes a candidate after 1 s, and the leader after 2 s."""

    def on_start(self):
        self.role, self.waiting = "follower", []
        if self.id == "a":
            self.after(1, self.promote)

    def promote(self):
        if self.role == "follower":
            self.role = "candidate"
            self.after(1, self.promote)
        else:
            self.role = "leader"
            for request in self.waiting:
                self.answer(request, 0)

    def on_client_request(self, request, value):
        self.answer(request, 0) if self.role == "leader" else self.waiting.append(request)


@virtual
async def test_ordinary_first_election_is_not_client_downtime_for_nodes_that_show_only_a_role():
    cluster = Cluster(3, node=RoleOnly)
    cluster.client(every=1, command="put", peer="a", timeout=10)
    cluster.at(4.5, "freeze", "a")
    cluster.at(8, "thaw", "a")
    await cluster.clock.advance(10)
    run = cluster.timeline
    assert run.outages(clients=True).duration.tolist() == pytest.approx([2, 3])
    assert [part.summary().client_downtime for part in (run, run.last(6), run.until(1.5))] == pytest.approx([3, 3, 0])
