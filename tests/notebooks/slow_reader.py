"""Runs individual cells of a lesson in the test process, in virtual time, with a pause after each cell.

A test can then follow the lesson's instructions, and inspect state that the cells do not display.
"""

import ast
import inspect
import math

import matplotlib.pyplot as plt
import pytest

from groupkit import Exploration, Timeline
from groupkit_lessons import base
from groupkit_widgets.dashboard.actions import Actions
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import LESSONS, prose_of
from tests.notebooks.reading import captured_output, read_for

ANSWERS = LESSONS[0].with_name("answers.md").read_text(encoding="utf-8")


@pytest.fixture(autouse=True)
def no_wall_time_and_no_pictures(monkeypatch):
    for module in ("groupkit.cluster.network", "groupkit.runtime.clock"):
        monkeypatch.setattr(f"{module}.checked_pace", lambda pace: math.inf)
    for widget in ("Dashboard", "Replay"):
        monkeypatch.setattr(f"groupkit_widgets.{widget}", lambda *args, **options: None)
    monkeypatch.setattr(base, "Dashboard", lambda *args, **options: None)
    monkeypatch.setattr(Timeline, "plot", lambda *args, **options: None)
    yield
    plt.close("all")


class SlowReader:
    """A reader of one lesson. ``reader["name"]`` is a lesson's variable, and ``printed`` is the last cell's output."""

    def __init__(self, lesson, pause=0):
        self.cells, self.pause, self.printed = cells_of(lesson), pause, ""
        self.names = {"__name__": "lesson", "display": lambda widget: None}
        answers = ANSWERS.split(f"\n## {lesson:02} ")[1].split("\n## ")[0]
        self.text = " ".join(
            " ".join([answers, *(cell.source for cell in self.cells), *map(prose_of, self.cells)]).split()
        )

    def __getitem__(self, name):
        return self.names[name]

    def reads(self, *quotations):
        """Asserts that the lesson or its answers contain the quotations, so that editing one of them fails its test."""
        for quotation in quotations:
            assert quotation in self.text, quotation

    async def run(self, fragment):
        """Runs the only code cell that contains ``fragment``, and pauses. Returns the value of the cell's last line."""
        (source,) = [cell.source for cell in self.cells if cell.cell_type == "code" and fragment in cell.source]
        return await self.run_code(source)

    async def run_code(self, source):
        tree = ast.parse(source)
        if isinstance(tree.body[-1], ast.Expr):
            tree.body[-1] = ast.Assign([ast.Name("cell_value", ast.Store())], tree.body[-1].value)
        code = compile(ast.fix_missing_locations(tree), "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        with captured_output() as printed:
            if inspect.iscoroutine(result := eval(code, self.names)):
                await result
        self.printed = printed.getvalue()
        await self.wait()
        value = self.names.pop("cell_value", None)
        if isinstance(value, Exploration):
            repr(value)  # Jupyter displays it. The pytest plugin would fail the test if nothing read a violation.
        return value

    async def wait(self):
        if "cluster" in self.names:
            await read_for(self.pause, self["cluster"].clock)

    def press_write(self, peer=None):
        Actions().do(self["cluster"], {"do": "write", "peer": peer})

    def last_command(self):
        return self["cluster"].timeline.commands().iloc[-1]
