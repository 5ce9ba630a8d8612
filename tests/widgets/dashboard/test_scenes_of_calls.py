"""Tests the slow-motion scenes of reads, leadership transfers, membership changes and writes that lose their leader.

``Audience`` compares each sentence with the state of the cluster. The expected order of the sentences is written by
hand.
"""

import asyncio
import math
import re
from types import SimpleNamespace

import pytest

from groupkit import Counter, KeyValue, Register, StateMachine
from groupkit_widgets import Topology
from groupkit_widgets.dashboard.scenes import director
from groupkit_widgets.dashboard.scenes.budget import ElectionBudget
from groupkit_widgets.dashboard.slow_motion import slow_motion_of
from tests.fake_time import in_wall_time
from tests.page import Page
from tests.widgets.dashboard.audience import RAFT, Audience, followers
from tests.widgets.dashboard.copies import calls_in
from tests.widgets.dashboard.scene_scenarios import (
    TWO_LEADERS,
    UNCONFIRMED,
    add,
    assert_story,
    audience_of,
    ignore_outcome,
    restart,
    to_the_end,
    write_all,
)


def read(cluster, at, consistency="strong"):
    ignore_outcome(cluster[at].group.query(Counter.Value(), consistency))


async def depose(cluster):
    """Partitions the leader d and its follower e from the majority, which then commits +8."""
    cluster.partition({"d", "e"})
    await cluster.clock.advance(5)
    await write_all(cluster, 8)
    await cluster.clock.advance(5)


def reading(at, consistency="strong", after=None):
    async def act(cluster):
        if after:
            await after(cluster)
        read(cluster, at, consistency)

    return act


def changing(method, *peers, **named):
    async def act(cluster):
        ignore_outcome(getattr(cluster["d"].group, method)(*peers, **named))

    return act


async def isolate_a(cluster):
    cluster.isolate("a")
    await write_all(cluster, 8)


async def heal_after_read(cluster):
    await depose(cluster)
    read(cluster, "d")
    await cluster.clock.advance(1)
    cluster.heal()


async def kill_after_read(cluster):
    await depose(cluster)
    read(cluster, "d")
    await cluster.clock.advance(1)
    cluster.kill("d")


async def miss_an_entry(cluster):
    cluster.cut("d", "a", one_way=True)
    add(cluster, 8)
    await cluster.clock.advance(0.05)
    cluster.heal()
    await cluster.clock.advance(0.001)
    cluster.set_loss(0)  # Any fault ends the scene of the repair, which a read does not interrupt.


async def lose_leader_during_write(cluster, seconds=0.016):
    add(cluster, 3)
    await cluster.clock.advance(seconds)
    cluster.kill("d")


async def elect_with_uncommitted_entry(cluster):
    await lose_leader_during_write(cluster)
    await cluster.clock.advance(0.1)
    cluster.timeout_now("a")
    while cluster.leader() != "a":
        await cluster.clock.advance(0.001)


async def lose_leader_during_read(cluster):
    read(cluster, "a")
    await cluster.clock.advance(0.03)
    cluster.kill("d")


def transfer_after(fault, *peers, seconds=0):
    async def act(cluster):
        getattr(cluster, fault)(*peers)
        await cluster.clock.advance(seconds)
        await changing("transfer_leadership", "a")(cluster)

    return act


async def add_voter(cluster, is_down=False):
    newcomer = cluster.add_peer()
    await cluster.clock.advance(1)
    if is_down:
        cluster.kill(newcomer)
    await changing("add_voter", newcomer)(cluster)


async def write_in_stuck_joint_change(cluster):
    await changing("change_voters", remove=["a", "b"])(cluster)
    while len(cluster["d"].node.log) < 2:
        await cluster.clock.advance(0.001)
    cluster.kill("c", "e")
    add(cluster, 3)


async def write_over_one_way_link(cluster):
    cluster.cut("d", "a", one_way=True)
    add(cluster, 3, "a")


async def thaw_with_waiting_entry(cluster):
    cluster.freeze("a")
    add(cluster, 2)
    await cluster.clock.advance(6)
    await write_all(cluster, 5)
    cluster.thaw("a")


async def freeze_restarted_leader(cluster):
    cluster.kill("d")
    cluster.restart("d")
    cluster.freeze("d")


async def write_at_old_leader(cluster):
    await depose(cluster)
    add(cluster, 3, "d")


async def longer_log_of_older_term(cluster):
    cluster.partition({"d", "e"})
    await write_all(cluster, 2, 3)
    await cluster.clock.advance(5)
    await write_all(cluster, 8)
    cluster.kill("d", cluster.leader())
    cluster.heal()
    await cluster.clock.advance(0.7)
    cluster.timeout_now("e")
    await cluster.clock.advance(0.1)
    cluster.timeout_now("e")


