"""Tests the rule that a live cluster stops, until it is reloaded, rather than mix old and new code.

The expected values are counted from the commands: a hall has 20 seats, and a till adds its price for each command.
"""

import itertools
import random
import re

import pytest

from tests.edits.edited_files import KernelWorkspace, simulated_workspace
from tests.front_end import front_end

STATUS = "class Status(enum.Enum):\n    FREE = 1\n    SOLD = 2\n"
HALL = """
class Hall(StateMachine):
    def __init__(self): self.seats = [{free}] * 20
    def apply(self, seat, ctx): self.seats[seat] = None
    def query(self, query): return self.seats.count({free})
"""
USES = {  # what the cell of the enum also defines, and how the machine gets the value of a free seat
    "by name": ("", "Status.FREE"),
    "member in a variable": ("FREE = Status.FREE", "FREE"),
    "alias": ("State = Status", "State.FREE"),
    "table": ("STATES = {'free': Status.FREE}", "STATES['free']"),
    "function": ("def free(): return Status.FREE", "free()"),
    "keyword-only default": ("def free(*, value=Status.FREE): return value", "free()"),
    "cached function": ("@functools.cache\ndef free(): return Status.FREE", "free()"),
    "comprehension": ("", "[Status.FREE for _ in [0]][0]"),
}
TILL = """
class Hall(StateMachine):
    def __init__(self): self.total = 0
    def apply(self, command, ctx): self.total += {}
    def query(self, query): return self.total
"""
PRICES = {  # the definition of a price, and its use
    "number": ("PRICE = {}", "PRICE"),
    "list": ("PRICES = [0.5, {}]", "PRICES[1]"),
    "function": ("def price(): return {}", "price()"),
    "default": ("def price(amount={}): return amount", "price()"),
    "keyword-only default": ("def price(*, amount={}): return amount", "price()"),
    "closure": ("price = (lambda amount: lambda: amount)({})", "price()"),
    "cached function": ("@functools.cache\ndef price(): return {}", "price()"),
    "table of functions": ("RULES = {{'price': lambda: {}}}", "RULES['price']()"),
    "constant of a function": ("PRICE = {}\ndef price(): return PRICE", "price()"),
    "library's object": ("import decimal; PRICE = decimal.Decimal({})", "int(PRICE)"),
    "array": ("import numpy; PRICES = numpy.array([1, {}])", "int(PRICES[1])"),
}
START = "cluster = Cluster(3, machine={}, seed=1, {})\nawait cluster['a'].group.execute(0)"
WRITE = "await cluster['a'].group.execute(1)\nanswer = (await cluster['a'].group.query(None)).result"
STOPPED = (
    "ERROR GroupTerminated: {}, so `cluster` has stopped: it would mix the earlier code with the new. To continue, run "
    "`cluster.reload()`, which repeats the run"
)
EARLIER_CODE = (
    "Hall was defined again, but `cluster` runs the earlier code. To use the new code, run `cluster.reload()`, which "
    "repeats the run."
)
OPTIONS = ["pace=math.inf", "pace=20", "autopause=True, pace=20"]
CASES = list(itertools.product(USES, OPTIONS, [False, True], [False, True]))
random.Random(1).shuffle(CASES)


@pytest.fixture
def workspace(tmp_path):
    with simulated_workspace(tmp_path) as workspace:
        yield workspace


def start(workspace, *cells, machine="Hall", options="pace=math.inf"):
    for cell in (*cells, START.format(machine, options)):
        assert workspace.run(cell) == []


def answer_after_write(workspace, notes=()):
    assert workspace.run(WRITE) == list(notes)
    return workspace.value("answer")


def assert_stops_until_reload(workspace, cause, answer):
    (error,) = workspace.run(WRITE)
    assert error == STOPPED.format(cause)
    assert "ERROR" not in "".join(workspace.run("cluster.reload()"))
    assert answer_after_write(workspace) == answer


# -- a class is defined again


