"""Tests the slow-motion scenes of a partition, a restart and a failed election.

``Audience`` compares each sentence with the state of the cluster. The expected order of the sentences is written by
hand.
"""

import asyncio
import math
import random
import re

import pytest

from groupkit import Counter, KeyValue, Rules
from groupkit_widgets import Topology
from groupkit_widgets.dashboard.slow_motion import slow_motion_of
from tests.fake_time import in_wall_time
from tests.page import Page
from tests.seeds import seeds
from tests.widgets.dashboard.audience import NODE, RAFT, Audience, followers
from tests.widgets.dashboard.scene_scenarios import (
    PLAIN,
    SNAPSHOTS,
    TWO_LEADERS,
    add,
    assert_story,
    audience_of,
    ignore_outcome,
    restart,
    to_the_end,
    write_all,
)

# Each scenario ends with the action whose scene is tested. Initially, d is the leader and has committed +1.


async def stuck_write(cluster, number=3):
    cluster.partition({"d", "e"})
    add(cluster, number, "d")


async def heal(cluster, old=3, new=(8,)):
    await stuck_write(cluster, old)
    await cluster.clock.advance(4)
    await write_all(cluster, *new)
    await cluster.clock.advance(2)
    cluster.heal()


async def stale_candidate(cluster):
    await restart(cluster)
    cluster.kill("d")
    await cluster.clock.advance(0.3)
    cluster.timeout_now("a")


async def unheard_candidate(cluster):
    await restart(cluster)
    cluster.kill("d")
    cluster.timeout_now("a")  # It has no bonds yet, so it stays a candidate.
    await cluster.clock.advance(0.3)


async def split_vote(cluster):
    cluster.kill("d")
    await cluster.clock.advance(0.1)
    cluster.align_timers()


async def no_majority(cluster):
    cluster.kill("d", "a", "b")


# Each value holds the cluster's options, the scenario, and a fragment of each expected sentence, separated by "|".
STORIES = {
    "heal": (
        RAFT,
        heal,
        "healed. The logs differ|entry 2, of term 2|d and e answer no|from a: +8|write failed",
    ),
    "stuck write": (RAFT, stuck_write, "no majority|added +3|Only d and e|only 2 have it|heartbeats reach a, b and c"),
    "restart": (RAFT, restart, "began at 0|entry 3|ends at entry 1|d: +2 and +5|reached 8"),
    "wiped": (
        RAFT,
        lambda cluster: restart(cluster, wipe=True),
        "an empty disk|checks|log is empty|whole log|reached 8",
    ),
    "nothing missed": (RAFT, lambda cluster: restart(cluster, ()), "began at 0|is committed|reached 1"),
    "snapshot": (SNAPSHOTS, lambda cluster: restart(cluster, (2, 3, 4, 5)), "at 0|checks|no:|sends that|took|15"),
    "nothing written": (
        RAFT,
        lambda cluster: heal(cluster, new=()),
        "nothing|checks|go on with +3|empty|agree|write failed",
    ),
    "two leaders": (
        TWO_LEADERS,
        lambda cluster: heal(cluster, 1, [1]),
        "another write there: +1 of term 2|checks|d saw term 2|no:|+1 of term 2|dropped the uncommitted +1 of term 1",
    ),
    "nodes": (NODE, heal, "have 3 where|travel|d went from term 1 to term 2|d and e replaced 3 with 8"),
    "stale candidate": (
        RAFT,
        stale_candidate,
        "missed committed|behind its own|both logs ended in term 1, but a had length 1|timers",
    ),
    "unheard candidate": (RAFT, unheard_candidate, "timers run down|pre-vote"),
    "split vote": (RAFT, split_vote, "d is down|Several|are yes|begins|are no|Split vote: a, b, c and e|timers"),
    "no majority": (RAFT, no_majority, "3 peers are down|pre-vote|can answer|only 2 votes"),
}


@pytest.mark.further
@pytest.mark.parametrize("name", STORIES)
def test_slow_motion_shows_the_expected_captions_in_order_for_faults_and_log_repairs(name):
    options, act, story = STORIES[name]

    async def main(_):
        audience = await audience_of(act, options)
        sentences, slow = await audience.watch(40)
        assert_story(sentences, story)
        if name in ("heal", "restart"):
            assert 16 < slow < 32 and len(sentences) == len(story.split("|")) + (name == "heal")

    in_wall_time(main)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(3))
def test_slow_motion_immediately_reports_that_an_isolated_leader_stepped_down(seed):
    async def main(_):
        audience = Audience(3, seed)
        cluster = await audience.begin()
        old = cluster.leader()
        cluster.isolate(old)
        while cluster[old].group.role() == "leader":
            await asyncio.sleep(0.25)
        (sentence,), _ = await audience.watch(2)
        assert sentence.startswith(f"The old leader {old} heard from no majority")

    in_wall_time(main)


