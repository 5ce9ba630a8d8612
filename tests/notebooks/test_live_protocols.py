"""Tests the sections of lessons 6 to 11, 14, 16 and 17 that keep a cluster from one cell to the next.

They must behave as the text says, even with long pauses between cells, when cells are rerun, and with the student's own
classes. The expected values come from the lessons, which ``says`` quotes.
"""

import re
from html import unescape

import matplotlib.pyplot as plt
import pytest

from groupkit import KeyValue
from groupkit.check import RegisterModel, linearizable
from tests.helpers import virtual
from tests.notebooks.student import Student, says

pytestmark = [pytest.mark.slow, pytest.mark.in_ci]

READ = ("read",)
quick_or_slow = pytest.mark.parametrize("reading", [0, 60])


@pytest.mark.parametrize("server", ["Once", "Durable"])
@virtual
async def test_lesson_06_counter_matches_the_clients_counts_only_if_the_server_deduplicates_retries(server):
    says(6, "the sum of the two clients' `done` counts, plus at most one unconfirmed request per client")
    student = Student(6, reading=60)
    for _ in range(2):
        await student.run('"server": Once', f'"server": {server}')
        live, surplus = student["live"], set()
        for step in range(40):
            if step % 10 == 0:
                live.kill("server")
                await live.clock.advance(step)
                live.restart("server")
            await live.clock.advance(0.3)
            surplus.add(live["server"].node.value - live["ann"].node.done - live["bob"].node.done)
        assert live["bob"].node.done > 10
        assert surplus <= {0, 1, 2} if server == "Once" else min(surplus) > 2


@quick_or_slow
@virtual
async def test_lesson_07_runs_with_the_students_primary_backup_class_and_a_cut_link_gives_two_primaries(reading):
    says(7, "Both get the same number", "repair the link: both servers remain primaries")
    student = Student(7, reading)
    del student.names["Careful"], student.names["pair"]
    await student.run("check_pair(MyPair)")
    assert "with MyPair\na: ('write', 7) -> no answer\nb: ('read',) -> 0" in await student.run("lose_the_copy(pair)")
    for clicks in (False, True):
        await student.run("Dashboard(live)")
        live = student["live"]
        assert [peer.node.role for peer in live] == ["primary", "backup"]
        if clicks:
            live.cut("a", "b")
            await student.read()
        for number in (1, 2):
            assert (await student.run("live.recover()")).count(f"-> {number}\n") == 2
            live.heal()
            await live.clock.advance(60)
            assert [peer.node.role for peer in live] == ["primary", "primary"]
    assert "no answer" in await student.run("class Patient")


@virtual
async def test_lesson_08_history_plot_of_a_stale_read_draws_operations_wide_enough_and_labels_them_all():
    student = Student(8, reading=60)
    for _ in range(2):
        await student.run("machine=Register")
        for _ in range(2):
            assert re.match("weak: old\nstrong: .* not answered", await student.run('("weak", "strong")'))
            assert linearizable(student["cluster"].history(weak=False), RegisterModel())
            picture = unescape(linearizable(student["cluster"].history(), RegisterModel())._repr_html_())
            widths, labels = zip(*re.findall(r'<rect [^>]*? width="(.*?)".*?<text .*?>(.*?)</text>', picture))
            assert labels == ("write 'old'", "write 'new'", "read -> 'new'", "✗ read -> 'old'")
            assert min(map(float, widths[:3])) > 30  # a weak read takes no time


@virtual
async def test_lesson_09_diagram_shows_that_only_peer_a_stores_the_write():
    says(9, "`a` stores the copy `(1, 7)`", "but `b` does not store it")
    await Student(9).run("two_reads(Quorum)")
    labels = [text.get_text() for text in plt.gca().texts]
    plt.close("all")
    assert [label for label in labels if label.startswith("copy")] == ["copy=(1, 7)"]
    assert labels.count("read") == 2 and {"7", "0"} <= {*labels}


@quick_or_slow
@virtual
async def test_lesson_09_runs_with_the_students_quorum_and_a_read_repairs_the_copy_on_peer_c(reading):
    says(9, "The read gets no response", "The copy on `c` changes only with the read", "Both get 1")
    student = Student(9, reading)
    del student.names["WriteBack"], student.names["mine"]
    await student.run("check_read(MyQuorum)")
    assert re.search("with MyQuorum\n.* 7\n.* 7\nLinearizable", await student.run("two_reads(mine)"))
    plt.close("all")
    for _ in range(2):
        await student.run("Dashboard(live)")
        live = student["live"]
        for version in (1, 2):
            assert await student.run("live.recover()") == "a: ('write', 7) -> ok\nc: ('read',) -> no answer\n"
            live.recover()
            await student.read()
            assert live["c"].node.copy < (version, 7)
            assert await live["c"].request(READ, timeout=2) == 7 and live["c"].node.copy == (version, 7)
        assert "answers: 1 1" in await student.run("await first")


