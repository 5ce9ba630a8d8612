"""Tests grading with unusual code, such as assertions in background tasks and variables that all peers share.

The exercises and solutions are small enough that the expected grades follow from their code.
"""

import asyncio
import itertools
import linecache

import pytest

from groupkit import Node, exercises
from groupkit.exercises.error_texts import line_of
from tests.helpers import unwrapped


async def client(cluster):
    assert await cluster["a"].request(1) == 1


async def in_a_task(run):
    await asyncio.wait([asyncio.create_task(client(run.start()))])


async def in_a_gather(run):
    run.clients = asyncio.gather(client(run.start()))
    await run.wait(1)


def is_one(nodes):
    return nodes[0].number == 1


def asserted(run):
    assert run.storm(seeds=1, seconds=1, invariants=[is_one])
    assert run.explore(requests={"a": 1}, invariants=[is_one])


@pytest.mark.parametrize("steps", [in_a_task, in_a_gather, asserted])
@pytest.mark.parametrize("number", [0, 1])
@pytest.mark.further(main=1)
def test_assertions_in_asyncio_tasks_and_on_fault_storm_or_explore_results_decide_the_grade(steps, number):
    class Mine(Node):
        def __init__(self):
            self.number = number

        def on_client_request(self, request, value):
            self.answer(request, self.number)

    parts = [exercises.Section("one", "the notes", [steps])]
    assert exercises.Exercise("one", "# One", "class Mine(Node): ...", parts=parts).check(Mine).score == number


def grade_with_task(task):
    """Grades a run that waits for ``task(run)`` in an asyncio task, and never retrieves its result.

    The solution responds to a request with None, except that it ignores requests with a false value.
    """

    class Mine(Node):
        def on_client_request(self, request, value):
            if value:
                self.answer(request, None)

    async def steps(run):
        run.start()
        await asyncio.wait([asyncio.create_task(task(run))])

    parts = [exercises.Section("one", "the notes", [steps])]
    return exercises.Exercise("one", "# One", "class Mine(Node): ...", parts=parts).check(Mine)


def test_type_error_in_a_background_task_of_a_run_propagates_from_check():
    async def compares(run):
        assert await run.cluster["a"].request(1) > 0

    with pytest.raises(TypeError, match="NoneType"):
        grade_with_task(compares)


def test_grade_is_inconclusive_if_a_background_task_never_reaches_its_scenario():
    assert "never reached: a leader" in grade_with_task(lambda run: run.reach("a leader", lambda nodes: False)).doubt


def test_request_timeout_in_a_background_task_does_not_fail_the_exercise():
    async def only_asks(run):
        await run.cluster["a"].request(0, timeout=1)

    assert grade_with_task(only_asks)


@pytest.mark.slow
@pytest.mark.parametrize("timeout", [86_400, 120, None])
def test_two_phase_commit_worker_that_aborts_on_a_timeout_fails_even_if_it_waits_a_day(timeout):
    class Worker(Node):
        durable, decision = "decision", None

        def on_prepare(self, sender, no):
            self.send(sender, "vote", yes=self.id not in no)
            if timeout:
                self.after(timeout, self.on_decided, sender, "abort")

        def on_decided(self, sender, decision):
            self.decision = self.decision or decision

    class Coordinator(Node):
        durable, decision, asked, votes = "decision", None, None, frozenset()

        def on_client_request(self, request, value):
            self.asked = request
            self.broadcast("prepare", no=value)
            self.after(1, self.decide, "abort")

        def on_vote(self, sender, yes):
            self.votes |= {sender} if yes else set()
            if self.votes == set(self.others):
                self.decide("commit")

        def decide(self, decision):
            if self.asked and not self.decision:
                self.decision = decision
                self.broadcast("decided", decision=decision)
                self.answer(self.asked, decision)

    assert bool(exercises.two_phase_commit.check(Coordinator, Worker)) is (timeout is None)


TICKETS, SEEN = itertools.count(), []


class Counts(Node):
    last = 0

    def on_client_request(self, request, value):
        Counts.last += 1
        self.answer(request, 1)


class Draws(Node):
    def on_client_request(self, request, value):
        self.answer(request, 1 + 0 * next(TICKETS))


class Notes(Node):
    def on_client_request(self, request, value):
        SEEN.append(value)
        self.answer(request, 1)


@pytest.mark.parametrize("node, name", [(Counts, "Counts.last"), (Draws, "TICKETS"), (Notes, "SEEN")])
def test_solution_whose_peers_share_a_mutable_variable_is_not_graded(node, name):
    parts = [exercises.Section("one", "the notes", [in_a_task])]
    grade = exercises.Exercise("one", "# One", "class Mine(Node): ...", parts=parts).check(node)
    assert f"Not graded: all peers share {name}" in unwrapped(grade)
    with pytest.raises(exercises.NotGraded, match=name):
        grade.points()


def test_exercise_rejects_a_run_that_is_a_generator_function():
    async def steps(run):
        yield

    with pytest.raises(TypeError, match="contains yield"):
        exercises.Exercise("one", "# One", "class Mine(Node): ...", parts=[exercises.Section("one", "", [steps])])


@pytest.mark.further
def test_endless_recursion_is_located_without_reading_the_source_of_its_frames(monkeypatch):
    """Reading the source of a thousand frames in each small case would exceed the grader's limit on processor time."""

    def endless():
        endless()

    with pytest.raises(RecursionError) as caught:
        endless()
    with monkeypatch.context() as patch:
        patch.delattr(linecache, "getline")
        text = line_of(caught.value)
    first = endless.__code__.co_firstlineno
    assert text in (f" (line {first})", f" (line {first + 1})")
