"""The examples in docstrings produce the output that they show, and each method that users call has one.

An example must work when it is pasted into a new notebook, so it starts with an empty namespace and may use top-level
``await``. Each block of ``>>>`` lines runs as one cell, which shows what it prints and the value of its last line. In
the expected output, ``...`` stands for any text. A cell that ends with a widget has no expected output.
"""

import ast
import doctest
import inspect
import pkgutil
import re
from pathlib import Path

import matplotlib.pyplot as plt
import nbformat
import pytest
from ipywidgets import Widget
from nbclient import NotebookClient

import groupkit
import groupkit_widgets
from groupkit import Cluster, CursorWatcher, Group, Timeline, When
from groupkit.cluster.waits.when import ClusterWhen
from tests.notebooks.hurry import hurry
from tests.repository.cells import check_text, run_cell

pytestmark = pytest.mark.further

CLASSES = [Cluster, Group, When, ClusterWhen, CursorWatcher, Timeline]
KERNELS = 10  # The examples are divided among this many kernels, of which CI runs the first.
WIDGET_TYPE = "application/vnd.jupyter.widget-view+json"


def cells_in(docstring):
    """Returns the code and the expected output of each cell. Text between two statements starts a new cell."""
    blocks = [[]]
    for part in doctest.DocTestParser().parse(docstring or ""):
        if isinstance(part, doctest.Example):
            blocks[-1].append(part)
        elif part:
            blocks.append([])
    return [
        ("".join(line.source for line in block), "".join(line.want for line in block).replace("<BLANKLINE>", ""))
        for block in blocks
        if block
    ]


def examples_below(node, name):
    if cells := cells_in(ast.get_docstring(node)):
        yield name, cells
    for child in node.body:
        if isinstance(child, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            yield from examples_below(child, f"{name}.{child.name}")


def all_examples():
    """Yields the qualified name and the cells of each docstring in the source code that has an example."""
    for package in (groupkit, groupkit_widgets):
        folder = Path(package.__file__).parent
        for path in sorted(folder.rglob("*.py")):
            source = path.read_text(encoding="utf-8")
            if ">>> " in source:
                module = ".".join(path.relative_to(folder.parent).with_suffix("").parts).removesuffix(".__init__")
                yield from examples_below(ast.parse(source), module)


EXAMPLES = dict(all_examples())


def public_calls():
    """Yields each method, function and widget that needs an example, after the class or package that provides it."""
    for owner in CLASSES:
        for name, method in inspect.getmembers(owner, inspect.isroutine):
            if not name.startswith("_"):
                yield owner, method
    for name in groupkit_widgets.__all__:
        yield groupkit_widgets, getattr(groupkit_widgets, name)
    for name in ("fork", "sweep", "storm", "explore"):
        yield groupkit, getattr(groupkit, name)


@pytest.mark.habit
def test_each_public_call_has_an_example_that_uses_it():
    missing = []
    for _, call in public_calls():
        cells = EXAMPLES.get(f"{call.__module__}.{call.__qualname__}", [])
        if not any(re.search(rf"\.{call.__name__}\b|\b{call.__name__}\(", code) for code, _ in cells):
            missing.append(call.__qualname__)
    assert missing == []


@pytest.mark.habit
def test_each_name_under_see_also_exists():
    references = [
        (owner, name)
        for owner, call in public_calls()
        for section in re.findall(r"(?s)See Also\n-+\n(.*?)(?:\n\n|\Z)", inspect.getdoc(call))
        for name in re.findall(r"(?m)^[\w.]+", section)
    ]
    assert (Cluster, "freeze") in references
    for owner, name in references:
        assert pkgutil.resolve_name(name) if "." in name else hasattr(owner, name), name


@pytest.mark.parametrize("name", EXAMPLES)
def test_docstring_example_produces_the_output_that_it_shows(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # some examples write files
    namespace = {"__name__": "__main__"}

    async def main():
        for code, expected in EXAMPLES[name]:
            check_text(await run_cell(code, f"the docstring of {name}", namespace, without_text=Widget), expected)

    try:
        if name.startswith("groupkit_widgets") or any("await" in code for code, _ in EXAMPLES[name]):
            groupkit.run(main)
        else:
            with pytest.raises(StopIteration):  # without an event loop, as in a script
                main().send(None)
    finally:
        plt.close("all")


def text_below(cell):
    """Returns what an executed cell has printed, and its value unless that is a widget."""
    printed = [output.text for output in cell.outputs if output.output_type == "stream"]
    values = [output.data for output in cell.outputs if output.output_type == "execute_result"]
    return "".join(printed + [value["text/plain"] for value in values if WIDGET_TYPE not in value])


@pytest.mark.slow
@pytest.mark.parametrize("kernel", range(KERNELS))
def test_docstring_examples_produce_the_same_output_in_a_kernel_with_a_running_clock(kernel, tmp_path, monkeypatch):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    hurry(tmp_path / "ipython")
    cells = [cell for example in list(EXAMPLES.values())[kernel::KERNELS] for cell in example]
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code) for code, _ in cells])
    limits = {"timeout": 600, "startup_timeout": 600, "iopub_timeout": 600}
    NotebookClient(notebook, resources={"metadata": {"path": tmp_path}}, **limits).execute()
    for executed, (code, expected) in zip(notebook.cells, cells, strict=True):
        print(code)  # identifies the example if the comparison fails
        check_text(text_below(executed), expected)
