"""Tests a cell whose write makes ``apply`` raise an exception on other peers than the one that it was sent to.

The expected outcomes follow from counting the running peers. The expected digests come from the same calls in a script.
"""

import logging
import random
from unittest.mock import patch

import pytest

import groupkit
from groupkit import ApplyFailed, OutcomeUnknown
from groupkit.cluster import machine_errors
from groupkit.cluster.notebook.mistakes import explain_mistakes
from tests.front_end import front_end
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook

SHOP = """
import asyncio, math
from groupkit import Cluster, CommandError, StateMachine

failures_left = 0  # Makes a good command fail on this many peers.

class Shop(StateMachine):
    def __init__(self):
        self.stock = {"tea": 1000}

    def apply(self, command, ctx):
        global failures_left
        if failures_left:
            failures_left -= 1
            raise OSError("busy")
        self.stock[command] -= 1
        return self.stock[command]

    def query(self, query):
        return self.stock
"""
# With this seed, a leads. A bad command stops a and then c, so b never learns that it was committed.
START = "cluster = Cluster(3, machine=Shop, seed=0, {}); b = cluster['b'].group; await b.execute('tea');"
FAST = START.format("pace=20")


@pytest.fixture
def notebook(monkeypatch):
    """Yields a notebook in which the ``groupkit`` logger has no handler, as in a real one."""
    monkeypatch.setattr(logging.getLogger("groupkit"), "hasHandlers", lambda: False)
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)
    with simulated_notebook() as notebook:
        explain_mistakes(notebook.shell)
        notebook.run(SHOP)
        yield notebook


def shown(notebook):
    """Returns the notes that remain below the latest cell."""
    return [note.texts[-1] for note in notebook.notes if note.texts[-1]]


def assert_hangs(notebook, code):
    with patch("tests.simulated_notebook.MAX_CELL_SECONDS", 3), pytest.raises(TimeoutError, match="hangs"):
        notebook.run(code)


def random_cell(seed, peers):
    """Returns the options of a cluster, the calls that prepare it, and a bad write through a follower."""
    rng = random.Random(seed)
    options = f"{peers}, machine=Shop, seed={seed}, latency={rng.choice([0.002, 0.02, 0.3])}"
    setup = [
        "leader = await cluster.when().leader_elected()",
        f"writer = [peer for peer in cluster if peer.id != leader][{rng.randrange(peers - 1)}]",
        "group = writer.group",
        "await group.execute('tea')",
        rng.choice(["pass", "cluster.client(commands=['tea'], every=0.2)"]),
    ]
    write = rng.choice(["group.execute('cake')", "group.execute_many(['tea', 'cake', 'tea'])"])
    return options, setup, write


def digest_in_script(options, setup, write, until):
    lines = [f"cluster = Cluster({options})", *setup, write, f"await pass_time(cluster, {until!r})", "return cluster"]
    namespace = {"pass_time": pass_time}
    exec(SHOP + "async def main():\n    " + "\n    ".join(lines), namespace)

    async def main():
        return (await namespace["main"]()).timeline.digest()

    return groupkit.run(main)


async def pass_time(cluster, until):
    while cluster.clock.now < until:
        try:
            await cluster.clock.sleep(until - cluster.clock.now)
        except ApplyFailed:  # A client's write raises it in the code that is waiting.
            continue


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("peers", [3, 5])
@pytest.mark.parametrize("seed", seeds(60))
def test_bad_write_through_a_follower_ends_the_cell_and_does_not_change_the_run(notebook, seed, peers):
    options, setup, write = random_cell(seed, peers)
    notebook.shell.user_ns["pass_time"] = pass_time
    with pytest.raises(ApplyFailed) as raised:
        notebook.run("\n".join([f"cluster = Cluster({options}, pace=math.inf)", *setup, f"await {write}"]))

    cluster, error = notebook.peek("cluster"), raised.value
    assert isinstance(error.__cause__, KeyError) and error.commands == ("cake",) and not cluster[error.peer].alive
    has_client = bool(cluster.clients)
    has_majority = 2 * sum(peer.alive for peer in cluster) > peers
    assert has_client or not has_majority or error.peer == notebook.peek("writer.id")

    (note,) = shown(notebook)
    assert "KeyError" not in note and "`cluster.reload()`" in note  # The traceback shows the exception.

    until = round(cluster.clock.now) + 10.0
    notebook.run(f"await pass_time(cluster, {until})")
    assert cluster.timeline.digest() == digest_in_script(options, setup, write, until)


