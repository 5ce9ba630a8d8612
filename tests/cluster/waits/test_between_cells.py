"""Tests, in a real kernel, that a wait gives the same result however long the user pauses between cells.

No test sleeps. The cluster has infinite pace, so its clock does not advance between cells. To simulate a pause, a test
clicks a button that advances the clock while no cell is running.
"""

import random

import pytest

from tests.front_end import front_end
from tests.seeds import seeds

pytestmark = pytest.mark.slow

IMPORTS = """
import asyncio, math
from ipywidgets import Button
from groupkit import *
from groupkit import textbook

async def think():
    await cluster.clock.advance(6)
    print("thought", flush=True)

async def outcome(wait):
    try:
        print("got", await wait)
    except TimeoutError:
        print("got nothing")

pause, kill = Button(), Button()
pause.on_click(lambda _: asyncio.create_task(think()))
kill.on_click(lambda _: cluster.kill(cluster.leader()))
"""
SETUP = """
cluster = Cluster(7, {}, seed={}, pace=math.inf)
await cluster.when().leader_elected(); await cluster.clock.advance(1)
old = cluster.leader()
peer, other = [one.id for one in cluster if one.id != old][:2]
"""
FAULTS = [
    "cluster.kill(cluster.leader())",
    "cluster.freeze(cluster.leader())",
    "cluster.isolate(cluster.leader())",
    "cluster.partition({cluster.leader()})",
    "for bond in cluster[cluster.leader()].group.bonds(): bond.cut()",
    "cluster.at(0.5, 'kill', cluster.leader())",
    "cluster.at(0.5, lambda cluster: cluster.kill(cluster.leader()))",
    "cluster[old].group.transfer_leadership(other if cluster.leader() != other else old)",
]
HARMLESS = ["cluster.leader()", "cluster", "1 / 0", "", "cluster.timeline.digest()", "cluster.status()"]
AWAITS = [
    "await outcome({})",
    "await outcome(asyncio.wait_for({}, 600))",
    "await asyncio.gather(outcome({}))",
    "change = {}\f await outcome(change)",
]
GROUP, CLUSTER = "cluster[peer].group.when().leader_changed(timeout=30)", "cluster.when().leader_changed(timeout=30)"


class Notebook:
    def __init__(self, front):
        self.front, self.run = front, front.run
        self._home = front.finish(front.start(IMPORTS))
        self._pause, self._kill, self._pauses = front.id_of("pause"), front.id_of("kill"), 0

    def begin(self, seed=1, protocol="machine=Counter"):
        self.run(SETUP.format(protocol, seed))

    def pause(self):
        self._pauses += 1
        self.front.click(self._pause)
        self.front.wait_text(self._home, "thought", self._pauses)

    def click_kill(self):
        self.front.finish(self.front.click(self._kill))

    def outcomes(self, cells, slowly):
        """Runs the cells, and returns the lines that report the outcomes of their waits."""
        lines = []
        for cell in cells:
            lines += self.front.text(self.front.finish(self.front.start(cell.strip()))).splitlines()
            if slowly:
                self.pause()
        return [line for line in lines if line.startswith("got")]


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        yield Notebook(front)


@pytest.fixture
def notebook(kernel):
    kernel.begin()
    return kernel


@pytest.fixture
def early_hints(notebook):
    """Shortens the wall time after which a cell that still waits gets a hint."""
    notebook.run("from unittest.mock import patch")
    notebook.run("early = patch('groupkit.runtime.diagnostics.stuck_waits.CHECKS_BEFORE_HINT', 2); early.start()")
    yield
    notebook.run("early.stop()")


def generated_cells(seed):
    """Returns cells that cause a failover and wait for it, followed by a wait that must time out."""
    chance = random.Random(seed)
    change = chance.choice([GROUP, CLUSTER])
    fault = FAULTS[seed % len(FAULTS)]
    between = chance.sample(HARMLESS, chance.randint(0, 2))
    waiting = chance.choice(AWAITS).format(change).split("\f")
    if len(waiting) == 2 and chance.random() < 0.5:  # create the wait before the fault
        return [waiting[0], fault, *between, waiting[1], f"await outcome({change})"]
    return [fault, *between, *waiting, f"await outcome({change})"]


@pytest.mark.parametrize("seed", seeds(8))
def test_pausing_between_cells_does_not_change_the_result_of_a_wait(kernel, seed):
    cells, leaders = generated_cells(seed), set()
    for slowly in (False, True):
        kernel.begin(seed)
        answers = kernel.outcomes(cells, slowly)
        old, new = kernel.run("print(old, cluster.leader())").split()
        assert answers == [f"got {new}", "got nothing"] and new != old
        leaders.add(new)
    assert len(leaders) == 1 or cells[0] not in FAULTS  # a pause before the fault changes the run


