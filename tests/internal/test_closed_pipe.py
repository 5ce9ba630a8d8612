"""Tests that a command finishes its work, with its usual exit status, if nobody reads its output any more."""

import errno
import io
import os
import subprocess
import sys

import pytest

from groupkit.internal.console import show

SOLUTION = """
from groupkit import exercises

class Mine(exercises.vote.Start):
    def grants_vote(self, *_):
        return True
"""
MACHINE = """
from groupkit import Counter

class Mine(Counter):
    pass

def commands(random):
    return Counter.Increment(1)
"""


def closed_pipe():
    reading, writing = os.pipe()
    os.close(reading)
    return open(writing, "w", encoding="utf-8")


def test_closed_pipe_discards_this_line_and_all_later_ones():
    with closed_pipe() as pipe:
        show("first", pipe)
        assert pipe.write("second") == len("second")
        pipe.flush()


def test_full_disk_is_still_an_error():
    class FullDisk(io.StringIO):
        def flush(self):
            raise OSError(errno.ENOSPC, "No space left on device")

    with pytest.raises(OSError, match="No space left"):
        show("text", FullDisk())


@pytest.mark.further
@pytest.mark.parametrize(
    ("arguments", "status", "written"),
    [
        ("check calls.csv", 1, "calls.csv"),
        ("exercises vote class/ann.py --json grade.json", 1, "grade.json"),
        ("exercises class vote class", 0, "grades-files.csv"),
        ("exercises new vote", 0, "vote.ipynb"),
        ("storm machine.py --seeds 1 --workers 1 --json storms.json", 0, "storms.json"),
        ("lessons", 0, "my-lessons/.copied.json"),
    ],
)
def test_command_finishes_although_its_output_is_a_closed_pipe(arguments, status, written, tmp_path):
    (tmp_path / "calls.csv").write_text("client,call,start,end,result\nann,get x,0,1,5\n", encoding="utf-8")
    (tmp_path / "machine.py").write_text(MACHINE, encoding="utf-8")
    (tmp_path / "class").mkdir()
    (tmp_path / "class" / "ann.py").write_text(SOLUTION, encoding="utf-8")
    with closed_pipe() as pipe:
        command = [sys.executable, "-m", "groupkit", *arguments.split()]
        done = subprocess.run(command, cwd=tmp_path, stdout=pipe, stderr=subprocess.PIPE, text=True)
    assert done.returncode == status and (tmp_path / written).exists()
    assert "pipe" not in done.stderr and "Traceback" not in done.stderr