@pytest.mark.slow(main=6)
@pytest.mark.parametrize(("use", "options", "is_in_file", "is_one_cell"), CASES)
def test_cluster_stops_if_an_enum_that_it_uses_is_defined_again(workspace, use, options, is_in_file, is_one_cell):
    definitions, free = STATUS + USES[use][0], USES[use][1]
    if is_in_file:
        workspace.save({"shop": f"import enum, functools\n{definitions}"})
        definitions = "import shop; importlib.reload(shop); from shop import *"
    start(workspace, definitions, HALL.format(free=free), options=options)

    if not is_one_cell:
        assert workspace.run(definitions) == []
    (error,) = workspace.run(f"{definitions}\n{WRITE}" if is_one_cell else WRITE)
    assert "so `cluster` has stopped: it would mix" in error
    assert "ERROR" not in "".join(workspace.run("cluster.reload()"))
    assert answer_after_write(workspace) == 18


@pytest.mark.parametrize("use", ["by name", "table"])
def test_running_all_cells_again_needs_no_advice(workspace, use):
    for _ in range(2):
        start(workspace, STATUS + USES[use][0], HALL.format(free=USES[use][1]), options="autopause=True")
        assert answer_after_write(workspace) == 18


@pytest.mark.further
def test_running_all_cells_again_reports_no_failure_of_the_earlier_apps(workspace, caplog):
    app = "@cluster.on_leader\nasync def sell(group):\n    while True: await group.execute(0)"
    for _ in range(2):
        for cell in (STATUS, HALL.format(free="Status.FREE"), START.format("Hall", "pace=1"), app):
            assert workspace.run(cell) == []
            workspace.notebook.read(0.5)
            assert workspace.notebook.notes == []
    assert caplog.messages == []


def test_stopped_cluster_can_be_read_but_does_not_run_its_query(workspace):
    start(workspace, STATUS, HALL.format(free="Status.FREE"), options="pace=1")
    workspace.run(STATUS)
    now = workspace.value("cluster.clock.now")
    workspace.notebook.read(5)
    (note,) = workspace.run("seats = cluster['a'].node.machine.seats; cluster.status(); cluster.timeline")
    assert note.startswith("Status was defined again, so `cluster` has stopped")
    assert workspace.value("cluster.clock.now, seats.count(None)") == (now, 1)
    weak_query = "cluster['a'].group.query(None, consistency='weak')"
    assert workspace.run(weak_query) == [STOPPED.format("Status was defined again")]


@pytest.mark.further
def test_cluster_stops_if_the_class_of_a_message_in_flight_is_defined_again(workspace):
    ping = "@dataclass(frozen=True)\nclass Ping: pass"
    node = """
class Gossip(Node):
    seen = 0
    def on_start(self): self.broadcast("news", message=Ping())
    def on_news(self, sender, message): self.seen += isinstance(message, Ping)
cluster = Cluster(3, node=Gossip, latency=1, pace=math.inf)
await cluster.clock.advance(0.5)"""
    assert workspace.run(ping + node) == workspace.run(ping) == []
    assert workspace.run("await cluster.clock.advance(2)") == [STOPPED.format("Ping was defined again")]
    workspace.run("cluster.reload(); await cluster.clock.advance(2)")
    assert workspace.value("[peer.node.seen for peer in cluster]") == [2, 2, 2]


@pytest.mark.further
def test_cluster_stops_if_only_a_method_of_a_command_uses_the_class(workspace):
    command = "@dataclass(frozen=True)\nclass Sell:\n    def price(self): return Status.SOLD.value"
    start(workspace, STATUS, command, TILL.format("command and command.price()"))
    assert workspace.run("await cluster['a'].group.execute(Sell())") == workspace.run(STATUS) == []
    assert workspace.run("await cluster.clock.advance(1)") == [STOPPED.format("Status was defined again")]


@pytest.mark.further
def test_class_that_is_younger_than_the_cluster_is_followed(workspace):
    start(workspace, TILL.format("command and Status.SOLD.value"))
    assert workspace.run(STATUS) == [] and answer_after_write(workspace) == 2
    workspace.run(STATUS)
    assert_stops_until_reload(workspace, "Status was defined again", 4)


@pytest.mark.further
@pytest.mark.parametrize(("price", "machine"), [("Hall.PRICE", "Hall"), ("self.PRICE", "lambda: Hall()")])
def test_cluster_stops_if_its_code_names_its_own_class(workspace, price, machine):
    cell = TILL.format(price) + "    PRICE = {}"
    start(workspace, cell.format(10), machine=machine)
    workspace.run(cell.format(12))
    assert_stops_until_reload(workspace, "Hall was defined again", 24)


