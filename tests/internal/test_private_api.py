"""Tests that groupkit keeps working, with one warning, if a private name of another library disappears.

The names come from the table in ``docs/contributing/borrowed-internals.md``. To simulate that a library has renamed one
of them, the test process gets an import hook that changes the name in groupkit's own source.
"""

import ast
import asyncio
import os
import re
import subprocess
import sys
import warnings

import pytest

from groupkit import CompatibilityWarning
from groupkit.internal.private_api import PrivateNameGuard
from groupkit.runtime import asyncio_internals
from tests.front_end import front_end
from tests.repository import tree

ROWS = re.findall(
    r"^\| (`.*?`) \| (.*?) \| .*? \| (.*) \|$",
    (tree.ROOT / "docs" / "contributing" / "borrowed-internals.md").read_text(encoding="utf-8"),
    re.MULTILINE,
)
OWNERS = {name: owner for names, owner, _ in ROWS for name in re.findall(r"`(\w+)`", names)}
HOOK = """
import re
from importlib.machinery import SourceFileLoader

def get_code(loader, module, usual=SourceFileLoader.get_code):
    if module.startswith("groupkit"):
        source = loader.get_source(module)
        changed = re.sub(rf"\\b{NAME}\\b" if NAME[0] == "_" else f'(?<="){NAME}(?=")', NAME + "_gone", source)
        if changed != source:
            return compile(changed, loader.path, "exec")
    return usual(loader, module)

SourceFileLoader.get_code = get_code
"""
# Python documents these names.
PUBLIC = {"_getframe", "_current_frames", "_fields", "_replace", "_asdict", "_make", "_field_defaults", "_exit"}
IN_OLD_PICKLES = {"_expected"}  # groupkit's own names, which it no longer defines


def without(name, folder):
    """Returns the environment variables of a process in which ``name`` is gone."""
    (folder / "sitecustomize.py").write_text(f"NAME = {name!r}{HOOK}", encoding="utf-8")
    return {"PYTHONPATH": str(folder)}


def cases(owners, central):
    names = [name for name, owner in OWNERS.items() if owner in owners or name in owners]
    return [pytest.param(name, marks=pytest.mark.slow if name == central else pytest.mark.long) for name in names]


def private_names(source):
    """Returns the private names that a module defines, and those that it uses on other objects or imports."""
    defined, used = set(), set()
    for node in ast.walk(source):
        match node:
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.Name(name, ast.Store()):
                defined.add(name)
            case ast.Attribute(ast.Name("self" | "cls"), name):
                defined.add(name)
            case ast.Assign([ast.Name("__slots__")], ast.Tuple(slots)):
                defined.update(slot.value for slot in slots if isinstance(slot, ast.Constant))
            case ast.Attribute(attr=name):
                used.add(name)
            case ast.ImportFrom(module, names) if not module.startswith("groupkit"):
                used.update(module.split("."), [alias.name for alias in names])
            case ast.Call(ast.Name("getattr" | "hasattr" | "setattr") | ast.Attribute(attr="needs" | "pop"), values):
                used.update(str(value.value) for value in values if isinstance(value, ast.Constant))
    return defined, {name for name in used - PUBLIC if re.fullmatch(r"_(?!groupkit)[a-zA-Z]\w*[^_]", name)}


@pytest.mark.habit
def test_documentation_lists_exactly_the_private_names_of_other_libraries_that_groupkit_uses():
    paths = tree.sources("groupkit", "widgets")
    found = {tree.name_of(path): private_names(tree.parse(path)) for path in paths}
    own = IN_OLD_PICKLES.union(*(defined for defined, _ in found.values()))
    missing = {file: names for file, (_, used) in found.items() if (names := used - own - OWNERS.keys())}
    assert not missing, 'add these to the table "Borrowed internals", and let a PrivateNameGuard guard them'
    words = set(re.findall(r"\w+", " ".join(path.read_text(encoding="utf-8") for path in paths)))
    assert OWNERS.keys() <= words and all(why for _, _, why in ROWS)


