"""Tests that a cluster stops if it holds commands of a replaced class, and that such a command is refused.

The orders of the user's steps are generated. The expected total is the sum of the amounts that the recording lists as
committed, which does not depend on the state machine. It must include each write that a cell saw acknowledged.
"""

import random
from unittest.mock import patch

import pytest

from groupkit import GroupTerminated
from groupkit.plain.command_classes import CommandClasses
from tests.cluster.code_changes.rerun_cells import notebook_as_main, notes_of, remaining_notes
from tests.edits.edited_files import KernelWorkspace, SimulatedWorkspace
from tests.front_end import front_end
from tests.seeds import seeds

PAY = """
@dataclass(frozen=True)
class Pay:
    amount: int
class Size(enum.Enum):
    LARGE = 1000
"""
BANK = """
class Bank(StateMachine):
    def __init__(self): self.total = 0
    def apply(self, command, ctx):
        for part in command if type(command) in (tuple, list) else [command]:
            if isinstance(part, Pay): self.total += part.amount
            elif part is Size.LARGE: self.total += 1000
            elif type(part) is int: self.total += part
    def query(self, query): return self.total
"""
TOTALS = """
import re
def committed_total():
    texts = cluster.timeline.entries().query("outcome == 'committed'").command.dropna()
    return sum(map(int, re.findall("[0-9]+", " ".join(map(str, texts)))))
def totals():
    return [peer.node.machine.total for peer in cluster]
"""
COMMANDS = {"Pay(5)": 5, "(1, Pay(7))": 8, "(2, Size.LARGE)": 1002, "[Pay(11)]": 11, "3": 3, "(1, 1)": 2, "kept": 13}
STEPS = {  # each cell, with its weight
    PAY + BANK: 3,
    PAY: 1,
    BANK: 1,
    "kept = (Pay(13),)": 1,
    "await cluster['{peer}'].group.execute({command}, timeout=30)": 6,
    PAY + "await cluster.clock.advance(1)": 1,
    "cluster.client(every=0.5, command=Pay(10**6))": 0.5,  # The cells' own writes add up to less.
    "cluster.client(every=0.5, commands=[10**6, [Pay(10**6)]])": 0.5,
    "await cluster.clock.advance(1)": 2,
    "await cluster.clock.sleep(0.1)": 1,
    "await asyncio.sleep(0.05)": 1,
    "cluster.kill('{peer}'); cluster.restart('{peer}')": 2,
    "cluster.reload()": 2,
    "old = cluster; cluster = fork(old.timeline{machine}, {options}); old.close(); cluster.clock.resume()": 2,
}
START = "cluster = Cluster(3, machine=Bank, seed=7, {})\nawait cluster['a'].group.execute(Pay(5))"
STOPPED = r"^Pay was defined again, so `cluster` has stopped: .* To continue, run `cluster.reload\(\)`, which repeats"


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        yield notebook


def run_or_follow_advice(workspace, cell):
    """Runs a cell. If it is refused, does what the error says, and runs it again."""
    for _ in range(3):
        said = " ".join(workspace.run(cell))
        if "ERROR" not in said:
            return
        if "has stopped" in said:
            cell = cell.removeprefix(PAY)
            assert "ERROR" not in " ".join(workspace.run("cluster.reload()"))
        elif "pass machine=" in said:
            cell = cell.replace("old.timeline", "old.timeline, machine=Bank")
        else:
            assert said.count("Create the command again") == 1, said
            workspace.run("kept = (Pay(13),)")
    pytest.fail(f"the advice has not helped: {said}")


