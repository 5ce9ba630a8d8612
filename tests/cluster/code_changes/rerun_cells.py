"""Generates the cell that defines a bank and its commands, before and after an edit, and a notebook to run it in."""

import re
import sys
from contextlib import contextmanager
from types import ModuleType
from unittest.mock import patch

from groupkit.cluster import machine_errors
from groupkit.cluster.notebook.mistakes import explain_mistakes
from tests.simulated_notebook import simulated_notebook

IMPORTS = """
import enum, functools
from dataclasses import dataclass
from typing import NamedTuple
from groupkit import StateMachine, Timeline
"""
KINDS = ["dataclass", "slots", "named tuple", "enum", "nested", "with a list"]
DISPATCHES = ["isinstance", "match", "attribute", "dict by type"]
EDITS = {  # the fields of a record, and the members of an enum
    "unchanged": ("amount: int; fee: int", "OF_5 OF_2 OF_0"),
    "apply fixed": ("amount: int; fee: int", "OF_5 OF_2 OF_0"),
    "added with default": ("amount: int; fee: int; memo: str = ''", "OF_5 OF_2 OF_0 OF_9"),
    "reordered": ("fee: int; amount: int", "OF_2 OF_5 OF_0"),
    "added without default": ("amount: int; fee: int; memo: str", "OF_9 OF_5 OF_2 OF_0"),
    "renamed": ("cents: int; fee: int", "JUST_5 OF_2 OF_0"),
}
CONVERTIBLE_EDITS = list(EDITS)[:4]
START = """
cluster = Cluster(3, machine=Bank, seed=7, pace=math.inf)
await cluster["a"].group.execute(pay(2))
client = cluster.client(every=0.4, peer="a", commands=[pay(5)])
await cluster.clock.advance(1)
end = cluster.clock.now
"""
ADVANCE = "\nawait cluster.clock.advance(2)"


def definitions(kind="dataclass", dispatch="isinstance", shows=True, edit="unchanged"):
    """Returns a cell that defines ``Pay``, ``Bank`` and ``pay(amount)``. Until it is fixed, ``pay(0)`` stops a peer."""
    fields, members = EDITS[edit]
    names = re.findall(r"(\w+):", fields)
    name = "Bank.Pay" if kind == "nested" else "Pay"
    if kind == "enum":
        command = f"Pay = enum.Enum('Pay', {members!r})"
        creation = "next(member for member in Pay if member.name[-1] == str(amount))"
        amount = "int(command.name[-1])"
        pattern = " | ".join(f"Pay.{member}" for member in members.split())
        matched = amount
    else:
        head = f"@dataclass(frozen=True, slots={kind == 'slots'})\nclass Pay"
        command = f"{'class Pay(NamedTuple)' if kind == 'named tuple' else head}: {fields}; tags: object = ()"
        matched = "cents" if "cents" in names else "amount"
        others = ", memo=''" * ("memo" in names) + ", tags=['x']" * (kind == "with a list")
        creation = f"{name}({matched}=amount, fee=1{others})"
        amount = f"command.{matched}"
        pattern = f"{name}({names[0]}, {names[1]})"

    statement = {
        "isinstance": f"if isinstance(command, {name}): self.add({amount})",
        "match": f"match command:\n            case {pattern}: self.add({matched})",
        "attribute": f"self.add({amount})",
        "dict by type": f"if type(command) in self.HANDLERS: self.HANDLERS[type(command)](self, {amount})",
    }[dispatch]
    outside, inside = ("", command.replace("\n", "\n    ")) if kind == "nested" else (command, "")
    return f"""
{outside}
class Bank(StateMachine):
    {inside}
    shows = {("total",) if shows else ()}
    def __init__(self, total=0): self.count, self.total = 0, total
    def add(self, amount): self.total += 100 // {"(amount or 1)" if edit == "apply fixed" else "amount"}
    HANDLERS = {"{Pay: add}" if dispatch == "dict by type" else None}
    def apply(self, command, ctx):
        self.count += 1
        {statement}
def pay(amount): return {creation}
"""


def has_right_totals(notebook, initial=0):
    """Whether each peer's total is that of ``START``: one payment of 2, followed by payments of 5."""
    nodes = [peer.node for peer in notebook.peek("cluster")]
    banks = [getattr(node, "machine", node) for node in nodes]
    return all(bank.count > 1 and bank.total == initial + 50 + 20 * (bank.count - 1) for bank in banks)


def notes_of(notebook, *cells):
    """Runs the cells, and returns the notes that remain below them."""
    notes = []
    for cell in cells:
        notebook.run(cell)
        notes += remaining_notes(notebook)
    return notes


def remaining_notes(notebook):
    return [note.texts[-1] for note in notebook.notes if note.texts[-1]]


def code_in(note):
    """Returns the call of ``reload`` that a note offers."""
    (call,) = re.findall(r"run `(\w+\.reload\(\))`", note)
    return call


@contextmanager
def notebook_as_main():
    """Yields a simulated notebook whose variables are those of ``__main__``, as in a real kernel."""
    main, real_main = ModuleType("__main__"), sys.modules["__main__"]
    with patch.object(machine_errors.oversights, "check_last"), simulated_notebook() as notebook:
        vars(main).update(notebook.shell.user_ns)
        notebook.shell.user_ns = vars(main)
        explain_mistakes(notebook.shell)
        sys.modules["__main__"] = main
        try:
            notebook.run(IMPORTS)
            yield notebook
        finally:
            sys.modules["__main__"] = real_main
    vars(main).clear()  # The shell stays in groupkit's caches, and would keep the replaced clusters alive.
