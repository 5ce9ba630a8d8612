"""Tests that groupkit sees what a plain import would bind, but never runs a lazy import.

The expected value of each statement comes from running the same statement without ``lazy``.
"""

import sys
from types import LazyImportType

import pytest

from groupkit.internal.lazy_imports import eager_imports_from, has_lazy_submodule, resolved_variables, variable
from tests.user_modules import user_modules, variables_of

STATEMENTS = {  # statement -> the variable that it binds
    "import prices": "prices",
    "import prices as other": "other",
    "from prices import TEA": "TEA",
    "from prices import TEA as other": "other",
    "import cafe.menu": "cafe",
    "import cafe.menu as other": "other",
    "from cafe import menu": "menu",
    "from cafe.menu import SOUP": "SOUP",
    "from cafe import SOUP": "SOUP",  # The package imports this name lazily itself.
}
MODULES = {"prices": "TEA = [3]", "cafe____init__": "lazy from .menu import SOUP", "cafe__menu": "SOUP = [5]"}


@pytest.mark.parametrize("statement", STATEMENTS)
def test_lazy_import_is_resolved_exactly_when_its_module_has_been_imported(statement, tmp_path):
    name = STATEMENTS[statement]
    with user_modules(tmp_path, **MODULES):
        lazy = variables_of(f"lazy {statement}")
        assert type(variable(lazy, name)) is LazyImportType and name not in resolved_variables(lazy)
        assert sys.modules.keys().isdisjoint({"prices", "cafe", "cafe.menu"})

        plain = variables_of(statement)
        assert variable(lazy, name) is resolved_variables(lazy)[name] is plain[name]


@pytest.mark.parametrize("statement", [statement for statement in STATEMENTS if "cafe" in statement])
def test_importing_a_package_does_not_resolve_the_names_of_its_submodule(statement, tmp_path):
    with user_modules(tmp_path, **MODULES):
        lazy = variables_of(f"lazy {statement}")
        variables_of("import cafe")
        assert type(variable(lazy, STATEMENTS[statement])) is LazyImportType and "cafe.menu" not in sys.modules


def test_names_that_two_modules_import_from_each_other_stay_lazy(tmp_path):
    with user_modules(tmp_path, hen="lazy from egg import first", egg="lazy from hen import first"):
        hen = variables_of("import hen, egg")["hen"]
        assert type(variable(vars(hen), "first")) is LazyImportType


def test_package_has_a_lazy_submodule_until_it_is_used(tmp_path):
    with user_modules(tmp_path, **MODULES):
        cafe = variables_of("lazy import cafe.menu\nimport cafe")["cafe"]
        assert has_lazy_submodule(cafe, "menu") and not has_lazy_submodule(cafe, "bar")
        assert cafe.menu.SOUP and not has_lazy_submodule(cafe, "menu")


def test_only_modules_in_the_folder_are_imported_eagerly_and_only_inside_the_block(tmp_path):
    with user_modules(tmp_path, **MODULES):
        with eager_imports_from(tmp_path):
            variables_of("lazy import cafe.menu\nlazy import no_such_module")
        variables_of("lazy import prices")
        assert "cafe.menu" in sys.modules and "prices" not in sys.modules
