"""Tests the ballots (the votes that each candidate had received) that a rewound dashboard shows.

The expected ballots are read from the live peers while the run is stepped one event at a time.
"""

import asyncio
import json

import pytest

from groupkit import Cluster, Counter, run
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.analysis.ballots import with_ballots
from groupkit_widgets.dashboard import past
from tests.widgets.dashboard.wire import wired


async def run_with_elections(quorum, seed):
    """Steps through a run with random faults. Returns the cluster, and the candidates' ballots by time."""
    cluster = Cluster(5, machine=Counter, quorum=quorum, latency=(0.05, 0.2))
    cluster.random_faults(seed)
    cluster.clock.pause()
    live_ballots, before = {}, 0.0
    for _ in range(2500):
        peers = cluster.view(wires=False)["peers"]
        candidates = {name: peer["ballot"] for name, peer in peers.items() if peer["role"] == "candidate"}
        before = cluster.clock.now
        await cluster.clock.step()
        if candidates and cluster.clock.now > before:  # Otherwise, more events follow at the same time.
            live_ballots[before] = {
                name: [pre, list(ayes), list(noes)] for name, (pre, ayes, noes) in candidates.items()
            }
    return cluster, live_ballots


def reported(cluster, time, peers):
    """Returns the ballots as a page reads them: for each peer, from its last row up to ``time``."""
    answer = past.ballots_around(cluster, time, peers)
    json.dumps(answer, allow_nan=False)
    assert answer["from"] <= time <= answer["to"]
    assert [row[0] for row in answer["rows"]] == sorted(row[0] for row in answer["rows"])
    return {peer: [row for row in answer["rows"] if row[2] == peer and row[0] <= time][-1][3] for peer in peers}


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("quorum", ["members", "bonded"])
@pytest.mark.parametrize("seed", [1, 2])
def test_rewound_dashboard_gets_the_votes_that_each_candidate_had_received_at_the_time(quorum, seed, monkeypatch):
    monkeypatch.setattr(past, "ROWS_AROUND", 30)

    async def main():
        cluster, live_ballots = await run_with_elections(quorum, seed)
        assert len(live_ballots) > 100
        for time, ballots in live_ballots.items():
            then = round(time + 5e-7, 6)  # Pages round times to microseconds.
            assert reported(cluster, then, sorted(ballots)) == ballots, time

    run(main, seed=seed)


@pytest.mark.slow
def test_votes_shown_by_a_rewound_dashboard_also_occur_in_the_replay_data():
    async def main():
        cluster, live_ballots = await run_with_elections("members", 1)
        rows = [json.loads(json.dumps(row)) for row in whole_run(cluster.timeline)["rows"] if row[1] == "ballot"]
        found = {}
        for moment, ballots in live_ballots.items():
            for row in past.ballots_around(cluster, round(moment + 5e-7, 6), sorted(ballots))["rows"]:
                found[json.dumps(row)] = row
        assert len(found) > 60 and all(row in rows for row in found.values())

    run(main, seed=1)


@pytest.mark.further
def test_votes_of_past_elections_are_correct_or_unknown_after_the_recorder_drops_old_data(monkeypatch):
    monkeypatch.setattr(past, "ROWS_AROUND", 30)

    async def main():
        cluster, live_ballots = await run_with_elections("members", 2)
        recorder = cluster.recorder
        recorder.keep_messages = len(recorder.messages) - 10
        recorder.trim()
        first = recorder.messages[0][1]
        assert recorder.dropped_messages and not recorder.dropped_rows
        some = {None: 0, "all": 0}
        for time, ballots in live_ballots.items():
            for peer, heard in reported(cluster, round(time + 5e-7, 6), sorted(ballots)).items():
                assert heard == ballots[peer] if time > first + 5 else heard in (None, ballots[peer])
                some[None if heard is None else "all"] += 1
        assert min(some.values()) > 20
        recorder.keep_rows = len(recorder.rows) - 10
        recorder.trim()
        for time, ballots in live_ballots.items():
            if time >= recorder.rows[0][0]:
                heard = reported(cluster, round(time + 5e-7, 6), sorted(ballots))
                assert all(heard[peer] in (None, ballots[peer]) for peer in ballots)
        assert list(with_ballots([], recorder, 9e9)) == []

    run(main, seed=2)


def test_computing_the_votes_of_past_elections_reads_few_messages_if_the_run_has_few_elections(monkeypatch):
    class Messages(list):
        looked = 0

        def __getitem__(self, place):
            self.looked += 1
            return super().__getitem__(place)

    async def main():
        cluster = Cluster(5, machine=Counter)
        await cluster.clock.advance(60)
        recorder = cluster.recorder
        recorder.sent = sent = Messages(recorder.messages)
        assert len([row for row in with_ballots(recorder.rows, recorder, 60.0) if row[1] == "ballot"]) >= 6
        assert len(sent) > 500 and sent.looked < 120

    run(main, seed=1)


def test_dashboard_request_for_a_past_election_gets_one_response_with_the_votes_of_the_candidate():
    async def main():
        cluster, _, wire = wired(pace=50.0)
        wire.ask(do="open", need=True)
        await cluster.when().leader_elected()
        election = next(row for row in cluster.recorder.rows if row[1] == "election")
        wire.ask(do="ballots", time=election[0], peers=[election[2]], id=4)
        answer = await wire.until(lambda one: one["k"] == "ballots")
        assert (answer["page"], answer["id"]) == ("p", 4)
        assert [round(election[0], 6), "ballot", election[2], [True, [election[2]], []]] in answer["rows"]
        assert [one["k"] for one in wire.sent].count("ballots") == 1
        await cluster.close()

    asyncio.run(main())
