"""Checks the conventions for lesson notebooks: numbering, structure, size, public names and no saved outputs."""

import ast
import re
from pathlib import Path

import nbformat
import pytest
from ipywidgets import Widget

from groupkit_widgets import Predict
from tests.notebooks.lesson_cells import REVEAL, is_a, module_of
from tests.repository import tree
from tests.repository.notebook_files import LESSONS, read

pytestmark = pytest.mark.habit

ANSWERS = (tree.ROOT / "notebooks" / "answers.md").read_text(encoding="utf-8")
INTERNAL = re.compile(r"groupkit\.(values|sim|raft|timeline|runtime|cluster|experiments)\b|groupkit_widgets\.\w+\.")
each_lesson = pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)


def code_of(path: Path) -> list[ast.Module]:
    """Return the syntax tree of each code cell, ignoring IPython commands such as %timeit."""
    trees = []
    for cell in read(path).cells:
        if cell.cell_type == "code":
            plain = "\n".join("" if line.lstrip().startswith(("%", "!")) else line for line in cell.source.splitlines())
            flags = ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
            trees.append(compile(plain, path.name, "exec", flags=flags))
    return trees


def test_lessons_are_numbered_consecutively_from_one():
    assert LESSONS
    for number, path in enumerate(LESSONS, start=1):
        assert re.fullmatch(rf"{number:02}_[a-z0-9_]+\.ipynb", path.name), path.name


@each_lesson
def test_lesson_has_no_saved_outputs(path):
    kept = [i for i, cell in enumerate(read(path).cells) if cell.get("outputs") or cell.get("execution_count")]
    assert not kept, f"cells {kept} keep outputs: python3 dev.py check --fix"


@each_lesson
def test_lesson_is_valid_uses_the_python3_kernel_and_has_no_widget_state(path):
    notebook = read(path)
    nbformat.validate(notebook)
    assert notebook.metadata.kernelspec.name == "python3"
    assert "widgets" not in notebook.metadata


@each_lesson
def test_lesson_begins_with_a_question_and_ends_with_a_summary_sources_and_the_next_lesson(path):
    first, *_, question, last = [cell.source for cell in read(path).cells]
    number = int(path.name[:2])
    assert re.match(rf"# Lesson {number}: .*\n\n> \*\*.*\?\*\*\n", first)
    assert question.startswith("## A question") and f"\n## {number:02} " in ANSWERS
    assert last.startswith("## What you have learned") and "**Sources.**" in last
    assert all(f"]({later.name})" in last for later in LESSONS[number : number + 1])


@each_lesson
def test_lesson_links_only_to_earlier_lessons_except_in_its_last_cell(path):
    text = "\n".join(cell.source for cell in read(path).cells[:-1])
    assert all(name < path.name for name in re.findall(r"\]\((\d\d_\w+\.ipynb)", text))


@each_lesson
def test_a_lesson_uses_public_names_only(path):
    for cell in code_of(path):
        internal = [name for _, name in tree.imports(cell) if INTERNAL.match(name)]
        assert not internal, f"{internal}: import it from groupkit itself"
        attributes = [node.attr for node in ast.walk(cell) if isinstance(node, ast.Attribute)]
        private = [name for name in attributes if name.startswith("_") and name != "__name__"]
        assert not private, f"private names in a lesson: {private}"


@each_lesson
def test_lesson_code_cells_have_at_most_25_lines(path):
    for place, cell in enumerate(read(path).cells):
        assert cell.cell_type != "code" or cell.source.count("\n") < 25, f"cell {place} has more than 25 lines"


@each_lesson
def test_lesson_code_lines_fit_on_a_laptop_screen(path):
    wide = [line for cell in read(path).cells if cell.cell_type == "code" for line in cell.source.split("\n")]
    assert not [line for line in wide if len(line) > 106], "wider than JupyterLab at 1280 pixels with its file list"


@pytest.mark.parametrize("path", LESSONS[:4], ids=lambda path: path.stem)
def test_the_code_of_the_first_lessons_fits_beside_the_dashboard(path):
    blocks = []
    for cell in read(path).cells:
        if is_a("setup", cell):
            continue
        in_text = re.findall(r"```python\n(.*?)```", cell.source, flags=re.DOTALL)  # the solutions
        blocks += [cell.source] if cell.cell_type == "code" else in_text
    wide = [line for block in blocks for line in block.split("\n") if len(line) > 62]
    assert not wide, "a cell beside the dashboard's panel shows 62 columns"


@each_lesson
def test_lesson_states_the_same_duration_as_the_list_of_lessons(path):
    minutes = re.search(r"\*About (\d+) minutes", read(path).cells[0].source)
    assert minutes, "the first cell says *About … minutes*"
    page = (tree.ROOT / "notebooks" / "README.md").read_text(encoding="utf-8")
    (row,) = [line for line in page.splitlines() if f"({path.name})" in line]
    assert f"| {minutes[1]} |" in row


@each_lesson
def test_first_code_cell_is_short_and_only_imports_names_and_creates_the_lesson(path):
    setup, *others = [cell for cell in read(path).cells if cell.cell_type == "code"]
    assert is_a("setup", setup) and not any(is_a("setup", cell) for cell in others)
    assert setup.source.startswith("# Set-up") and len(setup.source.splitlines()) <= 15 and "*" not in setup.source
    *imports, last = ast.parse(setup.source).body
    assert all(isinstance(statement, ast.Import | ast.ImportFrom) for statement in imports)
    assert ast.unparse(last) == "lesson = Lesson()"
    assert not [cell.source for cell in read(path).cells if "jupyter" in cell.metadata], "VS Code collapses no cell"


@each_lesson
def test_each_lesson_object_has_its_own_state_and_its_module_has_none(path):
    module = module_of(read(path).cells[1])
    mutable = Widget | list | dict | set
    shared = vars(module) | vars(module.Lesson)
    assert not [name for name, value in shared.items() if isinstance(value, mutable) and not name.startswith("__")]
    first, second = vars(module.Lesson()), vars(module.Lesson())
    assert not [name for name, value in first.items() if isinstance(value, mutable) and value is second[name]]


@each_lesson
def test_each_task_shares_a_cell_with_its_check(path):
    assert not [cell.source for cell in read(path).cells if is_a("task", cell) and not is_a("check", cell)]


@each_lesson
def test_lesson_has_two_to_five_questions_that_are_each_shown_alone_and_revealed_by_the_next_code_cell(path):
    sources = [ast.unparse(cell) for cell in code_of(path)]
    lesson = module_of(read(path).cells[1]).Lesson()
    questions = [name for name, value in vars(lesson).items() if isinstance(value, Predict)]
    assert 2 <= len(questions) <= 5
    for name in questions:
        assert sources.count(f"lesson.{name}") == 1, f"one cell must contain only lesson.{name}"
        experiment = sources[sources.index(f"lesson.{name}") + 1]
        assert f"lesson.{name}.reveal(" in experiment or f"lesson.{name.replace('guess', 'reveal')}(" in experiment
    assert len(REVEAL.findall("".join(sources))) == len(questions)
    assert not [cell.source for cell in read(path).cells if "**Predict" in cell.source], "a prediction takes an answer"
