"""Virtual environments into which tests install the package."""

import json
import os
import subprocess
import sys
from pathlib import Path

from tests.repository import tree

PINS = (tree.ROOT / "constraints.txt").as_uri()  # uv would split a path at its spaces
PINNED = [f"--constraint={PINS}", f"--build-constraint={PINS}"]


def uv(*words: object) -> subprocess.CompletedProcess[str]:
    """Run uv, which ``dev.py`` has installed. It caches packages, so a repeated installation takes only seconds."""
    command = [sys.executable, "-m", "uv", "--quiet", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=600)


class Environment:
    """A new, empty virtual environment in ``folder``."""

    def __init__(self, folder: Path, python: str = sys.executable):
        self.folder, self.python = folder, folder / ("Scripts/python.exe" if os.name == "nt" else "bin/python")
        made = uv("venv", "--python", python, folder)
        assert made.returncode == 0, made.stderr

    def install(self, *what: object) -> str:
        """Install packages. Return the error message, or an empty string on success."""
        done = uv("pip", "install", "--python", self.python, *what)
        return done.stderr.strip() if done.returncode else ""

    def versions(self) -> dict[str, str]:
        """Return the version of each installed package, by name."""
        listed = json.loads(uv("pip", "list", "--format=json", "--python", self.python).stdout)
        return {package["name"]: package["version"] for package in listed}

    def variables(self) -> dict[str, str]:
        """Return the environment variables, with this repository removed from the import path."""
        return {**os.environ, "PYTHONPATH": ""}