@pytest.mark.further
def test_cluster_stops_if_a_module_is_deleted_and_imported_again(workspace):
    workspace.save({"shop": f"import enum\n{STATUS}"})
    start(workspace, "import shop", HALL.format(free="shop.Status.FREE"))
    workspace.run("del sys.modules['shop']; import shop")
    assert_stops_until_reload(workspace, "shop was imported again", 18)


LEDGER = """
class Ledger(StateMachine):
    {attribute}
    def __init__(self): self.seen = []
    def apply(self, command, ctx): self.seen.append(command.value)
    def query(self, value): return self.seen.count({wanted})
"""
RECORD = "@dataclasses.dataclass(frozen=True)\nclass {}:\n    value: object\n"
VALUES = {"Status.SOLD": STATUS, "Seat(7)": RECORD.format("Seat")}  # a value, and the definition of its class


@pytest.mark.further(main=2)
@pytest.mark.parametrize("value", VALUES)
@pytest.mark.parametrize("place", ["query", "cell of the class", "own cell", "class attribute"])
def test_reload_converts_values_whose_class_the_machine_never_names(workspace, value, place):
    constant = f"WANTED = [{value}]"
    wanted = {"query": "value", "class attribute": "self.WANTED[0]"}.get(place, "WANTED[0]")
    machine = LEDGER.format(attribute=constant if place == "class attribute" else "", wanted=wanted)
    definition = VALUES[value] + (constant if place == "cell of the class" else "")
    stale_cell = {"own cell": constant, "class attribute": machine}.get(place)
    write = f"await cluster['a'].group.execute(Add({value}))"
    cells = ["import dataclasses", definition, stale_cell or "", RECORD.format("Add"), machine]
    for cell in *cells, f"cluster = Cluster(3, machine=Ledger, pace=math.inf)\n{write}", definition:
        assert workspace.run(cell) == []

    if stale_cell:
        (refusal,) = workspace.run("cluster.reload()")
        name = "WANTED" if place == "own cell" else "Ledger"
        assert f"holds a value of the earlier class: rerun the definition of {name}, and reload" in refusal
        workspace.run(stale_cell)
    count = f"(await cluster['a'].group.query({value})).result"
    assert workspace.run(f"cluster.reload()\n{write}\nassert {count} == 2") == []


@pytest.mark.further
def test_reload_is_refused_until_a_default_of_the_earlier_class_is_defined_again(workspace):
    hall = HALL.replace("[{free}]", "[self.empty]").format(free="Status.FREE") + "    empty = Status.FREE"
    start(workspace, STATUS, hall)
    workspace.run(STATUS)
    assert workspace.run("cluster.reload()") == [
        "ERROR ValueError: Status was defined again, but the cluster's code holds a value of the earlier class: rerun "
        "the definition of Hall, and reload again"
    ]
    workspace.run(hall)
    assert_stops_until_reload(workspace, "Status was defined again", 18)


@pytest.mark.further
@pytest.mark.parametrize(
    ("first_cell", "statement"),
    [
        ("seen = []", "seen.append(Status.SOLD)"),
        ("Old = Status; OLD = Old.FREE", "assert isinstance(OLD, Old); Status"),
    ],
    ids=["list for debugging", "earlier class with a name"],
)
def test_reload_accepts_values_of_the_earlier_class_that_do_no_harm(workspace, first_cell, statement):
    start(workspace, STATUS, first_cell, TILL.format(f"10; {statement}"))
    workspace.run(STATUS)
    assert_stops_until_reload(workspace, "Status was defined again", 20)


# -- functions and constants


@pytest.mark.further(main=2)
@pytest.mark.parametrize("price", PRICES)
def test_cluster_stops_if_the_cell_of_its_machine_changes_a_price_but_not_if_it_repeats_it(workspace, price):
    definition, use = PRICES[price]
    start(workspace, definition.format(1000) + TILL.format(use))
    workspace.run("# The definitions have moved down.\n" + definition.format(1000) + TILL.format(use))
    assert answer_after_write(workspace, [EARLIER_CODE]) == 2000

    workspace.run(definition.format(1200) + TILL.format(use))
    (error,) = workspace.run(WRITE)
    assert error.startswith("ERROR GroupTerminated: Hall was defined again and ")
    workspace.run("cluster.reload()")
    assert answer_after_write(workspace) == 3600


