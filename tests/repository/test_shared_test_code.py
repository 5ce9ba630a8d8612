"""Tests share code through modules that are named after their subject, and never by importing each other.

Otherwise, renaming a test file or one of its helpers would break tests in other folders.
"""

import re

import pytest

from tests.repository import tree

# This file runs two tests of callbacks again, in kernels that have applied nest-asyncio.
DELIBERATE_REUSE = [("tests/runtime/event_loop/test_nesting.py", "tests.widgets.bindings.test_callbacks")]


@pytest.mark.habit
def test_no_module_imports_a_test_file():
    test_files = {path.stem for path in tree.sources("tests") if path.name.startswith("test_")}
    found = [
        (tree.name_of(path), name)
        for path in tree.sources("tests", "benchmarks", "docs")
        if test_files.intersection(re.findall(r"test_\w+", path.read_text(encoding="utf-8")))  # Parsing is slow.
        for _, name in tree.imports(tree.parse(path))
        if name.startswith("tests.") and not test_files.isdisjoint(name.split("."))
    ]
    assert found == DELIBERATE_REUSE, "move the shared code into a module that is named after its subject"
