"""Tests ``reload_files``: which files run again, and what the notebook's variables hold afterwards.

The expected values are those that running the same cells on the saved files would give.
"""

import os
import random
import subprocess
import sys
from unittest.mock import patch

import pytest

from groupkit import reload_files
from groupkit.edits import data_files
from tests.edits.edited_files import KernelWorkspace, simulated_workspace
from tests.front_end import front_end
from tests.seeds import seeds

pytestmark = pytest.mark.further

NO_EDITS = ["No edited file was found. A data file is noticed only if a module's code names it."]
ADD = "from dataclasses import dataclass\n@dataclass(frozen=True)\nclass Add:\n    n: int\n"


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        workspace.run("from groupkit import reload_files")
        yield workspace


def start(workspace, files, *cells):
    workspace.save(files)
    for cell in ("importlib.invalidate_caches()", *cells):
        assert workspace.run(cell) == []


def reload(workspace, files):
    workspace.save(files)
    return "\n".join(workspace.run("reload_files()")).splitlines()


def test_script_gets_an_error():
    with pytest.raises(RuntimeError, match=r"works only in the cells of a Jupyter notebook.*: run the script again"):
        reload_files()


@pytest.mark.parametrize("seed", seeds(10))
def test_exactly_the_edited_files_and_their_importers_run(workspace, seed):
    draw, names = random.Random(seed), [f"shop_{letter}" for letter in "abcdef"]
    imports = {name: [other for other in names[:n] if draw.random() < 0.3] for n, name in enumerate(names)}
    own, data = dict.fromkeys(names, 0), dict.fromkeys(names, 0)

    def value(name):
        return own[name] + data[name] + sum(map(value, imports[name]))

    def depends(name, edited):
        return name in edited or any(depends(other, edited) for other in imports[name])

    def files():
        texts = {f"data/{name}.txt": str(data[name]) for name in names}
        for name in names:
            lines = [f"from {other} import N as {other}" for other in imports[name]]
            terms = [str(own[name]), f"int(Path('data', '{name}.txt').read_text())", *imports[name]]
            lines += ["import __main__", "from pathlib import Path", f"N = {' + '.join(terms)}"]
            texts[name] = "\n".join([*lines, "__main__.have_run.append(__name__)"])
        return texts

    start(workspace, files(), "have_run = []", *(f"from {name} import N as {name}" for name in names))
    for _ in range(3):
        edited = draw.sample(names, 2)
        for name in edited:
            draw.choice([own, data])[name] += draw.randrange(1, 4)
        workspace.run("have_run.clear()")
        (note,) = reload(workspace, files())
        expected = [name for name in names if depends(name, edited)]
        assert sorted(workspace.value("have_run")) == expected == [name for name in names if f"{name}.py" in note]
        assert [workspace.value(name) for name in names] == list(map(value, names))
    assert reload(workspace, {}) == NO_EDITS


def test_failure_leaves_the_modules_and_the_variables(workspace):
    start(workspace, {"shop_a": "N = 1", "shop_b": "N = 1"}, "import shop_a, shop_b; from shop_a import N")
    workspace.save({"shop_a": "N = 2", "shop_b": "1 / 0"})
    with pytest.raises(ZeroDivisionError) as raised:
        workspace.notebook.run("reload_files()")
    assert "the modules and the notebook's variables are unchanged" in raised.value.__notes__[0]
    assert workspace.value("N, shop_a.N, shop_b.N") == (1, 1, 1)


def test_file_that_no_other_file_imports_any_more_runs_if_the_notebook_imports_it(workspace):
    start(workspace, {"shop": "import shop_rates", "shop_rates": "FEE = 1"}, "import shop; from shop_rates import FEE")
    reload(workspace, {"shop": "", "shop_rates": "FEE = 2"})
    assert workspace.value("FEE") == 2


def test_file_that_is_first_imported_after_a_reload_outdates_nothing(workspace):
    files = {"shop": "def fee():\n    import shop_rates", "shop_rates": "", "shop_plots": ""}
    start(workspace, files, "import shop, shop_plots")
    reload(workspace, {"shop_plots": "N = 1"})
    workspace.run("shop.fee()")
    assert reload(workspace, {}) == NO_EDITS


