"""``Exercise``: a task, and the runs that check a solution of it.

``check`` first looks whether the solution is written at all, and whether a cluster can be built of it. Then it goes
through the runs of each part. A run has one of three outcomes:

- It shows a mistake. The part fails at once, and the student reads the mistake and the run's docstring.
- It raises ``NotReached``: the situation that it is about did not arise. It is tried again with other seeds.
- It ends without a mistake. It is repeated with the next seed, until it has passed as often as there are ``SEEDS``.

A part of a built-in exercise may also have ``SmallCases``. They follow the runs: a run shows the harm of a mistake, and
the smallest wrong case shows where it is. Either of them fails the part. Without a verdict on the small
cases (``NoVerdict``) the solution is not graded.

A run that does not repeat fails the whole solution, see ``repeatable.py``. Warnings become notes of the grade.

Any other exception is no mistake of the student. ``check`` raises it, and there is no grade.
"""

from __future__ import annotations

import ast
import asyncio
import os
import re
import warnings
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from html import escape
from inspect import cleandoc, isasyncgenfunction, isawaitable, isgeneratorfunction
from textwrap import dedent
from typing import Any, Final, NamedTuple

from groupkit.cluster.invariants import checked_invariants
from groupkit.cluster.network import protocol_of, run_of
from groupkit.exercises.empty_or_copied import is_empty, owner, taken
from groupkit.exercises.error_texts import first_mistake, line_of
from groupkit.exercises.grade import NOT_GRADED, Grade, Part
from groupkit.exercises.parameters import adapted, wrong_parameters
from groupkit.exercises.repeatable import NotRepeated, seeded, suspicion
from groupkit.exercises.small_cases import NoVerdict, SmallCases
from groupkit.exercises.trial import Mistake, NotReached, Trial
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.unchecked import cannot_fail
from groupkit.internal.arguments import whole
from groupkit.internal.bases import GroupkitError
from groupkit.internal.formulas import without_formulas
from groupkit.internal.printing import silence
from groupkit.internal.signal_errors import signals_end_it
from groupkit.internal.warning_types import InvariantWarning
from groupkit.nodes.mistakes import likely_mistakes
from groupkit.nodes.node import Node
from groupkit.plain import short_repr
from groupkit.runtime.diagnostics.overlooked_by_tests import UnreadErrors
from groupkit.runtime.diagnostics.pending_errors import pending_errors
from groupkit.runtime.event_loop.runner import run
from groupkit.textbook import Raft
from groupkit.timeline.compare import digest

SEEDS: Final = (1000, 1001)  # of each run. They are the same for all students, so that equal code gets equal marks
ATTEMPTS: Final = 3  # for each of these seeds, if a run does not reach its situation
Steps = Callable[[Any], Awaitable[None] | None]  # what happens in a run. The docstring is shown if it fails


class Section(NamedTuple):
    """A part of an exercise: its name, where to read about it, and its runs.

    Parameters
    ----------
    name : str
        The name of the part in the grade.
    source : str
        What a student should read if the part fails.
    runs : sequence of callable
        Each run is a function of a ``Trial``. It fails by ``Mistake`` or ``assert``; then its docstring is shown.
    """

    name: str
    source: str
    runs: Sequence[Steps]


