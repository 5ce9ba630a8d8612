"""Tests what a reload does to a notebook's clock and cells, in a simulated notebook and in a real kernel."""

import pytest

from tests.cluster.code_changes.rerun_cells import ADVANCE, START, definitions, notebook_as_main, notes_of
from tests.front_end import front_end

pytestmark = pytest.mark.further

AUTOPAUSE = "cluster = Cluster(3, machine=Bank, pace=50, autopause=True); client = cluster.client(command=pay(5))"
STATE = "cluster.clock.now, cluster.timeline.digest()"


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        notebook.run(definitions())
        yield notebook


@pytest.mark.parametrize("by_click", [False, True])
def test_reload_lets_no_time_pass_and_later_cells_play_out_as_without_it(notebook, by_click):
    runs = []
    for reload in ("pass", "cluster.reload()"):
        states = []
        for cell in (AUTOPAUSE, "cluster.kill('a')", f"cluster.restart('a'); {reload}"):
            notebook.run(cell)
            notebook.read()
            (notebook.click if by_click else notebook.run)(reload)
            notebook.read()
            states.append(notebook.peek(STATE))
        runs.append(states)
    assert runs[0] == runs[1] and len(set(runs[0])) == 3


def test_play_out_continues_after_a_click_on_reload(notebook):
    notebook.run(AUTOPAUSE)
    notebook.click("cluster.reload()")
    notebook.read()
    assert notebook.peek("cluster.leader()") is not None


@pytest.mark.parametrize("setting", ["pace = 3", "pause()", "pause(until='await')"])
def test_clock_keeps_its_settings(notebook, setting):
    notebook.run(f"cluster = Cluster(3, machine=Bank); clock = cluster.clock; clock.{setting}")
    notebook.run("cluster.reload()")
    notebook.read(2)
    assert notebook.peek("clock.now") == pytest.approx(6 if "pace" in setting else 0, abs=0.1)
    if "until" in setting:
        notebook.run("await clock.sleep(1)")


def test_rerunning_cells_still_replaces_the_client_and_the_cluster(notebook):
    client = "cluster.client(command=pay(5))"
    notebook.run(START, cell_id="cluster")
    notebook.run(client, cell_id="client")
    for _ in range(2):
        notebook.run("cluster.reload(); kept = cluster['a']", cell_id="reload")
    notebook.run(client, cell_id="client")
    assert notebook.peek("[client.name for client in cluster.clients]") == ["client 1", "client 3"]
    notebook.run(START, cell_id="cluster")
    assert not notebook.peek("kept.alive")


def test_each_further_rerun_gets_a_note_again(notebook):
    notebook.run(START)
    for _ in range(2):
        assert len(notes_of(notebook, definitions(), "cluster.leader()", "cluster.reload()", ADVANCE)) == 1


SLOW_BANK = """
import asyncio, os, signal
from groupkit import Cluster, StateMachine
class Bank(StateMachine):
    def __init__(self): self.total = 0
    def apply(self, command, ctx): self.total += {}
"""


@pytest.mark.slow
@pytest.mark.parametrize("awaits", ["", "await asyncio.sleep(0); "])
def test_stop_button_ends_a_reload_and_the_cluster_continues(tmp_path, awaits):
    with front_end(tmp_path) as notebook:
        notebook.run(SLOW_BANK.format("command"))
        notebook.run("cluster = Cluster(3, machine=Bank, pace=50, autopause=True); client = cluster.client(command=1)")
        before = notebook.run(STATE)
        notebook.run(SLOW_BANK.format("os.kill(os.getpid(), signal.SIGINT) or sum(range(10**6))"))
        interrupted = notebook.finish(notebook.start(f"{awaits}cluster.reload()"))
        assert "KeyboardInterrupt" in notebook.text(interrupted)
        assert notebook.run(STATE).endswith(before)

        notebook.run(SLOW_BANK.format("2 * command"))
        assert "the machine's state first differs" in notebook.run("cluster.reload()")
        assert notebook.run("client.running, cluster['a'].node.machine.total % 2") == "(True, 0)"
