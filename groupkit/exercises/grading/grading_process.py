"""What the process does that grades one file: it loads the file, chooses the class, and checks it.

It writes down each step before it begins, so that ``file_grading`` knows where a stopped process was.
"""

from __future__ import annotations

import json
import os
import re
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, NamedTuple, NoReturn

from groupkit.exercises.error_texts import line_of
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grade import Grade
from groupkit.exercises.grading.catalogue import look_up
from groupkit.exercises.grading.file_formats import read
from groupkit.exercises.grading.find_solution import NoSolution, Solution, Unclear, choose
from groupkit.exercises.grading.loading import Loaded, nothing
from groupkit.exercises.grading.results import Result, as_result, ungraded

BUSY: Final = 40  # seconds of processor time: many times as much as a check takes
IDLE: Final = 10.0  # seconds in which a solution only waits
SCRATCH: Final = 3.0  # seconds of work, or of waiting, for a statement that defines no class and imports nothing
MEMORY: Final = 2**31  # bytes
MOST_OTHERS: Final = 5  # other attempts in a file that are checked, too


class Job(NamedTuple):
    """``shown``: the file's name in texts. ``folder``: for temporary files. ``skipped``: statements to leave out."""

    exercise: str
    path: str
    shown: str
    names: str
    seed: int
    folder: str
    skipped: Sequence[str] = ()


def judge(
    exercise: Exercise, loaded: Loaded, file: str, names: str = "", seed: int = 1, report: Callable[..., None] = nothing
) -> Result:
    """Grade the solution in a loaded file. ``report`` is called with the classes whose check begins."""
    try:
        solution, others, unwritten = choose(exercise, loaded, names)
    except Unclear as why:
        return ungraded(exercise, f"{file} {why}", file, "nothing" if isinstance(why, NoSolution) else "unclear")
    classes = tuple([one.name for one in solution])
    if unwritten:
        return as_result(replace(exercise.failed(unwritten), classes=classes), file, found="template")
    report(classes=classes)
    grade = replace(exercise.check(*[one.cls for one in solution], seed=seed), classes=classes)
    report()
    if doubt := grade.doubt or _undefined(grade, loaded) or _better(exercise, grade, solution, others, seed):
        return ungraded(exercise, f"{file}: {doubt}", file)
    notes = [f"Not counted: {_label(one)}" for one in others]
    return as_result(grade, file, notes + [f"Left out, because it does not end: {one}" for one in loaded.skipped])


def _undefined(grade: Grade, loaded: Loaded) -> str:
    """Names a definition that the solution needs, and that could not be loaded."""
    for part in grade.parts:
        name = re.search(r"NameError.*name '(\w+)' is not defined", part.text)
        if name and (cause := loaded.undefined.get(name[1]) or loaded.undefined.get("*")):
            return f"{grade.classes[0]} needs {name[1]}, which could not be loaded: {cause}"
    return ""


def _better(exercise: Exercise, grade: Grade, solution: Solution, others: Sequence[Solution], seed: int) -> str:
    """Names another attempt in the file that would get more points."""
    if grade:
        return ""
    advice = "Name the class that is to be graded, or remove the others"
    if len(others) > MOST_OTHERS:
        return f"{_label(solution)} has mistakes, and there are {len(others)} other attempts. {advice}"
    for other in others:
        score = exercise.check(*[one.cls for one in other], seed=seed).score
        if score > grade.score:
            return f"{_label(solution)} would get {grade.score:.0%}, but {_label(other)} {score:.0%}. {advice}"
    return ""


def _label(solution: Solution) -> str:
    return " with ".join([f"{one.name} ({one.place})" for one in solution])


def work() -> None:
    """The main function of the process. Its argument is a ``Job`` as JSON."""
    job = Job(*json.loads(sys.argv[1]))
    _limit()
    sys.path[:] = [one for one in sys.path if one]  # the lecturer's working folder is no part of a submission
    sys.dont_write_bytecode = True
    entry, progress = look_up(job.exercise), _Progress(Path(job.folder, "steps"))
    threading.Thread(target=progress.watch, daemon=True).start()
    folder = Path(job.path).parent
    with suppress(OSError):
        os.chdir(folder)  # as Jupyter does
    loaded = Loaded(job.path, Path(job.folder, "written"), job.skipped, progress.report).load(read(job.path))
    progress.report()
    try:
        result = judge(entry.exercise, loaded, job.shown, job.names, job.seed, progress.report)
    except Exception as error:
        why = f"the check of {job.shown} raised {type(error).__name__}: {error}{line_of(error, with_file=True)}"
        result = ungraded(entry.exercise, why, job.shown)
    progress.end(result=result._replace(imports=loaded.imports()))


def _limit() -> None:
    """Limit what this process can use, where the system allows it."""
    with suppress(ImportError, ValueError, OSError):
        import resource  # not on Windows

        resource.setrlimit(resource.RLIMIT_CPU, (BUSY, BUSY + 5))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))


class _Progress:
    """Writes a line of JSON for each step, and ends the process if a step does not end."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self.report()

    def report(self, **step: Any) -> None:
        self._now = step, time.process_time()
        with open(self._file, "a", encoding="utf-8") as file:
            file.write(json.dumps(step) + "\n")

    def end(self, **step: Any) -> NoReturn:
        self.report(**step)
        os._exit(0)  # threads and open clusters of the student end, too

    def watch(self) -> None:
        used, idle, before = 0.0, 0.0, self._now
        while not threading.Event().wait(0.5):
            now, idle = self._now, idle + 0.5
            if time.process_time() - used > 0.05 or now is not before:
                used, idle, before = time.process_time(), 0.0, now
            step, begun = now
            if step.get("scratch") and max(idle, time.process_time() - begun) >= SCRATCH:
                self.end(**step, why=f"A statement took more than {SCRATCH:g} s.")
            if idle >= IDLE:
                why = f"your code has done nothing for {IDLE:g} s. Does it wait, for example in time.sleep?"
                self.end(**step, why=f"The check was stopped: {why}")
