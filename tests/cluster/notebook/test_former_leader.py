"""Tests what follows a failed request: its traceback, and the note about a leader that has stepped down.

Expected times come from ``timeline.leadership()``, and expected reasons from the fault that each test causes.
"""

import asyncio
import traceback

import pytest

from groupkit import Cluster, CommandError, Counter, GroupTerminated, QueryError, run
from groupkit.cluster.notebook.former_leader import why_stepped_down
from tests.front_end import front_end
from tests.helpers import led, others, virtual
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook

ONE = Counter.Increment(1)


async def first_change(group):
    async for _ in group.when():
        pass


@pytest.mark.further(main=3)
@pytest.mark.parametrize("has_failed_already", [False, True])
@pytest.mark.parametrize(
    "call",
    [
        lambda group: group.execute(ONE),
        lambda group: group.feed_many([ONE], timeout=1),
        lambda group: group.query(Counter.Value(), timeout=1),
        lambda group: group.when().leader_changed(timeout=1),
        lambda group: asyncio.gather(group.execute(ONE, timeout=1)),
    ],
)
@virtual
async def test_traceback_of_an_awaited_error_ends_at_the_await(call, has_failed_already):
    cluster, leader = await led(machine=Counter)
    cluster.isolate(leader)
    await cluster.clock.advance(5)
    future = call(cluster[leader].group)
    if has_failed_already:
        await cluster.clock.advance(60)
    with pytest.raises((CommandError, TimeoutError)) as caught:
        await future
    assert [frame.filename for frame in traceback.extract_tb(caught.tb)] == [__file__]


@virtual
async def test_traceback_of_an_error_in_async_for_ends_at_the_loop():
    cluster, leader = await led()
    task = asyncio.create_task(first_change(cluster[leader].group))
    await cluster.clock.sleep(1)
    cluster.close()
    with pytest.raises(GroupTerminated) as caught:
        await task
    assert {frame.filename for frame in traceback.extract_tb(caught.tb)} == {__file__}


@pytest.mark.slow(main=4)
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("fault", ["isolate", "remove", "crash", "follow"])
def test_step_down_is_explained_only_while_the_peer_knows_no_later_leader(fault, seed):
    async def main():
        cluster = Cluster(3, seed=seed)
        leader = await cluster.when().leader_elected()
        if fault == "remove":
            await cluster[leader].group.remove_voter(leader)
        cluster.isolate(leader)
        await cluster.clock.advance(8)
        if fault == "crash":
            cluster.kill(leader)
            cluster.restart(leader)
        elif fault == "follow":
            cluster.heal()
            await cluster.clock.advance(5)
            cluster.isolate(leader)
        await cluster.clock.advance(8)

        first = cluster.timeline.leadership().iloc[0]
        start = f"{leader} was the leader of term {first.term}, but stepped down at {first.end:.1f} s because it "
        text = why_stepped_down(cluster.recorder.rows, leader)
        if fault in ("crash", "follow"):
            assert text == ""
        else:
            assert text.startswith(start + ("was removed" if fault == "remove" else "had not heard from a majority"))
            assert ("put both calls in one cell" in text) is (fault != "remove")
        assert [why_stepped_down(cluster.recorder.rows, peer) for peer in others(cluster, leader)] == ["", ""]

    run(main)


@virtual
async def test_step_down_explanation_names_the_later_term_that_deposed_the_leader():
    cluster, leader = await led()
    cluster[leader].group.transfer_leadership(others(cluster, leader)[0])
    await cluster[leader].group.when().is_follower()
    assert why_stepped_down(cluster.recorder.rows, leader).endswith("because it learned that term 2 had begun.")


@pytest.fixture
def stranded():
    """A notebook in which ``group`` belongs to ``a``, which was the leader until it was isolated."""
    with simulated_notebook() as notebook:
        notebook.run("cluster = Cluster(3, machine=Counter, seed=7, autopause=True); group = cluster['a'].group")
        notebook.run("cluster.isolate('a')")
        yield notebook


ADVICE = {"execute(ADD)": "put both calls in one cell", "query(Counter.Value())": 'consistency="weak"'}


