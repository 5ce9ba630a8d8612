"""Tests the opening of an outage's card, the folding of its steps, and statements that are easy to get wrong.

For generated outages, the expected values come from the schedule of faults, from ``downtime()``, and from runs that
omit one fault. The staged cases state them directly.
"""

import asyncio
import random
import re

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Rules, TransferFailed, run, textbook
from groupkit.timeline.postmortem import card_at
from tests.seeds import seeds

ETCD = ConsensusConfig(
    election_timeout=1.0, election_timeout_jitter=1.0, heartbeat_interval=0.1, heartbeat_jitter=0.0, pipelining=True
)
FAST = ConsensusConfig(election_timeout=0.3, election_timeout_jitter=0.15, heartbeat_interval=0.05, heartbeat_jitter=0)
STOPS = {"kill": ("restart", "down"), "freeze": ("thaw", "frozen")}  # verb -> its repair, and its word on a card
KILL = (5, "kill", "a")


def play(script, peers=3, seed=1, start=6, has_client=True, **options):
    """Returns the timeline of a run in which ``script(cluster)`` begins at ``start``."""

    async def main():
        async with Cluster(peers, machine=Counter, seed=seed, **options) as cluster:
            if has_client:
                cluster.client(every=0.2)
            await cluster.clock.advance(start)
            await script(cluster)
        return cluster.timeline

    return run(main)


def scheduled(faults, until=18, **options):
    """Returns the timeline of a run with these faults. With three peers and the default seed, a leads at 5 s."""

    async def script(cluster):
        for fault in faults:
            cluster.at(*fault)
        await cluster.clock.advance(until)

    return play(script, start=0, **options)


def with_random_faults(seed, seconds):
    async def script(cluster):
        cluster.random_faults(seed=seed)
        await cluster.clock.advance(seconds)

    return script


def longest_card(timeline):
    explanation = timeline.explain()
    return card_at(timeline, (explanation.start + explanation.end) / 2)


def opening_of(timeline):
    return "".join(longest_card(timeline).cause)


def text_of(timeline):
    return " ".join(str(timeline.explain()).split())


def seconds_without_majority(timeline):
    return timeline.downtime().query("phase == 'no_majority'").duration.sum()


# Where the time went


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 2)) for seed in seeds(8)])
def test_outage_explanation_opens_with_each_fault_without_which_the_majority_returns_sooner(seed):
    draw = random.Random(seed)
    stops = {}  # peer -> its fault and its repair
    for peer in draw.sample("abcde", 4):
        verb = draw.choice(list(STOPS))
        stops[peer] = [(draw.uniform(4, 5), verb, peer), (draw.uniform(10, 20), STOPS[verb][0], peer)]

    def run_without(omitted):
        faults = [call for peer, calls in stops.items() if peer != omitted for call in calls]
        return scheduled([(3, "unsynced_disk", "a", 0.01), *faults], until=21, peers=5, seed=seed)

    timeline = run_without(None)
    seconds = seconds_without_majority(timeline)
    stated, causes = re.search(
        r"no majority for ([\d.]+) of these [\d.]+ s, because (.*)", opening_of(timeline)
    ).groups()
    assert float(stated) == pytest.approx(seconds, abs=0.051) and "disk" not in causes

    states = re.findall(r"\b([a-e](?:(?:, | and )[a-e])*) (?:was|were) (down|frozen)", causes)
    named = {peer: state for peers, state in states for peer in re.findall(r"\b[a-e]\b", peers)}
    assert len(named) >= 3
    for peer, ((_, verb, _), _) in stops.items():
        if peer in named:
            assert named[peer] == STOPS[verb][1]
        else:
            assert seconds_without_majority(run_without(peer)) == pytest.approx(seconds)


