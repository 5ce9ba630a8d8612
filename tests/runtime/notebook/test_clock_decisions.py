"""Tests when a clock with autopause runs, waits and skips, using simulated cells and wall time.

Expected times follow from the manual: the pace is 1, and a cluster settles after 3 s without a change. The expected run
of a hurried reader is that of a patient one. ``test_autopause.py`` repeats the main cases in a real kernel.
"""

import itertools
import logging
import random
import re

import pytest
from pytest import approx

from groupkit.cluster.network import run_of
from groupkit.runtime.notebook.cells import CELLS as CELL_TRACKING
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook

CREATE = """
cluster = Cluster(3, machine=Counter, seed=7, autopause=True)

async def write(peer):
    while True:
        with contextlib.suppress(CommandError):
            await cluster[peer].group.execute(ADD, timeout=2)
        await cluster.clock.sleep(0.7)

async def app(group):
    await asyncio.Event().wait()
"""
ACT = "cluster.clock.resume()"  # Starts a play-out of exactly 3 s.
INSPECTOR = {"store_history": False}
on_both_kernels = pytest.mark.parametrize("notebook", [True, False], indirect=True, ids=["adapted", "not adapted"])


@pytest.fixture
def notebook(request):
    """A notebook whose cluster has elected ``a``, and is waiting."""
    with simulated_notebook(is_adapted=getattr(request, "param", True)) as notebook:
        notebook.run(CREATE)
        notebook.read_at_high_pace()
        yield notebook


def stopwatch(notebook, name="cluster"):
    """Returns a function that returns the virtual seconds since this call."""
    clock = notebook.peek(name).clock
    start = clock.now
    return lambda: clock.now - start


def autopause_of(notebook):
    return run_of(notebook.peek("cluster")).pump.autopause


# -- what lets time pass


@pytest.mark.parametrize(
    ("cell", "during", "after"),
    [
        ("cluster.leader()", 0, 0),
        ("await cluster['a'].group.query(Counter.Value(), 'weak')", 0, 0),
        ("other = Cluster(1, autopause=True); await other.clock.sleep(2); await other.clock.sleep(2)", 0, 0),
        ("cluster.kill('a'); cluster.clock.pause(until='await')", 0, 0),
        ("cluster.clock.autopause = True", 0, 0),
        ("await asyncio.sleep(2)", 2, 0),
        ("await cluster.clock.settle()", 3, 0),
        (f"await cluster.clock.settle(); {ACT}", 3, 3),
        ("await cluster.clock.sleep(1)", 1, 3),
        ("await cluster.when().leader_elected()", 0, 3),
        ("cluster.on_leader(app)", 0, 3),
        ("cluster.at(2, lambda: None)", 0, 5),
    ],
)
def test_clock_runs_while_a_cell_awaits_and_plays_out_only_if_the_cell_has_acted(notebook, cell, during, after):
    elapsed = stopwatch(notebook)
    notebook.run(cell)
    assert elapsed() == approx(during, abs=0.01)
    notebook.read()
    assert elapsed() == approx(during + after, abs=0.01)
    assert notebook.notes == []


@on_both_kernels
@pytest.mark.parametrize("way", ["run", "click"])
def test_play_out_follows_the_wall_clock_and_does_not_make_up_for_the_reading_time(notebook, way):
    elapsed = stopwatch(notebook)
    getattr(notebook, way)(ACT if way == "run" else "cluster.on_leader(app)")
    for second in range(1, 6):
        notebook.read(1.001)
        assert elapsed() == approx(min(second, 3), abs=0.01)
        assert autopause_of(notebook).is_idle is (second >= 3)
        assert run_of(notebook.peek("cluster")).pump.is_stopped is (second >= 3)


def test_clock_starts_when_a_cell_goes_on_from_another_cluster_to_something_else(notebook):
    elapsed = stopwatch(notebook)
    notebook.run("other = Cluster(1, autopause=True); await other.clock.sleep(5); await asyncio.sleep(2)")
    assert elapsed() == approx(2, abs=0.26)


@pytest.mark.parametrize("way", ["run", "click"])
def test_endless_task_gets_one_play_out(notebook, way):
    elapsed = stopwatch(notebook)
    getattr(notebook, way)("task = asyncio.create_task(write('b'))")
    notebook.read()
    notebook.run("pass")
    notebook.read()
    assert 3 <= elapsed() <= 4  # The followers learn of the first commit with the next heartbeat.
    assert notebook.peek("cluster['b'].group.committed()") in (4, 5, 6)


