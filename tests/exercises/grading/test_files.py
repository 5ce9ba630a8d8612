"""Tests that the grader reads notebooks, exported scripts and text in several encodings, and rejects other files.

The files and the expected messages are written by hand.
"""

from __future__ import annotations

import pytest

from groupkit import exercises
from groupkit.exercises.grading.catalogue import look_up
from groupkit.exercises.grading.file_formats import Unreadable, read
from groupkit.exercises.grading.file_grading import grade_file
from groupkit.exercises.grading.grading_process import judge
from tests.exercises.grading.submitted_files import CODE, notebook

SHOWS = (
    "%matplotlib inline\n!pip install groupkit\nfiles = !ls\nexercises.vote?",
    "leader = await cluster.when().leader_elected()\nleader",
    "result = exercises.vote.check(Mine)\nresult.parts[0].plot();",
    "%%html\n<b>text</b>",
    "my notes: this is no Python",
)
TIMED = "%%time\n" + CODE
EXPORTED = f"""# In[1]:
get_ipython().run_line_magic('matplotlib', 'inline')
get_ipython().run_cell_magic('time', '', {CODE!r})
# In[2]:
await cluster.when().leader_elected()
display(Mine)
"""
GOOD = {
    "vote.py": CODE.encode(),
    "windows.py": CODE.replace("\n", "\r\n").encode("utf-8-sig"),
    "comment.txt": "# Zoë, Łucja\n".encode("cp1250") + CODE.encode(),
    "utf16.txt": CODE.encode("utf-16"),
    "web.py": CODE.replace("    ", "\u00a0   ").encode(),
    "vote.ipynb": notebook(SHOWS[0], CODE, *SHOWS[1:]).encode(),
    "notebook.txt": notebook(TIMED).encode("utf-16"),
    "exported.py": EXPORTED.encode(),
}


@pytest.mark.parametrize("name", GOOD)
def test_solution_class_is_loaded_from_each_supported_file_format_and_encoding(name, load):
    (found,) = load(GOOD[name], name).defined
    assert (found.name, found.cls.__doc__) == ("Mine", "Müller")


BAD = {
    "a.zip": (b"PK\x03\x04 ...", "is a zip archive or an office document: hand in the notebook"),
    "a.ipynb": (b"%PDF-1.7", "is a PDF"),
    "empty.py": (b" \r\n", "is empty"),
    "empty.ipynb": (b"", "is empty"),
    "cut.ipynb": (b'{"cells": [', "is not a valid notebook"),
    "text.ipynb": (notebook().encode(), "has no code cells, or only empty ones"),
    "page.py": (b"<!DOCTYPE html><html>", "is a web page"),
    "bytes.py": (b"\x00\x01\x00\x02", "so it is not a text file"),
    "no_mark.py": (CODE.encode("utf-16-be"), "so it is not a text file in UTF-8"),
}


@pytest.mark.parametrize("name", BAD)
def test_unreadable_submission_gets_a_reason_instead_of_a_score(name, tmp_path):
    path = tmp_path / name
    path.write_bytes(BAD[name][0])
    with pytest.raises(Unreadable, match=BAD[name][1]):
        read(path)
    result = grade_file(look_up("vote"), str(path))
    assert (result.status, result.grade["score"]) == (2, None)
    assert BAD[name][1] in result.grade["error"]


@pytest.mark.slow
def test_error_while_loading_a_submitted_notebook_reports_the_cell_and_line(tmp_path):
    path = tmp_path / "vote.ipynb"
    path.write_text(notebook("x = 1", "\nclass Mine(exercises.vote.Start):\n    pass"), encoding="utf-8")
    result = grade_file(look_up("vote"), str(path))
    assert "cannot be loaded: NameError: name 'exercises' is not defined (cell 3, line 2)." in result.printed
    assert (result.status, result.grade["score"]) == (2, None)


@pytest.mark.slow
def test_name_in_another_encoding_gets_its_cause_instead_of_a_score(tmp_path):
    (tmp_path / "vote.py").write_bytes(f"{CODE}\ngröße = 1\n".encode("cp1252"))
    result = grade_file(look_up("vote"), str(tmp_path / "vote.py"))
    assert (result.status, result.grade["score"]) == (2, None) and "the file is not in UTF-8" in result.grade["error"]


IMPORTS = "from groupkit import Node, exercises\n"
DECISION = "    decision = None\n"
REQUEST = "    def on_client_request(self, request, value): self.answer(request, 'commit')\n"


def test_grader_accepts_a_coordinator_and_a_worker_with_other_class_names(load):
    source = f"{IMPORTS}class Boss(Node):\n{DECISION}{REQUEST}class Clerk(Node):\n{DECISION}"
    assert "votes" in judge(exercises.two_phase_commit, load(source, "mine.py"), "mine.py").printed


def test_grader_asks_for_class_names_if_several_classes_could_be_the_worker(load):
    source = f"{IMPORTS}class A(Node):\n{DECISION}{REQUEST}class B(Node): pass\nclass C(Node): pass\n"
    printed = judge(exercises.two_phase_commit, load(source, "mine.py"), "mine.py").printed
    assert "mine.py defines A, B, C. Specify what to grade, as in mine.py:Name,Name" in printed


def test_grader_names_the_required_base_class_if_the_solution_has_another_one(load):
    source = f"{IMPORTS}class Mine(Node):\n    def grants_vote(self, *values): return True\n"
    assert "Inherit from exercises.vote.Start" in judge(exercises.vote, load(source, "mine.py"), "mine.py").printed


@pytest.mark.parametrize("magic", ["%%time", "%pip install groupkit", "files = !ls"])
@pytest.mark.parametrize("operator, value", [("!=", True), ("%", 3)])
def test_operator_at_the_start_of_a_continuation_line_is_not_treated_as_a_magic(magic, operator, value, load):
    cell = f"{magic}\nfrom groupkit import Node\nclass Mine(Node):\n    value = (\n        7\n        {operator} 4\n)"
    assert [definition.cls.value for definition in load(notebook(cell)).defined] == [value]


def test_submitted_notebook_loads_if_a_magic_has_a_space_after_its_percent_sign(load):
    assert load(notebook("% matplotlib inline\nfrom groupkit import Node\nclass Mine(Node): ...")).defined
