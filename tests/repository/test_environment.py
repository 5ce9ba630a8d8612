"""Checks that environment.yml, constraints.txt and dev.py agree with pyproject.toml on packages and versions."""

import re
import tomllib
from itertools import chain
from types import SimpleNamespace

import pytest
import yaml
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name

from tests.repository import tree

pytestmark = pytest.mark.habit

PROJECT = tomllib.loads((tree.ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
ENVIRONMENT = yaml.safe_load((tree.ROOT / "environment.yml").read_text(encoding="utf-8"))
FROM_PIP = ENVIRONMENT["dependencies"][-1]["pip"]

# Packages with other names in conda: matplotlib without a desktop toolkit, and an extra that is a separate package.
CONDA_NAMES = {"matplotlib": ["matplotlib-base"], "dask[distributed]": ["dask-core", "distributed"]}
CONDA_NAMES["tzdata"] = ["python-tzdata"]  # conda's tzdata is not a Python package.
MATCH_SPEC = re.compile(r"(?P<name>[a-z0-9][a-z0-9._-]*)(?: (?P<version>[<>=!~0-9.,*]+))?")


def pyproject_requirements() -> dict[str, SpecifierSet]:
    """Return the versions of each package that pyproject.toml requires at run time, by its conda name."""
    found = {"python": SpecifierSet(PROJECT["requires-python"])}
    extras = PROJECT["optional-dependencies"]
    for line in PROJECT["dependencies"] + extras["dask"] + extras["lab"]:
        requirement = Requirement(line)
        options = f"[{','.join(sorted(requirement.extras))}]" if requirement.extras else ""
        name = requirement.name.lower()
        for conda_name in CONDA_NAMES.get(name + options, [name]):
            found[conda_name] = requirement.specifier
    return found


def conda_requirements() -> dict[str, SpecifierSet]:
    """Return the versions of each package in environment.yml, except for pip, which is only a tool."""
    found = {requirement.name: requirement.specifier for requirement in map(Requirement, FROM_PIP[:-1])}
    for line in ENVIRONMENT["dependencies"]:
        if isinstance(line, str) and line != "pip":
            match = MATCH_SPEC.fullmatch(line)
            assert match, f"not a plain match-spec: {line!r}"
            found[match["name"]] = SpecifierSet(match["version"] or "")
    return found


def test_environment_yml_requires_the_same_packages_as_pyproject_toml():
    assert conda_requirements() == pyproject_requirements()


def test_environment_yml_installs_groupkit_in_editable_mode_and_uses_conda_forge():
    assert FROM_PIP[-1] == "-e ."
    assert ENVIRONMENT["name"] == PROJECT["name"]
    assert ENVIRONMENT["channels"] == ["conda-forge"]


def test_every_runtime_dependency_has_a_lower_bound_and_no_upper_bound():
    for line in PROJECT["dependencies"]:
        operators = [specifier.operator for specifier in Requirement(line).specifier]
        assert operators == [">="], f"{line}: a lower bound and no more"


def test_pyproject_and_dev_py_require_the_same_minimum_python_and_no_maximum():
    namespace: dict[str, object] = {"__name__": "dev", "__file__": str(tree.ROOT / "dev.py")}
    exec((tree.ROOT / "dev.py").read_text(encoding="utf-8"), namespace)
    oldest = "{}.{}".format(*namespace["OLDEST"])
    named = [line.split(" :: ")[-1] for line in PROJECT["classifiers"] if ":: Python :: 3." in line]
    assert named[0] == oldest
    assert PROJECT["requires-python"] == f">={oldest}"
    namespace["sys"] = SimpleNamespace(version_info=(3, 99, 0), exit=pytest.fail)
    namespace["check_python"]()


def test_constraints_txt_pins_every_dependency_within_its_bounds():
    lines = (tree.ROOT / "constraints.txt").read_text(encoding="utf-8").splitlines()
    pins = [Requirement(line) for line in lines if not line.startswith("#")]
    assert all(str(pin.specifier).startswith("==") and not pin.url for pin in pins)
    for needed in map(Requirement, chain(PROJECT["dependencies"], *PROJECT["optional-dependencies"].values())):
        if needed.name != "groupkit":
            versions = [str(pin.specifier)[2:] for pin in pins if pin.name == canonicalize_name(needed.name)]
            assert versions and all(map(needed.specifier.contains, versions)), f"{needed}: run python3 dev.py pin"
