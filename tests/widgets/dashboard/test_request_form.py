"""Tests the kernel's side of the form behind *Write* and *Read*, with machines of many shapes."""

from __future__ import annotations

import random
import re
import sys
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from typing import Any, Literal, NamedTuple, NewType

import pytest

from groupkit import Cluster, KeyValue, Node, StateMachine, textbook
from groupkit.pictures.page.json_data import whole_run
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.forms.field_text import parse, text_of
from groupkit_widgets.dashboard.forms.offers import modes_of
from groupkit_widgets.dashboard.forms.outcomes import outcomes_of
from tests.helpers import virtual
from tests.repository.tree import ROOT
from tests.seeds import seeds
from tests.widgets.dashboard.copies import calls_in, copy_from
from tests.widgets.dashboard.wire import Wire, click


class Speed(Enum):
    SLOW = 1
    FAST = 2


class Address(NamedTuple):
    city: str
    floor: int = 0


@dataclass(frozen=True)
class Ship:
    parcel: str
    to: Address
    price: Decimal
    note: str | None
    speed: Speed = Speed.FAST
    route: list[str] = field(default_factory=list)

    def __post_init__(self):
        if self.parcel == "?":
            raise ValueError("name the parcel")


@dataclass(frozen=True)
class Clear:
    pass


class Journal(StateMachine):
    def __init__(self):
        self.seen = []

    def apply(self, command, ctx):
        self.seen.append(command)
        return len(self.seen)

    def query(self, position):
        return self.seen[position]


class Parcels(Journal):
    commands = Ship | Clear

    def check_command(self, command):
        if isinstance(command, Ship) and command.price < 0:
            raise ValueError("the price must not be negative")


SHIP = {"parcel": "7", "to.city": "Oslo", "price": "1.10", "speed": "SLOW"}


class Viewer:
    """Uses the form of a dashboard on a cluster of three peers, which ``a`` leads."""

    async def start(self, peers=3, **protocol):
        self.cluster = Cluster(peers, seed=7, **protocol)
        await self.cluster.clock.advance(5)
        self.wire = Wire(Dashboard(self.cluster))
        return self

    async def form(self, mode="write"):
        return await click(self.wire, "form", mode=mode)

    async def fields(self, key, mode="write"):
        return {one["name"]: one[key] for one in (await self.form(mode))["templates"][0]["fields"]}

    async def send(self, texts, mode="write", peer="", position=0):
        key = (await self.form(mode))["templates"][position]["key"]
        response = await click(self.wire, "send", mode=mode, peer=peer, template=key, texts=texts)
        await self.cluster.clock.advance(0.5)
        return response

    @property
    def seen(self):
        return self.cluster["a"].node.machine.seen

    @property
    def lines(self):
        return [tuple(outcome.values()) for outcome in outcomes_of(self.cluster)]


# -- the text of a field


def random_value(rng, depth=0):
    kind = rng.choice([str, str, int, float, bool] + [list, tuple, dict] * (depth < 3))
    if kind is str:
        return "".join(rng.choices([*"ab1 ,:'\"\\([{}])\n.-", "None"], k=rng.randrange(4)))
    if kind in (int, float, bool):
        return kind(rng.uniform(-9, 9) * rng.choice([0, 1, 1e20]))
    items = [random_value(rng, depth + 1) for _ in range(rng.randrange(3))]
    return {random_value(rng, 3): item for item in items} if kind is dict else kind(items)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(2))
def test_both_python_literals_and_suggestions_parse_to_the_original_value(seed):
    rng = random.Random(seed)
    for _ in range(300):
        value = random_value(rng)
        assert repr(parse(repr(value), Any)) == repr(parse(text_of(value), Any)) == repr(value)


