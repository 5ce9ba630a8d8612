"""Tests what lessons 6 to 11, 14, 16 and 17 and their answers say about runs that no cell shows.

The expected values come from the lessons, which ``says`` quotes. Searches and storms of the lessons' protocols are in
``test_protocol_safety.py``, and wrong answers to their tasks are in ``wrong_answers/``.
"""

import inspect
from itertools import combinations, product

import pytest

from groupkit import (
    Cluster,
    Counter,
    KeyValue,
    Node,
    OutcomeUnknown,
    Situation,
    exercises,
    explore,
    schedules,
)
from groupkit.check import Linearizable, Operation, linearizable
from groupkit.textbook import Raft
from tests.helpers import INC, led, others, virtual
from tests.notebooks.student import lesson, says

pytestmark = pytest.mark.further

READ, ADD = ("read",), ("add", 1)


async def answer(peer, call, timeout=3):
    """Returns the response to a request, or None if its outcome is unknown."""
    try:
        return await peer.request(call, timeout=timeout)
    except OutcomeUnknown:
        return None


async def succeeds(cluster, call):
    """Advances the clock by a minute, and returns whether the future ``call`` has succeeded."""
    await cluster.clock.advance(60)
    return not call.cancel() and call.exception() is None


def variant(node, **attributes):
    return type(node.__name__, (node,), attributes)


# -- lesson 6


@pytest.mark.parametrize("silence, is_fooled", [(1.5, True), (5, False)])
@virtual
async def test_lesson_06_longer_timeout_avoids_a_false_alarm_but_detects_a_crash_later(silence, is_fooled):
    says(6, "A longer timeout raises fewer false alarms, but it takes longer to detect a real crash")
    cluster = Cluster(2, node=variant(lesson(6)["Detector"], silence=silence))
    cluster.freeze("b")
    await cluster.clock.advance(3)
    assert bool(cluster["a"].node.suspects) == is_fooled
    cluster.thaw("b")
    await cluster.clock.advance(7)
    cluster.kill("b")
    await cluster.when().holds(lambda nodes: nodes["a"].suspects)
    assert cluster.clock.now == pytest.approx(10 + silence, abs=0.5)


@virtual
async def test_lesson_06_server_loses_its_value_if_its_disk_is_wiped():
    says(6, "if the disk is wiped, even `Once` forgets the number")
    cluster = Cluster(1, node=lesson(6)["Once"])
    await cluster["a"].request(("write", 7))
    cluster.kill("a")
    cluster.restart("a", wipe=True)
    assert await cluster["a"].request(READ) == 0


@pytest.mark.parametrize("two_clients, ordered", [(False, True), (False, False), (True, True)])
def test_lesson_06_retried_write_is_harmless_only_with_one_client_and_ordered_links(two_clients, ordered):
    says(6, "it is harmless as long as the link keeps the order", "With two clients it is not harmless")

    class Client(Node):
        calls, done = (("write", 7), ("write", 8), READ), 0

        def on_start(self):
            if self.done < len(self.calls):
                self.send_request("server", self.calls[self.done], key=self.done + 1)
                self.after(1, self.on_start)

        def on_answer(self, sender, key, result):
            if key > self.done:
                self.done = key
                self.on_start()

    peers = {"server": lesson(6)["Durable"], "ann": Client}
    if two_clients:
        peers["ann"] = variant(Client, calls=(("write", 7),))
        peers["bob"] = variant(Client, calls=(READ, ("write", 8), READ))
    result = explore(peers=peers, invariants=[Linearizable(lesson(8)["OneServer"])], timers=1, ordered=ordered)
    assert result.verdict == ("holds" if ordered and not two_clients else "broken")


# -- lesson 7


@pytest.mark.parametrize("name, primaries", [("Quick", 2), ("Careful", 2), ("Patient", 1)])
@virtual
async def test_lesson_07_cut_link_gives_two_primaries_except_in_the_variant_that_waits_for_its_backup(name, primaries):
    says(7, "writes | two primaries |", "| continues | two primaries |", "| `Patient` | stops | stops |")
    cluster = Cluster(2, node=lesson(7)[name])
    cluster.cut("a", "b")
    await cluster.clock.advance(2)
    assert sum(peer.node.role == "primary" for peer in cluster) == primaries
    assert await answer(cluster["a"], ADD) == (1 if primaries == 2 else None)


