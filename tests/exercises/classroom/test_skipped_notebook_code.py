"""Tests the grading of notebooks that contain code which the grader skips, such as magics and ``await``.

The correct mark of each generated submission is known. The grader must either award that mark, or award none and give
the reason.
"""

import time
from itertools import product
from random import Random
from textwrap import indent

import pytest

from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom.layouts import UnclearLayout
from groupkit.exercises.grade import Grade, Part
from groupkit.exercises.grading import grading_process
from groupkit.exercises.grading.file_formats import read
from tests.exercises.classroom.submissions import DAY, found, packed, table
from tests.exercises.grading.lesson_submissions import LESSONS, PARTS, TASKS, definitions
from tests.exercises.grading.submitted_files import notebook
from tests.repository import tree

pytestmark = pytest.mark.further

IMPORTS = "import asyncio, groupkit\nfrom groupkit import exercises\nasync def main(): return True"
HABITS = {  # Ways to run a statement in a notebook. The tests also write the statement to helpers.py.
    "run": lambda code: "%run -i helpers.py",
    "run without a sign": lambda code: "run -i helpers",
    "time": lambda code: f"x = 1\n\n%time {code}",
    "time in a loop": lambda code: f"%%capture\nfor _ in [1]:\n    %prun -q {code}",
    "exported": lambda code: f"get_ipython().run_line_magic('time', {code!r})",
    "await": lambda code: f"if await main():\n    {code}",
    "after await": lambda code: f"ready = False\nready = await main()\nif ready:\n    {code}",
    "after a shell": lambda code: f"files = !ls\nif files:\n    {code}",
    "coroutine": lambda code: f"async def prepare():\n    global LOW, low\n    {code}\nawait prepare()",
    "experiment": lambda code: f"if groupkit.run(main):\n    {code}",
    "main block": lambda code: f"if __name__ == '__main__':\n    {code}",
    "cell magic": lambda code: f"%%memit\n{code}",
    "indented": lambda code: f"%%memit\n  {code}",
    "prompt": lambda code: f"%%memit\n>>> {code}",
}
WAYS = [  # (setup code, statement, expression with which the solution reads the value 1.5)
    ("", "LOW = 1.5", "LOW"),
    ("LOW = 0", "LOW += 1.5", "LOW"),
    ("", "def low(): return 1.5", "low()"),
    ("", "from math import sqrt as low", "low(2.25)"),
    ("LOW = 0\ndef get(): return LOW", "LOW, _ = 1.5, 0", "get()"),
    ("CONFIG = {}", "CONFIG['low'] = 1.5", "CONFIG['low']"),
    ("LOWS = [0]", "LOWS.append(1.5)", "max(low for low in LOWS)"),
    ("LOWS = []\ndef fill(value, lows): lows.append(value)", "fill(1.5, LOWS)", "LOWS[0]"),
    ("class Config:\n    def load(self): self.low = 1.5\nconfig = Config()", "config.load()", "config.low"),
]


def solution(low, name="Mine"):
    body = "..." if low is None else f"return {low}, 4.0"
    return f"class {name}(exercises.timeout.Start):\n    def election_timeout(self):\n        {body}\n"


@pytest.fixture
def graded(load, monkeypatch):
    """Returns a function that grades cells with a quick check, which passes if the shortest timeout is 1.5."""

    def check(exercise, classes, seed, on_progress=None):
        try:
            return Grade("timeout", (Part("low", classes[0].cls.election_timeout(classes[0].cls)[0] == 1.5, "no"),))
        except Exception as error:
            return exercise.failed(repr(error))

    def grade(*cells, names=""):
        return grading_process.judge(exercises.timeout, load(notebook(IMPORTS, *cells)), "mine.ipynb", names).grade

    monkeypatch.setattr(grading_process, "_check", check)
    return grade


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("habit", HABITS)
def test_solution_that_depends_on_skipped_code_is_not_graded_but_unrelated_bugs_score_zero(habit, graded, tmp_path):
    for before, statement, low in WAYS:
        (tmp_path / "helpers.py").write_text(statement, encoding="utf-8")
        assert graded(before, statement, solution(low))["score"] == 1
        cell = HABITS[habit](statement)
        for cells in ([solution(low), cell], [cell, f"COPY = {low}", solution("COPY")]):
            grade = graded(before, *cells)
            assert grade["score"] is None and "the grader skipped mine.ipynb, cell " in grade["error"], cells
        local = solution("LOW").replace("return", "LOW = 0; return")
        for cells in ([local], ["LOW = 0", solution("LOW")], [solution("MISSPELLED")], [solution(None)]):
            assert graded(before, cell, *cells, "await show(Mine)")["score"] == 0, (cell, cells)


