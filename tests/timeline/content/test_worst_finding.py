"""Tests which finding a summary headline reports: a safety problem first, and otherwise the most costly problem.

The expected values come from the live cluster, from the injected faults, and from the DataFrames.
"""

import re
from random import Random

import pytest

from groupkit import Cluster, Counter, Node, NodeFailed, textbook
from groupkit.timeline.content.findings import Window, findings_of, service, tally
from groupkit.timeline.content.headline import SAFE, summary_of
from tests.helpers import others, virtual
from tests.timeline.content.primary_backup import Replica, quick, seeds
from tests.timeline.eventful_runs import cluster_of, disturb


class VotesForAnyLog(textbook.Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        return term == self.term and self.vote in (None, candidate)


@seeds(20, main=(2, 4))
@virtual
async def test_headline_counts_the_acknowledged_writes_missing_from_the_leaders_log(seed):
    random = Random(seed)
    async with Cluster(3, node=VotesForAnyLog, seed=seed) as cluster:
        leader, written = await cluster.when().leader_elected(), range(1, random.randint(3, 7))
        behind = random.choice(written)
        for value in written:
            if value == behind:
                cluster.isolate(others(cluster, leader)[0])
            await cluster[leader].request(value)
        cluster.kill(leader)
        cluster.heal()
        await cluster.clock.advance(2)
        missing = set(written) - {value for _, value in cluster[cluster.leader()].node.log}
        headline = summary_of(cluster.timeline)
        assert (headline.safe == SAFE) == (not missing)
        if missing:
            assert re.fullmatch(
                f"The leader {cluster.leader()} lacks {len(missing)} acknowledged writes?", headline.texts[0]
            )
            assert f"from index {min(missing)} on" in headline.cause


@seeds(18, main=())
@virtual
async def test_headline_reports_no_safety_problem_for_correct_raft_even_with_snapshots(seed):
    kind, random = ("members", "nodes")[seed % 2], Random(seed)
    async with cluster_of(kind, seed) as cluster:
        cluster.client(every=0.05)
        for step in range(80):
            if step % 8 == 7:
                disturb(cluster, kind, random)
            await cluster.clock.advance(0.125)
            headline = summary_of(cluster.timeline)
            assert not headline.red and "lacks" not in headline.cause


@seeds(12, main=(0, 1))
@virtual
async def test_headline_reports_a_split_brain_for_as_long_as_several_primaries_overlap(seed):
    random, looks = Random(seed), []
    async with Cluster(2 + seed % 3, node=Replica, seed=seed) as cluster:
        await cluster.clock.advance(1)
        cluster.partition(*({peer.id} for peer in cluster)) if seed % 2 else cluster.isolate("a")
        for step in range(random.randint(100, 130)):
            if step == 110:
                cluster.heal()
            await cluster.clock.advance(0.05)
            looks.append({peer.id for peer in cluster if peer.node.role == "primary"})
        text = summary_of(cluster.timeline).texts[0]
    names, seconds = re.fullmatch(r"Split brain: (.*) (?:were|have) .*primary for (\S+) s(?: so far)?", text).groups()
    named = set(re.findall(r"\b[a-d]\b", names))
    assert named == max(looks, key=len) and text.endswith("so far") == (named <= looks[-1])
    assert float(seconds) == pytest.approx(0.05 * sum(named <= look for look in looks), abs=0.11)


@pytest.mark.parametrize("node", [Replica, textbook.Raft])
@virtual
async def test_leaders_of_different_named_groups_are_not_reported_as_a_split_brain(node):
    async with Cluster({"one": dict.fromkeys("abc", node), "two": dict.fromkeys("def", node)}, seed=1) as cluster:
        await cluster.clock.advance(2)
        for peer in "ad" if node is textbook.Raft else "":
            cluster.client(every=0.2, peer=peer)
        await cluster.clock.advance(3)
        assert not summary_of(cluster.timeline).red


class TwoSpeeds(Node):
    def on_client_request(self, request, value):
        self.after({"read": 0.002, "write": 0.02}[value], self.done, request)

    def done(self, request):
        self.answer(request)


@virtual
async def test_change_in_the_mix_of_reads_and_writes_is_not_reported_as_a_slowdown():
    async with Cluster(2, node=TwoSpeeds, seed=1) as cluster:
        for mix in ["read", "write", "read", "write", "read"], ["write", "read", "write", "read", "write"]:
            for value in mix * 15:
                await cluster["a"].request(value)
                await cluster.clock.advance(0.1)
            cluster.kill("b")
        assert summary_of(cluster.timeline).kind == "none"


@virtual
async def test_restarted_primary_that_steps_down_promptly_is_not_reported_as_a_split_brain():
    async with Cluster(2, node=Replica, seed=1) as cluster:
        cluster.kill("a")
        await cluster.clock.advance(3)
        cluster.restart("a")
        await cluster.clock.advance(1)
        assert summary_of(cluster.timeline).kind == "none"


@virtual
async def test_two_leaders_under_bonded_quorum_are_reported_as_a_split_brain_even_without_writes():
    async with quick(4, quorum="bonded") as cluster:
        await cluster.clock.advance(2)
        cluster.partition({"a", "b"})
        await cluster.clock.advance(4)
        cluster.heal()
        await cluster.clock.advance(2)
        headline = summary_of(cluster.timeline)
    assert re.fullmatch(r"Split brain: [ab] and [cd] were both leader for [23](\.\d)? s", headline.texts[0])
    assert headline.cause.startswith("Faults during that time: a network split.")


@seeds(6)
@virtual
async def test_headline_names_all_faults_during_a_slowdown_but_does_not_date_it_from_a_harmless_one(seed):
    async with quick(5, seed) as cluster:
        cluster.client(every=0.05)
        await cluster.clock.advance(3)
        cluster.kill(others(cluster, cluster.leader())[-1])
        await cluster.clock.advance(1)
        cluster.set_latency(0.1)
        await cluster.clock.advance(4)
        headline = summary_of(cluster.timeline)
    assert headline.texts[0].endswith("per second during a crash and 100 ms latency")
    assert headline.rates[1].start == pytest.approx(4)
    assert "rates" not in headline.as_json() and headline.as_json()["kind"] == headline.kind


@virtual
async def test_headline_reports_increased_request_latency_only_if_there_is_no_worse_problem():
    async with quick() as cluster:
        cluster.client(rate=10)
        await cluster.clock.advance(3)
        cluster.set_latency(0.08)
        await cluster.clock.advance(3)
        calls, text = cluster.timeline.commands(), summary_of(cluster.timeline).texts[0]
        means = [
            1000 * calls[part].waited.mean()
            for part in (calls.submitted.between(calls.committed.min(), 3), calls.submitted > 3)
        ]
        said = re.fullmatch(r"The mean wait rose from (\d+) ms to (\d+) ms during 80 ms latency", text).groups()
        assert list(map(int, said)) == pytest.approx(means, rel=0.15)
        cluster.recover()
        cluster.kill(cluster.leader())
        await cluster.clock.advance(2)
        assert summary_of(cluster.timeline).kind == "outage"


@virtual
async def test_headline_does_not_blame_a_successful_transfer_for_later_request_failures():
    async with Cluster(3, machine=Counter, seed=3) as cluster:
        await cluster.clock.advance(3)
        home, target = others(cluster, cluster.leader())
        cluster.client(rate=50, peer=home)
        await cluster.clock.advance(1)
        await cluster[cluster.leader()].group.transfer_leadership(target)
        await cluster.clock.advance(1)
        cluster.kill(home)
        cluster.restart(home)
        await cluster.clock.advance(1)
        headline, outcomes = summary_of(cluster.timeline), cluster.timeline.commands().outcome
    assert headline.texts[0].startswith("A client was")
    errors, _ = headline.cause.split(". No write failed in 1 handover")
    counts = re.findall(r"(\d+) (?:requests? )?(?:failed|had an unknown outcome)", errors)
    assert sum(map(int, counts)) == sum(~outcomes.isin(["committed", "pending"])) > 0


@virtual
async def test_ongoing_outage_becomes_the_headline_once_it_is_longer_than_the_earlier_ones():
    async with quick() as cluster:
        await cluster.clock.advance(2)
        for seconds in 2, 0.5:
            cluster.recover()
            await cluster.clock.advance(2)
            cluster.kill(*others(cluster, cluster.leader()))
            await cluster.clock.advance(seconds)
        headline = summary_of(cluster.timeline)
        assert "stopped the cluster for 2" in headline.texts[0]
        assert headline.cause == "The cluster has been out of service for 500 ms so far."
        assert summary_of(cluster.timeline, is_live=True).cause == "The current outage has lasted under 1 s so far."
        await cluster.clock.advance(1.4)
        assert "about 2 s so far" in str(summary_of(cluster.timeline, is_live=True))
        await cluster.clock.advance(16.87)
        assert summary_of(cluster.timeline).texts[0] == "The cluster has been out of service for 18.8 s so far"
        assert summary_of(cluster.timeline, is_live=True).texts[0].endswith("for 18 s so far")


@virtual
async def test_summary_of_a_window_states_its_times_and_ignores_outages_that_only_touch_it():
    async with quick() as cluster:
        await cluster.clock.advance(13)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(2)
    assert summary_of(cluster.timeline, 12.1, 12.4).texts == ["No outage from 12.10 s to 12.40 s"]
    assert summary_of(cluster.timeline, 11.5, 13).texts == ["No outage from 11.5 s to 13.0 s"]
    assert summary_of(cluster.timeline, cluster.timeline.outages().end[0], 15).kind == "none"


@pytest.mark.parametrize(("peers", "killed"), [(3, 3), (3, 2), (5, 3), (5, 1)])
@virtual
async def test_headline_names_all_restarted_peers_if_a_power_cycle_took_down_the_majority(peers, killed):
    async with quick(peers) as cluster:
        await cluster.clock.advance(2)
        names = [cluster.leader(), *others(cluster, cluster.leader())][:killed]
        cluster.kill(*names)
        cluster.restart(*names)
        await cluster.clock.advance(2)
    culprit, _ = summary_of(cluster.timeline).texts[0].split(" stopped")
    assert set(re.findall(r"\b[a-e]\b", culprit)) == (set(names) if killed > 1 else set())


@virtual
async def test_headline_reports_a_client_wait_in_a_custom_raft_but_not_the_first_search_for_a_leader():
    async with Cluster(3, node=textbook.Raft, seed=1) as cluster:
        await cluster.clock.advance(1)
        cluster.client(every=0.1)
        await cluster.clock.advance(1)
        assert summary_of(cluster.timeline).kind == "none"
        cluster.isolate(cluster.leader())
        await cluster.clock.advance(2)
    longest = cluster.timeline.outages(clients=True).duration.max()
    in_full, shorter, *_ = summary_of(cluster.timeline).texts
    assert re.search(rf"; a client was (stuck|failing) for {longest:.1f} s$", in_full)
    assert shorter.endswith(f", one client for {longest:.1f} s")


@virtual
async def test_headline_does_not_count_a_peer_that_was_removed_and_then_killed():
    async with quick(4) as cluster:
        await cluster.clock.advance(2)
        removed = others(cluster, cluster.leader())[0]
        await cluster[cluster.leader()].group.remove_voter(removed)
        cluster.kill(removed)
        await cluster.clock.advance(1)
        headline = summary_of(cluster.timeline)
    assert headline.protocol == "Raft, 3 peers" and headline.ending.endswith("all are up")


class Raises(textbook.Raft):
    def on_client_request(self, request, command):
        raise KeyError(command)


@virtual
async def test_headline_names_the_exception_that_stopped_a_peer():
    with pytest.raises(NodeFailed):
        async with Cluster(3, node=Raises, seed=1) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster[leader].request("x")
    assert f"Peer {leader} stopped by itself: on_client_request raised KeyError" in summary_of(cluster.timeline).cause


class Successor(Node):
    """The peers lead in the order of their names, without any vote."""

    def __init__(self):
        self.leader = None

    def on_start(self):
        self.after(0.5 * (1 + self.peers.index(self.id)), self.lead)

    def lead(self):
        self.leader = self.id
        self.broadcast("leads")
        self.after(0.1, self.lead)

    def on_leads(self, sender):
        self.leader = sender
        self.on_start()


@virtual
async def test_headline_does_not_mention_a_majority_after_a_leader_crash_in_a_protocol_without_votes():
    async with Cluster(3, node=Successor, seed=1) as cluster:
        await cluster.clock.advance(1)
        cluster.kill("a")
        await cluster.clock.advance(0.5)
        assert summary_of(cluster.timeline).texts == ["No leader has worked for 500 ms so far"]
        await cluster.clock.advance(1)
        assert summary_of(cluster.timeline).texts[0].startswith("No leader worked for")


@virtual
async def test_live_headline_update_reads_only_the_last_second_after_outages_and_a_slowdown(monkeypatch):
    async with quick() as cluster:
        cluster.client(every=0.1)
        await cluster.clock.advance(3)
        cluster.set_latency(0.1)
        for _ in range(5):
            cluster.kill(leader := cluster.leader() or "a")
            cluster.restart(leader)
            await cluster.clock.advance(3)
        before, starts = summary_of(cluster.timeline), []
        readers = [(tally, name) for name in ("outages_since", "client_outages_since", "bars_between", "rivalries")]
        for module, name in *readers, (service, "outages_since"):
            real = getattr(module, name)
            monkeypatch.setattr(
                module, name, lambda run, start, *more, real=real: starts.append(start) or real(run, start, *more)
            )
        assert summary_of(cluster.timeline) == before and min(starts) >= cluster.clock.now - 1.001


@pytest.mark.parametrize("has_same_cause", [True, False])
@virtual
async def test_headline_mentions_an_outage_exactly_once_if_a_client_wait_was_longer(has_same_cause):
    async with quick(5) as cluster:
        leader = await cluster.when().leader_elected()
        home = leader if has_same_cause else others(cluster, leader)[0]
        cluster.client(every=0.1, peer=home)
        await cluster.clock.advance(1)
        cluster.kill(leader)
        await cluster.clock.advance(2)
        if not has_same_cause:
            cluster.recover()
            await cluster.clock.advance(1)
            cluster.kill(home)
        await cluster.clock.advance(5)
        cluster.recover()
        await cluster.clock.advance(2)

    headline = summary_of(cluster.timeline)
    assert headline.kind == "stuck"
    assert ("stopped the cluster" in headline.texts[0]) == has_same_cause
    assert ("stopped the cluster" in headline.cause) != has_same_cause


@pytest.mark.further
@seeds(8)
@virtual
async def test_headline_counts_the_clients_on_the_minority_side_of_a_partition(seed):
    random = Random(seed)
    async with quick(5, seed) as cluster:
        leader = await cluster.when().leader_elected()
        followers = others(cluster, leader)
        minority = followers[:2] if seed % 2 else [leader, followers[0]]
        homes = [*minority, *random.choices([leader, *followers], k=random.randint(1, 4))]
        for home in homes:
            cluster.client(rate=5, peer=home)
        await cluster.clock.advance(1)
        cluster.partition(minority)
        await cluster.clock.advance(4)
        clients = f"{sum(home in minority for home in homes)} of {len(homes)} clients"
        assert f"{clients} have been" in summary_of(cluster.timeline, is_live=True).texts[0]
        cluster.heal()
        await cluster.clock.advance(3)
        longest = cluster.timeline.outages(clients=True).duration.max()
        assert re.search(f"{clients} .*for up to {round(longest, 1):g} s$", summary_of(cluster.timeline).texts[0])


@pytest.mark.further
@seeds(6)
@virtual
async def test_headline_reports_the_wait_of_one_slow_client_among_fast_ones(seed):
    async with Cluster(5, machine=Counter, seed=seed) as cluster:
        for peer in cluster:
            cluster.client(every=0.3, peer=peer)
        await cluster.clock.advance(6)
        slow = others(cluster, cluster.leader())[0]
        cluster.set_latency(0.15, peer=slow)
        await cluster.clock.advance(5)
        cluster.recover()
        await cluster.clock.advance(6)
        longest = max(call.ret - call.call for call in cluster.history() if call.ret and call.ret > 6)
        texts = summary_of(cluster.timeline).texts
    assert all(f"requests waited up to {1000 * longest:.0f} ms" in text for text in texts)
    assert texts[0].endswith(f"during or after 150 ms latency at {slow}")


@pytest.mark.parametrize(("fault_at", "client_at"), [(0, 0), (0, 3), (3, 0)])
@virtual
async def test_headline_attributes_the_wait_for_the_first_leader_to_the_election_and_not_to_a_fault(
    fault_at, client_at
):
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        cluster.at(fault_at, "kill", "c")
        cluster.at(client_at, cluster.client)
        await cluster.clock.advance(5)
        headline = summary_of(cluster.timeline)
    assert ("waited up to 2." in headline.texts[0]) == ("first election" in headline.cause) == (fault_at == client_at)


class AnswersLate(Successor):
    def on_client_request(self, request, is_held):
        if is_held:
            self.after(0.75, self.done, request)
        else:
            self.done(request)

    def done(self, request):
        self.answer(request)


@virtual
async def test_headline_reports_the_wait_of_a_request_that_a_later_request_overtook():
    async with Cluster(3, node=AnswersLate, seed=1) as cluster:
        await cluster.clock.advance(1)
        cluster.kill("c")
        cluster["a"].request(True)
        await cluster["a"].request(False)
        for waited in 500, 750:
            await cluster.clock.advance(0.5)
            assert f"requests waited up to {waited} ms" in summary_of(cluster.timeline).texts[0]


@pytest.mark.parametrize(("options", "kind"), [({"rate": 10}, "outage"), ({"every": 0.05}, "slowdown")])
@virtual
async def test_cause_of_a_slowdown_moves_to_the_second_headline_line_if_there_is_also_an_outage(options, kind):
    async with quick() as cluster:
        cluster.client(**options)
        await cluster.clock.advance(3)
        cluster.set_latency(0.08)
        await cluster.clock.advance(4)
        cluster.recover()
        cluster.kill(cluster.leader())
        await cluster.clock.advance(2)
        headline = summary_of(cluster.timeline)
    assert headline.kind == kind
    assert "80 ms latency" in headline.cause and "latency" not in headline.texts[0]


@pytest.mark.further
@seeds(30, main=range(6))
@virtual
async def test_headline_does_not_report_a_clients_search_for_the_new_leader_as_a_drop_in_throughput(seed):
    async with Cluster(5, machine=Counter, seed=seed) as cluster:
        cluster.client(every=0.2)
        await cluster.clock.advance(12)
        cluster.partition({"a", cluster.leader()})  # The client begins at a.
        for _ in range(20):
            await cluster.clock.advance(0.5)
            headline = summary_of(cluster.timeline)
            assert "Commits fell" not in f"{headline.texts[0]} {headline.cause}"


@virtual
async def test_headline_states_the_latency_of_a_peer_whose_name_contains_a_colon():
    async with quick(["db:1", "db:2", "db:3"]) as cluster:
        cluster.set_latency(0.05, peer="db:1")
        await cluster.clock.advance(2)
        assert summary_of(cluster.timeline).ending.endswith("50 ms latency at db:1 remains")


class AlwaysPrimary(Node):
    def __init__(self):
        self.role = "primary"


@seeds(20, main=(0, 1, 2, 3))
@virtual
async def test_frozen_primaries_do_not_count_towards_a_split_brain_in_a_protocol_without_terms(seed):
    random, awake = Random(seed), []  # the peers, for each step of two seconds
    async with Cluster(3, node=AlwaysPrimary, seed=seed) as cluster:
        for _ in range(8):
            awake.append(set(random.sample("abc", random.randint(1, 1 + seed % 3))))
            for name in "abc":
                cluster.thaw(name) if name in awake[-1] else cluster.freeze(name)
            await cluster.clock.advance(2)

            spans = [awake[first:last] for last in range(len(awake) + 1) for first in range(last)]
            worst = max(2 * len(span) * (len(set.intersection(*span)) - 1) for span in spans)
            found = findings_of(Window.of(cluster.timeline)).rivalry
            assert (found.surplus_seconds if found else 0) == worst
