"""Each module of 0.4.0 that defined a public or a pickled name can still be imported, and has its public names."""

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


def test_each_old_module_has_its_public_names():
    assert MODULES["groupkit.cluster.cluster"] == {"Cluster": "groupkit"}
    for path, names in MODULES.items():
        module = import_module(path)
        for name, package in names.items():
            assert getattr(module, name) is getattr(import_module(package), name), f"{path}.{name}"


def test_each_moved_module_is_gone_and_has_successors():
    for path in [*old_pickles.RENAMED, *old_pickles.SPLIT]:
        assert import_module(path).__loader__ is old_pickles.MovedModules, path


@pytest.mark.slow
def test_a_folder_that_has_only_old_bytecode_hides_no_moved_package(tmp_path):
    shutil.copytree(Path(groupkit.__file__).parent, tmp_path / "groupkit")
    for folder in "figure", "figure/headline", "figure/findings", "pictures":
        (tmp_path / "groupkit" / "timeline" / folder / "__pycache__").mkdir(parents=True, exist_ok=True)

    program = (
        "from groupkit.timeline.figure.headline import headline_of\n"
        "from groupkit.timeline.figure.findings.slowdowns import Slowdown\n"
        "from groupkit.timeline.pictures.colours import LIGHT\n"
    )
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)


def test_a_star_import_from_an_old_path():
    names = {}
    exec("from groupkit.runtime.loop import *", names)
    assert {"run", "run_sync"} <= set(names)


def test_a_module_that_never_existed_is_not_found():
    with pytest.raises(ModuleNotFoundError):
        import_module("groupkit.cluster.wen")
