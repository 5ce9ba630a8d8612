"""Tests how custom exercises handle solutions that hang, raise or flood the network.

However the author writes a run, such a solution must fail only the part that contains the run. The exercise here has
two parts, so the expected result is 5 of 10 points.
"""

import asyncio
import threading
from contextlib import suppress

import pytest

from groupkit import Node, check
from groupkit.exercises import Exercise, NotGraded, Section, Trial


class Right(Node):
    def on_client_request(self, request, value):
        self.answer(request, None)


class Late(Node):
    def on_client_request(self, request, value):
        self.after(45, self.answer, request, None)


class Silent(Node):
    def on_client_request(self, request, value):
        self.asked = True


class Ticks(Silent):
    def on_start(self):
        self.after(1, self.on_start)


class Raises(Node):
    def on_client_request(self, request, value):
        raise KeyError("oh")


class Echoes(Node):
    copies = 1

    def on_client_request(self, request, value):
        self.on_echo(self.id)

    def on_echo(self, sender):
        for _ in range(self.copies):
            self.broadcast("echo")


class Bursts(Echoes):
    copies = 500


async def ask(peer):
    await peer.request(1)


async def awaits(run):
    await run.start()["a"].request(1)


async def gathers(run):
    await asyncio.gather(*map(ask, run.start()), return_exceptions=True)


async def waits(run):
    await asyncio.wait([peer.request(1) for peer in run.start()])


async def in_a_group(run):
    async with asyncio.TaskGroup() as tasks:
        for peer in run.start():
            tasks.create_task(ask(peer))


async def catches(run):
    with suppress(Exception):
        await awaits(run)
    run.start()


async def holds(run):
    cluster = run.start()
    await run.wait(50)
    await cluster.clock.sleep(50)
    cluster["a"].request(1)
    await cluster.when().holds(lambda nodes: cluster.history()[0].ret is not None)


async def steps(run):
    cluster = run.start()
    answer = cluster["a"].request(1)
    cluster.clock.pause()
    for _ in range(3):
        await cluster.clock.step()
    cluster.clock.resume()
    await answer


def storms(run):
    invariants = [check.Linearizable(check.RegisterModel())]
    run.storm(seeds=1, seconds=50, faults=[], requests=lambda random: ("read",), invariants=invariants)


@pytest.fixture(autouse=True)
def as_in_a_kernel(monkeypatch):
    """Lowers the event limit, and starts a second thread, as a kernel has.

    While another thread is running, the event loop cannot tell that a wait will never end.
    """
    monkeypatch.setattr("groupkit.exercises.limit.MAX_EVENTS", 1000)
    done = threading.Event()
    thread = threading.Thread(target=done.wait)
    thread.start()
    yield
    done.set()
    thread.join()


def graded(run, solution, **options):
    parts = [Section("this", "", [run]), Section("other", "", [Trial.start])]
    return Exercise("one", "", "", parts=parts, **options).check(solution)


@pytest.mark.further
@pytest.mark.parametrize("run", [awaits, gathers, waits, in_a_group, catches, holds, steps, storms])
def test_solution_that_hangs_raises_or_floods_the_network_fails_only_the_affected_exercise_part(run):
    assert graded(run, Right).points(10) == graded(run, Late).points(10) == 10
    waiting = "was answered" if run is storms else "waited for"
    flood = "messages and timers"
    line = f"(line {Raises.on_client_request.__code__.co_firstlineno + 1})"
    wrong = {Silent: waiting, Ticks: waiting, Raises: line, Echoes: flood, Bursts: flood}
    for solution, words in wrong.items():
        grade = graded(run, solution)
        assert grade.points(10) == 5 and words in grade.parts[0].text, str(grade)
        assert grade.parts[0].timeline is not None


def test_invariant_is_not_passed_the_same_messages_repeatedly_during_a_message_flood():
    read = []
    assert graded(awaits, Echoes, invariants=[lambda nodes, messages: not read.append(len(messages))]).score == 0.5
    assert sum(read) < 1000


@pytest.mark.further
def test_event_limit_of_a_run_can_be_changed_and_allows_for_a_long_storm():
    async def long(run, **options):
        run.start(**options)
        await run.wait(500)

    assert not graded(long, Ticks)
    assert graded(lambda run: long(run, most_events=2000), Ticks)
    assert graded(lambda run: run.storm(1, seconds=500), Ticks)
    assert not graded(lambda run: run.storm(1, seconds=500, most_events=100), Ticks)


def test_exception_in_a_solution_during_explore_is_reported_with_its_line_number():
    grade = graded(lambda run: run.explore(requests={"a": 1}), Raises, invariants=[lambda nodes: len(nodes) == 3])
    assert "(line " in grade.parts[0].text


def test_exception_in_the_exercise_authors_scenario_propagates_instead_of_producing_a_grade():
    async def misspelt(run):
        async with asyncio.TaskGroup():
            run.strat()

    with pytest.raises(ExceptionGroup):
        graded(misspelt, Right)


def test_grade_points_raises_not_graded_if_the_simulation_never_reaches_the_required_situation():
    async def never(run):
        run.start()
        await run.reach("a miracle", lambda nodes: False)

    with pytest.raises(NotGraded, match="a miracle"):
        graded(never, Right).points(10)
