"""A student who has solved each task of a lesson, and runs some of its cells in this process, in virtual time."""

import ast
import inspect
import io
from contextlib import redirect_stdout
from functools import cache
from math import inf

from groupkit import Cluster
from tests.notebooks.definitions import cells_of, definitions
from tests.notebooks.lesson_cells import LESSONS

cells = cache(cells_of)
lesson = cache(definitions)


def says(number, *quotations):
    """Asserts that a lesson, or its part of answers.md, has these words. So a test cannot outlive its sentence."""
    answers = LESSONS[0].with_name("answers.md").read_text(encoding="utf-8").split("\n## ")[number]
    text = " ".join(" ".join([*(cell.source for cell in cells(number)), answers]).split())
    assert [words for words in quotations if words not in text] == []


class Student:
    """After each cell, ``reading`` virtual seconds pass in the cluster of the dashboard, if its clock runs.

    ``student["live"]`` is a variable of the lesson.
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
        """Runs the one code cell that has ``words``, or with ``instead`` in their place. Returns what it prints."""
        (source,) = [cell.source for cell in cells(self.number) if cell.cell_type == "code" and words in cell.source]
        tree = ast.parse(source.replace(words, instead or words))
        # The imports are done. They would also bring back the real ``Cluster`` and ``Dashboard``.
        tree.body = [statement for statement in tree.body if not isinstance(statement, ast.ImportFrom)]
        with redirect_stdout(io.StringIO()) as printed:
            result = eval(compile(tree, "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), self.names)
            if inspect.iscoroutine(result):
                await result
        await self.read()
        return printed.getvalue()

    async def read(self):
        if self.shown in self._live and not self.shown.clock.paused:
            await self.shown.clock.advance(self.reading)
