"""Tests that after a reload, code in several files has the values of a restarted kernel, or the reload is refused.

The generated projects take their expected values from arithmetic, which one test compares with a new process.
"""

import re
import subprocess
import sys

import pytest

from groupkit.runtime.notebook.tracebacks import entries_of, without_own_frames
from tests.edits.edited_files import KernelWorkspace, Workspace, simulated_workspace
from tests.edits.projects import COMMANDS, Project
from tests.front_end import front_end
from tests.seeds import seeds

pytestmark = pytest.mark.further

ADD = "from dataclasses import dataclass\n@dataclass(frozen=True)\nclass Add:\n    n: int\n"
DICT_REGISTRY = "RULES = {}\ndef rule(function):\n    RULES[function.__name__] = function\n    return function\n"
LIST_REGISTRY = "RULES = []\ndef rule(function):\n    RULES.append(function)\n    return function\n"
SUM = "sum(rule() for rule in shop_registry.RULES.values())"
DIGITS = "int(''.join(str(rule()) for rule in shop_registry.RULES))"
STALE = (
    "ERROR ValueError: shop_registry.py would keep earlier code of other files, and running it again would lose what a "
    "cell has added to it: restart the kernel"
)
NO_EDITS = "No edited file was found. A data file is noticed only if a module's code names it."


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        yield workspace


# -- generated projects


def save_project(workspace, project):
    files = project.files()
    for file in workspace.folder.rglob("*.py"):
        if file.relative_to(workspace.folder).with_suffix("").as_posix() not in files:
            file.unlink()
    workspace.save(files)


def check_project(workspace, project):
    def write(amount, size):
        call = "request" if project.is_node else "group.execute"
        return f"await cluster['a'].{call}(Add({amount}, Size.{size}), timeout=20); await cluster.clock.advance(1)"

    save_project(workspace, project)
    create = f"cluster = Cluster({'1, node' if project.is_node else '3, machine'}=Shop, seed=7, pace=math.inf)"
    assert workspace.run(f"importlib.invalidate_caches()\n{project.import_cell()}\n{create}") == []
    assert workspace.run(write(*COMMANDS[0])) == []
    for count, command in enumerate(COMMANDS[1:], 2):
        edits = [project.edit() for _ in range(1 + count % 2)]
        save_project(workspace, project)
        said = " ".join(workspace.run("cluster.reload()") + workspace.run(write(*command)))
        totals = workspace.value("[getattr(peer.node, 'machine', peer.node).total for peer in cluster]")
        assert set(totals) == {project.total(count)}, (edits, said)
        assert "ERROR" not in said and "earlier code" not in said, edits


@pytest.mark.slow(main=12)
@pytest.mark.parametrize("seed", seeds(300))
def test_generated_project_has_the_values_of_a_new_process(workspace, seed):
    check_project(workspace, Project(seed))


@pytest.mark.slow(ci=6)
@pytest.mark.parametrize("seed", seeds(300))
def test_generated_project_has_these_values_with_autoreload_too(workspace, seed):
    project = Project(seed)
    workspace.enable_autoreload(project.modules())
    check_project(workspace, project)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", seeds(5))
@pytest.mark.parametrize("has_autoreload", [False, True])
def test_generated_project_has_these_values_in_a_real_kernel(tmp_path, has_autoreload, seed):
    (folder := tmp_path / "project").mkdir()
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(folder, kernel)
        if has_autoreload:
            kernel.run("%load_ext autoreload\n%autoreload 2")
        check_project(workspace, Project(seed))


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", seeds(12))
def test_expected_values_are_those_of_a_new_process(tmp_path, seed):
    project = Project(seed)
    for _ in range(4):
        project.edit()
    save_project(Workspace(tmp_path), project)
    call = "shop.on_client_request(None, command)" if project.is_node else "shop.apply(command, None)"
    program = f"""{project.import_cell()}
Shop.answer = lambda *arguments: None
shop = object.__new__(Shop)  # Only a cluster may call the class of a node.
shop.total = 0
for command in [Add(amount, Size[size]) for amount, size in {COMMANDS}]: {call}
print(shop.total)
"""
    assert int(subprocess.check_output([sys.executable, "-c", program], cwd=tmp_path)) == project.total(len(COMMANDS))


# -- single notebooks


def machine(head, amount):
    """Returns a file whose machine adds ``amount`` to its total for each ``command``."""
    return f"""from groupkit import StateMachine
{head}
class Shop(StateMachine):
    def __init__(self):
        self.total = 0
    def apply(self, command, ctx):
        self.total += {amount}
        return self.total
"""


def plugin(name, value):
    return f"from shop_registry import rule\n@rule\ndef {name}(): return {value}\n"


def start(workspace, files, imports="from shop import Shop", command="1"):
    workspace.save(files)
    create = "cluster = Cluster(3, machine=Shop, seed=7, pace=math.inf)"
    assert workspace.run(f"importlib.invalidate_caches()\n{imports}\n{create}") == []
    assert send(workspace, command) == []


def send(workspace, command):
    return workspace.run(f"await cluster['a'].group.execute({command}, timeout=20); await cluster.clock.advance(1)")


def reload(workspace, files):
    """Saves the files, reloads the cluster, and returns the lines of what the cell shows."""
    workspace.save(files)
    return "\n".join(workspace.run("cluster.reload()")).splitlines()


def failed_reload(workspace, files, kind):
    workspace.save(files)
    with pytest.raises(kind) as raised:
        workspace.notebook.run("cluster.reload()")
    return raised.value


def total(workspace):
    return workspace.value("cluster['a'].node.machine.total")


def has_warning(lines):
    return any("earlier code" in line or "ERROR" in line for line in lines)


# -- registries


def with_registry(registry, amount, **more):
    files = {"shop": machine("import shop_registry, shop_base", amount), "shop_base": plugin("base", 1)}
    return {**files, "shop_registry": registry, **more}


@pytest.mark.parametrize(
    "cell",
    [
        plugin("promotion", 100),
        "import shop_plugin",
        "import shop_registry, shop_plain; shop_registry.rule(shop_plain.promotion)",
    ],
    ids=["rule", "imported plug-in", "registered rule"],
)
def test_registry_keeps_the_rules_that_a_cell_has_added(workspace, cell):
    files = with_registry(DICT_REGISTRY, SUM)
    files |= {"shop_plugin": plugin("promotion", 100), "shop_plain": "def promotion(): return 100"}
    start(workspace, files, f"from shop import Shop\n{cell}")
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    assert total(workspace) == 102


def test_plugin_gets_its_new_setting_into_the_registry(workspace):
    def base(fee):
        return f"{plugin('base', 1)}import shop_registry\nshop_registry.FEE = {fee}"

    start(workspace, with_registry(DICT_REGISTRY + "FEE = 0", "shop_registry.FEE", shop_base=base(5)))
    reload(workspace, {"shop_base": base(6)})
    assert total(workspace) == 6


