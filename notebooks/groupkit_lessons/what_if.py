"""The questions, checks and answers of lesson 5, *What if?*"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from functools import partial
from typing import Final

import pandas as pd
from ipywidgets import FloatSlider

from groupkit import (
    Cluster,
    Timeline,
    fork,
)
from groupkit_lessons.base import BaseLesson, Predict, list_attempts, listed, show_dashboard
from groupkit_lessons.checks import async_verdict_of, show_verdict
from groupkit_lessons.fork_picture import CRASH_TIME, FIRST_TIME, fork_picture, last_messages
from groupkit_lessons.puzzle import Attempt, Puzzle

__all__ = ["Lesson"]


FUTURES: Final = 30
MAX_CUTS: Final = 3


class Lesson(BaseLesson):
    """The questions of lesson 5, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._attempts: dict[str, str] = {}  # each peer's wins, by the links that were cut
        self.slider = FloatSlider(5.9, min=FIRST_TIME, max=CRASH_TIME - 0.005, step=0.005, continuous_update=False)
        self.slider.description, self.slider.readout_format = "Fork at (s)", ".3f"
        self.slider.style.description_width, self.slider.layout.width = "initial", "460px"
        self._puzzle = Puzzle(self.slider)
        self.guess_partition = Predict(
            "Compared with the crash, how many of the client's writes are committed?",
            ["more", "about as many", "fewer"],
            why={
                "more": "The client's peer can still reach the old leader, but a minority cannot commit anything.",
                "about as many": "There is a new leader in both runs, but it only helps clients that can reach it.",
            },
            explain={
                "fewer": "The majority elects a leader, but the client's peer cannot reach it. Only the writes from "
                "before the partition are committed.",
                "about as many": "To this client, the two faults are alike: it reaches the new leader either in both "
                "runs, or in neither. If the client's own peer is the one that crashed, the crash has cut the client "
                "off too.",
            },
        )
        self.guess_luck = Predict(
            "How many futures of the latest fork does the original successor win?",
            ["none", "some", "all"],
            why={
                "none": "A new seed does not rule out the old result.",
                "some": "By the time of this fork, the random choice has been made.",
                "all": "At the time of this fork, a random choice is still to come.",
            },
            explain={
                "all": "Each message from the leader resets a follower's timer to a new random timeout, and a fork "
                "keeps the timers that are running. The successor had already drawn the timer that would expire "
                "first. **It was luck, but the lucky event came before the crash.**",
                "some": "Each message from the leader resets a follower's timer to a new random timeout, and a fork "
                "keeps the timers that are running. **This fork begins before the election is decided.** Either "
                "another message will reset the timers, or two of them expire so close together that the messages' "
                "travel times decide.",
            },
        )
        self.guess_cut = Predict(
            "How many futures does the successor win with the cut, compared with no cut?",
            ["fewer", "about as many", "more"],
            why={
                "about as many": "Unlike the extra write, the cut makes one follower different from the others.",
                "more": "Asking first is not enough. A candidate also needs votes.",
            },
            explain={
                "fewer": "Its timer gets a head start, but **a peer that has recently heard from a leader refuses a "
                "pre-vote.** Would it win if it asked at a better time? The next experiment tests that.",
            },
        )
        self.guess_votes = Predict(
            "How many of the other three peers vote for the successor?",
            ["all", "some", "none"],
            why={
                "all": "They have not voted in this term, but they also compare logs.",
                "some": "All three have kept up with the old leader, so they decide alike.",
            },
            explain={
                "none": "It has missed the writes that were committed after the cut, so the voting rule excludes it, "
                "however often it retries. **Luck only chooses among the peers that have every committed write.**",
                "all": "Its log is as up to date as theirs, so the voting rule does not exclude it. This happens if "
                "nothing is written after the cut, for example because the cut separates the client's peer from the "
                "leader.",
            },
        )

    def show(self, cluster: Cluster, answers: Predict | None = None) -> None:
        """Shows a paused cluster in the dashboard, where it will run in real time if it is resumed.

        The heading of a fork's timeline states its result. If that ``answers`` a question which the student has
        skipped, as with *Run All*, the dashboard opens on the logs instead.
        """
        is_skipped = answers is not None and answers.is_skipped
        cluster.clock.pace = 1
        show_dashboard(cluster, show=("ring", "logs" if is_skipped else "timeline"))

    def reveal_partition(self, with_partition: int, with_crash: int) -> None:
        """Marks the prediction about the partition. Pass the number of committed writes in each run."""
        measured = f"{with_partition} writes were committed with the partition, and {with_crash} with the crash."
        self.guess_partition.reveal(compare(with_partition, with_crash), measured=measured)

    def reveal_luck(self, futures: pd.DataFrame, successor: str) -> None:
        """Marks the prediction about the latest fork. ``futures`` has the columns "at" and "leader"."""
        latest = futures["at"].max()
        won = futures[futures["at"] == latest]["leader"] == successor
        measured = f"`{successor}` won {won.sum()} of the {len(won)} futures from {latest:g} s."
        self.guess_luck.reveal(how_many(won), measured=measured)

    async def choose_fork_time(self, run: Timeline) -> None:
        """Shows a slider for the time of the fork, and who wins the futures of this run from that time."""
        await self._puzzle.show(partial(try_fork_time, run))

    def reveal_cut(self, trials: pd.DataFrame, successor: str) -> None:
        """Marks the prediction about the cut link. ``trials`` has the columns "cut" and "leader"."""
        won = trials["leader"] == successor
        cut, uncut = won[trials["cut"]], won[~trials["cut"]]
        measured = (
            f"`{successor}` won {cut.sum()} of {len(cut)} with the cut, and {uncut.sum()} of {len(uncut)} without."
        )
        self.guess_cut.reveal(compare(cut.sum(), uncut.sum()), measured=measured)

    def reveal_votes(self, replies: pd.DataFrame) -> None:
        """Marks the prediction of the votes. ``replies`` has rows of ``votes()``."""
        lines = [
            f"`{row.voter}` voted for it" if row.granted else f"`{row.voter}` refused: “{row.why}”"
            for row in replies.itertuples()
        ]
        result = how_many(replies["granted"]) if lines else "no election"
        self.guess_votes.reveal(result, measured="\n".join([f"there were {len(lines)} replies.", *lines]))

    async def check_cuts(self, run: Timeline, cuts: Iterable[Iterable[str]]) -> None:
        """Counts each peer's wins if these links are cut at 5 seconds, and shows one of the futures."""
        show_verdict(await async_verdict_of(self._judge_cuts, run, cuts))

    async def _judge_cuts(self, run: Timeline, cuts: Iterable[Iterable[str]]) -> str:
        links = sorted({tuple(sorted(link)) for link in cuts})
        if not all(len(link) == len(set(link) & set("abcde")) == 2 for link in links):
            return f'Not yet: pass pairs of peers, such as [("d", "c")], not {cuts!r}'
        if not run.faults().query("verb == 'kill' and peer == 'a'").empty:
            return "Not yet: a crashes in your run, so it cannot win. Rerun section 1 with another seed."
        leaders = []
        for seed in range(FUTURES):
            async with await rigged(run, links, seed) as other:
                leaders.append(other.leader() or "nobody")
        name = ", ".join(map("–".join, links)) or "no cuts"
        self._attempts[name] = f"{name}: " + ", ".join(f"{peer} {leaders.count(peer)}" for peer in sorted(set(leaders)))

        lost = [seed for seed, leader in enumerate(leaders) if leader != "a"]
        example = await rigged(run, links, lost[0] if lost else 0)
        self.show(example)
        if lost:
            verdict = f"Not yet: a wins {FUTURES - len(lost)} of {FUTURES}. The dashboard shows a defeat:\n"
            verdict += describe_defeat(example)
        elif len(links) > MAX_CUTS:
            verdict = f"Not yet: a always wins, but you cut {len(links)} links."
        else:
            verdict = f"Right: a wins all {FUTURES} futures. ✓"
        return f"{verdict}\n{list_attempts(self._attempts, name)}"


