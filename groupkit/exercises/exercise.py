"""``Exercise``: a task, and the runs that check a solution of it."""

from __future__ import annotations

import os
import re
import traceback
from collections.abc import Awaitable, Callable, Iterator
from contextlib import redirect_stdout
from html import escape
from inspect import cleandoc
from typing import Any, Final, NamedTuple

from groupkit.arguments import whole
from groupkit.cluster.errors import NodeFailed, SafetyViolated
from groupkit.cluster.network import protocol_of
from groupkit.exercises.empty_or_copied import is_empty, taken
from groupkit.exercises.grade import Grade, Part
from groupkit.exercises.runs import Mistake, Trial
from groupkit.nodes.node import Node
from groupkit.plain import short_repr
from groupkit.runtime.loop import run
from groupkit.runtime.unnoticed import pending_errors
from groupkit.textbook import Raft

SEEDS: Final = (1000, 1001)  # of each run. They are the same for everybody, so that equal code gets equal marks
Steps = Callable[[Any], Awaitable[None]]  # what happens in a run. The docstring is shown if it fails


class Section(NamedTuple):
    """A part of an exercise: its name, where to read about it, and its runs."""

    name: str
    source: str
    runs: tuple[Steps, ...]


class Exercise:
    """One exercise. Show it to read the task; ``check(solution)`` returns a ``Grade``.

    ``Start``, where there is one, is a working Raft without the method that the task asks for."""

    Start: type[Raft]

    def __init__(
        self,
        name: str,
        task: str,
        begin: str,
        trial: type[Trial],
        parts: tuple[Section, ...],
        *,
        minutes: int = 0,
        takes: tuple[str, ...] = ("solution",),
        attributes: tuple[str, ...] = (),
        methods: tuple[str, ...] = (),
        start: type[Raft] | None = None,
    ) -> None:
        self.name = name
        time = f"{minutes} minutes" if minutes < 120 else f"{minutes // 60} hours"
        self.task = cleandoc(task) + (f"\n\nTime: about {time}." if minutes else "")
        self.begin = cleandoc(begin)  # the code that a student completes
        self.takes = takes  # the classes that ``check`` takes
        self._trial = trial
        self._parts = parts
        self._attributes = attributes  # that every node must have
        self._methods = methods  # that the task asks for
        if start is not None:
            self.Start = start

    def check(self, *solution: type[Node], seed: int = 1) -> Grade:
        """Run the solution, a ``Node`` class, and return a ``Grade``. ``seed`` changes what clients send."""
        self._check_arguments(solution, seed)
        # What nodes print is in the timeline.
        with open(os.devnull, "w", encoding="utf-8", errors="replace") as nowhere, redirect_stdout(nowhere):
            parts = run(self._check, solution, seed, seed=0)
        written = self._methods if hasattr(self, "Start") else vars(Raft)  # a whole protocol may have any method
        return Grade(self.name, parts, taken(solution[0], written))

    def failed(self, text: str) -> Grade:
        """The grade of a solution that cannot be run at all; ``text`` says why."""
        return Grade(self.name, tuple([Part(part.name, False, text) for part in self._parts]))

    def _check_arguments(self, solution: tuple[Any, ...], seed: int) -> None:
        call = f"exercises.{self.name}.check({', '.join(self.takes)})"
        if len(solution) != len(self.takes):
            count = "one class" if len(self.takes) == 1 else f"{len(self.takes)} classes"
            raise TypeError(f"{call} takes {count}, not {len(solution)}")
        for one in solution:
            if not isinstance(one, type) or not issubclass(one, Node) or one is Node:
                raise TypeError(f"{call} takes a class that inherits from Node, not {short_repr(one)}")
        whole(seed, "seed")

    async def _check(self, solution: tuple[Any, ...], seed: int) -> tuple[Part, ...]:
        with pending_errors():  # what goes wrong is in the grade
            unusable = self._unusable(solution)
            if unusable:
                return self.failed(unusable).parts
            return tuple([await self._part(part, solution, seed) for part in self._parts])

    def unwritten(self, solution: type[Node]) -> str:
        """Why this class is no solution: it lacks what the task asks for. "" if it has everything."""
        start = getattr(self, "Start", None)
        name = solution.__name__
        if start is not None and not issubclass(solution, Raft):
            return f"{name} lacks the other parts of Raft. Inherit from exercises.{self.name}.Start: " + (
                f"class {name}(exercises.{self.name}.Start)."
            )
        for method in self._methods:
            own = getattr(solution, method, None)
            if own is None:
                return f"{name} has no method {method}."
            if is_empty(own) or own is getattr(start, method, 0):
                return f"{name}.{method} is not written yet."
        return ""

    def _unusable(self, solution: tuple[Any, ...]) -> str:
        """Why no run can begin; "" if they can."""
        if why := self.unwritten(solution[0]):
            return why
        try:
            cluster = self._trial(solution, 0).make(record=False)
        except Exception as error:  # of the student's __init__, or about the student's class
            return f"{type(error).__name__}: {error}{line_of(error)}."
        for peer in cluster:
            lacking = [name for name in self._attributes if not hasattr(peer.node, name)]
            if lacking:
                kind = type(protocol_of(cluster).host(peer.id).node).__name__
                return f"{kind} has no attribute {lacking[0]!r}: set self.{lacking[0]} in __init__."
        return ""

    async def _part(self, part: Section, solution: tuple[Any, ...], seed: int) -> Part:
        for steps in part.runs:
            for number in SEEDS:
                trial = self._trial(solution, number, (seed - 1) % 10**6)
                wrong = await _wrong(trial, steps)
                if wrong:
                    story = " ".join((steps.__doc__ or "").split())
                    return Part(part.name, False, f"{wrong}\nThe run: {story}\nRead {part.source}.", trial.cluster)
        return Part(part.name, True, "", trial.cluster)

    def __repr__(self) -> str:
        return f"{self.task}\n\n{self.begin}\n"

    def _repr_html_(self) -> str:
        return f"<div>{''.join(_html(self.task))}<pre>{escape(self.begin)}</pre></div>"