def test_cell_that_settles_replaces_the_play_out_of_an_earlier_paused_cell(notebook):
    elapsed = stopwatch(notebook)
    notebook.run("cluster.clock.pause()")
    autopause_of(notebook).play_out(20)
    notebook.run("cluster.clock.resume(); await cluster.clock.settle()")
    notebook.read()
    assert elapsed() == approx(3)


def test_play_out_at_an_infinite_pace_takes_no_wall_time_and_then_waits(notebook):
    elapsed = stopwatch(notebook)
    notebook.run("cluster.clock.pace = math.inf; await cluster.clock.sleep(10)")
    notebook.read(0.01)
    assert elapsed() == approx(13)
    assert autopause_of(notebook).is_idle


def test_silent_request_can_await_the_cluster(notebook):
    assert notebook.run("await cluster.clock.sleep(10)", silent=True) == approx(10, abs=0.01)


def test_paused_clock_is_not_shown_as_waiting_and_steps_past_the_end_of_a_play_out(notebook):
    notebook.run("cluster.clock.pause()")
    assert not autopause_of(notebook).is_idle
    events = notebook.peek("cluster.recorder.events()")
    autopause_of(notebook).play_out(0.5)
    notebook.run("cluster.clock.step(60)")
    notebook.run("pass")
    assert notebook.peek("cluster.recorder.events()") == events + 60


def test_clock_keeps_running_with_one_note_if_cells_cannot_be_followed(notebook, monkeypatch):
    monkeypatch.setattr(CELL_TRACKING, "lost", "a name is gone")
    notebook.run("plain, other = Cluster(1), Cluster(1, autopause=True); other.clock.autopause = True")
    (note,) = notebook.notes
    assert "The clock keeps running" in note.texts[0]
    notebook.read(20)
    assert notebook.peek("other.clock.now") == approx(20, abs=0.01)


def test_click_during_a_play_out_starts_it_again(notebook):
    elapsed = stopwatch(notebook)
    notebook.run(ACT)
    notebook.read(2)
    notebook.click("cluster.on_leader(app)")
    notebook.read()
    assert elapsed() == approx(5, abs=0.01)


def test_dashboard_runs_the_clock_for_a_given_time_or_while_any_of_its_conditions_holds(notebook):
    elapsed, autopause = stopwatch(notebook), autopause_of(notebook)
    autopause.play_out(5)
    notebook.read()
    assert elapsed() == approx(5)
    autopause.run_while(lambda: elapsed() < 12)
    autopause.run_while(lambda: elapsed() < 7)
    notebook.read()
    assert elapsed() == approx(12, abs=0.26)


def test_clock_runs_freely_and_records_stalls_only_while_autopause_is_off(notebook):
    compute = "await cluster.clock.sleep(1); asyncio.get_running_loop().block(1); await cluster.clock.sleep(1)"
    stalls = "sum(row[1] == 'stall' for row in cluster.recorder.rows)"
    notebook.run(compute)
    assert notebook.peek(stalls) == 0
    notebook.run(f"cluster.clock.autopause = False; {compute}")
    assert notebook.peek(stalls) == 1
    elapsed = stopwatch(notebook)
    notebook.read(10)
    notebook.run("cluster.clock.autopause = True")
    notebook.read()
    assert elapsed() == approx(13, abs=0.01)


@pytest.mark.parametrize("call", ["fork", "replay"])
@pytest.mark.parametrize(("option", "seconds"), [("", 10), ("autopause=True", 3)])
def test_fork_or_replay_starts_paused_and_waits_between_cells_only_if_asked(notebook, call, option, seconds):
    notebook.run(f"other = {call}(cluster.timeline, {option})")
    elapsed = stopwatch(notebook, "other")
    notebook.read(10)
    notebook.run("other.clock.resume()")
    notebook.read(10)
    assert elapsed() == approx(seconds, abs=0.01)
    with pytest.raises(TypeError, match="autopause"):
        notebook.run(f"{call}(cluster.timeline, autopause='no')")


# -- awaiting what an earlier cell has started