@pytest.mark.parametrize(
    "faults, confirming",
    [
        (["cut a b"], 1),
        (["cut a witness", "cut a b", "kill witness", "restart witness", "heal", "cut a b"], 1),
        (["cut a witness", "cut a b", "heal"], 1),
        (["kill witness"], 1),
        (["kill witness", "kill a"], 0),
        (["kill witness", "kill b"], 0),
        (["kill a", "kill witness"], 1),
    ],
)
@virtual
async def test_lesson_07_primary_backup_with_a_witness_needs_two_of_three_servers_to_continue_alone(faults, confirming):
    says(7, "At most one server continues alone", "unless the survivor already had permission")

    class Witness(Node):
        durable, chosen = ("chosen",), None

        def on_may_i(self, sender):
            self.chosen = self.chosen or sender
            self.send(self.chosen, "permitted")

    class Asking(lesson(7)["Careful"]):
        def go_alone(self):
            self.send("witness", "may_i")

        def on_permitted(self, sender):
            super().go_alone()

    cluster = Cluster({"pair": {"a": Asking, "b": Asking}, "third": {"witness": Witness}})
    for fault in faults:
        cluster.at(0, *fault.split())
        await cluster.clock.advance(2)
    primaries = [cluster[name] for name in "ab" if cluster[name].alive and cluster[name].node.role == "primary"]
    assert [await answer(peer, ("write", 7)) for peer in primaries].count("ok") == confirming


# -- lessons 8 and 9


def test_lesson_08_write_without_a_response_may_take_effect_a_minute_later():
    says(8, 'If Ann had got "ok" after one second, the first read would have to return 7')
    reads = [Operation("bob", 60, 61, READ, 0), Operation("bob", 120, 121, READ, 7)]
    assert linearizable([Operation("ann", 0, None, ("write", 7)), *reads], lesson(8)["OneServer"])
    assert not linearizable([Operation("ann", 0, 1, ("write", 7), "ok"), *reads], lesson(8)["OneServer"])


@pytest.mark.parametrize("servers, r, w, crashes", [(3, 1, 3, 0), (3, 2, 2, 1), (4, 3, 3, 1), (5, 3, 3, 2)])
@virtual
async def test_lesson_09_quorum_writes_tolerate_exactly_the_stated_number_of_crashes(servers, r, w, crashes):
    says(9, "a single crash stops all writes", "three servers can survive one crash, and five can survive two")
    says(9, "four servers can still survive only one")
    cluster = Cluster(servers, node=variant(lesson(9)["WriteBack"], R=r, W=w))
    for name in others(cluster, "a")[: crashes + 1]:
        assert await answer(cluster["a"], ("write", 7)) == "ok"
        cluster.kill(name)
    assert await answer(cluster["a"], ("write", 7)) is None


# -- lesson 10


@pytest.mark.parametrize("seed", range(3))
def test_lesson_10_vote_solution_agrees_with_the_quiz_on_who_votes_for_whom_given_random_logs(seed):
    question = Situation.random(seed=seed)
    logs = {line[0]: [*map(int, line.split()[1:])] for line in str(question).splitlines()}
    for candidate, voters in question.elections().iloc[:, 0].items():
        assert [peer for peer in logs if lesson(10)["would_vote"](logs[peer], logs[candidate])] == voters.split()


def test_lesson_10_follower_rejects_the_first_append_and_accepts_one_that_starts_earlier():
    says(10, "(`prev_index=2, prev_term=3`), but the entry that `b` has there is from term 2")
    says(10, "So `e` tries again, starting one entry earlier")
    story = Situation(["1 2 4", "1 2", "1 2", "1", "1 3"], leader="a").overwrite(index=2, term=2)
    steps = [str(step) for step in story.steps if str(step).startswith(("e -> b: append", "b -> e: append"))]
    expected = ["prev_index=2, prev_term=3", "ok=False", "prev_index=1, prev_term=1, entries=[(3,", "ok=True, index=2"]
    assert all(words in step for words, step in zip(expected, steps, strict=True))


def test_lesson_10_entry_that_reached_a_majority_in_its_own_term_is_safe():
    says(10, "`1 2`, `1 2`, `1 2`, `1` and `1`", "It is safe. Every majority includes at least one")
    given = Situation(["1 2", "1 2", "1 2", "1", "1"])
    assert [*given.entries()["fate"]] == ["safe", "safe"]
    assert [*given.elections()["can win"]] == [True, True, True, False, False]


# -- lesson 11


def rules(terms, **attributes):
    """Returns a stub server with the solved log and commit rules of lesson 11, and a log with these terms."""
    methods = {name: getattr(lesson(11)["MyRaft"], name) for name in ("fits", "take", "can_commit", "term_at")}
    return type("Server", (), {"log": [(term, "x") for term in terms], **methods, **attributes})()