def test_list_to_which_a_later_import_has_added_a_rule_runs_again(workspace):
    start(workspace, with_registry(LIST_REGISTRY, DIGITS, shop_other=plugin("other", 7)))
    workspace.run("import shop_other")
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    assert total(workspace) == 27


def test_rules_that_the_notebook_has_imported_are_still_those_of_the_machine(workspace):
    start(workspace, with_registry(DICT_REGISTRY, SUM), "from shop import Shop; from shop_registry import RULES")
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    workspace.run("RULES['promotion'] = lambda: 100")
    assert send(workspace, "1") == [] and total(workspace) == 104


def test_registry_with_unchanged_data_runs_again(workspace):
    data = """import dataclasses, enum, typing
class Size(enum.Enum): BIG = 1
class Pair(typing.NamedTuple): first: int = 0
@dataclasses.dataclass(slots=True)
class Item: price: int = 0
class Config: names, fee = None, None; title = "shop"
LIMIT, ITEM = 3, Item()
MOST = 9
"""
    cell = "from shop import Shop; from shop_registry import MOST, Size, rule; _ = sys.modules['shop_registry'].RULES"
    start(workspace, with_registry(data + LIST_REGISTRY, DIGITS), cell)
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    assert total(workspace) == 2


@pytest.mark.parametrize("has_autoreload", [False, True])
@pytest.mark.parametrize(
    "edit",
    [{"shop_base": plugin("base", 3) + "NEW = 1"}, {"shop": machine("import shop_registry", DIGITS)}],
    ids=["edited plug-in", "plug-in that is no longer imported"],
)
def test_registry_that_cannot_run_again_refuses_the_reload_if_it_holds_earlier_code(workspace, edit, has_autoreload):
    if has_autoreload:
        workspace.enable_autoreload(["shop", "shop_base"])
    start(workspace, with_registry(LIST_REGISTRY, DIGITS), f"from shop import Shop\n{plugin('own', 2)}")
    assert reload(workspace, edit) == [STALE]
    if not has_autoreload:  # It has registered the rule again before the reload.
        assert workspace.value("[rule() for rule in sys.modules['shop_registry'].RULES]") == [1, 2]


def test_registry_that_cannot_run_again_is_accepted_once_its_rules_have_been_replaced(workspace):
    start(workspace, with_registry(DICT_REGISTRY, SUM), f"from shop import Shop\n{plugin('own', 100)}")
    reload(workspace, {"shop_base": plugin("base", 2)})
    assert not has_warning(reload(workspace, {"shop": machine("import shop_registry, shop_base", f"2 * {SUM}")}))
    assert total(workspace) == 204


@pytest.mark.parametrize("is_deleted", [False, True])
def test_plugin_that_is_no_longer_imported_leaves_the_registry(workspace, is_deleted):
    files = with_registry(LIST_REGISTRY, DIGITS, shop_extra=plugin("extra", 2))
    start(workspace, files | {"shop": machine("import shop_registry, shop_base, shop_extra", DIGITS)})
    if is_deleted:
        (workspace.folder / "shop_extra.py").unlink()
    assert not has_warning(reload(workspace, {"shop": files["shop"]}))
    assert total(workspace) == 1


@pytest.mark.parametrize(
    ("registry", "rules"),
    [
        ("class Hub:\n    rules = []\nrule = lambda function: Hub.rules.append(function)", "Hub.rules"),
        (
            "class Hub: pass\nHUB = Hub(); HUB.rules = []\nrule = lambda function: HUB.rules.append(function)",
            "HUB.rules",
        ),
        ("import functools\nRULES = []\ndef rule(function): RULES.append(functools.partial(function))", "RULES"),
        ("def rule(function): rule.rules.append(function)\nrule.rules = []", "rule.rules"),
    ],
    ids=["class", "object", "partial", "function"],
)
def test_registry_is_recognised_wherever_it_keeps_its_rules(workspace, registry, rules):
    start(workspace, with_registry(registry, DIGITS.replace("RULES", rules)))
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    assert total(workspace) == 2


def test_data_that_is_registered_with_the_rules_or_computed_from_them_is_renewed(workspace):
    registry = "RULES, NAMES = {}, []\ndef rule(one):\n    RULES[one.__name__] = one\n    NAMES.append(one.__name__)"
    head = "import shop_base\nfrom shop_registry import NAMES, RULES\nCOUNT = len(NAMES)"
    start(workspace, {**with_registry(registry, "1"), "shop": machine(head, "10 * COUNT + len(NAMES)")})
    reload(workspace, {"shop_base": plugin("one", 1) + plugin("two", 2)})
    assert total(workspace) == 22


def test_registry_may_have_objects_that_cannot_be_compared(workspace):
    objects = """import logging, re, threading, typing
LOCK, LOG, PATTERN, T, MISSING = threading.Lock(), logging.getLogger(), re.compile("a"), typing.TypeVar("T"), object()
STEPS = (step for step in [1])
def is_missing(value=MISSING): return value is MISSING
"""
    start(workspace, with_registry(objects + LIST_REGISTRY, f"{DIGITS} * shop_registry.is_missing()"))
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}))
    assert total(workspace) == 2


def test_registry_that_a_third_file_fills_runs_again(workspace):
    head = "import shop_registry, shop_base\nshop_registry.rule(shop_base.base)"
    start(workspace, {"shop": machine(head, DIGITS), "shop_registry": LIST_REGISTRY, "shop_base": "base = lambda: 1"})
    assert not has_warning(reload(workspace, {"shop_base": "base = lambda: 2"}))
    assert total(workspace) == 2


def test_recorded_and_kept_commands_follow_a_registry_that_defines_their_class(workspace):
    files = with_registry(ADD + DICT_REGISTRY, f"{SUM} * isinstance(command, shop_registry.Add)")
    start(workspace, files, "from shop import Shop; from shop_registry import Add; kept = Add(1)", "kept")
    assert not has_warning(reload(workspace, {"shop_base": plugin("base", 2)}) + send(workspace, "kept"))
    assert total(workspace) == 4


def test_module_that_has_only_stored_a_command_does_not_run_again(workspace):
    text = machine(f"import shop_log\n{ADD}", "shop_log.SEEN.append(command) or command.n")
    start(workspace, {"shop": text, "shop_log": "SEEN = []"}, "from shop import Add, Shop", "Add(5)")
    assert reload(workspace, {"shop": text + "# a comment"})[0].startswith("Imported shop.py again")


# -- a helper that the user has reloaded by hand


