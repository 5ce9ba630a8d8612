"""The questions, checks and answers of lesson 12, *A service of your own*."""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from random import Random
from typing import Final, NamedTuple

import groupkit
from groupkit import (
    Cluster,
    StateMachine,
)
from groupkit_lessons.base import BaseLesson, Predict
from groupkit_lessons.checks import async_verdict_of, is_right, own_or_solution, show_verdict, verdict_of

__all__ = ["Lesson", "Office", "Once", "Order"]


Pair = tuple[str, int]  # an ``Order``, or a plain tuple that is equal to one
FULL_HALL: Final = tuple(("eve", number) for number in range(1, 33))


class Order(NamedTuple):
    """A customer's name, and a number that the customer chooses."""

    name: str
    order_number: int


class Office(StateMachine):
    """A solution to the first task."""

    shows = ("sold",)

    def __init__(self) -> None:
        self.sold = 0

    def query(self, question: object) -> int:
        return self.sold

    def apply(self, order: Order, ctx: object) -> int | str:
        if self.sold == 30:
            return "sold out"
        self.sold += 1
        return self.sold


class Once(Office):
    """A solution to the second task."""

    def __init__(self) -> None:
        self.sold = 0
        self.answers: dict[Order, int | str] = {}

    def apply(self, order: Order, ctx: object) -> int | str:
        if order not in self.answers:
            self.answers[order] = Office.apply(self, order, ctx)
        return self.answers[order]


