"""Tests the rule of ``replay`` and ``fork`` for a command whose class has changed: keep, convert, or refuse.

The pairs of classes are generated from lists of fields. The expected commands are computed from those lists.
"""

import re
import sys
from random import Random
from types import ModuleType

import pytest

from groupkit import Cluster, ReplayDiverged, Timeline, fork, replay
from tests.helpers import virtual
from tests.seeds import seeds

IMPORTS = """
import enum, uuid
from dataclasses import dataclass, field
from typing import NamedTuple
from groupkit import Node, StateMachine
"""
# The machine returns its command, so that the command also appears as a result in the recording.
BANK = """
class Bank(StateMachine):
    def __init__(self): self.seen = []
    def apply(self, command, ctx):
        self.seen.append(command)
        return command
"""
USES = {  # how the machine refers to the classes -> whether it uses the recorded one
    "    def knows(self, command): return isinstance(command, Pay)": False,
    "    known = Pay | int": False,
    "    KNOWN = {Pay: 1}": False,
    "    last: OldPay\n    known = (Pay,)": False,
    "    known = (Pay, Wrapper)": False,
    "    def knows(self, command): return isinstance(command, (OldPay, Pay))": True,
    "    KNOWN = {OldPay: 1, Pay: 2}": True,
    "    known = OldPay | Pay": True,
    "    known = (OldPay,)": True,
}
WRAPPER = "@dataclass(frozen=True)\nclass Wrapper:\n    content: Pay = field(default_factory=Pay)\n"
HEADS = [
    "@dataclass(frozen=True)\nclass Pay:",
    "@dataclass(frozen=True, slots=True)\nclass Pay:",
    "class Pay(NamedTuple):",
]
NAMES = ["cents", "payer", "pin", "note"]


@pytest.fixture
def notebook(monkeypatch):
    """A module that stands in for a notebook's variables. ``notebook.run(cell)`` runs a cell."""
    module = ModuleType("__main__")
    monkeypatch.setitem(sys.modules, "__main__", module)
    module.run = lambda cell: exec(cell, vars(module))
    module.run(IMPORTS)
    return module


def pay(*lines, head=HEADS[0]):
    return "\n    ".join([head, *lines]) + "\n"


async def recorded(notebook, *commands):
    async with Cluster(2, machine=notebook.Bank, seed=7) as cluster:
        await cluster["a"].group.execute_many(commands)
        await cluster.clock.advance(0.2)
        return cluster.timeline


async def seen_again(how, timeline, notebook):
    if how == "replay":
        again = replay(timeline, machine=notebook.Bank)
    else:
        again = fork(timeline, at=0 if how == "fork at 0" else timeline.end, machine=notebook.Bank)
    async with again:
        await again.clock.advance(timeline.end - again.clock.now)
        return again["a"].node.machine.seen


def lines_about_conversion(caplog):
    """``Bank`` keeps its commands, so a conversion can also change its state. ``test_outcomes.py`` tests that line."""
    return [line for line in caplog.messages if not line.startswith("The machine's state differs")]


def fields_in(log):
    return set(re.findall(r"`(\w+)`", log)) - {"Pay"}


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("use", USES)
@virtual
async def test_command_keeps_a_class_that_is_used_and_is_otherwise_converted_if_possible(notebook, caplog, use, seed):
    random = Random(f"{seed} {use}")
    for how in ["replay", "fork at 0", "fork at the end"] * 3:
        old, new = (random.sample(NAMES, random.randint(1, 4)) for _ in range(2))
        required = new[: random.randrange(3)]
        notebook.run(pay(*[f"{name}: str" for name in old], head=random.choice(HEADS)) + WRAPPER + BANK)
        values = {name: f"secret {name}" for name in old}
        timeline = await recorded(notebook, notebook.Pay(**values))
        lines = [f"{name}: str" if name in required else f"{name}: str = 'default'" for name in new]
        notebook.run(f"OldPay = Pay\n{pay(*lines, head=random.choice(HEADS))}{BANK}{use}")

        if USES[use]:
            expected, named = notebook.OldPay(**values), set()
        elif missing := set(required) - set(old):
            with pytest.raises(ValueError, match="has no default") as refusal:
                await seen_again(how, timeline, notebook)
            assert fields_in(str(refusal.value)) == missing and "secret" not in str(refusal.value)
            continue
        else:
            expected, named = notebook.Pay(*[values.get(name, "default") for name in new]), set(old) - set(new)
        caplog.clear()
        (seen,) = await seen_again(how, timeline, notebook)
        assert (type(seen), seen) == (type(expected), expected), (old, lines)
        assert fields_in(caplog.text) == named and len(lines_about_conversion(caplog)) == bool(named)
        assert "secret" not in caplog.text


