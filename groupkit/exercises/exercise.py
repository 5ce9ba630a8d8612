"""``Exercise``: a task, and the runs that check a solution of it."""

from __future__ import annotations

import ast
import asyncio
import os
import re
import warnings
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from html import escape
from inspect import cleandoc, isasyncgenfunction, isawaitable, isgeneratorfunction
from textwrap import dedent
from typing import Any, Final, NamedTuple

from groupkit.arguments import whole
from groupkit.cluster.invariants import checked_invariants
from groupkit.cluster.network import protocol_of
from groupkit.exercises.empty_or_copied import is_empty, owner, taken
from groupkit.exercises.error_texts import first_mistake, line_of
from groupkit.exercises.grade import Grade, Part
from groupkit.exercises.trial import Mistake, NotReached, Trial
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.unchecked import cannot_fail
from groupkit.nodes.node import Node
from groupkit.plain import short_repr
from groupkit.printing import silence
from groupkit.runtime.diagnostics.overlooked_by_tests import UnreadErrors
from groupkit.runtime.diagnostics.pending_errors import pending_errors
from groupkit.runtime.event_loop.runner import run
from groupkit.textbook import Raft
from groupkit.warning_types import InvariantWarning

SEEDS: Final = (1000, 1001)  # of each run. They are the same for everybody, so that equal code gets equal marks
ATTEMPTS: Final = 3  # with other seeds, of a run that does not reach its situation
Steps = Callable[[Any], Awaitable[None] | None]  # what happens in a run. The docstring is shown if it fails


class Section(NamedTuple):
    """A part of an exercise: its name, where to read about it, and its runs.

    A run is a function of a ``Trial``. It fails by ``Mistake`` or ``assert``; then its docstring is shown."""

    name: str
    source: str
    runs: Sequence[Steps]


