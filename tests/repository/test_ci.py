"""Tests that the CI script retries only browser tests, and lists those that it has retried."""

import os
import subprocess
import sys

import pytest

from tests.repository import tree

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="the script needs bash")]

TESTS = """
import pathlib, pytest

@pytest.mark.browser
def test_page(): pass

def test_plain(): pass

@pytest.mark.{mark}
def test_unsteady():
    with open("tries", "ab") as file:
        file.write(b"x")
        assert file.tell() > {failures}
"""


@pytest.mark.parametrize(
    "mark, failures, status, tries", [("slow", 1, 1, 1), ("browser", 1, 0, 2), ("browser", 2, 1, 2)]
)
def test_ci_retries_a_failed_test_once_only_if_it_is_a_browser_test(tmp_path, mark, failures, status, tries):
    (tmp_path / "test_it.py").write_text(TESTS.format(mark=mark, failures=failures), encoding="utf-8")
    command = ["bash", tree.ROOT / ".ci" / "tests", sys.executable, "-m", "pytest", "-p", "xdist.plugin"]
    env = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)
    assert (done.returncode, (tmp_path / "tries").stat().st_size) == (status, tries), done.stdout
    assert done.stdout.endswith("second try:\ntest_it.py::test_unsteady\n") == (tries == 2)
