"""Tests that each module of 0.4.0 that defined a public or pickled name can still be imported.

The expected modules and names are listed in ``tests/data/0.4.0/modules.json``.
"""

import json
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

import groupkit
from groupkit.internal import old_pickles

# module -> {name that it defined: the public package that offers this name}
MODULES = json.loads((Path(__file__).parents[1] / "data" / "0.4.0" / "modules.json").read_text(encoding="utf-8"))


def test_module_paths_of_0_4_0_still_provide_their_public_names():
    assert MODULES["groupkit.cluster.cluster"] == {"Cluster": "groupkit"}
    for path, names in MODULES.items():
        module = import_module(path)
        for name, package in names.items():
            assert getattr(module, name) is getattr(import_module(package), name), f"{path}.{name}"


def test_each_renamed_or_split_module_is_imported_through_the_compatibility_loader():
    for path in [*old_pickles.RENAMED, *old_pickles.SPLIT]:
        assert import_module(path).__loader__ is old_pickles.MovedModules, path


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


def test_star_import_from_an_old_module_path_provides_its_names():
    names = {}
    exec("from groupkit.runtime.loop import *", names)
    assert {"run", "run_sync"} <= set(names)


def test_importing_a_groupkit_module_that_never_existed_raises_module_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("groupkit.cluster.wen")
