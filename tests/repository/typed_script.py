"""Imitates a user's script. It is never run, but ``test_types.py`` passes it to type checkers."""

import asyncio
from dataclasses import dataclass
from typing import assert_type

from ipywidgets import Label  # type: ignore

import groupkit
from groupkit import (
    App,
    Cluster,
    ClusterStatus,
    Context,
    Cursor,
    Group,
    Index,
    IndexRange,
    PeerId,
    QueryResult,
    Status,
    check,
    textbook,
)
from groupkit_widgets import Dashboard, LivePlot, Stepper, bind


@dataclass(frozen=True)
class Transfer:
    amount: int


class Bank(groupkit.StateMachine):
    def apply(self, transfer: Transfer, ctx: Context) -> int:
        return transfer.amount

    def query(self, account: str) -> int:
        return 0


class LockModel:
    init = False

    def step(self, held: bool, call: str, result: bool) -> tuple[bool, bool]:
        return result != held, True


async def main() -> PeerId:
    async with Cluster(3, machine=Bank, app_time="virtual") as cluster:
        group = assert_type(cluster["a"].group, Group)
        assert_type(await group.when().changed(), Status)
        assert_type(await cluster.when().changed(), ClusterStatus)
        assert_type(await group.when().committed().reaches(1), Index)
        assert_type(await group.when().log().advanced(), Cursor)
        assert_type(await group.execute_many([Transfer(1)]), IndexRange)
        assert_type(await group.query("x"), QueryResult)
        assert_type(await asyncio.wait_for(group.when().leader_changed(), 1), PeerId)
        assert_type(await asyncio.gather(group.feed(Transfer(1)), cluster.clock.sleep(1)), tuple[Index, None])
        assert_type(groupkit.run_sync(group.when().changed()), Status)
        assert_type(group.when().latest().get(), Status)
        print((await group.execute(Transfer(1))).result)
        async for status in group.when():
            assert_type(status, Status)

        @cluster.on_leader(name="one")
        async def job(group: Group) -> None:
            cluster.link("a", "b").latency = 0.1
            cluster.link("a", "b").loss = 0.1

        assert check.linearizable(cluster.history(), LockModel)
        assert_type(job, App)
        assert_type(Dashboard(cluster, show=("ring", "logs")), Dashboard)
        assert_type(Stepper(textbook.Raft, peers=3, timers=1), Stepper)
        LivePlot(cluster, lambda ax: cluster.timeline.committed().plot(ax=ax))
        bind(Label(), cluster.when(), lambda status: status.leader)
        return await cluster.when().leader_elected()


assert_type(groupkit.run(main), PeerId)
