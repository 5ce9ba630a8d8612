"""Tests what lesson 16 and its answers say about its runs. The expected values come from the quoted sentences."""

import re

import pytest

from groupkit import Cluster
from groupkit.exercises import Grade, Part
from groupkit_lessons.payment_diagram import payment_picture
from tests.helpers import virtual
from tests.notebooks.student import Student, lesson, says


@pytest.mark.further
@virtual
async def test_lesson_16_two_phase_commit_takes_three_rounds_and_blocks_if_the_coordinator_crashes():
    says(16, "three rounds of messages", "before the votes reach it", "The client does not know the outcome")
    student = Student(16)
    for _ in range(2):
        await student.run('await cluster["boss"].request')
        assert [*student["cluster"].timeline.messages()["kind"]] == ["prepare"] * 3 + ["vote"] * 3 + ["decided"] * 3
        await student.run("sleep(0.45)")
        cluster = student["cluster"]
        for _ in range(2):
            await student.run("advance(3600)")
            assert {(cluster[name].node.vote, cluster[name].node.decision) for name in "abc"} == {("yes", None)}
            assert [*cluster.timeline.commands()["outcome"]] == ["unknown"]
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
    cluster, response = await lesson(16)["lesson"].pay_and_lose(lesson(16)["Coordinator"], lesson(16)["Worker"], *lost)
    assert response == decision
    assert {(cluster[name].node.vote, cluster[name].node.decision) for name in "abc"} == {("yes", None)}


@pytest.mark.slow
@virtual
async def test_lesson_16_dashboard_runs_the_students_coordinators():
    student = Student(16)
    assert student["lesson"].your_coordinator(student["MyCoordinator"]) is student["Coordinator"]
    passed = Grade("two_phase_commit", (Part("votes", True, ""),))
    await student["lesson"].check_coordinator(student["MyCoordinator"], student["Worker"], passed)
    await student.run('await cluster["boss"].request')
    assert "<MyCoordinator boss>" in repr(student.shown["boss"].node)
    assert await student.run(".start(MyRestartedCoordinator") == "the workers decided: abort\n"


@pytest.mark.slow
@virtual
async def test_lesson_16_search_for_a_goal_lists_its_assumptions():
    says(16, "`print(result)` lists these assumptions")
    student = Student(16)
    await student.run("def nobody_waits")
    await student.run("guess_worker.reveal")
    report = " ".join(str(student["result"]).split())
    assert all(words in report for words in ("in order", "faults end", "faster than timers")), report


@pytest.mark.slow
@pytest.mark.parametrize("faults, down, lost", [("down=1", ["boss"], []), ("losses=1", [], ["decided"])])
@virtual
async def test_lesson_16_dashboard_shows_the_run_that_the_search_has_printed(faults, down, lost):
    says(16, "The dashboard shows the end of the run that the search has printed")
    student = Student(16)
    search = "found = explore(peers=servers, **payment, "
    printed = await student.run(f"{search}down=1", instead=search + faults)
    assert re.findall(r"(\w+) +crashes and stays down", printed) == down
    assert re.findall(r"(\w+)\(.*\), which is lost", printed) == lost

    messages = student.shown.timeline.messages()
    assert [peer.id for peer in student.shown if not peer.alive] == down
    assert [*messages.query("fate not in ['delivered', 'on its way']")["kind"]] == lost
    waiting = [peer.id for peer in student.shown if peer.id != "boss" and peer.node.decision is None]
    assert waiting == re.findall(r"note: (\w+) waits", printed)


@pytest.mark.further
@virtual
async def test_lesson_16_search_without_faults_shows_no_dashboard():
    student = Student(16)
    search = "found = explore(peers=servers, **payment, "
    assert (await student.run(f"{search}down=1", instead=f"{search}down=0")).startswith("holds")
    assert student.shown is None


@pytest.mark.slow
@virtual
async def test_lesson_16_workers_with_retries_keep_asking_a_coordinator_that_stays_down():
    says(16, "the workers keep asking, but nobody answers", "They do not help if the coordinator stays down")
    student = Student(16)
    await student.run("def nobody_waits")
    await student.run("show_crash(better)")
    await student.shown.clock.advance(10)
    assert [(peer.node.vote, peer.node.decision) for peer in student.shown if peer.alive] == [("yes", None)] * 2
    later = student.shown.timeline.messages().query("sent > 1")
    assert set(later["kind"]) == {"ask"} and later["src"].value_counts()[["a", "b"]].min() >= 5


@pytest.mark.further
@virtual
async def test_lesson_16_diagram_labels_a_copy_that_is_on_its_way():
    cluster = Cluster({"boss": lesson(16)["MyCoordinator"], "a": lesson(16)["Worker"]}, latency=0.1)
    cluster["boss"].request([])
    await cluster.clock.advance(0.05)
    cluster.duplicate_message(cluster.in_flight()[0], after=1)
    text = payment_picture(cluster.timeline).text
    assert text.count("– on its way") == text.count("– a copy, on its way") == 1