@pytest.mark.further
def test_leader_changed_prints_the_time_of_a_change_that_happened_between_cells(notebook):
    notebook.run("cluster.kill(old)")
    notebook.pause()
    said = notebook.run("new = await cluster[peer].group.when().leader_changed()")
    expected = """
rows = [row for row in cluster.recorder.rows if row[1:3] == ("state", peer) and row[5] == new]
time, ago = rows[0][0], cluster.clock.now - rows[0][0]
change = f"{new} became the leader" if new == peer else f"{peer} learned that {new} is the leader"
print(f"leader_changed() on {peer}: {change} at {time:.3f} s, {ago:.1f} s before this call")
"""
    assert said == notebook.run(expected)


@pytest.mark.parametrize(
    "cell",
    [
        f"change = {CLUSTER}; cluster.kill(first); new = await change",
        f"both = asyncio.gather({CLUSTER}, {CLUSTER}); cluster.kill(first); new, _ = await both",
        f"change = {CLUSTER}; cluster[first].group.transfer_leadership(other); new = await change",
        f"cluster.at(1, 'kill', first); new = await {CLUSTER}",
    ],
)
def test_cell_that_causes_a_leader_change_waits_for_that_change_rather_than_one_between_cells(notebook, cell):
    notebook.run("cluster.kill(old)")
    notebook.pause()
    notebook.run("first = cluster.leader(); other = peer if first == other else other")
    assert notebook.run(f"{cell}; new == cluster.leader() != first") == "True"


def test_wait_for_a_leader_change_ignores_a_change_during_an_earlier_cell_or_before_a_later_fault(notebook):
    assert notebook.outcomes(["cluster.kill(old)", "await cluster.clock.sleep(6)"], slowly=False) == []
    assert notebook.run(f"await outcome({CLUSTER})") == "got nothing"
    assert notebook.outcomes(["cluster.kill(cluster.leader())", "cluster.restart(old)"], slowly=True) == []
    assert notebook.run(f"await outcome({CLUSTER})") == "got nothing"


def test_wait_for_a_leader_change_ignores_a_change_between_cells_if_a_button_then_kills_the_leader(notebook):
    notebook.run("cluster.kill(old)")
    notebook.pause()
    notebook.click_kill()
    assert notebook.run(f"await {CLUSTER} == cluster.leader()") == "True"


def test_background_tasks_neither_see_nor_consume_a_leader_change_that_happened_between_cells(notebook):
    notebook.run("""
seen = []
async def watch(when):
    while True:
        seen.append(await when.leader_changed())
task = asyncio.create_task(watch(cluster.when()))
await asyncio.sleep(0)""")
    notebook.run("cluster.kill(old)")
    notebook.pause()
    notebook.run("@cluster.on_each_peer\nasync def app(group): await watch(group.when())\nawait cluster.clock.sleep(1)")
    assert notebook.run(f"new = await {CLUSTER}; task.cancel(); seen == [new]").endswith("before this call\nTrue")


def test_wait_for_a_leader_change_on_each_live_peer_sees_a_change_that_happened_between_cells(notebook):
    notebook.run("cluster.kill(old)")
    notebook.pause()
    waits = "[one.group.when().leader_changed(timeout=1) for one in cluster if one.alive]"
    assert notebook.run(f"await asyncio.gather(*{waits}) == [cluster.leader()] * 6").endswith("True")


def test_leader_change_between_cells_is_seen_with_a_custom_protocol_or_without_a_recording(kernel):
    for protocol in ("node=textbook.Raft", "record=False"):
        kernel.begin(protocol=protocol)
        got = kernel.outcomes(["cluster.kill(old)", f"await outcome({CLUSTER})"], slowly=True)
        assert got == [f"got {kernel.run('print(cluster.leader())')}"]


def test_leader_change_between_cells_is_seen_in_a_network_built_peer_by_peer(kernel):
    kernel.run("""
cluster, key = Network(pace=math.inf), GroupKey.from_secret("s")
groups = {name: cluster.peer(name).groups().with_key(key).join() for name in "abc"}
await cluster.clock.advance(30)
old = groups["a"].leader()
group = next(group for name, group in groups.items() if name != old)""")
    kernel.run("cluster.kill(old)")
    kernel.pause()
    assert kernel.run("await group.when().leader_changed(timeout=1) == group.leader() != old").endswith("True")


@pytest.mark.usefixtures("early_hints")
def test_cell_that_waits_for_a_missed_commit_gets_a_hint_to_put_both_calls_in_one_cell(notebook):
    notebook.run("group = cluster[peer].group; group.execute(Counter.Increment(1))")
    notebook.pause()
    cell = notebook.front.start("await group.when().committed().advanced()")
    notebook.front.wait_text(cell, "put both calls in one cell")
    notebook.front.interrupt()
    assert "only a command or a fault" not in notebook.front.text(notebook.front.finish(cell))


@pytest.mark.usefixtures("early_hints")
def test_cell_that_waits_for_a_leader_change_gets_a_hint_even_while_a_client_writes(notebook):
    notebook.run("group = cluster[peer].group; cluster.client(every=0.01); cluster.clock.pace = 1")
    cell = notebook.front.start("await group.when().leader_changed()")
    notebook.front.wait_text(cell, "still leads; click it to kill it")
    notebook.front.interrupt()
    notebook.front.finish(cell)
