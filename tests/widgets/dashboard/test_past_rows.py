"""Tests the older rows and messages that a page loads in chunks when the user rewinds beyond the data that it holds.

The expected values come from the recorder, from the live cluster, or from loading the whole run.
"""

import asyncio
import json

import pytest

from groupkit import Cluster, Counter, run
from groupkit.timeline.analysis.timers import with_timers
from groupkit_widgets.dashboard import past, updates
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import Page
from tests.timeline.analysis.link_states import seen as links_seen
from tests.widgets.dashboard.wire import click, wired


async def run_with_faults():
    cluster = Cluster(5, machine=Counter)
    cluster.random_faults(2)
    for step in range(60):
        cluster["abcde"[step % 5]].group.feed(Counter.Increment(step))
        await cluster.clock.advance(0.5)
    return cluster


def peer_states(first, rows):
    """Returns the peers' states in a page that starts from the chunk ``first`` and then reads ``rows``."""
    page = Page({"k": "full", "base": first["base"], "wires": first["wires"], "t": 0.0, "rows": []})
    page.take({"k": "delta", "t": 0.0, "rows": rows})
    return {
        name: {k: v for k, v in peer.items() if k in ("role", "term", "leader", "committed", "last")}
        for name, peer in page.peers.items()
    }


def oldest(cluster):
    return FrameWriter(cluster, says=False, messages=False).full(cluster)["oldest"]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("wanted", [0.0, 9.7, 21.0])
def test_events_loaded_for_rewinding_to_any_time_give_the_same_peer_states_as_the_whole_run(wanted, monkeypatch):
    monkeypatch.setattr(past, "ROWS_A_PIECE", 50)
    monkeypatch.setattr(past, "ROWS_BEFORE", 20)

    async def main():
        cluster = await run_with_faults()
        until = 24.5
        pieces = list(past.past_rows(cluster, wanted, until))
        json.dumps(pieces, allow_nan=False)
        assert [piece["last"] for piece in pieces] == [False] * (len(pieces) - 1) + [True]
        assert len(pieces) > 1 and pieces[0]["since"] <= wanted
        rows = [row for piece in pieces for row in piece["rows"]]
        assert all(row[0] <= until for row in rows) and [r[0] for r in rows] == sorted(r[0] for r in rows)
        whole = list(past.past_rows(cluster, 0.0, until))
        assert peer_states(pieces[0], rows) == peer_states(whole[0], [row for piece in whole for row in piece["rows"]])

    run(main, seed=4)


@pytest.mark.further
def test_events_loaded_for_rewinding_begin_at_the_oldest_kept_event_after_the_recording_is_trimmed():
    async def main():
        cluster = await run_with_faults()
        whole = list(past.past_rows(cluster, 0.0, 30.0))
        recorder = cluster.recorder
        recorder.keep_rows = len(recorder.rows) - 10
        recorder.trim()
        assert recorder.dropped_rows and oldest(cluster) == recorder.rows[0][0] > 0
        pieces = list(past.past_rows(cluster, 0.0, 30.0))
        assert pieces[0]["since"] == oldest(cluster)
        both = [peer_states(p[0], [row for piece in p for row in piece["rows"]]) for p in (pieces, whole)]
        assert both[0] == both[1]

    run(main, seed=4)


@pytest.mark.further
def test_page_shows_link_settings_after_the_rows_that_recorded_them_are_dropped(monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 1)

    async def main():
        cluster = Cluster(5, machine=Counter)
        old = FrameWriter(cluster, says=False, messages=False)
        old.full(cluster)
        cluster.cut("c", "e")
        cluster.partition({"a", "b"}, {"d"})
        cluster.set_latency((0.02, 0.03))
        cluster.link("a", "b").latency = 0.1
        cluster.link("b", "a").loss = 0.25
        old.full(cluster)
        cluster.heal("b", "d")
        cluster.heal("c", "e")
        for _ in range(3):
            for step in range(20):
                cluster["abcde"[step % 5]].group.feed(Counter.Increment(step))
                await cluster.clock.advance(0.5)
            recorder = cluster.recorder
            recorder.keep_rows = len(recorder.rows) - 10
            recorder.trim()
            (first,) = past.past_rows(cluster, 0.0, oldest(cluster))
            reported = [row[3] for row in first["rows"] if row[1] == "wires"]
            assert reported[-1] == links_seen(cluster), "nothing was set since"
            Page(old.full(cluster)).agrees_with(cluster)
            Page(FrameWriter(cluster, says=False, messages=False).full(cluster)).agrees_with(cluster)

    run(main, seed=4)


