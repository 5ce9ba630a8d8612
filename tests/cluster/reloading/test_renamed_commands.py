"""Tests reloads after the class of recorded commands was renamed, and its alias was then kept or deleted.

The cells are generated. Each step writes once, so the expected total is the number of steps so far.
"""

from random import Random

import pytest

from groupkit import GroupTerminated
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
                    with pytest.raises(ValueError, match=f"^{alias} was renamed to {name}, .* `{alias} = {name}`"):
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


def record(name):
    return f"class {name}(NamedTuple):\n    amount: int\n"


def start(notebook, definition, name, command):
    notes_of(notebook, CELL.format(definition=definition, declaration="", name=name))
    notes_of(
        notebook, f"cluster = Cluster(1, machine=Bank, pace=math.inf); await cluster['a'].group.execute({command})"
    )


def test_cluster_stops_if_the_only_name_that_its_code_has_for_a_command_gets_another_class(notebook):
    start(notebook, f"{record('Charge')}Pay = Charge", "Pay", "Pay(1)")
    notebook.run(f"{record('Debit')}Pay = Debit")
    with pytest.raises(GroupTerminated, match=r"^Pay now refers to Debit, so `cluster` has stopped"):
        notebook.run("await cluster.clock.advance(1)")


@pytest.mark.parametrize("first", ["Pay", "Audit"])
def test_variable_that_chooses_among_classes_does_not_stop_the_cluster(notebook, first):
    start(notebook, f"{record('Pay')}{record('Refund')}{record('Audit')}Chosen = {first}", "(Pay, Chosen)", "Pay(1)")
    notes_of(notebook, "Chosen = Refund", "await cluster['a'].group.execute(Refund(1))")
    assert notebook.peek("cluster['a'].node.machine.total") == 2


def test_cluster_stops_if_the_name_of_an_enum_in_its_state_gets_another_class(notebook):
    start(notebook, "class Status(Enum):\n    OPEN = 1", "type(Status.OPEN.value)", "1")
    notebook.run("class State(Enum):\n    OPEN = 1\nStatus = State")
    with pytest.raises(GroupTerminated, match=r"^Status now refers to State, so `cluster` has stopped"):
        notebook.run("await cluster.clock.advance(1)")


def test_replay_refuses_the_commands_of_a_renamed_class_unless_it_gets_the_machine(notebook):
    start(notebook, record("Pay"), "Pay", "Pay(1)")
    notebook.run(f"from groupkit import replay\n{record('Charge')}Pay = Charge")
    with pytest.raises(ValueError, match=r"^Pay now refers to Charge, but the recorded Pay"):
        notebook.run("replay(cluster.timeline)")
    notebook.run("again = replay(cluster.timeline, machine=Bank)")
    assert notebook.peek("again['a'].node.machine.total") == 1


def test_reload_is_refused_if_the_alias_gives_way_to_a_class_that_the_code_does_not_use(notebook):
    start(notebook, record("Pay"), "Pay", "Pay(1)")
    renamed = CELL.format(definition=record("Charge"), declaration="", name="Charge")
    notes_of(notebook, f"{renamed}Pay = Charge", "cluster.reload()", record("Pay"))
    with pytest.raises(ValueError, match="no longer uses Pay"):
        notebook.run("cluster.reload()")


def test_reload_names_a_deleted_class_of_mutable_commands(notebook):
    start(notebook, record("Pay"), "tuple", "Pay([1])")
    notebook.run("del Pay")
    with pytest.raises(ValueError, match=r"^the class of a recorded command is missing \(.*'Pay'\): if you have rena"):
        notebook.run("cluster.reload()")


def test_class_that_has_the_name_of_its_base_class_is_not_taken_for_its_replacement(notebook):
    start(notebook, "from collections import namedtuple\nclass Pay(namedtuple('Pay', 'amount')): pass", "Pay", "Pay(1)")
    assert notebook.peek("cluster['a'].node.machine.total") == 1
