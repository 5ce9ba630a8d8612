"""Tests the rule for an edited file: the values are right, or a note gives advice that makes them right.

The files and the user's steps are generated. Each cluster gets the amounts 5 and 7, so the right total is 12 times the
factor of one version of the file.
"""

import importlib
import itertools
import random
import re
import sys
from unittest.mock import patch

import pytest

from groupkit import Cluster, GroupTerminated
from groupkit.cluster.network import run_of
from groupkit.edits import saved_files, user_files
from groupkit_widgets.dashboard.reload_notice import advice_for, reload_on_click
from tests.edits.edited_files import (
    DISPATCHES,
    EDITS,
    IMPORTS,
    LAYOUTS,
    KernelWorkspace,
    Workspace,
    files_of,
    simulated_workspace,
)
from tests.front_end import front_end
from tests.helpers import virtual

pytestmark = pytest.mark.further

SEQUELS = ["carry on", "reload", "new cluster", "import and new cluster"]
CASES = list(itertools.product(list(EDITS)[1:], SEQUELS, IMPORTS, LAYOUTS, DISPATCHES, [True, False], [0, 1]))
random.Random(1).shuffle(CASES)
SHOP, TENFOLD = files_of()["shop"], files_of("method")["shop"]
EXTRAS = """
    @classmethod
    def create(cls):
        return cls()

def limited():
    class Limited(Shop): pass
    return Limited
"""
WRITE = "total = (await cluster['a'].group.execute(Add({}), timeout=20)).result"
NO_EDITS = "No edited file was found. A data file is noticed only if a module's code names it."
EDIT_NOTE = (
    "shop.py has changed, but `cluster` started with the earlier code. "
    "To use the new code, run `cluster.reload()`, which repeats the run."
)
MIX_NOTE = (
    "shop.py was imported again, so `cluster` has stopped: it would mix the earlier code with the new. "
    "To continue, run `cluster.reload()`, which repeats the run."
)
STOP_NOTE = (
    "Add was defined again, so `cluster` has stopped: it holds commands of the earlier class. "
    "To continue, run `cluster.reload()`, which repeats the run."
)


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        yield workspace


def check_case(workspace, loader, edit, sequel, style, layout, dispatch, declares, idle_cells):
    """Takes the user's steps, follows any advice to the letter, and checks the totals of all peers."""
    home = "shop_commands" if "two files" in layout else "shop"
    imports, shop, add, size = (text.format(home=home) for text in IMPORTS[style])
    is_node = layout == "node"
    create = f"cluster = Cluster({'1, node' if is_node else '3, machine'}={shop}, seed=7, pace=math.inf)"
    restart = "cluster.kill('b'); cluster.restart('b'); " * (not is_node) + "await cluster.clock.advance(3)"

    def write(amount):
        command = f"{size}.OF_{amount}" if dispatch == "enum" else f"{add}({amount})"
        return f"await cluster['a'].{'request' if is_node else 'group.execute'}({command}, timeout=20)"

    workspace.save(files_of("none", layout, dispatch, declares))
    assert workspace.run(f"importlib.invalidate_caches()\n{imports}\n{create}\n{write(5)}") == []
    for _ in range(idle_cells):  # ``%autoreload`` patches single functions only if it has seen the file between cells.
        workspace.run("pass")
    for name in workspace.save(files_of(edit, layout, dispatch, declares)):
        if loader == "importlib":
            workspace.run(f"importlib.reload(sys.modules[{name!r}])")

    first_cells = {
        "carry on": [],
        "reload": ["cluster.reload()"],
        "new cluster": [f"{create}\n{write(5)}"],
        "import and new cluster": [f"{imports}\n{create}\n{write(5)}"],
    }[sequel]
    advice = []
    for cell in [*first_cells, write(7), restart]:
        said = " ".join(workspace.run(cell))
        assert "new cluster" not in said and "cluster again" not in said
        if "reload()" in said:
            advice.append(said)
            assert "ERROR" not in " ".join(workspace.run("cluster.reload()"))
        if re.search(r"Import \w+ again", said):
            advice.append(said)
            workspace.run(imports)
        if "ERROR" in said:
            assert "create the command again" in said or "reload()" in said
            workspace.run(imports)  # A reload does not update a name such as ``Put``.
            assert workspace.run(cell.splitlines()[-1]) == []

    totals = workspace.value("[getattr(peer.node, 'machine', peer.node).total for peer in cluster]")
    assert set(totals) == {12 * EDITS[edit]}
    assert workspace.run(restart) == []
    if style != "as":
        assert len(advice) == 0 if sequel == "reload" else len(advice) <= 1


