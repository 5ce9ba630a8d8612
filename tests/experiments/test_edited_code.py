"""Tests that a notebook's storms, searches and sweeps give the result of the saved files, or refuse to run.

Each experiment passes on the first version of the files, and fails on each edited version.
"""

import pytest

from tests.edits.edited_files import KernelWorkspace, simulated_workspace
from tests.front_end import front_end

pytestmark = pytest.mark.further

FILES = {
    "shop/__init__": "",
    "shop/limit.txt": "9",
    "shop/config": "import pathlib\nLIMIT = int(pathlib.Path(__file__).with_name('limit.txt').read_text())",
    "shop/machine": """from groupkit import Node, StateMachine
class Shop(StateMachine):
    def __init__(self): self.last = 0
    def apply(self, amount, ctx): self.last = 1 * amount
class Till(Node):
    last = 0
    def on_client_request(self, request, amount):
        self.last = 1 * amount
        self.answer(request, "ok")
""",
    "shop/checks": """from .config import LIMIT
def is_small(nodes): return all(getattr(node, "machine", node).last < LIMIT for node in nodes)
""",
    "shop/workload": "def amount(random=None): return 3",
    "shop_plots": "",
}
EDITS = {
    "machine.py": {"shop/machine": FILES["shop/machine"].replace("1 * amount", "5 * amount")},
    "limit.txt": {"shop/limit.txt": "2"},
    "checks.py": {"shop/checks": FILES["shop/checks"].replace("< LIMIT", "< LIMIT - 7")},
    "workload.py": {"shop/workload": "def amount(random=None): return 30"},
}
START = """importlib.invalidate_caches()
import shop_plots
from groupkit import explore, reload_files, storm, sweep
from shop.machine import Shop, Till
from shop.checks import is_small
from shop.workload import amount
async def scenario(seed):
    machine = Shop()
    machine.apply(amount(), None)
    return {"passed": is_small([machine])}
"""
CALLS = {
    "storm": "storm(1, machine=Shop, commands=amount, invariants=[is_small], peers=1, seconds=2, shrink=False)",
    "explore": "explore(Till, peers=1, requests=[('a', amount())], invariants=[lambda nodes: is_small(nodes)])",
    "sweep": "sweep(scenario, {}, 1, progress=False).passed[0]",
}
# ``explore`` gets only the numbers that the workload has returned.
CASES = [(call, file) for call in CALLS for file in EDITS if (call, file) != ("explore", "workload.py")]


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        workspace.save(FILES)
        assert workspace.run(START) == []
        yield workspace


def outcome(workspace, call):
    """Returns whether the experiment passes, or else its error."""
    errors = [text for text in workspace.run(f"passed = bool({CALLS.get(call, call)})") if text.startswith("ERROR")]
    return errors[0] if errors else workspace.value("passed")


def check_edit(workspace, call, file):
    assert outcome(workspace, call) is True
    workspace.save(EDITS[file])
    refusal = f"{file} has changed, so {call} would run the earlier code: call groupkit.reload_files() first"
    assert outcome(workspace, call) == f"ERROR RuntimeError: {refusal}"
    workspace.run("reload_files()")
    assert outcome(workspace, call) is False


@pytest.mark.parametrize(("call", "file"), CASES)
def test_edited_file_is_refused_until_it_has_been_imported_again(workspace, call, file):
    check_edit(workspace, call, file)


def test_edit_is_refused_in_a_file_that_a_function_imports_in_its_body(workspace):
    workspace.run("def amount(random):\n    from shop.workload import amount\n    return amount()")
    check_edit(workspace, "storm", "workload.py")


@pytest.mark.slow
def test_edited_files_are_refused_in_a_real_kernel(tmp_path):
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(tmp_path, kernel)
        workspace.save(FILES)
        workspace.run(START)
        for call, file in CASES:
            check_edit(workspace, call, file)
            workspace.save(FILES)
            workspace.run("reload_files()")


@pytest.mark.parametrize("call", CALLS)
def test_edit_of_an_unrelated_file_is_no_reason_to_refuse(workspace, call):
    workspace.save({"shop_plots": "1 / 0"})
    assert outcome(workspace, call) is True