HELPERS = """
async def awaiting(future):
    await future

async def in_group(future):
    async with asyncio.TaskGroup() as group:
        group.create_task(awaiting(future))
"""
WRAPPERS = [
    "asyncio.gather({})",
    "asyncio.shield({})",
    "asyncio.create_task(awaiting({}))",
    "asyncio.create_task(in_group({}))",
    "asyncio.create_task(asyncio.wait([{}]))",
    "asyncio.create_task(asyncio.wait_for({}, 500))",
]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("outer", WRAPPERS)
def test_earlier_cells_combination_of_waits_ends_a_pause_and_plays_out_only_once_it_is_awaited(notebook, outer):
    notebook.run(HELPERS)
    for inner in WRAPPERS:
        elapsed = stopwatch(notebook)
        notebook.run(f"later = {outer.format(inner.format('cluster.clock.sleep(4)'))}")
        notebook.run("cluster.clock.pause(until='await'); await asyncio.sleep(1)")
        assert elapsed() == approx(3), inner
        notebook.run("await later")
        notebook.read(5)
        assert elapsed() == approx(4 + 3), inner


@pytest.mark.parametrize(
    ("cell", "stays_paused"),
    [
        ("await cluster.when().leader_elected()", False),
        ("await asyncio.create_task(awaiting(cluster.when().leader_elected()))", False),
        ("task = asyncio.create_task(awaiting(cluster.when().leader_elected())); await asyncio.sleep(1)", True),
        ("task = asyncio.create_task(write('b')); await asyncio.sleep(1)", True),
        ("cluster.clock.sleep(9).add_done_callback(id); await asyncio.sleep(1)", True),
        ("await cluster.clock.advance(1)", True),
    ],
)
def test_pause_until_await_ends_only_if_the_cell_itself_waits_for_the_cluster(notebook, cell, stays_paused):
    notebook.run(f"{HELPERS}cluster.clock.pause(until='await')")
    notebook.run(cell)
    assert notebook.peek("cluster.clock.paused") is stays_paused


def test_as_completed_ends_a_pause_until_await(notebook):
    notebook.run("cluster.clock.pause(until='await')")
    assert notebook.run("for one in asyncio.as_completed([cluster.clock.sleep(2)]): await one") == approx(2, abs=0.01)


def test_background_gather_is_not_the_cells_even_if_all_contexts_share_one_request_as_in_ipykernel_6(notebook):
    notebook.shell.get_parent = lambda: {"header": {"msg_id": "latest"}}
    notebook.run("both = asyncio.gather(cluster.clock.sleep(50), return_exceptions=True)")
    notebook.read()
    elapsed = stopwatch(notebook)
    notebook.run("other = Cluster(1, autopause=True); await other.clock.sleep(5)")
    assert elapsed() == 0


def test_kept_change_of_the_commit_index_is_not_confused_with_one_of_the_log(notebook):
    notebook.run("cluster.isolate('a'); group = cluster['a'].group; await group.feed(ADD)")
    notebook.run("await cluster['b'].group.execute(ADD)")
    notebook.run("cluster.heal()")
    with pytest.raises(TimeoutError, match="committed"):
        notebook.run("await group.when().committed().reverted(timeout=1)")
    assert notebook.run("await group.when().log().reverted(timeout=1)") < 0.01


# -- skipping

CELLS = [
    "cluster.kill(cluster.leader() or 'a')",
    "cluster.recover()",
    "cluster.at(4, 'freeze', 'c')",
    "task = asyncio.create_task(write('b'))",
    "await cluster.clock.sleep(1.1); cluster.isolate('c')",
    "cluster.clock.advance(7)",
    "await cluster.clock.settle()",
    "cluster.kill('b'); cluster.clock.pause(until='await')",
]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(3))
def test_same_cells_give_the_same_run_with_any_reading_times_and_a_variable_inspector(seed):
    chance = random.Random(seed)
    cells, runs = [CREATE, *chance.sample(CELLS, k=6), "pass"], []
    for reading_times in ([40], [0, 0.3, 1.7]):
        with simulated_notebook() as notebook:
            for cell in cells:
                notebook.run(cell)
                notebook.read(chance.choice(reading_times))
                notebook.run("repr(cluster.clock)", **INSPECTOR)
            runs.append(notebook.peek("cluster.clock.now, cluster.timeline.digest()"))
    assert runs[0] == runs[1], cells


