"""Tests what lesson 11 and its answers say about its runs. The expected values come from the quoted sentences."""

import inspect
import re
from unittest.mock import patch

import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, Situation, exercises
from groupkit.textbook import Raft
from groupkit_lessons import checks
from tests.exercises.builtin.single_parts import only
from tests.helpers import others, virtual
from tests.notebooks.statements.common import variant
from tests.notebooks.student import Student, lesson, says


def rules(terms, **attributes):
    """Returns a stub server with the solved log and commit rules of lesson 11, and a log with these terms."""
    methods = {name: getattr(lesson(11)["MyRaft"], name) for name in ("fits", "take", "can_commit", "term_at")}
    return type("Server", (), {"log": [(term, "x") for term in terms], **methods, **attributes})()


@pytest.mark.further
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


@pytest.mark.further
@pytest.mark.parametrize("is_right", [True, False])
@virtual
async def test_lesson_11_only_the_server_that_was_never_killed_can_win_the_election(is_right):
    says(11, "Only the server that was never killed", "has kept the first command", "its log is out of date")
    student = Student(11)
    student.names["grade"] = is_right
    await student.run("Replicated = ")
    await student.run("cluster.restart(first)")
    cluster = student.shown
    (other,) = others(cluster, student["first"], student["second"])
    restarted = cluster[student["first"]].node
    assert cluster.clock.paused and restarted.role == "candidate" and restarted.term > cluster[other].node.term
    assert restarted.value == 0 and [command for _, command in restarted.log] == [7]
    assert "The result was “the other server”" in await student.run("reveal_winner")
    assert cluster.leader() == other and [peer.node.value for peer in cluster if peer.alive] == [8, 8]


@pytest.mark.further
def test_lesson_11_predictions_about_appending_and_committing_match_the_solutions():
    says(11, "from terms 1, 1 and 2", "contains only entry 2")
    follower = rules([1, 1, 2])
    follower.take(1, [(1, "x")])
    assert [term for term, _ in follower.log] == [1, 1, 2]

    says(11, "| 4 | 4 | 3 | 3 | 1 |", "Once a majority stores an entry")
    leader = rules([1, 2, 2, 4], term=4, peers="abcde", match=dict(zip("abcde", [4, 4, 3, 3, 1])))
    assert not any(leader.can_commit(index) for index in (1, 2, 3, 4))
    leader.match["c"] = 4
    assert leader.can_commit(4)


@pytest.mark.further
def test_lesson_11_entry_on_every_server_is_safe_but_one_on_a_majority_is_not():
    says(11, "every server has entry 1, so committing it would be safe", "does not always protect an entry")
    # In the table, e has only entry 1 of the leader's log. It may also have led term 3, and have an entry from it.
    entries = Situation(["1 2 2 4", "1 2 2 4", "1 2 2", "1 2 2", "1 3"], leader="a").entries()
    assert entries.query("fate == 'safe'")["index"].tolist() == [1]


@pytest.mark.slow
def test_lesson_11_commit_check_accepts_a_rule_that_also_commits_what_every_server_has():
    def can_commit(self, index):
        copies = sum(self.match[server] >= index for server in self.peers)
        return copies == len(self.peers) or (2 * copies > len(self.peers) and self.term_at(index) == self.term)

    assert exercises.commit.check(variant(exercises.commit.Start, can_commit=can_commit))


@pytest.mark.further
def test_lesson_11_textbook_raft_has_about_200_lines():
    says(11, "of about 200 lines")
    assert 160 < len(inspect.getsource(Raft).splitlines()) < 240


@pytest.mark.slow
def test_lesson_11_always_yes_voter_votes_twice_and_causes_two_leaders_in_one_term():
    says(11, "`c` votes for both `a` and `b`. As a result, at the red line `b` becomes a second leader")
    timeline = only("vote", "one vote in each term").check(lesson(11)["AlwaysYes"]).parts[0].timeline
    assert [*timeline.messages().query("src == 'c' and kind == 'vote'")["dst"]] == ["a", "b"]
    assert timeline.leadership()[["leader", "term"]].to_numpy().tolist() == [["a", 1], ["b", 1]]


@pytest.mark.further
@virtual
async def test_lesson_11_equal_election_timeouts_split_every_vote():
    says(11, "with_timeout(0.2, 0.2)", "each server votes for itself")
    cluster = Cluster(5, node=variant(Raft, election_timeout=lambda self: (0.2, 0.2)))
    await cluster.clock.advance(4.1)
    assert all((peer.node.role, peer.node.term, peer.node.vote) == ("candidate", 20, peer.id) for peer in cluster)


@pytest.mark.further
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


@pytest.mark.further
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
@pytest.mark.parametrize("name", ["role", "committed", "leader", "applied", "votes", "next", "match", "requests"])
def test_lesson_11_disk_exercise_accepts_only_committed_as_an_extra_durable_attribute(name):
    says(11, "only `committed` may be saved. Saving any other attribute fails part of the check")
    grade = exercises.disk.check(variant(exercises.disk.Start, durable=(*Raft.durable, name)))
    assert bool(grade) == (name == "committed")


@pytest.mark.slow
@pytest.mark.parametrize("extra", [("committed",), ()])
def test_lesson_11_disk_check_passes_a_saved_commit_index_but_says_that_it_is_unnecessary(extra, capsys):
    grade = lesson(11)["lesson"].run_exercise(
        exercises.disk, variant(exercises.disk.Start, durable=(*Raft.durable, *extra))
    )
    assert grade
    grade._ipython_display_()
    assert ("one attribute fewer" in capsys.readouterr().out) == bool(extra)


def with_random_maximum(node):
    low = 2 * node.heartbeat + 4 * node.latency[1]
    return low, node.random.uniform(2, 3) * low


@pytest.mark.slow
@pytest.mark.parametrize(
    "rule, is_right",
    [(lambda _: (1, 2), False), (lambda node: (node.random.uniform(1, 1.1), 2), False), (with_random_maximum, True)],
)
@virtual
async def test_lesson_11_requires_the_election_timeout_to_depend_on_the_latency(rule, is_right, capsys):
    node = variant(exercises.timeout.Start, election_timeout=rule)
    assert bool(await lesson(11)["lesson"].check_timeout(node, exercises.timeout.check(node))) == is_right
    assert ("Use self.latency" in capsys.readouterr().out) != is_right


@pytest.mark.slow
def test_lesson_11_shows_no_report_for_a_class_that_inherits_the_answer(capsys):
    inheriting = type("MyVote", (Raft,), {})
    assert lesson(11)["lesson"].run_exercise(exercises.vote, inheriting) is None
    assert capsys.readouterr().out.startswith("Not yet: MyVote inherits grants_vote")


@pytest.mark.further
def test_lesson_11_plots_the_failed_run_of_a_task_without_a_rule_and_explains_its_drift(capsys):
    says(11, "the check draws the logs at that call")
    plt.close("all")
    with patch.object(checks, "display"):
        node = variant(exercises.disk.Start, durable=("term", "log"))
        lesson(11)["lesson"].run_exercise(exercises.disk, node)._ipython_display_()
    assert re.match(r"The test “a vote” fails.*\n“drift” marks .*\nNot yet: Election Safety", capsys.readouterr().out)
    assert "Election Safety violated" in [text.get_text() for text in plt.gca().texts]
    plt.close("all")