def test_new_process_runs_a_file_that_was_saved_twice_in_one_second(workspace):
    with patch.object(sys, "dont_write_bytecode", False):
        start(workspace, {"shop": "FEE = 1"}, "import shop")
    workspace.save({"shop": "FEE = 2"}, keeps_time=True)
    reload(workspace, {})
    assert subprocess.check_output([sys.executable, "-c", "import shop; print(shop.FEE)"], text=True) == "2\n"


def test_new_file_that_has_failed_is_not_taken_from_the_cache_after_a_fix_in_the_same_second(workspace):
    start(workspace, {"shop": ""}, "import shop")
    with patch.object(sys, "dont_write_bytecode", False):
        error, *_ = reload(workspace, {"shop": "from shop_rates import FEE", "shop_rates": "FEE = 6 // 0"})
    assert error.startswith("ERROR ZeroDivisionError")
    workspace.save({"shop_rates": "FEE = 6 // 2"}, keeps_time=True)
    reload(workspace, {})
    assert workspace.value("shop.FEE") == 3


@pytest.mark.parametrize("parameters", ["price=price", "*, price=price"])
def test_sweep_is_refused_after_an_edit_of_a_function_that_is_a_default(workspace, parameters):
    scenario = f"async def scenario(seed, {parameters}): return {{'price': price()}}"
    start(workspace, {"shop": "def price(): return 1"}, "from groupkit import sweep; from shop import price", scenario)
    workspace.save({"shop": "def price(): return 2"})
    assert "shop.py has changed" in workspace.run("sweep(scenario, {}, 1, progress=False)")[0]


# -- data files


@pytest.mark.parametrize(
    ("module", "path", "expression"),
    [
        ("shop/rates", "shop/fee.txt", "HERE / 'fee.txt'"),
        ("shop/rates", "shop/fee", "HERE / 'fee'"),
        ("shop/rates", "shop/a b/my fee.txt", "HERE / 'a b' / 'my fee.txt'"),
        ("shop/rates", "notebooks/in/fee.txt", "pathlib.Path('in', 'fee.txt')"),
        ("shop/rates", "fee.txt", "pathlib.Path('../fee.txt')"),
        ("shop/rates", "project/fee.txt", "HERE.parent / 'project' / 'fee.txt'"),
        ("shop/parts/rates", "shop/data/fee.txt", "HERE.parent / 'data' / 'fee.txt'"),
    ],
)
def test_data_file_is_found_in_the_package_the_working_directory_and_the_project(workspace, module, path, expression):
    text = f"import pathlib\nHERE = pathlib.Path(__file__).parent\nFEE = int(({expression}).read_text())"
    workspace.save({"notebooks/a.ipynb": "", **({"pyproject.toml": ""} if "project" in path else {})})
    file = workspace.folder / path
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text("1", encoding="utf-8")
    os.chdir("notebooks")
    start(workspace, {module: text}, f"from {module.replace('/', '.')} import FEE")
    file.write_text("2", encoding="utf-8")
    assert reload(workspace, {}) == ["Imported rates.py again, and updated `FEE` in this notebook."]
    assert workspace.value("FEE") == 2


def test_data_file_that_appears_or_disappears_counts_but_saving_the_same_text_does_not(workspace):
    start(workspace, {"shop": "import os\nIS_LOCAL = os.path.exists('local.toml')"}, "from shop import IS_LOCAL")
    reload(workspace, {"local.toml": ""})
    assert workspace.value("IS_LOCAL")
    (workspace.folder / "local.toml").touch()
    assert reload(workspace, {}) == NO_EDITS
    (workspace.folder / "local.toml").unlink()
    reload(workspace, {})
    assert not workspace.value("IS_LOCAL")


@pytest.mark.parametrize("by_click", [False, True])
def test_data_file_that_was_added_since_the_last_search_is_found(workspace, by_click):
    start(workspace, {"shop": "NAME = 'fee.txt'"}, "import shop")
    workspace.save({"shop": "NAME = 'tax.txt'", "data/tax.txt": "1"})
    (workspace.notebook.click if by_click else workspace.run)("reload_files()")
    assert reload(workspace, {"data/tax.txt": "2"}) == ["Imported shop.py again."]


def test_large_data_file_is_compared_by_its_time(workspace):
    size = data_files.MAX_HASHED_BYTES + 1
    start(workspace, {"shop": "NAME = 'table.csv'", "table.csv": "1" * size}, "import shop")
    assert reload(workspace, {}) == NO_EDITS
    assert reload(workspace, {"table.csv": "2" * size}) == ["Imported shop.py again."]


