"""Tests what lesson 16 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Cluster
from tests.helpers import virtual
from tests.notebooks.statements.common import quick_or_slow
from tests.notebooks.student import Student, lesson, says


@pytest.mark.slow
@pytest.mark.in_ci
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


@pytest.mark.further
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


@pytest.mark.further
@pytest.mark.parametrize("lost, decision", [(["decided"], "commit"), (["vote", "decided"], "abort")])
@virtual
async def test_lesson_16_workers_that_voted_yes_cannot_tell_whether_the_coordinator_committed(lost, decision):
    says(16, "It may have timed out while waiting for a vote", "It may have received all the votes")
    cluster = Cluster({"boss": lesson(16)["Coordinator"], **dict.fromkeys("abc", lesson(16)["Worker"])})
    cluster.drop(lambda message: message.kind in lost)
    assert await cluster["boss"].request([]) == decision
    await cluster.clock.advance(60)
    assert {(cluster[name].node.vote, cluster[name].node.decision) for name in "abc"} == {("yes", None)}
