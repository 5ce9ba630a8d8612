"""Tests ``path_lines``, which writes the line of a generated script that sets ``sys.path``.

The tests put fake modules into ``sys.modules``, and expect to find their folders in that line.
"""

import os
import sys
from pathlib import Path
from types import ModuleType

import pytest

from groupkit.codegen import import_paths
from groupkit.codegen.import_paths import path_lines

pytestmark = pytest.mark.further


class Lazy(ModuleType):
    def __getattribute__(self, name):
        raise AssertionError(f"{name} was read, which would load the module")


@pytest.fixture
def load(monkeypatch):
    """Makes a module look as if it had been imported from a folder."""

    def load(name, folder, kind=ModuleType):
        module = kind(name)
        module.__file__ = str(folder / f"{name}.py")
        monkeypatch.setitem(sys.modules, name, module)
        monkeypatch.syspath_prepend(folder)

    return load


def is_in_path_line(folder):
    (line,) = path_lines(["my_protocol"])
    return repr(folder.as_posix()) in line


@pytest.mark.parametrize("kind", [ModuleType, Lazy])
def test_sys_path_line_of_a_generated_script_follows_a_module_that_is_reloaded_from_another_folder(
    load, tmp_path, kind
):
    old, new = tmp_path / "old", tmp_path / "new"
    load("my_protocol", tmp_path)
    assert is_in_path_line(tmp_path) and not is_in_path_line(old)

    load("my_helpers", old, kind)
    assert is_in_path_line(old) and not is_in_path_line(new)

    load("my_helpers", new, kind)
    assert is_in_path_line(new) and not is_in_path_line(old)


@pytest.mark.parametrize("name", ["_sysconfigdata_other_platform", "_vendor_patch"])
def test_sys_path_line_omits_the_standard_library_even_if_python_does_not_list_one_of_its_modules(load, tmp_path, name):
    library = Path(os.__file__).parent
    load("my_protocol", tmp_path)
    load(name, library)
    assert is_in_path_line(tmp_path) and not is_in_path_line(library)


def test_generating_the_sys_path_lines_of_a_script_again_does_not_rescan_all_imported_modules(
    load, tmp_path, monkeypatch
):
    load("my_protocol", tmp_path)
    first, examined = path_lines(["my_protocol"]), set()
    monkeypatch.setattr(import_paths, "is_library", examined.add)
    assert path_lines(["my_protocol"]) == first and examined == {"my_protocol"}
