"""Tests that each recorded fault starts when a test injects it, and ends when the test repairs it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from groupkit.timeline.analysis.faults import faults
from groupkit.timeline.analysis.outages import fault_history_of
from groupkit.timeline.content.bars.run_bars import periods_with_bars
from groupkit.timeline.verbs import pairs_cut
from tests.helpers import led, virtual

Make = Callable[..., Any]


def recorded(s: Any, end: float = 9.0) -> list[tuple[Any, ...]]:
    return [(f.verb, f.peer, f.start, f.end, f.open) for f in faults(s.recorder.rows, s.peers, end)]


def test_kill_lasts_until_the_restart_and_freeze_lasts_until_the_thaw(story: Make) -> None:
    s = story("abc").at(1.0).fault("kill", "a").at(2.0).fault("freeze", "b").at(3.0).fault("restart", "a", "wipe")
    s.at(4.0).fault("thaw", "b").at(5.0).fault("kill", "a")
    assert recorded(s) == [
        ("kill", "a", 1.0, 3.0, False),
        ("freeze", "b", 2.0, 4.0, False),
        ("restart", "a", 3.0, 3.0, False),
        ("thaw", "b", 4.0, 4.0, False),
        ("kill", "a", 5.0, 9.0, True),
    ]


def test_recorded_freeze_ends_when_the_peer_is_killed(story: Make) -> None:
    s = story("ab").at(1.0).fault("freeze", "a").at(2.0).fault("kill", "a").at(3.0).fault("restart", "a")
    assert recorded(s)[0] == ("freeze", "a", 1.0, 2.0, False)


def test_recorded_cut_or_isolation_lasts_until_its_last_link_is_healed(story: Make) -> None:
    s = story("abc").at(1.0).fault("isolate", "a").at(2.0).fault("heal", "a", "b").at(3.0).fault("heal", "a", "c")
    s.at(4.0).fault("cut", "b", "c", "one way").at(5.0).fault("heal")
    assert [f for f in recorded(s) if f[0] != "heal"] == [
        ("isolate", "a", 1.0, 3.0, False),
        ("cut", "b", 4.0, 5.0, False),
    ]


def test_new_partition_ends_the_previous_partition_but_not_a_cut(story: Make) -> None:
    s = story("abc").at(1.0).fault("cut", "a", "b").at(2.0).fault("partition", None, ("a", "b"), ("c",))
    s.at(3.0).fault("partition", None, ("a",), ("b", "c")).at(4.0).fault("heal")
    assert recorded(s)[:3] == [
        ("cut", "a", 1.0, 4.0, False),
        ("partition", None, 2.0, 3.0, False),
        ("partition", None, 3.0, 4.0, False),
    ]


def test_pairs_cut_returns_the_directed_links_of_a_cut_isolation_or_partition() -> None:
    assert pairs_cut("cut", "a", ("b", "one way"), "abc") == {("a", "b")}
    assert pairs_cut("cut", "a", ("b",), "abc") == {("a", "b"), ("b", "a")}
    assert pairs_cut("isolate", "a", (), "ab") == {("a", "b"), ("b", "a")}
    assert len(pairs_cut("partition", None, (("a",), ("b", "c")), "abc")) == 4


def test_removing_a_message_drop_rule_ends_one_fault_and_stalls_and_clock_drifts_have_no_duration(story: Make) -> None:
    s = (
        story("a")
        .at(1.0)
        .fault("drop", None, "rule")
        .at(2.0)
        .fault("drop", None, "rule")
        .at(3.0)
        .fault("undrop", None, "rule")
    )
    s.at(4.0).row("stall", None, 0.5).fault("drift", "a", 1.2)
    assert [f for f in recorded(s) if f[0] != "undrop"] == [
        ("drop", None, 1.0, 3.0, False),
        ("drop", None, 2.0, 9.0, True),
        ("stall", None, 4.0, 4.0, False),
        ("drift", "a", 4.0, 4.0, False),
    ]


@virtual
async def test_adding_a_peer_does_not_prolong_an_isolation_that_was_healed_link_by_link() -> None:
    cluster, _ = await led(3)
    cluster.isolate("b")
    await cluster.clock.advance(1)
    cluster.heal("b", "a")
    cluster.heal("b", "c")
    healed = cluster.clock.now
    await cluster.clock.advance(5)
    cluster.kill("b", "c")
    await cluster.clock.advance(1)
    cluster.add_peer("d")
    timeline = cluster.timeline
    assert timeline.outages()["why"].iloc[-1] == "b and c were killed"
    periods = periods_with_bars(timeline.recorder).by_number
    assert {one.end for one in periods if one.kind == "cut" or one.peer == "isolated"} == {healed}
    assert "isolate" not in set(timeline.last(2).faults()["verb"])


@virtual
async def test_new_drift_replaces_the_old_one_and_does_not_begin_a_period_without_faults() -> None:
    cluster, _ = await led(3)
    first_fault = cluster.clock.now
    for rate in 1.2, 1.5:
        cluster.drift("b", rate)
        await cluster.clock.advance(1)
    history = fault_history_of(cluster.timeline)
    assert [fault.args for fault in history.lasting] == [(1.5,)]
    assert history.calm_before(cluster.clock.now) == (float("-inf"), first_fault)
    cluster.drift("b", 1.0)
    assert fault_history_of(cluster.timeline).lasting == ()
