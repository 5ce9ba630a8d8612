"""Tests that no alias of a renamed class makes a cluster ignore writes, and that the advice about it works.

The programs are generated, and run in a real kernel. Their machine counts all commands, and separately those whose
class it recognises. The two counts must always be equal, and must include each acknowledged write.
"""

import re
from itertools import product
from random import Random
from typing import NamedTuple

import pytest

from tests.edits.edited_files import KernelWorkspace
from tests.front_end import front_end

pytestmark = pytest.mark.further


class Kind(NamedTuple):
    """Source code in which ``{0}`` stands for the name of the renamed class."""

    definition: str
    command: str
    subject: str  # The part of ``command`` that has this class.


FROZEN = "@dataclass(frozen=True)\nclass {0}:\n    amount: object"
KINDS = {
    "command": Kind(FROZEN, "{0}(1)", "command"),
    "mutable command": Kind(FROZEN, "{0}([1])", "command"),
    "enum": Kind("class {0}(Enum):\n    CENT = 1", "{0}.CENT", "command"),
    "record": Kind("class {0}(NamedTuple):\n    amount: int", "('pay', {0}(1))", "command[1]"),
}
ALIASES = ["same cell", "own cell", "file"]
IMPORTS = """
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple
from groupkit import Counter, StateMachine
"""
MACHINE = """
class Bank(StateMachine):
    KNOWN = {known}
    def __init__(self): self.applied = self.recognised = 0
    def apply(self, command, ctx):
        self.applied += 1
        self.recognised += {test}
"""
START = """
from groupkit_widgets import Dashboard
from tests.widgets.dashboard.wire import Wire, click, last_full
cluster = Cluster(1, machine=Bank, pace=math.inf)
client = cluster.client(every=0.4, command={command})
wire = Wire(Dashboard(cluster))
"""
RELOAD_FILES = "import groupkit; importlib.invalidate_caches(); groupkit.reload_files()"
COUNTS = """(
    cluster["a"].node.machine.applied,
    cluster["a"].node.machine.recognised,
    sum(row[1] == "command" and row[4] == "committed" for row in cluster.recorder.rows),
)"""


