"""Tests that an answer which a student has read from the dashboard is never marked wrong.

For each question about the cluster in the dashboard, the student first clicks, and then chooses. What that cluster
suggests depends on the click, so the student tries the wrong choices of the lesson's own run. In lesson 1, the choice
is also read from the election timers, as the question asks. Without a click, a wrong choice must still be marked.
"""

import re
from random import Random

import pytest

from groupkit_lessons.base import SAW_OTHER_CLUSTER
from groupkit_widgets.predict import FOLDED, Predict
from tests.notebooks.clicking_student import clicking_student, code_cells_of, is_marked_right
from tests.notebooks.dashboard_clicks import clicks_on_peers_and_links, fault, play, write
from tests.notebooks.lesson_cells import LESSONS, REVEAL

# These questions are about the cluster in the dashboard too, although their experiment starts a copy of it.
ABOUT_A_COPY = re.compile(r"reveal_(majority|safe|extra|joint)\(|reveal_commit\(cluster")
CLICKS_IN_SAMPLE = 3


def questions():
    """Yields the lesson and the position of each experiment that starts from the cluster in the dashboard."""
    for number in range(1, len(LESSONS) + 1):
        for position, cell in enumerate(code_cells_of(number)):
            if REVEAL.search(cell.source) and ("lesson.resume(" in cell.source or ABOUT_A_COPY.search(cell.source)):
                yield pytest.param(number, position, id=f"lesson_{number:02}-cell_{position}")


def prepare(student, experiment):
    """Runs the cells up to the question, from the start of the section in which its experiment began."""
    resumed = re.search(r"lesson\.resume\((\d)", student.sources[experiment])
    section = int(resumed[1]) if resumed else student.sections[experiment]
    for position in range(0 if student.shown is None else student.sections.index(section), experiment - 1):
        student.read_cell(position)


def answer(student, experiment, choice):
    """Displays the question, chooses, and runs the experiment. Returns what it prints."""
    right, student.answers[experiment] = student.answers[experiment], [choice]
    student.read_cell(experiment - 1)
    student.answers[experiment] = right
    return student.read_cell(experiment)


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize("number, experiment", list(questions()))
def test_choice_is_marked_wrong_only_if_the_dashboard_showed_the_start_of_the_experiment(number, experiment):
    random = Random(experiment)
    with clicking_student(number) as student:
        prepare(student, experiment)
        question = student.notebook.peek(student.sources[experiment - 1])
        wrong = [choice for choice in question._choices if [choice] != student.answers[experiment]]
        clicks = random.sample(clicks_on_peers_and_links(student.shown), CLICKS_IN_SAMPLE)
        clicks += [[play(student.shown)]] if student.shown.clock.paused else []
        for requests in clicks:
            student.click(*requests)
            printed = answer(student, experiment, random.choice(wrong))
            assert "You chose" not in printed and SAW_OTHER_CLUSTER in printed, f"after {requests}: {printed}"
            assert not question.is_answered
            prepare(student, experiment)
        assert "✗ You chose" in answer(student, experiment, random.choice(wrong))


@pytest.mark.further
@pytest.mark.parametrize("stopped", ["e", "a", "eb"])
def test_lesson_01_peer_with_the_shortest_arc_after_a_click_is_not_marked_wrong(stopped):
    with clicking_student(1) as student:
        election = student.position_of("reveal_leader")
        prepare(student, election)
        student.click(*[fault("kill", name) for name in stopped])
        timers = student.shown.timeline.timers().drop_duplicates("peer").set_index("peer")["due"]
        printed = answer(student, election, timers.drop([*stopped]).idxmin())
    assert "✗" not in printed and is_marked_right(printed) == ("e" not in stopped)
    assert (SAW_OTHER_CLUSTER in printed) == ("e" in stopped)


@pytest.mark.further
def test_choice_about_a_later_sections_cluster_is_not_marked_wrong():
    with clicking_student(1) as student:
        for position in range(student.position_of("reveal_outage") + 1):
            student.read_cell(position)
        assert SAW_OTHER_CLUSTER in answer(student, student.position_of("reveal_leader"), student.shown.leader())


@pytest.mark.further
def test_wrong_choice_is_marked_if_the_click_came_after_it_and_also_when_the_experiment_is_rerun():
    with clicking_student(1) as student:
        election = student.position_of("reveal_leader")
        prepare(student, election)
        student.answers[election] = ["b"]
        student.read_cell(election - 1)
        student.click(fault("kill", "e"), write(student.shown))
        assert all("✗ You chose" in student.read_cell(election) for _ in range(2))


@pytest.mark.further
def test_excused_choice_gets_the_result_its_reply_and_one_instruction_without_a_fold(monkeypatch):
    outputs, answer_of = [], Predict._answer
    monkeypatch.setattr(Predict, "_answer", lambda *arguments: outputs.append(answer_of(*arguments)) or outputs[-1])
    with clicking_student(1) as student:
        outage = student.position_of("reveal_outage")
        prepare(student, outage)
        follower = "b" if student.shown.leader() != "b" else "c"
        student.click(fault("kill", follower), fault("restart", follower))
        printed = answer(student, outage, "less than 0.1 s")
    assert "The result was “more than 0.5 s”" in printed and printed.endswith(f"{SAW_OTHER_CLUSTER}\n")
    assert "Why not “less than 0.1 s”? You can see the crash" in printed and printed.count("rerun") == 1
    assert FOLDED not in outputs[-1]["text/html"]
