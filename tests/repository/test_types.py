"""Tests what editors rely on: type annotations that mypy and pyright accept, and the docstrings of ``when()``."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from groupkit import Cluster
from tests.repository.tree import ROOT

PYRIGHT = ROOT / "node_modules" / "pyright" / "index.js"
CHECKERS = {
    "mypy": [sys.executable, "-m", "mypy", "--strict"],
    "pyright": ["node", PYRIGHT, "--pythonpath", sys.executable],
}


@pytest.mark.slow
@pytest.mark.parametrize("checker", CHECKERS)
def test_mypy_and_pyright_accept_a_user_script_outside_the_project(checker, tmp_path):
    if checker == "pyright":  # ``dev.node`` installs it
        subprocess.run([sys.executable, "-c", "import dev; raise SystemExit(dev.node('-v'))"], cwd=ROOT, check=True)
    elif (ROOT / ".mypy_cache").is_dir():  # The cache of `dev.py check` saves analysing the libraries again.
        shutil.copytree(ROOT / ".mypy_cache", tmp_path / ".mypy_cache")
    script = shutil.copy(Path(__file__).with_name("typed_script.py"), tmp_path)
    done = subprocess.run([*CHECKERS[checker], script], cwd=tmp_path, capture_output=True, encoding="utf-8")
    assert done.returncode == 0, done.stdout + done.stderr


def test_docstring_of_the_when_method_lists_every_awaitable_condition():
    cluster = Cluster(1)
    for owner in (cluster, cluster["a"].group):
        assert not [name for name in dir(owner.when()) if name[0] != "_" and f"``{name}(" not in owner.when.__doc__]
