"""Tests the reports on stopped checks, on a solution in the exercise's own file, and on a renamed module."""

import json
import sys
from pathlib import Path

import pytest

from groupkit.exercises.grading import file_grading, grading_process
from groupkit.exercises.grading.catalogue import look_up
from groupkit.exercises.grading.file_grading import grade_file
from tests.exercises.doubling import ADDRESS, EXERCISE, IMPORT, RIGHT, solution

pytestmark = [pytest.mark.further, pytest.mark.usefixtures("course")]


def graded(text, name="mine.py", **options):
    Path(name).write_text(text, encoding="utf-8")
    return grade_file(look_up(ADDRESS), name, **options)


def test_endless_loop_in_one_branch_is_not_graded_and_names_its_line_and_the_passed_parts():
    result = graded(solution("while value == 4: pass", "return 6"), limit=4)
    assert (result.status, result.grade["score"]) == (2, None)
    assert result.printed.startswith("Not graded: mine.py: The check was stopped after 4 s.")
    assert result.printed.endswith("It was at line 4, in twice. These parts had passed: three.")


@pytest.mark.long
def test_endless_loop_is_located_in_a_helper_module_or_a_cell():
    Path("util.py").write_text("def spin():\n    while True: pass\n", encoding="utf-8")
    result = graded(solution("import util", "util.spin()"), limit=4)
    assert result.printed.endswith("It was at util.py, line 2, in spin. No part had passed yet.")
    cells = [{"cell_type": "code", "source": text} for text in ("x = 1", solution("while True: pass"))]
    assert "It was at cell 2, line 4, in twice." in graded(json.dumps({"cells": cells}), "a.ipynb", limit=4).printed


@pytest.mark.parametrize(
    "file, place",
    [
        ("mine.py", "line 2"),
        ("a.ipynb, cell 3", "cell 3, line 2"),
        (str(Path("/a/übung.py").absolute()), "übung.py, line 2"),
        (str(Path("/Zoë/util.py").absolute()), "util.py, line 2"),
    ],
)
def test_running_line_is_the_innermost_one_outside_groupkit(file, place):
    names = {"running_line": grading_process._running_line}
    exec(compile("def prüfe():\n    return running_line()\nfound = prüfe()", file, "exec"), names)
    assert names["found"] == f"{place}, in prüfe"


def test_stopped_check_that_has_printed_much_is_advised_to_print_less():
    result = graded(solution("print('x' * 12 * 10**6)", "while True: pass"), limit=4)
    assert "Your code had printed 12 MB, which takes time: remove the print calls." in result.printed


@pytest.mark.long
def test_loop_that_fills_the_memory_is_not_graded():
    result = graded(solution("self.kept = []", "while value == 3: self.kept.append('x' * value * 10**5)", "return 4"))
    assert result.grade["score"] is None
    assert "more than 2048 MB of memory" in result.printed and "These parts had passed: two." in result.printed


def test_process_that_ends_itself_is_not_graded():
    result = graded(solution("if value == 4: __import__('os')._exit(0)", "return 2 * value"))
    assert result.grade["score"] is None and result.printed.endswith("These parts had passed: two; three.")
    assert "memory" not in result.printed


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGKILL")
def test_process_that_the_system_kills_is_told_about_memory():
    result = graded(solution("import os, signal", "os.kill(os.getpid(), signal.SIGKILL)"))
    assert result.grade["score"] is None and "too much memory" in result.printed


def test_solution_at_the_end_of_the_exercises_own_file_is_graded_with_the_lecturers_tests():
    without_tests = EXERCISE.replace("== 2 * value", "or True")
    result = graded(without_tests + solution("return 6").removeprefix(IMPORT))
    assert [part["passed"] for part in result.grade["parts"]] == [False, True, False]


def test_other_exercise_in_the_same_file_is_not_replaced():
    other = "other = Exercise('other', '', '', parts=PARTS)\n"
    result = graded(EXERCISE + other + solution("return 2 * value * (other.name == 'other')").removeprefix(IMPORT))
    assert result.grade["score"] == 1


def test_file_whose_module_was_renamed_by_canvas_is_told_which_file_to_rename():
    Path("util-2.py").write_text("TWO = 2", encoding="utf-8")
    result = graded("import util\n" + RIGHT.replace("2 *", "util.TWO *"))
    assert "No module named 'util'" in result.printed
    assert result.printed.endswith(". If util-2.py is that module, rename it to util.py.")


@pytest.mark.parametrize(
    "file, hinted",
    [("bo_102_7_mine.py", "bo_102_8_util-1.py"), ("ann_101_5_mine.py", "ann_101_6_util.py"), ("cy_103_9_mine.py", "")],
)
def test_renamed_module_is_looked_for_only_among_the_students_own_files(file, hinted, course):
    for name in ("ann_101_6_util.py", "bo_102_8_util-1.py", "cy_103_10_utilities.py"):
        (course / name).touch()
    hint = file_grading._renamed_module_hint(course / file, "No module named 'util'")
    assert hint == (hinted and f"If {hinted} is that module, rename it to util.py")
