"""The questions, checks and answers of lesson 10, *Read the logs*."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from itertools import combinations_with_replacement, product
from random import Random
from typing import Any

from groupkit import (
    Cluster,
    Peer,
    Situation,
    textbook,
)
from groupkit.exercises.small_cases import distinct
from groupkit_lessons.base import BaseLesson, Predict, listed, subsets
from groupkit_lessons.checks import is_right, own_or_solution, show_verdict, verdict_of

__all__ = ["Lesson"]


Vote = Callable[[list[int], list[int]], Any]


class Lesson(BaseLesson):
    """The questions of lesson 10, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self.guess_winners = Predict(
            "Which peers would win, if they were the only candidate?",
            ["a", "b", "c", "d", "e"],
            multiple=True,
            why=dict.fromkeys(
                "abcde", "Count its votes above. Each peer votes for it unless that peer's own log is more up to date."
            ),
            explain=dict.fromkeys(
                subsets("abcde"),
                "A winner does not need the best log. It needs a log that is **at least as up to date as those of a "
                "majority**.",
            ),
        )
        self.guess_majority = Predict(
            "The log of `b` is `1 2`. What will it be afterwards?",
            ["1 2", "1 2 3", "1 3", "1 2 4"],
            is_shown=self._shows(4),
            why={
                "1 2": "`b` does not know that a majority has its entry. It accepts what the new leader sends.",
                "1 2 3": "Logs are never merged. The entry from term 3 belongs at index 2.",
                "1 2 4": "Only `a` has the entry from term 4, and it crashes before it can send it.",
            },
            explain={
                "1 3": "`e` wins, and repairs the other logs to match its own. **An entry can be overwritten even "
                "though a majority has stored it.** This case is known as **figure 8**, after its illustration in the "
                "Raft paper. No promise is broken, because `a` had not committed the entry.",
            },
        )
        self.guess_safe = Predict(
            "These logs have one entry from each term. Which entries are safe?",
            ["term 1", "term 2", "term 3", "term 4"],
            multiple=True,
            is_shown=self._shows(5),
            why={
                "term 1": "Every peer that can win has it.",
                "term 2": "It needs no more copies than before, because a peer that lacks it can no longer win.",
                "term 3": "A peer that lacks it can win, and would overwrite it.",
                "term 4": "Here, its holders refuse any candidate that lacks it.",
            },
            explain={
                ("term 1", "term 2", "term 4"): "A majority of the logs now end in term 4, so only those peers can "
                "win. **Once a majority has stored an entry during the term in which it was created, that entry is "
                "safe, and so are all the entries before it.**",
            },
        )
        self.guess_commit = Predict(
            "Every peer will get the leader's three entries. Which will it commit?",
            ["all three", "only the first", "none"],
            is_shown=self._shows(6),
            why={
                "only the first": "Entry 1 is on every peer, but it is from an earlier term too.",
                "all three": "They are safe here, but figure 8 showed that counting a majority cannot prove that.",
            },
            explain={
                "none": "**A leader counts copies only for entries from its own term**, and `a` has none yet. A "
                "follower keeps any extra entries, as long as nothing conflicts with them.",
            },
        )
        self.guess_extra = Predict(
            "What will the log of `c` be?",
            ["1 2 2 3 3 4", "1 2 2 4", "1 2 2 4 3"],
            is_shown=self._shows(6, step=2),
            why={
                "1 2 2 3 3 4": "The leader chooses the index, and its next index is 4.",
                "1 2 2 4 3": "Entry 5 followed an entry that is now gone, so it cannot stay.",
            },
            explain={
                "1 2 2 4": "A follower discards a conflicting entry and all those after it. The commit index has also "
                "jumped from 0 to 4: **the new entry commits all the entries before it.** To avoid waiting for a "
                "client, real systems have a new leader append a blank entry, called a **no-op**.",
            },
        )

    async def start_from(self, situation: Situation, vote: Vote | None = None, pace: float = 0.012) -> Cluster:
        """Replaces the cluster in the panel with a paused one that has these logs."""
        situation = with_rule(situation, vote) if vote else situation
        cluster = Cluster(situation, seed=1, latency=0.005, pace=pace, autopause=True)
        cluster.clock.pause(until="await")
        await cluster.clock.advance(0.0025)  # A leader's first messages are now halfway.
        self.watch(cluster, show=("ring", "logs"))
        return cluster

    async def play(self, cluster: Cluster, seconds: float) -> None:
        """Runs the clock for this many simulated seconds, and then pauses it."""
        await cluster.clock.sleep(seconds)
        cluster.clock.pause(until="await")

    async def play_round_trip(self) -> Cluster:
        """Plays the next round trip of the repair in section 3, and returns the paused cluster."""
        cluster = await self.resume(3)
        await self.play(cluster, seconds=0.01)
        self.checkpoint(3, cluster)  # The next call continues from here.
        return cluster

    def check_vote(self, function: Vote) -> None:
        """Prints whether a voting rule is right for all pairs of short logs, and for many longer ones."""
        show_verdict(verdict_of(judge_vote, function))

    def check_repair(self, *answers: object) -> None:
        """Prints whether these are the leader's ``nextIndex`` and ``matchIndex`` after each reply."""
        show_verdict(verdict_of(judge_repair, answers))

    def check_practice(self, question: Situation, can_win: object, last_safe: object) -> None:
        """Prints whether these are the possible winners and the last safe index."""
        show_verdict(verdict_of(judge_practice, question, can_win, last_safe))

    def your_vote(self, function: Vote) -> Vote:
        """Returns your rule if it passes the check, or else the solution."""
        return own_or_solution(function, solved_vote, is_right(verdict_of(judge_vote, function)))

    def reveal_winners(self, situation: Situation) -> None:
        """Marks the prediction of who can win, and shows each candidate's votes."""
        elections = situation.elections()
        lines = [f"\n`{peer}` gets the votes of `{votes}`" for peer, votes in elections["votes"].items()]
        self.guess_winners.reveal(
            elections.index[elections["can win"]], measured="each peer was tried as the candidate." + "".join(lines)
        )

    def reveal_majority(self, cluster: Cluster) -> None:
        """Marks the prediction of the log of b, and shows all the logs."""
        self.guess_majority.reveal(log_of(cluster["b"]), measured=describe_logs(cluster))

    def reveal_safe(self, situation: Situation) -> None:
        """Marks the prediction of the safe entries, and shows who can win."""
        safe, elections = situation.entries().query("fate == 'safe'"), situation.elections()
        winners = listed(f"`{peer}`" for peer in elections.index[elections["can win"]])
        self.guess_safe.reveal([f"term {term}" for term in safe["term"]], measured=f"{winners} can win.")

    def reveal_commit(self, cluster: Cluster) -> None:
        """Marks the prediction of what a commits, and shows all the logs."""
        if 6 in self._experiments:  # The next question is about the state in which this run has ended.
            self.checkpoint(6, cluster, step=2)
        self.guess_commit.reveal(committed_entries(cluster["a"]), measured=describe_logs(cluster))

    def reveal_extra(self, cluster: Cluster) -> None:
        """Marks the prediction of the log of c, and shows all the logs."""
        self.guess_extra.reveal(log_of(cluster["c"]), measured=describe_logs(cluster))


