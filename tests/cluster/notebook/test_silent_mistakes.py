"""Tests, without a kernel, the notes for real sleeps and for bugs in users' code."""

import asyncio
import logging
import time

import pytest

import groupkit
from groupkit import Cluster, CommandError, GroupTerminated, StateMachine
from groupkit.cluster.notebook.mistakes import explain_mistakes
from groupkit.cluster.notebook.real_sleeps import ASYNC_SLEEP, BLOCKING_SLEEP, sleep_notes
from groupkit.cluster.notebook.user_bugs import describe_bug
from groupkit.internal.notes import note_html
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from tests.failing_cells import error_of, in_machine
from tests.helpers import led, others, virtual
from tests.simulated_notebook import simulated_notebook

SLEEPS = {
    "running.heal(); time.sleep(1)": [BLOCKING_SLEEP],
    "import time as t\nwhile group.leader(): t.sleep(0.1)": [BLOCKING_SLEEP],
    "%%time\nfrom time import sleep\nsleep(1); peer.alive": [BLOCKING_SLEEP],
    "clock.now; await asyncio.sleep(1)": [ASYNC_SLEEP],
    "waiting.heal(); await asyncio.sleep(1); time.sleep(1)": [BLOCKING_SLEEP, ASYNC_SLEEP],
    "running.heal(); await asyncio.sleep(1)": [],
    "waiting.heal(); await asyncio.sleep(0); time.sleep(0.0)": [],
    "await waiting.clock.sleep(1)  # time.sleep(1)": [],
    "time.sleep(1)": [],
    "async def app(group): await asyncio.sleep(1)\nwaiting.on_leader(app)": [],
    "waiting.at(1, lambda: time.sleep(1))": [],
    "waiting.heal(; time.sleep(1)": [],
}


@pytest.mark.further(main=5)
@pytest.mark.parametrize("cell", SLEEPS)
@virtual
async def test_real_sleep_gets_a_note_only_if_it_affects_a_cluster_that_the_cell_uses(cell):
    running, waiting = Cluster(1), Cluster(1, autopause=True)
    handles = {"group": running["a"].group, "peer": running["a"], "clock": waiting.clock}
    variables = {"time": time, "asyncio": asyncio, "running": running, "waiting": waiting, **handles}
    assert sleep_notes(cell, variables) == SLEEPS[cell]


@virtual
async def test_note_about_a_bug_has_the_users_line_as_text_and_no_frame_of_groupkit():
    line = "def apply(self, command, ctx): self.n += '<b>`x`'"
    heading, trace, advice = describe_bug(await error_of(in_machine(line)))
    assert heading.startswith("a has stopped") and "`__init__`" in advice
    assert trace == f"In apply, line 2 of its cell:\n    {line}\nAttributeError: 'Bank' object has no attribute 'n'"
    assert "&lt;b&gt;`x`" in note_html(heading, trace)


class Divider(StateMachine):
    def apply(self, command, ctx):
        return 1 / command


@pytest.mark.further(main=3)
@pytest.mark.parametrize("timeout", [None, 1])
@pytest.mark.parametrize("peer", "abcde")
def test_bug_in_apply_is_the_cause_of_a_scripts_error_on_any_peer(peer, timeout):
    async def main():
        cluster, _ = await led(5, machine=Divider, seed=7)
        await cluster[peer].group.execute(0, timeout=timeout)

    with pytest.raises((CommandError, RuntimeError)) as caught:
        groupkit.run(main)
    assert type(caught.value.__cause__) is ZeroDivisionError and not hasattr(caught.value, "__notes__")
    oversights.reset(in_test=True)  # Discards the warning that the test has not received ``ApplyFailed``.


@virtual
async def test_bug_in_apply_is_not_the_cause_of_errors_after_a_restart_or_from_closing():
    cluster, leader = await led(machine=Divider)
    with pytest.raises(CommandError):
        await cluster[leader].group.execute(0)
    cluster.kill(others(cluster, leader))
    cluster.restart(leader)
    with pytest.raises(TimeoutError) as late:
        await cluster.when().leader_elected(timeout=1)
    cluster.kill(leader)
    wait = cluster.when().leader_elected()
    cluster.close()
    with pytest.raises(GroupTerminated) as closed:
        await wait
    assert late.value.__cause__ is None and closed.value.__cause__ is None


@virtual
async def test_bug_in_apply_is_not_the_cause_of_a_query_error():
    cluster, leader = await led(machine=Divider)
    with pytest.raises(CommandError):
        await cluster[leader].group.execute(0)
    with pytest.raises(groupkit.QueryError) as caught:
        await cluster[leader].group.query(None)
    assert caught.value.__cause__ is None


CLASSES = """
import time
from groupkit import NodeFailed, StateMachine
class Log(StateMachine):
    def __init__(self): self.items = []
    def apply(self, item, ctx): self.items.append(1 / item)
class Gossip(Node):
    def on_client_request(self, request, value):
        self.answer(request, 1 / value)
        self.broadcast("merge")
    def on_merge(self, sender): {}[sender]
nodes, log = Cluster(3, node=Gossip, autopause=True), Cluster(3, machine=Log, autopause=True)
"""
NOTES = {  # each cell with a word from each of its notes
    "await nodes['a'].request(1)": ["KeyError"],
    "nodes['a'].request(0)": ["ZeroDivisionError"],
    "nodes['a'].request(1); await log.clock.sleep(0)": ["KeyError"],
    "with contextlib.suppress(NodeFailed): await nodes['a'].request(0)": [],
    "with contextlib.suppress(NodeFailed): nodes['a'].request(1); await nodes.clock.sleep(1)": [],
    "log['a'].group.feed(0)": ["ZeroDivisionError"],
    "await log['a'].group.execute(1)": [],
    "log.leader(); time.sleep(1e-9)": ["clock.sleep"],
}


@pytest.fixture
def notebook():
    with simulated_notebook() as notebook:
        explain_mistakes(notebook.shell)
        notebook.run(CLASSES)
        notebook.read()
        yield notebook


@pytest.mark.further(main=3)
@pytest.mark.parametrize("cell", NOTES)
def test_silent_mistake_gets_one_note_and_an_error_that_the_cell_receives_gets_none(notebook, cell):
    notebook.run(cell)
    notebook.read()
    for note, word in zip(notebook.notes, NOTES[cell], strict=True):
        assert word in note.texts[0]
    oversights.reset(in_test=True)
    notebook.run("pass")
    assert notebook.notes == []


def test_fork_does_not_show_a_recorded_bug_again(notebook):
    notebook.run("await nodes['a'].request(1)")
    notebook.read()
    notebook.run("again = fork(nodes.timeline, 0, node=Gossip)")
    notebook.read()
    assert notebook.notes == []


@pytest.mark.parametrize(("level", "notes"), [(logging.WARNING, 1), (logging.ERROR, 0)])
def test_logging_handler_receives_a_bug_in_apply_whether_or_not_notes_are_on(notebook, caplog, level, notes):
    caplog.set_level(level, "groupkit")
    notebook.run("log['a'].group.feed(0)")
    notebook.read()
    assert (len(notebook.notes), caplog.text.count("has stopped")) == (notes, 1)
    oversights.reset(in_test=True)
