"""The signs of the clients: in live pages, in the past, in saved pages and in stills, compared with ``commands()``."""

import random
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, run, textbook
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.static import client_signs
from groupkit_widgets.dashboard import static_image
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


def signs_now(cluster):
    """The signs in words. A live page and a still picture must agree on them."""
    frame = FrameWriter(cluster, says=False, messages=False).full(cluster)
    [live], signs = Page({**frame, "signs": [frame["t"]]}).signs, client_signs(cluster.timeline)
    assert live == [pytest.approx(sign._asdict(), abs=1e-5) for sign in signs]
    return [sign.text for sign in signs]


@pytest.mark.further
@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed, options", [(0, {}), (1, {"rate": 7}), (2, {"node": textbook.Raft})])
def test_a_sign_has_the_peer_and_the_wait_of_the_open_calls(seed, options):
    async def main():
        cluster = Cluster(3, node=textbook.Raft) if "node" in options else Cluster(3, machine=Counter)
        writer = FrameWriter(cluster, says=False, messages=False)
        live, luck = Page(writer.full(cluster)), random.Random(seed)
        cluster.client(rate=options.get("rate"))
        cluster.random_faults(seed)
        times, expected = [], []
        for _ in range(20):
            await cluster.clock.advance(0.1 + luck.random())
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
            failing = time - min(failed.submitted, default=time)  # the whole wait has the calls that failed, too
            expected.append({peer: max(wait, failing) for peer, wait in (waits or {begun.origin.iloc[-1]: 0}).items()})
        assert any(max(waits.values()) > 0 for waits in expected)
        await cluster.clock.advance(0.001)
        live.take({**writer.delta(cluster), "signs": times})
        for page in (live, Page({**whole_run(cluster.timeline), "signs": times})):
            for signs, waits in zip(page.signs, expected, strict=True):
                assert {sign["peer"]: sign["waited"] for sign in signs} == pytest.approx(waits, abs=1e-5)

    run(main, seed=seed)


def test_a_sign_has_no_old_news_and_goes_with_its_client():
    async def main():
        cluster = Cluster(5, machine=Counter)
        await cluster.clock.advance(10)
        cluster.partition({"a", "b"})
        await cluster.clock.advance(10)
        client = cluster.client(timeout=1.0)
        await cluster.clock.advance(2.3)
        assert signs_now(cluster) == ["client at b: failing"]
        await cluster.clock.advance(5.05)
        assert signs_now(cluster) == ["client at c"]
        client.stop()
        await cluster.clock.advance(2)
        assert signs_now(cluster) == []

    run(main, seed=1)


def test_clients_at_one_peer_share_a_sign_and_a_cell_has_one_only_while_it_waits():
    async def main():
        cluster = Cluster(3, machine=Counter)
        leader = await cluster.when().leader_elected()
        await cluster[leader].group.execute(Counter.Increment(1))
        assert signs_now(cluster) == []
        cluster.freeze(leader)
        cluster[leader].group.execute(Counter.Increment(1))
        await cluster.clock.advance(0.5)
        assert signs_now(cluster) == [f"request at {leader}: waits 500 ms"]
        cluster.client(peer=leader, timeout=9)
        await cluster.clock.advance(0.7)
        picture = "".join(ElementTree.fromstring(static_image.picture(cluster, ("topology",))).itertext())
        for text in (signs_now(cluster), static_image.text(cluster), picture):
            assert f"2 clients at {leader}: wait 1.2 s" in text

    run(main, seed=1)


def test_late_timeouts_do_not_hide_that_a_client_with_a_rate_succeeds_again():
    async def main():
        cluster = Cluster(3, machine=Counter)
        cluster.isolate("a")
        await cluster.clock.advance(10)
        cluster.client(rate=10, timeout=3)
        await cluster.clock.advance(4.01)
        assert not any(sign.fails for sign in client_signs(cluster.timeline))

    run(main, seed=1)
