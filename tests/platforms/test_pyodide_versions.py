"""Tests the source with the versions that Pyodide has, which are older than those that groupkit otherwise requires.

The documentation site's JupyterLite runs on Pyodide. This test uses CPython instead, so it needs no browser.
"""

import os
import shutil
import subprocess

import pytest

from tests.repository.environments import Environment
from tests.repository.tree import ROOT

PYTHON = "python3.14"
PACKAGES = [
    "pandas==3.0.2", "matplotlib==3.10.8", "numpy==2.4.6", "ipython==9.12.0",  # as in Pyodide 314.0.8
    "anywidget", "cloudpickle", "nest-asyncio2", "openpyxl", "psutil", "pytest", "rich", "tqdm", "webencodings",
]  # fmt: skip
PROGRAM = """
import ast, importlib, inspect, pathlib, re, sys
import groupkit

root = pathlib.Path(groupkit.__file__).parents[1]
count = 0
for folder in root / "groupkit", root / "widgets" / "groupkit_widgets", root / "notebooks" / "groupkit_lessons":
    for path in folder.rglob("*.py"):
        parts = path.relative_to(folder.parent).with_suffix("").parts
        importlib.import_module(".".join(parts).removesuffix(".__init__"))
        count += 1

async def main():
    variables = {}
    for cell in re.findall(r"```python\\n(.*?)```", (root / "README.md").read_text(encoding="utf-8"), re.DOTALL):
        result = eval(compile(cell, "README.md", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), variables)
        if inspect.iscoroutine(result):
            await result
        await variables["cluster"].clock.settle()
    variables["axes"][0].figure.canvas.draw()
    print("summary:", variables["cluster"].timeline.summary()["leader_changes"] > 0)

groupkit.run(main)
print("version:", sys.version_info[:2], count > 900)
"""


@pytest.mark.further
@pytest.mark.registry
def test_every_module_imports_and_the_readme_runs_with_the_versions_in_pyodide(tmp_path):
    python = shutil.which(PYTHON)
    if python is None or subprocess.run([python, "-c", ""], capture_output=True).returncode:
        pytest.skip(f"{PYTHON} is not installed here")
    environment = Environment(tmp_path / "environment", python)
    assert not environment.install(*PACKAGES)

    paths = os.pathsep.join(str(ROOT / folder) for folder in ("", "widgets", "notebooks"))
    variables = {**environment.variables(), "PYTHONPATH": paths, "MPLBACKEND": "agg"}
    done = subprocess.run(
        [environment.python, "-c", PROGRAM], capture_output=True, text=True, env=variables, cwd=tmp_path
    )
    assert done.returncode == 0, done.stderr
    assert "new leader:" in done.stdout and done.stdout.endswith("summary: True\nversion: (3, 14) True\n")
