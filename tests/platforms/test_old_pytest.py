"""Tests the pytest plugin with old versions of pytest, which another project may have pinned.

pytest loads the plugin for every project in an environment, so the plugin must not break unrelated tests.
"""

import subprocess

import pytest

from tests.repository import tree
from tests.repository.environments import PINNED, Environment


@pytest.mark.registry
def test_pytest_plugin_runs_plain_and_seeded_tests_on_pytest_7_4_to_8_1(tmp_path):
    environment = Environment(tmp_path / "venv")
    assert environment.install(*PINNED, tree.ROOT) == ""
    (tmp_path / "test_other.py").write_bytes((tree.ROOT / "tests/platforms/other_project.py").read_bytes())
    for version, pluggy in (("7.4.4", "1.0.0"), ("7.4.4", "1.5.0"), ("8.0.2", "1.5.0"), ("8.1.1", "1.5.0")):
        assert environment.install(f"pytest=={version}", f"pluggy=={pluggy}") == ""
        command = [environment.python, "-m", "pytest"]
        done = subprocess.run(command, cwd=tmp_path, env=environment.variables(), capture_output=True, text=True)
        assert f"pytest-{version}" in done.stdout and "3 passed" in done.stdout, done.stdout + done.stderr
