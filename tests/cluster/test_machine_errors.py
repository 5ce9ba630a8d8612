"""An exception of a state machine is reported, unless code outside the apps has received it."""

import asyncio
from contextlib import suppress

import pytest

from groupkit import ApplyFailed, CommandError, Counter, fork, replay, run, storm
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from tests.helpers import INC, led, others


class Fragile(Counter):
    def apply(self, command, ctx):
        if command == INC(13):
            raise KeyError("unlucky")
        return super().apply(command, ctx)


async def careless(cluster, group):
    while True:
        with suppress(CommandError):
            await group.execute(INC(13))
        await cluster.clock.sleep(0.5)


def app(start, at=None):
    def hide(cluster, peer):
        async def write(group):
            await careless(cluster, group if at is None else cluster[peer].group)

        getattr(cluster, start)(write)

    return hide


APPS = {"each peer": app("on_each_peer"), "leader": app("on_leader"), "calls another": app("on_each_peer", at=True)}
OTHERS = {
    "only waited for": lambda cluster, peer: asyncio.create_task(asyncio.wait([cluster[peer].group.execute(INC(13))])),
    "feed": lambda cluster, peer: cluster[peer].group.feed(INC(13)),
    "not awaited": lambda cluster, peer: cluster[peer].group.execute(INC(13)),
}


def overlooked():
    """The warnings that this test would get at its end."""
    texts = list(oversights.report())
    oversights.reset(in_test=True)
    return texts


@pytest.mark.parametrize("strict", [False, True])
@pytest.mark.parametrize("at_leader", [False, True])
@pytest.mark.parametrize("way", [*APPS, *OTHERS])
def test_a_hidden_exception_fails_a_strict_run_with_apps_and_is_reported_in_others(way, at_leader, strict, caplog):
    async def main():
        cluster, leader = await led(machine=Fragile, strict=strict)
        _kept = (APPS | OTHERS)[way](cluster, leader if at_leader else others(cluster, leader)[0])
        await cluster.clock.advance(8)

    if strict and way in APPS:
        with pytest.raises(ApplyFailed, match="unlucky"):
            run(main)
        assert not overlooked()
    else:
        run(main)
        (logged,), (warned,) = caplog.messages, overlooked()
        assert "unlucky" in logged and "unlucky" in warned


async def awaited(call):
    with pytest.raises(ApplyFailed) as caught:
        await call
    return caught.value


async def returned_by_gather(call):
    (error,) = await asyncio.gather(call, return_exceptions=True)
    return error


async def asked_for(call):
    await asyncio.wait([call])
    return call.exception()


async def awaited_when_done(call):
    await asyncio.wait([call])
    return await awaited(call)


WAYS = [awaited, returned_by_gather, asked_for, awaited_when_done, lambda call: awaited(asyncio.gather(call))]


@pytest.mark.parametrize(("with_app", "in_task"), [(False, True), (True, True), (True, False)])
@pytest.mark.parametrize("way", WAYS)
def test_an_exception_that_the_program_has_received_is_not_reported_again(way, with_app, in_task, caplog):
    async def main():
        cluster, leader = await led(machine=Fragile, strict=True)
        if with_app:

            @cluster.on_each_peer
            async def idle(group):
                await cluster.clock.sleep(100)

        receiving = way(cluster[leader].group.execute(INC(13)))
        assert isinstance(await (asyncio.create_task(receiving) if in_task else receiving), ApplyFailed)
        await cluster.clock.advance(8)
        assert sum(not peer.alive for peer in cluster) >= 2

    run(main)
    assert not caplog.messages and not overlooked()


def test_a_test_may_look_at_the_future_later():
    async def main():
        cluster, leader = await led(machine=Fragile)
        call = cluster[leader].group.execute(INC(13))
        await cluster.clock.advance(8)
        assert isinstance(call.exception(), ApplyFailed)

    run(main)
    assert not overlooked()


def test_a_replay_and_a_fork_do_not_report_it_again(caplog):
    async def main():
        cluster, leader = await led(machine=Fragile)
        await awaited(cluster[leader].group.execute(INC(13)))
        await cluster.clock.advance(8)
        replay(cluster.timeline)
        forked = fork(cluster.timeline, 0.5)
        await forked.clock.advance(cluster.clock.now)
        assert not forked[leader].alive

    run(main)
    assert not caplog.messages and not overlooked()


def test_a_storm_has_it_only_in_its_result(caplog):
    assert "unlucky" in storm(0, peers=3, seconds=2, machine=Fragile, commands=lambda _: INC(13), shrink=False).harm
    assert not caplog.messages and not overlooked()