def test_repeated_errors_from_another_librarys_private_api_become_one_compatibility_warning():
    guard = PrivateNameGuard("pytest", "there is no tea")
    with warnings.catch_warnings(record=True, action="error") as shown:
        for _ in range(2):
            with guard:
                raise KeyError("kettle")
        assert not guard.needs(pytest, "cup") and guard.needs(pytest, "fail")
    (warning,) = shown
    assert warning.category is CompatibilityWarning
    assert f"pytest {pytest.__version__} (KeyError: 'kettle'): there is no tea. Upgrade" in str(warning.message)


@pytest.mark.parametrize("stop", [KeyboardInterrupt, SystemExit, asyncio.CancelledError, GeneratorExit])
def test_guard_around_another_librarys_private_api_does_not_swallow_interrupts_exits_or_cancellation(stop):
    guard = PrivateNameGuard("pytest", "there is no tea")
    with pytest.raises(stop), guard:
        raise stop
    assert not guard.lost


@pytest.mark.parametrize("name", ["_set_running_loop", "_leave_task", "_enter_task"])
def test_nested_event_loop_is_refused_if_a_private_asyncio_function_is_missing(name, monkeypatch):
    monkeypatch.delattr(f"asyncio.{name}")
    monkeypatch.setattr(asyncio_internals.INNER_LOOP, "lost", "")
    with pytest.warns(CompatibilityWarning), pytest.raises(RuntimeError, match=f"{name} is gone.*second event loop"):
        asyncio_internals.no_running_loop().__enter__()


README_CELLS = re.findall(r"```python\n(.*?)```", (tree.ROOT / "README.md").read_text(encoding="utf-8"), re.DOTALL)
BUTTON = """
import asyncio, ipywidgets, groupkit
clicked, button = asyncio.Event(), ipywidgets.Button()

async def later():
    clicked.set()

button.on_click(lambda _: asyncio.ensure_future(later()))
"""
JOBS = """
async def main():
    cluster = Cluster(1)
    cluster.clock.pause()
    try:  # its end depends on what the event loop shows
        await asyncio.wait_for(cluster.when().leader_elected(), 0.5)
    except TimeoutError:
        return await Cluster(3).when().leader_elected()

assert groupkit.run(main) and groupkit.storm(0, peers=1, seconds=1) and groupkit.run_sync(asyncio.sleep(0, True))
"""


def run_in_kernel(front):
    """Returns the text of the README's first cells, of a click, and of other jobs."""
    create, kill, plot, *_ = README_CELLS
    # Without some of the names, autopause has no effect. The next cell watches peer c, so c must know the first leader
    # by then. Otherwise, it would report that leader as the new one.
    reading = "await cluster['c'].group.when().leader_elected()"
    text = "".join(map(front.run, [create.replace("seed=7", "seed=7, pace=5"), reading, kill, plot, BUTTON]))
    click = front.finish(front.click(front.id_of("button")))
    text += front.run("await clicked.wait()") + front.text(click) + front.run(JOBS)
    assert re.search("new leader: [abce]", text), text
    return text


IN_KERNELS = {"_ready", "_fut_waiter", "nest-asyncio", "IPython", "ipykernel", "matplotlib-inline"}


@pytest.mark.parametrize("name", cases(IN_KERNELS, "_fut_waiter"))
def test_readme_example_runs_in_jupyter_with_one_warning_if_a_dependency_lacks_a_private_api(name, tmp_path):
    with front_end(tmp_path, **without(name, tmp_path)) as front:
        text = run_in_kernel(front)
    (warning,) = re.findall("CompatibilityWarning: .*", text)
    assert re.search(r"work with \w+( \d+\.\d+.*)? \(.*\): ", warning) and "Traceback" not in text