class Exercise:
    """One exercise. Show it to read the task; ``check(solution)`` returns a ``Grade``.

    Parameters
    ----------
    name : str
        The name of the exercise in its grades.
    task : str
        The task, in Markdown.
    begin : str
        The template: the code that a student completes.
    trial : type, default Trial
        Each run gets an object of this class, which is ``Trial`` or a subclass.
    parts : sequence of Section
        One ``Section`` for each equal share of the points.
    minutes : int, optional
        How long the exercise takes. It is added to the task.
    takes : tuple of str, default ("solution",)
        The names of the classes, if a solution has several.
    attributes : sequence of str, optional
        The attributes that every node must have.
    methods : sequence of str, optional
        The methods that a solution must have written.
    start : type, optional
        A class that solutions inherit from. Students find it as ``Start``.
    invariants : sequence of callable, optional
        Functions of the nodes that must hold in all runs, storms and searches.
    names : sequence of str, optional
        How the class may be called in a file, besides its name in the template.
    own : sequence of str, optional
        The methods and attributes that must not be inherited from ``textbook.Raft``. By default, ``methods``.
    advice : sequence of Section, optional
        Parts that go beyond the task, and give no points. They are tried on a solution with full marks, and one that
        fails becomes a warning of the grade.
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
        advice: Sequence[Section] = (),
    ) -> None:
        _check_sections(trial, parts)
        if advice:
            _check_sections(trial, advice)
        _check_names(takes=takes, attributes=attributes, methods=methods, names=names, own=own)
        self.name = name
        time = f"{minutes} minutes" if minutes < 120 else f"{minutes // 60} hours"
        self.task = cleandoc(task) + (f"\n\nTime: about {time}." if minutes else "")
        self.begin = _template(begin)  # the code that a student completes
        self.takes = takes  # the classes that ``check`` takes
        self.names = tuple(names)
        self.own = tuple(own or methods)
        self._invariants = [check for check, _ in checked_invariants(invariants)]
        self._warnings = [f"in the exercise {name}, {text}" for text in cannot_fail(self._invariants, start)]
        for text in self._warnings:
            warnings.warn(text, InvariantWarning, stacklevel=2)
        self._trial = trial
        self._parts = parts
        self._advice = advice
        self.attributes = attributes  # that every node must have
        self.methods = methods  # that the task asks for
        if start is not None:
            self.Start = start

    def check(self, *solution: type[Node], seed: int = 1) -> Grade:
        """Runs a solution through all parts of the exercise.

        Parameters
        ----------
        *solution : type
            The solution, a ``Node`` class. Some exercises take several classes: see ``takes``.
        seed : int, default 1
            Changes what clients send.

        Returns
        -------
        Grade
            Which parts have passed, and what went wrong in the others.
        """
        self._check_arguments(solution, seed)
        global_state = Outside(solution, variables=False)
        # What nodes print is in the timeline.
        with signals_end_it(), silence(), _watching_warnings() as warned:
            parts, advice = run(self._check, solution, seed, seed=0)
        likely = [text for cls in solution for text in likely_mistakes(cls)]  # whatever the filters of warnings are
        asked_for = self.methods if hasattr(self, "Start") else vars(Raft)  # a whole protocol may have any method
        return Grade(
            self.name,
            parts,
            taken=taken(solution[0], asked_for),
            classes=tuple([cls.__name__ for cls in solution]),
            inherited=self.inherited(solution[0]),
            shared=global_state.changed(),
            warnings=tuple(dict.fromkeys([*likely, *self._warnings, *warned, *advice])),
        )

    def inherited(self, solution: type[Node]) -> tuple[str, ...]:
        """Returns the names that a class inherits from ``textbook.Raft``, although the task is to write them."""
        names = list(self.own)
        if self._built_in and not hasattr(self, "Start"):  # the task is a whole protocol
            names += [name for name, value in vars(Raft).items() if callable(value)]
        return tuple([name for name in dict.fromkeys(names) if owner(solution, name) is Raft])

    def failed(self, text: str) -> Grade:
        """Returns the grade of a solution that cannot be run at all. ``text`` says why."""
        return Grade(self.name, tuple([Part(part.name, False, text) for part in self._parts]))

    @property
    def _built_in(self) -> bool:
        """Whether this is one of groupkit's own exercises."""
        return _is_ours(self._parts[0].runs[0])

    @property
    def _called_methods(self) -> Sequence[str]:
        """The methods of the task that groupkit's own code calls."""
        return self.methods if self._built_in else ()

    @property
    def _has_runs(self) -> bool:
        """Whether the first part has a run that can be drawn, and not only small cases."""
        return not isinstance(self._parts[0].runs[0], SmallCases)

    @property
    def _name_in_code(self) -> str:
        """The name of the exercise in a student's code, such as ``exercises.vote``."""
        return f"exercises.{self.name}" if self._built_in else self.name

    def _check_arguments(self, solution: tuple[Any, ...], seed: int) -> None:
        call = f"{self._name_in_code}.check({', '.join(self.takes)})"
        if len(solution) != len(self.takes):
            count = "one class" if len(self.takes) == 1 else f"{len(self.takes)} classes"
            raise TypeError(f"{call} takes {count}, not {len(solution)}")
        for cls in solution:
            if not isinstance(cls, type) or not issubclass(cls, Node) or cls is Node:
                raise TypeError(f"{call} takes a class that inherits from Node, not {short_repr(cls)}")
        whole(seed, "seed")

    async def _check(self, solution: tuple[Any, ...], seed: int) -> tuple[tuple[Part, ...], list[str]]:
        """Returns the result of each part, and the warnings of ``advice``."""
        with pending_errors():  # what goes wrong is in the grade
            with seeded(0):
                unusable = self._why_unusable(solution)
            if unusable:
                return self.failed(unusable).parts, []
            solution = (adapted(solution[0], self._called_methods), *solution[1:])
            shared: dict[str, Any] = {}  # a cache for all trials of this check, such as for a measured timeout
            try:
                parts = tuple([await self._check_part(part, solution, seed, shared) for part in self._parts])
            except NotRepeated as error:
                return self.failed(str(error)).parts, []
            return parts, await self._check_advice(solution, seed, shared) if all(part.passed for part in parts) else []

    async def _check_advice(self, solution: tuple[Any, ...], seed: int, shared: dict[str, Any]) -> list[str]:
        """Returns a warning for each part of ``advice`` that shows a mistake."""
        texts = []
        for section in self._advice:
            with suppress(NotRepeated):
                part = await self._check_part(section, solution, seed, shared)
                if not part.passed and not part.missed:
                    texts.append(f"{part.name} (this costs no points). {' '.join(part.text.splitlines())}")
        return texts

    def unwritten(self, solution: type[Node]) -> str:
        """Returns what a class lacks of what the task asks for, as a sentence, or "" if it lacks nothing."""
        start = getattr(self, "Start", None)
        name = solution.__name__
        # A built-in exercise takes any subclass of ``textbook.Raft``. A lecturer's exercise requires its own ``Start``.
        if start is not None and not issubclass(solution, Raft if _is_ours(start) else start):
            base, protocol = f"{self._name_in_code}.Start", "Raft" if issubclass(start, Raft) else "the protocol"
            return f"{name} lacks the other parts of {protocol}. Inherit from {base}: class {name}({base})."
        for method in self.methods:
            function = getattr(solution, method, None)
            if function is None:
                return f"{name} has no method {method}."
            if is_empty(function) or function is getattr(start, method, 0):
                return f"{name}.{method} is not written yet."
        # A class that is built on the ``Start`` of another built-in exercise inherits the answer to this one from Raft.
        if any(map(_is_ours, solution.__mro__)):
            for method in self.own:
                if owner(solution, method) is Raft:
                    return f"{name}.{method} is not written yet: it is inherited from groupkit.textbook.Raft."
                if is_empty(getattr(solution, method, None)):
                    return f"{name}.{method} is not written yet."
        return ""

    def _why_unusable(self, solution: tuple[Any, ...]) -> str:
        """Returns why no run can begin with this solution, or "" if runs can begin."""
        if why := self.unwritten(solution[0]) or wrong_parameters(solution[0], self._called_methods):
            return why
        try:
            cluster = self._trial(solution, 0).make(record=False)
        except Exception as error:  # of the student's __init__, or about the student's class
            return f"{type(error).__name__}: {error}{line_of(error)}."
        for peer in cluster:
            lacking = [name for name in self.attributes if not hasattr(peer.node, name)]
            if lacking:
                class_name = type(protocol_of(cluster).host(peer.id).node).__name__
                return f"{class_name} has no attribute {lacking[0]!r}: set self.{lacking[0]} in __init__."
        return ""

    async def _check_part(self, part: Section, solution: tuple[Any, ...], seed: int, shared: dict[str, Any]) -> Part:
        """Checks one part: its runs, and then its small cases.

        ``result`` is in one of three states. It has ``passed``. Or it is undecided: it has not passed, and ``missed``
        says what could not be checked. Or it shows a mistake: it has not passed, and ``missed`` is empty.
        A mistake replaces the two other states, and only a mistake gets the advice what to read.
        """
        result = await self._check_runs(part, solution, seed, shared)
        trial = self._trial(solution, 0)
        trial.shared = shared
        for cases in part.runs:
            if not isinstance(cases, SmallCases):
                continue
            try:
                with seeded(0):
                    case = cases.smallest(trial)
            except NoVerdict as error:
                if result.passed:
                    result = Part(part.name, False, f"{NOT_GRADED}{error}", result.cluster, (str(error),))
                continue
            except NotReached as error:
                if result.passed:
                    result = replace(result, missed=(*result.missed, str(error)))
                continue
            if case and (result.passed or result.missed):  # no run has shown a mistake
                result = Part(part.name, False, case, result.cluster)
            elif case:
                result = replace(result, text=f"{result.text}\n{case}")
        if result.passed or result.missed or not part.source:
            return result
        return replace(result, text=f"{result.text}\nRead {part.source}.")

    async def _check_runs(self, part: Section, solution: tuple[Any, ...], seed: int, shared: dict[str, Any]) -> Part:
        """Goes through the runs of one part, up to the first mistake."""
        runs = [steps for steps in part.runs if not isinstance(steps, SmallCases)]
        if not runs:
            return Part(part.name, True, "")
        missed: list[str] = []  # the situations that their runs have not reached with any seed
        variant = (seed - 1) % 10**6  # decides only what clients send; 0 for the default seed
        # If the solution seems to use real randomness or time, each run is made a second time (its *twin*) and both are
        # compared. The twins have a cache of their own, so that both trials find the same values in their caches.
        suspected = suspicion(solution)
        twins_shared = shared.setdefault("(twins)", {}) if suspected else {}

        def new_trial(run_seed: int, shared: dict[str, Any]) -> Trial:
            trial = self._trial(solution, run_seed, variant)
            trial.given, trial.shared = self._invariants, shared
            return trial

        for steps in runs:
            reached, situation = 0, ""
            for run_seed in range(SEEDS[0], SEEDS[0] + len(SEEDS) * ATTEMPTS):
                trial = new_trial(run_seed, shared)
                try:
                    if suspected:
                        mistake = await _mistake_in_twins(trial, new_trial(run_seed, twins_shared), steps, suspected)
                    else:
                        mistake = await _mistake_in_run(trial, steps)
                    if mistake:
                        return Part(part.name, False, _explained(mistake, steps), trial.cluster)
                    reached += 1
                except NotReached as error:
                    situation = str(error)
                if reached == len(SEEDS) or not trial.used_seed:  # a run that ignores its seed would only repeat
                    break
            if not reached:
                missed.append(f"{situation} (run {getattr(steps, '__name__', part.name)})")
        # With ``may_miss``, a right solution may rule a situation out, as pre-vote does. One run must still be reached.
        if missed and (not self._trial.may_miss or len(missed) == len(runs)):
            text = f"Not checked, because this was never reached: {'; '.join(missed)}."
            return Part(part.name, False, text, trial.cluster, tuple(missed))
        return Part(part.name, True, "", trial.cluster, tuple(missed))

    def __repr__(self) -> str:
        return f"{self.task}\n\n{self.begin}\n"

    @without_formulas
    def _repr_html_(self) -> str:
        return f"<div>{''.join(_html(self.task))}<pre>{escape(self.begin)}</pre></div>"