@pytest.mark.slow(main=12)
@pytest.mark.parametrize("case", CASES[:320], ids=lambda case: "-".join(map(str, case)))
@pytest.mark.parametrize("loader", ["nothing", "importlib", "autoreload"])
def test_values_are_right_once_the_advice_has_been_followed(workspace, loader, case):
    if loader == "autoreload":
        workspace.enable_autoreload()
    check_case(workspace, loader, *case)


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("loader", ["nothing", "autoreload 2", "autoreload 3"])
def test_values_are_right_in_a_real_kernel(tmp_path, loader):
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(tmp_path, kernel)
        if loader != "nothing":
            kernel.run(f"%load_ext autoreload\n%{loader}")
        for case in random.Random(loader).sample(CASES, 10):
            check_case(workspace, loader, *case)
            kernel.run("cluster.close(); sys.modules.pop('shop'); sys.modules.pop('shop_commands', None)")
            kernel.run("Add = Size = Shop = None")


def start(workspace, machine="Shop", imports="import shop\nfrom shop import Add, Shop", files=None):
    """Creates a cluster whose total is 5."""
    workspace.save(files or {"shop": SHOP + EXTRAS})
    create = f"cluster = Cluster(3, machine={machine}, seed=7, pace=math.inf)"
    assert workspace.run(f"importlib.invalidate_caches()\n{imports}\n{create}\n{WRITE.format(5)}") == []
    workspace.run("pass")  # ``%autoreload`` reads the file now.


def total_after_writing_7(workspace):
    assert workspace.run(WRITE.format(7)) == []
    return workspace.value("total")


def test_edit_gets_one_note_and_the_reload_says_what_it_has_imported(workspace):
    start(workspace)
    workspace.save({"shop": SHOP + "# a comment"})
    assert workspace.run("pass") == [] and advice_for(workspace.value("cluster"))["has_button"]
    assert workspace.run("cluster.leader()") == [EDIT_NOTE]
    assert workspace.run("cluster.leader()") == []
    assert workspace.run("cluster.reload()") == [
        "Imported shop.py again, and updated `Add` and `Shop` in this notebook."
    ]
    assert workspace.run("cluster.reload()") == [NO_EDITS] and advice_for(workspace.value("cluster")) is None


def test_reload_with_a_machine_does_not_claim_that_no_file_was_edited(workspace):
    """Such a reload does not look for edits."""
    start(workspace)
    assert NO_EDITS not in " ".join(workspace.run("cluster.reload(machine=Shop)"))
    assert workspace.run("cluster.reload()") == [NO_EDITS]


def test_reload_after_an_edited_cell_does_not_say_that_no_file_was_edited(workspace):
    subclass = "class Mine(Shop):\n    VERSION = {}"
    start(workspace, "Mine", f"from shop import Add, Shop\n{subclass.format(1)}")
    assert workspace.run("cluster.reload()") == [NO_EDITS]
    workspace.run(subclass.format(2))
    assert workspace.run("cluster.reload()") == []
    assert workspace.value("cluster['a'].node.machine.VERSION") == 2


def test_edit_during_the_cell_that_has_imported_the_file_is_noticed(workspace):
    workspace.save({"shop": SHOP})
    edit = f"__import__('pathlib').Path(shop.__file__).write_text({TENFOLD!r})"
    cell = f"import shop; from shop import Add; cluster = Cluster(3, machine=shop.Shop, pace=math.inf); {edit}"
    assert workspace.run(f"{cell}; {WRITE.format(5)}") == [EDIT_NOTE]
    workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 120


def test_edit_of_an_unrelated_file_gets_no_note_but_is_imported(workspace):
    start(workspace, imports="import shop_plots; from shop import *", files={"shop": SHOP, "shop_plots": ""})
    workspace.save({"shop_plots": "N = 1"})
    assert workspace.run("cluster.leader()") == []
    assert workspace.run("cluster.reload()") == ["Imported shop_plots.py again."]