def solved_vote(mine: list[int], theirs: list[int]) -> bool:
    return (theirs[-1], len(theirs)) >= (mine[-1], len(mine))


def with_rule(situation: Situation, vote: Vote) -> Situation:
    """Returns the situation with peers that use this voting rule. The timer of e expires first."""

    class Voter(textbook.Raft):
        def election_timeout(self) -> tuple[float, float]:
            early = {("e", 4): (0.02, 0.021), ("b", 4): (0.045, 0.046)}
            return early.get((self.id, self.term), super().election_timeout())

        def grants_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> bool:
            # A request for a vote contains only the length and the last term of the candidate's log. The rule
            # was checked only with logs that can both exist, so the two must agree before that term's first entry.
            mine = [entry[0] for entry in self.log]
            common = mine[: mine.index(last_term)] if last_term in mine else []
            theirs = common + [last_term] * (last_index - len(common))
            return term == self.term and self.vote in (None, candidate) and vote(mine, theirs)

    return Situation(str(situation), node=Voter)


def log_of(peer: Peer) -> str:
    return " ".join(str(term) for term, _ in peer.node.log) if peer.alive else f"{peer.id} is down"


def describe_logs(cluster: Cluster) -> str:
    running = [peer for peer in cluster if peer.alive]
    return "the logs are:" + "".join(
        f"\n`{peer.id}: {log_of(peer)}`, commit index {peer.node.committed}" for peer in running
    )