def test_lesson_11_predictions_about_appending_and_committing_match_the_solutions():
    says(11, "| A | 3 | 2 | | B | 4 | 2 | | C | 3 | 1 | | D | 1 | 1 |", "The same three entries")
    follower = rules([1, 1, 2])
    assert [follower.fits(*message) for message in [(3, 2), (4, 2), (3, 1), (1, 1)]] == [True, False, False, True]
    follower.take(1, [(1, "x")])
    assert [term for term, _ in follower.log] == [1, 1, 2]

    says(11, "| 4 | 4 | 3 | 3 | 1 |", "It cannot commit any yet")
    leader = rules([1, 2, 2, 4], term=4, peers="abcde", match=dict(zip("abcde", [4, 4, 3, 3, 1])))
    assert not any(leader.can_commit(index) for index in (1, 2, 3, 4))
    leader.match["c"] = 4
    assert leader.can_commit(4)


def test_lesson_11_textbook_raft_has_about_200_lines():
    says(11, "of about 200 lines")
    assert 160 < len(inspect.getsource(Raft).splitlines()) < 240


@pytest.mark.slow
def test_lesson_11_always_yes_voter_votes_twice_and_causes_two_leaders_in_one_term():
    says(11, "`c` votes for both `a` and `b`. As a result, at the red line `b` becomes a second leader")
    timeline = exercises.vote.check(lesson(11)["AlwaysYes"]).parts[1].timeline
    assert [*timeline.messages().query("src == 'c' and kind == 'vote'")["dst"]] == ["a", "b"]
    assert timeline.leadership()[["leader", "term"]].to_numpy().tolist() == [["a", 1], ["b", 1]]


@virtual
async def test_lesson_11_equal_election_timeouts_split_every_vote():
    says(11, "exactly 200 ms", "each votes for itself. Nobody gets a majority")
    cluster = Cluster(5, node=variant(Raft, election_timeout=lambda self: (0.2, 0.2)))
    await cluster.clock.advance(4.1)
    assert all((peer.node.role, peer.node.term, peer.node.vote) == ("candidate", 20, peer.id) for peer in cluster)


@virtual
async def test_lesson_11_one_wiped_disk_allows_a_leader_that_lacks_a_committed_entry():
    says(11, "a single disk that loses its data can cause a violation of Leader Completeness")
    cluster = Cluster(3, node=Raft, invariants=[])
    leader = await cluster.when().leader_elected()
    behind, wiped = others(cluster, leader)
    cluster.isolate(behind)
    await cluster[leader].request("x")
    cluster.kill(leader)
    cluster.kill(wiped)
    await cluster.clock.advance(1)
    cluster.restart(wiped, wipe=True)
    cluster.heal()
    assert cluster[await cluster.when().leader_elected()].node.log == []


@virtual
async def test_lesson_11_durable_role_restarts_a_leader_that_sends_no_heartbeats():
    says(11, "restarts as a leader that sends no heartbeats")
    cluster = Cluster(3, node=variant(Raft, durable=(*Raft.durable, "role")))
    leader = await cluster.when().leader_elected()
    cluster.kill(leader)
    await cluster.clock.advance(0.04)  # The replies to its last heartbeats are lost.
    cluster.restart(leader)
    restarted = cluster.clock.now
    await cluster.clock.advance(2 * Raft.heartbeat)
    messages = cluster.timeline.messages()
    assert cluster[leader].node.role == "leader" and messages[messages["src"] == leader]["sent"].max() <= restarted


@pytest.mark.slow
@pytest.mark.parametrize("name", ["committed", "role", "leader", "applied", "votes", "next", "match", "requests"])
def test_lesson_11_disk_exercise_accepts_only_committed_as_an_extra_durable_attribute(name):
    says(11, "only `committed` may be saved. Saving any other attribute fails part of the check")
    grade = exercises.disk.check(variant(exercises.disk.Start, durable=(*Raft.durable, name)))
    assert bool(grade) == (name == "committed")


# -- lesson 14


@pytest.mark.parametrize("removes", [True, False])
@virtual
async def test_lesson_14_group_survives_a_second_failure_only_if_the_dead_voter_was_removed(removes):
    says(14, "A majority of four voters is three, and only three are running")
    cluster, leader = await led()
    group, (dead, second) = cluster[leader].group, others(cluster, leader)
    cluster.kill(dead)
    await group.add_voter(cluster.add_peer())
    if removes:
        await group.remove_voter(dead)
    cluster.kill(second)
    assert await succeeds(cluster, group.execute(INC(1))) == removes