@pytest.mark.parametrize(
    "head",
    [
        "from shop_rates import FEE",
        "import shop_rates\nFEE = shop_rates.FEE",
        "import shop_rates\ndef fee(): return shop_rates.FEE\nFEE = fee()",
        "import shop_rates\ndef fee(_): return shop_rates.FEE\nFEE, = map(fee, [0])",
        "import shop_rates\nclass Fees:\n    def read(): return shop_rates.FEE\nFEE = Fees.read()",
        "import shop_rates\nclass Fee(int):\n    def __new__(*_): return shop_rates.FEE\n@Fee\ndef FEE(): pass",
    ],
    ids=["imported", "copied", "function", "callback", "method", "decorator"],
)
def test_importer_that_has_read_from_a_helper_runs_again_after_a_reload_by_hand(workspace, head):
    start(workspace, {"shop": machine(head, "FEE"), "shop_rates": "FEE = 1"})
    workspace.save({"shop_rates": "FEE = 2"})
    workspace.run("importlib.reload(sys.modules['shop_rates']); cluster.reload()")
    assert total(workspace) == 2


@pytest.mark.parametrize(
    "head",
    [
        "import functools\n@functools.cache\ndef fee(): return shop_rates.FEE",
        "from functools import lru_cache\n@lru_cache(9)\ndef fee(): return shop_rates.FEE",
        "MEMO = {}\ndef fee(): return MEMO.setdefault('fee', shop_rates.FEE)",
    ],
    ids=["cache", "lru_cache", "dict"],
)
def test_importer_with_a_cache_runs_again_after_a_reload_by_hand(workspace, head):
    start(workspace, {"shop": machine(f"import shop_rates\n{head}", "fee()"), "shop_rates": "FEE = 1"})
    workspace.save({"shop_rates": "FEE = 2"})
    workspace.run("importlib.reload(sys.modules['shop_rates']); cluster.reload()")
    assert total(workspace) == 2


def test_helper_without_functions_that_has_failed_to_reload_by_hand_is_tried_again(workspace):
    rates = "class Rates:\n    FEE = {}".format
    start(workspace, {"shop": machine("import shop_rates", "shop_rates.Rates.FEE"), "shop_rates": rates(1)})
    workspace.save({"shop_rates": rates("1 / 0")})
    workspace.run("importlib.reload(sys.modules['shop_rates'])")
    assert reload(workspace, {})[0].startswith("ERROR ZeroDivisionError")


def test_new_cluster_gets_no_note_after_a_module_of_a_package_was_reloaded_by_hand(workspace):
    start(workspace, {"shop/__init__": "from .till import Shop", "shop/till": machine("", "1")})
    cell = "importlib.reload(sys.modules['shop.till']); from shop.till import Shop"
    assert workspace.run(f"{cell}; cluster = Cluster(1, machine=Shop); cluster.leader()") == []


# -- the order of imports, and packages


@pytest.mark.parametrize("by_hand", [False, True])
def test_circular_import_begins_at_the_same_module_as_at_first(workspace, by_hand):
    fees = "from shop import Rule\nclass Fee(Rule): n = {}".format
    start(workspace, {"shop": machine("class Rule: pass\nfrom shop_fees import Fee", "Fee.n"), "shop_fees": fees(1)})
    workspace.save({"shop_fees": fees(2)})
    if by_hand:
        workspace.run("importlib.reload(sys.modules['shop_fees'])")
    assert not has_warning(reload(workspace, {})) and total(workspace) == 2


def test_star_import_of_a_package_follows_the_submodules_in_its_all(workspace):
    files = {"shop_tools/__init__": "__all__ = ['rates']", "shop_tools/rates": "FEE = 1"}
    start(workspace, files | {"shop": machine("from shop_tools import *\nFEE = rates.FEE", "FEE")})
    reload(workspace, {"shop_tools/rates": "FEE = 2"})
    assert total(workspace) == 2


def test_file_that_has_become_a_package_is_followed(workspace):
    start(workspace, {"shop": machine("from shop_rates import FEE", "FEE"), "shop_rates": "FEE = 1"})
    (workspace.folder / "shop_rates.py").unlink()
    assert not has_warning(reload(workspace, {"shop_rates/__init__": "FEE = 2"})) and total(workspace) == 2


@pytest.mark.parametrize(
    "use",
    [
        "from .till import FEE",
        "from .till import *",
        "from .till import fee as renamed\ndef __getattr__(name): return renamed()",
        "from .till import fee\nFEE = fee()",
        "from .till import fee\ndef read(): return fee()\nFEE = read()",
        "import shop.till as module\nFEE = module.FEE",
    ],
    ids=["constant", "star", "other name", "call", "indirect call", "attribute"],
)
def test_package_that_has_taken_a_value_from_the_edited_file_runs_again(workspace, use):
    till = machine("FEE = {0}\ndef fee(): return {0}", "1").format
    start(workspace, {"shop/__init__": use, "shop/till": till(1)}, "import shop; from shop.till import Shop")
    reload(workspace, {"shop/till": till(2)})
    assert workspace.value("shop.FEE") == 2


@pytest.mark.parametrize("deleted", ["till", "tools", "till, tools"])
def test_package_may_delete_the_names_of_its_submodules(workspace, deleted):
    package = f"from .tools import *\nfrom .till import *\ndel {deleted}"
    till = machine("FEE = {}", "FEE").format
    files = {"shop/__init__": package, "shop/tools": "TAX = 5", "shop/till": till(1)}
    start(workspace, files, "import shop; from shop import Shop")
    for fee in (2, 3):
        assert not has_warning(reload(workspace, {"shop/till": till(fee)}))
        assert total(workspace) == workspace.value("shop.FEE") == fee
    names = set(workspace.value("[name for name in vars(shop) if not name.startswith('__')]"))
    assert names - {"till", "tools"} == {"FEE", "Shop", "StateMachine", "TAX"}


def test_constant_of_a_package_is_followed_after_a_dotted_import(workspace):
    files = {"shop/__init__": "FEE = 1", "shop/tools": "", "shop/till": machine("import shop.tools\nN = shop.FEE", "N")}
    start(workspace, files, "from shop.till import Shop")
    reload(workspace, {"shop/__init__": "FEE = 2"})
    assert total(workspace) == 2


def test_dotted_import_of_a_sibling_does_not_outdate_the_commands(workspace):
    text = machine("from shop.commands import Add", "isinstance(command, Add)")
    files = {"shop/__init__": "from shop.till import Shop", "shop/till": text, "shop/tools": "N = 1"}
    files["shop/commands"] = f"import shop.tools\n{ADD}def n(): return shop.tools.N"
    start(workspace, files, "from shop import Shop; from shop.commands import Add; kept = Add(1)", "kept")
    reload(workspace, {"shop/till": text + "# a comment"})
    assert send(workspace, "kept") == [] and total(workspace) == 2


@pytest.mark.parametrize("export", ["from .fee import fee", "fee = __import__('shop.fee').fee.fee"])
def test_package_keeps_an_export_that_has_the_name_of_its_module(workspace, export):
    files = {"shop/__init__": export, "shop/fee": "def fee(): return 1"}
    files["shop/till"] = machine("from .fee import fee", "fee()")
    start(workspace, files, "import shop; from shop.till import Shop")
    reload(workspace, {"shop/fee": "def fee(): return 2"})
    assert total(workspace) == workspace.value("shop.fee()") == 2