def test_text_is_converted_according_to_its_hint():
    for text, hint, value in [
        ("5", str, "5"),
        ("007", Any, "007"),
        ("{1, a}", Any, {1, "a"}),
        ("print(1 + 1)", str, "print(1 + 1)"),
        ("5", str | int, 5),
        ("'5'", int | str, "5"),
        ("None", str | None, None),
        ("a", list[str] | str, "a"),
        ("[a]", str | list[str], ["a"]),
        ("-5", float, -5),
        ("2.50", Decimal, Decimal("2.50")),
        ("1/3", Fraction, Fraction(1, 3)),
        ("2030-01-02", date, date(2030, 1, 2)),
        ("90", timedelta, timedelta(minutes=1.5)),
        ("x", bytes, b"x"),
        ("False", bool, False),
        ("up", Literal["up", "down"], "up"),
        ("5", NewType("Seat", str), "5"),
        ("O'Hara, D'Arcy, 5", list[str], ["O'Hara", "D'Arcy", "5"]),
        ("1, 2", tuple[str, int], ("1", 2)),
        ("FAST", frozenset[Speed], frozenset({Speed.FAST})),
        ("1: 9:30", dict[int, str], {1: "9:30"}),
        ("(Oslo, 2), (Kiel)", tuple[Address, ...], (Address("Oslo", 2), Address("Kiel"))),
        ("(Oslo, 2)", list[Address], [Address("Oslo", 2)]),
        ("[]", list[Address], []),
    ]:
        assert repr(parse(text, hint)) == repr(parse(text_of(value, hint), hint)) == repr(value)


def test_only_a_tuple_of_one_item_is_suggested_with_a_final_comma():
    assert [text_of(value) for value in [(1,), (1, 2), [1], {1}]] == ["(1,)", "(1, 2)", "[1]", "{1}"]


def test_unsuitable_text_is_refused_with_what_to_type():
    for text, hint, message in [
        ("1 + 1", int, "must be a whole number, not '1 \\+ 1'"),
        ("nan", float, "must be a number"),
        ("Infinity", Decimal, "must be a number"),
        ("x", int | None, "a whole number or None"),
        ("no", bool, "False or True"),
        ("quick", Speed, "SLOW or FAST"),
        ("print(1 + 1)", Any, "unknown class print.* in quotes"),
        ("[1, 2", Any, "matching brackets"),
        ("[1] * 3", Any, "matching brackets"),
        ("[1][2]", Any, "matching brackets"),
        ("(030) 1234", Any, "matching brackets around all of it, or be in quotes"),
        ("(030)", Any, r"ambiguous: instead of \(030\), write \(030,\) or '\(030\)'"),
        ("{[1]: 2}", Any, "not a valid dict"),
        ("a", dict, "key: value"),
        ("1", tuple[int, int], "2 values"),
        ("()", Address, r"\(city, floor\)"),
        ("a, 1, 2", Address, r"\(city, floor\)"),
    ]:
        with pytest.raises(ValueError, match=message):
            parse(text, hint)


# -- writes


@virtual
async def test_declared_commands_have_a_form_before_the_first_write():
    viewer = await Viewer().start(machine=Parcels)
    assert [template["title"] for template in (await viewer.form())["templates"]] == ["Ship", "Clear"]
    assert await viewer.fields("placeholder") == {
        "parcel": "text", "to.city": "text", "to.floor": "default 0", "price": "number", "note": "optional",
        "speed": "default FAST", "route": "optional",
    }  # fmt: skip
    assert (await viewer.fields("choices"))["speed"] == ["SLOW", "FAST"]
    assert (await viewer.fields("value"))["speed"] == "FAST"

    await viewer.send(SHIP)
    await viewer.send({}, peer="c", position=1)
    assert viewer.seen == [Ship("7", Address("Oslo"), Decimal("1.10"), None, Speed.SLOW), Clear()]
    assert viewer.lines[0] == ("Clear at c", "done", "2 (index 2)")