@contextmanager
def _watching_warnings() -> Iterator[list[str]]:
    """Yields a list that gets the texts of groupkit's warnings, when the block ends. They are also shown as usual.

    Raises ``TypeError`` if a coroutine was never awaited, of which Python only warns.
    ``assert run.until(...)`` without ``await`` is always true, so such a check must give no grade.
    """
    texts: list[str] = []
    with warnings.catch_warnings(record=True) as caught:
        warnings.filterwarnings("always", "coroutine .* was never awaited")
        yield texts
    for warning in caught:
        if str(warning.message).endswith("was never awaited"):
            raise TypeError(
                f"{warning.message}: write await in {os.path.basename(warning.filename)}, line {warning.lineno}"
            )
        if warning.category.__module__.startswith("groupkit."):
            texts.append(str(warning.message))
        warnings.warn_explicit(warning.message, warning.category, warning.filename, warning.lineno)


def _is_ours(value: object) -> bool:
    """Whether a class or a function belongs to groupkit's own exercises."""
    return str(getattr(value, "__module__", "")).startswith("groupkit.exercises.")


def _check_sections(trial: Any, parts: Any) -> None:
    if not isinstance(trial, type) or not issubclass(trial, Trial):
        raise TypeError(f"trial must be Trial or a subclass, not {short_repr(trial)}: give the parts as parts=[...]")
    if not isinstance(parts, list | tuple) or not parts or not all(isinstance(part, Section) for part in parts):
        raise TypeError(f"parts must be a list of Section(name, source, runs), not {short_repr(parts)}")
    for name, _, runs in parts:
        if not isinstance(runs, list | tuple) or not runs or not all(map(callable, runs)):
            raise TypeError(f"the runs of {name!r} must be a list of functions, not {short_repr(runs)}")
        if any(isgeneratorfunction(steps) or isasyncgenfunction(steps) for steps in runs):
            raise TypeError(f"a run of {name!r} has a yield in it, so it would not run: remove that")


