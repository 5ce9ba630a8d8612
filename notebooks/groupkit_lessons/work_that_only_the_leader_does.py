"""The questions, checks and answers of lesson 13, *Work that only the leader does*."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import redirect_stdout
from functools import partial
from itertools import groupby, product
from math import inf
from random import Random
from typing import Any, Final

from ipywidgets import FloatSlider

from groupkit import Cluster
from groupkit.exercises.small_cases import distinct
from groupkit.internal.printing import silence
from groupkit_lessons.base import BaseLesson, Predict, listed
from groupkit_lessons.checks import is_right, own_or_solution, show_verdict, verdict_of
from groupkit_lessons.live_store import Fate, LiveStore, TimedStore, WatchedStore, wake_up_picture
from groupkit_lessons.puzzle import Attempt, Puzzle

__all__ = ["Lesson"]

STEP_SECONDS: Final = 0.1  # of the slider
LATEST_WAKE_UP: Final = 1.2  # in seconds after the election
LIMIT_FOUND: Final = (
    "✓ You found the limit. Fencing takes effect with the new leader's first write, not with its election. "
    "An earlier write is not stale, because it replaces no newer report."
)

Write = tuple[str, int]  # a peer and its term
StartJob = Callable[[Cluster, WatchedStore], object]


class Lesson(BaseLesson):
    """The questions of lesson 13, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self.slider = FloatSlider(LATEST_WAKE_UP, min=STEP_SECONDS, max=LATEST_WAKE_UP, step=STEP_SECONDS)
        self.slider.description, self.slider.readout_format = "Wakes at (s)", ".1f"
        self.slider.style.description_width = "initial"
        self._puzzle = Puzzle(self.slider)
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
                "on the new leader": "Unlike a frozen leader, one that is cut off keeps running. It notices that no "
                "majority responds, steps down and stops its job. A crash also ends the job.",
            },
        )
        self.guess_stale = Predict(  # The texts are short, so that the store above them stays on the screen.
            "How many stale writes will the store receive?",
            [0, 1, "several"],
            why={
                0: "On waking, `is_leader()` is still true.",
                "several": "A frozen job prepares no reports.",
            },
            explain={
                1: "**No check inside the job can prevent this.** A pause could also begin between the check and the "
                "write.",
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
        self.guess_stale.reveal(self.count_stale(store))

    async def choose_wake_up(self, start_job: StartJob, kind: type) -> None:
        """Shows a slider for the time at which the old leader wakes up, and what a store of this class then keeps."""
        self._replace_shown(None)
        await self._puzzle.show(partial(try_wake_up, start_job, kind, {}))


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


async def try_wake_up(start_job: StartJob, kind: type, tried: dict[int, bool], seconds: float) -> Attempt:
    """Thaws the old leader this long after the election. ``tried`` records by step whether its write was refused."""
    with silence():  # The store prints when it refuses a write.
        async with Cluster(3, seed=7, pace=inf) as cluster:
            store = TimedStore(kind(), cluster)
            await cluster.clock.advance(5)
            start_job(cluster, store)
            old = await cluster.when().leader_elected()
            await cluster.clock.sleep(1.2)
            cluster.freeze(old)
            frozen = cluster.clock.now
            new = await cluster.when().leader_changed()
            elected, count = cluster.clock.now, len(store.reports)
            cluster.at(seconds, "thaw", old)
            await cluster.clock.sleep(LATEST_WAKE_UP + STEP_SECONDS)
    fates = [report.fate for report in store.reports[count:] if report.peer == old]
    writes = [(time - elected, report) for time, report in zip(store.times, store.reports)]
    verdict = f"{old} wakes up {seconds:.1f} s after the election, and "
    if fates:
        tried[round(seconds / STEP_SECONDS)] = Fate.REFUSED in fates
        verdict += f"its write is {'refused' if Fate.REFUSED in fates else 'kept'}.\n{describe_progress(tried)}"
    else:
        verdict += "writes nothing."
    return Attempt(verdict, wake_up_picture(writes, old, new, frozen - elected, seconds).svg)


def describe_progress(tried: Mapping[int, bool]) -> str:
    """Returns the rule once two neighbouring steps have had different results, and until then what is known."""
    kept = max((step for step, is_refused in tried.items() if not is_refused), default=None)
    refused = min((step for step, is_refused in tried.items() if is_refused), default=None)
    if kept is None or refused is None:
        return f"Can you get it {'kept' if kept is None else 'refused'}?"
    known = f"It is kept at {kept * STEP_SECONDS:.1f} s, and refused at {refused * STEP_SECONDS:.1f} s."
    return f"{known}\n{LIMIT_FOUND if refused == kept + 1 else 'Where is the limit?'}"


def sequences_of_writes() -> Iterator[Sequence[Write]]:
    """Yields all short sequences of four leaders' writes, and then longer ones in which old leaders keep returning."""
    for size in 1, 2, 3, 4:
        yield from product([("a", 1), ("b", 2), ("c", 9), ("a", 10)], repeat=size)
    random = Random(1)
    for first_term in [1, 1, 95, 2000] * 5:
        leaders, writes = [(random.choice("abcde"), first_term)], []
        for _ in range(12):
            if random.random() < 0.4:
                leaders.append((random.choice("abcde"), leaders[-1][1] + random.choice([1, 1, 4])))
            writes += [random.choice([leaders[-1], random.choice(leaders)])] * random.choice([1, 2, 12])
        yield writes


def judge_store(kind: type) -> str:
    for writes in sequences_of_writes():
        store, right = kind(), []
        for count, (peer, term) in enumerate(writes, start=1):
            with redirect_stdout(None):
                store.write(*distinct((peer, term)))  # so that `is` does not work like ==
            sent = [*writes[:count]]
            if term == max(other for _, other in sent):
                right.append((peer, term))
            if store.writes != right:
                if len(store.writes) >= len(right):
                    advice = "Keep a write only if no higher term came before it. Keep it once, unchanged"
                elif sent == [*writes] == [("a", 1)]:
                    advice = "The first write is missing. To keep it, call super().write(peer, term)"
                elif count == 1:
                    advice = "A new store must keep its first write. Do your stores share data? Use self"
                else:
                    advice = "No newer leader has written, so the last write is not stale. Keep it"
                return f"Not yet: a new store received {abridged(sent)},\nand kept {abridged(store.writes)}.\n{advice}"
    return "Right: the store refuses only stale writes"


def abridged(writes: Sequence[object]) -> str:
    """Formats a list of writes, with a count for each long run of equal ones."""
    if len(writes) <= 4:
        return str(writes)
    return " + ".join(f"{[write]} * {len([*equal])}" for write, equal in groupby(writes))