@pytest.mark.further(main=1)
@pytest.mark.parametrize("call", ADVICE)
def test_request_to_a_stranded_leader_gets_its_advice_immediately_and_once_per_cell(stranded, call):
    for _ in range(2):
        with pytest.raises((CommandError, QueryError)):
            stranded.run(f"group.{call}; await group.{call}")
        (note,) = [note for note in stranded.notes if note.texts[0].startswith("a was the leader of term 1")]
        assert note.delay < 0.01
        assert [advice for advice in ADVICE.values() if advice in note.texts[0]] == [ADVICE[call]]


@pytest.mark.parametrize("call", ADVICE)
def test_request_to_a_stranded_leader_keeps_waiting_and_succeeds_after_a_heal(stranded, call):
    assert stranded.run(f"cluster.at(1, 'heal'); await group.{call}") > 1
    assert ADVICE[call] in stranded.notes[0].texts[0]


@pytest.mark.parametrize("call", ADVICE)
def test_advice_follows_the_error_of_an_earlier_cells_request(stranded, call):
    stranded.run(f"request = group.{call}")
    with pytest.raises((CommandError, QueryError)):
        stranded.run("await request")
    assert ADVICE[call] in stranded.notes[-1].texts[0]


@pytest.mark.further(main=2)
@pytest.mark.parametrize(
    "cell",
    [
        "cluster.heal(); await group.execute(ADD)",
        "await group.query(Counter.Value(), consistency='weak')",
        "other = replay(cluster.timeline)",
        "cluster.at(1, lambda: group.execute(ADD) is None); await cluster.clock.sleep(2)",
        "cluster.random_faults(); group.execute(ADD)",
        "cluster.freeze('a'); group.execute(ADD)",
        "other = Cluster(3, machine=Counter); other.isolate('a'); other['a'].group.execute(ADD)",
    ],
)
def test_request_gets_no_advice_about_a_stranded_leader_where_it_would_not_help(stranded, cell):
    stranded.run("group.execute(ADD)")
    stranded.run(cell)
    assert stranded.notes == []


OWN_CLUSTER = """
async def trial():
    own = Cluster(3, machine=Counter, seed=7, pace=math.inf)
    group = own[await own.when().leader_elected()].group
    own.isolate(group.peer_id())
    await own.clock.advance(5)
    await group.{call}
"""


@pytest.mark.parametrize("call", ADVICE)
def test_cluster_inside_a_function_gets_a_note_only_if_its_error_ends_the_cell(call):
    with simulated_notebook() as notebook:
        notebook.run(OWN_CLUSTER.format(call=call))
        notebook.run("with contextlib.suppress(CommandError, QueryError): await trial()")
        assert notebook.notes == []
        with pytest.raises((CommandError, QueryError)):
            notebook.run("await trial()")
        (note,) = notebook.notes
        assert note.texts[0].startswith("a was the leader of term 1")


@pytest.mark.slow
def test_notebook_notes_at_a_request_or_else_below_its_uncaught_error_that_the_leader_stepped_down(tmp_path):
    with front_end(tmp_path) as front:
        front.run("""
from groupkit import Cluster, Counter, Offline
cluster, ONE = Cluster(3, machine=Counter, seed=7, pace=float("inf")), Counter.Increment(1)
group = cluster[await cluster.when().leader_elected()].group
cluster.isolate("a")
await cluster.clock.advance(5)
failed_earlier = group.execute(ONE)
await cluster.clock.advance(60)""")
        for code in ("await group.execute(ONE)", "await group.feed(ONE, timeout=1)", "await failed_earlier"):
            request = front.finish(front.start(code))
            outputs = front.answers(request, "error", "display_data", "stream")
            error, note = outputs if code == "await failed_earlier" else reversed(outputs)
            assert error["evalue"].endswith("Trying again is safe")
            assert "futures.py" not in "".join(error["traceback"])
            assert "stepped down" not in "".join(error["traceback"])
            assert note["data"]["text/plain"].startswith("a was the leader of term 1, but stepped down at ")
        assert front.run("try: await failed_earlier\nexcept Offline as error: kept = error") == ""
        assert front.text(front.finish(front.start("1 / 0"))) == "ZeroDivisionError: division by zero"
