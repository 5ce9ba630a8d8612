"""Decides which class of a file is the solution of an exercise, or says why that is not clear."""

from __future__ import annotations

import itertools
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from groupkit.exercises.empty_or_copied import owner
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grading.handed_out import SCAFFOLDS, classes_in, of_lessons
from groupkit.exercises.grading.loading import Defined, Loaded
from groupkit.nodes.node import Node
from groupkit.textbook import Raft

Solution = tuple[Defined, ...]


class Unclear(Exception):
    """A file may have a solution, but it cannot be graded. The text says why."""


class NoSolution(Unclear):
    """A file has no class for this exercise."""


class Choice(NamedTuple):
    """The classes to grade, and ``others`` that the student may have meant. ``unwritten``: why it is no attempt."""

    solution: Solution
    others: tuple[Solution, ...] = ()
    unwritten: str = ""


def choose(exercise: Exercise, loaded: Loaded, names: str = "") -> Choice:
    """The solution in a file. ``names`` are those that the lecturer has stated."""
    classes = _Classes(exercise, loaded)
    return classes.named(names.split(",")) if names else classes.meant()


class _Classes:
    """The classes of one file, as candidates for one exercise."""

    def __init__(self, exercise: Exercise, loaded: Loaded) -> None:
        self.exercise, self.loaded = exercise, loaded
        self.template = classes_in(exercise.begin)
        main = exercise.takes[:1] if len(exercise.takes) > 1 else [name for name, _ in self.template[-1:]]
        self.expected = [*exercise.names, *main]
        self.latest = {one.name: one for one in loaded.defined if one.name not in loaded.broken}
        self.examples = {one.cls for one in loaded.defined if self._is_example(one)}
        self.answers = {  # examples that a solution must not inherit from
            one.cls
            for one in loaded.defined
            if (one.name, one.fingerprint) in of_lessons()
            and one.name not in SCAFFOLDS
            and not one.name.startswith("My")
        }

    def named(self, names: list[str]) -> Choice:
        self._check_loaded(names)
        if len(names) != len(self.exercise.takes) or not set(names) <= set(self.latest):
            raise NoSolution(
                self._question([*self.latest]) if self.latest else "defines no class that inherits from Node"
            )
        return Choice(tuple([self.latest[name] for name in names]), (), self._unwritten(self.latest[names[0]]))

    def meant(self) -> Choice:
        self._check_loaded([*self.expected, *self.exercise.takes[1:]])
        fitting = [one for one in reversed(self.loaded.defined) if not self._why_not(one)]
        written = [one for one in fitting if not self._unwritten(one)]
        if not written:
            self._check_loaded([name for name in self.loaded.broken if name not in dict(of_lessons())])
            if not fitting:
                raise self._nothing()
            first = min(fitting, key=lambda one: one.name not in self.expected)
            return Choice((first,), (), self._unwritten(first))
        checked = [one for one in written if any(one.cls is classes[0] for classes in self._checks())]
        best = [one for one in written if one.name in self.expected][:1] or checked or written
        if len({one.name for one in best}) > 1:
            raise Unclear(self._question([one.name for one in reversed(written)]))
        solution, *others = self._completed(best[0])
        for one in written:
            with suppress(Unclear):
                others += self._completed(one)[:1] if one is not best[0] else []
        return Choice(solution, tuple(others))

    def _checks(self) -> list[tuple[type, ...]]:
        """What the file itself passes to ``check``."""
        return [one for which, one in self.loaded.checked if which is self.exercise and len(one) == len(which.takes)]

    def _completed(self, first: Defined) -> list[Solution]:
        """The solution with this first class, and then those with earlier definitions of its other classes."""
        roles = self.exercise.takes[1:]
        names = {one.cls: one.name for one in self.loaded.defined}
        checked = {tuple([names.get(cls, "") for cls in one[1:]]) for one in self._checks() if one[0] is first.cls}
        rest = [name for name, one in self.latest.items() if not issubclass(first.cls, one.cls) and name != first.name]
        if len(checked) == 1:
            (roles,) = checked
        elif len(roles) == len(rest) == 1:
            roles = (rest[0],)
        if not set(roles) <= set(self.latest):
            raise Unclear(self._question([*self.latest]))
        return [
            (first, *partners)
            for teams in dict.fromkeys([roles, *sorted(checked)])
            for partners in itertools.product(*map(self._versions, teams))
        ]

    def _versions(self, name: str) -> list[Defined]:
        """The classes of this name: the newest first, and an untouched template last."""
        found = [one for one in reversed(self.loaded.defined) if one.name == name]
        return sorted(found, key=lambda one: (one.name, one.fingerprint) in self.template)

    def _is_example(self, one: Defined) -> bool:
        """In a lesson, an example stays one if the student has played with it, but not if it is written anew."""
        if one.name in self.exercise.names:
            return False
        in_lesson = any(name in self.latest for name in self.exercise.names)
        anew = one.cls.__bases__ == (Node,) and (one.name in self.expected or (one.cls,) in self._checks())
        return (one.name, one.fingerprint) in of_lessons() or (
            in_lesson and not anew and one.name in dict(of_lessons())
        )

    def _why_not(self, one: Defined) -> str:
        """Why this class is no attempt at the exercise; "" if it is one."""
        exercise, cls = self.exercise, one.cls
        start = getattr(exercise, "Start", None)
        if cls in self.examples:
            return f"{one.name} belongs to another part of a lesson"
        for base in [owner(cls, name) for name in exercise.own] if start else cls.__mro__:
            if base in self.answers:
                return f"{one.name} inherits from {base.__name__} of a lesson"
        if inherited := exercise.inherited(cls):
            return f"{one.name} inherits {', '.join(inherited)} from groupkit.textbook.Raft"
        if start is not None:
            fits = issubclass(cls, start) or (issubclass(cls, Raft) and issubclass(start, Raft))
            return "" if fits else exercise.unwritten(cls).rstrip(".")
        lacking = [name for name in (*exercise.methods, *exercise.attributes) if not _mentions(cls, name)]
        return f"{one.name} has no {lacking[0]}" if lacking else ""

    def _unwritten(self, one: Defined) -> str:
        """Why this class is still the template; "" if it is more."""
        templates = [*self.template, *[given for given in of_lessons() if given[0] in self.exercise.names]]
        bases = set(one.cls.__bases__)
        own_bases = bases & {base.cls for base in self.loaded.defined} - self.examples
        same = one.fingerprint in [mark for _, mark in templates] and len(bases) == 1 and not own_bases
        return self.exercise.unwritten(one.cls) or (f"{one.name} is not written yet." if same else "")

    def _check_loaded(self, names: list[str]) -> None:
        for name in names:
            if name in self.loaded.broken:
                raise Unclear(f"cannot be loaded: {self.loaded.broken[name]}")

    def _nothing(self) -> Unclear:
        if not self.latest:
            error = self.loaded.error
            return NoSolution(f"cannot be loaded: {error}" if error else "defines no class that inherits from Node")
        reasons = "; ".join([self._why_not(one) for one in self.latest.values()][-4:])
        return NoSolution(f"has no solution of {self.exercise.name}: {reasons}")

    def _question(self, names: list[str]) -> str:
        example = ",".join(["Name"] * len(self.exercise.takes))
        file = Path(self.loaded.path).name
        return f"defines {', '.join(dict.fromkeys(names))}. Name what is to be graded: {file}:{example}"


def _mentions(cls: type, name: str) -> bool:
    """Whether objects of the class may have this attribute."""
    with suppress(Exception):
        if hasattr(cls, name) or hasattr(cls(), name):
            return True
    methods = [value for base in cls.__mro__ for value in vars(base).values() if hasattr(value, "__code__")]
    return any(name in method.__code__.co_names for method in methods)
