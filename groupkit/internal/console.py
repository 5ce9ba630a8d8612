"""Configures standard output so that command-line tools can print text in any language."""

import io
import sys


def print_any_text() -> None:
    """Makes ``print`` escape characters that stdout cannot encode. On Windows, a pipe may support only 256 of them."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
