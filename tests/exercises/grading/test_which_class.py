"""The class that the student means is graded: in every lesson and template, untouched and solved."""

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
    """For each exercise that the file has a class for: its name, and whether it is written."""
    found = {}
    for name, exercise in ALL.items():
        if name == "acceptor":  # a whole Paxos may fit it, too
            continue
        try:
            choice = choose(exercise, loaded)
        except Unclear:
            continue
        assert not choice.others
        found[name] = choice.solution[0].name, not choice.unwritten
    return found


@pytest.mark.sampled(7)
@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.name)
def test_every_lesson_against_every_exercise(path, load):
    tasks = TASKS.get(path.stem, {})
    for solved in [[], *[[name] for name in tasks], [*tasks]]:
        loaded = load(notebook(*definitions(path, solved)))
        assert chosen(loaded) == {name: (gap, name in solved) for name, gap in tasks.items()}


@pytest.mark.parametrize("solved", [[], ["paxos"]])
def test_lesson_17_is_graded_as_an_acceptor(solved, load):
    loaded = load(notebook(*definitions(tree.ROOT / "notebooks" / "17_paxos.ipynb", solved)))
    grade = judge(exercises.acceptor, loaded, "17.ipynb").grade
    assert grade["score"] == len(solved) and grade["classes"] == ["MyPaxos"]


@pytest.mark.parametrize("name", [name for name in ALL if name != "acceptor"])
def test_every_template_against_every_exercise(name, load):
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
def test_what_is_inherited_from_another_exercise_earns_nothing(name):
    grade = ALL[name].check(vote.StepByStep)
    assert grade.score == 0 and "it is inherited from groupkit.textbook.Raft" in unwrapped(grade)


@pytest.mark.slow
def test_the_five_parts_are_no_whole_raft(load, monkeypatch):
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
def test_random_faults_pass_no_wrong_disk(durable):
    grade = exercises.disk.check(type("Mine", (exercises.disk.Start,), {"durable": durable}))
    assert not grade.parts[2].passed and (durable or grade.score == 0)


def test_an_example_is_no_solution_even_if_it_was_changed_or_inherited(load):
    cells = definitions(Path(__file__).parent / "lessons_0_2_1" / "10.json")
    more = ["class Forgetful(Proposer): x = 1", "class Puzzle(Paxos): x = 1"]
    assert chosen(load(notebook(*cells, *more))) == {"paxos": ("MyPaxos", False)}
    assert chosen(load(notebook(*cells, "class MyPaxos(Paxos): x = 1"))) == {"paxos": ("MyPaxos", False)}


def test_a_class_that_is_written_anew_may_have_the_name_of_an_example(load):
    cells = definitions(Path(__file__).parent / "lessons_0_2_1" / "04.json")
    loaded = load(notebook(*cells, inspect.getsource(two_phase_commit.Coordinator)))
    assert chosen(loaded) == {"two_phase_commit": ("Coordinator", True)}


def test_a_later_cell_can_complete_the_template(load):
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
def test_the_solution_is_found_among_other_cells(cells, name, load):
    assert choose(exercises.disk, load(notebook(*cells))).solution[0].name == name


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "cells, words",
    [
        ([OWN, TRY], "defines Own, Try. Specify what to grade"),
        ([DISK, TRY.replace("Try", "Mine")], "but Mine (mine.ipynb, cell 2, line 2) would get 100%"),
        ([OWN, "class Mine(Own) oops"], "cannot be loaded: SyntaxError"),
        (["import absent", DISK + "    def on_start(self): absent.f()"], "No module named 'absent'"),
    ],
)
def test_where_it_is_unclear_there_are_no_points(cells, words, load):
    grade = judge(exercises.disk, load(notebook(*cells)), "mine.ipynb").grade
    assert grade["score"] is None and words in grade["error"]


@pytest.mark.slow
def test_cells_that_never_end_are_left_out(tmp_path):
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
def test_a_later_cell_can_add_a_method_to_the_template(cell, content, score, load):
    async def asks(run):
        assert await run.start()["a"].request(1, timeout=1) == 1

    echo = exercises.Exercise("echo", "", "class Mine(Node): ...", parts=[exercises.Section("one", "", [asks])])
    result = judge(echo, load(notebook("from groupkit import Cluster, Node", echo.begin, cell)), "mine.ipynb")
    assert (result.content, result.grade["score"]) == (content, score)