# name -> (faults, options, a sentence of the opening as a regular expression)
OPENINGS = {
    "a fault that the majority did not need": (
        [(4, "cut", "d", "e"), *((5, "kill", peer) for peer in "abc"), (12, "restart", "a")],
        {"peers": 5},
        r"There was no majority for 7 of these [\d.]+ s\b(?!.*link)|As a result, there was no majority for 7 of",
    ),
    "a partition and a crash": (
        [(4, "partition", ["c"]), KILL, (12, "heal")],
        {},
        r"no majority for 7 of these [\d.]+ s, because the network was partitioned into .*, and a was down\.",
    ),
    "packet loss": (
        [(4.9, "set_loss", 0.8), KILL, (8, "set_loss", 0.9), (14, "set_loss", 0)],
        {},
        r"Elections failed for [\d.]+ of these .* \(lost messages\), because there was 80–90% packet loss on ",
    ),
    "slow clocks": (
        [(3, "drift", "b", 0.25), (3, "drift", "c", 0.25), KILL],
        {},
        r"Waiting for an election timer took .*, because the clock ran at 0.25× speed on b and c\.",
    ),
    "a leader that does not step down": (
        [(5, "cut", "b", "a", True), (5, "cut", "c", "a", True)],
        {"rules": Rules(check_quorum=False)},
        r"The old leader prevented an election for all of this time, because .* cut, and the rule check_quorum was off",
    ),
    "a short delay besides a normal timeout": (
        [KILL, (5, "kill", "b"), (5, "kill", "c"), (6, "restart", "b"), (6, "restart", "c")],
        {},
        r"no majority for 1 of these [\d.]+ s\. Waiting for an election timer took [\d.]+ s, as usual\.",
    ),
    "slow clocks that prolong failed elections": (
        [(3, "drift", "b", 0.5), (3, "drift", "c", 0.5), KILL, (5, "set_loss", 0.9)],
        {},
        r"Elections failed for .*, because .*the clock ran at 0.5× speed on b and c",
    ),
    "a voter that was missing before": (
        [(4, "kill", "b"), (5, "cut", "c", "a", True), (5, "cut", "d", "a", True)],
        {"peers": 5},
        r"2 of 5 voters, including itself\. Even before that, b was down\.",
    ),
    "a full disk": ([(4, "fail_disk", "b"), KILL], {}, "because b was down after a disk error, and a was down"),
}


@pytest.mark.further
@pytest.mark.parametrize("name", OPENINGS)
def test_explanation_of_a_long_outage_opens_with_where_the_time_went_and_why(name):
    faults, options, pattern = OPENINGS[name]
    assert re.search(pattern, opening_of(scheduled(faults, **options)))


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(6))
def test_explanation_of_a_leader_crash_opens_with_a_single_sentence_unless_an_election_failed(seed):
    async def script(cluster):
        cluster.kill(cluster.leader())
        await cluster.clock.advance(8)

    timeline = play(script, seed=seed)
    is_normal = timeline.downtime().phase.tolist() == ["timeout", "election"]
    assert bool(re.fullmatch(r"The leader . was killed\.", opening_of(timeline))) == is_normal


def test_explanation_of_a_power_cut_opens_with_its_lost_writes_failed_restart_and_wiped_disk():
    faults = [call for peer in "abc" for call in ((4, "unsynced_disk", peer, 9), (10, "kill", peer))]
    faults += [(13, "fail_disk", "b"), (14, "restart", "b"), (15, "restart", "a", True), (22, "restart", "c")]
    timeline = scheduled(faults, until=26)
    card, opening, lost = (
        longest_card(timeline),
        opening_of(timeline),
        (timeline.commands().outcome == "reverted").sum(),
    )

    assert card.title.endswith(f" s; {lost} acknowledged writes lost")
    assert re.search(r"no majority for 12 of these 14\.\d s, because b and c were down\.", opening)
    assert "b failed to restart at 14.00 s" in opening and "a was wiped and restarted at 15.00 s" in opening
    assert text_of(timeline).index("before their disks had synced") < text_of(timeline).index("No majority.")

    assert "reconnecting" in set(timeline.downtime().phase)
    assert [step.phase for step in card.steps] == ["no_majority", "timeout", "election"]
    assert [step.start for step in card.steps[:2]] == [10, 22]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("crashes", [2, 4, 9])
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 0)) for seed in seeds(2)])
def test_card_names_a_crash_loop_and_merges_its_steps(seed, crashes):
    followers = []

    async def script(cluster):
        followers.extend(peer.id for peer in cluster if peer.id != cluster.leader())
        cluster.kill(cluster.leader())
        for peer in (followers * crashes)[:crashes]:
            await cluster.clock.advance(0.7)
            cluster.kill(peer)
            await cluster.clock.advance(0.05)
            cluster.restart(peer)
        await cluster.clock.advance(6)

    timeline = play(script, seed=seed)
    opening, (wait, following, *_) = opening_of(timeline), longest_card(timeline).steps
    assert wait.phase == "timeout" != following.phase and wait.end > 6 + 0.75 * crashes
    if crashes == 2:
        assert "crash loop" not in opening
        assert all(f"{peer} restarted" in "".join(wait.text) for peer in followers)
        assert "".join(wait.text).count("A majority was connected") == 1
    else:
        assert f"{' and '.join(followers)} were in a crash loop, with {crashes} restarts. A restart resets" in opening
        assert f"{crashes - 1} similar intervals followed" in "".join(wait.text)


