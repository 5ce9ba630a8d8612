"""Tests the base classes of groupkit's errors and warnings, by inspecting all of its modules."""

import ast
import builtins
import importlib
import pkgutil

import pytest

import groupkit
import groupkit_widgets
from groupkit import GroupkitError, GroupkitWarning
from tests.repository import tree


def below(kind):
    return {kind}.union(*map(below, type.__subclasses__(kind)))


def test_public_errors_derive_from_groupkit_error_and_warnings_from_groupkit_warning():
    for package in (groupkit, groupkit_widgets):
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            if not module.name.endswith("__main__"):
                importlib.import_module(module.name)
    # Private classes, and those that do not derive from Exception, are only used for groupkit's own control flow.
    ours = [kind for kind in below(Exception) if kind.__module__.startswith("groupkit") and kind.__name__[0] != "_"]
    assert len(ours) > 50
    assert not [
        kind for kind in ours if not issubclass(kind, GroupkitWarning if issubclass(kind, Warning) else GroupkitError)
    ]


@pytest.mark.further
def test_no_call_of_warnings_warn_uses_a_built_in_warning_category():
    for path in tree.sources("groupkit", "widgets"):
        if "warnings.warn" in path.read_text(encoding="utf-8"):
            for node in ast.walk(tree.parse(path)):
                if isinstance(node, ast.Call) and ast.unparse(node.func).startswith("warnings.warn"):
                    assert len(node.args) > 1 and not hasattr(builtins, ast.unparse(node.args[1])), (path, node.lineno)
