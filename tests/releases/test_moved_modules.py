"""Tests the import hooks that let pickles of earlier releases find classes whose modules have moved."""

import pickle
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import groupkit
from groupkit import exercises
from groupkit.internal import old_pickles


def test_each_renamed_or_split_module_is_imported_through_the_compatibility_loader():
    for path in [*old_pickles.RENAMED, *old_pickles.SPLIT]:
        assert import_module(path).__loader__ is old_pickles.MovedModules, path


@pytest.mark.parametrize(
    ("module", "kind"),
    [("groupkit.cluster.replay", groupkit.ReplayDiverged), ("groupkit.exercises.runs", exercises.Mistake)],
)
def test_pickled_exception_loads_from_the_module_that_defined_it_in_0_4_0(module, kind):
    error = pickle.loads(f"c{module}\n{kind.__name__}\n(Vtext\ntR.".encode())
    assert type(error) is kind and "text" in str(error)


@pytest.mark.parametrize(
    "name",
    [
        "AppFailureWarning",
        "AppReplacedWarning",
        "ReadingWarning",
        "NotAwaitedWarning",
        "OversightWarning",
        "PredicateWarning",
    ],
)
def test_pickled_warning_loads_although_its_class_is_no_longer_public(name):
    warning = pickle.loads(f"cgroupkit.internal.warning_types\n{name}\n(Vtext\ntR.".encode())
    assert repr(warning) == f"{name}('text')"
    assert not hasattr(groupkit, name)


@pytest.mark.slow
def test_leftover_pycache_folder_does_not_hide_a_moved_package(tmp_path):
    shutil.copytree(Path(groupkit.__file__).parent, tmp_path / "groupkit")
    for folder in "figure", "figure/headline", "figure/findings", "pictures":
        (tmp_path / "groupkit" / "timeline" / folder / "__pycache__").mkdir(parents=True, exist_ok=True)

    program = (
        "from groupkit.timeline.figure.headline import headline_of\n"
        "from groupkit.timeline.figure.findings.slowdowns import Slowdown\n"
        "from groupkit.timeline.pictures.colours import LIGHT\n"
    )
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)


def test_importing_a_groupkit_module_that_never_existed_raises_module_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("groupkit.cluster.wen")