class Lesson(BaseLesson):
    """The questions of lesson 12, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._passed: set[type[StateMachine]] = set()
        self.guess_catch_up = Predict(
            "What does the leader send to the follower?",
            ["only entries", "only a snapshot", "a snapshot and some entries"],
            why={
                "only entries": "The leader has already removed the first entries from its log.",
                "only a snapshot": "The leader sends the snapshot that it has, rather than taking a new one.",
                "a snapshot and some entries": "The leader needs both only if it has removed some entries, and has "
                "added others since its latest snapshot.",
            },
            explain={
                **dict.fromkeys(
                    ["only a snapshot", "a snapshot and some entries"],
                    "The follower never applies the orders that the snapshot covers, so **it knows only what the "
                    "snapshot says about them**.",
                ),
                "only entries": "The leader's log still has every entry that the follower lacks, so no snapshot is "
                "needed.",
            },
        )
        self.guess_sold = Predict(
            "After the retry, how many seats have the leader and that follower sold?",
            ["25 and 25", "25 and 26", "26 and 26"],
            why={
                "25 and 25": "The leader does not filter out retries. Each peer must recognise them in `apply`.",
                "26 and 26": "Taking a snapshot does not change the leader's state, so it still has `answers`.",
                "25 and 26": "The follower has this order in its `answers`.",
            },
            explain={
                "25 and 26": "The snapshot did not include `answers`, so the follower does not recognise the retry. "
                "**The peers agree on the log, and yet their states differ.** groupkit detects this and logs a "
                "message.",
                "25 and 25": "Both peers recognise this retry. The follower knows the orders that it has applied "
                "itself, even if its snapshot is incomplete. **One passing test can hide a bug.**",
            },
        )
        self.guess_storms = Predict(
            "Which offices pass all five storms?",
            ["Office", "Thrifty", "Once"],
            multiple=True,
            why={
                "Office": "It has a bug, but every peer makes the same mistake.",
                "Thrifty": "The storms find that the snapshot of `Thrifty` is incomplete.",
                "Once": "It is deterministic, and its snapshot contains all its attributes.",
            },
            explain={
                ("Office", "Once"): "`Office` sells a second seat for a repeated order, and still passes. A storm "
                "notices if the copies differ, but **it does not know what your service should do**.",
            },
        )

    async def show(self, cluster: Cluster) -> None:
        """Replaces the cluster in the panel with this one, which then runs in real time."""
        cluster.clock.pace = 1
        self.watch(cluster, show=("ring", "state"))

    async def check_office(self, machine: type[StateMachine]) -> None:
        """Prints whether an office sells each seat once."""
        await self._check_orders(machine, FULL_HALL, [*range(1, 31), "sold out", "sold out"])

    async def check_once(self, machine: type[StateMachine]) -> None:
        """Prints whether an office recognises repeated orders."""
        orders = [("ann", 1), ("ann", 1), ("bob", 1), ("ann", 2), ("ann", 1), *FULL_HALL[:28], ("bob", 1)]
        await self._check_orders(machine, orders, [1, 1, 2, 3, 1, *range(4, 31), "sold out", 2])

    def check_snapshot(self, machine: type[StateMachine]) -> None:
        """Prints whether an office passes a deep storm."""
        show_verdict(verdict_of(judge_snapshot, machine))

    def if_passed(self, machine: type[StateMachine], otherwise: type[StateMachine]) -> type[StateMachine]:
        """Returns your class if it has passed its check, or else the solution."""
        return own_or_solution(machine, otherwise, machine in self._passed)

    def reveal_catch_up(self, cluster: Cluster, late: str) -> None:
        """Marks the prediction of what the peer ``late`` receives."""
        got = cluster.timeline.messages().query("dst == @late and fate == 'delivered'")
        entries = int(got.query("kind == 'append'")["entries"].sum())
        has_snapshot = "snapshot" in set(got["kind"])
        with_snapshot = "a snapshot and some entries" if entries else "only a snapshot"
        measured = f"`{late}` received {'a' if has_snapshot else 'no'} snapshot and {entries} entries."
        self.guess_catch_up.reveal(with_snapshot if has_snapshot else "only entries", measured=measured)

    def reveal_sold(self, cluster: Cluster, late: str) -> None:
        """Marks the prediction of the seats that the leader and the peer ``late`` have sold."""
        leader, follower = (cluster[str(name)].node.machine for name in (cluster.leader(), late))
        measured = f"the leader has {len(leader.answers)} saved responses, and `{late}` has {len(follower.answers)}."
        self.guess_sold.reveal(f"{leader.sold} and {follower.sold}", measured=measured)

    async def _check_orders(self, machine: type[StateMachine], orders: Sequence[Pair], seats: Sequence[object]) -> None:
        verdict = await async_verdict_of(judge_orders, machine, orders, seats)
        if is_right(verdict):
            self._passed.add(machine)
        show_verdict(verdict)


async def judge_orders(machine: type[StateMachine], orders: Sequence[Pair], seats: Sequence[object]) -> str:
    async with Cluster(3, machine=machine, seed=1, pace=inf) as cluster:
        group = cluster["a"].group
        for place, (order, right) in enumerate(zip(orders, seats)):
            if place == 3:  # add a log entry that is not an order
                await group.add_voter(cluster.add_peer())
            got = (index := await group.execute(order)).result
            case = "repeated" if order in orders[:place] else "new"
            if got != right:
                advice = ". Not every log entry is an order" if got == index > place + 1 else ""
                return f"Not yet: the {case} order {order} gets {got!r}, not {right!r}{advice}"
            sold, taken = (await group.query(None)).result, len(set(seats[: place + 1]) - {"sold out"})
            if sold != taken:
                return f"Not yet: after the {case} order {order}, self.sold is {sold}, not {taken}"
        await cluster.when().converged()
        copies = [peer.node.machine.sold for peer in cluster]
        if set(copies) != {taken}:
            advice = "Create all data in __init__, not in the class body or in a global variable"
            return f"Not yet: the peers have sold {copies} seats.\n{advice}"
        return f"Right, for all {len(orders)} orders"


def rush(random: Random) -> Pair:
    """Returns one of 40 possible orders, so that the hall sells out."""
    return random.choice(["ann", "bob"]), random.randint(1, 20)


def judge_snapshot(machine: type[StateMachine]) -> str:
    result = groupkit.storm(2, machine=machine, commands=rush, queries=lambda random: "sold", deep=True)
    return "Right: your office passes the deep storm" if result else f"Not yet: {result.harm}"