# Each value holds the cluster's options, the scenario, and a fragment of each expected sentence, separated by "|".
# Initially, d is the leader and has committed +1.
STORIES = {
    "strong at the leader": (RAFT, reading("d"), "been replaced|still your leader|3 of 5|d answered 1. That was up"),
    "weak": (RAFT, reading("a", "weak"), "answered 1 immediately. That was up to date, but a could not know it"),
    "weak and stale": (TWO_LEADERS, reading("d", "weak", depose), "answered 1 immediately. That was stale"),
    "strong at a follower": (RAFT, reading("a"), "be behind|a asks d|heartbeats|counts|d tells a|a answered 1"),
    "strong at a peer that lags": (
        RAFT,
        reading("a", after=miss_an_entry),
        "be behind|a asks d|heartbeats|counts|d tells a|up to entry 2. a has not applied",
    ),
    "strong without a leader": (RAFT, reading("a", after=isolate_a), "be behind|reaches no leader"),
    "strong at a new leader": (
        RAFT,
        reading("a", after=elect_with_uncommitted_entry),
        "been replaced|waits for its empty entry",
    ),
    "strong at an old leader": (
        TWO_LEADERS,
        reading("d", after=depose),
        "been replaced|heartbeats|counts|so the read waits. d would answer 1, but a already has 9",
    ),
    "late failure": (TWO_LEADERS, kill_after_read, "The read at d failed"),
    "without read_index": (UNCONFIRMED, reading("d", after=depose), "d answered 1. That was stale"),
    "transfer": (RAFT, changing("transfer_leadership", "a"), "hands over to a|d tells a|need not wait for its timer"),
    "failed transfer": (RAFT, transfer_after("freeze", "a"), "hands over|stuck, because a is frozen|gave up"),
    "transfer to a dead peer": (RAFT, transfer_after("kill", "a"), "hands over|stuck, because a is down|gave up"),
    "transfer over a cut link": (RAFT, transfer_after("cut", "d", "a"), "hands over|a is cut off from d|gave up"),
    "refused transfer": (RAFT, transfer_after("kill", "a", seconds=10), "d refused to hand over to a"),
    "read loses its leader": (RAFT, lose_leader_during_read, "a reaches no leader|timers run down"),
    "new voter": (
        RAFT,
        add_voter,
        "add f to the voters|f joins the voters|f joined the voters. A majority is 4 of the 6 voters",
    ),
    "refused voter": (RAFT, lambda cluster: add_voter(cluster, is_down=True), "add f|d refused the change"),
    "joint change": (
        RAFT,
        changing("change_voters", remove=["a", "b"]),
        "remove a and b|3 of the 5 old voters and 2 of the 3 new voters|A second one|a and b left the voters",
    ),
    "leader removes itself": (
        RAFT,
        changing("remove_voter", "d"),
        "remove itself|has no vote on it|its own removal|to start an election immediately|need not wait",
    ),
    "empty entry": (RAFT, elect_with_uncommitted_entry, "a has won|a has added an empty entry"),
    "leader dies in a write": (RAFT, lose_leader_during_write, "logs of 5 peers, and may still be committed|timers"),
    "leader dies before its entry arrives": (
        RAFT,
        lambda cluster: lose_leader_during_write(cluster, 0.001),
        "still on the way|logs of 5 peers",
    ),
    "write in a joint change": (
        RAFT,
        write_in_stuck_joint_change,
        "no majority|added +3|+3|old voters and 2 of the 3 new voters",
    ),
    "write over a one-way link": (RAFT, write_over_one_way_link, "a has received +3|added +3|majority|is committed"),
    "write at an old leader": (TWO_LEADERS, write_at_old_leader, "no majority|added +3|Only d and e|only 2 have it"),
    "restarted leader freezes": (RAFT, freeze_restarted_leader, "Nobody leads"),
    "thaw": (
        RAFT,
        thaw_with_waiting_entry,
        "no longer frozen|a lacks +5|checks|ends at entry 2|the rest from d: +5|a got +5",
    ),
    "last terms": (RAFT, longer_log_of_older_term, "You told e|are no|the log of e ended in term 1, but"),
}


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", STORIES)
def test_slow_motion_shows_the_expected_captions_in_order_for_reads_writes_and_group_changes(name):
    options, act, story = STORIES[name]

    async def main(_):
        sentences, _ = await (await audience_of(act, options)).watch(36)
        assert_story(sentences, story)

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_shows_both_the_end_of_a_repair_and_the_late_result_of_a_read():
    async def main(_):
        audience = await audience_of(heal_after_read, TWO_LEADERS)
        sentences = await to_the_end(audience)
        assert any("got +8, and caught up" in sentence for sentence in sentences), sentences
        assert any(sentence.startswith("The waiting read at d returned 9") for sentence in sentences), sentences

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_strong_read_labels_the_leader_with_confirmations_and_the_follower_with_the_result():
    async def main(_):
        cluster, labels = (await audience_of(reading("a"))).cluster, []
        for _ in range(600):
            await asyncio.sleep(0.05)
            labels += [label for label in slow_motion_of(cluster).sentence().labels.items() if label not in labels]
        assert labels == [("d", "1 confirmed, needs 3"), ("d", "2 confirmed, needs 3"), ("a", "answered 1")]

    in_wall_time(main)


