"""``QuorumChooser``: lets a student of lesson 9 choose the servers of a write and of a read, and crash some of them.

The picture says what happens, but never states the rule for the sizes. The student finds it in a grid of the sizes
that have been tried.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from groupkit.pictures.shapes import Area, Label, Shape, rectangle
from groupkit_lessons.base import listed
from groupkit_lessons.chooser import Chooser, Row
from groupkit_lessons.overlap import Sentence, Servers, overlap_shapes, with_sentences
from groupkit_lessons.picture import Picture

SERVERS: Final = "abcde"
GRID_LEFT: Final = 372  # in pixels, like the other lengths
GRID_TOP: Final = 28
CELL: Final = 17
TASKS: Final = (
    "Task 1 of 3: make the read miss the write.",
    "Task 2 of 3: choose sizes that make this impossible.",
    "Task 3 of 3: find such sizes that still work after two crashes.",
)
ALL_SOLVED: Final = "✓ You have solved all three tasks."


class QuorumChooser(Chooser):
    """A write of 7 has finished. Then some servers crash, and then a read begins."""

    def __init__(self) -> None:
        self._write = Row("Write stores on", SERVERS, "ab")
        self._read = Row("Read asks", SERVERS, "bc")
        self._crashed = Row("Crashed since", SERVERS)
        self._tried = {self._sizes}
        self._missed: set[tuple[int, int]] = set()  # the sizes with which the student has made a read miss the write
        self._solved = 0  # how many of the tasks before the last one have been solved, in order
        super().__init__([self._write, self._read, self._crashed])

    @property
    def _sizes(self) -> tuple[int, int]:
        return len(self._read.selected), len(self._write.selected)

    @property
    def _running(self) -> int:
        return len(SERVERS) - len(self._crashed.selected)

    def on_change(self, row: Row) -> None:
        """Records the sizes, and a miss. Moves on to the next task if the selections solve the current one."""
        if not all(self._sizes):
            return
        self._tried.add(self._sizes)
        if self._misses:
            self._missed.add(self._sizes)
        if self._solved < len(TASKS) - 1 and self._solves(self._solved):
            self._solved += 1

    @property
    def _misses(self) -> bool:
        return self._read.selected.isdisjoint(self._write.selected | self._crashed.selected)

    def _solves(self, task: int) -> bool:
        """Whether the selections on the screen solve this task."""
        can_finish = all(self._sizes) and self._read.selected.isdisjoint(self._crashed.selected)
        is_safe = can_finish and not can_miss(*self._sizes)
        survives = is_safe and max(self._sizes) <= self._running <= len(SERVERS) - 2
        return (self._misses, is_safe, survives)[task]

    def picture(self) -> Picture:
        """Draws the copies, the quorums and the grid, and says what follows for this read and for these sizes."""
        (r, w), write, read, crashed = self._sizes, self._write.selected, self._read.selected, self._crashed.selected
        copies = {server: f"{server}: {7 if server in write else 0}" for server in SERVERS}
        first, second = Servers(f"write: W = {w}", write), Servers(f"read: R = {r}", read)
        shapes = [*overlap_shapes(copies, first, second, crashed=crashed, width=GRID_LEFT - 30), *self._grid()]
        choice = f"The write stores 7 on {listed(sorted(write))}, and the read asks {listed(sorted(read))}."
        if r and w:
            sentences = [self._about_read(), self._about_sizes(), self._about_crashes()]
        else:
            sentences = [Sentence("Choose at least one server for each quorum."), Sentence(""), Sentence("")]
        is_done = self._solved == len(TASKS) - 1 and self._solves(self._solved)
        task = Sentence(ALL_SOLVED if is_done else TASKS[self._solved], "leader2", bold=True)
        return with_sentences(shapes, choice, [*sentences, task])

    def _about_read(self) -> Sentence:
        read = self._read.selected
        if down := sorted(read & self._crashed.selected):
            return Sentence(f"This read gets no reply from {listed(down)}, so it cannot finish.")
        if shared := sorted(read & self._write.selected):
            luck = ", but only by luck" if self._sizes in self._missed else ""
            return Sentence(f"This read finds the 7 on {listed(shared)}{luck}.")
        return Sentence("This read returns 0. It has missed the write!", "red", bold=True)

    def _about_sizes(self) -> Sentence:
        if self._sizes in self._missed:
            return Sentence("✗ Quorums of these sizes can miss each other.", "red")
        if can_miss(*self._sizes):
            return Sentence("Do quorums of these sizes always overlap? Try other servers.")
        return Sentence("✓ Quorums of these sizes always overlap.", "green")

    def _about_crashes(self) -> Sentence:
        r, w = self._sizes
        if self._running < r:
            return Sentence(f"Reads stop. So do writes, because a write first collects R = {r} copies.", "amber_text")
        if self._running < w:
            return Sentence(f"New writes stop, because they need W = {w} running servers.", "amber_text")
        if not self._crashed.selected:
            return Sentence("")
        doubt = ", but may be wrong" if (r, w) in self._missed else ""
        return Sentence(f"Other reads and writes can still finish{doubt}.")

    def _grid(self) -> Iterator[Shape]:
        """Yields a cell for each pair of sizes, with a mark if the student has tried it. Only a miss earns a cross."""
        yield Label("R", GRID_LEFT + 2.5 * CELL, GRID_TOP - 20, "leader3", bold=True)
        yield Label("W", GRID_LEFT - 22, GRID_TOP + 2.5 * CELL, "leader1", bold=True)
        offsets = {size: (size - 0.5) * CELL for size in range(1, len(SERVERS) + 1)}
        for r, right in offsets.items():
            yield Label(str(r), GRID_LEFT + right, GRID_TOP - 7, "quiet", size=10.5)
            yield Label(str(r), GRID_LEFT - 7, GRID_TOP + right, "quiet", size=10.5)
            for w, down in offsets.items():
                x, y, half = GRID_LEFT + right, GRID_TOP + down, CELL / 2 - 1
                colour = "accent" if (r, w) == self._sizes else "idle"
                yield Area(rectangle(x - half, y - half, x + half, y + half), colour, 0.3)
                if (r, w) in self._missed:
                    yield Label("✗", x, y, "red")
                elif (r, w) in self._tried:
                    yield Label("?", x, y, "quiet") if can_miss(r, w) else Label("✓", x, y, "green", bold=True)


def can_miss(r: int, w: int) -> bool:
    """Returns whether a read's and a write's quorum of these sizes can have no server in common."""
    return r + w <= len(SERVERS)