@pytest.mark.further
def test_log_repair_captions_ignore_messages_that_a_restarted_peer_drops_before_it_reconnects():
    async def main(_):
        audience = Audience(3, seed=883)
        cluster = audience.cluster
        cluster.clock.pause()
        await cluster.clock.advance(5)
        add(cluster, 1)
        await cluster.clock.advance(1)
        cluster.kill("a")
        add(cluster, 2)
        add(cluster, 5)
        await audience.begin(after=2)
        cluster.restart("a")
        cluster.clock.resume()

        sentences, _ = await audience.watch(30)
        assert "no bond" in set(cluster.timeline.messages().query("sent >= 8 and dst == 'a'")["fate"])
        assert_story(sentences, "began at 0|checks the log|answers no|gets the rest|reached 8")
        cluster.close()

    in_wall_time(main)


def test_slow_motion_caption_says_that_a_restarted_key_value_store_began_with_a_fresh_state():
    async def main(_):
        audience = Audience(3, machine=KeyValue)
        cluster = await audience.begin()
        follower = followers(cluster)[0]
        await cluster[follower].group.execute(KeyValue.Put("tea", 1))
        cluster.kill(follower)
        cluster.restart(follower)
        await asyncio.sleep(0.5)
        assert "So the state began anew." in slow_motion_of(cluster).sentence().text
        cluster.close()

    in_wall_time(main)


@pytest.mark.parametrize("towards_leader", [False, True])
def test_slow_motion_shows_a_notice_instead_of_a_log_repair_if_a_peer_restarts_with_a_one_way_link(towards_leader):
    async def act(cluster):
        await restart(cluster)
        cluster.kill("a")
        cluster.cut(*(("a", "d") if towards_leader else ("d", "a")), one_way=True)
        cluster.restart("a")

    async def main(_):
        audience = await audience_of(act)
        await asyncio.sleep(0.5)
        assert slow_motion_of(audience.cluster).scene.kind == "notice"
        audience.cluster.close()

    in_wall_time(main)


@pytest.mark.further
def test_log_repair_after_an_election_is_narrated_although_a_write_is_stuck():
    async def act(cluster):
        cluster.cut("d", "a")
        await write_all(cluster, 2)
        slow_motion_of(cluster).end_series()
        await stuck_write(cluster)

    async def main(_):
        sentences = await to_the_end(await audience_of(act))
        (place,) = (place for place, sentence in enumerate(sentences) if "has won the election" in sentence)
        assert "The election is over. a lacks +2" in sentences[place + 1], sentences

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_caption_after_an_election_says_that_the_stuck_write_is_not_committed():
    async def main(_):
        sentences = await to_the_end(await audience_of(stuck_write))
        (place,) = (place for place, sentence in enumerate(sentences) if "has won the election" in sentence)
        assert sentences[place].endswith("A majority is 3 of 5 votes.")
        assert sentences[place + 1].startswith("Out of reach, d and e still have +3. That is not committed")

    in_wall_time(main)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
def test_slow_motion_uses_one_peer_as_the_example_when_the_logs_of_five_peers_are_repaired(seed):
    async def main(_):
        audience = Audience(11, seed, **RAFT)
        cluster = await audience.begin()
        await write_all(cluster, 1)
        old = cluster.leader()
        minority = {old, *followers(cluster)[:4]}
        cluster.partition(minority)
        add(cluster, 3, old)
        await cluster.clock.advance(12)
        await write_all(cluster, 8)
        audience.interrupt()
        cluster.heal()

        opening, check, refusal, entries, *_, ending = await to_the_end(audience)
        example = re.search(r"such as that of (\w):", check)[1]
        assert example in minority and refusal.startswith(f"{example} answers no") and f"so {example} gets" in entries
        assert "5 peers have +3" in opening and ending.startswith("5 peers replaced +3")
        assert set(slow_motion_of(cluster).sentence().counted) == minority
        await cluster.close()

    in_wall_time(main)