@pytest.mark.parametrize(
    "code",
    [
        "await asyncio.gather(b.execute('cake'), b.execute('tea'))",
        "write = b.execute('cake'); await cluster.clock.advance(20); await write",
        "cluster.kill('c'); await b.execute('cake')",
        "cluster.client(commands=['tea'], rate=20, peer='b'); await b.execute('cake')",
        "cluster.at(30, 'drift', 'b', 2); await b.execute('cake')",
        "task = asyncio.create_task(asyncio.sleep(3)); await b.execute('cake')",
        "write = b.execute('cake'); await cluster.clock.sleep(0.1); cluster.kill('c'); await write",
        "pass\nasync def write(): await b.execute('cake')\nawait asyncio.create_task(write())",
    ],
)
def test_cell_ends_once_nothing_can_restart_a_peer(notebook, code):
    with pytest.raises(ApplyFailed):
        notebook.run(FAST + code)
    assert "`cluster.reload()`" in shown(notebook)[-1] and "KeyError" not in "".join(shown(notebook))


def test_cell_ends_at_the_same_virtual_time_at_any_pace(notebook):
    times = set()
    for options in ("pace=5", "pace=math.inf", "pace=50, autopause=True"):
        notebook.run(
            START.format(options) + "\ntry: await b.execute('cake')\nexcept CommandError: at = cluster.clock.now"
        )
        times.add(notebook.peek("at"))
    assert len(times) == 1 and times.pop() < 10


def test_write_succeeds_if_its_commit_is_announced_after_the_majority_is_lost(notebook):
    """Only c raises, and the leader's announcement takes longer to reach b than the majority lasts."""
    notebook.run(START.format("pace=20").replace("Cluster(3", "Cluster(4") + "leader = cluster.leader()")
    notebook.run("""
writer, raiser, killed = (peer for peer in cluster if peer.id != leader)
cluster.link(leader, writer.id).latency = 0.6
await cluster.clock.advance(5)
write = writer.group.execute('tea')
await cluster[leader].group.when().committed().reaches(2)
failures_left = 1
cluster.kill(killed)
index = await write""")
    assert notebook.peek("index.result, raiser.alive") == (998, False)


RESTARTS = """
async def after_virtual_time():
    while cluster.clock.now < 30:
        await cluster.clock.sleep(1)
    cluster.recover()

async def after_wall_time():
    await asyncio.sleep(2)
    cluster.recover()

async def after_event(event):
    await event.wait()
    cluster.recover()

async def app(group):
    await cluster.clock.sleep(30)
    cluster.recover()

loop = asyncio.get_running_loop()
"""


@pytest.mark.parametrize(
    "repair",
    [
        "cluster.at(30, 'recover')",
        "cluster.at(30, 'restart', 'a')",
        "task = asyncio.create_task(after_virtual_time())",
        "task = asyncio.create_task(after_wall_time())",
        "event = asyncio.Event(); task = asyncio.create_task(after_event(event)); loop.call_later(2, event.set)",
        "cluster.on_each_peer(app)",
        "loop.call_later(2, cluster.recover)",
        "loop.call_later(2, lambda: cluster.recover())",
        "cluster.clock.sleep(30).add_done_callback(lambda _: cluster.recover())",
    ],
)
def test_write_succeeds_if_the_peers_are_restarted_after_a_temporary_exception(notebook, repair):
    notebook.run(RESTARTS)
    notebook.run(FAST + f"failures_left = 2; {repair}; index = await b.execute('tea')")
    assert notebook.peek("index.result") == 998


