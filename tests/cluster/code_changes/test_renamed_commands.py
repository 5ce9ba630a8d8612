"""Tests reloads after the class of recorded commands was renamed, and its alias was then kept or deleted.

The cells are generated. Each step writes once, so the expected total is the number of steps so far.
"""

from random import Random

import pytest

from tests.cluster.code_changes.rerun_cells import notebook_as_main, notes_of
from tests.seeds import seeds

pytestmark = pytest.mark.further

KINDS = [
    ("@dataclass(frozen=True)\nclass {0}:\n    amount: int", "{0}(1)"),
    ("class {0}(NamedTuple):\n    amount: int", "{0}(1)"),
    ("@dataclass(frozen=True)\nclass {0}:\n    amounts: list", "{0}([1])"),
    ("class {0}(Enum):\n    CENT = 1", "{0}.CENT"),
]
CELL = """
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple
{definition}
class Bank(StateMachine):
    {declaration}
    total = 0
    def apply(self, command, ctx): self.total += isinstance(command, {name})
"""


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        yield notebook


@pytest.mark.parametrize("seed", seeds(24))
def test_reload_keeps_all_writes_after_the_alias_of_a_renamed_command_is_removed(notebook, seed):
    random = Random(seed)
    definition, command = random.choice(KINDS)
    declaration = random.choice(["", "commands = {0}"])

    def cell(name):
        return CELL.format(definition=definition.format(name), declaration=declaration.format(name), name=name)

    def write(name):
        return f"await cluster['a'].group.execute({command.format(name)})"

    name, aliases = "Pay0", []
    notes_of(notebook, cell(name), f"cluster = Cluster(1, machine=Bank, pace=math.inf); {write(name)}")
    steps = ["rename", *random.choices(["rename", "rerun", "delete"], k=4)]
    for number, step in enumerate(steps, 1):
        if step == "rename":
            aliases.append(name)
            name = f"Pay{number}"
            notebook.run(f"{cell(name)}{aliases[-1]} = {name}")
        else:  # Without the line that assigns it, an alias remains as a variable, and refers to an earlier class.
            notebook.run(cell(name))
            if step == "delete" and aliases:
                alias = aliases.pop(random.randrange(len(aliases)))
                notebook.run(f"del {alias}")
                if "list" in definition:  # A mutable command is stored as a pickle, which needs the name.
                    with pytest.raises(AttributeError, match=f"no attribute '{alias}'"):
                        notebook.run("cluster.reload()")
                    notebook.run(f"{alias} = {name}")
        notes = notes_of(notebook, "cluster.reload()", write(name))
        assert notebook.peek("cluster['a'].node.machine.total") == number + 1, steps[:number]
        assert not any("past has changed" in note for note in notes), steps[:number]


def test_reload_follows_an_alias_that_was_corrected_after_an_earlier_reload(notebook):
    def cell(*names):
        definitions = "\n".join(f"class {name}(NamedTuple):\n    amount: int" for name in names)
        return CELL.format(definition=definitions, declaration=f"commands = {', '.join(names)}", name=names[0])

    notes_of(notebook, cell("Pay"), "cluster = Cluster(1, machine=Bank, pace=math.inf)")
    notes_of(notebook, "await cluster['a'].group.execute(Pay(1))")
    for alias, total in ("Charge", 1), ("Refund", 0), ("Charge", 1):
        notes_of(notebook, f"{cell('Charge', 'Refund')}Pay = {alias}", "cluster.reload()")
        assert notebook.peek("cluster['a'].node.machine.total") == total
