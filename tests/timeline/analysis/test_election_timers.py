"""Tests the election timers that are reconstructed from a recording, by comparing them with the live cluster's view."""

from __future__ import annotations

import json
from bisect import bisect_right
from typing import Any

import pytest

from groupkit import OBSERVER, Cluster, ConsensusConfig, Counter, Timeline, reluctant, run
from groupkit.pictures.page import json_data
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.timers import newest_timers_from, with_timers

Moment = tuple[float, dict[str, tuple[float, float] | None]]


async def sample_timers(cluster: Cluster) -> list[Moment]:
    """Injects faults that affect election timers, and returns the live timers at intervals of 50 ms."""
    seen: list[Moment] = []

    async def look(seconds: float) -> None:
        for _ in range(round(seconds / 0.05)):
            await cluster.clock.advance(0.05)
            peers = cluster.view(wires=False)["peers"]
            seen.append((cluster.clock.now, {n: p["timer"] and p["timer"][1:] for n, p in peers.items()}))
        seen.pop()  # The next fault happens at the time of this sample.

    await look(4.0)
    leader = cluster.leader()
    cluster.kill(leader)
    await look(0.5)
    cluster.align_timers()
    await look(3.0)
    cluster.restart(leader)
    cluster.kill("c")
    cluster.restart("c")
    await look(0.2)
    cluster.spread_timers()
    cluster.drift("b", 2.0)
    await look(1.0)
    cluster.freeze("d")
    cluster.isolate(cluster.leader() or "a")
    await look(4.0)
    cluster.thaw("d")
    cluster.heal()
    cluster.timeout_now("b")
    await look(3.0)
    return seen


def timers_at(rows: list[Any], moments: list[Moment]) -> list[Moment]:
    """Returns the timers at the times of ``moments``, computed from the rows in the same way as in the widgets."""
    timers: dict[str, tuple[float, float] | None] = {}
    found, place = [], 0
    for time, peers in moments:
        stop = bisect_right(rows, time, key=lambda row: row[0])
        for row in rows[place:stop]:
            if row[1] == "timer":
                timers[row[2]] = row[3]
            elif row[1] == "state" and row[3] in ("leader", "down"):
                timers[row[2]] = None
        place = stop
        found.append((time, {name: timers.get(name) for name in peers}))
    return found


@pytest.mark.further(main=1)
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_recorded_election_timers_equal_those_of_the_live_view(quorum: str) -> None:
    async def main() -> tuple[list[Moment], Recorder]:
        async with Cluster(5, machine=Counter, quorum=quorum) as cluster:
            return await sample_timers(cluster), cluster.recorder

    seen, recorder = run(main, seed=3)
    rows = list(with_timers(recorder.rows, recorder, 0.0, recorder.now()))
    assert [row[0] for row in rows] == sorted(row[0] for row in rows)
    assert timers_at(rows, seen) == seen
    assert sum(timer is not None for _, peers in seen for timer in peers.values()) > 500


def test_trimmed_recording_keeps_the_election_timers_of_its_remaining_part() -> None:
    async def main() -> tuple[list[Moment], Recorder]:
        async with Cluster(5, machine=Counter) as cluster:
            seen = await sample_timers(cluster)
            before = sum(len(one.times) for one in cluster.recorder.waits.values())
            cluster.recorder.keep_rows = 150
            cluster.recorder.trim()
            assert sum(len(one.times) for one in cluster.recorder.waits.values()) < before
            return seen, cluster.recorder

    seen, recorder = run(main, seed=3)
    start = recorder.rows[0][0]
    assert start > 0
    later = [moment for moment in seen if moment[0] >= start]
    assert len(later) > 20
    assert timers_at(list(with_timers(recorder.rows, recorder, start, recorder.now())), later) == later
    recorder.keep_messages = 50
    recorder.trim()
    first = recorder.messages[0][1]
    assert all(len([time for time in one.times[::2] if time < first]) <= 1 for one in recorder.waits.values())


def test_reluctant_peers_have_longer_election_timers_and_observers_have_none() -> None:
    class Slow(Counter):
        leadership = reluctant(3.0)

    class Aside(Counter):
        leadership = OBSERVER

    for kind, longest in ((Slow, {7.5}), (Aside, set())):

        async def main(kind: type[Counter] = kind) -> Timeline:
            async with Cluster(3, machine=kind, quorum="bonded") as cluster:
                await cluster.clock.advance(1.0)
                return cluster.timeline

        recorder = run(main, seed=1).recorder
        rows = list(with_timers(recorder.rows, recorder, 0.0, 1.0))
        assert {row[3][1] for row in rows if row[1] == "timer"} == longest


def test_exported_page_keeps_only_the_newest_election_timers_and_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(json_data, "TIMERS", 30)

    async def main() -> Timeline:
        async with Cluster(5, config=ConsensusConfig()) as cluster:
            await cluster.clock.advance(30.0)
            return cluster.timeline

    timeline = run(main, seed=1)
    since = newest_timers_from(timeline.recorder, timeline.end, 30)
    assert 0 < since < timeline.end
    reported = json_data.whole_run(timeline)
    assert f"it shows election timers from {since:.4g} s on" in reported["note"]
    assert 30 <= sum(row[1] == "timer" for row in reported["rows"]) <= 34
    assert "timer" in json.dumps(reported)


def test_cluster_starts_if_nothing_is_recorded() -> None:
    async def main() -> None:
        assert Cluster(3, record=False)["a"].alive

    run(main, seed=1)


def test_timeline_until_drops_the_election_timers_after_the_given_time() -> None:
    async def main() -> Timeline:
        async with Cluster(3) as cluster:
            await cluster.clock.advance(9.0)
            return cluster.timeline

    timeline = run(main, seed=1)
    half = timeline.until(4.5).recorder
    assert max(time for one in half.waits.values() for time in one.times[::2]) <= 4.5
    assert sum(len(one.times) for one in half.waits.values()) < sum(
        len(o.times) for o in timeline.recorder.waits.values()
    )