def test_crash_loop_omits_a_peer_that_restarted_once_and_timers_that_cost_no_extra_time():
    loop = [fault for time in (7, 8, 9) for fault in [(time, "restart", "b"), (time + 0.1, "kill", "b")]]
    opening = opening_of(scheduled([KILL, (5, "kill", "b"), *loop, (20, "restart", "a")], until=28))
    assert opening.endswith(". b was in a crash loop, with 3 restarts.")


def test_opening_puts_a_slow_disk_before_light_packet_loss_that_cost_one_vote():
    async def script(cluster):
        cluster.client(every=0.25)
        await cluster.clock.advance(5)
        cluster.set_loss(0.02)
        cluster.slow_disk("a", 3)
        await cluster.clock.advance(1)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(14)

    opening = opening_of(play(script, seed=42, start=0, has_client=False))
    assert "because a disk write took 3 s on a, and there was 2% packet loss" in opening


# What an operator did


def with_slow_transfer(finish, has_client=True):
    """Returns the opening for a transfer at 8 s, whose target is too far away to be elected within a second."""

    async def script(cluster):
        leader = cluster.leader()
        target = next(peer.id for peer in cluster if peer.id != leader)
        cluster.set_latency(0.4 if has_client else 0.52, peer=target)  # With a client, it has to catch up first.
        await cluster.clock.advance(2)
        await finish(cluster, leader, cluster[leader].group.transfer_leadership(target))
        await cluster.clock.advance(10)

    return opening_of(play(script, peers=5, seed=209, config=ETCD, has_client=has_client))


@pytest.mark.further
def test_outage_explanation_mentions_a_leadership_transfer_begun_before_the_leader_crashed():
    async def kill_leader(cluster, leader, transfer):
        await cluster.clock.advance(0.9)
        transfer.cancel()
        cluster.kill(leader)

    assert re.search(r"had begun to transfer its leadership to . at 8\.00 s", with_slow_transfer(kill_leader))


@pytest.mark.further
@pytest.mark.parametrize("has_client, effect", [(False, "it still took effect"), (True, "b still started an election")])
def test_outage_explanation_mentions_a_leadership_transfer_that_took_effect_after_it_had_failed(has_client, effect):
    """A client's writes resume after the failure, and leave the target too far behind to win."""

    async def await_failure(cluster, leader, transfer):
        with pytest.raises(TransferFailed):
            await transfer

    assert f"reported as failed at 9.00 s, but {effect}" in with_slow_transfer(await_failure, has_client=has_client)


@pytest.mark.further
@pytest.mark.parametrize("victims", ["ab", "abde"], ids=["decisive", "irrelevant"])
def test_outage_explanation_mentions_removed_voters_only_if_the_former_voters_had_a_majority(victims):
    async def script(cluster):
        await cluster["a"].group.remove_voter("d")
        await cluster["a"].group.remove_voter("e")
        await cluster.clock.advance(2)
        cluster.kill(*victims)
        await cluster.clock.advance(8)

    opening = opening_of(play(script, peers=5))
    mentions = re.findall(r"(\w) had been removed at", opening)
    assert mentions == (["d", "e"] if victims == "ab" else [])


# Statements that are easy to get wrong


@pytest.mark.further
def test_outage_explanation_counts_no_failed_election_for_a_candidate_behind_in_term_and_log():
    explanation = play(with_random_faults(8862, 20), seed=3746, config=FAST).explain(at=19.3)
    assert round(explanation.start, 2) == 19.23 and "failed_election" not in set(explanation.phases.phase)


