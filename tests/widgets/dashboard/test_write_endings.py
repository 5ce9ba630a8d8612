"""Tests that slow motion follows a write to its outcome.

``Audience`` compares each sentence with the logs and with the client's result. The expected endings are written by
hand.
"""

import asyncio

import pytest

from groupkit import Counter, OutcomeUnknown
from groupkit_widgets.dashboard.slow_motion import slow_motion_of
from tests.fake_time import in_wall_time
from tests.widgets.dashboard.audience import Audience
from tests.widgets.dashboard.scene_scenarios import add, assert_story, ignore_outcome, to_the_end

# In each scenario, d is the initial leader. A scenario returns the client's future.


async def until_d_has_the_entry(cluster):
    while not len(cluster["d"].node.log):
        await cluster.clock.advance(0.001)


async def committed(cluster):
    return add(cluster, 3, "b")


async def committed_by_a_later_leader(cluster):
    write = add(cluster, 3)
    await cluster.clock.advance(0.016)
    cluster.kill("d")
    return write


async def replaced(cluster):
    cluster.isolate("d")
    write = add(cluster, 3, "d")
    cluster.kill("d")
    await cluster.clock.advance(4)
    cluster.recover()
    return write


async def replaced_while_the_client_waits(cluster):
    cluster.isolate("d")
    write = add(cluster, 3, "d")
    await cluster.clock.advance(6)
    cluster.heal()
    return write


async def retried(cluster):
    write = add(cluster, 3, "b")
    cluster.kill("d")
    return write


async def retried_although_the_new_leader_has_it(cluster):
    cluster.cut("d", "b", one_way=True)
    write = add(cluster, 3, "b")
    await cluster.clock.advance(0.031)
    cluster.kill("d")
    return write


async def given_up(cluster):
    cluster.kill("a", "c", "e")
    write = add(cluster, 3, "b")
    await until_d_has_the_entry(cluster)
    cluster.isolate("d")
    await cluster.clock.advance(12)
    return write


async def timed_out_and_committed(cluster):
    write = cluster["d"].group.execute(Counter.Increment(3), timeout=0.001)
    ignore_outcome(write)
    return write


# Each value holds a fragment of each of the last captions, the client's error, and the final value of the counter.
CASES = {
    committed: ("received|added|majority of the logs|tells|+3 is committed. The client at b got the result 3.", "", 3),
    committed_by_a_later_leader: (
        "has won|empty entry|tries to commit it|survived the change of leader: a committed it in term 2. "
        "The client cannot know that the write succeeded, because its peer d went down.",
        "OutcomeUnknown",
        3,
    ),
    replaced: (
        "replaced +3|later leader e replaces it. The client cannot know that the write failed",
        "OutcomeUnknown",
        0,
    ),
    replaced_while_the_client_waits: ("replaces it. The client at d was told that the write failed.", "CommandLost", 0),
    retried: (
        "has won|sends the write again to e|added +3|majority|tells|applied only once. "
        "The client at b got the result 3.",
        "",
        3,
    ),
    retried_although_the_new_leader_has_it: ("applied only once. The client at b got the result 3.", "", 3),
    given_up: ("log of d, and may still be committed. The client at b gave up, so it cannot know", "OutcomeUnknown", 0),
    timed_out_and_committed: ("+3 is committed. The client at d gave up", "OutcomeUnknownTimeout", 3),
}


@pytest.mark.further
@pytest.mark.parametrize("case", CASES)
def test_slow_motion_captions_of_a_write_end_with_the_outcome_of_its_entry_and_the_clients_result(case):
    story, error, value = CASES[case]

    async def main(_):
        audience = Audience(seed=7)
        cluster = await audience.begin()
        write = await case(cluster)
        sentences = await to_the_end(audience)
        assert_story(sentences[-len(story.split("|")) :], story)
        assert (type(write.exception()).__name__ if write.exception() else "") == error
        assert cluster["b"].group.query(Counter.Value(), "weak").result().result == value

    in_wall_time(main)


@pytest.mark.further
def test_final_slow_motion_caption_of_a_write_stays_visible_without_slowing_the_clock():
    async def main(_):
        audience = Audience(3)
        add(await audience.begin(), 3)
        *_, ending = await to_the_end(audience)
        assert "got the result 3" in ending and await audience.watch(10) == ([ending], 0)

    in_wall_time(main)


@pytest.mark.further
def test_figure_8_slow_motion_follows_a_write_whose_entry_outlives_a_leader_that_lacks_it():
    async def main(_):
        audience = Audience(3, seed=7)
        cluster = await audience.begin()
        first = cluster.leader()
        write = add(cluster, 3)
        cluster.kill(first)
        assert (await to_the_end(audience))[-1].startswith(f"+3 is in the log of {first}, and may still be committed")

        cluster.kill(cluster.leader())
        cluster.restart(first)
        assert f"survived the change of leader: {first} committed it" in (await to_the_end(audience))[-1]
        assert isinstance(write.exception(), OutcomeUnknown)

    in_wall_time(main)


@pytest.mark.further
def test_log_repair_caption_describes_a_retried_write_as_the_same_write():
    async def main(_):
        audience = Audience(seed=7)
        cluster = await audience.begin()
        add(cluster, 3, "b")
        await until_d_has_the_entry(cluster)
        cluster.isolate("d")
        await cluster.clock.advance(6)
        cluster.heal()
        assert "has the same write, sent again in term 2" in (await to_the_end(audience))[0]

    in_wall_time(main)


@pytest.mark.further
def test_slow_motion_caption_of_a_fire_and_forget_write_does_not_mention_a_waiting_client():
    async def main(_):
        cluster = await Audience(3).begin()
        leader = cluster.leader()
        await cluster[leader].group.feed(Counter.Increment(3))
        await asyncio.sleep(25)
        assert slow_motion_of(cluster).sentence().text == "+3 is committed."

    in_wall_time(main)