@virtual
async def test_lesson_14_commits_can_stall_unless_a_new_voter_catches_up_first():
    says(14, "nothing could be committed until the new peer had received the whole log")
    assert "commit nothing" in (await schedules.newcomers_catch_up.play()).harm
    assert not (await schedules.newcomers_catch_up.play(rule=True)).harm


@virtual
async def test_lesson_14_rolling_update_needs_fewer_leadership_transfers_if_the_new_leader_is_already_updated():
    says(14, "fewer transfers are then needed")

    async def transfers(heirs):
        cluster, _ = await led(5)
        await cluster["a"].group.transfer_leadership("a")
        first_term = cluster["a"].group.term()
        for peer, heir in zip("abcde", heirs):
            if cluster.leader() == peer:
                await cluster[peer].group.transfer_leadership(heir)
            await lesson(14)["update"](cluster, peer)
        return cluster["a"].group.term() - first_term

    assert (await transfers("baaaa"), await transfers("bcdea")) == (2, 5)


def test_lesson_14_three_pairs_of_old_and_new_majorities_are_disjoint():
    says(14, "one of three possible answers")
    pairs = product(combinations("abcde", 3), combinations("bcd", 2))
    assert sum(set(first).isdisjoint(second) for first, second in pairs) == 3


@pytest.mark.parametrize("rule, of_b_and_c", [(False, ("bcd", 101)), (True, ("abcd", 1))])
@virtual
async def test_lesson_14_membership_bug_of_2015_commits_the_stated_voters_and_values_on_each_side(rule, of_b_and_c):
    says(14, "`b` and `c` have committed the voters `bcd` and then `+100`", "is not allowed to remove `a`")
    cluster = (await schedules.own_term_before_change.play(rule=rule)).cluster
    for peer in cluster:
        value = (await peer.group.query(Counter.Value(), "weak")).result
        assert ("".join(peer.group.voters()), value) == (of_b_and_c if peer.id in "bc" else ("abcde", 11))


@pytest.mark.parametrize("d_has_it", [True, False])
@virtual
async def test_lesson_14_old_leader_can_win_again_only_if_the_deciding_voter_lacks_the_new_leaders_entry(d_has_it):
    says(14, "If `d` receives it, `d` refuses to vote for `a`", "If `d` does not receive it, `a` can still win")
    cluster = schedules.own_term_before_change.cluster(rule=True)

    async def wins(name):
        for _ in range(3):
            cluster.timeout_now(name)
            await cluster.clock.advance(1)
            if cluster[name].group.is_leader():
                return True
        return False

    assert await wins("a")
    await cluster["a"].group.execute(INC(1))
    await cluster.clock.advance(1)
    cluster.partition({"a", "e"}, {"b", "c", "d"})
    adding = cluster["a"].group.add_voter("e")
    assert await wins("b")
    if d_has_it:
        await cluster["b"].group.execute(INC(1))
    cluster.partition({"a", "d", "e"}, {"b", "c"})
    await cluster.clock.advance(1)
    assert await wins("a") != d_has_it
    adding.cancel()


@virtual
async def test_lesson_14_two_of_five_peers_cannot_change_the_voters_and_may_lack_a_committed_command():
    says(14, "`change_voters` never succeeds", "Each removal needs a majority", "by the three dead servers alone")
    cluster, leader = await led(5)
    left = others(cluster, leader)[:2]
    dead = others(cluster, *left)
    cluster.partition(left, dead)
    await cluster[leader].group.execute(INC(1))
    for name in dead:
        cluster.kill(name)
    await cluster.clock.advance(1)
    cluster.heal()
    group = cluster[left[0]].group
    assert not await succeeds(cluster, group.change_voters(add=[cluster.add_peer() for _ in dead], remove=dead))
    assert not await succeeds(cluster, group.remove_voter(dead[0]))
    assert (await group.query(Counter.Value(), "weak")).result == 0


@virtual
async def test_lesson_14_with_a_bonded_quorum_the_minority_wins_after_a_partition_heals_if_its_term_is_higher():
    cluster, leader = await led(5, machine=KeyValue, quorum="bonded")
    small = others(cluster, leader)[:2]
    cluster.partition(small, others(cluster, *small))
    await cluster.clock.advance(20)
    for peer, thing in [(small[0], "tea"), (leader, "bread"), (leader, "rice")]:
        await cluster[peer].group.execute(KeyValue.Put(thing, 1))
    assert cluster[small[0]].group.term() > cluster[leader].group.term()
    cluster.heal()
    await cluster.clock.advance(20)
    assert [*(await cluster[leader].group.query(KeyValue.Items())).result] == ["tea"]


