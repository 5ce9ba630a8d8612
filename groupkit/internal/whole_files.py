"""Writes files atomically, so that a full disk or an interrupt leaves the existing file unchanged."""

import errno
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def replacing(path: str | os.PathLike[str]) -> Iterator[Path]:
    """Yields a temporary path to write to, and moves that file to ``path`` if the block succeeds.

    Symbolic links and the permissions of the existing file are preserved. An ``OSError`` about the temporary file is
    reported with ``path`` as its file name.
    """
    if os.path.exists(path) and not os.path.isfile(path):  # write directly to a pipe or a device
        yield Path(path)
        return
    target = Path(os.path.realpath(path) if os.path.islink(path) else path)
    if target.exists() and not os.access(target, os.W_OK):
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), os.fspath(path))
    partial = target.with_name(f".{os.urandom(4).hex()}.part")  # several processes may write the same file
    try:
        yield partial
        with open(partial, "rb+") as file:
            os.fsync(file.fileno())  # some file systems do not report a full disk until this call
        with suppress(OSError):  # there is no earlier file, or the file system has no permissions
            shutil.copymode(target, partial)
        os.replace(partial, target)
    except OSError as error:
        if error.errno is None or error.filename not in (None, partial, str(partial)):
            raise
        raise OSError(error.errno, error.strerror, os.fspath(path)) from None
    finally:
        with suppress(OSError):
            partial.unlink()


def write_whole(path: str | os.PathLike[str], content: str | bytes) -> None:
    """Atomically writes ``content`` to the file ``path``. Text is encoded as UTF-8."""
    with replacing(path) as partial:
        if isinstance(content, str):
            partial.write_text(content, encoding="utf-8", errors="backslashreplace")
        else:
            partial.write_bytes(content)
