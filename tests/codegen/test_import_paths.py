"""The line of a printed script that sets ``sys.path``."""

import sys
from types import ModuleType

import pytest

from groupkit.codegen import import_paths
from groupkit.codegen.import_paths import path_lines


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


def names(folder):
    (line,) = path_lines(["my_protocol"])
    return repr(folder.as_posix()) in line


@pytest.mark.parametrize("kind", [ModuleType, Lazy])
def test_it_follows_a_module_that_is_loaded_again_from_another_folder(load, tmp_path, kind):
    old, new = tmp_path / "old", tmp_path / "new"
    load("my_protocol", tmp_path)
    assert names(tmp_path) and not names(old)

    load("my_helpers", old, kind)
    assert names(old) and not names(new)

    load("my_helpers", new, kind)
    assert names(new) and not names(old)


def test_a_second_call_does_not_examine_all_modules_again(load, tmp_path, monkeypatch):
    load("my_protocol", tmp_path)
    first, examined = path_lines(["my_protocol"]), set()
    monkeypatch.setattr(import_paths, "is_library", examined.add)
    assert path_lines(["my_protocol"]) == first and examined == {"my_protocol"}
