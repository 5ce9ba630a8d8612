"""Tests that the grader selects the class that the student intended as the solution.

The submissions include the lessons and the templates, both unsolved and solved. ``lesson_submissions.TASKS`` lists the
expected class for each lesson.
"""

import inspect
import re
from pathlib import Path

import pytest

from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.grading.catalogue import ALL, look_up
from groupkit.exercises.grading.file_grading import grade_file
from groupkit.exercises.grading.find_solution import Unclear, choose
from groupkit.exercises.grading.grading_process import judge
from tests.exercises.classroom.submissions import DISK
from tests.exercises.grading.lesson_submissions import LESSONS, PARTS, TASKS, definitions
from tests.exercises.grading.submitted_files import notebook
from tests.exercises.solutions import paxos, raft, two_phase_commit, vote
from tests.helpers import unwrapped
from tests.repository import tree

pytestmark = pytest.mark.further


def chosen(loaded):
    """Maps each exercise for which the file has a class to (name of the class, whether it has been filled in)."""
    found = {}
    for name, exercise in ALL.items():
        if name == "acceptor":  # A complete Paxos class may also match this exercise.
            continue
        try:
            choice = choose(exercise, loaded)
        except Unclear:
            continue
        assert not choice.others
        found[name] = choice.solution[0].name, not choice.unwritten
    return found


@pytest.mark.slow(ci=7)
@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.name)
def test_grader_selects_the_students_class_only_for_the_exercises_that_a_lesson_contains(path, load):
    tasks = TASKS.get(path.stem, {})
    for solved in [[], *[[name] for name in tasks], [*tasks]]:
        loaded = load(notebook(*definitions(path, solved)))
        assert chosen(loaded) == {name: (gap, name in solved) for name, gap in tasks.items()}


@pytest.mark.parametrize("solved", [[], ["paxos"]])
def test_paxos_class_of_lesson_17_can_be_graded_with_the_acceptor_exercise(solved, load):
    loaded = load(notebook(*definitions(tree.ROOT / "notebooks" / "17_paxos.ipynb", solved)))
    grade = judge(exercises.acceptor, loaded, "17.ipynb").grade
    assert grade["score"] == len(solved) and grade["classes"] == ["MyPaxos"]


@pytest.mark.parametrize("name", [name for name in ALL if name != "acceptor"])
def test_grader_matches_a_template_only_to_its_own_exercise_and_prefers_a_filled_in_solution(name, load):
    template = command.notebook(look_up(name))["cells"][1]["source"]
    first = "Coordinator" if name == "two_phase_commit" else "Mine"
    assert chosen(load(template)) == {name: (first, False)}
    assert judge(ALL[name], load(template), "mine.py").grade["score"] == 0
    right = {**PARTS, "raft": raft.Server, "paxos": paxos.Paxos, "two_phase_commit": two_phase_commit.Coordinator}[name]
    source = inspect.getsource(right)
    for called in (first, "Other"):
        answer = re.sub(r"class \w+", f"class {called}", source, count=1)
        assert chosen(load(notebook(template, answer))) == {name: (called, True)}
    assert choose(ALL[name], load(notebook(template, answer, template))).solution[0].name == "Other"


@pytest.mark.parametrize("name", ["timeout", "append", "commit", "disk", "raft"])
def test_methods_inherited_from_textbook_raft_earn_no_points_in_another_exercise(name):
    grade = ALL[name].check(vote.StepByStep)
    assert grade.score == 0 and "it is inherited from groupkit.textbook.Raft" in unwrapped(grade)


@pytest.mark.slow
def test_raft_assembled_from_the_five_small_exercises_passes_but_is_not_graded_as_a_whole_raft(load, monkeypatch):
    monkeypatch.setattr(exercises.raft, "_parts", exercises.raft._parts[:1])
    loaded = load(notebook(*definitions(tree.ROOT / "notebooks" / "11_write_raft.ipynb", PARTS)))
    for names in ("", "MyRaft"):
        grade = judge(exercises.raft, loaded, "11.ipynb", names).grade
        assert grade["score"] is None and "MyRaft inherits" in grade["error"]
    result = exercises.raft.check(next(one.cls for one in loaded.defined if one.name == "MyRaft"))
    assert result, "the lesson shows that the parts work together"
    with pytest.raises(exercises.NotGraded, match="MyRaft inherits"):
        result.points(10)