async def try_fork_time(run: Timeline, time: float) -> Attempt:
    """Counts each peer's wins in the futures from this time, and says whether the leader's last message has arrived."""
    time = round(time, 3)  # The browser sends the slider's value with rounding errors.
    wins: Counter[str] = Counter()
    for seed in range(FUTURES):
        async with fork(run, time, seed=seed) as future:
            await future.clock.advance(11 - time)
            wins[future.leader() or "nobody"] += 1
    (winner, count), *others = wins.most_common()
    result = f"{listed(sorted(wins))} can still win" if others else f"{winner} wins all {count} futures"
    arrivals = last_messages(run)["arrived"]
    still_to_come = sum(arrivals > time)
    if still_to_come:
        timers = f"The leader's last message has yet to reset the timers of {still_to_come} of its followers."
    else:
        timers = f"The leader's last message reset the last follower's timer at {arrivals.max():.3f} s."
    return Attempt(f"From {time:.3f} s, {result}.\n{timers}", fork_picture(run, time, wins).svg)


async def rigged(run: Timeline, links: Iterable[Iterable[str]], seed: int) -> Cluster:
    """Returns a fork of the recorded run in which the links were cut at 5 seconds."""
    other = fork(run, 5, seed=seed, autopause=True)
    for first, second in links:
        other.cut(first, second)
    await other.clock.advance(6)
    return other


def describe_defeat(future: Cluster) -> str:
    """Says who was elected instead of a, and what became of a's own requests for votes."""
    winner, votes = future.leader(), future.timeline.votes().query("time > 5")
    if winner is None:
        return "No candidate gets three votes."
    support = votes.query(f"candidate == '{winner}' and granted and not pre and term == {future[winner].group.term()}")
    victory = f"{winner} wins with the votes of {listed(sorted(support['voter']))}."
    replies = votes[votes["time"] <= support["time"].max()].query("candidate == 'a' and voter != 'a'")
    if replies.empty:
        return f"{victory}\nNo request from a has reached anyone by then."
    if refusers := sorted(set(replies.query("not granted")["voter"])):
        return f"{victory}\na asks too, but is refused by {listed(refusers)}."
    return f"{victory}\na asks too, but does not collect three votes first."


def compare(count: int, baseline: int) -> str:
    if abs(count - baseline) <= baseline / 4:
        return "about as many"
    return "more" if count > baseline else "fewer"


def how_many(is_true: pd.Series[bool]) -> str:
    """Describes the fraction of a column's values that are true."""
    return "all" if is_true.all() else "some" if is_true.any() else "none"