@pytest.mark.parametrize("seed", [7, *range(6)])
@virtual
async def test_lesson_10_new_leader_replicates_its_log_but_commits_only_after_a_new_command(seed):
    says(10, "There is no leader at first", "sends each follower the entries that it is missing")
    says(10, "The leader commits nothing", "`d` keeps two more entries than the leader `a`")
    says(10, "the simplified Raft of lesson 11, which does not append one")
    student = Student(10, reading=3)  # This is one real minute at the lesson's pace.
    await student.run("seed=7", f"seed={seed}")
    entries = student["question"].entries()
    assert any(len(peers.split()) >= 3 for peers in entries[entries["fate"] != "safe"]["stored by"])
    for steps_to_a_leader in (True, False):
        await student.run("Cluster(question")
        cluster = student["cluster"]
        assert cluster.leader() is None
        if steps_to_a_leader:
            await cluster.clock.advance(3)
            assert student["question"].elections()["can win"][cluster.leader()]
            log = cluster[cluster.leader()].node.log
            assert all(peer.node.log[: len(log)] == log for peer in cluster)  # A longer log keeps its extra entries.
            assert all(peer.node.committed == 0 for peer in cluster)
            assert all(term < cluster[cluster.leader()].node.term for term, _ in log)  # It has appended no blank entry.
            if seed == 7:
                assert cluster.leader() == "a" and len(cluster["d"].node.log) == len(log) + 2
        for _ in range(2):
            await student.run('request("x")')
            log = cluster[student["leader"]].node.log
            assert cluster.clock.paused and all(peer.node.committed < len(log) for peer in cluster)
            await student.run("pace = 0.02", "pace = float('inf')")
            assert all(peer.node.log == log and peer.node.committed == len(log) for peer in cluster)


@pytest.mark.parametrize("is_right", [True, False])
@virtual
async def test_lesson_11_final_cell_says_when_it_runs_the_finished_raft_instead_of_the_students(is_right):
    student = Student(11)
    student.names["grade"] = is_right
    for _ in range(2):
        printed = await student.run("Replicated = ")
        assert student.shown is student["cluster"] and max(peer.node.value for peer in student.shown) == 7
        assert issubclass(student["Replicated"], student["MyRaft"]) == is_right
        assert ("finished Raft runs instead" in printed) != is_right


@pytest.mark.parametrize("is_right", [True, False])
@virtual
async def test_lesson_11_server_whose_timer_expires_first_wins_the_next_election(is_right):
    says(11, "**Predict** from the arcs which server will start an election first")
    student = Student(11, reading=60)
    student.names["grade"] = is_right
    await student.run("Replicated = ")
    cluster = student["cluster"]
    term = cluster[cluster.leader()].node.term
    cluster.kill(cluster.leader())
    peers = cluster.view()["peers"]
    (sooner, first), (later, _) = sorted((peers[peer.id]["timer"][1], peer.id) for peer in cluster if peer.alive)
    assert cluster.clock.paused and later - sooner > 0.1
    await cluster.clock.advance(2)
    assert cluster.leader() == first and cluster[first].node.term == term + 1


@pytest.mark.parametrize("reading", [0.1, 0.37, 1.3, 6])
@virtual
async def test_lesson_11_only_the_server_that_was_never_killed_can_win_the_election(reading):
    says(11, "Only the server that was never killed", "The restarted server applies it again")
    student = Student(11, reading)
    student.names["grade"] = True
    await student.run("Replicated = ")
    cluster = student["cluster"]
    cluster.kill(old := cluster.leader())
    await student.run(".request(1)")
    cluster.kill(new := student["leader"])
    cluster.restart(old)
    assert cluster[old].node.value == 0
    cluster.timeout_now(old)
    await cluster.clock.advance(3)
    assert cluster.leader() not in (None, old, new)
    assert [peer.node.value for peer in cluster if peer.alive] == [8, 8]


@pytest.mark.slow
@virtual
async def test_lesson_11_minimized_fault_storm_shows_a_vote_for_a_candidate_with_an_older_last_term():
    says(11, "`b` has the committed entry, yet it voted for `a`, whose last entry is from an older term")
    student = Student(11)
    student.names["grade"] = True
    report = await student.run("deep=deep")
    assert "MyRaft, deep=False: 3 of 3 passed\nMyRaft, deep=True: 3 of 3 passed" in report
    await student.run(".shrunk()")
    plt.close("all")
    a, b, c = (peer.node for peer in student["failed"].cluster)
    assert (a.role, b.vote, c.role) == ("leader", "a", "leader") and c.term < a.term
    assert c.log[c.committed - 1] in b.log and b.log[-1][0] > a.log[-1][0]
    assert student["failed"].cluster.timeline.faults().query("open")["args"].tolist() == ["c | a b"]