@pytest.mark.parametrize("prefix", ["  ", ">>> "])
def test_solution_that_depends_on_a_pasted_cell_is_graded(prefix, graded):
    for before, statement, low in WAYS:
        assert graded(before, prefix + statement, solution(low))["score"] == 1
        assert graded(before, prefix + statement, solution(0))["score"] == 0


@pytest.mark.parametrize("low", [None, 0])
@pytest.mark.parametrize("magic", ["%%add_to {}", " %%extend --class={} -q"])
def test_failing_solution_is_not_graded_if_a_skipped_cell_magic_names_its_class(magic, low, graded):
    cell = f"{magic}\ndef election_timeout(self): return 1.5, 4.0"
    helper = "class Helper: low = 0"
    assert "the grader skipped mine.ipynb, cell 4" in graded(solution(low), cell.format("Mine"))["error"]
    assert graded(helper, cell.format("Helper"), solution("Helper.low"))["score"] is None

    assert graded(solution(1.5), cell.format("Mine"))["score"] == 1
    assert graded(solution(low), cell.format("Mine"), solution(low))["score"] == 0
    for unrelated in (cell.format("Helper"), cell.format("exercises"), "%%writefile Mine.txt\nnotes"):
        assert graded(helper, solution(low), unrelated)["score"] == 0


@pytest.mark.parametrize("name, low", list(product(["Mine", "Answer"], [None, 0])))
def test_submission_is_not_graded_if_code_that_the_grader_skips_may_define_the_solution(name, low, graded, tmp_path):
    (tmp_path / "answer.py").write_text(right := solution(1.5, name), encoding="utf-8")
    for cell in (
        "%run answer.py", f"if __name__ == '__main__':\n{indent(right, '  ')}",
        "%time Mine.election_timeout = lambda self: (1.5, 4)",
    ):  # fmt: skip
        assert "the grader skipped" in graded(solution(low), cell)["error"]
    assert graded(solution(low), f"%%script false\n{right}")["score"] == 0
    assert graded(f"%%writefile own.py\n{solution(low, name)}", "%run own.py")["score"] == 0


