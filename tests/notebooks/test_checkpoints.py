"""Tests how a lesson saves and resumes a run, and which run a choice is marked against.

A resumed run must have the same digest as one that nobody has disturbed. ``test_disturbances.py`` tests the lessons.
"""

from random import Random

import pytest

from groupkit import Cluster, Counter, Node
from groupkit_lessons import base
from groupkit_lessons.base import ASK_AGAIN, NOT_EXPLAINED, PUT_BACK, BaseLesson, Predict
from groupkit_lessons.checkpoints import CannotResume
from groupkit_widgets import predict
from tests.front_end import front_end
from tests.helpers import virtual
from tests.notebooks.clicking_student import clicking_student
from tests.notebooks.reading import captured_output
from tests.seeds import seeds


@pytest.fixture(autouse=True)
def dashboards(monkeypatch):
    """The cluster and the options of each dashboard that a lesson has shown."""
    shown = []
    monkeypatch.setattr(base, "show_dashboard", lambda cluster, **options: shown.append((cluster, options)))
    monkeypatch.setattr(predict, "_guesses", {})
    return shown


async def prepared(lesson, seed=7, *, is_paused=True):
    """Returns a cluster with a client, whose checkpoint is in the middle of a failover."""
    cluster = Cluster(3, machine=Counter, seed=seed)
    cluster.client(every=0.3)
    await cluster.when().leader_elected()
    cluster.kill(cluster.leader())
    cluster.clock.pause(until="await")
    await cluster.clock.step(Random(seed).randrange(1, 40))
    if not is_paused:
        cluster.clock.resume()
    lesson.checkpoint(4, cluster)
    if not is_paused:
        await cluster.clock.settle()
    return cluster


async def disturb(cluster, random):
    match random.randrange(5):
        case 0:
            cluster.recover()
        case 1:
            cluster.cut(*random.sample("abc", 2))
        case 2:
            cluster.clients[0].stop()
        case 3:
            cluster.clock.pause()
            await cluster.clock.step()
        case 4:
            await cluster.clock.advance(random.uniform(0.001, 3))


@pytest.mark.further(main=2)
@pytest.mark.parametrize("is_paused", [True, False])
@pytest.mark.parametrize("seed", seeds(10))
@virtual
async def test_resumed_run_continues_as_if_undisturbed_and_only_a_change_gets_the_note(seed, is_paused, capsys):
    digests = []
    for is_disturbed in False, True:
        lesson = BaseLesson()
        cluster = await prepared(lesson, seed, is_paused=is_paused)
        group, now = cluster["b"].group, cluster.clock.now
        if is_disturbed:
            await disturb(cluster, Random(seed))
        assert await lesson.resume(4) is cluster and cluster["b"].group is group
        assert cluster.clock.now == now and not cluster.clock.paused
        assert capsys.readouterr().out == f"{PUT_BACK}\n" * is_disturbed
        await cluster.clock.advance(5)
        digests.append(cluster.timeline.digest())
    assert digests[0] == digests[1]


@pytest.mark.further
@virtual
async def test_cluster_that_was_paused_before_it_had_settled_resumes_from_its_settled_state():
    lesson, cluster = BaseLesson(), Cluster(3, seed=7)
    lesson.checkpoint(1, cluster)
    cluster.clock.pause()
    assert (await lesson.resume(1)).leader() == "a"


@virtual
async def test_checkpoint_between_two_events_with_the_same_time_is_restored_between_them():
    lesson, cluster = BaseLesson(), Cluster(3, seed=7)
    cluster.align_timers()
    cluster.clock.pause(until="await")
    await cluster.clock.step()
    lesson.checkpoint(1, cluster)
    sent, now = len(cluster.in_flight()), cluster.clock.now
    await cluster.clock.step()
    assert cluster.clock.now == now and len(cluster.in_flight()) > sent
    assert len((await lesson.resume(1)).in_flight()) == sent


@pytest.mark.further
@virtual
async def test_closed_cluster_is_replaced_and_shown_as_before_and_the_later_one_is_closed(dashboards, capsys):
    lesson, first, later = BaseLesson(), Cluster(3, seed=7, pace=0.5), Cluster(3)
    lesson.watch(first, show="feed")
    first.clock.pause(until="await")
    lesson.checkpoint(1, first)
    lesson.watch(later, show="logs")
    assert "closed" in repr(first) and "closed" not in repr(later)

    again = await lesson.resume(1)
    assert dashboards[-1] == (again, {"show": "feed"}) and "closed" in repr(later)
    assert again.clock.pace == 0.5 and again.clock.autopause and capsys.readouterr().out == f"{PUT_BACK}\n"
    assert await lesson.resume(1) is again and len(dashboards) == 3