@pytest.mark.parametrize(
    ("statement", "name", "counts"),
    [
        ("open('out.csv', 'w')", "out.csv", False),
        ("Path('out.csv').write_text('')", "out.csv", False),
        ("frame.to_csv(FOLDER / 'out.csv')", "out.csv", False),
        ("logging.basicConfig(filename='shop.log')", "shop.log", False),
        ("SqliteLog('a.db')", "a.db", False),
        ("open('out.csv', mode='a')", "out.csv", False),
        ("Path('out.csv').open('w')", "out.csv", False),
        ("frame.to_csv(path_or_buf=f'{settings.folder}/out.csv')", "out.csv", False),
        ("frame.to_csv(os.path.join('.', 'out.csv'))", "out.csv", False),
        ("open('out.csv', 'rb')", "out.csv", True),
        ("tables.load('out.csv', 'utf-8')", "out.csv", True),
        ("Path('out.csv').open()", "out.csv", True),
        ("frame.to_csv(load('out.csv')['path'])", "out.csv", True),
        ("frame.to_csv(path, 'out.csv')", "out.csv", True),
        ("open('out.csv', 'w'); open('out.csv')", "out.csv", True),
    ],
)
def test_file_that_the_code_only_writes_is_no_data_file(workspace, statement, name, counts):
    start(workspace, {"shop": f"def report(): {statement}", name: "1"}, "import shop")
    assert (reload(workspace, {name: "2"}) != NO_EDITS) == counts


HOLDERS = [  # ways in which ``path`` gets the name
    "def report(frame, path='out.csv'): {}",
    "def report(frame, *, path=Path('out.csv')): {}",
    "path = 'out.csv'\ndef report(frame): {}",
    "NAME: str = 'out.csv'\ndef report(frame, path=None): path = path or FOLDER / NAME; {}",
    "def write(frame, path): {}\ndef report(frame): write(frame, 'out.csv')",
    "def write(frame, path): {}\ndef report(frame): write(frame, path='out.csv')",
    "class Study:\n    def report(self, frame, path='out.csv'): {}",
    "def load(path='in.csv'): return open(path)\ndef report(frame, path='out.csv'): {}",
    "def load(): path = 'in.csv'; return open(path)\npath = 'out.csv'\ndef report(frame): {}",
]
USES = {  # whether the file counts as data
    "frame.to_csv(path)": False,
    "open(path, 'w'); print(f'saved {path}')": False,
    "Path(path).parent.mkdir(); Path(path).write_text('')": False,
    "frame.to_csv(path); read_csv(path)": True,
    "frame.to_csv(path); Path(path).read_text()": True,
    "frame.to_csv(path); self.path = path": True,
    "print(path)": True,
}


@pytest.mark.parametrize("holder", HOLDERS)
def test_name_in_a_variable_is_no_data_file_if_it_is_only_saved_to(workspace, holder):
    files = {f"shop_{n}": f"from pathlib import Path\n{holder.format(use)}" for n, use in enumerate(USES)}
    start(workspace, {**files, "out.csv": "1"}, f"import {', '.join(files)}")
    (note,) = reload(workspace, {"out.csv": "2"})
    assert [f"{name}.py" in note for name in files] == list(USES.values())


@pytest.mark.parametrize(("caller", "counts"), [("", False), ("def load(): return open(report(None))", True)])
def test_saved_name_may_be_returned_to_a_cell(workspace, caller, counts):
    text = f"def report(frame, path='out.csv'):\n    frame.to_csv(path)\n    return path\n{caller}"
    start(workspace, {"shop": text, "out.csv": "1"}, "import shop")
    assert (reload(workspace, {"out.csv": "2"}) != NO_EDITS) == counts