@pytest.mark.parametrize(
    ("earlier", "members", "is_kept"),
    [
        ("Old = Pay\nclass Base: Earlier = Old\ndel Old", "    known = (Base, Pay)", True),
        ("class Base: known = (Pay,)", "    known = (Base, Pay)", False),
    ],
    ids=["attribute", "tuple from an earlier cell"],
)
@virtual
async def test_recorded_class_without_a_variable_is_kept_only_if_an_attribute_names_it(
    notebook, earlier, members, is_kept
):
    notebook.run(pay("cents: int") + BANK + earlier)
    timeline = await recorded(notebook, notebook.Pay(2))
    notebook.run(pay("cents: int") + BANK + members)
    (seen,) = await seen_again("replay", timeline, notebook)
    assert isinstance(seen, notebook.Pay) != is_kept


@pytest.mark.parametrize(
    ("variable", "base", "subclass", "is_kept"),
    [
        ("_", "commands = (Pay,)", "commands = (Pay,)", False),
        ("kind", "commands = (Pay,)", "commands = (Pay,)", False),
        ("kind", "HANDLERS = {Pay: 1}", "HANDLERS = {Pay: 1}", False),
        ("_12", "earlier = (Pay,)", "commands = (Pay,)", False),
        ("_Old", "earlier = (Pay,)", "known = (Pay,)", True),
        ("Old", "commands = (Pay,)", "commands = (*Bank.commands, Pay)", True),
        ("Old", "def known(self): return Old", "def known(self): return super().known(), Pay", True),
    ],
)
@virtual
async def test_overridden_attribute_or_output_of_a_cell_is_no_use_of_the_recorded_class(
    notebook, variable, base, subclass, is_kept
):
    notebook.run(f"{pay('cents: int')}{BANK}    {base}\n{variable} = Pay")
    timeline = await recorded(notebook, notebook.Pay(2))
    notebook.run(f"{pay('cents: int')}class Bank(Bank):\n    {subclass}")
    (seen,) = await seen_again("replay", timeline, notebook)
    assert isinstance(seen, notebook.Pay) != is_kept


@virtual
async def test_machine_that_names_no_class_gets_the_new_class_unless_a_field_would_be_lost(notebook):
    notebook.run(pay("cents: int") + BANK)
    timeline = await recorded(notebook, notebook.Pay(2))
    notebook.run(pay("cents: int", "note: str = ''") + BANK)
    assert await seen_again("replay", timeline, notebook) == [notebook.Pay(2)]
    notebook.run(pay("euros: int = 0") + BANK)
    with pytest.raises(ValueError, match="lacks the field `cents`, which the machine may still read"):
        await seen_again("replay", timeline, notebook)


@virtual
async def test_unchanged_machine_that_names_no_class_keeps_the_recorded_class(notebook, caplog):
    notebook.run(pay("cents: int") + BANK)
    command = notebook.Pay(2)
    timeline = await recorded(notebook, command)
    notebook.run(pay("cents: int", "note: str = ''"))
    assert await seen_again("replay", timeline, notebook) == [command] and not caplog.messages


@virtual
async def test_command_with_a_list_gets_the_new_default_and_keeps_its_earlier_attribute(notebook):
    notebook.run(pay("payers: list", "cents: int") + BANK)
    timeline = await recorded(notebook, notebook.Pay(["ann"], 250))
    notebook.run(pay("payers: list", "amounts: tuple = field(default_factory=tuple)") + BANK)
    (seen,) = await seen_again("fork at 0", timeline, notebook)
    assert (seen.payers, seen.cents, seen.amounts) == (["ann"], 250, ())