@pytest.mark.parametrize(
    "call", [*CALLS.values(), CALLS["sweep"].replace("1,", "1, 'processes',")], ids=[*CALLS, "processes"]
)
def test_edit_during_a_cell_gets_one_note_and_only_the_next_cell_is_refused(workspace, call):
    edit = "__import__('pathlib').Path('shop/limit.txt').write_text('2')"
    said = workspace.run(f"{edit}\npassed = [bool({call}) for _ in range(2)]")
    assert sum("limit.txt has changed since this cell began" in text for text in said) == 1
    assert workspace.value("passed") == [True, True] and "limit.txt has changed" in outcome(workspace, call)


def test_edit_after_reload_files_in_the_same_cell_does_not_end_it(workspace):
    workspace.save({"shop/limit.txt": "8"})
    edit = "__import__('pathlib').Path('shop/limit.txt').write_text('2')"
    workspace.run(f"reload_files(); {edit}; passed = {CALLS['sweep']}")
    assert workspace.value("passed")


def test_click_is_refused_after_an_edit(workspace):
    workspace.save(EDITS["machine.py"])
    workspace.notebook.click(f"try: {CALLS['storm']}\nexcept RuntimeError as error: said = str(error)")
    assert workspace.value("said").startswith("machine.py has changed")


@pytest.mark.parametrize(
    ("cell", "call"),
    [
        ("from shop.config import LIMIT as MOST", "sweep(lambda_scenario(lambda: MOST), {}, 1)"),
        ("import shop.config", "sweep(lambda_scenario(lambda: shop.config.LIMIT), {}, 1)"),
        ("pass", "sweep(lambda_scenario(int), {'check': [is_small]}, 1)"),
    ],
    ids=["constant", "package", "parameter"],
)
def test_file_is_found_behind_the_code_of_a_cell(workspace, cell, call):
    workspace.run(f"""{cell}
def lambda_scenario(read):
    async def scenario(seed, check=None): return {{"value": read()}}
    return scenario""")
    workspace.save(EDITS["limit.txt"])
    assert "limit.txt has changed" in outcome(workspace, call)


def test_plugin_that_only_the_notebook_has_imported_counts(workspace):
    plugin = "from shop import workload\nworkload.RULES.append(lambda: {})".format
    workspace.save(
        {"shop/workload": "RULES = []\ndef amount(random=None): return RULES[0]()", "shop_plugin": plugin(3)}
    )
    workspace.run("reload_files(); import shop_plugin")
    workspace.save({"shop_plugin": plugin(30)})
    assert "shop_plugin.py has changed" in outcome(workspace, "sweep")
    workspace.run("reload_files()")
    assert outcome(workspace, "sweep") is False


def test_missing_and_new_files_are_named(workspace):
    workspace.save({"shop/extra": ""})
    assert "extra.py is new" in outcome(workspace, "storm")
    workspace.run("reload_files()")
    (workspace.folder / "shop" / "machine.py").unlink()
    assert "machine.py is missing" in outcome(workspace, "storm")


@pytest.mark.parametrize(
    ("file", "module", "cause"),
    [
        ("limit.txt", "config", "config.py was imported again after checks.py"),
        ("machine.py", "machine", "Shop was imported again, but storm would use its earlier version"),
        ("workload.py", "workload", "amount was imported again, but storm would use its earlier version"),
    ],
)
def test_what_importlib_has_left_behind_is_refused(workspace, file, module, cause):
    workspace.save(EDITS[file])
    workspace.run(f"importlib.reload(sys.modules['shop.{module}'])")
    assert cause in outcome(workspace, "storm")
    workspace.run("reload_files()")
    assert outcome(workspace, "storm") is False


@pytest.mark.parametrize("limit", ["9", "2"])
def test_imported_constant_that_importlib_has_left_behind_is_refused_if_it_differs(workspace, limit):
    workspace.run("from shop.config import LIMIT\nasync def scenario(seed): return {'passed': LIMIT > 3}")
    workspace.save({"shop/limit.txt": limit})
    workspace.run("importlib.reload(sys.modules['shop.config'])")
    assert ("LIMIT was imported again" in str(outcome(workspace, "sweep"))) == (limit == "2")
    workspace.run("reload_files()")
    assert outcome(workspace, "sweep") is (limit == "9")


