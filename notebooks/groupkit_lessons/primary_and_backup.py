"""The questions, checks and answers of lesson 7, *A primary and a backup*."""

from __future__ import annotations

from functools import partial
from math import inf
from typing import Any

from groupkit import (
    Cluster,
    Node,
)
from groupkit_lessons.base import BaseLesson, Predict
from groupkit_lessons.checks import async_verdict_of, is_right, own_or_solution, show_verdict
from groupkit_lessons.number import ADD

__all__ = ["Lesson"]


class Lesson(BaseLesson):
    """The questions of lesson 7, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._passed: set[type[Node]] = set()
        self.guess_careful = Predict(
            "What do the writer and the reader get this time?",
            ["ok, then 7", "ok, then 0", "no response, then 0"],
            why={
                "ok, then 7": "Waiting does not get the copy across a cut link.",
                "ok, then 0": "`a` is still waiting for the confirmation when it crashes.",
            },
            explain={
                "no response, then 0": "The write is lost again, but **no promise is broken**. A request without a "
                "response may or may not have taken effect, so the writer knows that it must retry.",
            },
        )
        self.guess_tickets = Predict(
            "What do the two customers get?",
            ["the same number", "different numbers", "b refuses", "a does not respond"],
            why={
                "different numbers": "No copy crosses the cut, so `b` knows nothing of the addition at `a`.",
                "b refuses": "`b` is no longer the backup. It took over when the heartbeats stopped.",
                "a does not respond": "Once its timer has expired, `a` no longer waits for its backup.",
                "the same number": "`a` responds without a confirmation only if it is already `alone` when the "
                "request arrives.",
            },
            explain={
                "the same number": "Two customers have the same seat! Each server assumes that the other has crashed, "
                "and continues as a primary. When two parts of a system each act as the whole, this is called "
                "**split brain**. A longer timeout would only delay it.",
                "a does not respond": "`a` sends a copy, and waits for a confirmation that never arrives. Its "
                "customer gets no seat, so none is sold twice. But **the danger is only postponed**: once both "
                "servers have timed out, each sells seats on its own.",
            },
        )
        self.guess_patient = Predict(
            "What does a client get if it adds 1 at the primary?",
            [1, "no response", "refused"],
            why={
                1: "The primary is healthy, but it responds without a confirmation only if it is `alone`.",
                "refused": "Only a backup refuses. For all that `a` knows, the confirmation is merely late.",
            },
            explain={
                "no response": "The primary waits for a confirmation that never arrives. A crash of **either** server "
                "now stops the service, so this pair is unavailable more often than a single server.",
            },
        )

    async def start_over(self, node: type[Node]) -> Cluster:
        """Replaces the cluster in the panel with a new pair of servers."""
        return await self._start_slowly(2, node)

    async def check_pair(self, node: type[Node]) -> None:
        """Prints whether a primary waits for its backup."""
        verdict = await async_verdict_of(judge_pair, node)
        if is_right(verdict):
            self._passed.add(node)
        show_verdict(verdict)

    def your_pair(self, node: type[Node]) -> type[Node]:
        """Returns your class if it has passed the check, or else the solution with the same base class."""
        solution = type("Careful", node.__bases__, {"replicate": replicate, "on_copied": on_copied})
        return own_or_solution(node, solution, node in self._passed)

    def reveal_tickets(self, at_a: object, at_b: object) -> None:
        """Marks the prediction of the tickets. Pass each server's response."""
        measured = f"at `a`: {at_a}; at `b`: {at_b}."
        self.guess_tickets.reveal(compare(at_a, at_b), measured=measured)

    def reveal_patient(self, cluster: Cluster, response: object) -> None:
        """Marks the prediction of the response, and counts the requests that the primary still holds."""
        measured = f"requests that `a` has in `waiting`: {len(cluster['a'].node.waiting)}."
        self.guess_patient.reveal(response, measured=measured)


def replicate(self: Any, request: Any, result: object) -> None:
    """The solution's first method."""
    if self.alone:
        self.answer(request, result)
        return
    self.waiting[self.version] = (request, result)
    self.send_copy()


def on_copied(self: Any, sender: str, version: int) -> None:
    """The solution's second method."""
    if version in self.waiting:
        self.answer(*self.waiting.pop(version))


def compare(at_a: object, at_b: object) -> str:
    if at_a == "no response":
        return "a does not respond"
    if at_b == "refused":
        return "b refuses"
    return "the same number" if at_a == at_b else "different numbers"


def is_copy_of(version: int | None, message: Any) -> bool:
    return bool(message.kind == "copy" and message.payload["version"] == version)


async def judge_pair(node: Any) -> str:
    class Caller(Node):  # both clients use the key 1
        got = "nothing"

        def on_client_request(self, request: Any, call: Any) -> None:
            self.send_request("a", call, key=1)

        def on_answer(self, sender: str, key: Any, result: Any) -> None:
            self.got = result

    class Repeating(node):  # type: ignore[misc]  # each confirmation arrives twice
        def on_copied(self, sender: str, version: int) -> None:
            super().on_copied(sender, version)
            try:
                super().on_copied(sender, version)
            except LookupError:
                repeats.append(version)

    repeats: list[int] = []
    Repeating.__name__ = node.__name__  # so that errors name your class
    cases = [  # description, seconds that b has been down, lost version, expected responses, hint
        (
            "nothing fails",
            0,
            None,
            [1, 2],
            "Send the copy, and save each result under its version.\n"
            "In on_copied, use the version argument, and respond with the saved result",
        ),
        ("b has just crashed", 0.1, None, ["nothing"] * 2, "Wait for the backup's confirmation"),
        ("the second copy is lost", 0, 2, [1, "nothing"], "Do not respond to unconfirmed versions"),
        ("b crashed 2 s ago", 2, None, [1, 2], "A primary that is alone must respond immediately"),
    ]
    nodes = {"pair": {"a": Repeating, "b": node}, "clients": {"ann": Caller, "bob": Caller}}
    for case, down, lost, right, advice in cases:
        async with Cluster(nodes, seed=1, pace=inf, latency=0.01) as cluster:
            cluster.drop(partial(is_copy_of, lost))
            if down:
                cluster.kill("b")
            await cluster.clock.advance(down)
            cluster["ann"].request(ADD)
            cluster["bob"].request(ADD)
            await cluster.clock.advance(0.3)
            if (got := [cluster["ann"].node.got, cluster["bob"].node.got]) != right:
                return f"Not yet: {case}, and two clients add 1. They get {got}, not {right}.\n{advice}"
            if not down and not lost:
                cluster["a"].request(("write", 7))
                await cluster.clock.advance(0.3)
                a, b = cluster["a"].node, cluster["b"].node
                if (b.value, b.answers) != (a.value, a.answers):
                    return "Not yet: after a write, the backup differs from the primary.\nUse send_copy"
    twice = "on_copied fails if a confirmation arrives twice.\nIs that version still in self.waiting?"
    return f"Not yet: {twice}" if repeats else "Right: the primary waits for the backup"