class Notebook:
    """A user who renames a class, and then does what errors and notices say."""

    def __init__(self, workspace, number, kind, alias, random):
        self.workspace, self.kind, self.alias, self.random = workspace, kind, alias, random
        self.module = f"bank{number}"
        self.old, self.new = f"Add{number}", f"Plus{number}"  # The kernel still has the classes of earlier tests.
        self.defined = [self.old]  # The classes that the source defines.
        self.used = self.old  # The name that the machine uses.
        self.written = self.old  # The name that the user's writes use.
        self.has_alias = False
        self.has_table = random.random() < 0.3
        self.is_one_piece = random.random() < 0.5  # Whether the machine is in the cell or the file of the class.
        self.has_failed = False  # Whether a click on the button has failed since the last edit.

    def machine(self):
        subject = self.kind.subject
        if self.has_table:
            return MACHINE.format(known=f"({self.used},)", test=f"type({subject}) in self.KNOWN")
        return MACHINE.format(known=None, test=f"isinstance({subject}, {self.used})")

    def edit(self, cell):
        """Runs a cell that changes a definition."""
        assert not errors_in(self.workspace.run(cell))
        self.has_failed = False

    def define(self):
        """Runs the cells with the class and the machine, or saves their file."""
        source = IMPORTS + "\n".join(map(self.kind.definition.format, self.defined))
        source += f"\n{self.old} = {self.new}" * (self.has_alias and self.alias != "own cell")
        if self.alias == "file":
            self.workspace.save({self.module: source + self.machine() * self.is_one_piece})
            self.has_failed = False
            if not self.is_one_piece:
                self.edit(f"{RELOAD_FILES}\nfrom {self.module} import {self.used}{IMPORTS}{self.machine()}")
        elif self.is_one_piece:
            self.edit(source + self.machine())
        else:
            self.edit(source)
            self.edit(self.machine())

    def start(self):
        self.define()
        if self.alias == "file" and self.is_one_piece:
            self.edit(f"importlib.invalidate_caches()\nfrom {self.module} import Bank, {self.old}")
        self.edit(START.format(command=self.kind.command.format(self.old)))
        assert self.write() == ""

    def rename(self, *, with_alias):
        self.defined, self.used = [self.new], self.new
        self.has_alias = with_alias and self.alias != "own cell"
        self.define()
        if with_alias and self.alias == "own cell":
            self.check()
            self.add_alias()

    def add_alias(self):
        self.defined, self.has_alias = [self.new], True
        if self.alias == "own cell":
            self.edit(f"{self.old} = {self.new}")
        else:
            self.define()

    def remove_alias(self):
        """Defines the classes without the alias. Its variable remains, unless the user deletes it too."""
        self.has_alias = False
        self.define()
        if self.random.random() < 0.5:
            self.edit(f"del {self.old}")
            self.use_new_name()

    def use_new_name(self):
        self.written = self.new
        if self.alias == "file":
            self.edit(f"from {self.module} import {self.new}")

    def notice(self):
        self.workspace.run("await click(wire, 'autopause', on=False); wire.ask(do='open'); await click(wire, 'cells');")
        return self.workspace.value("last_full(wire)['advice']") or {}

    def write(self):
        """Lets the client write, and writes once more. Returns the error, or ""."""
        write = f"await cluster['a'].group.execute({self.kind.command.format(self.written)})"
        return errors_in(self.workspace.run(f"await cluster.clock.advance(1); {write};"))

    def reload(self):
        """Reloads by a cell or by a click, and returns the error, or ""."""
        if self.random.random() < 0.5:
            return errors_in(self.workspace.run("cluster.reload()"))
        self.workspace.run("await click(wire, 'reload');")
        failure = self.notice().get("failure", "")
        self.has_failed = bool(failure)
        assert "past had already changed" not in failure
        return failure

    def check(self):
        """Checks the counts and the dashboard. Returns the advice of an error or of the notice, or ""."""
        error, notice = self.write(), self.notice()
        applied, recognised, acknowledged = self.workspace.value(COUNTS)
        assert applied == recognised >= acknowledged > 0, error
        has_stopped = "GroupTerminated" in error
        assert notice.get("has_stopped", False) == has_stopped == ("has stopped" in notice.get("text", ""))
        assert ("failure" in notice) == self.has_failed
        assert notice.get("has_button") or not has_stopped
        if self.alias == "own cell":
            assert f"{self.old} was defined again" not in error + notice.get("text", "")
        return error or (notice["text"] if notice.get("has_button") else "")

    def follow(self, advice):
        """Does what ``advice`` says, and returns the error that this leads to, or ""."""
        if re.search(f"write `{self.old} = (NewName|{self.new})`", advice):
            self.add_alias()
        elif f"run `{self.old} = {self.new}`" in advice:
            self.edit(f"{self.old} = {self.new}")
            return ""
        elif f"Import {self.new} again" in advice and f"alias {self.old}" in advice:
            self.use_new_name()
            return ""
        elif "define a class of that name" in advice:
            self.defined = [self.old, self.new]
            self.define()
        elif "rerun the definition of Bank" in advice:
            self.edit(self.machine())
        else:
            assert re.search(r"reload the cluster|cluster\.reload\(\)", advice)
        self.check()
        return self.reload()

    def follow_all_advice(self):
        advice, followed = self.check(), []
        assert advice, "The edit has gone unnoticed."
        while advice:
            followed.append(advice)
            assert len(followed) < 6, followed
            error = self.follow(advice)
            remaining = self.check()
            advice = error or remaining
        assert "failed" not in self.notice().get("text", "")


def errors_in(outputs):
    return "".join(output for output in outputs if output.startswith("ERROR"))


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("ipython")) as kernel:
        yield KernelWorkspace(tmp_path_factory.mktemp("files"), kernel)


CASES = list(product(range(2), KINDS, ALIASES, [True, False]))


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize(("seed", "kind", "alias", "is_refused_first"), CASES)
def test_cluster_stops_or_applies_each_write_and_the_advice_leads_to_a_reload(
    workspace, seed, kind, alias, is_refused_first
):
    number = CASES.index((seed, kind, alias, is_refused_first))
    notebook = Notebook(workspace, number, KINDS[kind], alias, Random(number))
    notebook.start()
    notebook.rename(with_alias=not is_refused_first)
    notebook.follow_all_advice()
    assert notebook.has_alias
    notebook.remove_alias()
    notebook.follow_all_advice()
    workspace.run("cluster.close()")


@pytest.mark.parametrize(("number", "amount"), list(enumerate(["[1]", "Counter.Increment(1)"], start=len(CASES))))
def test_built_in_class_inside_a_renamed_command_does_not_prevent_a_reload(workspace, number, amount):
    notebook = Notebook(workspace, number, Kind(FROZEN, f"{{0}}({amount})", "command"), "same cell", Random(number))
    notebook.has_table = True  # The earlier machine still refers to the earlier class.
    notebook.start()
    notebook.rename(with_alias=True)
    assert notebook.reload() == ""
    assert notebook.check() == ""
    workspace.run("cluster.close()")