@pytest.mark.further
def test_rewind_data_and_full_dashboard_updates_contain_the_timers_that_were_running_at_the_time(monkeypatch):
    monkeypatch.setattr(past, "ROWS_BEFORE", 20)

    async def main():
        cluster = await run_with_faults()
        all_rows = list(with_timers(cluster.recorder.rows, cluster.recorder, 0.0, 30.0))
        until = cluster.recorder.rows[-100][0]
        reported = [row for piece in past.past_rows(cluster, 15.0, until) for row in piece["rows"] if row[1] == "timer"]
        then = [row for row in all_rows if row[1] == "timer" and reported[6][0] - 1e-6 <= row[0] <= until]
        assert len(then) > 20 and until < 29.0
        assert [row[2:] for row in reported[-len(then) :]] == [
            [row[2], [None, round(row[3][0], 4), round(row[3][1], 4)]] for row in then
        ]
        frame = FrameWriter(cluster, says=False, messages=False).full(cluster)
        fresh = [row for row in frame["rows"] if row[1] == "timer" and row[3] is not None and row[3][0] is None]
        assert [row[:3] for row in fresh] == [[round(r[0], 6), *r[1:3]] for r in all_rows if r[1] == "timer"]
        monkeypatch.setattr(updates, "TIMERS_AT_START", 10)
        frame = FrameWriter(cluster, says=False, messages=False).full(cluster)
        assert 0 < len([row for row in frame["rows"] if row[1] == "timer" and row[3] and row[3][0] is None]) < 20

    run(main, seed=4)


def test_rewinding_loads_a_limited_number_of_messages_near_the_chosen_time_and_reports_the_lost_ones(monkeypatch):
    monkeypatch.setattr(past, "MESSAGES_A_PIECE", 60)

    async def main():
        cluster = await run_with_faults()
        reported = past.messages_around(cluster, 12.0)
        json.dumps(reported, allow_nan=False)
        assert len(reported["msgs"]) == 60 and reported["from"] <= 12.0 <= reported["to"]
        sent = {one[0]: one for one in cluster.recorder.messages}
        assert all(round(sent[one[0]][1], 6) == one[1] and sent[one[0]][3] == one[3] for one in reported["msgs"])
        lost = [one[0] for one in reported["msgs"] if one[0] in cluster.recorder.fates]
        assert [fate[0] for fate in reported["fates"]] == lost
        newest = past.messages_around(cluster, 30.0)
        assert newest["to"] is None
        assert past.messages_around(cluster, 0.0)["from"] == 0.0

    run(main, seed=4)


def test_events_for_rewinding_are_sent_in_chunks_addressed_to_the_browser_page_that_requested_them(monkeypatch):
    monkeypatch.setattr(past, "ROWS_A_PIECE", 40)

    async def main():
        cluster, _, wire = wired(pace=50.0)
        await cluster.when().leader_elected()
        await cluster.clock.advance(30)
        for n in range(60):
            cluster["a"].group.feed(Counter.Increment(n))
            await cluster.clock.advance(0.1)
        wire.ask(do="past", time=0.0, until=33.0, id=7)
        wire.ask(do="mail", time=5.0, id=8)
        last = await wire.until(lambda one: one["k"] == "past" and one["last"])
        assert last["page"] == "p" and last["id"] == 7
        assert len([one for one in wire.sent if one["k"] == "past"]) > 1
        assert (await wire.until(lambda one: one["k"] == "mail"))["id"] == 8
        await cluster.close()

    asyncio.run(main())


def test_newly_opened_dashboard_gets_an_old_message_in_flight_and_the_time_from_which_it_has_all():
    async def main():
        cluster = Cluster(5, machine=Counter, latency=0.05)
        await cluster.when().leader_elected()
        writer = FrameWriter(cluster, says=False, messages=True)
        writer.mark_sent(writer.full(cluster))
        while not cluster.in_flight():
            await cluster.clock.advance(0.01)
        slow = cluster.in_flight()[0].number
        cluster.delay_message(slow, 60.0)
        await cluster.clock.advance(50)
        writer.delta(cluster)
        flying = {one.number for one in cluster.in_flight()}
        frame = writer.full(cluster)
        numbers = [one[0] for one in frame["msgs"]]
        assert numbers == sorted(numbers) and {slow, *flying} <= set(numbers)
        assert numbers[0] == slow and frame["mail"] == frame["msgs"][1][1] > frame["msgs"][0][1]
        assert [one[0] for one in frame["late"]] == [slow] and frame["oldest"] == 0.0

    run(main, seed=3)


@virtual
async def test_headline_query_treats_null_like_an_omitted_field():
    cluster, _, wire = wired(pace=float("inf"))
    await cluster.clock.advance(10)
    cluster.clock.pause()
    omitted = await click(wire, "headline", time=1)
    null = await click(wire, "headline", time=1, until=None, since=None)  # A host may send `undefined` as null.
    assert null.get("headline") == omitted["headline"] and omitted["headline"]["texts"]
