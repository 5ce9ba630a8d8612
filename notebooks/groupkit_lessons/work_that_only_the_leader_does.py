"""The questions, checks and answers of lesson 13, *Work that only the leader does*."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import redirect_stdout
from itertools import groupby, product
from typing import Any

from groupkit import (
    Cluster,
)
from groupkit_lessons.base import BaseLesson, Predict, listed
from groupkit_lessons.checks import is_right, own_or_solution, show_verdict, verdict_of
from groupkit_lessons.live_store import LiveStore

__all__ = ["Lesson"]


Write = tuple[str, int]  # a peer and its term


class Lesson(BaseLesson):
    """The questions of lesson 13, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self.guess_job = Predict(
            "After that election, where does a copy of the job exist?",
            ["on the old leader", "on the new leader", "on both"],
            why={
                "on the old leader": "The new leader starts the job without waiting for the old one, which may never "
                "return.",
                "on the new leader": "A frozen process runs no code, not even the code that would stop its job.",
            },
            explain={
                "on both": "A crash destroys the job, but a pause preserves it. To the other peers, the two faults "
                "look the same.",
            },
        )
        self.guess_stale = Predict(
            "The job checks `is_leader()` before each write. How many stale writes will the store receive?",
            [0, 1, "one for each missed report"],
            why={
                0: "`is_leader()` reports what the peer believes. The job wakes up before the peer has read its "
                "messages.",
                "one for each missed report": "A frozen job prepares no reports, and it is stopped once its peer sees "
                "the new term.",
            },
            explain={
                1: "The old report has overwritten the new one. **No check inside the job can prevent this,** "
                "because a pause could also begin between the check and the write. Raft is not at fault: a commit "
                "needs a majority, but a write to the store does not.",
            },
        )
        self.guess_early = Predict(
            "What happens to the old leader's write?",
            ["it is kept", "it is refused"],
            why={
                "it is refused": "The cluster knows of the new term, but the store has not seen it yet.",
                "it is kept": "The store has already seen the new term.",
            },
            explain={
                "it is kept": "This write is not stale, because it replaces no newer report. **Fencing takes effect "
                "with the new leader's first write,** not with its election.",
                "it is refused": "The new leader has written first, so the old leader's write is stale. **Fencing "
                "takes effect with the new leader's first write,** not with its election.",
            },
        )

    async def start_over(self) -> Cluster:
        """Replaces the cluster in the panel with three new peers, which have elected a leader."""
        cluster = Cluster(3, seed=7, autopause=True)
        await cluster.clock.advance(5)
        self.watch(cluster, show=("ring", "feed"))
        return cluster

    def show_store(self, store: Any, answers: Predict | None = None) -> LiveStore:
        """Draws a store below the cell, and returns a store that redraws it after each write.

        If the picture ``answers`` a question which the student has skipped, as with *Run All*, it is folded.
        """
        return LiveStore(store, is_folded=answers is not None and answers.is_skipped)

    def count_stale(self, store: Any) -> int:
        """Counts the writes that a store has kept after one from a higher term."""
        terms = [term for _, term in store.writes]
        return sum(term < max(terms[:count]) for count, term in enumerate(terms, start=1))

    def check_store(self, kind: type) -> None:
        """Prints whether a store refuses exactly the stale writes."""
        show_verdict(verdict_of(judge_store, kind))

    def your_store_class(self, kind: type) -> type:
        """Returns your class if it passes the check, or else the solution."""
        return own_or_solution(kind, FencedStore, is_right(verdict_of(judge_store, kind)))

    def reveal_job(self, cluster: Cluster, old: str) -> None:
        """Marks the prediction of where the job exists."""
        peers = cluster.apps["report"].peers
        only = "on the old leader" if old in peers else "on the new leader"
        result = {1: only, 2: "on both"}.get(len(peers), f"on {len(peers)} peers")
        names = listed((f"`{peer}`" for peer in peers), "no peer")
        measured = f"the old leader is `{old}`, and the job exists on {names}."
        self.guess_job.reveal(result, measured=measured)

    def reveal_stale(self, store: Any) -> None:
        """Marks the prediction of the stale writes."""
        measured = describe_writes(store.writes)
        self.guess_stale.reveal(self.count_stale(store), measured=measured)

    def reveal_early(self, writes: Sequence[Write], old: str) -> None:
        """Marks the prediction about the old leader's write. Pass the writes that were kept after the election."""
        result = "it is kept" if old in dict(writes) else "it is refused"
        measured = f"after the election, {describe_writes(writes)}"
        self.guess_early.reveal(result, measured=measured)


class FencedStore:
    """The solution."""

    def __init__(self) -> None:
        self.writes: list[Write] = []
        self.highest = 0

    def write(self, peer: str, term: int) -> None:
        if term < self.highest:
            print(f"fenced: term {term} is over")
            return
        self.highest = term
        self.writes.append((peer, term))


def describe_writes(writes: Iterable[Write]) -> str:
    series = [f"{len([*same])} from `{peer}` (term {term})" for (peer, term), same in groupby(writes)]
    return f"the store kept these writes: {', then '.join(series) or 'none'}."


def judge_store(kind: type) -> str:
    leaders = {1: "a", 2: "b", 9: "c", 10: "a"}  # the leader of each term
    for terms in [terms for size in (1, 2, 3, 4) for terms in product(leaders, repeat=size)]:
        store, right = kind(), []
        for count, term in enumerate(terms, start=1):
            with redirect_stdout(None):
                store.write(leaders[term], term)
            if term == max(terms[:count]):
                right.append((leaders[term], term))
            if store.writes != right:
                sent = [(leaders[one], one) for one in terms[:count]]
                if len(store.writes) >= len(right):
                    advice = "Keep a write only if no higher term came before it. Keep it once, unchanged"
                elif terms == (1,):
                    advice = "The first write is missing. To keep it, call super().write(peer, term)"
                elif count == 1:
                    advice = "A new store must keep its first write. Do your stores share data? Use self"
                else:
                    advice = "No newer leader has written, so the last write is not stale. Keep it"
                return f"Not yet: a new store received {sent},\nand kept {store.writes}.\n{advice}"
    return "Right: the store refuses only stale writes"
