"""Decides which class in a submitted file is the solution, or explains why that is unclear.

A student may submit a whole lesson notebook, with its examples, the templates (starter code) of other exercises, and
several attempts. Unless the lecturer names the class, it is chosen as follows:

1. Discard classes that are not attempts at this exercise, such as the examples in a lesson (``_why_not``).
2. Discard classes that are still the template (``_unwritten``). If none are left, the template gets 0 points.
3. Prefer the newest class with an expected name, such as the name in the template. Otherwise, prefer the classes that
   the file itself passes to ``check``.
4. If classes with different names remain, raise ``Unclear``. Otherwise, the newest one is the solution.
5. If the exercise takes several classes, add the remaining ones (``_with_partners``).

The other attempts are returned too, so that ``grading_process.py`` can withhold the grade if one of them is better.

A class's *fingerprint* is a hash of its body, which shows whether the student has changed it. If a solution consists of
several classes, such as a coordinator and a worker, those after the first are called its *partners*.

This module relies on the following attributes:

- ``exercise.begin`` is the source of the template, whose class is usually called "Mine".
- ``exercise.names`` lists other names for that class, such as "MyVote" in a lesson.
- ``exercise.takes`` lists the classes that make up a solution.
- ``loaded.defined`` lists every definition of a ``Node`` subclass in the file, oldest first.
- ``loaded.broken`` holds the error for each class name whose last definition failed.
"""

from __future__ import annotations

import itertools
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from groupkit.cluster.cluster import Cluster
from groupkit.exercises.empty_or_copied import owner
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grading.handed_out import SCAFFOLDS, classes_in, is_packaged_answer, lesson_classes
from groupkit.exercises.grading.loading import ClassDefinition, LoadedFile
from groupkit.exercises.grading.results import Content
from groupkit.internal.bases import GroupkitError
from groupkit.nodes.node import Node
from groupkit.textbook import Raft

Solution = tuple[ClassDefinition, ...]  # one class for each name in the ``takes`` of the exercise


class Unclear(GroupkitError):
    """A file may contain a solution, but cannot be graded. The message explains why."""

    content: Content = "unclear"


class NoSolution(Unclear):
    """A file contains no class for this exercise."""

    content: Content = "nothing"


class OtherClass(NoSolution):
    """A file contains an attempt, but not under the class name that the lecturer specified."""

    content: Content = "other class"


class Choice(NamedTuple):
    """The classes that were chosen for grading."""

    solution: Solution
    others: tuple[Solution, ...] = ()  # other attempts that the student may have meant
    unwritten: str = ""  # a message if the solution is still the template, otherwise ""


def choose(exercise: Exercise, loaded: LoadedFile, names: str = "") -> Choice:
    """Returns the solution in a file, or raises ``Unclear``.

    ``names`` is a comma-separated list of the classes that the lecturer specified, or "" to choose automatically.
    """
    candidates = _Candidates(exercise, loaded)
    return candidates.named(names.split(",")) if names else candidates.meant()


