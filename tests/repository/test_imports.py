"""Imports that are forbidden, and what `import groupkit` may load."""

import json
import subprocess
import sys

import pytest

from tests.repository import tree

# ruff and import-linter check this too; here it is checked when only the tests run.
PURE = ("groupkit/plain", "groupkit/internal/arguments.py", "groupkit/sim", "groupkit/raft")
NEVER = {"asyncio", "time", "random", "logging", "threading", "pandas", "numpy"}
DRAWS = "groupkit/sim/world.py"
LOCKS = ("groupkit/plain/states.py", "threading")  # only for the locks in users' classes
ALONE = "groupkit.check"

# `import groupkit` must not load these; frames, plots and widgets load them when they are used.
HEAVY = ["pandas", "numpy", "matplotlib", "anywidget", "ipywidgets", "IPython", "dask", "nest_asyncio", "rich", "tqdm"]

ASK = f"""
import json, sys
import groupkit
heavy = [name for name in {HEAVY!r} if name in sys.modules]
missing = [name for name in groupkit.__all__ if not hasattr(groupkit, name)]
print(json.dumps({{"heavy": heavy, "missing": missing, "twice": len(groupkit.__all__) - len(set(groupkit.__all__))}}))
"""


def imports_of(*folders: str) -> list[tuple[str, str]]:
    """(file, dotted name) of every import."""
    return [(tree.name_of(path), name) for path in tree.sources(*folders) for _, name in tree.imports(tree.parse(path))]


@pytest.mark.habit
def test_simulation_and_protocol_know_no_event_loop_no_wall_time_and_no_frames():
    found = [(file, name) for file, name in imports_of(*PURE) if name.split(".")[0] in NEVER]
    assert found == [LOCKS, (DRAWS, "random.Random")], "random numbers come from the named streams of sim/world.py only"


@pytest.mark.habit
def test_the_simulated_world_knows_no_protocol():
    ours = [name.replace(".internal.", ".") for _, name in imports_of("groupkit/sim") if name.startswith("groupkit.")]
    inside = {name.split(".")[1] for name in ours}
    assert inside <= {"sim", "plain", "arguments", "bases", "warning_types"}


@pytest.mark.habit
def test_check_stands_alone_on_the_standard_library():
    shared = [
        f"groupkit.internal.{name}." for name in ("bases", "formulas", "interruptible", "report_layout", "wording")
    ]
    strangers = [
        (file, name)
        for file, name in imports_of(ALONE.replace(".", "/"))
        if name.split(".")[0] not in sys.stdlib_module_names | {"matplotlib"}
        and not name.startswith((ALONE, "groupkit.history.", *shared))
    ]
    assert strangers == [("groupkit/check/monitor.py", "psutil")]  # which works without it, too
    ask = f"import sys, {ALONE}; print('matplotlib' in sys.modules)"  # only when somebody asks for a picture
    answer = subprocess.run([sys.executable, "-c", ask], capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    assert answer.stdout.strip() == "False", answer.stderr


@pytest.mark.slow
def test_importing_groupkit_is_light_and_every_public_name_is_there():
    answer = subprocess.run([sys.executable, "-c", ASK], capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    assert answer.returncode == 0, answer.stderr
    assert json.loads(answer.stdout) == {"heavy": [], "missing": [], "twice": 0}


WITHOUT_FRAMES = """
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
def test_without_pandas_and_matplotlib_the_rest_works_and_errors_say_what_to_install(tmp_path):
    command = [sys.executable, "-c", WITHOUT_FRAMES, str(tmp_path / "run.html")]
    answer = subprocess.run(command, capture_output=True, text=True, cwd=tree.ROOT, timeout=600)
    frames = "frames and plots need {0}, which is not installed: pip install {0} (in a notebook: %pip install {0})"
    assert answer.stdout.splitlines() == [
        frames.format("pandas"),
        frames.format("pandas"),
        frames.format("matplotlib"),
        "plot() needs matplotlib: pip install matplotlib",
    ], answer.stderr