@virtual
async def test_lesson_14_largest_side_of_a_partition_has_no_leader_without_a_majority():
    cluster, _ = await led(5)
    cluster.partition({"a", "b"}, {"c", "d"}, {"e"})
    await cluster.clock.advance(30)
    assert not any(peer.group.is_leader() for peer in cluster)


# -- lesson 16


@pytest.mark.parametrize("moment, decision", [(0.05, "abort"), (0.25, "commit")])  # "prepare" or "decided" is in flight
@pytest.mark.parametrize("boss, worker", [("Coordinator", "Worker"), ("Answering", "Asking")])
@virtual
async def test_lesson_16_worker_that_misses_the_commit_stays_blocked_after_a_restart_unless_it_asks(
    boss, worker, moment, decision
):
    says(16, 'expires, and it decides "abort"', "a worker that is down when this message arrives, and restarts")
    cluster = Cluster({"boss": lesson(16)[boss], **dict.fromkeys("abc", lesson(16)[worker])}, latency=0.1)
    cluster.at(moment, "kill", "a")
    cluster["boss"].request([])
    await cluster.clock.advance(60)
    assert cluster["b"].node.decision == cluster["c"].node.decision == decision
    cluster.restart("a")
    await cluster.clock.advance(60)
    assert lesson(16)["nobody_waits"]([cluster["a"].node]) == (decision == "abort" or worker == "Asking")


@pytest.mark.parametrize("lost, decision", [(["decided"], "commit"), (["vote", "decided"], "abort")])
@virtual
async def test_lesson_16_workers_that_voted_yes_cannot_tell_whether_the_coordinator_committed(lost, decision):
    says(16, "It may have timed out while waiting for a vote", "It may have received all the votes")
    cluster = Cluster({"boss": lesson(16)["Coordinator"], **dict.fromkeys("abc", lesson(16)["Worker"])})
    cluster.drop(lambda message: message.kind in lost)
    assert await cluster["boss"].request([]) == decision
    await cluster.clock.advance(60)
    assert {(cluster[name].node.vote, cluster[name].node.decision) for name in "abc"} == {("yes", None)}


# -- lesson 17


def search_two_values(node, **limits):
    return explore(node, invariants=[lesson(17)["agreement"]], requests=lesson(17)["two_clients"], **limits).verdict


def test_lesson_17_acceptors_that_keep_their_first_value_never_choose_two_values():
    says(17, "Then two values can never be chosen")
    assert search_two_values(lesson(17)["FirstOnly"], ordered=False) == "holds"


@pytest.mark.slow
@pytest.mark.parametrize("saved", ["promised", "accepted"])
def test_lesson_17_acceptor_that_omits_promised_or_accepted_from_durable_fails_only_with_a_crash(saved):
    says(17, "Both `promised` and `accepted`", "is found only with `crashes=1`")
    node = variant(lesson(17)["Paxos"], durable=(saved,))
    assert (search_two_values(node), search_two_values(node, crashes=1)) == ("holds", "broken")


@pytest.mark.parametrize("reading", [0, 60])
@virtual
async def test_lesson_17_proposer_that_missed_a_ballot_succeeds_only_with_a_higher_one(reading):
    says(17, "The second client never gets a response", "`c` uses ballot 3", "uses ballot 1", "1 + 3 = 4")
    cluster = Cluster(3, node=lesson(17)["Paxos"], seed=1)
    cluster.isolate("a")
    await cluster["c"].request("x")
    await cluster.clock.advance(reading)
    cluster.heal()
    assert await answer(cluster["a"], "y", timeout=3600) is None
    assert (cluster["c"].node.ballot, cluster["a"].node.ballot) == (3, 1)
    assert await answer(cluster["a"], "y") == "x" and cluster["a"].node.ballot == 4


@pytest.mark.parametrize("pause, chooses", [(0.45, False), ((0.45, 0.9), True)])
@virtual
async def test_lesson_17_duelling_proposers_choose_no_value_unless_they_wait_for_a_random_time(pause, chooses):
    says(17, "again and again, and no value is chosen. Random waiting times help")

    class Retrying(lesson(17)["Paxos"]):
        def on_prepare(self, sender, ballot):
            super().on_prepare(sender, ballot)
            if self.requests and sender != self.id:  # it is outbid
                self.after(pause, self.retry)

        def retry(self):
            if self.chosen is None:
                self.on_client_request(self.requests.pop(), self.value)

    cluster = Cluster(3, node=Retrying, latency=0.5)
    cluster["a"].request("x")
    await cluster.clock.advance(0.6)
    cluster["b"].request("y")
    await cluster.clock.advance(60)
    assert any(peer.node.chosen for peer in cluster) == chooses
    assert chooses or cluster["a"].node.ballot > 50