def test_module_that_was_loaded_from_a_path_under_a_dotted_name(workspace):
    load = f"""spec = importlib.util.spec_from_file_location("shops.ann", {str(workspace.folder / "ann.py")!r})
sys.modules[spec.name] = importlib.util.module_from_spec(spec)
spec.loader.exec_module(sys.modules[spec.name])
Shop = sys.modules[spec.name].Shop"""
    start(workspace, {"ann": machine("", "1")}, load)
    reload(workspace, {"ann": machine("", "2")})
    assert total(workspace) == 2


def test_edited_module_that_only_a_new_file_imports_runs_again(workspace):
    start(workspace, {"shop": machine("", "1"), "shop_rates": "FEE = 1"}, "import shop_rates; from shop import Shop")
    edits = {"shop": machine("from shop_new import *", "FEE"), "shop_new": "from shop_rates import FEE"}
    reload(workspace, {**edits, "shop_rates": "FEE = 2"})
    assert total(workspace) == 2


def test_edited_submodule_that_is_no_longer_imported_does_not_run_and_stays_in_its_package(workspace):
    files = {"shop/__init__": "from .till import Shop", "shop/plots": "N = 1"}
    start(workspace, files | {"shop/till": machine("from . import plots", "1")})
    for fee in (2, 3):
        reload(workspace, {"shop/till": machine("", fee), "shop/plots": "1 / 0"})
        assert workspace.value("sys.modules['shop'].plots.N") == 1 and total(workspace) == fee


SCAN = """import importlib, pkgutil
for module in pkgutil.iter_modules(__path__):
    importlib.import_module(f"{__name__}.{module.name}")
"""


@pytest.mark.parametrize("home", ["shop_plugins/__init__", "shop"])
def test_scan_finds_a_new_plugin_in_its_place_and_loses_a_deleted_one(workspace, home):
    scan = (
        SCAN
        if home != "shop"
        else SCAN.replace("__path__", "shop_plugins.__path__").replace("{__name__}", "shop_plugins")
    )
    files = {"shop_plugins/__init__": "", "shop": machine("import shop_registry, shop_plugins", DIGITS)}
    files |= {"shop_registry": LIST_REGISTRY, "shop_plugins/b": plugin("b", 2), "shop_plugins/d": plugin("d", 4)}
    files[home] += scan
    start(workspace, files)
    assert not has_warning(reload(workspace, {"shop_plugins/a": plugin("a", 1), "shop_plugins/c": plugin("c", 3)}))
    assert total(workspace) == 1234
    (workspace.folder / "shop_plugins" / "b.py").unlink()
    assert not has_warning(reload(workspace, {})) and total(workspace) == 134
    assert reload(workspace, {}) == [NO_EDITS]


# -- removed and moved definitions


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("loader", ["nothing", "importlib", "autoreload"])
def test_renamed_class_of_recorded_commands_refuses_the_reload_until_it_is_back(workspace, loader, is_nested):
    if loader == "autoreload":
        workspace.enable_autoreload()
    name = "Till.Add" if is_nested else "Add"
    head = "import typing\nclass Till:\n    class Add(typing.NamedTuple): n: int" if is_nested else ADD
    text = machine(head, f"isinstance(command, {name})")
    start(workspace, {"shop": text}, "import shop; from shop import Shop", f"shop.{name}(5)")
    workspace.save({"shop": text.replace("Add", "Put")})
    if loader == "importlib":
        workspace.run("importlib.reload(shop)")
    error = (
        f"ERROR ValueError: shop.py no longer defines {name}, which recorded commands use: define a class of that "
        "name, or call groupkit.reload_files() and make a new cluster"
    )
    assert reload(workspace, {}) == [error]
    assert reload(workspace, {"shop": text.replace("Add", "Put") + "# a comment"}) == [error]
    assert not has_warning(reload(workspace, {"shop": text})) and total(workspace) == 1


def test_renamed_class_of_a_mutable_command_is_named_although_its_pickle_cannot_be_opened(workspace):
    start(workspace, {"shop": machine(ADD, "isinstance(command, Add)")}, "from shop import Add, Shop", "Add([5])")
    error = failed_reload(
        workspace, {"shop": machine(ADD.replace("Add", "Put"), "isinstance(command, Add)")}, ValueError
    )
    assert str(error).startswith("shop.py no longer defines Add")


@pytest.mark.parametrize(
    ("before", "after", "use"),
    [
        ("FEE = 1", "CHARGE = 1", "shop_rates.FEE"),
        ("from math import e", "", "int(shop_rates.e)"),
        ("class Fee: n = 1", "class Charge: n = 1", "shop_rates.Fee.n"),
        ("def __getattr__(name): return {'FEE': 1}.get(name) or object().name", "", "shop_rates.FEE"),
    ],
    ids=["constant", "import", "class", "module's __getattr__"],
)
def test_name_that_a_file_no_longer_defines_fails_as_in_a_new_process(workspace, before, after, use):
    start(workspace, {"shop": machine("import shop_rates", use), "shop_rates": before})
    failed_reload(workspace, {"shop_rates": after}, AttributeError)
    assert send(workspace, "1") and total(workspace) in (2, 4)  # The note says that the file has changed.


def test_deleted_all_no_longer_hides_a_name(workspace):
    files = {"shop": machine("FEE = 1\nfrom shop_rates import *", "FEE"), "shop_rates": "__all__ = []\nFEE = 2"}
    start(workspace, files)
    reload(workspace, {"shop_rates": "FEE = 2"})
    assert total(workspace) == 2


def test_moved_enum_is_not_reported_as_a_changed_past(workspace):
    size = "import enum\nclass Size(enum.Enum): BIG = 1\n"
    text = machine(size, "command is Size.BIG").replace("return self.total", "return command")
    start(workspace, {"shop": text}, "from shop import Shop, Size", "Size.BIG")
    said = reload(workspace, {"shop": text.replace(size, "from shop_sizes import Size"), "shop_sizes": size})
    assert said == ["Imported shop.py again, and updated `Shop` and `Size` in this notebook."]


def test_mutable_command_follows_its_class_to_another_file_after_a_failed_attempt(workspace):
    start(workspace, {"shop": machine(ADD, "isinstance(command, Add)")}, "from shop import Add, Shop", "Add([5])")
    moved = machine("import shop_commands", "2 * isinstance(command, shop_commands.Add)")
    failed_reload(workspace, {"shop": moved.replace("2 *", "1 / 0 *"), "shop_commands": ADD}, ZeroDivisionError)
    assert workspace.value("sys.modules['shop'].Add is Add and Add.__module__") == "shop"
    assert not has_warning(reload(workspace, {"shop": moved})) and total(workspace) == 2