@pytest.mark.further(main=3)
@pytest.mark.parametrize(
    ("example", "texts", "expected"),
    [
        (("set", "x", 1), {"[0]": "add", "[1]": "5", "[2]": "5"}, ("add", "5", 5)),
        ([Speed.SLOW, None], {"[0]": "FAST", "[1]": "2"}, [Speed.FAST, 2]),
        ({"id": "a", "cost": {"a": Decimal(1)}}, {"id": "1", "cost": "2: 3"}, {"id": "1", "cost": {"2": Decimal(3)}}),
        ("set x 1", {"command": "42"}, "42"),
        (5, {"command": "42"}, 42),
        ({1: 2}, {"command": "3: 4"}, {3: 4}),
        (Address("Oslo", 2.5), {"city": "Kiel", "floor": "float(2.5)"}, Address("Kiel", 2.5)),
    ],
)
@virtual
async def test_one_command_from_a_cell_provides_the_form(example, texts, expected):
    viewer = await Viewer().start(machine=Journal)
    form = await viewer.form()
    assert not form["templates"] and "group.execute(command)" in form["advice"]

    await viewer.cluster["b"].group.execute(example)
    assert list(await viewer.fields("value")) == list(texts) and not (await viewer.form())["advice"]
    await viewer.send(texts)
    assert repr(viewer.seen) == repr([example, expected])


@virtual
async def test_only_a_value_that_different_commands_share_is_filled_in():
    viewer = await Viewer().start(machine=Journal)
    await viewer.cluster["a"].group.execute_many([("pay", "id1"), ("pay", "id1")])
    assert await viewer.fields("value") == {"[0]": "", "[1]": ""}
    viewer.cluster.client(command=("pay", "id2"))
    assert await viewer.fields("value") == {"[0]": "pay", "[1]": ""}
    assert await viewer.fields("suggestions") == {"[0]": ["pay"], "[1]": ["id2", "id1"]}


@virtual
async def test_invalid_or_refused_input_submits_nothing():
    viewer = await Viewer().start(machine=Parcels)
    for change, culprit, text in [
        ({"price": "ten"}, "price", "price must be a number, not 'ten'"),
        ({"to.city": " "}, "to.city", "fill in to.city (text)"),
        ({"note": "x" * 10_001}, "note", "note is longer than 10,000 characters: use a cell"),
        ({"price": "-1"}, None, "the price must not be negative"),
        ({"parcel": "?"}, None, "ValueError: name the parcel"),
    ]:
        response = await viewer.send(SHIP | change)
        assert (response["k"], response["field"], response["text"]) == ("refused", culprit, text)
    assert not viewer.cluster.recorder.inputs and not calls_in((await click(viewer.wire, "script"))["text"])


@virtual
async def test_stranded_write_waits_beside_its_rival_until_its_peer_is_killed():
    viewer = await Viewer().start()
    viewer.cluster.isolate("a")
    await viewer.send({"command": "first"})
    await viewer.cluster.clock.advance(4)
    await viewer.send({"command": "second"}, peer="b")
    assert viewer.lines == [("second at b", "done", "committed (index 1)"), ("first at a", "waiting", "waiting…")]

    viewer.cluster.kill("a")
    await viewer.cluster.clock.advance(0.1)
    (request, state, text), (other, _, _) = viewer.lines
    assert (request, state, other) == ("first at a", "failed", "second at b") and text.startswith("OutcomeUnknown: ")


@virtual
async def test_declared_base_class_offers_its_subclasses():
    class Command:
        pass

    @dataclass(frozen=True, slots=True)
    class Tag(Command):
        names: [str]

    class Retag(Tag):
        pass

    class Tags(Journal):
        commands = Command

    viewer = await Viewer().start(machine=Tags)
    assert [template["title"] for template in (await viewer.form())["templates"]] == ["Tag", "Retag"]
    await viewer.send({"names": "(a, b)"})
    assert viewer.seen == [Tag(("a", "b"))]


@virtual
async def test_bank_in_the_manual_survives_misspelt_accounts():
    page, names = (ROOT / "docs" / "machines.md").read_text(encoding="utf-8"), {"__name__": __name__}
    exec(re.search(r"# bank.py.*?(?=```)", page, re.DOTALL)[0], names)
    viewer = await Viewer().start(machine=names["Bank"])
    await viewer.send({"request": "1", "payer": "anne", "payee": "bob", "amount": "5"})
    await viewer.send({"request": "2", "payer": "ann", "payee": "bobby", "amount": "5"})
    assert [text for _, _, text in viewer.lines] == ["False (index 2)", "False (index 1)"]
    assert all(peer.node.machine.balances == {"ann": 100, "bob": 100} for peer in viewer.cluster)


# -- reads