def _check_names(**lists: Any) -> None:
    for argument, names in lists.items():
        if isinstance(names, str):
            raise TypeError(f"{argument} takes a list of names: write {argument}=[{names!r}]")


def _template(begin: str) -> str:
    """Returns the template without its indentation. Raises ``ValueError`` if it is not Python."""
    for text in (dedent(begin).strip(), cleandoc(begin)):
        try:
            ast.parse(text)
            return text
        except SyntaxError as error:
            why = f"{error.msg} in line {error.lineno}"
    raise ValueError(f"the template must be Python code, with ... for the gaps: {why}")


def _explained(mistake: str, steps: Steps) -> str:
    """Returns the text of a failed run: the mistake, and the docstring of the run."""
    description = " ".join((getattr(steps, "func", steps).__doc__ or "").split())
    return f"{mistake}\nThe run: {description}" if description else mistake


async def _mistake_in_twins(trial: Trial, twin: Trial, steps: Steps, suspected: str) -> str:
    """Like ``_mistake_in_run``, but makes the run twice. Raises ``NotRepeated`` if ``twin`` goes another way."""
    with seeded(1), suppress(NotReached):
        await _mistake_in_run(twin, steps)
    try:
        with seeded(2):
            return await _mistake_in_run(trial, steps)
    finally:
        if _digests(trial) != _digests(twin):
            raise NotRepeated(f"Two runs with the same seed went different ways. {suspected}.")


