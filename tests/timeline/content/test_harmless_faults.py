"""Tests that no headline blames a harmless fault for the outages that another fault has caused.

Each case is a generated pair of faults. Which of them is harmless is decided by two further runs, each of which has
only one of the faults.
"""

import random
import re

import pytest

from groupkit import Cluster, Counter, Rules, run, textbook
from groupkit.pictures.page.outage_data import outages_as_json
from groupkit.timeline.content.headline import headline_of
from tests.helpers import virtual
from tests.seeds import seeds

pytestmark = pytest.mark.further

# Each fault has the words with which a headline names it, and a function of the cluster, its leader and two followers.
SLOWING = {
    "drift": ("drifting", lambda cluster, leader, near, far: cluster.drift(near, 0.9)),
    "drift of the leader": ("drifting", lambda cluster, leader, near, far: cluster.drift(leader, 1.1)),
    "slow disk": ("slow disk", lambda cluster, leader, near, far: cluster.slow_disk(far, 0.002)),
    "light loss": ("loss", lambda cluster, leader, near, far: cluster.set_loss(0.01)),
    "latency": ("latency", lambda cluster, leader, near, far: cluster.set_latency(0.02)),
    "heavy loss": ("loss", lambda cluster, leader, near, far: cluster.set_loss(0.8)),
}
BLOCKING = {
    "cut": ("link", lambda cluster, leader, near, far: cluster.cut(leader, far)),
    "cut of followers": ("link", lambda cluster, leader, near, far: cluster.cut(near, far)),
    "one-way cut": ("link", lambda cluster, leader, near, far: cluster.cut(leader, far, one_way=True)),
    "isolation": ("isolated|reconnected", lambda cluster, leader, near, far: cluster.isolate(far)),
    "freeze": ("frozen|thawed", lambda cluster, leader, near, far: cluster.freeze(far)),
    "kill": ("killed|down for", lambda cluster, leader, near, far: cluster.kill(leader)),
}
RULES = [Rules(), Rules(pre_vote=False), Rules(pre_vote=False, check_quorum=False)]


def recorded(seed, peers, rules, faults):
    """Returns a run in which the faults begin one after the other, and are repaired together. None skips a turn."""

    async def main():
        async with Cluster(peers, machine=Counter, seed=seed, rules=rules) as cluster:
            leader = await cluster.when().leader_elected()
            far, near, *_ = [peer.id for peer in cluster if peer.id != leader]
            cluster.client(every=0.5, peer=near)
            for fault in faults:
                await cluster.clock.advance(2)
                if fault:
                    fault(cluster, leader, near, far)
            await cluster.clock.advance(15)
            cluster.recover()
            await cluster.clock.advance(6)
        return cluster.timeline

    return run(main)


def first_lines(timeline):
    """Returns each wording of the figure's headline and of the live headings."""
    live = [incident["headline"]["texts"] for incident in outages_as_json(timeline, 100)["incidents"]]
    return [text for texts in (headline_of(timeline).texts, *live) for text in texts]


def blames(text, words):
    """Whether an outage directly follows the fault and a colon, and the text names no cause of its own."""
    opening, _, result = text.partition(": ")
    last_action = re.split(", then |, ", opening)[-1]
    reports_outage = re.search(r"(?<!no )(?<!no new )outage", result)
    names_cause = re.search("when|since|because|deposed", result)
    return bool(re.search(words, last_action, re.IGNORECASE) and reports_outage and not names_cause)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("slowing", SLOWING)
@pytest.mark.parametrize("blocking", BLOCKING)
@pytest.mark.parametrize("seed", seeds(2))
def test_headline_does_not_blame_the_fault_that_causes_no_outage_on_its_own(seed, blocking, slowing):
    rng = random.Random(f"{seed} {blocking} {slowing}")
    peers, rules = rng.choice([3, 5]), rng.choice(RULES)
    (first_words, first), (second_words, second) = rng.sample([SLOWING[slowing], BLOCKING[blocking]], 2)

    first_harms, second_harms = (
        len(recorded(seed, peers, rules, alone).outages()) > 0 for alone in ([first, None], [None, second])
    )
    if first_harms != second_harms:
        harmless, harmful = (second_words, first_words) if first_harms else (first_words, second_words)
        texts = first_lines(recorded(seed, peers, rules, [first, second]))
        assert not [text for text in texts if blames(text, harmless) and not re.search(harmful, text, re.IGNORECASE)]


@pytest.mark.parametrize("slowing", ["drift", "slow disk", "light loss"])
def test_headline_blames_the_cut_that_makes_a_follower_depose_the_leader(slowing):
    timeline = recorded(0, 3, RULES[-1], [SLOWING[slowing][1], BLOCKING["cut"][1]])
    assert re.match(r"Link \w–\w cut for 15 s: .*outage", headline_of(timeline).texts[0])


@pytest.mark.parametrize("order", [1, -1])
def test_headline_does_not_blame_a_drift_for_the_outages_of_heavy_packet_loss(order):
    timeline = recorded(0, 3, Rules(), [SLOWING["heavy loss"][1], SLOWING["drift"][1]][::order])
    assert len(timeline.outages()) and not [text for text in first_lines(timeline) if blames(text, "drifting")]


def test_headline_still_blames_heavy_packet_loss_beside_a_cut_that_pre_vote_makes_harmless():
    timeline = recorded(0, 5, Rules(), [BLOCKING["cut"][1], SLOWING["heavy loss"][1]])
    assert blames(headline_of(timeline).texts[0], "loss")


@virtual
async def test_headline_of_a_node_without_pre_vote_does_not_blame_a_drift_for_a_cut():
    cluster = Cluster(3, node=textbook.Raft, seed=1)
    await cluster.clock.advance(3)
    leader = cluster.leader()
    far, near = (name for name in "abc" if name != leader)
    cluster.drift(near, 0.9)
    await cluster.clock.advance(1)
    cluster.cut(leader, far)
    await cluster.clock.advance(2)
    texts = first_lines(cluster.timeline)
    assert len(cluster.timeline.outages()) and not [text for text in texts if blames(text, "drifting")]