@pytest.mark.further
@virtual
async def test_only_a_changed_step_outdates_the_later_ones_and_the_advice_names_the_next_cell_to_run():
    lesson, cluster = BaseLesson(), Cluster(3)

    async def run_step(step, cut):
        await lesson.resume(4, step)
        cluster.cut(*cut)
        cluster.clock.pause(until="await")
        lesson.checkpoint(4, cluster, step + 1)

    async def advice(section, step):
        with pytest.raises(CannotResume, match="or to run again") as error:
            await lesson.resume(section, step)
        return str(error.value).splitlines()[-1]

    cluster.clock.pause(until="await")
    lesson.checkpoint(4, cluster)
    assert await advice(5, 1) == "Rerun from the first cell of section 5."
    assert await advice(4, 3) == "Rerun from the cell that calls lesson.resume(4)."
    for step, cut in (1, "ab"), (2, "bc"), (1, "ab"):
        await run_step(step, cut)
    assert (await lesson.resume(4, 3)).link("b", "c").is_cut

    await run_step(1, "ac")
    assert await advice(4, 3) == "Rerun from the cell that calls lesson.resume(4, step=2)."


@pytest.mark.further
@virtual
async def test_students_code_prints_nothing_in_a_replay_nor_while_the_replay_settles(capsys):
    class Chatty(Node):
        def on_start(self):
            print("started")
            self.after(1.5, self.remark)

        def remark(self):
            print("still here")

    lesson, cluster = BaseLesson(), Cluster(1, node=Chatty)
    await cluster.clock.advance(1)
    lesson.checkpoint(1, cluster)
    await cluster.clock.settle()
    cluster.kill("a")
    await lesson.resume(1)
    assert capsys.readouterr().out.splitlines() == ["started", "still here", PUT_BACK]


@pytest.mark.further
@virtual
async def test_code_that_does_not_repeat_its_run_can_continue_only_while_nothing_is_clicked():
    starts = []

    class Counting(Node):
        def on_start(self):
            starts.append(self.id)
            self.broadcast("hello", starts=len(starts))

        def on_hello(self, sender, starts):
            pass

    lesson, cluster = BaseLesson(), Cluster(2, node=Counting)
    await cluster.clock.advance(1)
    cluster.clock.pause(until="await")
    lesson.checkpoint(2, cluster)
    with captured_output() as printed:
        assert await lesson.resume(2) is cluster
    assert printed.getvalue() == ""
    cluster.kill("a")
    with pytest.raises(CannotResume, match=r"your code does not repeat its run\.\n.* section 2"):
        await lesson.resume(2)


@pytest.mark.further
def test_kernel_shows_the_advice_without_a_traceback(tmp_path):
    with front_end(tmp_path) as page:
        page.run("from groupkit_lessons.base import BaseLesson")
        cell = page.finish(page.start("await BaseLesson().resume(4)"))
        (error,) = page.answers(cell, "error")
    assert error["traceback"] == [
        "This cell did not run, because it continues a step that has yet to run, or to run again.",
        "Rerun from the first cell of section 4.",
    ]


def answered_question():
    question = Predict("Who leads?", ["a", "b", "c"], explain=dict.fromkeys("ab", "Its timer expires first."))
    question.children[1].children[0].click()
    return question


def reveal(question, result, measured):
    with captured_output() as printed:
        question.reveal(result, measured=measured)
    return printed.getvalue()


@pytest.mark.parametrize("result, measured", [("b", "in term 1"), ("a", "in term 2")])
def test_marked_choice_is_marked_again_for_the_same_run_and_is_cleared_for_another(result, measured):
    question = answered_question()
    assert reveal(question, "a", "in term 1").startswith("✓ You chose")
    assert reveal(question, "a", "in term 1").startswith("✓ You chose")
    assert reveal(question, result, measured) == f"{ASK_AGAIN}\n"
    assert not question.is_answered

    question.children[1].children[1].click()
    assert reveal(question, result, measured).startswith("✓ You chose" if result == "b" else "✗ You chose")


def test_result_without_an_explanation_is_shown_but_not_marked_and_the_choice_stays():
    question = answered_question()
    assert reveal(question, "c", "`c` won.") == f"The result was “c”.\nIn this run: c won.\n{NOT_EXPLAINED}\n"
    assert reveal(question, "c", None) == f"The result was “c”.\n{NOT_EXPLAINED}\n"
    assert reveal(question, "a", "`a` won.").startswith("✓ You chose")


@pytest.mark.further
def test_lesson_07_asks_again_if_its_experiment_is_edited_and_runs_without_the_question():
    with clicking_student(7) as student:
        experiment = student.position_of("reveal_tickets")
        for position in range(experiment + 1):
            student.read_cell(position)
        student.sources[experiment] = student.sources[experiment].replace("sleep(2)", "sleep(0.1)")
        printed = student.read_cell(experiment)
    assert printed.endswith(f"{ASK_AGAIN}\n") and "respon" not in printed and "You chose" not in printed
