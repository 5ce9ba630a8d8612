"""Tests that `groupkit lessons` copies the lessons, their data and the pages that they link to, and updates them."""

import re
from urllib.parse import unquote

import nbformat
import pytest

from groupkit import lesson_files, lessons
from groupkit.__main__ import main
from tests.repository import tree

pytestmark = pytest.mark.further


def text_of(path) -> str:
    if path.suffix == ".md":
        return path.read_text(encoding="utf-8")
    return "\n".join(cell.source for cell in nbformat.read(path, as_version=4).cells if cell.cell_type == "markdown")


@pytest.mark.parametrize("options", [[], ["--teacher"]])
def test_lessons_command_copies_all_lessons_and_every_link_points_to_a_copied_file(options, tmp_path, capsys):
    folder = tmp_path / "course" / "José"
    assert main(["lessons", str(folder), *options]) == 0
    assert {path.name for path in folder.glob("*.ipynb")} == {path.name for path in tree.ROOT.glob("notebooks/*.ipynb")}
    assert {path.name for path in folder.glob("*.md")} == ({"README.md", "answers.md"} if options else set())
    assert any("**Marking:**" in text_of(path) for path in folder.rglob("*.md")) == bool(options), "the answers"
    targets = [
        (path.parent / unquote(link)).resolve()
        for path in [*folder.glob("*.ipynb"), *folder.rglob("*.md")]
        for link in re.findall(r"\]\((?!https?:)([^)#\s]+\.\w+)[)#]", text_of(path))
    ]
    assert targets and [path for path in targets if not (path.is_file() and path.is_relative_to(folder))] == []
    assert main(["lessons", str(folder), *options]) == 0
    assert "New or corrected files: 0." in capsys.readouterr().out


def test_lessons_copy_includes_data_and_linked_pages_and_keeps_edited_files(tmp_path):
    source = "[page](../docs/a.md#top) [code](../dev.py) `calls[0](x)`"
    files = {
        "notebooks/01.ipynb": nbformat.writes(nbformat.v4.new_notebook(cells=[nbformat.v4.new_markdown_cell(source)])),
        "notebooks/data/calls.csv": "old",
        "notebooks/.ipynb_checkpoints/01.ipynb": "",
        "docs/a.md": "[back](../notebooks/01.ipynb)",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    mine, said = tmp_path / "mine", []
    assert lessons.copy(tmp_path, mine, said.append) == 3
    assert text_of(mine / "01.ipynb") == "[page](docs/a.md#top) code `calls[0](x)`"
    assert text_of(mine / "docs/a.md") == "[back](../01.ipynb)"
    (mine / "data/calls.csv").write_bytes(b"mine")
    for name in ("notebooks/data/calls.csv", "docs/a.md"):
        (tmp_path / name).write_bytes(b"new")
    assert lessons.copy(tmp_path, mine, said.append) == 1
    assert (mine / "data/calls.csv").read_bytes() == b"mine" and (mine / "docs/a.md").read_bytes() == b"new"
    assert len(said) == 1 and said[0].startswith("data/calls.csv has a new version,")


def test_lessons_copy_removes_renamed_lessons_only_if_they_are_unedited(tmp_path):
    old, folder, said = tmp_path / "old", tmp_path / "mine", []
    (old / "notebooks").mkdir(parents=True)
    for name in ["01_first_group.ipynb", *lessons.FORMER_NAMES]:
        nbformat.write(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(name)]), old / "notebooks" / name)
    folder.mkdir()
    for original, content in lesson_files.contents(old, teacher=False).items():
        (folder / original.removeprefix("notebooks/")).write_bytes(content)
    solved = nbformat.read(folder / "10_paxos.ipynb", as_version=4)
    solved.cells.append(nbformat.v4.new_code_cell("my_answer = 42"))
    nbformat.write(solved, folder / "10_paxos.ipynb")
    (folder / "02_play.ipynb").write_bytes(b"half a file")
    (folder / "16_what_if.ipynb").rename(folder / "my_what_if.ipynb")
    kept = {name: (folder / name).read_bytes() for name in ("10_paxos.ipynb", "02_play.ipynb", "my_what_if.ipynb")}

    lessons.copy(tree.ROOT, folder, said.append)

    course = {path.name for path in tree.ROOT.glob("notebooks/*.ipynb")}
    assert {path.name for path in folder.glob("*.ipynb")} == course | set(kept)
    assert {name: (folder / name).read_bytes() for name in kept} == kept
    assert set(lessons.FORMER_NAMES.values()) <= course
    assert "10_paxos.ipynb has been replaced by 17_paxos.ipynb. You have changed your copy, so it was kept." in said
    assert sum(line.endswith("it was removed.") for line in said) == len(lessons.FORMER_NAMES) - 3 == len(said) - 2


def test_lessons_copy_keeps_updating_teacher_pages_that_were_copied_earlier(tmp_path):
    (tmp_path / "notebooks").mkdir()
    for name in lesson_files.FOR_TEACHERS:
        (tmp_path / name).write_bytes(b"old")
    mine = tmp_path / "mine"
    lessons.copy(tmp_path, mine, print, teacher=True)
    (mine / "answers.md").unlink()
    (tmp_path / "notebooks/README.md").write_bytes(b"new")
    lessons.copy(tmp_path, mine, print)
    assert (mine / "README.md").read_bytes() == b"new" and not (mine / "answers.md").exists()


@pytest.mark.parametrize(
    "folder, message",
    [
        ("dev.py", "is a file: choose a folder"),
        ("dev.py/a", "cannot be copied"),
        ("notebooks", "contains the original lessons"),
    ],
)
def test_lessons_command_rejects_a_file_or_the_original_folder_as_destination(folder, message, capsys):
    with pytest.raises(SystemExit):
        main(["lessons", str(tree.ROOT / folder)])
    assert message in capsys.readouterr().err