@pytest.mark.slow
@pytest.mark.parametrize("seed", sorted({*seeds(10), 47}))  # With seed 47, one peer is ahead after a snapshot.
def test_slow_motion_narrates_a_generated_fault_and_its_recovery_correctly_to_the_end(seed):
    rng = random.Random(seed)
    size, options = rng.choice([3, 5, 5, 7]), [RAFT, TWO_LEADERS, SNAPSHOTS, NODE, PLAIN][seed % 5]

    async def main(_):
        audience = Audience(size, seed, latency=rng.choice([(0.01, 0.015), 0.005, (0.002, 0.02)]), **options)
        cluster = await audience.begin()
        await write_all(cluster, *range(rng.randrange(3)))
        old = cluster.leader()
        minority = [old, *rng.sample(followers(cluster), size // 2)][rng.random() < 0.25 :][: size // 2]

        fault = rng.choice(["partition", "partition", "kill", "freeze"])
        if fault == "partition":
            cluster.partition(set(minority))
            slow_motion_of(cluster).end_series()
            add(cluster, 1, old)
        else:
            for name in minority:
                getattr(cluster, fault)(name)
        await to_the_end(audience)
        await cluster.clock.advance(3)
        await write_all(cluster, *range(1, rng.randrange(6)))

        leader, differed = cluster.leader(), len({peer["log"] for peer in cluster.view()["peers"].values()}) > 1
        term = cluster.view()["peers"][leader]["term"]
        cluster.recover()
        sentences = await to_the_end(audience)
        of_repair = [sentence for sentence in sentences if not re.search("The client (at|cannot)", sentence)]
        assert re.search("healed|restarted|no longer frozen", sentences[0])
        if differed and cluster.view()["peers"][leader]["term"] == term:
            assert re.search("replaced|dropped|caught up|applied its|still differed", of_repair[-1]), sentences
        await cluster.close()

    in_wall_time(main)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(7))
def test_slow_motion_does_not_change_the_digest_of_a_run_with_random_faults_and_requests(seed):
    unsafe = {**RAFT, "rules": Rules().without("log_matching")}
    options = [RAFT, TWO_LEADERS, SNAPSHOTS, NODE, PLAIN, {**RAFT, "quorum": "bonded"}, unsafe][seed % 7]

    async def digest(is_slow):
        rng, audience = random.Random(seed), Audience(5, seed, pace=math.inf, **options)
        cluster = await audience.begin(is_slow)
        for _ in range(60):
            name, other = rng.sample("abcde", 2)
            verb = rng.choice(["kill", "freeze", "partition", "cut", *["recover", "write", "read", "wait"] * 3])
            if verb == "recover":
                cluster.recover()
            elif verb == "write":
                add(cluster, 1, cluster.leader() or name)
            elif verb == "read":
                if options is not NODE:
                    ignore_outcome(cluster[name].group.query(Counter.Value(), rng.choice(["weak", "strong"])))
            elif verb != "wait" and cluster[name].alive:
                getattr(cluster, verb)(*{"partition": [{name, other}], "cut": [name, other]}.get(verb, [name]))
            for seconds in [0.008] * rng.randrange(12) + rng.choice([[], [3]]):
                await cluster.clock.advance(seconds)
                scene = is_slow and slow_motion_of(cluster).scene
                if scene:
                    assert scene.sentence().text and cluster.clock.now <= scene.deadline + 1
                    assert all(len(word) <= 16 for word in (scene.message_words() or {}).values())
        found = cluster.timeline.digest()
        await cluster.close()
        return found

    async def main(_):
        assert await digest(True) == await digest(False)

    in_wall_time(main)


@pytest.mark.slow
def test_slow_motion_shows_only_election_scenes_during_random_faults():
    async def main(_):
        cluster, kinds = await Audience(seed=0).begin(), set()
        cluster.client(every=0.2)
        cluster.random_faults(seed=0)
        while cluster.clock.now < 30:
            slow_motion_of(cluster).end_series()
            ignore_outcome(cluster["a"].group.query(Counter.Value()))
            await asyncio.sleep(0.5)
            kinds.add(getattr(slow_motion_of(cluster).scene, "kind", None))
        assert kinds == {None, "timers", "votes", "won"}

    in_wall_time(main)


@pytest.mark.slow
def test_slow_motion_narration_of_a_log_repair_ends_although_a_client_keeps_writing():
    async def main(_):
        audience = Audience(seed=7)
        cluster = await audience.begin()
        cluster.client(every=0.02, peer="d")
        await restart(cluster)
        await asyncio.sleep(36)
        assert audience.speed == 1 and "applied its whole committed log" in slow_motion_of(cluster).sentence().text

    in_wall_time(main)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(3))
def test_log_repair_captions_agree_on_the_number_of_entries_sent_if_a_write_arrives_meanwhile(seed):
    async def main(_):
        audience = Audience(seed=seed)
        cluster = await audience.begin(slow=False)
        behind, origin = followers(cluster)[:2]
        cluster.kill(behind)
        await write_all(cluster, 1, 2, 3)
        add(cluster, 4, origin)  # This write reaches the leader only after the repair has begun.
        cluster.restart(behind)
        audience.click("slow_motion", on=True)
        await audience.watch(40)
        captions = " ".join(audience.captions)
        assert re.findall(r"gets .*?: (\d+) entries", captions) == re.findall(r"got (\d+) entries", captions) == ["4"]

    in_wall_time(main)


@pytest.mark.further
def test_page_shows_peer_names_commands_and_the_failed_write_of_a_repair_scene():
    async def main(_):
        audience = await audience_of(heal)
        cluster = audience.cluster
        while "the rest from" not in slow_motion_of(cluster).sentence().text:
            await asyncio.sleep(0.5)
        frame = Topology(cluster)._writer.full(cluster)
        page = Page(frame)
        assert frame["story"]["parts"][1::2] == ["d", "e", cluster.leader()]
        assert [word for word in page.said if word] == ["+8", "+8"]
        assert page.words["e"][-1]["text"] == "log differs"

        await asyncio.sleep(60)
        assert Page(Topology(cluster)._writer.full(cluster)).words["d"] == [
            {"text": "d: write failed", "look": "bold", "mayWrap": True}
        ]
        cluster.kill("e")
        assert slow_motion_of(cluster).sentence() is None

    in_wall_time(main)
