"""Grades a file in a process of its own, which can be stopped whatever the solution does.

The process (``grading_process.py``) appends a line of JSON to the file ``steps`` before each step. When it has ended or
was stopped, the last line shows how far it came:

- ``result``: it has finished.
- ``classes``: it was stopped while it checked these classes. The solution fails every part.
- ``statement``: it was stopped while it loaded this statement. A new process tries again without the statement.
- Anything else: the file is not graded.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from threading import Event
from typing import Any, Final

import psutil

from groupkit.exercises.grading.catalogue import Entry
from groupkit.exercises.grading.file_formats import Unreadable, read
from groupkit.exercises.grading.grading_process import CPU_SECONDS, MEMORY, Job
from groupkit.exercises.grading.results import FileResult, as_result, ungraded

LIMIT: Final = 60.0  # seconds of wall time for one file
MOST_SKIPPED: Final = 4  # statements that are left out because they do not end
PROCESS_CODE: Final = "from groupkit.exercises.grading.grading_process import work; work()"


def grade_file(
    entry: Entry,
    path: str,
    names: str = "",
    seed: int = 1,
    limit: float = LIMIT,
    shown: str = "",
    ended: Event | None = None,
) -> FileResult:
    """Grades one file, and takes at most ``limit`` seconds for each attempt.

    ``names`` are the classes to grade, with commas between them. Without them, ``find_solution.py`` looks for the
    student's solution. ``shown`` is the name of the file in messages, by default ``path``. A caller can stop a worker
    thread, which gets no Ctrl-C, by setting ``ended``: this function then raises ``KeyboardInterrupt``.
    """
    exercise, shown = entry.exercise, shown or path
    try:
        read(path, shown)
    except (Unreadable, OSError) as error:
        return ungraded(exercise, str(error), shown, "unreadable")
    skipped: dict[str, str] = {}  # the place of a statement -> why it was stopped
    while True:
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            job = Job(entry.address, os.path.abspath(path), shown, names, seed, folder, [*skipped])
            why = _run([sys.executable, "-c", PROCESS_CODE, json.dumps(job)], limit, ended)
            step = _last_step(Path(folder, "steps"))
        why = step.get("why", why)  # a process that stops itself, for example when it is idle, writes its own reason
        if "result" in step:
            result = FileResult(*step["result"])
            found_no_solution = result.content == "nothing"
            if found_no_solution and skipped:
                # The solution may need a skipped statement. So report why one was stopped, not that a class is missing.
                return ungraded(exercise, f"{shown} cannot be loaded. {min(skipped.values())}", shown)
            return result
        if "classes" in step:
            return as_result(replace(exercise.failed(why), classes=tuple(step["classes"])), shown)
        if "statement" not in step or step["statement"] in skipped or len(skipped) == MOST_SKIPPED:
            return ungraded(exercise, f"{shown}: {why}", shown)
        skipped[step["statement"]] = why


def _last_step(file: Path) -> dict[str, Any]:
    with suppress(OSError, ValueError, IndexError):
        return dict(json.loads(file.read_text(encoding="utf-8").splitlines()[-1]))
    return {}


def _run(command: list[str], limit: float, ended: Event | None) -> str:
    """Runs a command until it ends or must be stopped. Returns the reason to give if it has left no result."""
    env = {**os.environ, "PYTHONHASHSEED": "0", "MPLBACKEND": "Agg", "OPENBLAS_NUM_THREADS": "1"}
    env.update(PYTHONUTF8="1", PYTHONIOENCODING="utf-8:replace")  # a grade must not depend on the system's encoding
    silent: Any = subprocess.DEVNULL
    process = subprocess.Popen(
        command, stdin=silent, stdout=silent, stderr=silent, env=env, start_new_session=os.name == "posix"
    )
    try:
        why = _wait(process, limit, ended)
    finally:
        _stop(process)
    if why:
        return why
    status = process.returncode
    if sys.platform != "win32" and status == -signal.SIGXCPU:
        return f"The check was stopped after {CPU_SECONDS} s of work. Is there a loop in your code that never ends?"
    return f"The check ended without a result (exit status {status}). Does your code end the process?"


def _wait(process: subprocess.Popen[bytes], limit: float, ended: Event | None) -> str:
    """Waits until the process ends, and returns "". If it must be stopped before that, returns the reason.

    Memory is measured from here, because only Linux enforces the limit that the process sets for itself.
    """
    end = time.monotonic() + limit
    while time.monotonic() < end:
        if ended is not None and ended.is_set():
            raise KeyboardInterrupt
        with suppress(subprocess.TimeoutExpired):
            process.wait(0.2)
            return ""
        with suppress(psutil.Error):
            if sum(member.memory_info().rss for member in _with_children(process)) > MEMORY:
                return f"Your code has used more than {MEMORY >> 20} MB of memory. Does a list keep growing?"
    return f"The check was stopped after {limit:g} s. Is there a loop in your code that never ends?"


def _with_children(process: subprocess.Popen[bytes]) -> list[psutil.Process]:
    """Returns the process and all that it has started. On Windows, an environment's Python starts the real one."""
    try:
        first = psutil.Process(process.pid)
        return [first, *first.children(recursive=True)]
    except psutil.Error:
        return []


def _stop(process: subprocess.Popen[bytes]) -> None:
    """Stops the process and all that it has started."""
    with suppress(OSError):
        if sys.platform == "win32":
            for child in _with_children(process)[1:]:
                with suppress(psutil.Error):
                    child.kill()
            process.kill()
        else:
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()
