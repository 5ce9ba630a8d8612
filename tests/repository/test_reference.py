"""Checks that the API reference includes every public name, and every class that a public call returns.

docs/site/reference/names.txt lists the public names, so that each new one appears in a diff. To regenerate the list,
run ``python -m tests.repository.test_reference``.
"""

import ast
import inspect
import re
import sys
from difflib import unified_diff
from functools import cache
from pkgutil import resolve_name

import pytest

import groupkit
from tests.repository import tree

pytestmark = pytest.mark.habit

NAMES = tree.ROOT / "docs" / "site" / "reference" / "names.txt"
MODULES = ["groupkit", "groupkit_widgets", *(f"groupkit.{name}" for name in groupkit._MODULES)]
SPECIAL = ("__getitem__", "__iter__", "__aiter__", "__anext__", "__await__", "__aenter__", "__enter__", "__call__")


def is_ours(thing):
    return str(getattr(thing, "__module__", "")).startswith("groupkit")


def is_listed(name, owner):
    """Return whether tab completion offers this attribute of a class."""
    return name[0] != "_" and name not in getattr(owner, "_unlisted", ())


@cache
def entries():
    """Return the objects that the reference documents."""
    found = []
    for page in tree.ROOT.glob("docs/site/**/*.rst"):
        text = page.read_text(encoding="utf-8")
        for kind, name, options in re.findall(r"^\.\. auto(\w+):: (\S+)\n((?:   :.*\n)*)", text, re.MULTILINE):
            found.append(thing := resolve_name(name))
            if kind == "module" and ":members:" in options:
                found += [getattr(thing, member) for member in thing.__all__ if member in dir(thing)]
    return found


@cache
def source_of(module):
    return list(ast.walk(ast.parse(inspect.getsource(sys.modules[module]))))


def look_up(name, module):
    """Resolve a name in a module, even if the module imports it only for type checkers."""
    for node in source_of(module):
        if isinstance(node, ast.ImportFrom) and node.module.startswith("groupkit"):
            for alias in node.names:
                if name == (alias.asname or alias.name):
                    return resolve_name(f"{node.module}.{alias.name}")
    return getattr(sys.modules[module], name, None)


def annotations(thing):
    """Yield the annotations of a function's result, or of a class's public members, each with its owner."""
    if inspect.isfunction(thing := inspect.unwrap(thing)) and is_ours(thing):
        yield thing.__annotations__.get("return", ""), thing
    for base in filter(is_ours, thing.__mro__ if inspect.isclass(thing) else ()):
        yield from [(text, base) for name, text in inspect.get_annotations(base).items() if is_listed(name, thing)]
        for name, member in vars(base).items():
            if is_listed(name, thing) or name in SPECIAL:
                yield from annotations(getattr(member, "fget", None) or getattr(member, "func", member))


def returned(thing):
    for text, owner in annotations(thing):
        for first, rest in re.findall(r"(\w+)(?:\.(\w+))?", str(text)):
            found = look_up(first, owner.__module__)
            found = getattr(found, rest, None) if rest else found
            if inspect.isclass(found) and is_ours(found):
                yield found, owner.__qualname__


def test_every_public_name_is_in_the_reference():
    missing = [name for name in groupkit.__all__ if getattr(groupkit, name) not in entries()]
    assert not missing, f"a page in docs/site/reference/ needs a line for {missing}"


def test_every_class_that_a_public_call_returns_is_in_the_reference():
    classes = dict(pair for thing in entries() for pair in returned(thing))
    assert {"Clock", "ClusterWhen", "Link", "GroupBuilder", "Latest"} <= {one.__name__ for one in classes}
    missing = [f"{one.__module__}.{one.__name__} (of {call})" for one, call in classes.items() if one not in entries()]
    assert not missing, "a page in docs/site/reference/ needs a line for\n" + "\n".join(missing)


def members(cls):
    """Return a class's public attributes, including those inherited from groupkit's classes or set by methods."""
    names = set()
    for base in filter(is_ours, cls.__mro__):
        names |= {*vars(base), *inspect.get_annotations(base)}
        for node in source_of(base.__module__):
            if isinstance(node, ast.ClassDef) and node.name == base.__name__:
                methods = [one for one in node.body if isinstance(one, ast.FunctionDef)]
                for one in [part for method in methods for part in ast.walk(method)]:
                    match one:
                        case ast.Attribute(value=ast.Name(id="self"), attr=name, ctx=ast.Store()):
                            names.add(name)
    return [name for name in names if is_listed(name, cls)]


def public_names():
    """Return each name that a public module exports, and each attribute of a class in the reference."""
    things = {}
    for module in map(resolve_name, MODULES):
        imported = {node.asname or node.name for node in source_of(module.__name__) if isinstance(node, ast.alias)}
        offered = getattr(module, "__all__", None) or [
            name for name in vars(module).keys() - imported if name[0] != "_"
        ]
        offered = [
            name for name in offered if name in dir(module) and name.isidentifier()
        ]  # pytest adds "@py_builtins"
        things |= {f"{module.__name__}.{name}": getattr(module, name) for name in offered}
    classes = {one for one in [*things.values(), *entries()] if inspect.isclass(one) and is_ours(one)}
    return sorted({*things, *(f"{cls.__qualname__}.{name}" for cls in classes for name in members(cls))})


def test_names_txt_lists_exactly_the_public_names():
    changes = list(unified_diff(NAMES.read_text(encoding="utf-8").split(), public_names(), n=0, lineterm=""))
    way_out = "begin a name with _ unless users need it; else run python -m tests.repository.test_reference"
    assert not changes, "\n".join([way_out, *changes])


if __name__ == "__main__":
    NAMES.write_text("\n".join(public_names()) + "\n", encoding="utf-8")