@pytest.mark.parametrize("durable", [(), ("term", "vote"), ("term", "log"), ("vote", "log")])
def test_persistence_solution_that_omits_a_durable_attribute_fails_under_random_faults(durable):
    grade = exercises.disk.check(type("Mine", (exercises.disk.Start,), {"durable": durable}))
    assert not grade.parts[2].passed and (durable or grade.score == 0)


def test_modified_or_subclassed_lesson_example_is_not_selected_as_the_solution(load):
    cells = definitions(Path(__file__).parent / "lessons_0_2_1" / "10.json")
    more = ["class Forgetful(Proposer): x = 1", "class Puzzle(Paxos): x = 1"]
    assert chosen(load(notebook(*cells, *more))) == {"paxos": ("MyPaxos", False)}
    assert chosen(load(notebook(*cells, "class MyPaxos(Paxos): x = 1"))) == {"paxos": ("MyPaxos", False)}


def test_rewritten_class_is_selected_even_if_it_has_the_name_of_a_lesson_example(load):
    cells = definitions(Path(__file__).parent / "lessons_0_2_1" / "04.json")
    loaded = load(notebook(*cells, inspect.getsource(two_phase_commit.Coordinator)))
    assert chosen(loaded) == {"two_phase_commit": ("Coordinator", True)}


def test_exercise_template_counts_as_filled_in_if_a_later_cell_sets_its_attribute(load):
    loaded = load(notebook("from groupkit import exercises", exercises.disk.begin, "Mine.durable = ('log',)"))
    assert chosen(loaded) == {"disk": ("Mine", True)}


TRY = "class Try(exercises.disk.Start):\n    durable = ('log',)\n"
OWN = DISK.replace("Mine", "Own")


@pytest.mark.parametrize(
    "cells, name",
    [
        ([DISK, TRY, "exercises.disk.check(Try)"], "Mine"),
        ([OWN, "exercises.disk.check(Own)", TRY], "Own"),
        ([DISK, "class Try(Mine) oops"], "Mine"),
        ([f"%%writefile sol.py\n{DISK}"], "Mine"),
        ([f"%%writefile sol.py\n{OWN}", "from sol import Own"], "Own"),
        (["%%writefile sol.py\nfrom groupkit import exercises\n", f"%%writefile -a sol.py\n{TRY}"], "Try"),
        (["import time\ntime.sleep(999)", "while True: time.sleep(1)", DISK], "Mine"),
    ],
)
def test_grader_selects_the_solution_among_experiments_and_other_cells(cells, name, load):
    assert choose(exercises.disk, load(notebook(*cells))).solution[0].name == name


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize(
    "cells, words",
    [
        ([OWN, TRY], "defines Own, Try. Specify what to grade"),
        ([DISK, TRY.replace("Try", "Mine")], "but Mine (mine.ipynb, cell 2, line 2) would get 100%"),
        ([OWN, "class Mine(Own) oops"], "cannot be loaded: SyntaxError"),
        (["import absent", DISK + "    def on_start(self): absent.f()"], "No module named 'absent'"),
    ],
)
def test_ambiguous_or_unloadable_submission_gets_a_reason_instead_of_a_score(cells, words, load):
    grade = judge(exercises.disk, load(notebook(*cells)), "mine.ipynb").grade
    assert grade["score"] is None and words in grade["error"]


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_grader_skips_cells_that_never_finish_and_lists_them_in_the_notes(tmp_path):
    path = tmp_path / "mine.ipynb"
    path.write_text(notebook("while True: pass", DISK, "import queue\nqueue.Queue().get()"), encoding="utf-8")
    grade = grade_file(look_up("disk"), str(path)).grade
    assert grade["score"] == 1 and [note[-14:] for note in grade["notes"]] == ["cell 2, line 1", "cell 4, line 2"]


@pytest.mark.parametrize(
    "cell, content, score",
    [
        ("def echo(self, request, value): self.answer(request, value)\nMine.on_client_request = echo", "solution", 1),
        ("Cluster(3, node=Mine)['a'].node, Mine.__annotations__", "template", 0),
    ],
)
def test_method_that_a_later_cell_adds_to_the_template_is_graded(cell, content, score, load):
    async def asks(run):
        assert await run.start()["a"].request(1, timeout=1) == 1

    echo = exercises.Exercise("echo", "", "class Mine(Node): ...", parts=[exercises.Section("one", "", [asks])])
    result = judge(echo, load(notebook("from groupkit import Cluster, Node", echo.begin, cell)), "mine.ipynb")
    assert (result.content, result.grade["score"]) == (content, score)
