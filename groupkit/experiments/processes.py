"""The pool of worker processes that sweeps and storms share."""

from __future__ import annotations

import logging
import multiprocessing
import os
import shutil
import signal
import sys
import tempfile
import threading
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from multiprocessing.context import SpawnContext, SpawnProcess
from types import FrameType, ModuleType
from typing import Any

from groupkit.experiments.cpu_limits import cores
from groupkit.nodes.folder import Folder

# Starting a worker temporarily changes the environment and other state that all threads of this process share.
_starting = threading.Lock()


class _Worker(SpawnProcess):
    """A worker process that does not re-import the user's script.

    The script therefore needs no ``if __name__ == "__main__"`` guard. cloudpickle sends the worker those parts of the
    script that the scenario uses.
    """

    hash_seed: int | None = None  # the worker's PYTHONHASHSEED, or None to inherit it from the environment

    def start(self) -> None:
        with _starting, _children_allowed():
            self._start_without_script()

    def _start_without_script(self) -> None:
        main, variable = sys.modules["__main__"], os.environ.get("PYTHONHASHSEED")
        if self.hash_seed is not None:  # multiprocessing has no option to set the child's environment
            os.environ["PYTHONHASHSEED"] = str(self.hash_seed)
        sys.modules["__main__"] = ModuleType("__main__")  # multiprocessing looks there for the path of the script
        _hold_interrupts(True)  # inherited by the worker, where Ctrl-C during imports would print a traceback
        try:
            super().start()
        finally:
            sys.modules["__main__"] = main
            if variable is None:
                os.environ.pop("PYTHONHASHSEED", None)
            else:
                os.environ["PYTHONHASHSEED"] = variable
            _hold_interrupts(False)


@contextmanager
def _children_allowed() -> Iterator[None]:
    """Lets a daemonic process, such as a Dask worker, start workers inside the block.

    multiprocessing forbids this because the children would outlive a parent that is terminated. Our workers exit with
    their parent (see ``_end_with_parent``).
    """
    process = multiprocessing.current_process()
    was_daemon = process.daemon
    process.daemon = False
    try:
        yield
    finally:
        process.daemon = was_daemon


def _hold_interrupts(hold: bool) -> None:
    """Blocks or unblocks Ctrl-C in this thread. A blocked signal arrives when it is unblocked."""
    if hasattr(signal, "pthread_sigmask"):  # not on Windows
        signal.pthread_sigmask(signal.SIG_BLOCK if hold else signal.SIG_UNBLOCK, {signal.SIGINT})


class _Workers(SpawnContext):
    """A multiprocessing context that keeps track of its workers so that it can terminate them.

    Workers are spawned rather than forked, because a Jupyter kernel has threads.
    """

    def __init__(self, hash_seed: int | None) -> None:
        super().__init__()
        self._hash_seed = hash_seed
        self._started: list[_Worker] = []

    def Process(self, *arguments: Any, **options: Any) -> _Worker:  # type: ignore[override]
        """Returns a new worker process. The pool calls this method."""
        self._started.append(_Worker(*arguments, **options))
        self._started[-1].hash_seed = self._hash_seed
        return self._started[-1]

    def terminate(self) -> None:
        """Terminates all worker processes immediately."""
        for worker in self._started:
            if worker.is_alive():
                worker.terminate()


@contextmanager
def own_processes(
    runs: int, interruptible: Callable[..., Any] | None = None, hash_seed: int | None = None, count: int | None = None
) -> Iterator[Executor]:
    """Yields a process pool with ``count`` workers (by default, one per core), but no more than ``runs``.

    The workers are terminated when the ``with`` block ends, even after an interrupt. In a worker, Ctrl-C raises
    ``KeyboardInterrupt`` only while the function ``interruptible`` is running. ``hash_seed`` sets the workers'
    ``PYTHONHASHSEED``.
    """
    workers = _Workers(hash_seed)
    with _folder_for_adapters() as folder:
        pool = ProcessPoolExecutor(min(count or cores(), runs), workers, _prepare_worker, (interruptible, folder))
        try:
            yield pool
        finally:
            workers.terminate()  # after an interrupt, some workers may still be busy; the others are idle
            pool.shutdown(cancel_futures=True)


def _folder_for_adapters() -> AbstractContextManager[str | None]:
    """Returns a temporary directory for the files that adapters create in the workers.

    The parent process owns this directory, because a terminated worker cannot clean up after itself.
    """
    try:
        return tempfile.TemporaryDirectory(prefix="groupkit-", dir=Folder.location, ignore_cleanup_errors=True)
    except OSError:  # Most runs need no files, so they also work on a read-only file system.
        return nullcontext()


def _prepare_worker(interruptible: Callable[..., Any] | None, folder: str | None) -> None:
    """Sets up a new worker process. It needs a signal handler, since Ctrl-C reaches all processes of a terminal."""
    from tqdm import tqdm

    Folder.location = folder
    tqdm.set_lock(threading.RLock())  # tqdm's default lock is a semaphore, which a terminated worker would leak
    signal.signal(signal.SIGINT, partial(_interrupt, interruptible))
    _hold_interrupts(False)
    threading.Thread(target=_end_with_parent, daemon=True).start()


def _interrupt(function: Callable[..., Any] | None, signal_number: int, frame: FrameType | None) -> None:
    """Handles Ctrl-C in a worker. Interrupts ``function`` if it is on the call stack, and otherwise does nothing."""
    while function is not None and frame is not None:
        if frame.f_code is function.__code__:
            _silence_asyncio()
            raise KeyboardInterrupt
        frame = frame.f_back


def _silence_asyncio() -> None:
    """Suppresses warnings about an event loop, task or coroutine that an interrupt left partly initialised."""
    logging.getLogger("asyncio").disabled = True
    sys.unraisablehook = lambda unraisable: None
    warnings.filterwarnings("ignore", "coroutine .* was never awaited")


def _end_with_parent() -> None:
    """Exits this worker when its parent exits, for example if a notebook's kernel is killed during a sweep."""
    parent = multiprocessing.parent_process()
    if parent is not None:
        parent.join()
        if Folder.location is not None:
            shutil.rmtree(Folder.location, ignore_errors=True)
        os._exit(1)
