"""environment.yml, for conda, asks for the same packages as pyproject.toml; the changelog knows the version."""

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

# What conda calls by another name: the parts without a desktop toolkit, and an extra that is a package of its own.
CONDA_NAMES = {"matplotlib": ["matplotlib-base"], "dask[distributed]": ["dask-core", "distributed"]}
MATCH_SPEC = re.compile(r"(?P<name>[a-z0-9][a-z0-9._-]*)(?: (?P<version>[<>=!~0-9.,*]+))?")


def wanted() -> dict[str, SpecifierSet]:
    """Name and versions of each package pyproject asks for at run time, in conda's names."""
    found = {"python": SpecifierSet(PROJECT["requires-python"])}
    extras = PROJECT["optional-dependencies"]
    for line in PROJECT["dependencies"] + extras["dask"] + extras["lab"]:
        requirement = Requirement(line)
        options = f"[{','.join(sorted(requirement.extras))}]" if requirement.extras else ""
        name = requirement.name.lower()
        for conda_name in CONDA_NAMES.get(name + options, [name]):
            found[conda_name] = requirement.specifier
    return found


def given() -> dict[str, SpecifierSet]:
    """Name and versions of each package in environment.yml; pip itself is a tool, not a dependency."""
    found = {requirement.name: requirement.specifier for requirement in map(Requirement, FROM_PIP[:-1])}
    for line in ENVIRONMENT["dependencies"]:
        if isinstance(line, str) and line != "pip":
            match = MATCH_SPEC.fullmatch(line)
            assert match, f"not a plain match-spec: {line!r}"
            found[match["name"]] = SpecifierSet(match["version"] or "")
    return found


def test_conda_and_pip_install_the_same_packages():
    assert given() == wanted()


def test_conda_installs_the_package_itself():
    assert FROM_PIP[-1] == "-e ."
    assert ENVIRONMENT["name"] == PROJECT["name"]
    assert ENVIRONMENT["channels"] == ["conda-forge"]


def test_every_runtime_dependency_says_the_oldest_release_that_will_do():
    for line in PROJECT["dependencies"]:
        operators = [specifier.operator for specifier in Requirement(line).specifier]
        assert operators == [">="], f"{line}: a lower bound and no more"


def test_the_python_versions_agree():
    """pyproject, its classifiers and dev.py begin with the same version, and none refuses a newer one."""
    namespace: dict[str, object] = {"__name__": "dev", "__file__": str(tree.ROOT / "dev.py")}
    exec((tree.ROOT / "dev.py").read_text(encoding="utf-8"), namespace)
    oldest = "{}.{}".format(*namespace["OLDEST"])
    named = [line.split(" :: ")[-1] for line in PROJECT["classifiers"] if ":: Python :: 3." in line]
    assert named[0] == oldest
    assert PROJECT["requires-python"] == f">={oldest}"
    namespace["sys"] = SimpleNamespace(version_info=(3, 99, 0), exit=pytest.fail)
    namespace["check_python"]()


def test_every_dependency_is_pinned_within_its_bounds():
    lines = (tree.ROOT / "constraints.txt").read_text(encoding="utf-8").splitlines()
    pins = [Requirement(line) for line in lines if not line.startswith("#")]
    assert all(str(pin.specifier).startswith("==") and not pin.url for pin in pins)
    for needed in map(Requirement, chain(PROJECT["dependencies"], *PROJECT["optional-dependencies"].values())):
        if needed.name != "groupkit":
            versions = [str(pin.specifier)[2:] for pin in pins if pin.name == canonicalize_name(needed.name)]
            assert versions and all(map(needed.specifier.contains, versions)), f"{needed}: run python3 dev.py pin"
