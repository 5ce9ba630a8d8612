"""Checks which modules each layer may import, and that `import groupkit` does not load heavy libraries."""

import json
import subprocess
import sys

import pytest

from tests.repository import tree

# ruff and import-linter check this too. It is repeated here for those who run only the tests.
PURE = ("groupkit/plain", "groupkit/internal/arguments.py", "groupkit/sim", "groupkit/raft")
FORBIDDEN_MODULES = {"asyncio", "time", "random", "logging", "threading", "pandas", "numpy"}
RANDOM_SOURCE = "groupkit/sim/world.py"
LOCKS = ("groupkit/plain/states.py", "threading")  # only for the locks in users' classes
CHECK_PACKAGE = "groupkit.check"

# `import groupkit` must not load these; DataFrames, plots and widgets load them on first use.
HEAVY = ["pandas", "numpy", "matplotlib", "anywidget", "ipywidgets", "IPython", "dask", "nest_asyncio", "rich", "tqdm"]

IMPORT_SCRIPT = f"""
import json, sys
import groupkit
heavy = [name for name in {HEAVY!r} if name in sys.modules]
missing = [name for name in groupkit.__all__ if not hasattr(groupkit, name)]
print(json.dumps({{"heavy": heavy, "missing": missing, "twice": len(groupkit.__all__) - len(set(groupkit.__all__))}}))
"""


def imports_of(*folders: str) -> list[tuple[str, str]]:
    """Return the file and the dotted name of every import in these folders."""
    return [(tree.name_of(path), name) for path in tree.sources(*folders) for _, name in tree.imports(tree.parse(path))]


@pytest.mark.habit
def test_simulation_and_raft_do_not_import_asyncio_time_or_pandas():
    found = [(file, name) for file, name in imports_of(*PURE) if name.split(".")[0] in FORBIDDEN_MODULES]
    assert found == [LOCKS, (RANDOM_SOURCE, "random.Random")], (
        "random numbers come from the named streams of sim/world.py only"
    )


@pytest.mark.habit
def test_sim_package_imports_no_protocol_code():
    ours = [name.replace(".internal.", ".") for _, name in imports_of("groupkit/sim") if name.startswith("groupkit.")]
    inside = {name.split(".")[1] for name in ours}
    assert inside <= {"sim", "plain", "annotations", "arguments", "bases", "notes", "warning_types"}


@pytest.mark.habit
def test_check_package_imports_only_the_standard_library_and_optional_extras():
    helpers = "bases", "console", "formulas", "interruptible", "report_layout", "secrets", "text_files", "wording"
    shared = [f"groupkit.internal.{name}." for name in (*helpers, "garbage", "new_builtins")]
    libraries = {"matplotlib", "numpy", "openpyxl", "pandas"}
    strangers = [
        (file, name)
        for file, name in imports_of(CHECK_PACKAGE.replace(".", "/"))
        if name.split(".")[0] not in sys.stdlib_module_names | libraries
        and not name.startswith((CHECK_PACKAGE, "groupkit.history.", *shared))
    ]
    assert strangers == [("groupkit/check/monitor.py", "psutil")]  # which works without it, too
    ask = f"import sys, {CHECK_PACKAGE}; print(bool({libraries} & set(sys.modules)))"
    answer = subprocess.run([sys.executable, "-c", ask], capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    assert answer.stdout.strip() == "False", answer.stderr


@pytest.mark.slow
def test_import_groupkit_loads_no_heavy_library_and_provides_every_public_name():
    answer = subprocess.run(
        [sys.executable, "-c", IMPORT_SCRIPT], capture_output=True, text=True, cwd=tree.ROOT, timeout=600
    )
    assert answer.returncode == 0, answer.stderr
    assert json.loads(answer.stdout) == {"heavy": [], "missing": [], "twice": 0}


WITHOUT_PANDAS = """
import sys
sys.modules.update(numpy=None, pandas=None, matplotlib=None)  # as if they were not installed
from groupkit import Cluster, Node, explore, run, storm, sweep
from groupkit.check import Operation, RegisterModel, linearizable
from groupkit_widgets import Dashboard, Replay

async def main(seed=0):
    cluster = Cluster(3)
    await cluster.when().leader_elected()
    cluster.timeline.to_html(sys.argv[1])
    Dashboard(cluster)._repr_mimebundle_(), Replay(cluster.timeline)._repr_mimebundle_()
    return cluster.timeline

timeline = run(main)
assert storm(1)
assert explore(progress=False, most_states=99)._repr_html_()
checked = linearizable([Operation("a", 0, 1, ("read",), None)], RegisterModel)
for call in (timeline.events, lambda: sweep(main, {}, 1), lambda: __import__("groupkit.plot"), checked.plot):
    try:
        call()
    except ModuleNotFoundError as error:
        print(error)
"""


@pytest.mark.slow
def test_core_works_without_pandas_and_matplotlib_and_errors_say_what_to_install(tmp_path):
    command = [sys.executable, "-c", WITHOUT_PANDAS, str(tmp_path / "run.html")]
    answer = subprocess.run(command, capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    frames = "frames and plots need {0}, which is not installed: pip install {0} (in a notebook: %pip install {0})"
    assert answer.stdout.splitlines() == [
        frames.format("pandas"),
        frames.format("pandas"),
        frames.format("matplotlib"),
        "plot() needs matplotlib: pip install matplotlib",
    ], answer.stderr


PLOT_OF_A_RUN = """
import sys
from groupkit import Cluster, run

async def main():
    async with Cluster(3) as cluster:
        await cluster.clock.advance(3)
    cluster.timeline.plot()

run(main)
print("pandas" in sys.modules)
"""


@pytest.mark.slow
def test_plot_of_a_run_does_not_import_pandas():
    command = [sys.executable, "-c", PLOT_OF_A_RUN]
    answer = subprocess.run(command, capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    assert answer.stdout == "False\n", answer.stderr