OTHER_ARGUMENTS = """
kernel = get_ipython().kernel
def publish(status, channel, parent=None, *, more, usual=kernel._publish_status):
    usual(status, channel, parent)
class Changed(type(kernel)):
    def _publish_status_and_flush(self, status, channel, stream, parent=None):
        self._publish_status(status, channel, parent, more=1)
    def _publish_status(self, *arguments, **options):
        publish(*arguments, **{"more": 0, **options})
kernel.__class__ = Changed
import groupkit
kernel._publish_status("busy", "control", None, more=2)
"""


@pytest.mark.slow
def test_patched_private_method_of_the_jupyter_kernel_forwards_unknown_arguments(tmp_path):
    with front_end(tmp_path) as front:
        assert "Warning" not in front.run(OTHER_ARGUMENTS) + run_in_kernel(front)


STATE = """
def state(shell=get_ipython()):
    from ipykernel.comm.comm import BaseComm
    kernel = shell.kernel
    parts = kernel, kernel.comm_manager, shell.display_pub, BaseComm
    functions = [{name: value for name, value in vars(part).items() if callable(value)} for part in parts]
    return functions, dict(kernel.shell_handlers), {name: list(one) for name, one in shell.events.callbacks.items()}
before = state()
import groupkit, groupkit_widgets
"""


@pytest.mark.slow
@pytest.mark.parametrize("switch", "01")
def test_import_leaves_the_kernel_unpatched_only_if_groupkit_adapt_kernel_is_0(switch, tmp_path):
    with front_end(tmp_path, GROUPKIT_ADAPT_KERNEL=switch) as front:
        assert front.run(f"{STATE}state() == before") == str(switch == "0")
        assert "Warning" not in run_in_kernel(front)


TESTS = """
import asyncio, pytest
from groupkit import Cluster, storm

def test_plain():
    assert storm(0, peers=1, seconds=1)

@pytest.mark.seeds(2)
async def test_seeds(seed, tmp_path):
    assert Cluster(1).seed == seed and await Cluster(1).when().leader_elected()

class TestClass:
    @pytest.mark.seeds(2)
    def test_method(self, seed):
        assert vars(self).setdefault("seed", seed) == seed

def setup(cluster):
    @cluster.on_each_peer
    async def app(group):
        with pytest.raises(ZeroDivisionError):
            await asyncio.gather(divide())

async def divide():
    1 / 0

def test_apps():
    assert storm(0, setup=setup, peers=1, seconds=1)

@pytest.mark.seeds(1)
async def test_task():
    with pytest.raises(ZeroDivisionError):
        await asyncio.create_task(divide())
"""
REFUSED = {
    **dict.fromkeys(["_pytest", "_setupstate"], "method seeds task"),
    **dict.fromkeys(["_obj", "_instance"], "method"),
    **dict.fromkeys(["_callbacks", "outer", "children", "return_exceptions"], "apps"),
    **dict.fromkeys(["_exception", "_log_traceback"], "task"),
}


@pytest.mark.parametrize("name", cases({"pytest", "asyncio"}, "_setupstate"))
def test_pytest_plugin_fails_only_the_tests_that_need_a_missing_private_name(name, tmp_path):
    (tmp_path / "test_own.py").write_text(TESTS, encoding="utf-8")
    environment = {**os.environ, **without(name, tmp_path), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "COLUMNS": "300"}
    command = [sys.executable, "-m", "pytest", "-p", "groupkit.pytest_plugin", "-W", "error", "--tb=no"]
    command.append("--assert=plain")  # or pytest would load its plugins without the hook
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", timeout=120)
    failed = sorted(re.findall(r"^(?:FAILED|ERROR) \S*::test_(\w+) - (.*)", done.stdout, re.MULTILINE))
    assert [test for test, _ in failed] == REFUSED.get(name, "").split(), done.stdout
    assert f"{5 - len(failed)} passed" in done.stdout and all("does not fully work with" in why for _, why in failed)
    idle_loop = name in ("_scheduled", "_selector", "_signal_handlers", "_asyncgens", "_default_executor")
    assert (done.stdout + done.stderr).count("CompatibilityWarning: ") in ((0, 1) if idle_loop else (1,)), done.stdout
