"""Tests small programs with constructs of Python 3.15 that the table of spellings does not reach."""

import datetime
import sys
import warnings
from collections import defaultdict
from dataclasses import dataclass
from decimal import Decimal
from functools import Placeholder, partial
from typing import Annotated, TypedDict

import pytest

import groupkit
from groupkit import Adapter, Cluster, Node, StateMachine, explore, storm
from groupkit.__main__ import main
from groupkit.codegen.source_writer import written
from groupkit.edits.used_files import look_at_files, used_files
from groupkit.exercises.grading.catalogue import look_up
from groupkit.plain.states import States
from groupkit_widgets.dashboard.forms.field_text import choices_of, parse
from tests.helpers import unwrapped, virtual
from tests.user_modules import user_modules, variables_of

# -- commands and forms


@dataclass(frozen=True)
class Put[T]:
    value: T


@dataclass(frozen=True)
class Clear:
    pass


type Command = Put | Clear
type Typed[T] = Put[T] | Clear


@pytest.mark.parametrize("declared", [Command, Typed[int], Put[int] | Clear, (Command, bytes)], ids=str)
@virtual
async def test_commands_may_be_an_alias_or_have_type_arguments(declared):
    class Declared(StateMachine):
        commands = declared

        def apply(self, command, ctx):
            return command

    async with Cluster(1, machine=Declared) as cluster:
        assert (await cluster["a"].group.execute(Put(1))).result == Put(1)
        with pytest.raises(TypeError, match="it takes Put"):
            cluster["a"].group.execute(3)


type Many[T] = tuple[T, ...]
type Same[T] = T
type Money = Annotated[Decimal, "EUR"]
type Unknown = Undefined  # noqa: F821


class Limits[Amount: Decimal, Code: (str, bytes), Free]:
    pass


class Entry(TypedDict):
    price: Money
    owner: Undefined  # noqa: F821


@pytest.mark.parametrize(
    ("hint", "text", "value"),
    [
        (Many[str], "7, 8", ("7", "8")),
        (Many, "7, 8", (7, 8)),
        (Same[str], "7", "7"),
        (Money, "1.10", Decimal("1.10")),
        (Unknown, "7", 7),
        (Limits.__type_params__[0], "1.10", Decimal("1.10")),
        (Limits.__type_params__[1], "'7'", "7"),
        (Limits.__type_params__[2], "7", 7),
        (frozendict[str, Money], "a: 1.10", frozendict(a=Decimal("1.10"))),
        (Entry, "price: 1.10, owner: 7", {"price": Decimal("1.10"), "owner": 7}),
    ],
)
def test_form_reads_a_field_as_for_the_plain_type(hint, text, value):
    assert repr(parse(text, hint)) == repr(value)


def test_generated_source_keeps_a_placeholder():
    source = written(partial(pow, Placeholder, 2))
    assert eval(source, {"functools": sys.modules["functools"], "partial": partial})(3) == 9


# -- snapshots

_PLAIN, _TAKEN, FREE = object(), sentinel("TAKEN"), sentinel("FREE")


class Seats:
    def markers(self):
        return _PLAIN, _TAKEN, FREE


def test_each_kind_of_marker_keeps_its_identity_in_a_snapshot():
    states = States(Seats(), None)
    assert states.load(states.dump(Seats().markers(), lambda _: False), None) == Seats().markers()


def test_lambda_of_a_lazily_imported_module_never_takes_the_number_of_another_one(tmp_path):
    source = """
        lazy import rules
        OWN = [lambda: "own"]
        class Bank:
            def apply(self): return rules.zero, OWN
    """
    with user_modules(tmp_path, rules="zero = lambda: 0"):
        variables = variables_of(source)
        states = States(variables["Bank"](), None)
        own = states.dump(variables["OWN"], lambda _: False)
        imported = states.dump(defaultdict(variables["Bank"]().apply()[0]), lambda _: False)
        assert states.load(own, None)[0]() == "own" and states.load(imported, None)["key"] == 0

    with user_modules(tmp_path, rules="zero = lambda: 0"):
        states = States(variables_of(source)["Bank"](), None)
        with pytest.raises(Exception, match="import that module first"):
            states.load(imported, None)
        variables_of("import rules")
        assert states.load(imported, None)["key"] == 0


# -- edits


def test_files_behind_a_lazy_import_are_watched_once_it_has_run(tmp_path):
    with user_modules(tmp_path, lazy_rules="FEE = 1"):
        fee = variables_of("lazy import lazy_rules\ndef fee(): return lazy_rules.FEE")["fee"]
        files = used_files([fee])
        assert not files.modules and fee() == 1
        look_at_files()
        assert list(files.modules) == ["lazy_rules"] and not files.change and not files.lazy_code


# -- clocks


@pytest.mark.parametrize(("kind", "is_simulated"), [(datetime.date, False), (datetime.datetime, True)])
def test_storm_passes_an_adapter_that_reads_the_date_only_if_that_date_is_simulated(kind, is_simulated):
    class Lease(Adapter):
        def receive(self, sender, kind, /, **fields):
            pass

        def on_client_request(self, request, value):
            self.day = str(kind.today())
            self.broadcast("hello")
            self.answer(request, 1)

    with warnings.catch_warnings(action="ignore"):
        result = storm(1, node=Lease, peers=2, requests=lambda random: 1, invariants=[lambda nodes: len(nodes) < 3])
    assert bool(result) is is_simulated and ("date.today()" in str(result)) is not is_simulated


