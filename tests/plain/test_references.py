"""Tests the five traversals of users' code against one table of references.

In each row, the function ``root`` reaches the function ``target`` through one kind of reference. ``target`` appends to
a global list and then fails, so calling ``root`` shows what each traversal has to predict.
"""

import sys
from functools import partial
from types import ModuleType

import pytest

from groupkit import explore
from groupkit.cluster.invariant_checks.invariant_reach import is_stateless, shares_state_with
from groupkit.edits.used_code import used_values
from groupkit.experiments.explore.can_fail import can_fail
from groupkit.experiments.explore.models.global_state import Outside
from groupkit.plain.definitions import definitions

COMMON = """
import dataclasses, functools, types
from groupkit import Node
log = []
class Logging(Node):
    def on_start(self): log.append(0)
def target(nodes):
    log.append(1)
    assert nodes
def call(function, nodes): function(nodes)
def wrap(function): return lambda nodes: function(nodes)
"""
REFERENCES = {  # the definitions, and a statement with which ``root`` uses them
    "global": ("", "target(nodes)"),
    "nested function": ("", "[(lambda: target(nodes))() for _ in 'a']"),
    "closure": ("held = wrap(target)", "held(nodes)"),
    "default": ("def held(nodes, run=target): run(nodes)", "held(nodes)"),
    "keyword-only default": ("def held(nodes, *, run=target): run(nodes)", "held(nodes)"),
    "attribute of a function": ("def held(): pass\nheld.run = target", "held.run(nodes)"),
    "list": ("held = [target]", "held[0](nodes)"),
    "tuple": ("held = (target,)", "held[0](nodes)"),
    "set": ("held = {target}", "min(held)(nodes)"),
    "frozen set": ("held = frozenset({target})", "min(held)(nodes)"),
    "value of a dict": ("held = {'put': target}", "held['put'](nodes)"),
    "key of a dict": ("held = {target: 'put'}", "min(held)(nodes)"),
    "nested containers": ("held = {'put': [(1, target)]}", "held['put'][0][1](nodes)"),
    "frozendict": ("held = frozendict(put=target)", "held['put'](nodes)"),
    "read-only dict": ("held = types.MappingProxyType({'put': target})", "held['put'](nodes)"),
    "function of a partial": ("held = functools.partial(target)", "held(nodes)"),
    "argument of a partial": ("held = functools.partial(call, target)", "held(nodes)"),
    "cache": ("held = functools.cache(target)", "held(nodes)"),
    "single dispatch": (
        "held = functools.singledispatch(lambda nodes: None); held.register(tuple, target)",
        "held(nodes)",
    ),
    "module": ("import helpers", "helpers.run(nodes)"),
    "import in the function": ("", "import helpers; helpers.run(nodes)"),
    "name imported in the function": ("", "from helpers import run; run(nodes)"),
    "namespace": ("held = types.SimpleNamespace(run=target)", "held.run(nodes)"),
    "static method": ("class Held:\n @staticmethod\n def run(nodes): target(nodes)", "Held.run(nodes)"),
    "attribute of a class": ("class Held: runs = [target]", "Held.runs[0](nodes)"),
    "inherited method": (
        "class Base:\n def run(self, nodes): target(nodes)\nclass Held(Base): pass",
        "Held().run(nodes)",
    ),
    "constructor": ("class Held:\n def __init__(self, nodes): target(nodes)", "Held(nodes)"),
    "property": ("class Held:\n @property\n def value(self): target(())", "Held().value"),
    "setter": (
        "class Held:\n value = property()\n @value.setter\n def value(self, nodes): target(nodes)",
        "Held().value = nodes",
    ),
    "cached property": ("class Held:\n @functools.cached_property\n def value(self): target(())", "Held().value"),
    "bound method": ("class Held:\n def run(self, nodes): target(nodes)\nheld = Held().run", "held(nodes)"),
    "callable object": ("class Held:\n def __call__(self, nodes): target(nodes)\nheld = Held()", "held(nodes)"),
    "attribute of an object": ("class Held: pass\nheld = Held(); held.run = target", "held.run(nodes)"),
    "object of a bound method": (
        "class Held:\n def go(self, nodes): self.run(nodes)\nowner = Held(); owner.run = target; held = owner.go",
        "held(nodes)",
    ),
    "object in a table": ("class Held:\n def run(self, nodes): target(nodes)\nheld = [Held()]", "held[0].run(nodes)"),
    "closure in a table": ("held = [wrap(target)]", "held[0](nodes)"),
    "slot": ("@dataclasses.dataclass(slots=True)\nclass Held: run: object\nheld = Held(target)", "held.run(nodes)"),
}