def _digests(trial: Trial) -> list[str]:
    return [] if trial.cluster is None else [digest(recorder) for recorder in run_of(trial.cluster).recorders.values()]


async def _mistake_in_run(trial: Trial, steps: Steps) -> str:
    """Carries out one run. Returns the first mistake that it shows, or "" if there is none.

    If there are exceptions and none of them shows a mistake of the solution, the first one is raised.
    """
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
    trial.limit.watch(None)  # ends the periodic check for a deadlock
    try:
        trial.check()  # raises a violation or a node's exception, even one that the run has caught
    except Exception as error:
        errors.append(error)
    # An assert also counts in a callback, or in a task that the run has never awaited.
    # So does an exception that keeps such a task from its assert. But a client that only makes load may get no answer.
    for unseen in unread.take():
        is_verdict = isinstance(unseen, AssertionError | Mistake | NotReached)
        may_be_expected = isinstance(unseen, GroupkitError | TimeoutError | ExceptionGroup | asyncio.CancelledError)
        if is_verdict or not may_be_expected:
            errors.append(unseen)
    if text := first_mistake(errors):
        return text if text.endswith((".", "?")) else f"{text}."
    if errors:
        raise errors[0]
    return ""


# -- the task as HTML


def _html(task: str) -> Iterator[str]:
    """Yields the task as HTML. Only a title, paragraphs, lists and code are converted."""
    for block in re.split(r"\n{2,}", task):
        text = re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(block, quote=False))
        if text.startswith("# "):
            yield f"<h3>{text[2:]}</h3>"
        elif text.startswith("- "):
            yield f"<ul>{''.join([f'<li>{item}</li>' for item in re.split(r'^- ', text, flags=re.M)[1:]])}</ul>"
        else:
            yield f"<p>{text}</p>"