def test_task_that_waits_for_something_else_keeps_the_write_pending(notebook):
    notebook.run(RESTARTS + "event = asyncio.Event(); task = asyncio.create_task(after_event(event))")
    assert_hangs(notebook, FAST + "await b.execute('cake')")


@pytest.mark.parametrize(
    "wait",
    [
        "await b.execute('cake', timeout=30)",
        "await asyncio.wait_for(b.execute('cake'), 2)",
        "pass\nasync with asyncio.timeout(2): await b.execute('cake')",
    ],
)
def test_wait_with_a_timeout_ends_with_that_timeout(notebook, wait):
    with pytest.raises(TimeoutError) as raised:
        notebook.run(FAST + wait)
    assert "hangs" not in str(raised.value)
    assert sum(note.count("KeyError") for note in shown(notebook)) == 1


@pytest.mark.parametrize("future", ["asyncio.create_task(write())", "b.execute('cake')", "asyncio.shield(write())"])
def test_timer_that_cancels_the_write_counts_as_a_timeout(notebook, future):
    notebook.run("async def write(): await b.execute('cake')")
    start_timer = f"future = {future}; asyncio.get_running_loop().call_later(2, future.cancel)"
    notebook.run(f"{FAST} {start_timer}; await asyncio.wait([future])")
    assert notebook.peek("future.cancelled()")


@pytest.mark.parametrize(
    ("wait", "has_raised"),
    [
        ("await b.execute('cake')", True),
        ("cluster.kill('c'); await b.execute('cake')", True),
        ("b.execute('cake'); await cluster.clock.advance(20); await cluster.when().leader_elected()", True),
        ("cluster.kill('a'); cluster.kill('c'); await cluster.when().leader_elected()", False),
    ],
)
def test_waiting_cell_is_sent_to_the_dashboard_only_if_a_restart_can_help(notebook, wait, has_raised):
    notebook.run(RESTARTS + "event = asyncio.Event(); task = asyncio.create_task(after_event(event))")
    with patch("tests.simulated_notebook.MAX_CELL_SECONDS", 10), pytest.raises(TimeoutError, match="hangs"):
        notebook.run(FAST + wait)
    *_, waiting, stopped = notebook.notes[-1].texts
    assert ("Use a dashboard" in waiting) != has_raised
    for text in (waiting, stopped):
        assert ("the state machine of a raised an exception" in text) == has_raised


def test_cell_keeps_waiting_if_the_event_loop_cannot_be_inspected(notebook):
    with patch("groupkit.runtime.notebook.background_work.can_inspect", lambda loop: False):
        assert_hangs(notebook, FAST + "await b.execute('cake')")


def test_error_gets_no_note_once_the_stopped_peers_run_again(notebook):
    notebook.run(FAST + "failures_left = 1; await b.execute('tea'); cluster.recover(); await cluster.clock.advance(5)")
    with pytest.raises(groupkit.Offline):
        notebook.run("cluster.kill('b'); await b.execute('tea')")
    assert shown(notebook) == []


def test_write_succeeds_if_only_the_leader_raises(notebook):
    notebook.run(FAST + "failures_left = 1; index = await b.execute('tea')")
    assert notebook.peek("index.result") == 998


def test_write_that_no_cell_awaits_stays_pending(notebook):
    task = "async def write(): return await b.execute('tea')\ntask = asyncio.create_task(write())"
    notebook.run(f"{FAST} failures_left = 2\n{task}")
    notebook.read(3)
    notebook.run("cluster.recover(); index = await task")
    assert notebook.peek("index.result") == 998