def test_file_that_the_commands_have_left_keeps_its_other_code(workspace):
    text = machine("from shop_old import Add", "isinstance(command, Add)")
    start(workspace, {"shop": text, "shop_old": ADD}, "from shop import Add, Shop", "Add(5)")
    edits = {"shop": text.replace("shop_old", "shop_new"), "shop_new": ADD, "shop_old": "TITLE = 'new'"}
    assert not has_warning(reload(workspace, edits)) and total(workspace) == 1
    assert workspace.value("sys.modules['shop_old'].TITLE") == "new"


@pytest.mark.parametrize("home", ["shop", "shop_commands"])
def test_renamed_class_is_followed_if_its_file_keeps_an_alias(workspace, home):
    def files(definition, name):
        head = definition if home == "shop" else "from shop_commands import *"
        return {"shop": machine(head, f"isinstance(command, {name})"), "shop_commands": definition}

    start(workspace, files(ADD, "Add"), f"from shop import Shop; from {home} import Add", "Add(5)")
    assert not has_warning(reload(workspace, files(ADD.replace("Add", "Put") + "Add = Put", "Put")))
    assert send(workspace, "Add(1)") == [] and total(workspace) == 2


def test_alias_is_followed_in_later_reloads_if_the_new_name_is_not_imported(workspace):
    text = machine("from shop_commands import Add", "isinstance(command, Add)")
    start(workspace, {"shop": text, "shop_commands": ADD}, "from shop import Add, Shop", "Add(5)")
    for edits in {"shop_commands": ADD.replace("Add", "Put") + "Add = Put"}, {"shop": text + "\nTITLE = 'new'"}:
        assert not has_warning(reload(workspace, edits)) and total(workspace) == 1


@pytest.mark.parametrize("is_exported", [True, False])
def test_renamed_file_of_the_machine_is_followed_if_the_package_imports_it(workspace, is_exported):
    start(workspace, {"shop/__init__": "from .till import Shop", "shop/till": machine("def fee(): return 1", "fee()")})
    (workspace.folder / "shop" / "till.py").unlink()
    said = reload(workspace, {"shop/__init__": "from .core import Shop" * is_exported, "shop/core": machine("", "2")})
    assert any("till.py is missing" in line for line in said) == has_warning(said) != is_exported
    assert total(workspace) == (2 if is_exported else 1)


def test_moved_class_is_not_guessed_if_two_files_define_its_name(workspace):
    start(workspace, {"shop": machine(ADD, "command.n")}, "from shop import Add, Shop", "Add(5)")
    edits = {"shop": machine("import shop_one, shop_two", "command.n"), "shop_one": ADD, "shop_two": ADD}
    assert "no longer defines Add" in "".join(reload(workspace, edits))
    assert workspace.value("Add.__module__") == "shop" and total(workspace) == 5


def test_class_of_the_same_name_that_a_cell_imports_does_not_replace_the_machine_of_a_cell(workspace):
    start(workspace, {"shop": machine("", "100")}, machine("", "1"))
    workspace.run("from shop import Shop; cluster.reload()")
    assert total(workspace) == 1


@pytest.mark.parametrize("call", ["fee()", "shop_rates.fee()"])
def test_call_of_a_removed_function_fails_as_in_a_new_process(workspace, call):
    files = {"shop": machine("import shop_rates\ndef fee(): return 1", call), "shop_rates": "def fee(): return 1"}
    start(workspace, files)
    edits = {name: text.replace("def fee", "def charge") for name, text in files.items()}
    assert "'fee'" in str(failed_reload(workspace, edits, (NameError, AttributeError)))


def test_class_that_a_cell_has_put_into_the_module_is_not_taken_for_a_moved_class(workspace):
    start(workspace, {"shop": machine("", "1"), "shop_model": machine("", "100")})
    workspace.run("import shop, shop_model; shop.Shop = shop_model.Shop; cluster.reload()")
    assert total(workspace) == 1 and workspace.value("Shop.__module__") == "shop"


def test_definitions_that_a_file_guards_against_reloads_are_kept(workspace):
    head = """import typing
if 'IS_READY' not in globals():
    IS_READY = True
    class Add(typing.NamedTuple): n: int
    def fee(): return 1
"""
    text = machine(head, "{} * fee() * isinstance(command, Add)").format
    start(workspace, {"shop": text(1)}, "from shop import Add, Shop; kept = Add(1)", "kept")
    assert not has_warning(reload(workspace, {"shop": text(2)}) + send(workspace, "kept"))
    assert total(workspace) == 4


def test_removed_handler_is_not_found_by_its_name(workspace):
    text = machine("def on_1(): return 7", "globals().get(f'on_{command}', int)()")
    start(workspace, {"shop": text})
    reload(workspace, {"shop": text.replace("def on_1", "def on_2")})
    assert total(workspace) == 0


# -- missing files, and files that only the notebook imports


@pytest.mark.parametrize("text", ["", "N = 1"])
@pytest.mark.parametrize("head", ["import shop_rates", "def unused():\n    import shop_rates"])
def test_missing_file_refuses_the_reload_until_it_is_back(workspace, head, text):
    start(workspace, {"shop": machine(head, "1"), "shop_rates": text}, "import shop_rates; from shop import Shop")
    (workspace.folder / "shop_rates.py").unlink()
    (error,) = reload(workspace, {"shop": machine(head, "2")})
    assert error.startswith(
        ("ERROR ModuleNotFoundError: No module named 'shop_rates'", "ERROR ValueError: shop_rates.py is")
    )
    assert not has_warning(reload(workspace, {"shop_rates": text})) and total(workspace) == 2


def test_missing_file_that_the_cluster_does_not_use_is_imported_once_it_is_back(workspace):
    start(workspace, {"shop": machine("", "1"), "shop_plots": "N = 1"}, "import shop_plots; from shop import Shop")
    (workspace.folder / "shop_plots.py").unlink()
    assert reload(workspace, {}) == [NO_EDITS]
    assert reload(workspace, {"shop_plots": ""}) == ["Imported shop_plots.py again."]


def test_empty_file_and_module_that_was_unloaded_need_no_warning(workspace):
    files = {"shop/__init__": "", "shop/tools": "N = 1", "shop/till": machine("import shop.tools", "1")}
    start(workspace, files, "from shop.till import Shop")
    workspace.run("del sys.modules['shop.tools']")
    assert reload(workspace, {}) == [NO_EDITS]


HELPER_USES = [
    ("import shop_rates", "shop_rates.FEE"),
    ("from shop_rates import FEE", "FEE"),
    ("from shop_rates import FEE as COST", "COST"),
    ("from shop_rates import *", "FEE"),
    ("from shop_rates import fee", "fee()"),
    ("from shop_rates import cached as fee", "fee()"),
]
RATES = "import functools\nFEE = {0}\ndef fee(): return {0}\n@functools.cache\ndef cached(): return {0}".format


@pytest.mark.parametrize(("head", "use"), HELPER_USES)
def test_machine_in_a_cell_gets_its_edited_helper(workspace, head, use):
    start(workspace, {"shop_rates": RATES(1)}, machine(head, use))
    workspace.save({"shop_rates": RATES(2)})
    assert "shop_rates.py has changed" in workspace.run("cluster.leader()")[0]
    assert not has_warning(reload(workspace, {})) and total(workspace) == 2


