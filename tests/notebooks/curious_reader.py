"""Runs a whole lesson in the test process, for a reader who edits its cells."""

import asyncio

import matplotlib.pyplot as plt

from groupkit_lessons import base
from tests.notebooks.slow_reader import SlowReader

CELL_SECONDS = 100  # of wall time; a limit for cells that hang


class CuriousReader(SlowReader):
    """A reader who keeps track of ``shown``, the cluster in the latest dashboard. ``sources`` lists the code cells."""

    def __init__(self, lesson, monkeypatch):
        super().__init__(lesson)
        self.sources = [cell.source for cell in self.cells if cell.cell_type == "code"]
        self.shown = None
        monkeypatch.setattr(base, "Dashboard", self._show)
        monkeypatch.setattr("groupkit_widgets.Dashboard", self._show)
        self.names["display"] = lambda *outputs: None

    def _show(self, cluster, **options):
        self.shown = cluster

    def edit(self, old, new):
        """Replaces text in the only code cell that contains it, and returns that cell's position in ``sources``."""
        (position,) = [position for position, source in enumerate(self.sources) if old in source]
        self.sources[position] = self.sources[position].replace(old, new)
        return position

    async def run_cell(self, position):
        """Runs a code cell, and returns what it has printed."""
        async with asyncio.timeout(CELL_SECONDS):
            await self.run_code(self.sources[position])
        plt.close("all")
        return self.printed

    @property
    def can_click(self):
        return self.shown is not None and not self.shown._run.ended

    async def wait(self):
        if self.can_click and self.shown.clock.autopause and not self.shown.clock.paused:
            await self.shown.clock.settle()