def committed_entries(peer: Peer) -> object:
    if not peer.alive:
        return f"{peer.id} is down"
    return {0: "none", 1: "only the first", 3: "all three"}.get(peer.node.committed, peer.node.committed)


def judge_vote(function: Vote) -> str:
    logs = [log for size in (1, 2, 3, 4) for log in combinations_with_replacement((1, 2, 3), size)]
    pairs = [pair for pair in product(logs, logs) if can_both_exist(*pair)]
    pairs += long_logs()
    for mine, theirs in pairs:
        answer = function(distinct([*mine]), distinct([*theirs]))  # so that `is` does not work like ==
        if answer is Ellipsis:
            return "Not yet: replace the three dots with your rule"
        call = f"would_vote({[*mine]}, {[*theirs]}) returns {answer!r}"
        if answer not in (True, False):
            return f"Not yet: {call}. Return True or False"
        if mine[-1] != theirs[-1]:
            right, why = theirs[-1] > mine[-1], "The log with the higher last term is more up to date"
        elif len(mine) != len(theirs):
            right, why = len(theirs) > len(mine), "With equal last terms, the longer log wins"
        else:
            right, why = True, "The logs are equal"
        if answer != right:
            return f"Not yet: {call}.\n{why}, so the voter must {'agree' if right else 'refuse'}"
    return f"Right, for all {len(pairs)} pairs of logs"


def long_logs() -> list[tuple[tuple[int, ...], tuple[int, ...]]]:
    """Returns pairs of logs with long runs of one term, with gaps, and with terms of several digits."""
    random, pairs = Random(1), []
    for first in [8, 98, 2000] * 60:
        common = (first,) * random.randint(1, 3)
        endings = [(first + random.choice([0, 1, 2, 30]),) * random.choice([0, 1, 2, 12, 120]) for _ in range(2)]
        pairs.append((common + endings[0], common + endings[1]))
    return sorted(pairs, key=lambda pair: sum(map(len, pair)))


def can_both_exist(one: Sequence[int], other: Sequence[int]) -> bool:
    # One leader creates all the entries of a term, so two logs must agree up to the first of them.
    return all(one[: one.index(term)] == other[: other.index(term)] for term in {*one} & {*other})


def judge_repair(answers: Iterable[object]) -> str:
    steps = [
        ((4, 0), "b refuses, because it has no entry at index 4"),
        ((3, 0), "b refuses, because its entry 3 is not from term 3"),
        ((5, 4), "b accepts, because the logs agree at index 2"),
    ]
    for number, (answer, (right, story)) in enumerate(zip(answers, steps), start=1):
        if answer is Ellipsis:
            return f"Not yet: fill in after_reply_{number}"
        if not isinstance(answer, tuple | list) or len(answer) != 2:
            return f"Not yet: after_reply_{number} is {answer!r}. Write a pair, such as (5, 0)"
        (next_index, match_index), (right_next, right_match) = answer, right
        if match_index != right_match and right_match == 0:
            advice = "A refusal does not show that any entry matches"
        elif match_index != right_match:
            advice = "The message contained all the remaining entries"
        elif next_index != right_next and right_match == 0:
            advice = "The leader then goes back by exactly one entry"
        elif next_index != right_next:
            advice = "The next entry to send is the one after matchIndex"
        else:
            continue
        return f"Not yet: after_reply_{number} is not {answer!r}.\n{story}.\n{advice}."
    return "Right, for all three replies"


def judge_practice(question: Situation, can_win: Any, last_safe: object) -> str:
    if can_win is Ellipsis or not isinstance(last_safe, int):
        return "Not yet: write names for can_win, and a number for last_safe"
    elections, entries = question.elections(), question.entries()
    text = can_win if isinstance(can_win, str) else " ".join(can_win)
    names = {letter for word in re.findall(r"[^\W_]+", text.lower()) if word != "and" for letter in word}
    if unknown := names.difference(elections.index):
        return f"Not yet: there is no peer {min(unknown)!r}"
    for peer, row in elections.iterrows():
        if (peer in names) != row["can win"]:
            return f"Not yet: look again at {peer}. It gets the votes of: {row['votes']}"
    right = max(entries.query("fate == 'safe'")["index"], default=0)
    if last_safe > right:
        return f"Not yet: no entry at index {last_safe} is safe.\nCompare the logs of the peers that can win"
    if last_safe < right:
        return f"Not yet: every future leader also has the same entry at index {last_safe + 1}"
    return "Right. Now try another seed"