class _Candidates:
    """The classes in one file, considered as possible solutions to one exercise."""

    def __init__(self, exercise: Exercise, loaded: LoadedFile) -> None:
        self.exercise, self.loaded = exercise, loaded
        self.template = classes_in(exercise.begin)  # the name and the fingerprint of each class
        # If the solution is a single class, ``takes`` defaults to ("solution",), which is not a class name. Use the
        # name of the template's last class instead.
        main = exercise.takes[:1] if len(exercise.takes) > 1 else [name for name, _ in self.template[-1:]]
        self.expected = [*exercise.names, *main]  # the usual names of the solution's first class
        self.latest = {  # the last definition of each name
            definition.name: definition for definition in loaded.defined if definition.name not in loaded.broken
        }
        self.examples = {definition.cls for definition in loaded.defined if self._is_example(definition)}
        # The unmodified lesson examples that a solution must not inherit from. It may inherit from the ``SCAFFOLDS``,
        # and from the templates, whose names start with "My".
        self.answers = {
            cls
            for name, cls, _, fingerprint in loaded.defined
            if (name, fingerprint) in lesson_classes() and name not in SCAFFOLDS and not name.startswith("My")
        }

    def named(self, names: list[str]) -> Choice:
        """Chooses the classes with these names, preferring the last definition that is not just the template.

        Raises ``Unclear`` if they are missing or cannot count as the student's attempt.
        """
        self._check_loaded(names)
        self.examples -= {  # a modified example is eligible if the lecturer names it
            cls
            for name, cls, _, fingerprint in self.loaded.defined
            if name in names and (name, fingerprint) not in lesson_classes()
        }
        fitting = [definition for definition in reversed(self.loaded.defined) if not self._why_not(definition)]
        attempts = [definition for definition in fitting if not self._unwritten(definition)]  # the newest first
        if len(names) != len(self.exercise.takes) or not set(names) <= set(self.latest):
            if not self.latest:
                raise NoSolution("defines no class that inherits from Node")
            raise (OtherClass if attempts else NoSolution)(self._request_for_name([*self.latest]))
        first = next((attempt for attempt in attempts if attempt.name == names[0]), self.latest[names[0]])
        if why := self._why_not_own(first):
            raise (OtherClass if attempts else NoSolution)(f"has no solution to {self.exercise.name}: {why}")
        if self._unwritten(first):
            if attempts:
                raise OtherClass(
                    f"contains an attempt in {attempts[0].name}, but {first.name} is incomplete: "
                    f"specify {attempts[0].name} instead"
                )
            self._check_loaded([name for name in self.loaded.broken if name not in dict(lesson_classes())])
        return Choice((first, *[self._versions(name)[0] for name in names[1:]]), (), self._unwritten(first))

    def meant(self) -> Choice:
        """Chooses the solution that the student most likely meant."""
        self._check_loaded([*self.expected, *self.exercise.takes[1:]])
        fitting = [definition for definition in reversed(self.loaded.defined) if not self._why_not(definition)]
        attempts = [definition for definition in fitting if not self._unwritten(definition)]  # the newest first
        if not attempts:
            return self._untouched_template(fitting)
        with_expected_name = [attempt for attempt in attempts if attempt.name in self.expected]
        checked = [attempt for attempt in attempts if self._checked_partners(attempt)]
        best = with_expected_name[:1] or checked or attempts
        if len({attempt.name for attempt in best}) > 1:
            raise Unclear(self._request_for_name([attempt.name for attempt in reversed(attempts)]))
        solution, *others = self._with_partners(best[0])
        for attempt in attempts:
            if attempt is not best[0]:
                with suppress(Unclear):
                    others += self._with_partners(attempt)[:1]
        return Choice(solution, tuple(others))

    def _untouched_template(self, fitting: list[ClassDefinition]) -> Choice:
        """Chooses the template, for a file that contains no attempt.

        Raises ``Unclear`` if there is no template either, or if the attempt may be a class that failed to load.
        """
        self._check_loaded([name for name in self.loaded.broken if name not in dict(lesson_classes())])
        if not fitting:
            raise self._no_solution()
        template = next((definition for definition in fitting if definition.name in self.expected), fitting[0])
        return Choice((template,), (), self._unwritten(template))

    def _checked_in_file(self) -> list[tuple[type, ...]]:
        """Returns the classes passed in each of the file's own calls to this exercise's ``check``."""
        return [
            classes
            for exercise, classes in self.loaded.checked
            if exercise is self.exercise and len(classes) == len(exercise.takes)
        ]

    def _checked_partners(self, first: ClassDefinition) -> list[tuple[type, ...]]:
        """Returns the partners from each of the file's own ``check`` calls whose first argument is this class."""
        return [classes[1:] for classes in self._checked_in_file() if classes[0] is first.cls]

    def _with_partners(self, first: ClassDefinition) -> list[Solution]:
        """Returns the solutions that start with this class: the most likely first, then those with older partners.

        The partners are the classes that the file passes to ``check`` together with this one. Failing that, the only
        other class is used, or else the classes that are named in ``takes``.
        """
        name_of = {definition.cls: definition.name for definition in self.loaded.defined}
        checked = {tuple([name_of.get(cls, "") for cls in partners]) for partners in self._checked_partners(first)}
        unrelated = [
            name
            for name, definition in self.latest.items()
            if not issubclass(first.cls, definition.cls) and name != first.name
        ]
        partner_names = self.exercise.takes[1:]
        if len(checked) == 1:
            (partner_names,) = checked
        elif len(partner_names) == len(unrelated) == 1:
            partner_names = (unrelated[0],)
        if not set(partner_names) <= set(self.latest):
            raise Unclear(self._request_for_name([*self.latest]))
        return [
            (first, *partners)
            for names in dict.fromkeys([partner_names, *sorted(checked)])
            for partners in itertools.product(*map(self._versions, names))
        ]

    def _versions(self, name: str) -> list[ClassDefinition]:
        """Returns the definitions with this name, newest first, but with any untouched template last."""
        versions = [definition for definition in reversed(self.loaded.defined) if definition.name == name]
        return sorted(versions, key=lambda definition: (definition.name, definition.fingerprint) in self.template)

    def _is_example(self, definition: ClassDefinition) -> bool:
        """Whether this class is an example from a lesson.

        If the file is a lesson, a class that has the name of an example counts as one even if it was edited. The
        exception is a direct subclass of ``Node`` that has an expected name or is passed to ``check``.
        """
        name, cls, _, fingerprint = definition
        if name in self.exercise.names:
            return False
        if (name, fingerprint) in lesson_classes():
            return True
        file_is_lesson = any(usual in self.latest for usual in self.exercise.names)
        from_scratch = cls.__bases__ == (Node,) and (name in self.expected or (cls,) in self._checked_in_file())
        return file_is_lesson and not from_scratch and name in dict(lesson_classes())

    def _why_not_own(self, definition: ClassDefinition) -> str:
        """Returns a message if this class is, or inherits, an answer that the student did not write, or "" if not."""
        exercise, cls = self.exercise, definition.cls
        start = getattr(exercise, "Start", None)  # the base class that the exercise provides, if any
        if cls in self.examples:
            return f"{definition.name} belongs to another part of a lesson"
        # If the exercise provides a base class, only the origin of the methods that the student must write matters.
        bases = [owner(cls, name) for name in exercise.own] if start else cls.__mro__
        for base in bases:
            if base is not None and (base in self.answers or is_packaged_answer(base)):
                return f"{definition.name} inherits from {base.__name__}, which is an example from a lesson"
        if inherited := exercise.inherited(cls):
            return f"{definition.name} inherits {', '.join(inherited)} from groupkit.textbook.Raft"
        return ""

    def _why_not(self, definition: ClassDefinition) -> str:
        """Returns the reason why this class is not an attempt at the exercise, or "" if it is one."""
        if why := self._why_not_own(definition):
            return why
        exercise, cls = self.exercise, definition.cls
        start = getattr(exercise, "Start", None)
        if start is not None:
            # If ``Start`` is a subclass of ``textbook.Raft``, any other subclass is accepted too. For a class that does
            # not fit, ``unwritten`` returns a message about the missing base class.
            fits = issubclass(cls, start) or (issubclass(cls, Raft) and issubclass(start, Raft))
            return "" if fits else exercise.unwritten(cls).rstrip(".")
        lacking = [name for name in (*exercise.methods, *exercise.attributes) if not _may_have(cls, name)]
        return f"{definition.name} has no {lacking[0]}" if lacking else ""

    def _unwritten(self, definition: ClassDefinition) -> str:
        """Returns a message if this class is still the template, or "" if the student has written something."""
        if why := self.exercise.unwritten(definition.cls):
            return why
        templates = {fingerprint for _, fingerprint in self.template}
        templates |= {fingerprint for name, fingerprint in lesson_classes() if name in self.exercise.names}
        # Even if the body is the same as the template's, the student's work may be in a base class.
        bases = set(definition.cls.__bases__)
        student_classes = {other.cls for other in self.loaded.defined} - self.examples
        if definition.fingerprint in templates and len(bases) == 1 and not bases & student_classes:
            return f"{definition.name} is not written yet."
        return ""

    def _check_loaded(self, names: list[str]) -> None:
        """Raises ``Unclear`` if the last definition of any of these classes failed to load."""
        for name in names:
            if name in self.loaded.broken:
                raise Unclear(f"cannot be loaded: {self.loaded.broken[name]}")

    def _no_solution(self) -> Unclear:
        if not self.latest:
            error = self.loaded.error
            return NoSolution(f"cannot be loaded: {error}" if error else "defines no class that inherits from Node")
        reasons = "; ".join([self._why_not(definition) for definition in self.latest.values()][-4:])
        return NoSolution(f"has no solution to {self.exercise.name}: {reasons}")

    def _request_for_name(self, names: list[str]) -> str:
        """Returns a message that lists these classes, and asks the lecturer to choose one."""
        example = ",".join(["Name"] * len(self.exercise.takes))
        file = Path(self.loaded.path).name
        return (
            f"defines {', '.join(dict.fromkeys(names))}. Specify what to grade, as in {file}:{example} "
            f"(or --class {example} if you are grading all submissions)"
        )


def _may_have(cls: type, name: str) -> bool:
    """Whether instances of the class might have this attribute."""
    with suppress(Exception):
        if hasattr(cls, name) or hasattr(cls(), name):
            return True
    with suppress(Exception):  # __init__ may need a cluster, and may set the attribute through a helper
        if hasattr(Cluster(3, node=cls, record=False)["a"].node, name):
            return True
    methods = [value for base in cls.__mro__ for value in vars(base).values() if hasattr(value, "__code__")]
    return any(name in method.__code__.co_names for method in methods)
