"""Finds the lessons, their tagged cells and the solutions of their tasks."""

import re
from pathlib import Path

HERE = Path(__file__).parent
LESSONS = sorted((HERE.parents[1] / "notebooks").glob("*.ipynb"))
SOLUTION = re.compile(r">A solution</summary>.*?```python\n(.*?)```", re.DOTALL)
PASSED = re.compile(r"(?m)^Right\b|^holds: |^<\w+: (\d+) of \1 parts passed")


def is_a(tag, cell):
    return tag in cell.metadata.get("tags", ())


def solution_of(task, later):
    """Returns the code of the first solution after a task. An indented solution is appended to the task's class."""
    for cell in later:
        if is_a("solution", cell):  # a class under another name, which the rest of the lesson uses
            return task.source + "\n" + cell.source.split("\n", 1)[1]
        if hidden := SOLUTION.search(cell.source):
            return f"{task.source}\n{hidden[1]}" if hidden[1].startswith(" ") else hidden[1]
    raise AssertionError(f"no solution for {task.source}")