@quick_or_slow
@virtual
async def test_lesson_14_new_peer_receives_the_log_as_an_observer_until_it_is_added_as_a_voter(reading):
    says(14, "It receives the log, but it has no vote yet")
    student = Student(14, reading)
    await student.run("cluster = Cluster(3")
    for voters in ("abcd", "abcde"):
        await student.run("execute_many")
        assert await student.run("new = cluster.add_peer()") == f"{voters[-1]} is an observer\n"
        new = student["new"].group
        assert new.role() == "observer" and new.committed() == (student["group"].committed() if reading else 0)
        for _ in range(2):
            assert await student.run("add_voter(new)") == f"voters: {' '.join(voters)}\n"


@quick_or_slow
@virtual
async def test_lesson_14_dashboard_shows_a_dead_voter_and_its_replacement_through_joint_consensus(reading):
    says(14, "kills `b`", "`d`, has joined as an observer", "so the dashboard does not change")
    student = Student(14, reading)
    for _ in range(2):
        await student.run("def damaged_cluster")
        assert (await student.run("def check_replace")).startswith("Right")
        shown = student.shown
        assert [peer.id for peer in shown if not peer.alive] == ["b"] and shown.leader() == "a"
        assert shown["d"].group.role() == "observer" and [*shown["a"].group.voters()] == [*"abc"]

        says(14, "as soon as the leader `a` has appended the entry with both lists", "It must wait for `c`")
        await student.run("voters_changed()")
        paused = student.shown
        assert paused.clock.paused and [len(paused[name].node.log) for name in "acd"] == [2, 1, 1]
        assert paused.timeline.voters().query("peer == 'a'")["before"].iloc[-1] == "a b c"
        paused.cut("a", "c")
        await paused.clock.advance(0.2)
        assert len(paused["d"].node.log) == 2 and paused["a"].node.committed == 1
        paused.heal()
        await student.run("await change")
        voters = student.shown.timeline.voters().query("peer == 'a'")
        assert [*zip(voters["before"], voters["voters"])] == [("", "a b c"), ("a b c", "a c d"), ("", "a c d")]


@quick_or_slow
@virtual
async def test_lesson_14_dashboard_shows_a_leadership_transfer_among_five_peers(reading):
    says(14, "transfers the leadership from `d` to `a`", "the cluster was without a leader for less than 0.1 s")
    student = Student(14, reading)
    for _ in range(2):
        await student.run("five = Cluster(")
        old, new = student.shown.timeline.leadership().itertuples()
        assert (old.leader, new.leader) == ("d", "a") and 0 < new.start - old.end < 0.1
        assert [peer.alive for peer in student.shown] == [True] * 5


@virtual
async def test_lesson_14_commit_is_reverted_with_a_bonded_quorum_but_not_with_a_members_quorum():
    says(14, "no confirmed order is lost", "In standard Raft, it would wait for ever")
    student = Student(14, reading=60)
    for _ in range(2):
        assert "falls to 0\nin the end: bread rice\n" in await student.run('split_shop("bonded")')
    shop = await student["split_shop"]("members")
    waits = [peer.group.when().committed().reverted() for peer in shop]
    await shop.clock.advance(60)
    assert all(wait.cancel() for wait in waits)
    assert [*(await shop["a"].group.query(KeyValue.Items())).result] == ["bread", "rice"]


@quick_or_slow
@virtual
async def test_lesson_16_two_phase_commit_takes_three_rounds_and_blocks_if_the_coordinator_crashes(reading):
    says(16, "three rounds of messages", "After an hour, no worker has decided", "had not decided anything")
    student = Student(16, reading)
    for _ in range(2):
        await student.run("workers = {")
        assert [*student["cluster"].timeline.messages()["kind"]] == ["prepare"] * 3 + ["vote"] * 3 + ["decided"] * 3
        await student.run("until the worst moment")
        cluster = student["cluster"]
        for _ in range(2):
            await student.run("advance(3600)")
            assert {(cluster[name].node.vote, cluster[name].node.decision) for name in "abc"} == {("yes", None)}
            assert "may have taken effect" in await student.run("await answer")
        cluster.restart("boss")
        assert cluster["boss"].node.asked and cluster["boss"].node.decision is cluster["boss"].node.request is None


@quick_or_slow
@virtual
async def test_lesson_17_both_clients_get_the_first_value_and_only_the_proposers_learn_it(reading):
    says(17, "the promises from `a` and `c` are on their way", "`c` still shows no chosen value")
    student = Student(17, reading)
    for _ in range(2):
        assert await student.run("node=Paxos") == "x\n"
        cluster = student["cluster"]
        assert cluster.clock.paused and cluster["b"].node.ballot == 2 and cluster["a"].node.accepted == (1, "x")
        assert {(m.src, m.kind) for m in cluster.in_flight()} == {("a", "promise"), ("c", "promise")}
        assert [*cluster["b"].node.promises] == ["b"]

        assert await student.run("await second") == "x\n"
        assert cluster["b"].node.accepted == (2, "x")
        assert [peer.node.chosen for peer in student["cluster"]] == ["x", "x", None]