def test_class_in_a_cell_does_not_concern_a_machine_in_a_file(workspace):
    definition = "@dataclass(frozen=True)\nclass Memo: text: str"
    start(workspace)
    workspace.run(f"{definition}\nawait cluster['a'].group.execute(Memo('hello'))")
    assert workspace.run(definition) == workspace.run("cluster.leader()") == []


def test_replay_reports_other_results_after_a_cell_has_set_a_constant_of_the_file(workspace):
    start(workspace)
    assert workspace.run("again = replay(cluster.timeline)") == [] and workspace.value("again.timeline.origin") == ""
    (note,) = workspace.run("shop.RATE = 2; again = replay(cluster.timeline)")
    assert "differs from the recording" in note


def test_replay_needs_the_machine_once_the_file_has_been_imported_again(workspace):
    start(workspace)
    workspace.save({"shop": TENFOLD})
    workspace.run("importlib.reload(shop)")
    assert "pass machine= to replay()" in workspace.run("again = replay(cluster.timeline)")[0]
    workspace.run("again = replay(cluster.timeline, machine=shop.Shop)")
    assert "differs from the recording" in workspace.value("again.timeline.origin")


def test_invariant_in_the_edited_file_is_replaced_too(workspace):
    invariant = "def is_small(nodes): return all(node.machine.total < {} for node in nodes)"
    start(workspace, "Shop, invariants=[shop.is_small, lambda _: True]", files={"shop": SHOP + invariant.format(100)})
    workspace.save({"shop": SHOP + invariant.format(3)})
    assert "is_small is now violated" in workspace.run("cluster.reload()")[0]
    assert workspace.value("len(cluster.recorder.invariants)") == 2


def test_replay_with_other_arguments_for_the_machine_reports_the_difference(workspace):
    text = SHOP.replace("__init__(self)", "__init__(self, total=0)").replace("self.total = 0", "self.total = total")
    start(workspace, files={"shop": text})
    (note,) = workspace.run("again = replay(cluster.timeline, machine=functools.partial(Shop, 1))")
    assert "differs from the recording" in note


def test_deleted_file_refuses_the_reload(workspace):
    start(workspace)
    (workspace.folder / "shop.py").unlink()
    assert workspace.run("cluster.reload()") == [
        "ERROR ValueError: shop.py is missing, but the cluster's code uses it: restore the file, or import that code "
        "from its new file and make a new cluster"
    ]
    workspace.run(WRITE.format(7))
    assert workspace.value("total") == 12


def test_files_are_not_read_for_commands_or_for_the_dashboard(workspace):
    start(workspace)
    cluster = workspace.value("cluster")
    with (
        patch.object(saved_files, "source_of", wraps=saved_files.source_of) as read,
        patch.object(user_files, "source_of", read),
    ):
        workspace.run(f"for _ in range(20): {WRITE.format(1)}")
        advice_for(cluster)
    assert [call.args[0].name for call in read.call_args_list].count("shop") == 2  # at the cell's start and end


@pytest.mark.parametrize("by_click", [False, True])
@pytest.mark.parametrize("has_autoreload", [False, True])
@pytest.mark.parametrize("edit", ["method", "field"])
def test_bug_is_fixed_by_saving_the_file_and_one_reload(workspace, edit, has_autoreload, by_click):
    if has_autoreload:
        workspace.enable_autoreload()
    start(workspace, files={"shop": SHOP.replace("* amount", "* amount + 0 // (amount - 7)")})
    error, note = workspace.run(WRITE.format(7))
    assert error.endswith(
        "Fix the machine or the command, and call the cluster's reload(). "
        "A restart of the peer runs the same code again"
    )
    assert "If Shop is wrong, fix it and save its file. Then, or if only the command was wrong, run `cl" in note

    workspace.save(files_of(edit))
    if by_click:
        workspace.notebook.shell.user_ns["click"] = reload_on_click
        workspace.notebook.click("click(cluster)")
    else:
        workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 12 * EDITS[edit]


def test_failing_cell_that_is_rerun_after_the_edit_gets_one_note(workspace):
    start(workspace, files={"shop": SHOP.replace("* amount", "* amount + 0 // (amount - 7)")})
    workspace.run(WRITE.format(7))
    workspace.save({"shop": SHOP})
    _, note = workspace.run(WRITE.format(7))
    assert "shop.py has changed" in note and note.count("reload()") == 1