@pytest.mark.parametrize("cell", ["%run absent.py", "%pylab inline", "%store -r LOW", "LOW = %time float(1.5)"])
def test_solution_is_not_graded_if_it_uses_a_name_that_a_skipped_magic_may_define(cell, graded):
    assert "the grader skipped" in graded(cell, solution("LOW"))["error"]
    assert graded(cell, solution(0))["score"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("path", [path for path in LESSONS if path.stem in TASKS and path.suffix == ".ipynb"])
def test_unsolved_lesson_scores_zero_although_the_grader_skips_its_experiments(path, load):
    loaded = load(path.read_bytes())
    for name in TASKS[path.stem]:
        assert grading_process.judge(getattr(exercises, name), loaded, path.name).grade["score"] == 0


@pytest.mark.parametrize(
    "low, cell",
    [
        (None, "from absent import Mine"),
        (None, "import absent\nMine.election_timeout = absent.rule"),
        ("LOW", "from absent import LOW"),
        ("LOW", "import absent\nLOW = absent.measure()"),
        (0, f"import absent\n@absent.traced\n{solution(1.5, 'Answer')}"),
    ],
)
def test_solution_that_depends_on_a_missing_module_is_not_graded_but_unrelated_bugs_score_zero(low, cell, graded):
    grade = graded("LOW = 0", solution(low), cell)
    assert grade["score"] is None and "No module named 'absent'" in grade["error"]
    assert graded("import absent\nLOW = 0", solution(low), "absent.draw(Mine, LOW)")["score"] == 0


def test_grading_an_unfilled_template_class_points_to_the_students_attempt_in_another_class(graded):
    error = graded(solution(None), solution(1.5, "Answer"), names="Mine")["error"]
    assert "contains an attempt in Answer, but Mine is incomplete: specify Answer" in error
    assert graded(solution(1.5), solution(None), names="Mine")["score"] == 1
    assert graded(solution(None), names="Mine")["score"] == 0
    assert graded("class Mine(groupkit.Node): pass", names="Mine")["score"] == 0
    assert graded(solution(0), solution(1.5, "Answer"), names="Mine")["score"] == 0


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("lesson, names", [("17_paxos", ["acceptor", "paxos"]), ("11_write_raft", PARTS)])
def test_no_class_of_an_unsolved_lesson_earns_points_when_selected_by_name(lesson, names, load):
    loaded = load(notebook(*definitions(tree.ROOT / "notebooks" / f"{lesson}.ipynb"), "class Mine(Paxos): pass"))
    for name, definition in product(names, loaded.defined):
        grade = grading_process.judge(getattr(exercises, name), loaded, "mine.ipynb", definition.name).grade
        assert not grade["score"], (name, definition.name)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("piece", ["1\ta\t0.5\n", "\n", " ", "a ", "a[", "a", "a,\n", "= ", "%"])
def test_grader_reads_a_large_data_file_in_linear_time(piece, tmp_path, load):
    began = time.process_time()
    load(f"no Python\n%time\n{piece * 40_000}.", "data.txt")
    assert read(tmp_path / "data.txt") and time.process_time() - began < 2  # Quadratic time is 10 s or more.


def test_detected_archive_layout_assigns_each_file_to_the_right_student(tmp_path):
    for seed in range(40):
        random, folder = Random(seed), tmp_path / str(seed)
        top, students = random.choice(["", "all/", "submitted/"]), ["ann", "bob", "cy"][: random.randint(1, 3)]
        work = {name: f"{top}{name}/{random.choice(['solution.py', 'my_vote.ipynb'])}" for name in students}
        more = [f"{top}{name}/{random.choice(['helper.py', 'data/runs.txt', 'old/main.py'])}" for name in students[-1:]]
        folder.mkdir()
        try:
            course = found(folder, [*work.values(), *more])
        except UnclearLayout:
            assert len(students) == 1 or top == "submitted/"
            continue
        assert [one.student for one in course.submissions] == students, work
        assert all(work[one.student] in one.files for one in course.submissions), work


NAMES = {
    "moodle": "{student}_{id}_assignsubmission_file/{stem}.{suffix}",
    "canvas": "{student}_{id}_4567_{stem}-1.{suffix}",  # a second upload
    "blackboard": "HW_{student}_" + DAY + "_{stem}.{suffix}",
    "ilias": "Submissions/{student}_x_y_{id}/{stem}.{suffix}",
    "nbgrader": "submitted/{student}/ps1/{stem}.{suffix}",
    "folders": "{student}/{stem}.{suffix}",
}


@pytest.mark.slow
@pytest.mark.parametrize("layout", NAMES)
def test_class_command_awards_the_known_marks_in_each_archive_layout(layout, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    random, files = Random(layout), {}
    before, statement, low = random.choice(WAYS)
    cells = IMPORTS, before, HABITS[random.choice(list(HABITS))](statement)
    students = {
        "ann": {"lab-2.ipynb": notebook(*cells, solution(low))},
        "bob": {"lab-2.ipynb": notebook(*cells, "READ = float(open('low.txt').read())", solution("READ"))},
        "cy": {"lab-2.ipynb": notebook(*cells, solution(None))},
        "dee": {"lab-2.ipynb": notebook(*cells, solution(None)), "lab-2.py": f"{IMPORTS}\n{solution(1.5, 'Own')}"},
    }
    for id, (student, own) in enumerate(students.items(), 100):
        for name, text in {**own, "helpers.py": statement, "low.txt": "1.5", "lab-2.txt": "1\ta\n" * 50_000}.items():
            stem, suffix = name.split(".")
            files[NAMES[layout].format(student=student, id=id, stem=stem, suffix=suffix)] = text
    (tmp_path / "all.zip").write_bytes(packed(files))
    assert command.main(["class", "timeout", "all.zip", "--file", "lab-2.*", "--class", "Mine"]) == 0
    _, points, reasons, *_ = zip(*table("grades.csv")[1:])
    assert points == ("", "10", "0", "") and "the grader skipped" in reasons[0] and "defines Own" in reasons[3]
    assert "--class Name" in reasons[3]  # This command does not accept the other notation, file.py:Name.
