"""A notebook whose state machine is in a file, and the generated versions of that file.

Each version of the shop multiplies the amounts by its own factor, so a total shows which code has computed it.
"""

import ast
import gc
import itertools
import os
import sys
from contextlib import chdir, contextmanager
from unittest.mock import patch

from IPython.extensions.autoreload import AutoreloadMagics

from groupkit.edits import user_files
from tests.cluster.code_changes.rerun_cells import notebook_as_main, remaining_notes
from tests.simulated_notebook import forget_earlier_notebooks

EDITS = {"none": 1, "comment": 1, "method": 10, "constant": 3, "field": 100, "member": 1}  # with the resulting factor
LAYOUTS = ["one file", "two files", "two files, dotted", "node"]
DISPATCHES = ["isinstance", "match", "enum"]
IMPORTS = {  # the cell, and the names under which it provides the machine and the two classes of commands
    "import": ("import shop, {home}", "shop.Shop", "{home}.Add", "{home}.Size"),
    "from": ("from shop import Shop\nfrom {home} import Add, Size", "Shop", "Add", "Size"),
    "star": ("from shop import *\nfrom {home} import *", "Shop", "Add", "Size"),
    "as": ("from shop import Shop as Store\nfrom {home} import Add as Put, Size as Amount", "Store", "Put", "Amount"),
}
_modification_times = itertools.count(2_000_000_000, 2)  # ``%autoreload`` and Python's cache compare these times.


def commands_text(edit):
    return f"""
import enum
from dataclasses import dataclass

RATE = {3 if edit == "constant" else 1}

class Size(enum.Enum):
    {"NONE = enum.auto()" if edit == "member" else ""}
    OF_5 = enum.auto()
    OF_7 = enum.auto()

@dataclass(frozen=True)
class Add:
    amount: int
    {"times: int = 100" if edit == "field" else ""}
"""


def machine_text(edit, layout="one file", dispatch="isinstance", declares=False):
    home = "shop_commands." if "dotted" in layout else ""
    times = " * command.times" if edit == "field" else ""
    statement = {
        "isinstance": f"if isinstance(command, {home}Add): amount = command.amount{times}",
        "match": f"match command:\n            case {home}Add(number): amount = number{times}",
        "enum": f"amount = {{{home}Size.OF_5: 5, {home}Size.OF_7: 7}}.get(command, 0) * {100 if times else 1}",
    }[dispatch]
    base, method, result = "StateMachine", "apply(self, command, ctx)", "return self.total"
    if layout == "node":
        base, method, result = "Node", "on_client_request(self, request, command)", "self.answer(request, self.total)"
    return f"""
from groupkit import Node, StateMachine

class Shop({base}):
    {f"commands = {home}Add, {home}Size" if declares and layout != "node" else ""}
    def __init__(self):
        self.total = 0

    def {method}:
        amount = 0
        {statement}
        self.total += {10 if edit == "method" else 1} * {home}RATE * amount
        {result}
{"# a comment" if edit == "comment" else ""}
"""


def files_of(edit="none", layout="one file", dispatch="isinstance", declares=False):
    """Returns the text of each module by its name."""
    machine = machine_text(edit, layout, dispatch, declares)
    if "two files" not in layout:
        return {"shop": commands_text(edit) + machine}
    first_line = "import shop_commands" if "dotted" in layout else "from shop_commands import RATE, Add, Size"
    return {"shop_commands": commands_text(edit), "shop": first_line + machine}


class Workspace:
    """A notebook and its folder. Subclasses run the cells."""

    def __init__(self, folder):
        self.folder = folder

    def save(self, files, *, keeps_time=False):
        """Writes the files whose text differs, and returns the names of their modules. The default suffix is .py."""
        changed = []
        for name, text in files.items():
            file = self.folder / (name if "." in name else f"{name}.py")
            file.parent.mkdir(parents=True, exist_ok=True)
            if not file.exists() or file.read_text(encoding="utf-8") != text:
                time = file.stat().st_mtime if keeps_time else next(_modification_times)
                file.write_text(text, encoding="utf-8")
                os.utime(file, (time, time))
                changed.append(name)
        return changed


class SimulatedWorkspace(Workspace):
    def __init__(self, folder, notebook):
        super().__init__(folder)
        self.notebook, self.value = notebook, notebook.peek

    def run(self, cell):
        """Returns the cell's error, as "ERROR" with its type and text, followed by its notes."""
        errors = []
        try:
            self.notebook.run(cell)
        except Exception as error:
            errors.append(f"ERROR {type(error).__name__}: {error}")
        return errors + remaining_notes(self.notebook)

    def enable_autoreload(self, modules=("shop", "shop_commands")):
        """Installs IPython's own hook. Mode 1 works like mode 2, but is faster, as it looks only at ``modules``."""
        gc.collect()  # The hook of each earlier test holds the source of all modules, about 23 MB, in a cycle.
        magics = AutoreloadMagics()
        magics.autoreload("1")
        magics._reloader.modules.update(dict.fromkeys(modules, True))
        self.notebook.shell.events.register("pre_run_cell", magics.pre_run_cell)
        self.notebook.shell.events.register("post_run_cell", lambda _: magics.post_execute_hook())


class KernelWorkspace(Workspace):
    def __init__(self, folder, kernel):
        super().__init__(folder)
        self.kernel = kernel
        kernel.run(f"import gc, importlib, math, sys; from groupkit import Cluster; sys.path.append({str(folder)!r})")
        kernel.run("gc.freeze()")  # This speeds up %autoreload, which searches all objects.

    def run(self, cell):
        request = self.kernel.finish(self.kernel.start(cell))
        errors = self.kernel.answers(request, "error")
        notes = [answer["data"]["text/plain"] for answer in self.kernel.answers(request, "display_data")]
        return [f"ERROR {error['ename']}: {error['evalue']}" for error in errors] + notes

    def value(self, expression):
        return ast.literal_eval(self.kernel.run(f"print(repr({expression}))"))


@contextmanager
def simulated_workspace(folder):
    """Yields a ``SimulatedWorkspace``, and then forgets its modules."""
    with (
        chdir(folder),
        patch.object(sys, "path", [str(folder), *sys.path]),
        patch.dict(user_files._imports, clear=True),
        patch.object(user_files, "_is_library", lambda name: not name.startswith(("shop", "__main__"))),
    ):
        try:
            with notebook_as_main() as notebook:
                notebook.run("import importlib, sys")
                yield SimulatedWorkspace(folder, notebook)
        finally:
            forget_earlier_notebooks()
            for name in [name for name in sys.modules if name.startswith("shop")]:
                del sys.modules[name]