@pytest.mark.parametrize(("key", "verdict"), [("x", "would have answered 2"), ("y", "did not change this answer")])
def test_weak_read_is_described_as_stale_only_if_its_own_key_has_changed(key, verdict):
    async def main(_):
        cluster = await Audience(3, pace=math.inf, machine=KeyValue).begin()
        behind = followers(cluster)[0]
        cluster.isolate(behind)
        await cluster[cluster.leader()].group.execute(KeyValue.Put("x", 2))
        cluster[behind].group.query(KeyValue.Get(key), "weak")
        assert verdict in slow_motion_of(cluster).sentence().text
        await cluster.close()

    in_wall_time(main)


def test_slow_motion_caption_of_a_stale_read_shows_the_key_or_says_that_the_full_result_differs():
    async def main(_):
        cluster = await Audience(3, pace=math.inf, machine=KeyValue).begin()
        behind, leader = followers(cluster)[0], cluster[cluster.leader()].group
        await leader.execute_many([KeyValue.Put(name, 100) for name in ("alice", "annabel", "bob")])
        await cluster.when().converged()
        cluster.isolate(behind)
        await leader.execute(KeyValue.Put("bob", 250))

        for query, words in (KeyValue.Get("bob"), "answered bob = 100"), (KeyValue.Items(), "given another answer"):
            await cluster.clock.advance(6)
            cluster[behind].group.query(query, "weak")
            assert words in slow_motion_of(cluster).sentence().text
        await cluster.close()

    in_wall_time(main)


def test_final_slow_motion_caption_of_a_membership_change_disappears_with_the_next_change():
    async def main(_):
        cluster = await Audience(5, pace=math.inf).begin()
        first, second, *_ = followers(cluster)
        group = cluster[cluster.leader()].group
        await group.remove_voter(first)
        assert "The change is committed" in slow_motion_of(cluster).sentence().text
        await group.remove_voter(second)
        assert slow_motion_of(cluster).sentence() is None
        await cluster.close()

    in_wall_time(main)


QUERIES = []


class Asked(StateMachine):
    def apply(self, command, ctx):
        pass

    def query(self, query):
        QUERIES.append(query)


def test_slow_motion_makes_no_extra_query_to_a_user_defined_state_machine():
    async def main(_):
        cluster = await Audience(3, pace=math.inf, machine=Asked).begin()
        behind = followers(cluster)[0]
        cluster.isolate(behind)
        await cluster[cluster.leader()].group.execute("write")
        cluster[behind].group.query("once", "weak")
        assert "may be stale" in slow_motion_of(cluster).sentence().text and QUERIES == ["once"]
        await cluster.close()

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_slows_only_the_first_read_of_a_cell_and_no_reads_of_a_background_client(monkeypatch):
    shell = SimpleNamespace(execution_count=1)
    monkeypatch.setattr(director, "jupyter_shell", lambda: shell)

    async def main(loop):
        cluster, slowed = await Audience(3).begin(), []
        for is_new_cell in (True, True, False, False):
            shell.execution_count += is_new_cell
            began = loop.time()
            await cluster[cluster.leader()].group.query(Counter.Value())
            slowed.append(loop.time() - began > 1)
        assert slowed == [True, True, False, False]

        await cluster.clock.advance(6)
        cluster.client(every=0.2, reads=0.9)
        before = cluster.clock.now
        await asyncio.sleep(2)
        assert cluster.clock.now - before > 1.7
        await cluster.close()

    in_wall_time(main)