def check_generated_steps(workspace, seed, autopause, pace):
    draw, options = random.Random(seed), f"autopause={autopause}, pace={pace}"
    assert workspace.run(f"{PAY}{BANK}{TOTALS}kept = (Pay(13),)\n{START.format(options)}") == []
    acknowledged = 5
    for step in draw.choices(list(STEPS), list(STEPS.values()), k=25):
        command, machine = draw.choice(list(COMMANDS)), draw.choice(["", ", machine=Bank"])
        run_or_follow_advice(
            workspace, step.format(peer=draw.choice("abc"), command=command, machine=machine, options=options)
        )
        acknowledged += COMMANDS[command] * ("execute" in step)

    run_or_follow_advice(workspace, "for client in cluster.clients: client.stop()\nawait cluster.clock.advance(20)")
    run_or_follow_advice(workspace, "await cluster['a'].group.execute(0); await cluster.clock.advance(1)")
    committed = workspace.value("committed_total()")
    assert workspace.value("totals()") == [committed] * 3 and committed % 10**6 == acknowledged
    workspace.run("cluster.close()")


@pytest.mark.slow(main=4)
@pytest.mark.parametrize("pace", ["20", "math.inf"])
@pytest.mark.parametrize("autopause", [False, True])
@pytest.mark.parametrize("seed", seeds(25))
def test_no_acknowledged_write_is_missing_and_no_cell_hangs(notebook, tmp_path, seed, autopause, pace):
    check_generated_steps(SimulatedWorkspace(tmp_path, notebook), seed, autopause, pace)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("autopause", [False, True])
def test_no_acknowledged_write_is_missing_in_a_real_kernel(tmp_path, autopause):
    with front_end(tmp_path) as kernel:
        workspace = KernelWorkspace(tmp_path, kernel)
        kernel.run("import asyncio, enum; from dataclasses import dataclass; from groupkit import StateMachine, fork")
        for seed in seeds(2):
            check_generated_steps(workspace, seed, autopause, pace=20)


@pytest.mark.further(main=4)
@pytest.mark.parametrize("options", ["pace=1", "pace=math.inf", "autopause=True"])
@pytest.mark.parametrize(
    "call",
    [
        "cluster.clock.advance(1)",
        "cluster.clock.sleep(1)",
        "cluster.clock.settle()",
        "cluster.clock.resume()",
        "cluster.clock.step()",
        "cluster['a'].group.execute(1)",
        "cluster['a'].group.feed([Pay(1)])",
        "cluster['a'].group.query(0)",
        "cluster['a'].group.query(0, consistency='weak')",
        "cluster.client(command=Pay(1))",
        "cluster.kill('b')",
        "cluster.add_peer()",
        "await cluster.when().leader_changed()",
        "latest = cluster.when().latest(); latest.get(); await latest.changed()",
        "await pending",
        "await task",
    ],
)
def test_call_that_needs_the_clock_raises_without_waiting_and_without_a_second_note(notebook, options, call):
    waits = "pending = cluster.when().leader_changed()\nasync def wait(): await cluster.when().leader_changed()\n"
    notes_of(notebook, PAY + BANK, START.format(options), waits + "task = asyncio.create_task(wait())", PAY + BANK)
    started = notebook.loop.time()
    with pytest.raises(GroupTerminated, match=STOPPED):
        notebook.run(call)
    assert notebook.loop.time() - started < 0.1 and remaining_notes(notebook) == []


@pytest.mark.parametrize("options", ["pace=1", "autopause=True"])
def test_stopped_cluster_can_be_read_and_its_clock_does_not_move(notebook, options):
    notes_of(notebook, PAY + BANK, START.format(options), "client = cluster.client(command=Pay(1))", PAY + BANK)
    now, total = notebook.peek("cluster.clock.now, cluster['a'].node.machine.total")
    notebook.read(10)
    notebook.run("total = cluster['a'].node.machine.total")
    notebook.run("leader = await cluster.when().leader_elected(); cluster.status(); cluster.timeline.commands()")
    notebook.run("client.stop(); cluster._repr_html_()")
    assert notebook.peek("cluster.clock.now, total, leader == cluster.leader()") == (now, total, True)
    assert "stopped" in notebook.peek("repr(cluster.clock)")

    notebook.run("cluster.reload(); await cluster.clock.sleep(1)")
    assert notebook.peek("cluster.clock.now") >= now + 1 and notebook.peek("cluster.timeline.faults(stalls=True)").empty