def test_only_the_write_that_the_cell_awaits_fails(notebook):
    notebook.run("from groupkit import ConsensusConfig\nasync def write(): await b.execute('tea')")
    start = START.format("pace=20, config=ConsensusConfig(pipelining=True)")  # Both writes reach the leader in time.
    with pytest.raises(ApplyFailed):
        notebook.run(start + "task = asyncio.create_task(write()); await b.execute('cake')")
    assert not notebook.peek("task.done()")


def test_write_that_is_in_no_stopped_peers_log_keeps_waiting(notebook):
    notebook.run(FAST + "await cluster.clock.advance(1); cluster.isolate('c'); await b.execute('tea')")
    notebook.run("await cluster.clock.advance(1); failures_left = 1; cluster.heal(); await cluster.clock.advance(5)")
    assert notebook.peek("[peer.alive for peer in cluster]") == [True, True, False]
    assert_hangs(notebook, "write = cluster['a'].group.execute('tea'); cluster.kill('b'); await write")


def test_checks_neither_end_a_step_early_nor_keep_an_idle_simulation_busy(notebook):
    notebook.run(START.format("pace=math.inf") + "write = b.execute('cake'); await cluster.clock.advance(20)")
    world = notebook.peek("cluster._run.world")
    events = world.events
    notebook.run("cluster.clock.pause(); await cluster.clock.step(10)")
    assert world.events == events + 10

    assert_hangs(notebook, "cluster.freeze('b'); cluster.clock.resume(); await asyncio.wait([write])")
    assert world.now < 100

    with pytest.raises(ApplyFailed):  # Checking four times a second until then would take hours.
        notebook.run("cluster.at(1e9, 'thaw', 'b'); await write")


@pytest.mark.parametrize(("timeout", "error"), [(10, OutcomeUnknown), (None, RuntimeError)])
def test_script_keeps_its_usual_error(monkeypatch, timeout, error):
    monkeypatch.setattr(machine_errors.oversights, "check_last", lambda check: None)
    namespace = {}
    exec(SHOP + f"async def main(): {START.format('')} await b.execute('cake', timeout={timeout})", namespace)
    with pytest.raises(error) as raised:
        groupkit.run(namespace["main"])
    assert isinstance(raised.value.__cause__, KeyError)


def test_later_error_gets_a_note_that_begins_with_the_bug(notebook):
    notebook.run(FAST + "b.execute('cake'); await cluster.clock.advance(20)")
    (first,) = notebook.notes
    with pytest.raises(groupkit.Offline):
        notebook.run("await b.execute('tea')")
    assert shown(notebook)[-1].startswith("In apply, line 16 of <cell>:")
    assert "KeyError: 'cake'\nPeers a and c have stopped" in shown(notebook)[-1]
    assert first.texts[-1].startswith("In apply")  # The note below the earlier cell stays.


def test_wait_on_a_stopped_peer_does_not_advise_recover(notebook):
    notebook.run(START.format("pace=1") + "b.execute('cake'); await cluster.clock.advance(20)")
    assert_hangs(notebook, "await cluster['a'].group.when().leader_elected()")
    assert (
        notebook.notes[0].texts[0].endswith("Interrupt this cell.\nCause: the state machine of a raised an exception.")
    )


@pytest.mark.further
def test_kernels_own_tasks_and_queued_cells_do_not_keep_the_cell_waiting(tmp_path):
    with front_end(tmp_path) as front:
        front.run(SHOP + "from groupkit import run_sync; from groupkit_widgets import Dashboard")
        for write in ("await b.execute('cake')", "run_sync(b.execute('cake'))"):
            request = front.start(f"{FAST} dashboard = Dashboard(cluster); {write}")
            front.finish(front.start("pass"))
            (error,) = front.answers(front.finish(request), "error")
            assert error["ename"] == "ApplyFailed"
            assert front.answers(request, "update_display_data")[0]["data"]["text/plain"] == ""
