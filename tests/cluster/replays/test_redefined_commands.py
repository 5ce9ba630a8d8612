"""Tests ``replay`` and ``fork`` after the cell that defines the commands has run again.

The expected states are those of the original cluster, or of a replay from a file.
"""

import random
import sys
from types import ModuleType

import pytest

from groupkit import Cluster, ReplayDiverged, Timeline, fork, replay
from tests.front_end import front_end
from tests.helpers import virtual
from tests.seeds import seeds

COMMANDS = """
import enum, typing
from dataclasses import dataclass, field
class Colour(enum.Enum):
    RED = 1
    BLUE = 2
class Access(enum.Flag):
    READ = 1
    WRITE = 2
class Point(typing.NamedTuple):
    x: int
    colour: Colour
@dataclass(frozen=True)
class Pay:
    cents: int
    def __post_init__(self): object.__setattr__(self, "cents", self.cents * 100)
    def fee(self): return 1
@dataclass(frozen=True)
class Box:
    content: object
"""
MACHINE = """
from groupkit import Node, StateMachine
def text_of(value):
    match value:
        case Pay(cents): return f"pay {cents}"
        case Box(content): return f"box {text_of(content)}"
        case Point(x, colour): return f"point {x} {text_of(colour)}"
        case Colour() | Access(): return f"member {value.value}"
        case dict(): return text_of(list(value.items()))
        case tuple() | list() | frozenset(): return str(sorted(map(text_of, value)))
    return "unknown"
class Diary(StateMachine):
    def __init__(self): self.texts = []
    def apply(self, command, ctx): self.texts.append(text_of(command))
    def query(self, query): return text_of(query)
class Strict(Diary):
    commands = (Pay, Box)
class Echo(Node):
    def on_client_request(self, request, value): self.answer(request, text_of(value))
"""


@pytest.fixture
def notebook(monkeypatch):
    """A module that has run both cells. ``notebook.run(cell)`` runs another one."""
    module = ModuleType("__main__")
    monkeypatch.setitem(sys.modules, "__main__", module)
    module.run = lambda cell: exec(cell, vars(module))
    module.run(COMMANDS + MACHINE)
    return module


def random_value(notebook, rng, depth=2):
    colour = rng.choice(list(notebook.Colour))
    values = [notebook.Pay(rng.randrange(9)), colour, notebook.Point(1, colour), notebook.Access(rng.randrange(4))]
    if not depth:
        return rng.choice(values)
    inner = random_value(notebook, rng, depth - 1)
    return rng.choice([notebook.Box(inner), (inner, colour), [inner], {colour: inner}, frozenset(values[:1])])


async def run_of(machine, commands):
    cluster = Cluster(3, machine=machine, seed=7)
    await cluster["a"].group.execute_many(commands)
    await cluster.clock.advance(1)
    return cluster


@pytest.mark.further
@pytest.mark.parametrize("cells", [COMMANDS + MACHINE, COMMANDS], ids=["both cells", "commands"])
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_replay_and_forks_apply_the_recorded_commands_as_the_original_did(notebook, cells, seed):
    rng = random.Random(seed)
    commands = [random_value(notebook, rng, rng.randrange(3)) for _ in range(25)]
    cluster = await run_of(notebook.Diary, commands)
    cluster.client(every=0.3, commands=commands[:5])
    cluster.at(0.5, "kill", "c")
    await cluster["a"].group.query(notebook.Box(notebook.Colour.RED))
    await cluster.clock.advance(2)
    timeline, expected = cluster.timeline, cluster["a"].node.machine.texts
    assert "unknown" not in str(expected)
    notebook.run(cells)

    early = fork(timeline, at=0, machine=notebook.Diary)
    fork_of_fork = fork(early.timeline)
    for one in (early, fork_of_fork):
        await one.clock.advance(timeline.end)
    late = fork(timeline, at=timeline.end, machine=notebook.Diary)
    for again in (replay(timeline, machine=notebook.Diary), early, fork_of_fork, late):
        assert again["a"].node.machine.texts == expected
    assert (
        fork(timeline, without=timeline.faults(), machine=notebook.Diary)["a"].node.machine.texts[:25] == expected[:25]
    )


@virtual
async def test_redefined_machine_accepts_the_recorded_commands_that_it_declares(notebook):
    timeline = (await run_of(notebook.Strict, [notebook.Pay(2)])).timeline
    notebook.run(COMMANDS + MACHINE)
    again = replay(timeline, machine=notebook.Strict)
    assert again["b"].node.machine.texts == ["pay 200"]
    assert again.timeline.digest() == timeline.digest()


@virtual
async def test_requests_to_redefined_nodes_are_converted(notebook):
    cluster = Cluster(2, node=notebook.Echo)
    await cluster["a"].request(notebook.Box(notebook.Pay(2)))
    notebook.run(COMMANDS + MACHINE)
    assert replay(cluster.timeline, node=notebook.Echo).timeline.digest() == cluster.timeline.digest()