def test_cluster_continues_without_a_stall_if_a_cell_restores_the_class(notebook):
    notes_of(notebook, PAY + BANK, START.format("pace=1"), "Earlier = Pay", PAY.partition("class Size")[0])
    now = notebook.peek("cluster.clock.now")
    notebook.read(10)
    notebook.run("Pay = Earlier")
    notebook.read(2)
    assert 1.5 < notebook.peek("cluster.clock.now") - now <= 2
    assert notebook.peek("cluster.timeline.faults(stalls=True)").empty


def test_background_task_ends_quietly_and_the_reload_says_so(notebook, caplog):
    task = "async def write():\n    while True: await cluster['a'].group.execute(Pay(1))\n"
    assert notes_of(notebook, PAY + BANK, START.format("pace=1"), f"{task}task = asyncio.create_task(write())") == []
    assert notes_of(notebook, PAY + BANK) == []
    notebook.read(5)
    assert notebook.peek("task.done()") and caplog.messages == []
    (note,) = notes_of(notebook, "cluster.reload()")
    assert "Tasks that were waiting" in note


@pytest.mark.further(main=6)
@pytest.mark.parametrize("value", ["old", "(1, old)", "[(1, size)]", "{'to': old}", "{size: 1}", "Pay(size)"])
@pytest.mark.parametrize(
    "call",
    [
        "group.execute({})",
        "group.feed({})",
        "group.execute_many([(1, 2), {}])",
        "group.query({}, consistency='weak')",
        "cluster.client(command={})",
        "cluster.client(commands=[1, {}])",
        "cluster.client(command=1, reads=0.5, query={})",
        "nodes['a'].request({})",
        "nodes.client(command={})",
        "joined.execute({})",
    ],
)
def test_earlier_command_is_refused_wherever_it_is_sent_and_does_not_stop_the_cluster(notebook, call, value):
    start = """
class Echo(Node):
    def on_client_request(self, request, value): self.answer(request, None)
cluster, nodes, network = Cluster(1, machine=Bank, pace=math.inf), Cluster(1, node=Echo), Network()
group = cluster['a'].group
joined = network.peer().groups().with_key(GroupKey.random()).with_state_machine(Bank()).join()
await group.execute((1, 2)); await group.execute(Pay(1)); await group.execute((Size.LARGE,))
"""
    notes_of(notebook, PAY + BANK, "old, size = Pay(5), Size.LARGE", PAY + BANK, start)
    with pytest.raises(
        TypeError, match=r"but (Pay\(amount=5\)|.*LARGE.*) has the earlier class. Create the command again$"
    ):
        notebook.run(call.format(value))
    notebook.run("await group.execute(Pay(1))")
    assert notebook.peek("cluster['a'].node.machine.total") == 1005


@pytest.mark.further
def test_search_refuses_an_earlier_request(notebook):
    node = "class Echo(Node):\n    def on_client_request(self, request, value): self.answer(request, None)"
    notes_of(notebook, "from groupkit import explore" + PAY, "old = Pay(5)", PAY + node)
    with pytest.raises(TypeError, match=r"but Pay\(amount=5\) has the earlier class. Create the request again$"):
        notebook.run("explore(Echo, peers=1, requests={'a': (1, old)}, progress=False)")


def test_earlier_class_that_the_machine_names_is_accepted(notebook):
    machine = BANK.replace("isinstance(part, Pay)", "isinstance(part, OldPay | Pay)")
    notes_of(notebook, PAY, "OldPay = Pay", PAY + machine, START.format("pace=math.inf"))
    assert notes_of(notebook, "await cluster['a'].group.execute(OldPay(2)); await cluster.clock.advance(1)") == []
    assert notebook.peek("cluster['a'].node.machine.total") == 7