@pytest.mark.further
def test_equal_constant_of_another_type_counts_as_changed(workspace):
    start(workspace, "PRICE = 10" + TILL.format("PRICE"))
    workspace.run("PRICE = 10.0" + TILL.format("PRICE"))
    assert_stops_until_reload(workspace, "Hall was defined again and PRICE has changed", 20.0)


@pytest.mark.further
def test_constant_below_the_class_stops_the_cluster_within_the_same_cell(workspace):
    start(workspace, "PRICE = 10", TILL.format("PRICE"))
    cell = f"{TILL.format('PRICE')}await cluster.clock.advance(1)\nPRICE = 12\n{WRITE}"
    assert workspace.run(cell) == [STOPPED.format("Hall was defined again and PRICE has changed")]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("price", PRICES)
@pytest.mark.parametrize("rerun", ["never", "before", "after"])
def test_new_value_alone_acts_on_the_live_cluster(workspace, price, rerun):
    definition, use = PRICES[price]
    start(workspace, definition.format(10), TILL.format(use))
    cells = {"never": [definition.format(12)], "before": [TILL.format(use), definition.format(12)]}
    for cell in cells.get(rerun, cells["before"][::-1]):
        assert workspace.run(cell) == []
    assert answer_after_write(workspace, [EARLIER_CODE] * (rerun != "never")) == 22


@pytest.mark.further
def test_slider_acts_on_the_live_cluster_and_is_no_change_for_a_later_rerun(workspace):
    start(workspace, "PRICE = 10", TILL.format("PRICE"))
    workspace.notebook.click("PRICE = 12")
    workspace.run(TILL.format("PRICE"))
    assert answer_after_write(workspace, [EARLIER_CODE]) == 22


@pytest.mark.further
def test_variable_may_choose_another_class_which_is_then_followed(workspace):
    cheap, dear = "class Cheap: PRICE = 10\n", "class Dear: PRICE = 12\n"
    start(workspace, f"{cheap}{dear}Rate = Cheap", TILL.format("Rate.PRICE"))
    assert workspace.run("Rate = Dear") == [] and answer_after_write(workspace) == 22
    workspace.run(dear)
    assert workspace.run(WRITE) == [STOPPED.format("Dear was defined again")]


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("before", "statement", "again"),
    [
        ("seen = []", "seen.append(command)", "seen = []"),
        ("calls = 0", "global calls; calls += 1", "calls = 0"),
        ("total = 1", "pass", "total = 2"),
        (f"{STATUS}total = Status.FREE", "pass", STATUS),
        ("", "command is None and LATER", "LATER = 1"),
    ],
    ids=["list for debugging", "counter", "named like an attribute", "class behind such a name", "defined later"],
)
def test_cell_of_the_machine_may_change_what_is_not_one_of_its_constants(workspace, before, statement, again):
    till = TILL.format(f"10; {statement}")
    start(workspace, before + till)
    workspace.run(again + till)
    assert answer_after_write(workspace, [EARLIER_CODE]) == 20


@pytest.mark.further
@pytest.mark.parametrize("constant", ["object()", "[]; FREE.append(FREE)"])
def test_constant_that_cannot_be_compared_counts_as_changed(workspace, constant):
    cell = f"FREE = {constant}" + TILL.format("10 * (FREE is not None)")
    start(workspace, cell)
    workspace.run(cell)
    assert_stops_until_reload(workspace, "Hall was defined again and FREE has changed", 20)


# -- files

SHOP = "from groupkit import StateMachine\nPRICE = 10" + TILL.format("PRICE * self.TIMES") + "    TIMES = 1\n"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("call", ["reload_files()", "other.reload()", "importlib.reload(shop)"])
def test_cluster_stops_if_its_file_is_imported_again(workspace, call):
    workspace.save({"shop": SHOP})
    start(
        workspace,
        "import shop; from groupkit import reload_files; other = Cluster(1, machine=shop.Hall)",
        machine="shop.Hall",
    )
    workspace.save({"shop": SHOP.replace("10", "12")})
    workspace.run(call)
    assert_stops_until_reload(workspace, "shop.py was imported again", 24)