@pytest.mark.further
def test_explanation_of_a_split_vote_states_how_close_in_time_the_candidates_started():
    timeline = play(with_random_faults(1207, 52), peers=5, seed=9931, rules=Rules(pre_vote=False))
    assert "c and e had started elections for that term within 3 ms of each other" in text_of(timeline)


@pytest.mark.further
def test_outage_explanation_blames_all_slow_disks_if_the_leaders_disk_alone_would_cause_no_outage():
    def with_slow_disks(only_leader):
        async def script(cluster):
            for peer in [cluster.leader()] if only_leader else cluster:
                cluster.slow_disk(peer, 0.9)
            await cluster.clock.advance(4)

        return play(script, peers=5, seed=206, config=ETCD)

    assert with_slow_disks(only_leader=True).outages().empty
    assert "a write took 0.9 s on 5 peers" in opening_of(with_slow_disks(only_leader=False))


@pytest.mark.further
def test_outage_explanation_mentions_an_unchanged_latency_only_if_it_makes_elections_fail():
    assert "round trip" not in text_of(scheduled([(5, "set_loss", 0.9)], until=7, seed=7, config=FAST))
    assert "because a round trip took 0.6 s" in opening_of(scheduled([], until=5, config=FAST, latency=0.3))


@pytest.mark.further
def test_explanation_of_a_quick_election_omits_the_latency_of_a_voter_that_was_not_needed():
    timeline = scheduled([(4, "set_latency", 0.3, "e"), KILL], until=9, peers=5)
    election = timeline.explain().phases.iloc[-1]
    assert election.duration < 0.1 and "round trip" not in election.why


def test_outage_explanation_names_a_message_drop_rule_by_its_function_and_not_by_a_number():
    def from_leader(message):
        return message.src == "a"

    assert "drop rule from_leader: from 5.00 s" in text_of(scheduled([(5, "drop", from_leader)], until=8))


@pytest.mark.further
@pytest.mark.parametrize("peer", [None, "b"])
def test_outage_explanation_treats_a_return_to_normal_latency_as_a_repair_and_not_as_a_fault(peer):
    timeline = scheduled([(3, "set_latency", 0.2, peer), (4, "set_latency", 0.01, peer), KILL], until=8)
    assert "latency" not in text_of(timeline)
    assert "No fault was active" in str(timeline.explain(at=4.5))


def test_explain_names_the_leader_at_a_time_before_all_peers_left_the_group():
    async def script(cluster):
        for peer in cluster:
            await peer.group.leave()
        await cluster.clock.advance(20)

    timeline = play(script)
    assert "The leader was a" in str(timeline.explain(at=3)) and timeline.explain(at=3).end == 6


@pytest.mark.further
def test_outage_explanation_says_if_its_count_of_failed_writes_covers_only_part_of_a_clients_wait():
    async def script(cluster):
        cluster.client(every=0.2, peer="a", timeout=1)
        cluster.kill("a")
        await cluster.clock.advance(10)

    assert "Of the requests that overlapped this outage" in text_of(play(script))
    assert "Of the requests" not in text_of(scheduled([KILL, (5, "kill", "b"), (12, "restart", "b")]))


@pytest.mark.further
def test_outage_explanation_does_not_call_a_leader_active_after_it_has_stepped_down():
    timeline = scheduled([(5, "set_latency", 3), (14, "set_latency", None)], peers=5)
    (step,) = [step for step in longest_card(timeline).steps if step.phase == "old_leader"]
    assert timeline.leadership().end.iloc[0] < step.start and step.title == "Delayed heartbeats"


@pytest.mark.further
def test_a_split_vote_is_not_blamed_on_a_fault_that_began_after_the_votes_were_cast():
    faults = [KILL, (5.05, "align_timers")]
    split = scheduled(faults).downtime().query("reason == 'split_vote'").iloc[0]
    disks = [
        call
        for peer in "bc"
        for call in ((split.start + 0.5, "slow_disk", peer, 1), (split.start + 1, "mend_disk", peer))
    ]
    timeline = scheduled([*faults, *disks])
    assert "disk" not in timeline.downtime().query("reason == 'split_vote'").why.iloc[0] + opening_of(timeline)


