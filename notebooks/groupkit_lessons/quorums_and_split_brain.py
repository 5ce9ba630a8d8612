"""The questions, checks and answers of lesson 9, *Quorums and split brain*."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations, product
from math import inf
from typing import Any, Final

from groupkit import Cluster, Node, NodeFailed, OutcomeUnknown
from groupkit_lessons.base import BaseLesson, Predict, listed
from groupkit_lessons.checks import async_verdict_of, is_right, own_or_solution, show_verdict
from groupkit_lessons.number import READ
from groupkit_lessons.quorum_chooser import QuorumChooser

__all__ = ["Lesson"]


Copy = tuple[int, int]  # a version and a value
SIZES: Final = ((1, 2), (1, 3), (2, 1), (2, 2), (3, 1))  # R and W


class Lesson(BaseLesson):
    """The questions of lesson 9, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._passed: set[type[Node]] = set()
        self.guess_sizes = Predict(
            "There are now only **three** servers. With which sizes can a read never miss a finished write?",
            [f"R={r} W={w}" for r, w in SIZES],
            multiple=True,
            why={
                "R=1 W=2": "The read may use the one server that missed the write.",
                "R=1 W=3": "Every server has stored the write, so any one will do.",
                "R=2 W=1": "The read may use the two servers that missed the write.",
                "R=2 W=2": "At most one server missed the write, and the read uses two.",
                "R=3 W=1": "The read collects every copy, including the new one.",
            },
            explain={
                ("R=1 W=3", "R=2 W=2", "R=3 W=1"): "With N servers, quorums always **overlap** if **R + W > N**. But "
                "with W = 3, a single crash stops all writes. It also does with R = 3, because a write first collects "
                "R copies. Of the safe sizes, **majorities** survive the most crashes: 2 of 3, or 3 of 5.",
            },
        )
        self.guess_reads = Predict(
            "What do the two reads return?",
            ["0, then 0", "7, then 7", "7, then 0"],
            why={
                "0, then 0": "A read picks the newest copy, even if its write has not finished.",
                "7, then 7": "Both reads use `b`, but the first does not change the copy on `b`.",
            },
            explain={
                "7, then 0": "In the diagram, `a` stores the copy `(1, 7)`. The first read gets that copy, but `b` "
                "does not store it, so the second finds only old copies. **The value goes back in time**, as in "
                "history C of lesson 8. To prevent this, `finish_read` must **store the copy on a quorum**, and let "
                "`on_stored` respond to the client, as it does for a write.",
            },
        )
        self.guess_partition = Predict(
            "What does a read at `c` return?",
            [0, "no response", 7],
            is_shown=self._shows(4),
            why={
                0: "It would with `R = W = 1`, and the history would not be linearizable.",
                7: "The other side has the write, but `c` cannot reach it.",
                "no response": "`c` can collect a quorum on its own side of the partition.",
            },
            explain={
                "no response": "`c` cannot collect enough copies. Whatever code it runs, it cannot know about the "
                "write. So during a partition, a service cannot both stay linearizable (consistency) and respond on "
                "every side (availability). This is the **CAP theorem**.",
                0: "`c` responds without hearing from a server that has the write. The service is available on both "
                "sides, but it is no longer linearizable. **During a partition, it cannot be both** (the CAP "
                "theorem).",
            },
        )
        self.guess_copy = Predict(
            "Which value does `c` store ten seconds after the partition ends?",
            [0, 7],
            is_shown=self._shows(4, step=2),
            why={
                7: "These servers act only on requests, so nobody sends the write again.",
            },
            explain={
                0: "The old copy does no harm if R + W > 3, because every read then also uses a server that has the "
                "write. Otherwise, reads at `c` can stay stale.",
            },
        )
        self.guess_tickets = Predict(
            "Which tickets do the two clients get?",
            ["1 and 1", "1 and 2"],
            why={"1 and 2": "The two quorums overlap, but the server that they share has not stored anything yet."},
            explain={
                "1 and 1": "An addition is a read followed by a write. In the diagram, every reply to a “get” is sent "
                "before the first copy changes, so **both requests read 0**. Larger quorums would not help.",
            },
        )

    async def start_over(self, node: type[Node]) -> Cluster:
        """Replaces the cluster in the panel with three new servers."""
        return await self._start_slowly(3, node)

    async def check_read(self, node: type[Node]) -> None:
        """Prints whether a read stores its copy on a quorum before it responds."""
        verdict = await async_verdict_of(judge_read, node)
        if is_right(verdict):
            self._passed.add(node)
        show_verdict(verdict)

    def your_quorum(self, node: type[Node]) -> type[Node]:
        """Returns your class if it has passed the check, or else the solution with the same base class."""
        solution = type("WriteBack", node.__bases__, {"finish_read": finish_read})
        return own_or_solution(node, solution, node in self._passed)

    def reveal_sizes(self) -> None:
        """Tries all quorums of each pair of sizes, and marks the prediction of the sizes that always overlap."""
        self.guess_sizes.reveal([f"R={r} W={w}" for r, w in SIZES if always_overlap(r, w)])

    def choose_quorums(self) -> None:
        """Shows a picture of a write's and a read's quorum, with buttons that choose and crash servers."""
        QuorumChooser().show()

    def reveal_partition(self, cluster: Cluster, response: object) -> None:
        """Marks the prediction of the response, and shows each server's copy."""
        self._reveal_step(cluster, self.guess_partition, response, describe_copies(cluster))

    def reveal_copy(self, cluster: Cluster) -> None:
        """Marks the prediction of the value on c, and shows each server's copy."""
        _, value = cluster["c"].node.copy
        self._reveal_step(cluster, self.guess_copy, value, describe_copies(cluster))

    def reveal_tickets(self, cluster: Cluster, first: object, second: object) -> None:
        """Marks the prediction of the tickets, and shows the copies that a and b have read."""
        # A server that has received no request has no attribute ``got``.
        read = {name: listed(getattr(cluster[name].node, "got", {}).values()) for name in "ab"}
        measured = f"`a` read the copies {read['a']}, and `b` read {read['b']}."
        tickets = listed(sorted([first, second], key=str))
        self.guess_tickets.reveal(tickets, measured=measured)


