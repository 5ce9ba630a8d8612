"""Prepares the output of the command line for text in any language."""

import io
import sys


def print_any_text() -> None:
    """Print an escape sequence for a character that the encoding lacks. On Windows, a pipe has only 256 characters."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