@pytest.mark.parametrize(
    ("text", "name", "counts"),
    [
        ("ENV = 'dev'; open(f'conf/{ENV}.json').close()", "conf/dev.json", True),
        ("ENV = 'dev'; open(f'{ENV}.csv').close()", "dev.csv", True),
        ("def load(env): open(f'conf/{env}.toml')", "conf/dev.toml", True),
        ("def load(): open(f'conf/{os.environ[KEY]}.yaml')", "conf/dev.yaml", True),
        ("def load(env): open('settings_{}.json'.format(env))", "settings_dev.json", True),
        ("def load(env): open(f'conf/{env}.json')", "out/dev.json", False),
        ("def load(name): open(f'{name}.json')", "results.json", False),
        ("def load(seed): open(f'out/run{seed}.csv')", "out/run1.csv", False),
        ("def load(n): open(f'out/{n}.json')\ndef save(n): open(f'out/{n}.json', 'w')", "out/1.json", False),
        ("def load(n): open(f'conf/{n}.json')\ndef save(): open('conf/last.json', 'w')", "conf/last.json", False),
    ],
)
def test_computed_name_counts_unless_it_may_be_that_of_a_result(workspace, text, name, counts):
    start(workspace, {"shop": text, name: "1"}, "import shop")
    assert (reload(workspace, {name: "2"}) != NO_EDITS) == counts


def test_search_for_data_files_is_bounded_and_lists_each_folder_once_in_a_cell(workspace):
    workspace.save(
        {f"data/{number}/fee.txt": "" for number in range(30)} | {".git/a.txt": "", "node_modules/a.txt": ""}
    )
    workspace.save({"shop_a": "NAME = 'fee.txt'", "shop_b": "NAME = 'tax.txt'"})
    with (
        patch.object(data_files, "MAX_SEARCHED_ENTRIES", 45),
        patch.object(data_files.os, "scandir", wraps=os.scandir) as scandir,
    ):
        workspace.run("importlib.invalidate_caches(); import shop_a; reload_files(); import shop_b; reload_files()")
        workspace.run("reload_files()")
    folders = [call.args[0].name for call in scandir.call_args_list]
    assert 3 < len(folders) == len(set(folders)) < 20 and {".git", "node_modules"}.isdisjoint(folders)


# -- the notebook's variables


@pytest.mark.parametrize("by_hand", [False, True])
@pytest.mark.parametrize(
    ("cell", "expected"),
    [
        ("from shop import N", 2),
        ("from shop import *", 2),
        ("from shop import M as N", 3),
        ("from shop_other import N", 1),
        ("N = 1", 1),
        ("from shop import N\nN = 1", 1),
        ("N = 1\nfrom shop import *", 2),
        ("from shop import N\nfor N in [1]: pass", 1),
        ("from shop import N\n[N for N in [1]]\ndef unused(): N = 1", 2),
        ("from shop import M as N\nif False: N = 0", 3),
        ("from shop import M as N\nif False: N = 9", 3),
        ("from shop import M as N\nif False: N = len('')", 3),
        ("from shop import M as N\nif True: N = 1", 1),
        ("from shop import M as N\nN = len('1')", 1),
        ("try: from shop import M as N\nexcept ImportError: N = None", 3),
        ("from shop import M as N\nif False: from shop_other import MISSING as N", 3),
        ("from shop import M as N\nfrom shop_other import N", 1),
        ("exec('from shop import N')", 2),
        ("shop.N = 1000\nfrom shop import N", 2),
    ],
)
def test_constant_is_updated_only_if_the_notebook_has_imported_it(workspace, cell, expected, by_hand):
    start(workspace, {"shop": "N = M = 1", "shop_other": "N = 1"}, f"import shop_other, shop\n{cell}")
    workspace.save({"shop": "N, M = 2, 3"})
    if by_hand:
        workspace.run("importlib.reload(shop)")
    reload(workspace, {})
    assert workspace.value("N") == expected


def test_constant_is_not_updated_from_an_import_that_a_later_one_has_replaced(workspace):
    files = {"shop": "FEE = 1", "shop_other": "FEE = 0"}
    start(workspace, files, "import shop_other; from shop import FEE", "shop_other.FEE = 1; from shop_other import FEE")
    reload(workspace, {"shop": "FEE = 2"})
    assert workspace.value("FEE") == 1


def test_constant_is_updated_if_a_cell_has_failed_before_assigning_it(workspace):
    start(workspace, {"shop": "FEE = 1"}, "from shop import FEE as fee")
    assert workspace.run("fee = typo")[0].startswith("ERROR NameError")
    reload(workspace, {"shop": "FEE = 2"})
    assert workspace.value("fee") == 2

    start(workspace, {}, "typo = 2", "fee = typo")
    reload(workspace, {"shop": "FEE = 3"})
    assert workspace.value("fee") == 2


