"""Tests what lesson 10 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Situation
from tests.helpers import virtual
from tests.notebooks.student import Student, lesson, says


@pytest.mark.slow
@pytest.mark.in_ci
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


@pytest.mark.further
@virtual
async def test_lesson_10_log_repair_cell_advances_one_reply_per_run_and_prints_the_stated_next_and_match_index():
    says(10, "Run it three times", "`matchIndex` is 4 for both followers", "It is still 0")
    student = Student(10)
    await student.run("pace = 0.003", "pace = float('inf')")
    repair = student["repair"]
    assert (repair["a"].node.next["b"], repair["a"].node.match["b"]) == (5, 0)

    solution = [(4, 0), (3, 0), (5, 4)]
    says(10, *[f"after_reply_{number} = {pair}" for number, pair in enumerate(solution, start=1)])
    for next_index, match_index in [*solution, solution[-1]]:
        assert repair.clock.paused, "a slow reader misses nothing"
        printed = await student.run("repair.clock.sleep")
        assert printed == f"nextIndex of b: {next_index}\nmatchIndex of b: {match_index}\n"

    leader = repair["a"].node
    assert leader.match["c"] == 4 and leader.committed == 0
    assert all(peer.node.log == leader.log for peer in repair)


@pytest.mark.further
@pytest.mark.parametrize("seed", range(3))
def test_lesson_10_vote_solution_agrees_with_the_quiz_on_who_votes_for_whom_given_random_logs(seed):
    question = Situation.random(seed=seed)
    logs = {line[0]: [*map(int, line.split()[1:])] for line in str(question).splitlines()}
    for candidate, voters in question.elections().iloc[:, 0].items():
        assert [peer for peer in logs if lesson(10)["would_vote"](logs[peer], logs[candidate])] == voters.split()


@pytest.mark.further
def test_lesson_10_follower_rejects_the_first_append_and_accepts_one_that_starts_earlier():
    says(10, "(`prev_index=2, prev_term=3`), but the entry that `b` has there is from term 2")
    says(10, "So `e` tries again, starting one entry earlier")
    story = Situation(["1 2 4", "1 2", "1 2", "1", "1 3"], leader="a").overwrite(index=2, term=2)
    steps = [str(step) for step in story.steps if str(step).startswith(("e -> b: append", "b -> e: append"))]
    expected = ["prev_index=2, prev_term=3", "ok=False", "prev_index=1, prev_term=1, entries=[(3,", "ok=True, index=2"]
    assert all(words in step for words, step in zip(expected, steps, strict=True))


@pytest.mark.further
def test_lesson_10_entry_that_reached_a_majority_in_its_own_term_is_safe():
    says(10, "`1 2`, `1 2`, `1 2`, `1` and `1`", "It is safe. Every majority includes at least one")
    given = Situation(["1 2", "1 2", "1 2", "1", "1"])
    assert [*given.entries()["fate"]] == ["safe", "safe"]
    assert [*given.elections()["can win"]] == [True, True, True, False, False]