@pytest.mark.parametrize(("head", "use"), HELPER_USES)
def test_machine_in_a_cell_is_not_reloaded_without_its_helper(workspace, head, use):
    start(workspace, {"shop_rates": RATES(1)}, machine(head, use))
    (workspace.folder / "shop_rates.py").unlink()
    assert reload(workspace, {})[0].startswith("ERROR ValueError: shop_rates.py is missing")


@pytest.mark.parametrize("has_autoreload", [False, True])
def test_file_that_only_the_notebook_imports_runs_again(workspace, has_autoreload):
    if has_autoreload:
        workspace.enable_autoreload(["shop_plots"])
    plots = "def title(): return {}\nTITLE = title()".format
    start(workspace, {"shop": machine("", "1"), "shop_plots": plots(1)}, "import shop_plots; from shop import Shop")
    reload(workspace, {"shop_plots": plots(2)})
    assert workspace.value("shop_plots.TITLE") == 2


@pytest.mark.parametrize("code", ["Shop", "Counter"])
@pytest.mark.parametrize("invariant", ["is_small", "functools.partial(is_small)", "lambda nodes: is_small(nodes)"])
def test_file_of_invariants_gets_the_edited_constant(workspace, code, invariant):
    checks = "from shop_rates import LIMIT\ndef is_small(nodes): return LIMIT > 1"
    workspace.save({"shop": machine("", "1"), "shop_rates": "LIMIT = 9", "shop_checks": checks})
    workspace.run("from shop import Shop; from shop_checks import is_small")
    workspace.run(f"cluster = Cluster(1, machine={code}, invariants=[{invariant}], pace=math.inf)")
    workspace.run("await cluster.clock.advance(5)")
    assert "is now violated" in reload(workspace, {"shop_rates": "LIMIT = 1"})[-1]


# -- earlier code that a cell holds

MODEL = """import enum
class Mode(enum.Enum): SALE = 1
class Policy:
    def fee(self): return {0}
def fee(): return {0}
def factory():
    return lambda nodes=None: {0}
def invariant():
    return lambda nodes: len(nodes) < {0} + 9
""".format
WITH_FEE = machine("", "self.fee()").replace("(self):\n", "(self, fee):\n        self.fee = fee\n", 1)


@pytest.mark.parametrize(
    "fee", ["model.fee", "model.factory()", "model.Policy().fee", "lambda mode=model.Mode.SALE: 1"]
)
def test_machine_that_would_keep_an_earlier_argument_is_not_reloaded(workspace, fee):
    cell = f"import shop, shop_model as model; Shop = functools.partial(shop.Shop, {fee})"
    start(workspace, {"shop": WITH_FEE, "shop_model": MODEL(1)}, cell)
    (error,) = reload(workspace, {"shop_model": MODEL(2)})
    assert "the cluster would keep its earlier version: call groupkit.reload_files(), define or import Shop" in error
    workspace.run(f"from groupkit import reload_files; reload_files(); {cell}")
    assert not has_warning(workspace.run("cluster.reload(machine=Shop)"))
    assert total(workspace) == (1 if "lambda" in fee else 2)


@pytest.mark.parametrize("is_changed", [False, True])
def test_invariant_from_a_factory_refuses_the_reload_only_if_its_code_has_changed(workspace, is_changed):
    workspace.save({"shop_model": MODEL(1)})
    workspace.run("import shop_model; cluster = Cluster(1, invariants=[shop_model.invariant()])")
    (said,) = reload(workspace, {"shop_model": "\n\n" + MODEL(2 if is_changed else 1)})
    assert ("an invariant would keep its earlier version" in said) == ("ERROR" in said) == is_changed


def test_invariants_in_a_partial_and_in_an_object_continue_after_their_file_has_run_again(workspace):
    checks = "def is_small(nodes, most): return {} < most\nclass Check:\n    def __call__(self, nodes): return True"
    workspace.save({"shop_checks": checks.format(1)})
    workspace.run("""from shop_checks import Check, is_small
cluster = Cluster(1, invariants=[Check(), functools.partial(is_small, most=5)], pace=math.inf)
await cluster.clock.advance(5)""")
    assert "is now violated" in reload(workspace, {"shop_checks": checks.format(9)})[-1]


def test_protocol_that_is_passed_is_refused_if_its_file_was_edited(workspace):
    workspace.save({"shop": WARD})
    workspace.run("from shop import Desk; cluster = Cluster(1, node=Desk)")
    workspace.save({"shop": WARD + "# a comment"})
    assert workspace.run("cluster.reload(node=Desk)")[0].startswith("ERROR ValueError: shop.py has changed")


# -- the commands as they were first sent


@pytest.mark.parametrize("sent", ["execute(kept)", "execute(Add(5, 100, [0]))", "client"])
@pytest.mark.parametrize("kind", ["dataclass", "slots", "named tuple"])
@pytest.mark.parametrize("names_class", [False, True])
def test_visit_to_a_branch_without_a_field_loses_no_recorded_or_kept_value(workspace, sent, kind, names_class):
    def branch(field, amount):
        head = f"@dataclasses.dataclass(frozen=True, slots={kind == 'slots'})\nclass Add"
        head = "class Add(typing.NamedTuple)" if kind == "named tuple" else head
        add = f"import dataclasses, typing\n{head}:\n    n: int\n    {field}\n    tags: object = ()"
        return {"shop": machine(add, amount + " * isinstance(command, Add)" * names_class)}

    newer, older = branch("tip: int = 0", "(command.n + command.tip)"), branch("", "command.n")
    start(workspace, newer, "from shop import Add, Shop; kept = Add(5, 100)", "kept")
    call = "client(every=0.5, command=kept)" if sent == "client" else f"['a'].group.{sent}"
    workspace.run(f"cluster{'.' * (sent == 'client')}{call}; await cluster.clock.advance(2); cluster.clock.pause()")
    recorded = total(workspace)
    said = reload(workspace, older)
    if kind == "named tuple" and "[0]" in sent:  # The earlier run's pickles have more fields than the class takes.
        assert said[0].startswith("ERROR TypeError")
    else:
        assert "lacks the field `tip`" in said[1] and total(workspace) == recorded // 21
        assert workspace.value("type(kept) is Add") and "past" not in "".join(reload(workspace, {}))
    assert not has_warning(reload(workspace, newer))
    assert total(workspace) == recorded and workspace.value("kept == Add(5, 100)")


def test_recorded_command_gets_the_latest_default_of_a_new_field(workspace):
    start(workspace, {"shop": machine(ADD, "command.n")}, "from shop import Add, Shop", "Add(5)")
    for default in (10, 20):
        reload(workspace, {"shop": machine(f"{ADD}    tip: int = {default}", "command.n + command.tip")})
        assert total(workspace) == 5 + default


