"""Checks that the version number increases with each release. Otherwise, `pip install -U` keeps the old code."""

import hashlib
import re

import pytest

import groupkit
from tests.repository import tree

pytestmark = pytest.mark.release

RELEASES = tree.ROOT / "tests" / "data" / "releases.txt"  # each line has a version and its source's digest


def digest_of_the_source() -> str:
    found = hashlib.sha256()
    for path in sorted(tree.files()):
        name = path.relative_to(tree.ROOT).as_posix()
        if name.startswith(("groupkit/", "widgets/", "notebooks/groupkit_lessons/")):
            found.update(name.encode() + b"\0" + path.read_bytes().replace(b"\r\n", b"\n") + b"\0")
    return found.hexdigest()[:16]


def test_source_changed_after_a_release_has_a_new_version_number():
    """A version counts as released if its heading in the changelog has a date."""
    changelog = (tree.ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    newest = re.search(r"^## (\S+)(?: \((.+)\))?$", changelog, flags=re.MULTILINE)
    assert newest and newest[1] == groupkit.__version__, "CHANGELOG.md begins with the version in groupkit/__init__.py"
    released = dict(line.split() for line in RELEASES.read_text(encoding="utf-8").splitlines())
    line = f"{newest[1]} {digest_of_the_source()}"
    if newest[2]:
        assert newest[1] in released, f"for the release, add this line to {RELEASES.name}: {line}"
    assert released.get(newest[1], line.split()[1]) == line.split()[1], (
        f"groupkit has changed since {newest[1]} was released: raise __version__ in groupkit/__init__.py, "
        "and begin a part for the new version in CHANGELOG.md"
    )