FEES = """
class Fees(StateMachine):
    total = 0
    def apply(self, command, ctx): self.total += command.fee()
"""


@pytest.mark.parametrize(
    "members, old, new, total",
    [
        ("", "return 1", "return 5", 5),
        ("", "    cents: int", "    cents: int\n    note: str = ''", 1),
        ("    commands = Pay | Box", "return 1", "return 5", 5),
    ],
    ids=["edited method", "new field", "union"],
)
@virtual
async def test_machine_that_names_no_command_class_gets_the_new_class_if_it_has_the_same_fields(
    notebook, members, old, new, total
):
    notebook.run(FEES + members)
    timeline = (await run_of(notebook.Fees, [notebook.Pay(2)])).timeline
    notebook.run(COMMANDS.replace(old, new) + FEES + members)
    assert replay(timeline, machine=notebook.Fees)["a"].node.machine.total == total


@pytest.mark.parametrize("members", ["commands = (Pay,)", "commands = Pay | Box", "HANDLERS = {Pay: 1}"])
@virtual
async def test_machine_from_the_earlier_cell_still_gets_the_recorded_commands(notebook, members):
    notebook.run(f"{FEES}    {members}")
    timeline = (await run_of(notebook.Fees, [notebook.Pay(2)])).timeline
    notebook.run(COMMANDS.replace("return 1", "return 5"))
    assert replay(timeline, machine=notebook.Fees)["a"].node.machine.total == 1
    assert replay(timeline)["a"].node.machine.total == 1


@virtual
async def test_run_from_a_file_can_be_forked_but_not_replayed_after_a_field_was_added(notebook, tmp_path):
    live = (await run_of(notebook.Strict, [notebook.Box(notebook.Colour.RED)])).timeline
    live.save(tmp_path / "run.jsonl.gz")
    notebook.run(f"{COMMANDS}    label: str = ''\n{MACHINE}")
    loaded = Timeline.load(tmp_path / "run.jsonl.gz")
    with pytest.raises(ReplayDiverged):
        replay(loaded, machine=notebook.Strict)
    for timeline in (live, loaded):
        again = fork(timeline, at=0, machine=notebook.Strict)
        await again.clock.advance(timeline.end)
        assert again["a"].node.machine.texts == ["box member 1"]


@pytest.mark.parametrize("line", ["    BLUE = 2\n", "    WRITE = 2\n"])
@virtual
async def test_replay_is_refused_if_a_recorded_member_of_an_enum_was_removed(notebook, line):
    notebook.run(FEES.replace("fee()", "value") + "    known = (Colour, Access)")
    timeline = (await run_of(notebook.Fees, [notebook.Colour.BLUE, notebook.Access.WRITE])).timeline
    notebook.run(COMMANDS.replace(line, "") + FEES.replace("fee()", "value") + "    known = (Colour, Access)")
    with pytest.raises(ValueError, match="has no member of the same name"):
        replay(timeline, machine=notebook.Fees)


ORDER = """
from dataclasses import InitVar
@dataclass(frozen=True)
class Order:
    items: object
    price: InitVar[int]
    def __post_init__(self, price): object.__setattr__(self, "cost", price * len(self.items))
class Shop(StateMachine):
    total = 0
    def apply(self, command, ctx): self.total += command.cost if isinstance(command, Order) else 0
    def query(self, query): return len(query.items)
"""


@pytest.mark.parametrize("cell", ["", ORDER], ids=["unchanged", "rerun"])
@virtual
async def test_command_with_an_init_var_is_replayed_without_its_constructor(notebook, cell):
    notebook.run(ORDER)
    cluster = await run_of(notebook.Shop, [notebook.Order(("tea", "milk"), 3)])
    await cluster["a"].group.query(notebook.Order({"tea": 1}, 5))
    notebook.run(cell)
    assert replay(cluster.timeline, machine=notebook.Shop)["a"].node.machine.total == 6


@pytest.mark.slow
def test_fork_and_replay_work_in_a_kernel_after_the_cell_has_run_again(tmp_path):
    with front_end(tmp_path) as front:
        front.run(COMMANDS + MACHINE)
        front.run(
            "from groupkit import Cluster, fork, replay\n"
            "cluster = Cluster(3, machine=Strict, pace=float('inf'), autopause=True)\n"
            "await cluster['a'].group.execute_many([Pay(2), Box([Colour.RED])])"
        )
        front.run(COMMANDS + MACHINE)
        for call in ("replay", "fork"):
            texts = front.run(f"print(*{call}(cluster.timeline, machine=Strict)['a'].node.machine.texts)")
            assert texts == "pay 200 box ['member 1']"