def test_field_that_comes_back_unread_is_not_reported_as_a_changed_past(workspace):
    newer, older = machine(f"{ADD}    tip: int = 0", "command.n"), machine(ADD, "command.n")
    start(workspace, {"shop": newer}, "from shop import Add, Shop", "Add(5, 100)")
    reload(workspace, {"shop": older})
    assert len(reload(workspace, {"shop": newer})) == 1


def test_fork_keeps_the_fields_of_the_commands_that_it_has_yet_to_send(workspace):
    newer, older = machine(f"{ADD}    tip: int = 0", "command.n + command.tip"), machine(ADD, "command.n")
    start(workspace, {"shop": newer}, "from shop import Add, Shop", "Add(5, 100)")
    workspace.run("cluster = fork(cluster.timeline, at=0, pace=math.inf)")
    for text in (older, newer):
        reload(workspace, {"shop": text})
    assert workspace.run("import pickle; pickle.dumps(cluster.timeline)") == []
    workspace.run("cluster.clock.resume(); await cluster.clock.advance(10)")
    assert total(workspace) == 105


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ("n: int; who: str", "that class has no default for the field `who`"),
        ("amount: int = 0", "the field `n` may have been renamed to the field `amount`"),
    ],
)
def test_command_that_cannot_be_converted_refuses_the_reload(workspace, fields, reason):
    start(workspace, {"shop": machine(ADD, "isinstance(command, Add)")}, "from shop import Add, Shop", "Add(5)")
    edited = machine(ADD.replace("n: int", fields), "isinstance(command, Add)")
    assert reason in str(failed_reload(workspace, {"shop": edited}, ValueError))
    send(workspace, "Add(5)")
    assert total(workspace) == 2


# -- a failed reload


@pytest.mark.parametrize(
    ("broken", "kind"),
    [("raise KeyboardInterrupt", KeyboardInterrupt), ("def broken(:", SyntaxError), ("fee = None", TypeError)],
)
def test_failed_reload_restores_every_module_of_a_package(workspace, broken, kind):
    files = {
        "shop/__init__": "from .till import Shop\nfrom .fee import fee",
        "shop/fee": "def fee(): return 1\n",
        "shop/till": machine("from .fee import fee", "fee()"),
    }
    start(workspace, files)
    state = (
        "{name: dict(vars(sys.modules[name])) for name in ('shop', 'shop.fee', 'shop.till')}, [*sys.meta_path], Shop"
    )
    before = workspace.value(state)
    failed_reload(workspace, {"shop/fee": f"NEW = 1\n{broken}"}, kind)
    assert workspace.value(state) == before
    reload(workspace, {"shop/fee": "def fee(): return 2"})
    assert total(workspace) == 2


def test_failed_reload_leaves_the_rules_of_a_registry(workspace):
    start(workspace, with_registry(LIST_REGISTRY, DIGITS))
    failed_reload(workspace, {"shop_base": plugin("base", "1 / 0")}, ZeroDivisionError)
    send(workspace, "1")
    assert total(workspace) == 2


@pytest.mark.parametrize("fee", [2, 3])
def test_new_file_is_up_to_date_after_a_failed_click(workspace, fee):
    start(workspace, {"shop/__init__": "", "shop/till": machine("", "1")}, "from shop.till import Shop")
    workspace.save({"shop/till": machine("import shop.fees", "shop.fees.FEE + typo"), "shop/fees": "FEE = 2"})
    workspace.notebook.click("with contextlib.suppress(NameError): cluster.reload()")
    assert total(workspace) == 1
    workspace.save({"shop/till": machine("import shop.fees", "shop.fees.FEE"), "shop/fees": f"FEE = {fee}"})
    workspace.notebook.click("cluster.reload()")
    assert total(workspace) == fee


def test_syntax_error_is_raised_before_any_file_has_run(workspace, capsys):
    start(workspace, {"shop": machine("print('side effect')\nimport shop_rates", "1"), "shop_rates": ""})
    failed_reload(workspace, {"shop_rates": "def broken(:"}, SyntaxError)
    assert capsys.readouterr().out.count("side effect") == 1


def test_traceback_of_a_failed_import_shows_only_the_users_files(workspace):
    start(workspace, {"shop": machine("import shop_rates", "1"), "shop_rates": ""})
    error = failed_reload(workspace, {"shop_rates": "1 / 0"}, ZeroDivisionError)
    shown = [entry.tb_frame.f_globals["__name__"] for entry in entries_of(without_own_frames(error.__traceback__))]
    assert shown[-3:] == ["__main__", "shop", "shop_rates"]


WARD = """
from groupkit import Node, StateMachine

class Shop(StateMachine):
    def __init__(self):
        self.urgency = {}

    def apply(self, command, ctx):
        verb, name = command
        if verb == "arrive":
            self.urgency[name] = len(name)
        elif verb == "worsen":
            self.urgency[name] -= 1
        else:
            name = min(self.urgency, key=self.urgency.get)
            del self.urgency[name]
        return name

class Desk(Node):
    def __init__(self):
        self.ward = Shop()

    def on_client_request(self, request, command):
        self.answer(request, self.ward.apply(command, None))
"""
VISITS = [("arrive", "Ada"), ("arrive", "Cy"), ("call", "next"), ("worsen", "Ada"), ("arrive", "Bo"), ("call", "last")]


@pytest.mark.parametrize("is_node", [False, True])
@pytest.mark.parametrize("changes_result", [False, True])
def test_failed_reload_names_its_command_and_the_first_result_that_had_changed(workspace, changes_result, is_node):
    workspace.save({"shop": WARD})
    workspace.run(f"""import shop
cluster = Cluster({"1, node=shop.Desk" if is_node else "3, machine=shop.Shop"}, pace=math.inf)
times = []
for visit in {VISITS}:
    await cluster.clock.advance(5)
    await cluster["a"].{"request" if is_node else "group.execute"}(visit)
    times.append(cluster.clock.now)""")
    edited = WARD.replace("min(", "max(") if changes_result else WARD.replace("[name] -= 1", "['typo'] -= 1")
    *notes, last = failed_reload(workspace, {"shop": edited}, Exception).__notes__

    _, _, called_at, worsened_at, *_ = workspace.value("times")
    expected = [(worsened_at, r"The new code failed at (\S+) s, on “.*worsen.*Ada.*”\.")]
    if changes_result:
        change = r"The past had already changed\. At (\S+) s, “.*call.*next.*” now returns 'Ada' instead of 'Cy'\."
        expected.append((called_at, change))
    assert "the cluster is unchanged" in last
    for note, (time, pattern) in zip(notes, expected, strict=True):
        assert float(re.fullmatch(pattern, note)[1]) == pytest.approx(time, abs=0.1)


