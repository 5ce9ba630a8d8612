"""Tests that ``faults()`` has one period for each call that changes a setting, and names the place of each fault.

For generated calls, the expected end of a period comes from reading the settings of the cluster's links.
"""

from itertools import permutations
from random import Random

import pytest

from groupkit import Cluster, fork
from tests.helpers import virtual
from tests.seeds import seeds

PLACES = {"east": ["a", "d"], "west": ["b", "c"], "eu": ["e"]}


def rows(frame, *columns):
    return frame[list(columns)].astype(object).fillna("").values.tolist()


async def faults_after(*calls, places=PLACES, seconds=2):
    cluster = Cluster(5, places=places)
    for time, *call in calls:
        named = call.pop() if isinstance(call[-1], dict) else {}
        cluster.at(time, *call, **named)
    await cluster.clock.advance(seconds)
    return cluster.timeline


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(20))
@virtual
async def test_each_call_is_one_row_that_lasts_while_any_link_has_its_value(seed):
    random, cluster = Random(seed), Cluster(5, places=PLACES)
    expected = {}  # by value, which is different in each call
    for step in range(8):
        setting, value = random.choice(["loss", "latency"]), 0.1 + step / 100
        first, second = random.sample(sorted(PLACES), 2)
        where = random.choice([{}, {"peer": first}, {"peer": PLACES[first][-1]}, {"between": (first, second)}])
        getattr(cluster, f"set_{setting}")(value, **where)
        expected[value] = [f"set_{setting}", first if where else "", step / 8, None, None]
        if random.random() < 0.2:
            cluster.recover()
        links = [cluster.link(*pair) for pair in permutations("abcde", 2)]
        in_effect = {value for link in links for value in (link.loss, link.latency[0])}
        for value, row in expected.items():
            if row[-1] is not False:
                row[-2:] = (1, True) if value in in_effect else (step / 8, False)
        await cluster.clock.advance(1 / 8)

    faults = cluster.timeline.faults()
    periods = faults[faults.args.str.startswith("0.1")]
    assert rows(periods, "verb", "place", "start", "end", "open") == list(expected.values())
    assert not faults.drop(periods.index).duration.any()


@virtual
async def test_repairs_single_directions_and_drifts_have_their_own_rows():
    run = await faults_after(
        (0.125, "set_loss", 0.2), (0.25, "set_loss", 0),
        (0.375, "set_latency", 0.1, "a"), (0.375, "set_latency", 0.1, "c"), (0.5, "set_latency", None, "east"),
        (0.625, "link", "a", "b", "loss", 0.5), (0.625, "link", "a", "c", "reorder", 0.5),
        (0.75, "drift", "e", 2), (0.875, "drift", "e", 1), (1, "set_latency", None),
    )  # fmt: skip
    assert rows(run.faults(), "verb", "peer", "args", "start", "end") == [
        ["set_loss", "", "0.2", 0.125, 0.25],
        ["set_loss", "", "0.0", 0.25, 0.25],
        ["set_latency", "a", "0.1, 0.1", 0.375, 1],
        ["set_latency", "c", "0.1, 0.1", 0.375, 1],
        ["set_latency", "", "", 0.5, 0.5],
        ["link", "a", "'b', 'loss', 0.5", 0.625, 2],
        ["link", "a", "'c', 'reorder', 0.5", 0.625, 2],
        ["drift", "e", "2.0", 0.75, 0.875],
        ["drift", "e", "1.0", 0.875, 0.875],
        ["set_latency", "", "", 1, 1],
    ]


@virtual
async def test_recover_and_an_excerpt_keep_the_links_of_a_place_in_one_row():
    run = await faults_after((0.5, "set_loss", 0.2, "west"), (0.5, "set_latency", 0.3, "east"), (1.5, "recover"))
    assert rows(run.between(1).faults(), "verb", "place", "args", "start", "end") == [
        ["set_latency", "east", "0.3, 0.3", 1, 1.5],
        ["set_loss", "west", "0.2", 1, 1.5],
        ["set_latency", "", "", 1.5, 1.5],
        ["set_loss", "west", "0.0", 1.5, 1.5],
    ]


@virtual
async def test_place_column_has_the_first_end_and_args_the_second():
    run = await faults_after(
        (0, "kill", "east"), (0, "isolate", "west"), (0.5, "heal", "west"), (1, "cut", "c", "east", True),
        (1, "set_loss", 0.1, {"between": ("west", "eu")}), (1, "set_loss", 0.2, "eu"), (1, "partition", "west"),
        (1.25, "partition", ["a"]), (1.25, "partition", ["east", "eu"]), (1.5, "heal"),
    )  # fmt: skip
    assert rows(run.faults(), "verb", "peer", "place", "args", "end") == [
        ["kill", "a", "east", "", 2],
        ["kill", "d", "east", "", 2],
        ["isolate", "", "west", "", 0.5],
        ["heal", "", "west", "", 0.5],
        ["cut", "c", "west", "'east', 'one way'", 1.5],
        ["set_loss", "", "west", "0.1, 'eu'", 1],
        ["set_loss", "e", "eu", "0.2", 2],
        ["partition", "", "west", "b c | a d e", 1.25],
        ["partition", "", "", "a | b c d e", 1.25],
        ["partition", "", "", "a d e | b c", 1.5],
        ["heal", "", "", "", 1.5],
    ]
    assert "place" not in Cluster(3).timeline.faults()


@pytest.mark.parametrize("place", ["east", "west"])
@virtual
async def test_with_two_places_the_row_has_the_one_that_was_named(place):
    calls = [(0, "isolate", place), (0, "isolate", place), (0, "set_loss", 0.1, place)]
    run = await faults_after(*calls, places={"east": ["a", "b", "c"], "west": ["d", "e"]}, seconds=0.1)
    assert rows(run.faults(), "verb", "place") == [["isolate", place], ["set_loss", place]]


@virtual
async def test_outages_and_their_phases_refer_to_the_labels_of_the_rows():
    run = await faults_after((1, "set_loss", 0), (4, "set_loss", 1), seconds=6)
    [labels] = run.outages().faults
    assert rows(run.faults().loc[labels], "verb", "start") == [["set_loss", 4]]
    assert run.downtime().faults.tolist() == run.explain().phases.faults.tolist() == [labels]


@virtual
async def test_fork_leaves_out_a_loss_by_its_row_and_points_a_query_for_link_rows_to_it():
    run = await faults_after((0.5, "set_loss", 0.5))
    other = fork(run, without=run.faults().query("verb == 'set_loss'"))
    await other.clock.advance(1)
    assert other.timeline.faults().empty and "without the set_loss at 0.5 s." in other.timeline.origin
    origin = fork(run, without=run.faults().query("verb == 'link'")).timeline.origin
    assert "No fault is left out" in origin and "'set_loss'" in origin and "'link'" not in origin


@virtual
async def test_latency_below_the_usual_one_is_a_period_too():
    run = await faults_after((0.5, "set_latency", 0.001, "eu"), seconds=1)
    assert rows(run.faults(), "args", "duration", "open") == [["0.001, 0.001", 0.5, True]]
    assert "without the set_latency of eu at 0.5 s." in fork(run, without=run.faults()).timeline.origin
