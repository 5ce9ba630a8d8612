"""The command line: ``groupkit COMMAND`` or ``python -m groupkit COMMAND``.

``COMMANDS`` maps each subcommand to the module that implements it.
"""

from __future__ import annotations

import os
import sys
from importlib import import_module

from groupkit import __version__
from groupkit.internal.console import print_any_text

COMMANDS = {
    "lessons": ("groupkit.lessons", "copy the lessons into a folder"),
    "storm": ("groupkit.experiments.storm.command", "run your protocol or state machine with random faults"),
    "check": ("groupkit.check.__main__", "check whether a recorded history is linearizable"),
    "exercises": ("groupkit.exercises.__main__", "grade a solution to an exercise, or create a notebook with its task"),
    "demo": ("groupkit.demo", "watch a cluster lose its leader, in the terminal"),
}


def main(arguments: list[str]) -> int:
    """Runs the subcommand named by the first argument, and returns the exit status."""
    print_any_text()
    name = arguments[0] if arguments else ""
    if name == "--version":
        print(f"groupkit {__version__}")
        return 0
    if name in COMMANDS:
        module, _ = COMMANDS[name]
        return int(import_module(module).main(arguments[1:]) or 0)
    lines = [f"  {command:10} {purpose}" for command, (_, purpose) in COMMANDS.items()]
    text = "\n".join(
        [
            f"groupkit {__version__}: run, watch and break a Raft cluster.\n",
            "usage: groupkit COMMAND ...\n",
            *lines,
            "\nEach command accepts --help. In a notebook or a script: from groupkit import Cluster",
        ]
    )
    if name in ("", "-h", "--help"):
        print(text)
        return 0
    print(f"there is no command {name!r}\n\n{text}", file=sys.stderr)
    return 2


def script() -> int:
    """The entry point of the installed ``groupkit`` command.

    Like ``python -m groupkit``, it can import modules from the current directory.
    """
    sys.path.append(os.getcwd())
    return main(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