@pytest.mark.further
def test_cell_may_set_a_constant_of_a_file_or_import_an_unrelated_file_again(workspace):
    workspace.save({"shop": SHOP, "shop_plots": "def plot(): pass"})
    start(workspace, "import shop, shop_plots", machine="shop.Hall")
    assert workspace.run("shop.PRICE = 12; importlib.reload(shop_plots)") == []
    assert answer_after_write(workspace) == 22


@pytest.mark.further
def test_import_that_fails_after_it_has_changed_a_constant_stops_the_cluster(workspace):
    workspace.save({"shop": SHOP})
    start(workspace, "import shop", machine="shop.Hall")
    workspace.save({"shop": SHOP.replace("PRICE = 10", "PRICE = 12; 1 / 0")})
    workspace.run("importlib.reload(shop)")
    assert workspace.run(WRITE) == [STOPPED.format("shop.py was imported again")]


@pytest.mark.slow
def test_cluster_stops_in_a_real_kernel(tmp_path):
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(tmp_path, kernel)
        kernel.run("import enum; from groupkit import StateMachine")
        start(workspace, STATUS, HALL.format(free="Status.FREE"), options="autopause=True, pace=50")
        workspace.run(STATUS)
        assert_stops_until_reload(workspace, "Status was defined again", 18)

        workspace.save({"shop": SHOP})
        start(workspace, "%load_ext autoreload\n%autoreload 2\nimport shop", machine="shop.Hall")
        workspace.save({"shop": SHOP.replace("PRICE = 10", "PRICE = 12")})
        assert_stops_until_reload(workspace, "shop.py was imported again", 24)
        workspace.save({"shop": SHOP.replace("PRICE = 10", "PRICE = 12").replace("TIMES = 1", "TIMES = 2")})
        assert_stops_until_reload(workspace, "shop.py was imported again", 72)


ORDERS = {  # a class of commands, and whether it holds a member of the enum
    "annotation": ("@dataclasses.dataclass(frozen=True)\nclass Order:\n    status: Status", False),
    "named tuple": ("class Order(typing.NamedTuple):\n    status: Status", False),
    "default": ("@dataclasses.dataclass(frozen=True)\nclass Order:\n    status: Status = Status.FREE", True),
}
ORDER_COUNTER = """
class Shop(StateMachine):
    sold = 0
    {attribute}
    def apply(self, order: Order, ctx):
        self.sold += isinstance(order, Order) and order.status is Status.SOLD
        return self.sold
"""


@pytest.mark.further
@pytest.mark.parametrize("attribute", ["", "commands = (Order,)", "first = Status.FREE"])
@pytest.mark.parametrize(
    "order, is_above_enum",
    [(name, is_above) for name in ORDERS for is_above in (False, True) if not (is_above and name == "default")],
)
def test_notice_after_a_rerun_of_an_enum_names_each_definition_that_holds_a_member_in_order(
    workspace, order, is_above_enum, attribute
):
    definition, has_default = ORDERS[order]
    cells = {"Status": STATUS, "Order": definition, "Shop": ORDER_COUNTER.format(attribute=attribute)}
    notebook = ["Order", "Status", "Shop"] if is_above_enum else ["Status", "Order", "Shop"]
    write = "sold = (await cluster['a'].group.execute(Order(Status.SOLD))).result"
    workspace.run("import dataclasses, typing")
    for cell in *map(cells.get, notebook), f"cluster = Cluster(3, machine=Shop, pace=math.inf)\n{write}", STATUS:
        assert workspace.run(cell) == []

    is_shop_stale = "Status" in attribute or ("Order" in attribute and has_default)
    stale = ["Order"] * has_default + ["Shop"] * is_shop_stale
    (notice,) = workspace.run("await cluster.clock.advance(1)")
    named = re.findall(r"\bof (Order|Shop)\b", notice)
    assert sorted(named) == stale and ("Order" not in attribute or named == stale), notice
    if stale:
        (refusal,) = workspace.run("cluster.reload()")
        assert re.findall(r"\bof (Order|Shop)\b", refusal) == named
    for name in named:
        workspace.run(cells[name])
    assert workspace.run(f"cluster.reload()\n{write}\nassert sold == 2") == []

    for name in notebook:  # Rerunning all three cells from the top works too.
        workspace.run(cells[name])
    assert workspace.run(f"cluster.reload()\n{write}\nassert sold == 3") == []
