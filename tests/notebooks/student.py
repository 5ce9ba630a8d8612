"""Simulates a student who has solved a lesson's tasks, and runs its cells in the test process, in virtual time."""

import ast
import inspect
from functools import cache
from math import inf
from unittest.mock import patch

from groupkit import Cluster
from groupkit_lessons import base
from tests.notebooks.definitions import cells_of, definitions
from tests.notebooks.lesson_cells import LESSONS, module_of, prose_of
from tests.notebooks.reading import captured_output, read_for

cells = cache(cells_of)
lesson = cache(definitions)


def says(number, *quotations):
    """Asserts that a lesson or its answers contain the quotations, so that editing one of them fails its test."""
    answers = LESSONS[0].with_name("answers.md").read_text(encoding="utf-8").split("\n## ")[number]
    text = " ".join(
        " ".join([*(cell.source for cell in cells(number)), *map(prose_of, cells(number)), answers]).split()
    )
    assert [words for words in quotations if words not in text] == []


class Student:
    """A student who spends ``reading`` virtual seconds reading after each cell.

    This time passes in the dashboard's cluster, if its clock is running. ``student["live"]`` returns the lesson's
    variable ``live``.
    """

    def __init__(self, number, reading=0):
        self.number, self.reading = number, reading
        self.names = definitions(number)
        self.shown = None
        self._live = []
        self.names.update(Cluster=self._cluster, Dashboard=self._show, display=lambda *_: None)

    def __getitem__(self, name):
        return self.names[name]

    def _cluster(self, *arguments, pace=1, **options):
        cluster = Cluster(*arguments, pace=inf, **options)
        if pace < inf:
            self._live.append(cluster)
        return cluster

    def _show(self, cluster, **options):
        self.shown = cluster

    async def run(self, words, instead=None):
        """Runs the only code cell that contains ``words``, replacing them with ``instead`` if given. Returns its
        output.
        """
        (source,) = [cell.source for cell in cells(self.number) if cell.cell_type == "code" and words in cell.source]
        tree = ast.parse(source.replace(words, instead or words))
        # The imports have already run. Repeating them would restore the real ``Cluster`` and ``Dashboard``.
        tree.body = [statement for statement in tree.body if not isinstance(statement, ast.ImportFrom)]
        with (
            patch.multiple(base, Cluster=self._cluster, Dashboard=self._show),
            patch.object(module_of(cells(self.number)[1]), "Cluster", self._cluster, create=True),
            captured_output() as printed,
        ):
            result = eval(compile(tree, "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), self.names)
            if inspect.iscoroutine(result):
                await result
        await self.read()
        return printed.getvalue()

    async def read(self):
        if self.shown in self._live:
            await read_for(self.reading, self.shown.clock)