class Exercise:
    """One exercise. Show it to read the task; ``check(solution)`` returns a ``Grade``.

    - ``task``: Markdown. ``begin``: the template, the code that a student completes. ``minutes``: how long it takes.
    - ``parts``: a ``Section`` for each equal share of the points. Its runs get an object of the class ``trial``.
    - ``invariants``: functions of the nodes that must hold in all runs, storms and searches.
    - ``attributes`` that every node must have, and ``methods`` that a solution must have written.
    - ``start``: a class that solutions inherit from. Students find it as ``Start``.
    - ``takes``: the names of the classes, if a solution has several.
    - ``names``: how the class may be called in a file, besides its name in the template.
    - ``own``: what must not be inherited from ``textbook.Raft`` (default: ``methods``).
    """

    Start: type[Any]

    def __init__(
        self,
        name: str,
        task: str,
        begin: str,
        trial: type[Trial] = Trial,
        parts: Sequence[Section] = (),
        *,
        minutes: int = 0,
        takes: tuple[str, ...] = ("solution",),
        attributes: Sequence[str] = (),
        methods: Sequence[str] = (),
        start: type[Node] | None = None,
        invariants: Sequence[Callable[..., Any]] = (),
        names: Sequence[str] = (),
        own: Sequence[str] = (),
    ) -> None:
        _check_parts(trial, parts)
        _check_names(takes=takes, attributes=attributes, methods=methods, names=names, own=own)
        self.name = name
        time = f"{minutes} minutes" if minutes < 120 else f"{minutes // 60} hours"
        self.task = cleandoc(task) + (f"\n\nTime: about {time}." if minutes else "")
        self.begin = _template(begin)  # the code that a student completes
        self.takes = takes  # the classes that ``check`` takes
        self.names = tuple(names)
        self.own = tuple(own or methods)
        self._invariants = [check for check, _ in checked_invariants(invariants)]
        for text in cannot_fail(self._invariants, start):
            warnings.warn(f"in the exercise {name}, {text}", InvariantWarning, stacklevel=2)
        self._trial = trial
        self._parts = parts
        self.attributes = attributes  # that every node must have
        self.methods = methods  # that the task asks for
        if start is not None:
            self.Start = start

    def check(self, *solution: type[Node], seed: int = 1) -> Grade:
        """Run the solution, a ``Node`` class, and return a ``Grade``. ``seed`` changes what clients send."""
        self._check_arguments(solution, seed)
        outside = Outside(solution, variables=False)
        # What nodes print is in the timeline.
        with silence(), _all_awaited():
            parts = run(self._check, solution, seed, seed=0)
        written = self.methods if hasattr(self, "Start") else vars(Raft)  # a whole protocol may have any method
        classes = tuple([one.__name__ for one in solution])
        return Grade(
            self.name, parts, taken(solution[0], written), classes, self.inherited(solution[0]), outside.changed()
        )

    def inherited(self, solution: type[Node]) -> tuple[str, ...]:
        """What a class inherits from ``textbook.Raft``, although the task is to write it."""
        whole = self._built_in and not hasattr(self, "Start")
        methods = [name for name, value in vars(Raft).items() if whole and callable(value)]
        return tuple([name for name in dict.fromkeys([*self.own, *methods]) if owner(solution, name) is Raft])

    def failed(self, text: str) -> Grade:
        """The grade of a solution that cannot be run at all; ``text`` says why."""
        return Grade(self.name, tuple([Part(part.name, False, text) for part in self._parts]))

    @property
    def _built_in(self) -> bool:
        return _is_ours(self._parts[0].runs[0])

    @property
    def _called(self) -> str:
        """The exercise in a student's code."""
        return f"exercises.{self.name}" if self._built_in else self.name

    def _check_arguments(self, solution: tuple[Any, ...], seed: int) -> None:
        call = f"{self._called}.check({', '.join(self.takes)})"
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
            shared: dict[str, Any] = {}
            return tuple([await self._part(part, solution, seed, shared) for part in self._parts])

    def unwritten(self, solution: type[Node]) -> str:
        """Why this class is no solution: it lacks what the task asks for. "" if it has everything."""
        start = getattr(self, "Start", None)
        name = solution.__name__
        if start is not None and not issubclass(solution, Raft if _is_ours(start) else start):
            base, whole = f"{self._called}.Start", "Raft" if issubclass(start, Raft) else "the protocol"
            return f"{name} lacks the other parts of {whole}. Inherit from {base}: class {name}({base})."
        for method in self.methods:
            own = getattr(solution, method, None)
            if own is None:
                return f"{name} has no method {method}."
            if is_empty(own) or own is getattr(start, method, 0):
                return f"{name}.{method} is not written yet."
        if any(map(_is_ours, solution.__mro__)):  # the ``Start`` of one exercise has the answers to the others
            for method in self.own:
                if owner(solution, method) is Raft:
                    return f"{name}.{method} is not written yet: it is inherited from groupkit.textbook.Raft."
                if is_empty(getattr(solution, method, None)):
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
            lacking = [name for name in self.attributes if not hasattr(peer.node, name)]
            if lacking:
                kind = type(protocol_of(cluster).host(peer.id).node).__name__
                return f"{kind} has no attribute {lacking[0]!r}: set self.{lacking[0]} in __init__."
        return ""

    async def _part(self, part: Section, solution: tuple[Any, ...], seed: int, shared: dict[str, Any]) -> Part:
        missed: list[str] = []
        for steps in part.runs:
            reached, situation = 0, ""
            for number in range(SEEDS[0], SEEDS[0] + len(SEEDS) * ATTEMPTS):
                trial = self._trial(solution, number, (seed - 1) % 10**6)
                trial.given, trial.shared = self._invariants, shared
                try:
                    if wrong := await _wrong(trial, steps):
                        return Part(part.name, False, _explained(wrong, steps, part), trial.cluster)
                    reached += 1
                except NotReached as error:
                    situation = str(error)
                if reached == len(SEEDS) or not trial.used_seed:
                    break
            if not reached:
                missed.append(f"{situation} (run {getattr(steps, '__name__', part.name)})")
        if missed and (not self._trial.may_miss or len(missed) == len(part.runs)):
            text = f"Not checked, because this was never reached: {'; '.join(missed)}."
            return Part(part.name, False, text, trial.cluster, tuple(missed))
        return Part(part.name, True, "", trial.cluster, tuple(missed))

    def __repr__(self) -> str:
        return f"{self.task}\n\n{self.begin}\n"

    def _repr_html_(self) -> str:
        return f"<div>{''.join(_html(self.task))}<pre>{escape(self.begin)}</pre></div>"


