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
    """Run uv, which ``dev.py`` has installed. It keeps packages, so that the second time takes seconds."""
    command = [sys.executable, "-m", "uv", "--quiet", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=600)


class Environment:
    """A new environment in ``folder``, without any package."""

    def __init__(self, folder: Path):
        self.folder, self.python = folder, folder / ("Scripts/python.exe" if os.name == "nt" else "bin/python")
        made = uv("venv", "--python", sys.executable, folder)
        assert made.returncode == 0, made.stderr

    def install(self, *what: object) -> str:
        """Returns the error, or ""."""
        done = uv("pip", "install", "--python", self.python, *what)
        return done.stderr.strip() if done.returncode else ""

    def versions(self) -> dict[str, str]:
        """The version of each package."""
        listed = json.loads(uv("pip", "list", "--format=json", "--python", self.python).stdout)
        return {package["name"]: package["version"] for package in listed}

    def variables(self) -> dict[str, str]:
        """The environment variables without the path to this repository."""
        return {**os.environ, "PYTHONPATH": ""}
