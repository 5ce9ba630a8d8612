"""Tests what lesson 10 and its answers say about its runs. The expected values come from the quoted sentences."""

from itertools import product

import pytest

from groupkit import Situation
from groupkit_lessons import read_the_logs
from tests.helpers import virtual
from tests.notebooks.student import Student, lesson, says


def logs_of(cluster):
    return [read_the_logs.log_of(peer) for peer in cluster if peer.alive]


@pytest.mark.further
@virtual
async def test_lesson_10_entry_on_a_majority_survives_only_with_a_later_entry_and_the_voting_rule():
    says(10, "`e` wins, and repairs the other logs", "Again, `e` is the first candidate", "lambda mine, theirs: True")
    student = Student(10)
    assert student["lesson"].your_vote(student["would_vote"]) is student["would_vote"]
    await student.run("given = ")
    assert [*student["given"].elections()["votes"]] == ["a b c d e", "b c d", "b c d", "d", "b c d e"]
    await student.run("reveal_majority")
    assert student.shown.leader() == "e" and logs_of(student.shown) == ["1 3"] * 4

    says(10, "only those peers can win")
    await student.run("later = ")
    assert [*student["later"].elections()["can win"]] == [True, True, True, False, False]
    for vote, log in [("lesson.your_vote(would_vote)", "1 2 4"), ("lambda mine, theirs: True", "1 3")]:
        await student.run("rule = lesson.your_vote(would_vote)", f"rule = {vote}")
        assert student.shown.timeline.messages().query("kind == 'request_vote'")["src"].iloc[0] == "e"
        assert student.shown.clock.paused and logs_of(student.shown) == [log] * 4


@pytest.mark.further
@virtual
async def test_lesson_10_new_leader_replicates_its_log_but_commits_only_after_a_new_command():
    says(10, "with the vote of `b`", "They are safe here", "keeps any extra entries", "from 0 to 4")
    student = Student(10)
    await student.run("uneven = ")
    assert student["uneven"].elections()["votes"]["a"] == "a b"
    assert [*student["uneven"].entries()["fate"][:3]] == ["safe"] * 3
    await student.run("reveal_commit")
    assert logs_of(student.shown) == ["1 2 2", "1 2 2", "1 2 2 3 3"]
    assert student.shown["a"].node.match == dict.fromkeys("abc", 3) and student.shown["a"].node.committed == 0
    await student.run("reveal_extra")
    assert logs_of(student.shown) == ["1 2 2 4"] * 3
    assert [peer.node.committed for peer in student.shown] == [4, 4, 4]


@pytest.mark.further
def test_lesson_10_suggested_seeds_have_three_different_last_safe_entries():
    says(10, "try the seeds 9, 10 and 24")
    entries = [Situation.random(seed=seed, trap="majority").entries() for seed in (9, 10, 24)]
    assert [rows.query("fate == 'safe'")["index"].max() for rows in entries] == [2, 1, 3]


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", [7, *range(6)])
@virtual
async def test_lesson_10_practice_check_accepts_only_the_answer_that_follows_from_the_logs_in_the_panel(seed):
    says(10, "counting the copies of an entry is not enough", "Compare the logs of the peers that can win")
    student = Student(10)
    await student.run("seed=7", f"seed={seed}")
    entries = student["question"].entries()
    assert any(len(peers.split()) >= 3 for peers in entries[entries["fate"] != "safe"]["stored by"])

    shown = {peer.id: [term for term, _ in peer.node.log] for peer in student.shown}
    rank = {name: (log[-1:], len(log)) for name, log in shown.items()}
    winners = [name for name in shown if rank[name] >= sorted(rank.values())[2]]
    last_safe = sum(len(set(terms)) == 1 for terms in zip(*(shown[name] for name in winners)))
    for names, index in product([winners, winners[1:]], [last_safe - 1, last_safe, last_safe + 1]):
        verdict = read_the_logs.judge_practice(student["question"], names, index)
        assert verdict.startswith("Right") == (names == winners and index == last_safe), verdict


@pytest.mark.further
@virtual
async def test_lesson_10_log_repair_cell_advances_one_reply_per_run_and_prints_the_stated_next_and_match_index():
    says(10, "Run it three times")
    student = Student(10)
    await student.run("elected = ")
    repair = student.shown
    assert (repair["a"].node.next["b"], repair["a"].node.match["b"]) == (5, 0)

    solution = [(4, 0), (3, 0), (5, 4)]
    says(10, *[f"after_reply_{number} = {pair}" for number, pair in enumerate(solution, start=1)])
    for next_index, match_index in [*solution, solution[-1]]:
        assert repair.clock.paused, "a slow reader misses nothing"
        printed = await student.run("nextIndex of b")
        assert printed == f"nextIndex of b: {next_index}\nmatchIndex of b: {match_index}\n"
    assert logs_of(repair) == ["1 1 3 3"] * 3


@pytest.mark.further
@pytest.mark.parametrize("seed", range(3))
def test_lesson_10_vote_solution_agrees_with_the_quiz_on_who_votes_for_whom_given_random_logs(seed):
    question = Situation.random(seed=seed)
    logs = {line[0]: [*map(int, line.split()[1:])] for line in str(question).splitlines()}
    for candidate, voters in question.elections().iloc[:, 0].items():
        assert [peer for peer in logs if lesson(10)["would_vote"](logs[peer], logs[candidate])] == voters.split()


@pytest.mark.further
@pytest.mark.parametrize(
    "same_last_term",
    [lambda mine, theirs: theirs >= mine, lambda mine, theirs: theirs.count(theirs[-1]) >= mine.count(mine[-1])],
    ids=["comparing", "counting"],
)
def test_lesson_10_peers_vote_as_in_the_quiz_with_any_rule_that_passes_the_check(same_last_term):
    def rule(mine, theirs):
        return same_last_term(mine, theirs) if mine[-1] == theirs[-1] else theirs[-1] > mine[-1]

    assert read_the_logs.Lesson().your_vote(rule) is rule
    given = Situation(["1 3", "1 3 3", "1 3 3 3", "1", "1 2"])
    assert [*read_the_logs.with_rule(given, rule).elections()["votes"]] == [*given.elections()["votes"]]


@pytest.mark.further
def test_lesson_10_entry_that_reached_a_majority_in_its_own_term_is_safe():
    says(10, "`1 2`, `1 2`, `1 2`, `1` and `1`", "It is safe. Every majority includes at least one")
    given = Situation(["1 2", "1 2", "1 2", "1", "1"])
    assert [*given.entries()["fate"]] == ["safe", "safe"]
    assert [*given.elections()["can win"]] == [True, True, True, False, False]