@pytest.mark.parametrize("has_autoreload", [False, True])
def test_client_that_has_met_the_bug_continues_with_the_fixed_file(workspace, has_autoreload):
    if has_autoreload:
        workspace.enable_autoreload()
    start(workspace, files={"shop": SHOP.replace("* amount", "* amount + 0 // (amount - 7)")})
    workspace.run("client = cluster.client(command=Add(7), peer='a'); await cluster.clock.advance(2)")
    workspace.save(files_of("member"))
    workspace.run("cluster.reload()")
    assert workspace.run("await cluster.clock.advance(2)") == [] and workspace.value("client.running")


def test_client_that_has_met_the_bug_is_stopped_if_the_file_is_unchanged(workspace):
    start(workspace, files={"shop": SHOP.replace("* amount", "* amount + 0 // (amount - 7)")})
    workspace.run("client = cluster.client(command=Add(7), peer='a'); await cluster.clock.advance(2)")
    assert "client 1 was stopped" in workspace.run("cluster.reload()")[0]


@pytest.mark.parametrize("edit", ["method", "field"])
def test_new_cluster_gets_no_note_if_autoreload_has_loaded_the_edit(workspace, edit):
    workspace.enable_autoreload()
    start(workspace)
    workspace.save({"shop": files_of(edit)["shop"] + EXTRAS})
    create = "from shop import Add, Shop; cluster = Cluster(3, machine=Shop, pace=math.inf)"
    assert workspace.run(f"{create}; {WRITE.format(5)}") == []
    assert total_after_writing_7(workspace) == 12 * EDITS[edit]
    workspace.save(files_of("constant"))
    assert workspace.run("cluster.leader()") in ([MIX_NOTE], [STOP_NOTE])


@pytest.mark.parametrize("decorator", ["property", "staticmethod", "classmethod"])
def test_new_cluster_gets_no_note_if_autoreload_has_patched_a_decorated_method(workspace, decorator):
    text = f"{SHOP}    @{decorator}\n    def size(self=None): return 1\n"
    workspace.enable_autoreload()
    start(workspace, files={"shop": text})
    workspace.save({"shop": text.replace("return 1", "return 2")})
    assert workspace.run("cluster.leader()") == [MIX_NOTE]
    assert workspace.run(f"cluster = Cluster(3, machine=Shop, pace=math.inf); {WRITE.format(5)}") == []


def test_reload_calls_the_hook_of_autoreload_once(workspace):
    start(workspace)
    workspace.run("calls = []\ndef hook(_): calls.append(1)\nhook.__module__ = 'IPython.extensions.autoreload'")
    workspace.notebook.shell.events.register("pre_run_cell", workspace.value("hook"))
    workspace.notebook.click("cluster.reload()")
    assert workspace.value("calls") == [1]


@pytest.mark.parametrize("edit", ["method", "constant"])
def test_cluster_stops_before_autoreload_can_make_its_machines_differ(workspace, edit):
    workspace.enable_autoreload()
    start(workspace)
    workspace.save({"shop": files_of(edit)["shop"] + EXTRAS})
    assert workspace.run("cluster.kill('b')") == [f"ERROR GroupTerminated: {MIX_NOTE.removesuffix('.')}"]
    workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 12 * EDITS[edit]


def test_cluster_continues_if_autoreload_does_not_follow_the_edited_file(workspace):
    workspace.enable_autoreload(modules=())
    start(workspace)
    workspace.save({"shop": TENFOLD + EXTRAS})
    assert workspace.run(WRITE.format(7)) == [EDIT_NOTE] and workspace.value("total") == 12


@pytest.mark.parametrize("machine", ["Shop.create", "lambda: Shop()", "functools.partial(shop.Shop)"])
def test_factory_creates_the_new_machine(workspace, machine):
    start(workspace, machine)
    workspace.save({"shop": TENFOLD + EXTRAS})
    workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 120


@pytest.mark.parametrize(
    ("machine", "new_text", "definition"),
    [
        ("limited()", TENFOLD + EXTRAS, "Mine = limited()"),
        ("Shop", TENFOLD.replace("Shop", "Store"), "from shop import Store as Mine"),
        ("Mine", TENFOLD, "class Mine(Shop): pass"),
    ],
    ids=["local class", "renamed class", "subclass in a cell"],
)
def test_reload_is_refused_if_it_does_not_find_the_new_code(workspace, machine, new_text, definition):
    start(workspace, machine, "from shop import *\nclass Mine(Shop): pass")
    workspace.save({"shop": new_text})
    (error,) = workspace.run("cluster.reload()")
    assert error.startswith("ERROR ValueError: Shop has changed, but the cluster would keep its earlier version")
    assert "call groupkit.reload_files()" in error and error.endswith("pass it to reload() as machine=")
    workspace.run("import groupkit; groupkit.reload_files()")
    assert "earlier" not in "".join(workspace.run(f"{definition}\ncluster.reload(machine=Mine)"))
    assert total_after_writing_7(workspace) == 120