def finish_read(self: Any, copy: Copy) -> None:
    """The solution's method."""
    self.send(self.peers, "put", key=self.key, copy=copy)


def always_overlap(r: int, w: int) -> bool:
    return all({*read} & {*write} for read, write in product(combinations("abc", r), combinations("abc", w)))


def describe_copies(cluster: Cluster) -> str:
    copies = listed(f"`{peer.id}` {peer.node.copy}" for peer in cluster)
    return f"the copies are {copies}."


def put_hint(cluster: Cluster, copy: Copy) -> str:
    running = [cluster[name].node for name in "abc" if cluster[name].alive]
    puts = cluster.timeline.messages().query("src == 'b' and kind == 'put'")
    if puts.empty:
        return 'Your method sends no "put" to the other servers in this case'
    if cluster.timeline.commands()["outcome"].iloc[-1] == "answered":
        if sum(node.copy == copy for node in running) < 2:
            return "Send the copy argument, not self.copy"
        return "Do not respond in finish_read. on_stored responds once a quorum has the copy"
    if len(running) < 3:
        return 'A "put" must go to all of self.peers, including this server'
    return "on_stored needs replies from two servers, and only counts those whose key is self.key"


async def missing_fields(node: Any) -> list[str]:
    """Returns the fields that ``on_put`` needs, but that a read leaves out of its "put"."""
    missing: set[str] = set()

    class Tolerant(node):  # type: ignore[misc]
        def on_put(self, sender: str, key: Any = ..., copy: Any = ..., **others: Any) -> None:
            missing.update(name for name, value in {"key": key, "copy": copy}.items() if value is ...)

    Tolerant.__name__ = node.__name__  # so that errors name your class
    async with Cluster(3, node=Tolerant, seed=1, pace=inf) as cluster:
        cluster["b"].request(READ)
        await cluster.clock.advance(1)
    return sorted(missing)


async def judge_read(node: Any) -> str:
    try:
        return await try_reads(node)
    except NodeFailed:  # For a missing field, the error blames methods that the student has not written.
        if missing := await missing_fields(node):
            return (
                f'Not yet: finish_read sends a "put" without {listed(missing)}.\nPass key= and copy=, as a write does'
            )
        raise


async def try_reads(node: Any) -> str:
    class Writer(Node):
        def on_client_request(self, request: Any, copies: Mapping[str, Copy]) -> None:
            for server, copy in copies.items():
                self.send(server, "put", key=0, copy=copy)

        def on_stored(self, sender: str, key: Any) -> None:
            pass

    class Overtaken(node):  # type: ignore[misc]
        def finish_read(self, copy: Copy) -> None:
            self.copy = new  # a write has just arrived
            super().finish_read(copy)

    new, Overtaken.__name__ = (2, 7), node.__name__  # so that errors name your class
    nodes = {"servers": dict.fromkeys("abc", node), "clients": {"writer": Writer}}
    for old in [(0, 0), (2, 3), (1, 7), (1, 9), new]:
        for down, ahead in [("", "b"), ("a", "c"), ("c", "a")]:
            async with Cluster(nodes, seed=1, pace=inf) as cluster:
                cluster["writer"].request({"a": old, "b": old, "c": old, ahead: new})
                await cluster.clock.advance(1)
                if down:
                    cluster.kill(down)
                start = f"Not yet: b collects the copies {new} and {old}. Its read"
                try:
                    await cluster["b"].request(READ, timeout=1)
                except OutcomeUnknown:
                    case = f"while {down} is down" if down else "although nothing fails"
                    return f"{start} gets no response {case}.\n{put_hint(cluster, new)}"
                copies = [cluster[name].node.copy for name in "abc" if name != down]
                if max(copies) != new:
                    return f"{start} creates a newer copy, which can undo a write.\nKeep the version"
                if copies.count(new) < 2:
                    await cluster.clock.advance(1)  # any "put" arrives
                    return f"{start} responds before a quorum has stored {new}.\n{put_hint(cluster, new)}"
    nodes["servers"]["b"] = Overtaken
    async with Cluster(nodes, seed=1, pace=inf) as cluster:
        cluster["writer"].request({"a": (1, 3), "c": (1, 9)})
        await cluster.clock.advance(1)
        cluster["b"].request(READ)
        await cluster.clock.advance(1)
        if cluster["b"].node.copy != new:
            return "Not yet: your read overwrites a newer copy.\nLet on_put update self.copy"
    return "Right: a read stores its copy on a quorum"
