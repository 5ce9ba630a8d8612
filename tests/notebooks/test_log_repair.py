"""Lesson 10 shows a log repair one reply at a time. The expected values are those of the lesson's own solution."""

import pytest

from tests.helpers import virtual
from tests.notebooks.student import Student, says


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