def test_code_that_is_passed_is_refused_if_its_file_was_edited(workspace):
    start(workspace)
    workspace.save({"shop": TENFOLD})
    assert workspace.run("cluster.reload(machine=Shop)") == [
        "ERROR ValueError: shop.py has changed, so the cluster would run earlier code: call groupkit.reload_files()"
    ]


def test_earlier_class_that_is_passed_is_refused(workspace):
    start(workspace)
    workspace.run("importlib.reload(shop)")
    assert workspace.run("cluster.reload(machine=Shop)")[0].startswith("ERROR ValueError: Shop has changed")


@pytest.mark.parametrize("tries_importlib", [False, True])
@pytest.mark.parametrize(
    ("broken", "error"),
    [
        (TENFOLD + "def broken(:", "SyntaxError"),
        ("def added(): pass\nimport shop_typo\n" + TENFOLD, "ModuleNotFoundError"),
        ("ADDED = 1\n" + TENFOLD + "1 / 0", "ZeroDivisionError"),
        (SHOP.replace("* amount", "/ 0"), "ZeroDivisionError"),
    ],
    ids=["syntax", "import", "last line", "apply"],
)
def test_failed_reload_leaves_the_cluster_the_modules_and_the_names(workspace, broken, error, tries_importlib):
    start(workspace)
    workspace.save({"shop": broken})
    if tries_importlib and error != "ZeroDivisionError":
        workspace.run("importlib.reload(shop)")
    workspace.run("before = dict(vars(shop)), Add, Shop")
    assert workspace.run("cluster.reload()")[0].startswith(f"ERROR {error}")
    assert workspace.value("before == (vars(shop), Add, Shop)")
    assert workspace.run(WRITE.format(7)) == [EDIT_NOTE] and workspace.value("total") == 12
    assert workspace.run("cluster.reload()")[0].startswith(f"ERROR {error}")

    workspace.save({"shop": TENFOLD})
    workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 190


def test_file_runs_once_for_each_edit(workspace, capsys):
    start(workspace, files={"shop": SHOP + "print('side effect')"})
    workspace.run("cluster.reload()")
    workspace.save({"shop": TENFOLD + "print('side effect')"})
    (note,) = workspace.run("importlib.reload(shop)\ncluster.reload()")
    assert note.startswith("Updated `Add` and `Shop` in this notebook.\n")
    assert capsys.readouterr().out.count("side effect") == 2


def test_edit_that_keeps_the_size_and_the_time_of_the_file_is_imported(workspace):
    start(workspace, imports="import shop; Add = lambda amount: shop.Add(amount)", machine="shop.Shop")
    workspace.save({"shop": (SHOP + EXTRAS).replace("RATE = 1", "RATE = 2")}, keeps_time=True)
    assert workspace.run("cluster.reload()")[0].startswith("Imported shop.py again.\n")
    assert total_after_writing_7(workspace) == 24


def test_unedited_file_that_is_imported_again_gets_a_note(workspace):
    start(workspace)
    workspace.run("importlib.reload(shop)")
    assert workspace.run("cluster.leader()") == [STOP_NOTE]


def test_other_cluster_is_told_and_can_follow(workspace):
    start(workspace)
    workspace.run(f"first = cluster; cluster = Cluster(1, machine=Shop, pace=math.inf); {WRITE.format(5)}")
    workspace.save({"shop": TENFOLD})
    workspace.run("first.reload()")
    assert workspace.run("cluster.leader()") == [STOP_NOTE]
    assert "Imported" not in workspace.run("cluster.reload()")[0]
    assert total_after_writing_7(workspace) == 120 and workspace.run("first.leader()") == []