async def _wrong(trial: Trial, steps: Steps) -> str:
    """What is wrong in this run; "" if nothing is."""
    try:
        await steps(trial)
        trial.check()
    except SafetyViolated as error:
        return f"{error.violation.text}."
    except NodeFailed as error:
        return f"{_named_by_function(str(error), error.__cause__)}{line_of(error.__cause__)}."
    except Mistake as error:
        return f"{error}."
    return ""


OURS: Final = os.path.dirname(os.path.dirname(__file__))
NOT_OF_STUDENTS: Final = (OURS + os.sep, os.path.dirname(os.__file__) + os.sep, "<frozen ")


def _own_frames(error: BaseException | None) -> list[traceback.FrameSummary]:
    frames = [] if error is None else traceback.extract_tb(error.__traceback__)
    return [frame for frame in frames if not frame.filename.startswith(NOT_OF_STUDENTS)]


def line_of(error: BaseException | None) -> str:
    """Where in the student's code an exception was raised."""
    own = _own_frames(error)
    if not own:
        return ""
    cell = re.search(r"cell \d+$", own[-1].filename)  # of a notebook that is graded as a file
    return f" ({cell[0]}, line {own[-1].lineno})" if cell else f" (line {own[-1].lineno})"


def _named_by_function(text: str, error: BaseException | None) -> str:
    """The text of an error with the student's method instead of the method of ``Start`` that called it."""
    own = _own_frames(error)
    return re.sub(r"\.\w+ raised ", f".{own[0].name} raised ", text, count=1) if own else text


# -- the task as HTML


def _html(task: str) -> Iterator[str]:
    for block in re.split(r"\n{2,}", task):
        text = re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(block, quote=False))
        if text.startswith("# "):
            yield f"<h3>{text[2:]}</h3>"
        elif text.startswith("- "):
            yield f"<ul>{''.join([f'<li>{item}</li>' for item in re.split(r'^- ', text, flags=re.M)[1:]])}</ul>"
        else:
            yield f"<p>{text}</p>"