def test_subclass_in_a_cell_is_refused_until_its_cell_has_run_again(workspace):
    subclass, call = "class Mine(Shop): pass", CALLS["storm"].replace("Shop", "Mine")
    workspace.run(subclass)
    workspace.save(EDITS["machine.py"])
    workspace.run("reload_files()")
    assert "rerun any cell that has made a class" in outcome(workspace, call)
    workspace.run(subclass)
    assert outcome(workspace, call) is False


@pytest.mark.parametrize("tail", ["", "\nNEW = 1"], ids=["patched", "run again"])
@pytest.mark.parametrize("file", ["machine.py", "checks.py", "workload.py"])
def test_code_that_autoreload_has_loaded_gets_its_verdict(workspace, file, tail):
    workspace.enable_autoreload(["shop.machine", "shop.checks", "shop.workload"])
    workspace.run("pass")
    ((name, text),) = EDITS[file].items()
    workspace.save({name: text + tail})
    assert outcome(workspace, "storm") is False
    workspace.save({name: text + "\ndef broken(:"})
    assert f"{file} has changed" in outcome(workspace, "storm")


# -- what is not an edit

SHOP_STORM = "result = storm(1, machine=Shop, commands=amount, peers=1, seconds=1)"


@pytest.mark.parametrize(
    ("name", "cell", "is_edit"),
    [
        ("shop/test_machine", "", False),
        ("shop/machine_test", "", False),
        ("shop/conftest", "", False),
        ("shop/tests/__init__", "", False),
        ("shop/plots", "import shop.plots", False),
        ("shop/plots/__init__", "import shop.plots", False),
        ("shop/plots", "", True),
        ("shop/testimony", "", True),
    ],
)
def test_new_file_in_the_package_is_no_edit_if_it_is_a_test_or_has_been_imported(tmp_path, name, cell, is_edit):
    with simulated_workspace(tmp_path) as workspace:
        workspace.save(FILES)
        assert workspace.run(f"{START}\ncluster = Cluster(1, machine=Shop)") == []
        workspace.save({name: ""})
        said = workspace.run(f"importlib.invalidate_caches()\n{cell}\n{SHOP_STORM}")
        assert ("is new, so storm would run the earlier code" in "".join(said)) if is_edit else said == []
        assert bool(workspace.run("cluster.leader()")) == is_edit


def test_storm_runs_after_a_module_has_exported_a_table(tmp_path):
    export = "def export(frame, path='sales.csv'): frame.to_csv(path)"
    with simulated_workspace(tmp_path) as workspace:
        workspace.save({**FILES, "shop/machine": FILES["shop/machine"] + export})
        workspace.run(f"{START}\nimport pandas, shop.machine")
        for rows in (1, 2):
            assert workspace.run(f"shop.machine.export(pandas.DataFrame([0] * {rows}))") == []
            assert workspace.run(SHOP_STORM) == [] and workspace.value("bool(result)")


# -- commands from before a rerun

BANK = """
from groupkit import storm
@dataclass(frozen=True)
class Pay: amount: int
class Bank(StateMachine):
    total = 0
    def apply(self, command, ctx): self.total += isinstance(command, Pay)
"""
PAYER = """
def setup(cluster):
    @cluster.on_leader
    async def pay(group):
        with contextlib.suppress({}): await group.execute(kept)
    return lambda: all(peer.node.machine.total < 100 for peer in cluster)
"""


@pytest.mark.parametrize(
    ("definition", "argument"),
    [
        ("", "commands=lambda random: kept"),
        (PAYER.format(""), "setup=setup"),
        (PAYER.format("Exception"), "setup=setup"),
    ],
    ids=["commands", "app", "app that catches the error"],
)
def test_storm_raises_instead_of_blaming_the_machine_for_a_command_of_an_earlier_class(tmp_path, definition, argument):
    with simulated_workspace(tmp_path) as workspace:
        for cell in (BANK, "kept = Pay(1)", BANK + definition):
            assert workspace.run(cell) == []
        assert workspace.run(f"storm(0, machine=Bank, {argument}, peers=3, seconds=3)") == [
            "ERROR TypeError: Pay was defined again, but Pay(amount=1) has the earlier class. Create the command again"
        ]