def test_warnings_about_the_source_of_earlier_cells_are_not_repeated(workspace, recwarn):
    start(workspace, {"shop": "FEE = 1"}, "from shop import FEE")
    workspace.value("In").append(r"from shop import FEE as fee; pattern = '\d'")
    workspace.value("globals()")["fee"] = 1
    reload(workspace, {"shop": "FEE = 2"})
    assert workspace.value("fee") == 2 and not recwarn


def test_imported_constant_follows_its_file_but_not_a_cell_that_sets_it_there(workspace):
    start(workspace, {"shop": "N = 1", "shop_other": ""}, "import shop, shop_other; from shop import N", "shop.N = 5")
    reload(workspace, {"shop_other": "M = 1"})
    assert workspace.value("N, shop.N") == (1, 5)
    reload(workspace, {"shop": "N = 2"})
    assert workspace.value("N, shop.N") == (2, 2)


def test_imported_name_that_its_file_has_lost_is_removed_unless_it_is_a_librarys(workspace):
    start(workspace, {"shop": "import json\nLIMIT = json.JSONDecoder()\ndef fee(): pass"}, "from shop import *")
    assert reload(workspace, {"shop": "MOST = 1"}) == [
        "Imported shop.py again.",
        "Removed `LIMIT` and `fee`, which your files no longer define.",
    ]
    assert workspace.value("{'LIMIT', 'fee', 'json'} & globals().keys()") == {"json"}


def test_kept_commands_and_classes_are_converted_inside_containers(workspace):
    cell = """from shop import Add
one, pair, table = Add(1), (Add(2), [Add(3)]), {Add: Add(4)}
A = OldAdd = Add
batch = same_batch = [Add(5)]
cycle = [Add(6)]; cycle.append(cycle)
import inspect
of_library = inspect.Arguments(Add(7), None, None)"""
    start(workspace, {"shop": ADD}, cell)
    earlier_batch = workspace.value("batch")
    reload(workspace, {"shop": ADD + "    tip: int = 9"})
    assert workspace.value("(one, pair, table, batch) == (Add(1), (Add(2), [Add(3)]), {Add: Add(4)}, [Add(5, 9)])")
    assert workspace.value("batch") is workspace.value("same_batch") is earlier_batch
    assert workspace.value("A is OldAdd is type(of_library.args) is not Add")


def test_failed_reload_of_a_cluster_puts_the_kept_commands_back(workspace):
    machine = "from groupkit import StateMachine\nclass Shop(StateMachine):\n    def apply(self, command, ctx): 1 / {}"
    cell = "from shop import *; batch = [Add(1)]; cluster = Cluster(1, machine=Shop, pace=math.inf)"
    start(workspace, {"shop": f"OLD = 1\n{ADD}{machine.format(1)}"}, cell, "await cluster['a'].group.execute(batch[0])")
    workspace.save({"shop": ADD + machine.format(0)})
    assert workspace.run("cluster.reload()")[0].startswith("ERROR ZeroDivisionError")
    assert workspace.value("batch == [Add(1)] and OLD == 1")


def test_note_names_at_most_ten_variables(workspace):
    names = " = ".join("ABCDEFGHIJKL")
    start(workspace, {"shop": f"{names} = 1"}, "from shop import *")
    assert reload(workspace, {"shop": f"{names} = 2"})[0].endswith("`I`, `J` and 2 more in this notebook.")


@pytest.mark.slow
def test_variables_follow_in_a_real_kernel(tmp_path):
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(tmp_path, kernel)
        files = {"shop": f"{ADD}A = B = C = D = 1"}
        cells = ["from groupkit import reload_files", "from shop import A, Add as Put", "%%time\nfrom shop import B"]
        start(workspace, files, *cells, "C = 1; kept = Put(1)")
        note = reload(workspace, {"shop": f"{ADD}A = B = C = D = 2"})
        assert note == ["Imported shop.py again, and updated `A`, `B`, `Put` and `kept` in this notebook."]
        assert workspace.value("(A, B, C, kept == Put(1))") == (2, 2, 1, True)

        start(workspace, {}, "%%time\nfrom shop import C as c", "%time from shop import D as d")
        reload(workspace, {"shop": f"{ADD}A = B = C = D = 3"})
        assert workspace.value("(c, d)") == (3, 3)