def test_failure_in_a_timer_is_not_blamed_on_a_request(workspace):
    timer = "    def on_start(self): self.after(1, self.tick)\n    def tick(self): 1 / {}\n".format
    workspace.save({"shop": WARD + timer(1)})
    workspace.run("import shop; cluster = Cluster(1, node=shop.Desk, pace=math.inf)")
    workspace.run("await cluster['a'].request(('arrive', 'Ada')); await cluster.clock.advance(2)")
    notes = failed_reload(workspace, {"shop": WARD + timer(0)}, Exception).__notes__
    assert notes[:-1] == ["The new code failed at 1 s."]


# -- a new attribute


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("self.total = 0", "self.total = self.alarms = 0", "No result has changed. The machine now also has `alarms`."),
        ("self.total = self.alarms = 0", "self.total = 0", "No result has changed."),
    ],
)
def test_attribute_that_was_added_or_removed_is_not_given_a_time(workspace, old, new, sentence):
    text = machine("", "1")
    start(workspace, {"shop": text.replace("self.total = 0", old)})
    assert reload(workspace, {"shop": text.replace("self.total = 0", new)})[1:] == [sentence]


@pytest.mark.parametrize("in_base_class", [False, True])
def test_autoreload_cannot_run_a_new_method_on_a_machine_that_lacks_its_attribute(workspace, in_base_class):
    def files(in_init, in_apply):
        init = f"    def __init__(self):\n        self.total = 0\n        {in_init}\n"
        apply = f"    def apply(self, command, ctx):\n        {in_apply}\n"
        apply += f"for _ in {in_apply!r}: pass"  # ``%autoreload`` runs the whole file if a loop has changed.
        base = "from groupkit import StateMachine\nclass Base(StateMachine):\n"
        base += init if in_base_class else "    pass"
        shop = "from shop_base import Base\nclass Shop(Base):\n" + ("" if in_base_class else init) + apply
        return {"shop_base": base, "shop": shop}

    workspace.enable_autoreload(["shop", "shop_base"])
    start(workspace, files("pass", "pass"))
    workspace.save(files("self.alarms = 0", "self.alarms += 1"))
    assert "shop.py was imported again, so `cluster` has stopped" in "".join(send(workspace, "1"))
    assert "ERROR" not in "".join(workspace.run("cluster.reload()") + send(workspace, "1"))


# -- the dashboard

DASHBOARD = """
from groupkit_widgets import Dashboard
from tests.widgets.dashboard.wire import Wire
cluster.clock.pause()
wire = Wire(Dashboard(cluster))
wire.ask(do="open")
"""


def button_is_offered(workspace, request):
    """Sends a request as the page would, and returns whether the dashboard then offers *Reload cluster*."""
    workspace.notebook.click(f"wire.ask(id=1, **{request})")
    workspace.notebook.read(2)
    workspace.notebook.click("wire.ask(do='open')")
    workspace.notebook.read(2)
    advice = [message for message in workspace.value("wire.sent") if message["k"] == "full"][-1]["advice"]
    return advice is not None and advice["has_button"]


@pytest.mark.parametrize(
    "click", [{"do": "verb", "verb": "kill", "args": ["c"]}, {"do": "pause"}, {"do": "form", "mode": "write"}]
)
def test_dashboard_notices_a_saved_file_at_the_next_click_and_not_before(workspace, click):
    start(workspace, {"shop": machine("import shop_rates", "shop_rates.FEE"), "shop_rates": "FEE = 1"})
    workspace.run(DASHBOARD)
    workspace.save({"shop_rates": "FEE = 2"})
    for request in [{"do": "ack", "n": 1}, {"do": "cells"}, {"do": "holding"}]:
        assert not button_is_offered(workspace, request)
    assert button_is_offered(workspace, click)
    assert not button_is_offered(workspace, {"do": "reload"}) and total(workspace) == 2


def test_failed_click_names_the_command_in_complete_sentences(workspace):
    start(workspace, {"shop": machine("", "1")}, command="7")
    workspace.run(DASHBOARD)
    workspace.save({"shop": machine("", "{}['tea']")})
    assert button_is_offered(workspace, {"do": "reload"})
    *_, advice = [message["advice"] for message in workspace.value("wire.sent") if "advice" in message]
    reason = r"KeyError: 'tea'\. The new code failed at \S+ s, on “7”\."
    assert re.fullmatch(rf"The reload failed\.\nThe cluster is unchanged\. {reason}", advice["failure"])


@pytest.mark.parametrize("change", ["file", "data", "variable", "new variable"])
def test_failed_click_gives_one_reason_which_stays_until_the_code_changes(workspace, change):
    def failure_after(cell):
        workspace.run(cell)
        assert button_is_offered(workspace, {"do": "pause"})
        *_, advice = [message["advice"] for message in workspace.value("wire.sent") if "advice" in message]
        return advice.get("failure")

    prices = "import pathlib\nPRICES = pathlib.Path('prices.txt').read_text()"
    workspace.save({"prices.txt": "1"})
    start(workspace, {"shop": machine(prices, "1")}, command="7")
    send(workspace, "8")
    workspace.run(f"{DASHBOARD}limit = 1")
    workspace.save({"shop": machine(prices, "{7: 2}[command]")})
    assert button_is_offered(workspace, {"do": "reload"})
    assert failure_after("cluster.leader()").endswith("on “8”.")

    workspace.save({"file": {"shop": machine(prices, "3")}, "data": {"prices.txt": "22"}}.get(change, {}))
    assert failure_after({"variable": "limit = 2", "new variable": "fee = 2"}.get(change, "pass")) is None


def test_alias_that_a_cell_sets_in_a_module_stops_the_cluster(workspace):
    text = machine(ADD + ADD.replace("Add", "Put"), "isinstance(command, Add)")
    start(workspace, {"shop": text}, "import shop; from shop import Add, Shop", "Add(5)")
    workspace.run("shop.Add = shop.Put")
    assert "Add now refers to Put, so `cluster` has stopped" in "".join(send(workspace, "Add(1)"))


@pytest.mark.parametrize(
    ("import_again", "advice"),
    [
        ("importlib.reload(shop)", "The alias Add still refers to the earlier Plus"),
        ("groupkit.reload_files()", "TypeError: shop.py no longer defines Add, so"),
    ],
)
def test_errors_name_the_alias_that_was_removed_from_a_file(workspace, import_again, advice):
    renamed = ADD.replace("Add", "Plus")
    start(workspace, {"shop": machine(ADD, "isinstance(command, Add)")}, "from shop import Add, Shop", "Add(5)")
    reload(workspace, {"shop": machine(f"{renamed}Add = Plus", "isinstance(command, Plus)")})
    refusal = reload(workspace, {"shop": machine(renamed, "isinstance(command, Plus)")})
    assert "Add was renamed to Plus, but recorded commands still need the alias" in "".join(refusal)

    workspace.run(f"import groupkit, shop; {import_again}; cluster = Cluster(1, machine=shop.Shop, pace=math.inf)")
    assert advice in "".join(send(workspace, "Add(1)")) and total(workspace) == 0