@pytest.mark.parametrize("command", ["kept.command", "Put(1)"])
@pytest.mark.parametrize("test", ["if isinstance(command, Add): ", ""])
def test_command_of_the_earlier_class_is_refused_after_a_reload(workspace, command, test):
    text = SHOP.replace("if isinstance(command, Add): ", test)
    start(workspace, files={"shop": text})
    workspace.save({"shop": text + "# a comment"})
    workspace.run("import types; kept, Put = types.SimpleNamespace(command=Add(1)), Add; cluster.reload()")
    assert workspace.run(f"await cluster['a'].group.execute({command})") == [
        "ERROR TypeError: Add was defined again, but Add(amount=1) has the earlier class. "
        "Import Add again, and create the command again"
    ]
    assert total_after_writing_7(workspace) == 12


@pytest.mark.parametrize(
    ("loader", "command", "advice"),
    [
        ("autoreload", "Add(7)", STOP_NOTE.removesuffix(".")),
        ("importlib.reload(shop)", "shop.Add(7)", STOP_NOTE.removesuffix(".")),
        ("cluster.reload()", "Put(7)", "has the earlier class. Import Add again, and create the command again"),
    ],
)
def test_refused_command_gets_one_piece_of_advice(workspace, loader, command, advice):
    if loader == "autoreload":
        workspace.enable_autoreload()
    start(workspace, imports="import shop; from shop import Add, Shop; Put = Add", files=files_of(declares=True))
    workspace.save(files_of("member", declares=True))
    workspace.run("pass" if loader == "autoreload" else loader)
    error, *_ = workspace.run(f"cluster['a'].group.execute({command})")
    assert error.endswith(advice)


def test_member_of_an_enum_that_autoreload_has_moved_is_replaced_by_following_the_advice(workspace):
    workspace.enable_autoreload()
    check_case(workspace, "autoreload", "member", "carry on", "as", "two files", "enum", declares=True, idle_cells=1)


@pytest.mark.parametrize("layout", ["one file", "two files"])
@pytest.mark.parametrize("declares", [False, True])
@pytest.mark.parametrize("has_autoreload", [False, True])
def test_new_field_without_a_default_costs_neither_the_run_nor_its_client(workspace, has_autoreload, declares, layout):
    if has_autoreload:
        workspace.enable_autoreload()
    home = "shop_commands" if layout == "two files" else "shop"
    imports = f"from shop import Shop; from {home} import Add"
    start(workspace, imports=imports, files=files_of(layout=layout, declares=declares))
    workspace.run("client = cluster.client(every=0.5, command=Add(1)); await cluster.clock.advance(2)")

    with_default = files_of("field", layout, declares=declares)
    workspace.save({name: text.replace("int = 100", "int") for name, text in with_default.items()})
    assert "reload()" in workspace.run("await cluster.clock.advance(2)")[-1]
    (said,) = workspace.run("cluster.reload()")
    assert said.startswith("ERROR ValueError")
    assert "has no default for the field `times`. To convert it, add a default" in said

    workspace.save(with_default)
    assert "ERROR" not in workspace.run("cluster.reload(); await cluster.clock.advance(2)")[0]
    assert workspace.value("client.running and cluster['a'].node.machine.total % 100 == 0")


def test_fork_that_is_given_an_outdated_class_is_told_to_reload(workspace):
    start(workspace)
    workspace.save({"shop": TENFOLD})
    workspace.run("importlib.reload(shop)")
    (note,) = workspace.run("other = fork(cluster.timeline, machine=Shop)")
    assert note.endswith("run `other.reload()`, which repeats the run.")
    workspace.run("other.reload()")
    assert workspace.value("other['a'].node.machine.total") == 50


def test_reload_is_not_offered_once_an_error_has_ended_the_simulation(workspace):
    start(workspace)
    run_of(workspace.value("cluster")).pump.fail(ValueError("a bug in an event"))
    workspace.save({"shop": TENFOLD})
    workspace.run("pass")
    assert not advice_for(workspace.value("cluster"))["has_button"]


def test_cluster_that_cannot_be_reloaded_is_replaced_after_reload_files(workspace):
    start(workspace, files={"shop": SHOP.replace("* amount", "* amount + 0 // (amount - 7)")})
    error, note = workspace.run(f"cluster.drop(lambda message: False); {WRITE.format(7)}")
    advice = "make a new cluster after calling groupkit.reload_files()."
    assert f"Fix the machine, and {advice}" in error and note.endswith(advice)
    workspace.save({"shop": TENFOLD})
    assert workspace.run("cluster.leader()")[0].endswith(f"To use the new code, {advice}")
    assert workspace.run("cluster.reload()")[0].endswith("call groupkit.reload_files(), and make a new cluster instead")
    workspace.run("import groupkit; groupkit.reload_files(); cluster = Cluster(1, machine=Shop, pace=math.inf)")
    assert total_after_writing_7(workspace) == 70