@pytest.mark.parametrize(
    ("new", "reason"),
    [
        (pay("pin: str", "note: str = ''", "def __post_init__(self): raise KeyError(self.pin)"), "raised KeyError"),
        (pay("pin: str", head="@dataclass\nclass Pay:"), "raised TypeError"),
        (pay("pin: str", head="class Pay:"), "neither a dataclass nor a named tuple"),
    ],
    ids=["constructor", "not frozen", "plain class"],
)
@virtual
async def test_command_that_the_new_class_rejects_is_refused_without_its_value(notebook, new, reason):
    notebook.run(pay("pin: str") + BANK)
    commands = [notebook.Pay("secret"), notebook.Pay("secret too")]
    timeline = await recorded(notebook, *commands)
    notebook.run(f"{new}{BANK}    known = (Pay,)")
    with pytest.raises(ValueError, match=reason) as refusal:
        await seen_again("replay", timeline, notebook)
    assert "secret" not in str(refusal.value)


@pytest.mark.parametrize("payers", [("ann",), ["ann"]], ids=["immutable", "mutable"])
@virtual
async def test_nested_command_gets_a_generated_default_and_its_renamed_field_is_logged(notebook, caplog, payers):
    notebook.run(pay("payers: object", "cents: int = 0") + WRAPPER + BANK)
    timeline = await recorded(notebook, notebook.Wrapper(notebook.Pay(payers, 250)))
    new = pay("payers: object", "amount: int = 0", "id: object = field(default_factory=uuid.uuid4)")
    notebook.run(f"{new}{WRAPPER}{BANK}    commands = (Wrapper,)")
    (seen,) = await seen_again("replay", timeline, notebook)
    assert seen.content == notebook.Pay(payers, 0, seen.content.id)
    assert fields_in(caplog.text) == {"cents"} and "250" not in caplog.messages[0]


@virtual
async def test_field_that_a_command_from_a_file_loses_is_logged(notebook, caplog, tmp_path):
    notebook.run(pay("cents: int = 0") + WRAPPER + BANK)
    (await recorded(notebook, notebook.Wrapper(notebook.Pay(250)))).save(tmp_path / "run.jsonl.gz")
    notebook.run(pay("amount: int = 0") + WRAPPER + BANK)
    seen = await seen_again("fork at 0", Timeline.load(tmp_path / "run.jsonl.gz"), notebook)
    assert seen == [notebook.Wrapper(notebook.Pay(0))] and fields_in(caplog.text) == {"cents"}


@virtual
async def test_replay_with_converted_commands_diverges_if_a_node_sends_another_value(notebook):
    relay = """
class Relay(Node):
    def on_client_request(self, request, value):
        self.send("b", "pay", payments=[Wrapper(Pay(value.cents + {}))])
        self.answer(request, None)
    def on_pay(self, sender, payments): pass
"""
    notebook.run(pay("cents: int") + WRAPPER + relay.format(0))
    cluster = Cluster(2, node=notebook.Relay)
    await cluster["a"].request(notebook.Pay(2))
    notebook.run(pay("cents: int", "note: str = ''") + WRAPPER + relay.format(0))
    assert replay(cluster.timeline, node=notebook.Relay).clock.now == cluster.timeline.end
    notebook.run(relay.format(1))
    with pytest.raises(ReplayDiverged, match="cents=3"):
        replay(cluster.timeline, node=notebook.Relay)


@pytest.mark.parametrize("base", ["Enum", "Flag"])
@virtual
async def test_members_of_a_reordered_enum_keep_their_names(notebook, caplog, base):
    def cell(names):
        return pay(*[f"{name} = enum.auto()" for name in names], head=f"class Pay(enum.{base}):") + BANK

    def commands():
        members = [notebook.Pay[name] for name in NAMES]
        return members + ([members[0] | members[1], notebook.Pay(0)] if base == "Flag" else [])

    notebook.run(cell(NAMES))
    timeline = await recorded(notebook, *commands())
    notebook.run(cell(reversed(NAMES)))
    for how in ("fork at 0", "replay"):
        assert await seen_again(how, timeline, notebook) == commands()
    assert not lines_about_conversion(caplog)

    notebook.run(cell(NAMES[1:]))
    with pytest.raises(ValueError, match=r"`Pay` was not converted .* has no member of the same name"):
        await seen_again("replay", timeline, notebook)