@contextmanager
def _all_awaited() -> Iterator[None]:
    """``assert run.until(...)`` without ``await`` is always true. Python only warns of it; here there is no grade."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.filterwarnings("always", "coroutine .* was never awaited")
        yield
    for one in caught:
        if str(one.message).endswith("was never awaited"):
            raise TypeError(f"{one.message}: write await in {os.path.basename(one.filename)}, line {one.lineno}")
        warnings.warn_explicit(one.message, one.category, one.filename, one.lineno)


def _is_ours(value: object) -> bool:
    return str(getattr(value, "__module__", "")).startswith("groupkit.exercises.")


def _check_parts(trial: Any, parts: Any) -> None:
    if not isinstance(trial, type) or not issubclass(trial, Trial):
        raise TypeError(f"trial must be Trial or a subclass, not {short_repr(trial)}: give the parts as parts=[...]")
    if not isinstance(parts, list | tuple) or not parts or not all(isinstance(part, Section) for part in parts):
        raise TypeError(f"parts must be a list of Section(name, source, runs), not {short_repr(parts)}")
    for name, _, runs in parts:
        if not isinstance(runs, list | tuple) or not runs or not all(map(callable, runs)):
            raise TypeError(f"the runs of {name!r} must be a list of functions, not {short_repr(runs)}")
        if any(isgeneratorfunction(one) or isasyncgenfunction(one) for one in runs):
            raise TypeError(f"a run of {name!r} has a yield in it, so it would not run: remove that")


def _check_names(**lists: Any) -> None:
    for what, names in lists.items():
        if isinstance(names, str):
            raise TypeError(f"{what} takes a list of names: write {what}=[{names!r}]")


def _template(begin: str) -> str:
    """The template without its indentation."""
    for text in (dedent(begin).strip(), cleandoc(begin)):
        try:
            ast.parse(text)
            return text
        except SyntaxError as error:
            why = f"{error.msg} in line {error.lineno}"
    raise ValueError(f"the template must be Python code, with ... for the gaps: {why}")


def _explained(wrong: str, steps: Steps, part: Section) -> str:
    story = " ".join((getattr(steps, "func", steps).__doc__ or "").split())
    return "\n".join(filter(None, [wrong, story and f"The run: {story}", part.source and f"Read {part.source}."]))


async def _wrong(trial: Trial, steps: Steps) -> str:
    """What is wrong in this run; "" if nothing is. An exception that shows no mistake of the solution is raised."""
    errors: list[Exception] = []
    unread = UnreadErrors()
    unread.watch(asyncio.get_running_loop())
    try:
        await trial.prepare()
        result: Any = steps(trial)
        result = await result if isawaitable(result) else result
        if result is not None and not result:  # such as a storm that failed
            trial.check()
            raise Mistake(f"the run returned {short_repr(result)}")
    except Exception as error:
        errors.append(error)
    trial.limit.watch(None)
    try:
        trial.check()
    except Exception as error:
        errors.append(error)
    errors += [error for error in unread.take() if isinstance(error, AssertionError | Mistake)]
    if text := first_mistake(errors):
        return text if text.endswith((".", "?")) else f"{text}."
    if errors:
        raise errors[0]
    return ""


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
