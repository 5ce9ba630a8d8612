"""Tests that a bar's fields agree with the injected faults, even if peers' names resemble parts of labels."""

import asyncio
from random import Random

import pytest

from groupkit import Cluster
from groupkit.timeline.content.bars.bar import LEADERLESS, Bar
from groupkit.timeline.content.bars.stored_bars import as_stored, from_pickle, from_stored
from groupkit.timeline.content.chart import content_of

NAMES = ["a", "host:80", "partly b", "c at d", "e–f", "x: y", "leads 2 g"]  # most of them look like parts of labels


async def story(seed):
    """Returns a run with one fault after another, its first leader, and the peer whose links lost messages."""
    names = Random(seed).sample(NAMES, 3)
    async with Cluster(names, seed=seed, pace=float("inf")) as cluster:
        await cluster.clock.advance(5)
        (leader,) = (name for name, peer in cluster.view()["peers"].items() if peer["role"] == "leader")
        lossy, other = (name for name in names if name != leader)
        for verb, *arguments in [
            ("isolate", leader),
            ("heal", leader, other),
            ("heal",),
            ("set_loss", 0.1, lossy),
            ("set_loss", 0.2),
        ]:
            getattr(cluster, verb)(*arguments)
            await cluster.clock.advance(2)
    return cluster.timeline, leader, lossy


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(6))
def test_fault_bar_fields_describe_partial_healing_link_settings_and_earlier_starts(seed):
    timeline, _, lossy = asyncio.run(story(seed))
    faults = content_of(timeline, 0, timeline.end).faults
    assert [bar.is_partly_healed for bar in faults] == [False, True, False, False]
    assert [bar.setting and (bar.setting.text, bar.setting.peer, bar.setting.is_everywhere) for bar in faults] == [
        None,
        None,
        ("10 % packet loss", lossy, False),
        ("20 % packet loss", "", True),
    ]

    excerpt = timeline.last(3)
    assert [bar.began_earlier for bar in content_of(excerpt, excerpt.start, excerpt.end).faults] == [True, False]


@pytest.mark.further
@pytest.mark.parametrize("seed", range(6))
def test_plot_bars_pickled_by_older_releases_regain_the_fields_needed_to_draw_them(seed):
    def needed(bar):
        return bar.leader, bar.causes, bar.is_partly_healed, bar.setting and bar.setting.value_label

    timeline, leader, _ = asyncio.run(story(seed))
    content = content_of(timeline, 0, timeline.end)
    first = next(bar for bar in content.leaders if bar.style != LEADERLESS)
    assert first.leader == from_stored(as_stored(first)).leader == leader
    assert content.outages[0].causes[0] == timeline.outages().why[0]

    for bar in content.bars():
        assert needed(from_pickle(Bar(*bar[:9]))) == needed(bar)  # 0.13.0 had nine fields
        assert from_pickle(bar) == bar