@pytest.mark.further
def test_final_caption_of_a_log_repair_stops_quoting_the_counter_value_once_the_counter_changes():
    async def main(_):
        audience = await audience_of(restart)
        assert (await to_the_end(audience))[-1].endswith("The counter reached 8.")
        audience.cluster.client(every=0.2)
        assert (await audience.watch(2))[0][-1].endswith("applied its whole committed log.")
        await audience.cluster.close()

    in_wall_time(main)


@pytest.mark.slow
def test_slow_motion_caption_of_a_split_vote_among_four_peers_says_that_nobody_got_three_votes():
    async def main(_):
        audience = Audience(4, seed=7)
        cluster = await audience.begin()
        cluster.kill(cluster.leader())
        await cluster.clock.advance(0.1)
        cluster.align_timers()
        sentences, _ = await audience.watch(40)
        assert any("Nobody got 3 votes" in sentence for sentence in sentences), sentences

    in_wall_time(main)


def test_limit_on_elections_shown_in_slow_motion_is_reset_only_by_a_victory_long_after_the_previous_one():
    budget = ElectionBudget()
    budget.note_victory(1, election_timeout=2)
    budget.exhaust()
    budget.note_victory(10, election_timeout=2)
    assert budget.is_exhausted
    budget.note_victory(20, election_timeout=2)
    assert not budget.is_exhausted


@pytest.mark.slow
def test_repair_sentence_shortens_two_long_commands_so_that_their_difference_stays_visible():
    async def main(_):
        cluster = await Audience(seed=7, **{**TWO_LEADERS, "machine": KeyValue}).begin()
        cluster.partition({"d", "e"})
        ignore_outcome(cluster["d"].group.execute(KeyValue.Put("current balance of the savings account", 100)))
        await cluster.clock.advance(5)
        cluster[cluster.leader()].group.execute(KeyValue.Put("current balance of the savings account", 250))
        await cluster.clock.advance(1)
        cluster.heal()
        text = slow_motion_of(cluster).sentence().text
        assert "have … of the savings account=100 where" in text and text.endswith("savings account=250."), text
        await cluster.close()

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("machine", "query"),
    [(KeyValue, "KeyValue.Get('z')"), (Counter, "Counter.Value()"), (Register, "Register.Read()")],
)
def test_clicked_read_shows_its_result_and_adds_a_script_line_without_slow_motion(machine, query):
    async def main(_):
        audience = Audience(3, machine=machine)
        cluster = await audience.begin(slow=False)
        peer = str(followers(cluster)[0])
        for _ in range(2):
            audience.click("write", peer=None)
        await asyncio.sleep(0.2)

        def words():
            return [line["text"] for line in Page(Topology(cluster)._writer.full(cluster)).words.get(peer, [])]

        audience.click("read", peer=peer, consistency="weak")
        assert [re.sub(r"read at \d+\.\d s: ", "", text) for text in words()] == [
            "z = 2" if machine is KeyValue else "2"
        ]
        audience.click("read", peer=peer, consistency="strong")
        assert words() == []
        await asyncio.sleep(0.2)
        assert [re.sub(r"read at \d+\.\d s: ", "", text) for text in words()] == [
            "z = 2" if machine is KeyValue else "2"
        ]
        await cluster.clock.advance(10)
        assert words() == []

        lines = calls_in(audience.widget._selection.as_cell(cluster))[-2:]
        assert lines == [f"again[{peer!r}].group.query({query}{more})" for more in (", 'weak'", "")]
        await cluster.close()

    in_wall_time(main)


def test_slow_motion_says_that_a_strong_read_among_four_voters_needs_three_confirmations():
    async def main(_):
        cluster, labels = await Audience(4, seed=7).begin(), set()
        ignore_outcome(cluster[cluster.leader()].group.query(Counter.Value()))
        for _ in range(60):
            await asyncio.sleep(0.25)
            if sentence := slow_motion_of(cluster).sentence():
                labels.update(label for label in sentence.labels.values() if "confirmed" in label)
        assert {label.split(", ")[1] for label in labels} == {"needs 3"}

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_caption_of_a_failed_leadership_transfer_says_that_the_leader_gave_up():
    async def act(cluster):
        cluster.freeze("b")
        ignore_outcome(cluster["d"].group.transfer_leadership("b"))

    async def main(_):
        sentences, _ = await (await audience_of(act)).watch(20)
        assert any("gave up the handover" in sentence for sentence in sentences), sentences

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_reports_a_joint_consensus_change_as_committed_only_after_its_second_entry():
    async def main(_):
        sentences, _ = await (await audience_of(changing("change_voters", remove=["a", "b"]))).watch(36)
        assert "A second one" in sentences[-2] and "The change is committed" in sentences[-1], sentences

    in_wall_time(main)