@pytest.mark.further
def test_outage_explanation_says_that_a_partition_cut_off_only_the_minority_and_when_it_ended():
    faults = [KILL, (6, "partition", ["b", "d"]), (9, "kill", "d"), (13, "set_loss", 0.6, "c"), (13, "restart", "a")]
    text = text_of(scheduled([*faults, (22, "heal")], until=25, peers=5, seed=11))
    cut_off = re.findall(r"\. ([^.]*) asked for votes, but could not reach a majority because of the partition", text)
    assert set(cut_off) == {"b"} and "At 22.00 s, the partition ended" in text


@pytest.mark.further
def test_outage_explanation_reports_no_leadership_handover_to_a_peer_that_was_not_elected():
    async def script(cluster):
        cluster.at(0.03, "isolate", "b")
        transfer = cluster["a"].group.transfer_leadership("b")
        await cluster.clock.advance(5)
        await asyncio.gather(transfer, return_exceptions=True)

    timeline = play(script, peers=5, seed=13)
    assert "b" not in set(timeline.leadership().leader)
    assert opening_of(timeline).startswith("a stepped down to transfer its leadership to b, but b was not elected.")


@pytest.mark.further
def test_outage_explanation_does_not_say_that_an_election_included_a_disk_write_longer_than_itself():
    disks = [call for peer in "abc" for call in ((5, "slow_disk", peer, 3), (24, "mend_disk", peer))]
    timeline = scheduled([*disks, (5, "set_loss", 0.05), (6, "kill", "d")], until=26, peers=5, seed=12)
    election = timeline.explain().phases.iloc[-1]
    assert election.duration < 3 and "held up by the slow disks" in election.why and "3 s" not in election.why


@pytest.mark.further
def test_a_split_vote_that_a_late_voter_could_have_decided_says_so():
    faults = [(5, "kill", "b"), (6, "cut", "c", "a", True), (6, "cut", "d", "a", True), (7, "kill", "e")]
    faults += [(14, "slow_disk", "e", 2.6), (14, "restart", "e"), (24, "restart", "b")]
    opening = opening_of(scheduled(faults, until=26, peers=5, seed=15))
    assert "split and late votes), because a disk write took 2.6 s on e" in opening


@pytest.mark.further
def test_outage_is_explained_if_the_leader_loses_its_majority_because_the_followers_leave():
    async def script(cluster):
        await cluster["b"].group.leave()
        await cluster["c"].group.leave()
        await cluster.clock.advance(6)

    assert "because b and c were not in the group" in opening_of(play(script))


@pytest.mark.parametrize("commands", [1, 3])
@pytest.mark.parametrize("is_replicated", [True, False])
def test_card_says_that_a_write_without_a_result_was_committed_only_if_it_was(is_replicated, commands):
    async def script(cluster):
        if not is_replicated:
            cluster.isolate("a")
        write = cluster["a"].group.execute_many([Counter.Increment(1)] * commands)
        await cluster.clock.advance(0.018)
        cluster.kill("a")
        await asyncio.gather(write, return_exceptions=True)
        assert (await cluster["b"].group.execute(Counter.Increment(0))).result == commands * is_replicated

    ending = "but was committed" if is_replicated else "and may have been applied"
    assert f"1 write ended without a result, {ending}" in play(script, has_client=False).explain().to_markdown()


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(3))
def test_card_of_a_textbook_raft_names_the_isolation_that_raised_the_term(seed):
    async def main():
        async with Cluster(3, node=textbook.Raft, seed=seed) as cluster:
            await cluster.clock.advance(2)
            leader = cluster.leader()
            follower = min(set("abc") - {leader})
            cluster.cut(leader, follower)  # This cut is too short to matter.
            await cluster.clock.advance(0.01)
            cluster.heal()
            await cluster.clock.advance(0.4)

            cluster.isolate(follower)
            await cluster.clock.advance(2)
            cluster.heal()
            await cluster.clock.advance(2)
            return follower, " ".join(str(cluster.timeline.explain()).split())

    follower, card = run(main)
    assert f"which {follower} had started" in card and f"The isolation of {follower} had separated" in card
    assert card.count("had separated") == 1