def test_package_is_imported_in_the_order_of_its_dependencies(workspace):
    def package(edit):
        files = files_of(edit, "two files")
        return {
            "shop/__init__": "from .commands import Add\nfrom .machine import Shop",
            "shop/commands": files["shop_commands"],
            "shop/machine": files["shop"].replace("from shop_commands", "from .commands"),
        }

    start(workspace, files=package("none"))
    workspace.save(package("constant"))
    assert workspace.run("cluster.reload()")[0].startswith(
        "Imported commands.py, machine.py and shop/__init__.py again"
    )
    assert total_after_writing_7(workspace) == 36 and workspace.value("shop.Add is Add is shop.commands.Add")


def test_modules_that_import_each_other_run_once(workspace):
    start(workspace, files={"shop": "import shop_other\n" + SHOP, "shop_other": "import shop"})
    workspace.save({"shop": "import shop_other\n" + TENFOLD})
    assert workspace.run("cluster.reload()")[0].startswith("Imported shop_other.py and shop.py again")
    assert total_after_writing_7(workspace) == 120 and workspace.run("cluster.reload()") == [NO_EDITS]


def test_file_that_an_edit_begins_to_import_is_followed(workspace):
    start(workspace)
    for rate in (2, 3):
        workspace.save({"shop": SHOP.replace("RATE = 1", "from shop_rate import RATE"), "shop_rate": f"RATE = {rate}"})
        workspace.run("cluster.reload()")
        assert workspace.value("cluster['a'].node.machine.total") == 5 * rate
        assert workspace.run("cluster.leader()") == []


def test_machine_in_a_cell_is_told_if_the_file_of_its_commands_is_imported_again(workspace):
    files = files_of(layout="two files")
    start(workspace, imports=files["shop"], files={"shop_commands": files["shop_commands"]})
    workspace.run("importlib.reload(sys.modules['shop_commands']); from shop_commands import Add")
    assert workspace.run("cluster.leader()") == [STOP_NOTE]
    workspace.run("cluster.reload()")
    assert total_after_writing_7(workspace) == 12


@virtual
async def test_script_imports_nothing_again_and_is_refused_if_the_new_code_is_not_found(tmp_path, caplog):
    folder = Workspace(tmp_path)
    folder.save({"shop": SHOP + EXTRAS})
    with patch.object(sys, "path", [str(tmp_path), *sys.path]):
        shop = importlib.import_module("shop")
        try:
            cluster, local = Cluster(1, machine=shop.Shop.create), Cluster(1, machine=shop.limited())
            folder.save({"shop": TENFOLD + EXTRAS})
            cluster.reload()
            assert (await cluster["a"].group.execute(shop.Add(5))).result == 5 and caplog.messages == []

            importlib.reload(shop)
            cluster.reload()
            assert (await cluster["a"].group.execute(shop.Add(7))).result == 120
            with pytest.raises(ValueError, match="earlier version: define or import Limited and what it uses again"):
                local.reload()
        finally:
            del sys.modules["shop"]


@virtual
async def test_script_keeps_the_advice_for_a_refused_command(tmp_path):
    Workspace(tmp_path).save(files_of(declares=True))
    with patch.object(sys, "path", [str(tmp_path), *sys.path]):
        shop = importlib.import_module("shop")
        try:
            earlier, earlier_shop, cluster = shop.Add(1), shop.Shop, Cluster(1, machine=shop.Shop)
            importlib.reload(shop)
            with pytest.raises(GroupTerminated, match=r"^shop.py was imported again, .* the cluster's `reload\(\)`"):
                cluster["a"].group.execute(shop.Add(1))
            with pytest.raises(TypeError, match=r"and create the cluster again$"):
                Cluster(1, machine=earlier_shop)["a"].group.execute(shop.Add(1))
            cluster.reload()
            with pytest.raises(TypeError, match=r"Import Add again, and create the command again$"):
                cluster["a"].group.execute(earlier)
        finally:
            del sys.modules["shop"]
