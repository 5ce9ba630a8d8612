"""Runs nbgrader on a notebook with an exercise. ``STUDENTS`` lists each answer with the points that it must get."""

from __future__ import annotations

import csv
import os
import subprocess
import sys

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_notebook

from tests.repository import tree
from tests.repository.environments import uv

# In the main environment, nbgrader would add menus to JupyterLab and slow down its start. It is therefore installed
# in a separate folder, together with the dependencies that the environment lacks.
PACKAGES = ["nbgrader==0.9.6", "alembic", "mako", "rapidfuzz", "setuptools", "sqlalchemy"]
BEGIN = """from groupkit import exercises


class Mine(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
"""
ANSWER = """
        newest = self.term_at(len(self.log)), len(self.log)
        return term == self.term and self.vote in (None, candidate) and (last_term, last_index) >= newest
"""
CHECK = "result = exercises.vote.check(Mine)\nprint(result)\nresult.points(10)"
STUDENTS = {
    "alice": (ANSWER, 10.0),
    "bob": ("        return term == self.term and self.vote in (None, candidate)", 5.0),
    "carol": ("        return self.votes_for(candidate)", 0.0),
    "dave": (f"        import time; print(time.time()){ANSWER}", 10.0),
    "erin": (f"        import logging; logging.warning('asked by %s', candidate){ANSWER}", 10.0),
}


@pytest.fixture
def nbgrader(tmp_path):
    """Installs nbgrader, and returns a function that runs its commands in the folder of a course."""
    packages, course = tmp_path / "packages", tmp_path / "course"
    course.mkdir()
    (course / "nbgrader_config.py").write_text('get_config().CourseDirectory.course_id = "raft"\n', encoding="utf-8")
    done = uv("pip", "install", "--python", sys.executable, "--no-deps", "--target", packages, *PACKAGES)
    if done.returncode and not os.environ.get("CI"):
        pytest.skip(f"nbgrader cannot be installed here: {done.stderr}")
    assert done.returncode == 0, done.stderr
    path = os.pathsep.join(map(str, [packages, tree.ROOT, tree.ROOT / "widgets"]))

    def run(*arguments):
        command = [sys.executable, "-m", "nbgrader", *arguments]
        env = {**os.environ, "PYTHONPATH": path, "JUPYTER_CONFIG_DIR": str(tmp_path / "config")}
        env["PATH"] = f"{packages / 'bin'}{os.pathsep}{env['PATH']}"  # nbgrader runs the alembic command.
        done = subprocess.run(command, capture_output=True, text=True, cwd=course, env=env, timeout=600)
        assert done.returncode == 0, done.stderr

    run.course = course
    return run


def cell(source, name, **more):
    """Returns a code cell with nbgrader's metadata."""
    kind = {"schema_version": 3, "grade_id": name, "grade": False, "solution": False, "locked": False, "task": False}
    return new_code_cell(source, metadata={"nbgrader": {**kind, **more}})


@pytest.mark.long
@pytest.mark.registry
def test_nbgrader_awards_full_partial_or_no_points_according_to_the_grade(nbgrader):
    answer = f"{BEGIN}        ### BEGIN SOLUTION{ANSWER}        ### END SOLUTION"
    cells = [cell(answer, "vote", solution=True), cell(CHECK, "check", grade=True, locked=True, points=10)]
    python = {"kernelspec": {"name": "python3", "display_name": "Python 3", "language": "python"}}
    source = nbgrader.course / "source" / "ps1"
    source.mkdir(parents=True)
    nbformat.write(new_notebook(cells=cells, metadata=python), source / "vote.ipynb")
    nbgrader("generate_assignment", "ps1")

    for student, (body, _) in STUDENTS.items():
        notebook = nbformat.read(nbgrader.course / "release" / "ps1" / "vote.ipynb", as_version=4)
        assert "newest" not in notebook.cells[0].source and "YOUR CODE HERE" in notebook.cells[0].source
        notebook.cells[0].source = BEGIN + body
        folder = nbgrader.course / "submitted" / student / "ps1"
        folder.mkdir(parents=True)
        nbformat.write(notebook, folder / "vote.ipynb")
    nbgrader("autograde", "ps1")
    nbgrader("export")
    with open(nbgrader.course / "grades.csv", encoding="utf-8") as file:
        points = {row["student_id"]: float(row["score"]) for row in csv.DictReader(file)}
    assert points == {student: points for student, (_, points) in STUDENTS.items()}
