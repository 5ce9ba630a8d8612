"""Tests the symbols that show clients in live pages, rewound pages, saved pages and static images.

The expected waiting times are computed from ``Timeline.commands()``, and the expected labels are written by hand.
"""

import random
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, run, textbook
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import client_signs
from groupkit_widgets.dashboard import static_image
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


def current_labels(cluster):
    """Returns the labels of the client symbols, after checking that a live page and a static image agree."""
    frame = FrameWriter(cluster, says=False, messages=False).full(cluster)
    [live], signs = Page({**frame, "signs": [frame["t"]]}).signs, client_signs(cluster.timeline)
    assert live == [pytest.approx(sign._asdict(), abs=1e-5) for sign in signs]
    return [sign.text for sign in signs]


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed, options", [(0, {}), (1, {"rate": 7}), (2, {"node": textbook.Raft})])
def test_client_symbol_shows_the_peer_and_waiting_time_of_pending_requests(seed, options):
    async def main():
        cluster = Cluster(3, node=textbook.Raft) if "node" in options else Cluster(3, machine=Counter)
        writer = FrameWriter(cluster, says=False, messages=False)
        live, rng = Page(writer.full(cluster)), random.Random(seed)
        cluster.client(rate=options.get("rate"))
        cluster.random_faults(seed)
        times, expected = [], []
        for _ in range(20):
            await cluster.clock.advance(0.1 + rng.random())
            live.take(writer.delta(cluster))
            times.append(cluster.clock.now)
        calls = cluster.timeline.commands()
        for time in times:
            begun = calls[calls.submitted <= time]
            waiting = begun[(begun.submitted + begun.waited > time) | (begun.outcome == "pending")]
            waits = (time - waiting.groupby("origin", observed=True).submitted.min()).to_dict()
            ended = begun.drop(waiting.index)
            works = ended.outcome.isin(["committed", "answered", "reverted"])
            failed = ended[~works & (ended.submitted >= max(ended.submitted[works], default=0))]
            failing = time - min(failed.submitted, default=time)  # The wait includes the failed requests.
            expected.append({peer: max(wait, failing) for peer, wait in (waits or {begun.origin.iloc[-1]: 0}).items()})
        assert any(max(waits.values()) > 0 for waits in expected)
        await cluster.clock.advance(0.001)
        live.take({**writer.delta(cluster), "signs": times})
        for page in (live, Page({**whole_run(cluster.timeline), "signs": times})):
            for signs, waits in zip(page.signs, expected, strict=True):
                assert {sign["peer"]: sign["waited"] for sign in signs} == pytest.approx(waits, abs=1e-5)

    run(main, seed=seed)


@pytest.mark.further
def test_client_symbol_stops_showing_failure_after_a_success_and_disappears_with_the_client():
    async def main():
        cluster = Cluster(5, machine=Counter)
        await cluster.clock.advance(10)
        cluster.partition({"a", "b"})
        await cluster.clock.advance(10)
        client = cluster.client(timeout=1.0)
        await cluster.clock.advance(2.3)
        assert current_labels(cluster) == ["client at b: failing"]
        await cluster.clock.advance(5.05)
        assert current_labels(cluster) == ["client at c"]
        client.stop()
        await cluster.clock.advance(2)
        assert current_labels(cluster) == []

    run(main, seed=1)


def test_clients_of_one_peer_share_a_dashboard_symbol_and_a_single_request_is_shown_only_while_pending():
    async def main():
        cluster = Cluster(3, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster[leader].group.execute(Counter.Increment(1))
        assert current_labels(cluster) == []
        cluster.freeze(leader)
        cluster[leader].group.execute(Counter.Increment(1))
        await cluster.clock.advance(0.5)
        assert current_labels(cluster) == [f"request at {leader}: waits 500 ms"]
        cluster.client(peer=leader, timeout=9)
        await cluster.clock.advance(0.7)
        picture = "".join(ElementTree.fromstring(static_image.picture(cluster, ("topology",))).itertext())
        for text in (current_labels(cluster), static_image.text(cluster), picture):
            assert f"2 clients at {leader}: wait 1.2 s" in text

    run(main, seed=1)


def test_client_symbol_shows_no_failure_if_old_requests_time_out_after_newer_ones_succeed():
    async def main():
        cluster = Cluster(3, machine=Counter)
        cluster.isolate("a")
        await cluster.clock.advance(10)
        cluster.client(rate=10, timeout=3)
        await cluster.clock.advance(4.01)
        assert not any(sign.fails for sign in client_signs(cluster.timeline))

    run(main, seed=1)
