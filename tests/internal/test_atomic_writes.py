"""Tests that files are replaced atomically, so that a failed write leaves the previous contents in place.

The last test checks that text is escaped correctly for SVG files.
"""

import errno
import os
import stat
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from groupkit.internal.whole_files import replacing, write_whole
from groupkit.plain.text import svg_text

posix = pytest.mark.skipif(os.name != "posix", reason="needs links, pipes and permissions")


@pytest.mark.parametrize("error", [OSError(errno.ENOSPC, "No space left on device"), KeyboardInterrupt()])
def test_failed_atomic_write_keeps_the_previous_file_and_leaves_no_temporary_file(tmp_path, error):
    path = tmp_path / "grades.csv"
    write_whole(path, "earlier")
    with pytest.raises(type(error)) as raised, replacing(path) as partial:
        partial.write_bytes(b"half")
        raise error
    assert path.read_bytes() == b"earlier" and list(tmp_path.iterdir()) == [path]
    assert getattr(raised.value, "filename", str(path)) == str(path)


def test_write_whole_error_shows_the_requested_path_rather_than_the_temporary_one(tmp_path):
    with pytest.raises(FileNotFoundError, match=r"run\.json'$"):
        write_whole(tmp_path / "missing" / "run.json", b"")


@posix
def test_write_whole_preserves_symbolic_links_and_file_permissions(tmp_path):
    real, link = tmp_path / ("long" * 62), tmp_path / "link"
    write_whole(real, "earlier")
    real.chmod(0o600)
    link.symlink_to(real)
    write_whole(link, "new")
    assert link.is_symlink() and real.read_bytes() == b"new" and stat.S_IMODE(real.stat().st_mode) == 0o600


@posix
def test_write_whole_writes_into_a_named_pipe_instead_of_replacing_it(tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
    write_whole(pipe, "text")
    assert os.read(reader, 10) == b"text" and pipe.is_fifo()
    os.close(reader)


FULL_DISK = """
import resource, signal, sys
from groupkit import exercises
from groupkit.exercises import __main__ as command
from groupkit.exercises.classroom import class_grading
from groupkit.exercises.grading import file_grading

def grade_all(wanted, found):
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (20, 20))  # no file can grow beyond so many bytes from now on
    return [class_grading.Mark(file_grading.ungraded(exercises.disk, "why"), {})]

class_grading.grade_all = grade_all
sys.exit(command.main(["class", "disk", "class"]))
"""


@posix
@pytest.mark.slow
def test_grading_on_a_full_disk_reports_an_error_and_keeps_the_previous_grades_file(tmp_path):
    (tmp_path / "class").mkdir()
    write_whole(tmp_path / "class" / "ann.py", "x = 1")
    write_whole(tmp_path / "grades.csv", "earlier")
    done = subprocess.run([sys.executable, "-c", FULL_DISK], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 2 and "Free up disk space" in done.stderr and "Traceback" not in done.stderr
    assert (tmp_path / "grades.csv").read_bytes() == b"earlier" and sorted(os.listdir(tmp_path)) == [
        "class",
        "grades.csv",
    ]


def test_svg_text_gives_well_formed_xml_for_control_characters_and_surrogates():
    text = "".join(map(chr, [*range(0x300), 0xD800, 0xDFFF, 0xFFFE, 0xFFFF, 0x1F600]))
    assert ElementTree.fromstring(f'<text id="{svg_text(text)}">{svg_text(text)}</text>').text.endswith("\U0001f600")
    assert svg_text("\x1b[1;31m<red>\x1b[0m") == "&lt;red&gt;"