@pytest.mark.further(main=1)
@on_both_kernels
def test_every_request_skips_a_play_out_except_a_silent_one_and_an_inspectors_during_the_users(notebook):
    requests = {
        "cell": {},
        "cell without history": {"store_history": False, "cell_id": "1"},
        "Voila": {"store_history": False, "allow_stdin": False},
        "inspector": INSPECTOR,
    }
    for first, second in itertools.product([*requests, "click"], [*requests, "silent"]):
        elapsed = stopwatch(notebook)
        if first == "click":
            notebook.click(ACT)
        else:
            notebook.run(ACT, **requests[first])
        notebook.read(1)
        assert notebook.run("pass", **requests.get(second, {"silent": True})) < 0.01
        is_spared = second == "silent" or (second == "inspector" and first != "inspector")
        assert elapsed() == approx(1 if is_spared else 3, abs=0.01), (first, second)
        notebook.read(3)
        assert (elapsed(), notebook.notes) == (approx(3), [])


@on_both_kernels
def test_front_end_that_sends_its_cells_as_an_inspector_does_skips_their_play_outs(notebook):
    elapsed = stopwatch(notebook)
    for _ in range(3):
        notebook.run(ACT, **INSPECTOR)
    assert elapsed() == approx(6, abs=0.01)


@on_both_kernels
def test_skipped_time_is_reported_until_the_next_click(notebook):
    notebook.run(ACT)
    notebook.run("pass")
    assert autopause_of(notebook).skipped_seconds == approx(3, abs=0.01)
    notebook.read()
    notebook.click(ACT)
    assert autopause_of(notebook).skipped_seconds == 0


@pytest.mark.parametrize("notebook", [False], indirect=True)
def test_kernel_that_is_not_adapted_explains_why_it_cannot_skip_while_a_task_waits(notebook):
    elapsed = stopwatch(notebook)
    notebook.run("task = asyncio.create_task(write('b'))")
    notebook.read(1)
    notebook.run("pass")
    (note,) = notebook.notes
    assert "await cluster.clock.settle()" in note.texts[0]
    assert elapsed() == approx(1, abs=0.01)


def start_slow_play_out(notebook, seconds):
    """Starts a play-out in which each of the first ``seconds`` virtual seconds takes a wall second to simulate."""
    notebook.run(f"""
for quarter in range({seconds} * 4):
    cluster.at((quarter + 1) / 4, lambda: asyncio.get_running_loop().block(0.25))""")


@on_both_kernels
def test_slow_skip_shows_its_progress_after_two_seconds_and_runs_to_its_end(notebook):
    events_before = notebook.peek("cluster.recorder.events()")
    start_slow_play_out(notebook, 20)
    notebook.run("pass")
    (note,) = notebook.notes
    *progress, last = note.texts
    assert 2 <= note.delay <= 2.6
    assert all("press the stop button" in text for text in progress)
    assert {int(re.search(r"so far: (\d+)", text)[1]) for text in progress} >= set(range(3, 20))
    events = notebook.peek("cluster.recorder.events()") - events_before
    assert last == f"Finished the play-out after 23.000 s of virtual time and {events:,} events."


@pytest.mark.parametrize(
    ("seconds", "is_batch", "level"),
    [(1, False, logging.WARNING), (5, True, logging.WARNING), (5, False, logging.ERROR)],
)
def test_skip_has_no_note_if_it_is_quick_or_in_a_batch_run_or_hints_are_off(notebook, caplog, seconds, is_batch, level):
    caplog.set_level(level, "groupkit")
    start_slow_play_out(notebook, seconds)
    assert notebook.run("pass", allow_stdin=not is_batch) >= seconds
    assert notebook.notes == []


@pytest.mark.parametrize(("notebook", "cell_runs"), [(True, False), (False, True)], indirect=["notebook"])
@pytest.mark.parametrize("with_advance", [False, True])
def test_stop_button_abandons_a_slow_skip(notebook, cell_runs, with_advance):
    elapsed, cluster = stopwatch(notebook), notebook.peek("cluster")
    start_slow_play_out(notebook, 20)
    cluster.at(5, notebook.press_stop)
    if with_advance:
        cluster.clock.advance(20)
    if cell_runs:
        notebook.run("pass")
    else:
        with pytest.raises(KeyboardInterrupt):
            notebook.run("pass")
    assert notebook.notes[0].texts[-1].startswith("Stopped the play-out after 5.000 s")
    notebook.read()
    notebook.run("pass")
    assert elapsed() == approx(5)


def test_cluster_that_closes_during_a_skip_lets_the_cell_start(notebook):
    notebook.run("cluster.at(2, lambda: cluster.close())")
    assert notebook.run("pass") < 0.01
