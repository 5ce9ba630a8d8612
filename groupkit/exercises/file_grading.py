"""Grades a file in a process of its own, which can be stopped whatever the solution does."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import psutil

from groupkit import exercises
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.file_formats import Unreadable, read
from groupkit.exercises.find_solution import Loaded, chosen
from groupkit.exercises.grade import Grade

ALL: Final = {name: one for name in exercises.__all__ if isinstance(one := getattr(exercises, name), Exercise)}
LIMIT: Final = 60.0  # seconds of wall time for one file
BUSY: Final = 20  # seconds of processor time: many times as much as a check takes
IDLE: Final = 10.0  # seconds in which a solution only waits
MEMORY: Final = 2**31  # bytes
FAILED, WRONG_USE = 1, 2


class Result(NamedTuple):
    """``status``: the exit status. ``printed``: for a person. ``grade``: as JSON. ``file``: what was graded."""

    status: int
    printed: str
    grade: dict[str, Any]
    file: str = ""


def as_result(grade: Grade, status: int = FAILED, file: str = "") -> Result:
    """The result that belongs to a grade."""
    parts = [{"name": part.name, "passed": part.passed, "text": part.text} for part in grade.parts]
    data = {"exercise": grade.exercise, "passed": bool(grade), "score": grade.score, "parts": parts}
    if grade.taken:
        data["taken"] = list(grade.taken)
    return Result(0 if grade else status, str(grade), data, file)


def ungraded(exercise: Exercise, why: str, file: str = "") -> Result:
    """The result of a file that cannot be graded: no points, which are not 0 points."""
    data = {"exercise": exercise.name, "passed": False, "score": None, "parts": [], "error": why}
    return Result(WRONG_USE, f"Not graded: {why}.", data, file)


# -- in this process


def grade_file(exercise: Exercise, files: list[str], names: str = "", seed: int = 1, limit: float = LIMIT) -> Result:
    """Grade the first of the files that has a solution, in at most ``limit`` seconds."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        file = os.path.join(folder, "result.json")
        work = "from groupkit.exercises.file_grading import work; work()"
        command = [sys.executable, "-c", work, exercise.name, names, str(seed), file, *files]
        why = _run(command, limit)
        with suppress(OSError):
            return Result(*json.loads(Path(file).read_text(encoding="utf-8")))
    return as_result(exercise.failed(why), file=files[0])


def _run(command: list[str], limit: float) -> str:
    """Run a command until it ends or must be stopped. Returns why it has no result, if that is so."""
    env = {**os.environ, "PYTHONHASHSEED": "0", "MPLBACKEND": "Agg", "OPENBLAS_NUM_THREADS": "1"}
    env.update(PYTHONUTF8="1", PYTHONIOENCODING="utf-8:replace")  # a grade must not depend on the system's encoding
    silent: Any = subprocess.DEVNULL
    process = subprocess.Popen(
        command, stdin=silent, stdout=silent, stderr=silent, env=env, start_new_session=os.name == "posix"
    )
    try:
        why = _wait(process, limit)
    finally:
        _stop(process)
    if why:
        return why
    status = process.returncode
    if sys.platform != "win32" and status == -signal.SIGXCPU:
        return f"The check was stopped after {BUSY} s of work. Is there a loop in your code that never ends?"
    return f"The check ended without a result (exit status {status}). Does your code end the process?"


def _wait(process: subprocess.Popen[bytes], limit: float) -> str:
    """Wait until the process ends (""), or until it must be stopped (why).

    Memory is measured from here, because only Linux enforces the limit that the process sets for itself.
    """
    end = time.monotonic() + limit
    while time.monotonic() < end:
        with suppress(subprocess.TimeoutExpired):
            process.wait(0.2)
            return ""
        with suppress(psutil.Error):
            if sum(one.memory_info().rss for one in _with_children(process)) > MEMORY:
                return f"Your code has used more than {MEMORY >> 20} MB of memory. Does a list keep growing?"
    return f"The check was stopped after {limit:g} s. Is there a loop in your code that never ends?"


def _with_children(process: subprocess.Popen[bytes]) -> list[psutil.Process]:
    """The process and all that it has started. On Windows, the Python of an environment starts the real one."""
    try:
        first = psutil.Process(process.pid)
        return [first, *first.children(recursive=True)]
    except psutil.Error:
        return []


def _stop(process: subprocess.Popen[bytes]) -> None:
    """Stop the process and all that it has started."""
    with suppress(OSError):
        if sys.platform == "win32":
            for child in _with_children(process)[1:]:
                with suppress(psutil.Error):
                    child.kill()
            process.kill()
        else:
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()


# -- in the other process


def work() -> None:
    """What the other process does."""
    name, names, seed, file, *files = sys.argv[1:]
    _limit()
    threading.Thread(target=_watch, args=(ALL[name], files[0], file), daemon=True).start()
    _end(file, graded(ALL[name], files, names, int(seed)))


def _end(file: str, result: Result) -> None:
    """Write the result, and end this process."""
    complete = Path(f"{file}.{threading.get_ident()}")  # the process may be stopped while it writes
    complete.write_text(json.dumps(result), encoding="utf-8")
    os.replace(complete, file)
    os._exit(0)  # threads and open clusters of the student end, too


def _limit() -> None:
    """Limit what this process can use, where the system allows it."""
    with suppress(ImportError, ValueError, OSError):
        import resource  # not on Windows

        resource.setrlimit(resource.RLIMIT_CPU, (BUSY, BUSY + 5))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))


def _watch(exercise: Exercise, path: str, file: str) -> None:
    """End this process if it only waits: ``time.sleep``, or a lock that is never released."""
    used, since = time.process_time(), time.monotonic()
    while time.monotonic() - since < IDLE:
        time.sleep(0.5)
        if time.process_time() - used > 0.1:
            used, since = time.process_time(), time.monotonic()
    why = f"The check was stopped: your code has done nothing for {IDLE:g} s. Does it wait, for example in time.sleep?"
    _end(file, as_result(exercise.failed(why), file=path))


def graded(exercise: Exercise, files: list[str], names: str, seed: int) -> Result:
    """Grade the first file that has a solution. If none has one, say what is wrong with the first file."""
    results: list[Result] = []
    for path in files:
        try:
            blocks = read(path)
        except (Unreadable, OSError) as error:
            results.append(ungraded(exercise, str(error), path))
            continue
        loaded = Loaded(path, blocks)
        solution, why = chosen(exercise, loaded.classes, names, os.path.basename(path))
        if solution:
            return as_result(exercise.check(*solution, seed=seed), file=path)
        if loaded.error and not loaded.classes:
            text = f"{path} cannot be loaded: {loaded.error}."
            results.append(as_result(exercise.failed(text), file=path))
        else:
            results.append(as_result(exercise.failed(f"{path} {why}"), WRONG_USE, path))
    return min(results, key=lambda result: result.grade["score"] is None)