@pytest.mark.further
def test_advice_for_an_app_that_reads_the_real_date_returns_a_date():
    def setup(cluster):
        @cluster.on_leader
        async def job(group):
            datetime.date.today()

    with warnings.catch_warnings(action="ignore"):
        assert "call date.fromtimestamp(time.time())" in unwrapped(storm(1, setup=setup, seconds=4, peers=3))


def test_lazily_imported_clock_is_simulated_in_an_adapter():
    source = """
        lazy from time import monotonic
        from groupkit import Adapter
        class Lease(Adapter):
            def receive(self, sender, kind, /, **fields): pass
            def on_client_request(self, request, value): self.answer(request, monotonic())
    """
    variables = variables_of(source)

    async def main():
        async with Cluster(1, node=variables["Lease"]) as cluster:
            exec("monotonic()", variables)  # This runs the import outside a handler.
            before = await cluster["a"].request(1)
            await cluster.clock.advance(1000)
            return await cluster["a"].request(1) - before

    assert groupkit.run(main) == pytest.approx(1000, abs=1)


def test_node_that_imports_random_lazily_gets_the_usual_warning():
    source = (
        "lazy import secrets\nimport groupkit\nclass Dice(groupkit.Node):\n def on_roll(self, sender): secrets.choice"
    )
    with pytest.warns(groupkit.RepeatabilityWarning, match="uses secrets"):
        explore(variables_of(source)["Dice"], progress=False)


# -- command lines

BANK = """
from groupkit import StateMachine
class Bank(StateMachine):
    def __init__(self): self.count = 0
    def apply(self, command, ctx): self.count += 1
def commands(random): return 1
def is_zero(nodes): return all(node.machine.count == 0 for node in nodes)
invariants = [is_zero]
def setup(cluster): pass
"""


@pytest.mark.further
def test_storm_command_finds_lazily_imported_names_and_leaves_other_modules_alone(tmp_path, capsys):
    checks = "lazy import queries\nlazy from lazy_bank import Bank, commands, invariants"
    with user_modules(tmp_path, lazy_bank=BANK, lazy_checks=checks, queries="raise SystemExit"):
        assert main(["storm", f"{tmp_path / 'lazy_checks.py'}:Bank", "--seeds", "1", "--workers", "1"]) == 1
        assert "is_zero" in capsys.readouterr().out


@pytest.mark.further
def test_storm_command_asks_for_the_class_if_a_lazy_import_may_hide_it(tmp_path, capsys):
    apps = "lazy from lazy_bank import Bank as KV\nlazy from decimal import Decimal\ndef setup(cluster): pass"
    with user_modules(tmp_path, lazy_bank=BANK, lazy_apps=apps):
        assert main(["storm", str(tmp_path / "lazy_apps.py"), "--seeds", "1", "--workers", "1"]) == 2
        assert "imports KV lazily" in capsys.readouterr().err and "lazy_bank" not in sys.modules


def test_lecturers_file_can_import_its_neighbour_lazily(tmp_path):
    modules = {
        "lazy_course": "lazy from lazy_tasks import task",
        "lazy_tasks": "from groupkit.exercises import vote as task",
    }
    with user_modules(tmp_path, **modules):
        sys.path.remove(str(tmp_path))
        assert look_up(f"{tmp_path / 'lazy_course.py'}:task").exercise is groupkit.exercises.vote


# -- invariants


class Asked(Node):
    def on_client_request(self, request, value):
        self.answer(request, 1)


@pytest.mark.parametrize(
    ("source", "verdict"),
    [
        ("lazy from lazy_checks import is_up\ndef check(nodes): is_up(nodes)", "gave up"),
        ("lazy from lazy_checks import assert_up as up\ndef check(nodes): up(nodes)", "holds"),
        ("def check(nodes):\n def is_up(node: Node) -> bool: return True\n is_up(nodes)", "gave up"),
        ("def check(nodes):\n type Nodes = list\n len(nodes)", "gave up"),
        ("def check(nodes):\n def verify(node: Node) -> None: assert node\n verify(nodes)", "holds"),
    ],
)
def test_invariant_without_return_gets_a_verdict_only_if_it_can_fail(source, verdict, tmp_path):
    with user_modules(tmp_path, lazy_checks="def is_up(nodes): return True\ndef assert_up(nodes): assert nodes"):
        check = variables_of(source)["check"]
        assert explore(Asked, invariants=[check], requests={"a": 1}, progress=False).verdict == verdict


def test_form_offers_the_members_of_an_enum_that_was_defined_again(monkeypatch):
    source = "import enum\nclass Colour(enum.Enum):\n    RED = 1\n    {} = 2"
    earlier, current = (variables_of(source.format(name))["Colour"] for name in ("BLUE", "GREEN"))
    monkeypatch.setattr(sys.modules["__main__"], "Colour", current, raising=False)
    assert choices_of(earlier) == ["RED", "GREEN"] and parse("RED", earlier) is current.RED
