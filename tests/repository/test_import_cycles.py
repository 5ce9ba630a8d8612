"""Limits the circular imports in ``groupkit/cluster/``. ARCHITECTURE.md describes the order of its modules.

An import counts if a module of ``cluster/`` imports another one at run time, whether at the top of the file or inside
a function. Imports under ``if TYPE_CHECKING:`` do not count, and nor do imports of other packages, whose order
import-linter checks. Importing a module from another folder also imports the ``__init__.py`` of that folder.
"""

import ast
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

import networkx
import pytest

from tests.repository import tree

pytestmark = pytest.mark.habit

MAX_MODULES_IN_A_CYCLE = 6
MAX_IMPORTS_IN_FUNCTIONS = 5


class Import(NamedTuple):
    """One statement, and the modules of ``cluster/`` that it imports."""

    importer: str
    line: int
    modules: set[str]
    is_in_function: bool


def run_time_statements(node: ast.AST, is_in_function: bool = False) -> Iterator[tuple[ast.stmt, bool]]:
    """Yields each import statement that can run, and whether it is inside a function."""
    if isinstance(node, ast.Import | ast.ImportFrom):
        yield node, is_in_function
    is_for_types = isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
    is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    for child in node.orelse if is_for_types else ast.iter_child_nodes(node):
        yield from run_time_statements(child, is_in_function or is_function)


def modules_behind(name: str, importer: str, modules: set[str]) -> set[str]:
    """Returns the module that provides the dotted ``name``, and its packages unless they also contain ``importer``."""
    parents = sorted((module for module in modules if f"{name}.".startswith(f"{module}.")), key=len)
    packages = [package for package in parents[:-1] if not f"{importer}.".startswith(f"{package}.")]
    return {*packages, *parents[-1:]}


def imports_among(sources: dict[str, ast.Module]) -> list[Import]:
    found, modules = [], set(sources)
    for importer, source in sources.items():
        for statement, is_in_function in run_time_statements(source):
            assert not getattr(statement, "level", 0), f"{importer} has a relative import, which is not followed"
            imported = set()
            for _, name in tree.imports(statement):
                imported |= modules_behind(name, importer, modules)
            if imported:
                found.append(Import(importer, statement.lineno, imported, is_in_function))
    return found


@cache
def imports_in_cluster() -> list[Import]:
    sources = {}
    for path in tree.sources("groupkit/cluster"):
        module = tree.name_of(path).removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        sources[module] = tree.parse(path)
    return imports_among(sources)


def cycles_of(imports: list[Import]) -> list[list[str]]:
    """Returns each largest set of modules that all import each other, directly or indirectly."""
    graph = networkx.DiGraph([(one.importer, module) for one in imports for module in one.modules])
    return [sorted(modules) for modules in networkx.strongly_connected_components(graph) if len(modules) > 1]


def test_no_cycle_in_cluster_has_more_than_six_modules():
    too_large = [cycle for cycle in cycles_of(imports_in_cluster()) if len(cycle) > MAX_MODULES_IN_A_CYCLE]
    assert too_large == [], "move the shared code into a module below its users"


def test_at_most_five_imports_of_cluster_are_inside_functions():
    places = [f"{one.importer}:{one.line}" for one in imports_in_cluster() if one.is_in_function]
    assert len(places) <= MAX_IMPORTS_IN_FUNCTIONS, places


def test_imports_at_the_top_of_files_form_no_cycle_so_any_module_can_be_imported_first():
    assert cycles_of([one for one in imports_in_cluster() if not one.is_in_function]) == []


def test_cycles_include_functions_and_packages_but_not_annotations():
    sources = {
        "a": "from folder.b import name",
        "folder": "import c",
        "folder.b": "if TYPE_CHECKING:\n    import a",
        "c": "import os\ndef outer():\n    def inner():\n        from a import name",
    }
    imports = imports_among({module: ast.parse(text) for module, text in sources.items()})
    assert cycles_of(imports) == [["a", "c", "folder"]]
    assert [(one.importer, one.line) for one in imports if one.is_in_function] == [("c", 4)]