def load(kind, monkeypatch, common=COMMON):
    """Runs a row as one of the user's modules, and returns that module."""
    definition, statement = REFERENCES[kind]
    module, helpers = ModuleType("references"), ModuleType("helpers")
    monkeypatch.setitem(sys.modules, "helpers", helpers)
    monkeypatch.setitem(sys.modules, "references", module)
    exec(compile(f"{common}{definition}\ndef root(nodes): {statement}", "references.py", "exec"), vars(module))
    helpers.run = module.target
    return module


@pytest.fixture(params=REFERENCES)
def module(request, monkeypatch):
    return load(request.param, monkeypatch)


def call_root(module):
    with pytest.raises(AssertionError):
        module.root(())
    assert module.log == [1]


def test_can_fail_finds_the_assert(module):
    assert can_fail(module.root)
    call_root(module)


def test_outside_notices_the_changed_global(module):
    outside = Outside([module.root])
    assert not outside.changed()
    call_root(module)
    assert outside.changed().endswith("log")


def test_invariant_is_known_to_keep_state_and_to_share_it_with_the_nodes(module):
    nodes = [object.__new__(module.Logging)]
    assert not is_stateless(module.root, nodes)
    assert shares_state_with(module.root, nodes)


def test_used_values_include_the_global_or_the_module_through_which_it_is_reached(module):
    # A module is followed through its import statements instead.
    assert any(value is module.log or value is sys.modules["helpers"] for _, value, _ in used_values([module.root], {}))


@pytest.mark.parametrize("kind", REFERENCES)
def test_no_traversal_reports_a_target_that_does_nothing(kind, monkeypatch):
    module = load(kind, monkeypatch, COMMON.replace("log.append(1)\n    assert nodes", "pass"))
    outside = Outside([module.root])
    module.log.append(0)
    assert not outside.changed()
    assert not shares_state_with(module.root, [object.__new__(module.Logging)])
    assert not any(value is module.log for _, value, _ in used_values([module.root], {}))
    assert can_fail(module.root) == (kind == "single dispatch")  # Its wrapper raises if it gets no argument.


# ``definitions`` numbers the lambdas in stored states in the order in which it finds them, so it has to find exactly
# what it found in 2.0. A state that holds a lambda which it does not find is refused.
NAMED_IN_STORED_STATES = {
    "global", "nested function", "closure", "default", "list", "tuple", "value of a dict", "function of a partial",
    "frozendict",
    "module", "static method", "attribute of a class", "inherited method", "constructor", "property",
    "closure in a table",
}  # fmt: skip


@pytest.mark.parametrize("kind", REFERENCES)
def test_definitions_follows_the_same_references_as_for_stored_states(kind, monkeypatch):
    assert ("target@1" in definitions([load(kind, monkeypatch).root])) == (kind in NAMED_IN_STORED_STATES)


def test_closure_that_a_partial_holds_is_not_watched_because_it_may_belong_to_one_node():
    def counter():
        counts = []
        return lambda: counts.append(1)

    count = counter()
    outside = Outside([partial(call_root, count)])
    count()
    assert not outside.changed() and id(count) not in outside.shared


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("class Held:\n def __init__(self, nodes): self.nodes = nodes", True),
        ("@dataclasses.dataclass\nclass Held: nodes: list = dataclasses.field(default_factory=list)", True),
        ("calls = 0\nclass Held:\n def __init__(self, nodes):\n  global calls; calls += 1", False),
    ],
)
def test_invariant_that_creates_an_object_is_stateless_unless_the_constructor_sets_a_global(
    source, expected, monkeypatch
):
    module = load("constructor", monkeypatch)
    exec(compile(source, "references.py", "exec"), vars(module))
    assert is_stateless(module.root, []) == expected


def test_explore_refuses_a_node_whose_table_of_handlers_changes_a_global(monkeypatch):
    module = load("value of a dict", monkeypatch)
    source = "class Server(Node):\n def on_start(self): self.broadcast('put')\n def on_put(self, sender): root([self])"
    exec(source, vars(module))
    with pytest.raises(TypeError, match="changes log"):
        explore(module.Server, 2, invariants=[lambda nodes: len(nodes) == 2], progress=False)
