"""Tests the contents of the wheel and the sdist, and that both work once installed.

The expected file names come from the repository.
"""

import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest

from groupkit import __version__, lesson_files
from hatch_build import description
from tests.repository import tree
from tests.repository.environments import PINNED, Environment

PACKAGES = {
    "groupkit": "groupkit",
    "groupkit_widgets": "widgets/groupkit_widgets",
    "groupkit_lessons": "notebooks/groupkit_lessons",
}


def expected_files() -> set[str]:
    """Return the installed path of every file in the three packages."""
    found = set()
    for package, folder in PACKAGES.items():
        for path in tree.files():
            if path.is_relative_to(tree.ROOT / folder):
                found.add(f"{package}/{path.relative_to(tree.ROOT / folder).as_posix()}")
    return found


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with an sdist, and a wheel that was built from that sdist."""
    out = tmp_path_factory.mktemp("dist")
    command = [sys.executable, "-m", "build", "--no-isolation", "--outdir", str(out), str(tree.ROOT)]
    made = subprocess.run(command, capture_output=True, text=True, timeout=600)
    assert made.returncode == 0, made.stdout + made.stderr
    return out


@pytest.mark.further
@pytest.mark.registry
def test_wheel_contains_all_files_of_all_packages_the_lessons_and_the_licence(built):
    (wheel,) = built.glob("*.whl")
    assert wheel.name == f"groupkit-{__version__}-py3-none-any.whl"
    names = set(zipfile.ZipFile(wheel).namelist())
    code = {name for name in names if ".dist-info/" not in name}
    assert code == expected_files() | {
        f"groupkit/course/{name}" for name in lesson_files.contents(tree.ROOT, teacher=True)
    }
    assert {name for name in code if name.endswith(".js")}, "the widgets have come without their scripts"
    assert any(name.endswith("licenses/LICENSE") for name in names)


@pytest.mark.further
@pytest.mark.registry
def test_sdist_contains_the_development_files_but_no_virtual_environment(built):
    (sdist,) = built.glob("*.tar.gz")
    with tarfile.open(sdist) as archive:
        names = {name.partition("/")[2] for name in archive.getnames()}
    assert {"pyproject.toml", "README.md", "LICENSE", "dev.py", "environment.yml", "constraints.txt"} <= names
    assert any(name.startswith("notebooks/") for name in names)
    assert not any(name.startswith((".venv", ".screens")) for name in names)


def test_copies_of_the_lessons_omit_the_package_with_their_answers():
    assert not [name for name in lesson_files.contents(tree.ROOT, teacher=True) if "groupkit_lessons" in name]


def test_all_packages_have_a_py_typed_marker():
    for folder in PACKAGES.values():
        assert (tree.ROOT / folder / "py.typed").is_file()


FIRST_USE = """
from groupkit import Cluster, Counter, run
from groupkit_lessons.first_group import Lesson
from groupkit_widgets import Dashboard
Lesson()
async def main():
    cluster = Cluster(3, machine=Counter, seed=7)
    leader = await cluster.when().leader_elected()
    bundle, _ = Dashboard(cluster)._repr_mimebundle_()
    return leader, "<svg" in bundle["image/svg+xml"], len(cluster.timeline.roles()) > 0
print(run(main))
"""


@pytest.mark.further
@pytest.mark.registry
def test_wheel_and_sdist_work_in_a_new_environment_without_installing_jupyter(built, tmp_path):
    environment = Environment(tmp_path / "venv")
    for kind in ("whl", "tar.gz"):
        assert environment.install(*PINNED, "--reinstall-package=groupkit", *built.glob(f"*.{kind}")) == ""
        command = [environment.python, "-c", FIRST_USE]
        used = subprocess.run(
            command, capture_output=True, text=True, env=environment.variables(), cwd=tmp_path, timeout=600
        )
        assert used.stdout == "(PeerId('a'), True, True)\n", used.stderr
        command = [environment.python.with_name("groupkit"), "lessons", kind]
        subprocess.run(command, check=True, env=environment.variables(), cwd=tmp_path, timeout=600)
        copies = {path.name for path in (tmp_path / kind).glob("*.ipynb")}
        assert copies == {path.name for path in tree.ROOT.glob("notebooks/*.ipynb")}
    assert not environment.versions().keys() & {"ipykernel", "jupyterlab", "notebook", "jupyter-server"}


def test_package_description_makes_relative_readme_links_absolute_or_removes_them():
    readme = "![ring](docs/a.png) [Guide](docs/guide.md), [Dask](https://www.dask.org), [below](#below)"
    rest = "[Dask](https://www.dask.org), [below](#below)"
    assert description(readme, "") == f" Guide, {rest}"
    there = "https://example.org/groupkit"
    assert (
        description(readme, there)
        == f"![ring]({there}/raw/HEAD/docs/a.png) [Guide]({there}/blob/HEAD/docs/guide.md), {rest}"
    )