def test_subclass_of_a_replaced_class_is_refused_until_it_is_defined_again(notebook):
    tip, pay = "@dataclass(frozen=True)\nclass Tip(Pay): pass", PAY.partition("class Size")[0]
    notes_of(notebook, PAY + BANK + tip, START.format("pace=math.inf"), "await cluster['a'].group.execute(Tip(2))", pay)
    with pytest.raises(ValueError, match=r"Tip derives from the earlier class: define Tip again"):
        notebook.run("cluster.reload()")
    with pytest.raises(TypeError, match=r"Define Tip again too, and create the command again$"):
        notebook.run("Cluster(1, machine=Bank)['a'].group.execute(Tip(2))")
    notes_of(notebook, tip + BANK, "cluster.reload()")
    assert notebook.peek("cluster['a'].node.machine.total") == 7


def test_fork_stops_if_only_the_calls_that_it_has_yet_to_repeat_have_the_class(notebook):
    notes_of(notebook, PAY + BANK, START.format("pace=math.inf"), "cluster = fork(cluster.timeline, 0)", PAY + BANK)
    with pytest.raises(GroupTerminated, match=STOPPED):
        notebook.run("await cluster.clock.advance(10)")


def test_cluster_stops_if_only_its_disks_have_provided_the_commands(notebook, tmp_path):
    start = START.format(f"pace=math.inf, storage=lambda name: SqliteLog({str(tmp_path)!r} + f'/{{name}}.db')")
    notes_of(notebook, "from groupkit import SqliteLog" + PAY + BANK, start, "cluster.close()", start.splitlines()[0])
    with pytest.raises(GroupTerminated, match=r"stopped: .* make a new cluster after calling `cluster.close\(\)`$"):
        notebook.run(PAY + "await cluster.clock.advance(10)")
    with pytest.raises(ValueError, match=r": close it, and make a new cluster instead"):
        notebook.run("cluster.reload()")
    notes_of(notebook, "cluster.close()", start)
    assert notebook.peek("max(peer.node.machine.total for peer in cluster)") == 10


def test_reload_mentions_no_tasks_if_only_a_cell_was_waiting(notebook):
    notes_of(notebook, PAY + BANK, START.format("pace=1"), PAY + BANK)
    with pytest.raises(GroupTerminated):
        notebook.run("await cluster.when().leader_changed()")
    assert notes_of(notebook, "cluster.reload()") == []


def test_advance_that_was_not_awaited_fails_and_does_not_delay_the_next_cell(notebook):
    notes_of(notebook, PAY + BANK, START.format("autopause=True"))
    now = notebook.peek("cluster.clock.now")
    notes_of(notebook, "hour = cluster.clock.advance(3600)" + PAY, "pass")
    assert isinstance(notebook.peek("hour.exception()"), GroupTerminated)
    assert notebook.peek("cluster.clock.now") < now + 30


def test_code_of_the_machine_is_traversed_only_for_the_first_command_of_a_users_class(notebook):
    notes_of(notebook, PAY + BANK, START.format("pace=math.inf"))
    with patch.object(CommandClasses, "used", side_effect=AssertionError("this would slow down every command")):
        notebook.run(
            "from collections import OrderedDict\nawait cluster['a'].group.execute_many([Pay(1), ADD, OrderedDict()])"
        )


def test_wait_fails_immediately_if_the_cluster_has_been_stopped_for_a_while(notebook):
    notes_of(notebook, PAY + BANK, START.format("pace=1"), PAY + BANK)
    for pause in (1.05, 0.1, 0.1):
        notebook.read(pause)
        started = notebook.loop.time()
        with pytest.raises(GroupTerminated, match=STOPPED):
            notebook.run("await cluster.when().leader_changed()")
        assert notebook.loop.time() - started < 0.01
