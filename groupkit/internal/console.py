"""Lets command-line tools print text in any language, and survive a pipe whose reader has gone."""

import errno
import io
import os
import sys
from typing import TextIO


def print_any_text() -> None:
    """Makes ``print`` escape characters that stdout cannot encode. On Windows, a pipe may support only 256 of them."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")


def show(text: str, stream: TextIO | None = None) -> None:
    """Prints a line immediately, by default to stdout. If the stream is a closed pipe, its output is discarded.

    A reader such as ``head`` closes the pipe once it has seen enough. That is not an error, so the command still has to
    write its files and return its usual exit status.
    """
    stream = stream or sys.stdout
    try:
        print(text, file=stream, flush=True)
    except OSError as error:
        is_closed_on_windows = sys.platform == "win32" and error.errno == errno.EINVAL
        if not (isinstance(error, BrokenPipeError) or is_closed_on_windows):
            raise
        # Python flushes the stream again when it exits, and would report the same error then.
        with open(os.devnull, "wb") as nowhere:
            os.dup2(nowhere.fileno(), stream.fileno())
