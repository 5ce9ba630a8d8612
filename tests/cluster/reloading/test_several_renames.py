"""Tests which reloads are refused if several classes have been renamed, and the machine names only some of them.

The cells are generated. The machine names ``Sub`` in a table, but never ``Add`` or the ``Money`` inside a command. The
expected total follows from the number of writes and the factor of the latest machine.
"""

from random import Random

import pytest

from tests.edits.edited_files import simulated_workspace
from tests.seeds import seeds

pytestmark = pytest.mark.further

NEW_NAMES = {"Add": "Plus", "Sub": "Minus", "Money": "Cash"}
CLASS = "@dataclass(frozen=True)\nclass {0}:\n    content: object = 0\n"
MACHINE = """
class Bank(StateMachine):
    NEGATIVE = ({sub},)
    total = 0
    def apply(self, command, ctx):
        self.total += -{factor} if type(command) in self.NEGATIVE else 10 * {factor}
        return self.total
"""
START = """
from dataclasses import dataclass
from groupkit import StateMachine
{classes}{machine}
cluster = Cluster(1, machine=Bank, pace=math.inf)
group = cluster["a"].group
"""


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        yield workspace


def errors_of(workspace, cell):
    return "".join(output for output in workspace.run(cell) if output.startswith("ERROR"))


def total_of(workspace):
    return workspace.value("cluster['a'].node.machine.total")


def start(workspace, content):
    """Writes one command of each class, which gives a total of 9."""
    cell = START.format(classes="".join(map(CLASS.format, NEW_NAMES)), machine=MACHINE.format(sub="Sub", factor=1))
    assert not errors_of(workspace, f"{cell}await group.execute(Add({content})); await group.execute(Sub({content}))")


def define(workspace, renamed, factor, extra=""):
    """Defines the classes again, with an alias for each one that is ``renamed``."""
    names = {old: NEW_NAMES[old] if old in renamed else old for old in NEW_NAMES}
    cell = "".join(map(CLASS.format, names.values())) + "".join(f"{old} = {names[old]}\n" for old in renamed)
    assert not errors_of(workspace, cell + extra + MACHINE.format(sub=names["Sub"], factor=factor))


@pytest.mark.parametrize("seed", seeds(12))
def test_reload_is_accepted_if_each_renamed_class_has_its_alias(workspace, seed):
    random = Random(seed)
    start(workspace, random.choice(["Money()", "[Money()]", "1"]))
    renamed = []
    for factor in 2, 3:
        renamed += [name for name in NEW_NAMES if name not in renamed and random.random() < 0.7]
        # A variable that selects a class is not the alias of a renamed class.
        define(workspace, renamed, factor, extra=f"Chosen = {'Sub' if factor == 2 else 'Add'}")
        assert errors_of(workspace, "cluster.reload()") == ""
        assert total_of(workspace) == 9 * factor


@pytest.mark.parametrize("content", ["1", "[1]"])
@pytest.mark.parametrize("uses_new_name", [False, True])
@pytest.mark.parametrize("unused", ["Sub", "Other"])
def test_reload_is_refused_while_the_alias_refers_to_an_unused_class(workspace, content, uses_new_name, unused):
    start(workspace, content)
    define(workspace, NEW_NAMES, factor=1)
    assert not errors_of(workspace, "cluster.reload()")
    if uses_new_name:
        assert not errors_of(workspace, f"await group.execute(Minus({content}))")

    define(workspace, NEW_NAMES, factor=2, extra=f"{CLASS.format(unused)}Sub = {unused}")
    assert "write `Sub = NewName`" in errors_of(workspace, "cluster.reload()")
    define(workspace, NEW_NAMES, factor=2)
    assert errors_of(workspace, "cluster.reload()") == ""
    assert total_of(workspace) == 2 * (9 - uses_new_name)


def test_refusal_names_the_class_whose_alias_is_missing(workspace):
    start(workspace, "Money()")
    classes = "".join(map(CLASS.format, NEW_NAMES.values()))
    assert not errors_of(workspace, f"{classes}Add, Money = Plus, Cash{MACHINE.format(sub='Minus', factor=1)}")
    assert "write `Sub = NewName`" in errors_of(workspace, "cluster.reload()")
