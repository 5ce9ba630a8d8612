"""The current and earlier lessons, as students would submit them."""

import ast
import inspect
import json
from pathlib import Path

from groupkit.exercises.grading.file_formats import read
from groupkit_lessons.paxos import Paxos
from groupkit_lessons.two_phase_commit import Coordinator
from tests.exercises.solutions import append, commit, disk, timeout, vote
from tests.repository import tree

LESSONS = sorted([*tree.ROOT.glob("notebooks/*.ipynb"), *Path(__file__).parent.glob("lessons_*/*.json")])
PARTS = {
    "vote": vote.StepByStep, "timeout": timeout.TenTimes, "append": append.Slices, "commit": commit.Median,
    "disk": disk.FigureTwo,
}  # fmt: skip
ANSWERS = PARTS | {"two_phase_commit": Coordinator, "paxos": Paxos}
TASKS = {
    "04": {"two_phase_commit": "MyCoordinator"},
    "05": {name: f"My{name.title()}" for name in PARTS},
    "10": {"paxos": "MyPaxos"},
}  # of the lessons of 0.2.1
TASKS |= {"16_two_phase_commit": TASKS["04"], "11_write_raft": TASKS["05"], "17_paxos": TASKS["10"]}


def definitions(path, solved=()):
    """Returns the imports, functions and classes of a lesson, with the exercises in ``solved`` filled in."""
    cells = json.loads(path.read_bytes()) if path.suffix == ".json" else [cell.text for cell in read(path)]
    kinds = ast.ClassDef | ast.FunctionDef | ast.Import | ast.ImportFrom
    statements = [one for cell in cells for one in ast.parse(cell).body if isinstance(one, kinds)]
    classes = {one.name: one for one in statements if isinstance(one, ast.ClassDef)}
    for name in solved:
        gap = TASKS[path.stem][name]
        answer = classes.get(gap[2:]) or ast.parse(inspect.getsource(ANSWERS[name])).body[0]
        classes[gap].body += answer.body
    return ["from typing import Any", *map(ast.unparse, statements)]  # for the annotations of the answers