@virtual
async def test_reads_need_no_example_and_show_the_result_or_the_machines_error():
    viewer = await Viewer().start(machine=Journal)
    viewer.cluster.isolate("c")
    await viewer.cluster["a"].group.execute("x")
    await viewer.send({"position": "0"}, "strong")
    await viewer.send({"position": "0"}, "weak", "c")
    (request, state, text), strong = viewer.lines
    assert strong == ("strong read 0 at a", "done", "'x'")
    assert (request, state) == ("weak read 0 at c", "failed") and text.count("IndexError") == 1
    assert await viewer.fields("value", "weak") == {"position": "0"}


@virtual
async def test_annotations_and_built_in_base_classes_provide_templates():
    class Annotated(Journal):
        def apply(self, command: Ship, ctx: Unknown): ...  # noqa: F821
        def query(self, query: Address | Clear): ...

    class Store(KeyValue):
        pass

    for machine, titles in [(Annotated, "Ship Address Clear"), (Store, "Put Append Delete Get Items")]:
        viewer = await Viewer().start(machine=machine)
        templates = (await viewer.form())["templates"] + (await viewer.form("weak"))["templates"]
        assert [template["title"] for template in templates] == titles.split()


# -- users' protocols


class Halver(Node):
    def on_client_request(self, request, value):
        if value % 2:
            self.refuse(request, "odd")
        else:
            self.answer(request, value // 2)


class Bystander(Node):
    pass


@virtual
async def test_requests_go_to_a_node_that_accepts_them():
    viewer = await Viewer().start({"a": Bystander, "b": Halver, "c": Halver})
    assert "peer.request(value)" in (await viewer.form())["advice"]
    await viewer.cluster["c"].request(2)
    await viewer.send({"request": "8"})
    await viewer.send({"request": "3"})
    assert viewer.lines == [("3 at b", "failed", "refused: 'odd'"), ("8 at b", "done", "4")]


@virtual
async def test_modes_depend_on_what_the_peers_can_answer():
    assert modes_of(Cluster(1, machine=Journal)) == ["write", "strong", "weak"]
    assert modes_of(Cluster(1)) == modes_of(Cluster(1, node=textbook.Raft)) == ["write"]
    assert modes_of(Cluster(1, node=Bystander)) == []


@virtual
async def test_form_names_the_peers_to_restart_if_the_running_ones_accept_no_requests():
    viewer = await Viewer().start({"a": Bystander, "b": Halver, "c": Halver})
    await viewer.cluster["c"].request(2)
    viewer.cluster.kill("b")
    viewer.cluster.kill("c")
    response = await viewer.send({"request": "8"})
    assert "every peer that accepts requests is down: restart b or c first" in response["text"]
    assert response["k"] == "refused"


@pytest.mark.parametrize("protocol", [{}, {"node": textbook.Raft}])
@virtual
async def test_form_reports_that_every_peer_is_down(protocol):
    viewer = await Viewer().start(**protocol)
    for peer in viewer.cluster:
        viewer.cluster.kill(peer)
    texts = dict.fromkeys(await viewer.fields("value"), "x")
    assert "every peer is down" in (await viewer.send(texts))["text"]
    await viewer.send(texts, peer="b")
    assert viewer.lines[0][2].startswith("Offline: ")
    assert list((await viewer.fields("suggestions")).values()) == [["x"]]


# -- Keep writing, and Copy as cell


@virtual
async def test_copied_cell_reproduces_typed_requests_and_the_client_that_repeats_them():
    viewer = await Viewer().start(machine=Parcels)
    assert "write one first" in (await click(viewer.wire, "keep_writing", on=True))["text"]
    await viewer.send(SHIP | {"note": 'it\'s "<b>" \\ #', "route": "Bonn, Kiel"})
    await viewer.send({}, position=1)
    await viewer.send({"position": "0"}, "strong", "b")
    await click(viewer.wire, "keep_writing", on=True)
    await viewer.cluster.clock.advance(1)
    await click(viewer.wire, "keep_writing", on=False)
    assert viewer.seen[:6] == viewer.seen[:2] * 3

    cell = (await click(viewer.wire, "script"))["text"]
    assert cell.count("import decimal") == 1 and "Missing" not in cell
    other = await copy_from(cell)
    assert other.timeline.digest() == viewer.cluster.timeline.digest()


@virtual
async def test_keep_writing_repeats_the_ten_latest_commands_in_their_order():
    viewer = await Viewer().start(machine=Journal)
    await viewer.cluster["a"].group.execute_many(list(range(15)))
    await click(viewer.wire, "keep_writing", on=True)
    await viewer.cluster.clock.advance(5)
    await click(viewer.wire, "keep_writing", on=False)
    assert viewer.seen[15:27] == [*range(5, 15), 5, 6]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("forks", [False, True])
@virtual
async def test_copied_cell_rebinds_no_name_of_the_notebook(forks, monkeypatch):
    notebook = {
        "datetime": datetime,
        "datetime2": 0,
        "decimal": 1,
        "client": 2,
        "fork": 3,
        "rows": 4,
        "again": 5,
        "Cluster": 6,
    }
    for name, value in notebook.items():
        monkeypatch.setattr(sys.modules["__main__"], name, value, raising=False)
    viewer = await Viewer().start(machine=Journal)
    await viewer.cluster["a"].group.execute(["é datetime.x", datetime(2030, 1, 2), Decimal(1)])
    if forks:
        viewer.cluster.kill("c")
        await viewer.cluster.clock.advance(1)
        bars = [row for row in whole_run(viewer.cluster.timeline)["found"] if row[1] == "bar" and row[5] == "down"]
        [(_, _, subject, start, *_)] = bars
        await click(viewer.wire, "fork", time=start, bar=subject)
    await viewer.send({"[0]": "é datetime.x", "[1]": "2030-12-31 09:30", "[2]": "1.10"})
    await click(viewer.wire, "keep_writing", on=True)
    await click(viewer.wire, "keep_writing", on=False)

    cell = (await click(viewer.wire, "script"))["text"]
    variables = dict(notebook)
    copy = await copy_from(cell, variables)
    assert {name: variables[name] for name in notebook} == notebook
    await copy.clock.advance(5)
    assert ["é datetime.x", datetime(2030, 12, 31, 9, 30), Decimal("1.10")] in copy["a"].node.machine.seen


@pytest.mark.parametrize("seed", seeds(2))
def test_text_without_a_hint_is_a_number_only_if_no_character_is_lost(seed):
    rng = random.Random(seed)
    for _ in range(500):
        text = "".join(rng.choices("00112+-.e_", k=rng.randint(1, 5)))
        assert str(parse(text, Any)) == text
    typed = ["5", "-5", "0.5", "1e+20", "+4912345", "007", "1.10", "1e5", "inf", "nan", "1_000"]
    assert [parse(text, Any) for text in typed] == [5, -5, 0.5, 1e20, *typed[4:]]


@virtual
async def test_append_takes_text_and_is_refused_if_it_would_change_nothing():
    viewer = await Viewer().start(machine=KeyValue)
    await viewer.send({"key": "k", "value": "new"})
    await viewer.send({"key": "k", "value": "5"}, position=1)
    await viewer.send({"key": "n", "value": "5"})
    await viewer.send({"key": "n", "value": "1"}, position=1)
    assert viewer.cluster["a"].node.machine.items == {"k": "new5", "n": 5}
    _, state, text = viewer.lines[0]
    assert (state, text) == ("failed", "refused: 'cannot add str to int'")

    await viewer.send({"key": "n", "value": "text"})
    await viewer.send({"key": "n", "value": "1"}, position=1)
    assert viewer.cluster["a"].node.machine.items["n"] == "text1"


@virtual
async def test_long_result_is_shortened_in_the_updates_and_sent_whole_on_request():
    viewer, items = await Viewer().start(machine=KeyValue), {f"key {number}": number for number in range(100)}
    await viewer.cluster["a"].group.execute_many([KeyValue.Put(*item) for item in items.items()])
    await viewer.send({}, mode="strong", position=1)
    (short,) = outcomes_of(viewer.cluster)
    assert short["is_cut"] and len(short["text"]) == 100 and repr(items).startswith(short["text"][:99])
    assert [outcome["text"] for outcome in (await click(viewer.wire, "outcomes"))["outcomes"]] == [repr(items)]
