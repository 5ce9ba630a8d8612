"""The questions, checks and answers of lesson 11, *Write Raft*."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from math import inf
from typing import Any, Final

from groupkit import Cluster, Node, exercises
from groupkit.exercises import Exercise, Grade, Part
from groupkit.exercises.feedback import CaseFacts
from groupkit.textbook import Raft
from groupkit_lessons.base import BaseLesson, Predict, listed
from groupkit_lessons.call_picture import call_picture
from groupkit_lessons.checks import SEE_TABLE, illustrated, not_yet, run_exercise, show_verdict, with_verdict
from groupkit_lessons.wrong_calls import Failure, list_text, smallest_failure

__all__ = ["Lesson", "LogRules"]

SEPARATE_CASE: Final = "Not yet: no run fails, but this separate case does."
DRIFT: Final = "\n“drift” marks servers whose timers the test holds back, to choose who acts."


class LogRules:
    """The finished rules for the log, on a server whose state you choose."""

    peers = tuple("abcde")
    term_at: Any = Raft.term_at
    take: Any = Raft.take
    can_commit: Any = Raft.can_commit

    def __init__(self, terms: Sequence[int], match: Sequence[int] = ()) -> None:
        self.log, self.term = [(term, "x") for term in terms], terms[-1]
        self.match = dict(zip(self.peers, match))


class Lesson(BaseLesson):
    """The questions of lesson 11, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self.guess_timeout = Predict(
            "Five servers start together, and nothing fails. How many elections are won in three seconds?",
            ["none", "one", "several"],
            why={
                "none": "Sooner or later, one timer expires far enough ahead of the others.",
                "one": "That takes both a winner, and heartbeats that arrive before any follower's timer expires.",
                "several": "That happens only if a leader is elected, and a follower's timer then expires between two "
                "heartbeats.",
            },
            explain={
                "several": "The followers' timers can expire between two heartbeats, so they **depose a healthy "
                "leader**, again and again.",
                "none": "No candidate collects a majority in time. If the timers expire together, each server votes "
                "for itself, and this **split vote** repeats in every term.",
                "one": "One server gets a head start and wins. From then on, **each heartbeat arrives before a timer "
                "can expire**.",
            },
        )
        self.guess_take = Predict(
            "How many entries does the follower have afterwards?",
            [2, 3, 4],
            why={
                2: "It would lose entry 3, which it may have acknowledged.",
                4: "The entry belongs at index 2, not at the end.",
            },
            explain={
                3: "The message may be an old one that was delayed. A follower removes entries only if one of them "
                "**conflicts** with an entry from the leader.",
            },
        )
        self.guess_commit = Predict(
            "Under Raft's rule, up to which index does `a` commit now?",
            ["none", 1, 3, 4],
            why={
                1: "In the table, every server has entry 1, so committing it would be safe (section 5.4.2 of the "
                "paper). Raft keeps to one simpler rule: it counts copies only for entries from the leader's own term.",
                3: "Raft counts copies only for entries from the leader's own term.",
                4: "It is not on a majority.",
            },
            explain={
                "none": "As you saw in lesson 10, a majority does not always protect an entry from an earlier term. "
                "Once a majority stores an entry from the leader's own term, that entry is committed, along with all "
                "the entries before it.",
            },
        )
        self.guess_winner = Predict(
            "Which of the two running servers becomes the leader?",
            ["the restarted server", "the other server", "neither"],
            is_shown=self._shows(8),
            why={
                "the restarted server": "It asks first, but its log is out of date.",
                "neither": "Two of three are a majority, and an out-of-date server can still vote.",
            },
            explain={
                "the other server": "Only the server that was never killed has both commands, so `grants_vote` "
                "preserves Leader Completeness. The restarted server has kept the first command in its `durable` log. "
                "It applies that entry again, and receives the second.",
            },
        )

    def with_timeout(self, low: float, high: float) -> type[Raft]:
        """Returns a finished Raft whose election timeout is between these two times."""
        return type("Raft", (Raft,), {"election_timeout": lambda _: (low, high)})

    def start(self, node: type[Node]) -> Cluster:
        """Starts three servers at a tenth of real-time speed."""
        return Cluster(3, node=node, seed=6, pace=0.1, autopause=True)

    async def add(self, cluster: Cluster, amount: int) -> str:
        """Skips an election, commits a command, and returns the leader's name."""
        await cluster.clock.advance(3)
        leader = await cluster.when().leader_elected()
        await cluster[leader].request(amount)
        await cluster.clock.advance(0.2)  # the followers apply it
        return leader

    def run_exercise(self, exercise: Exercise, node: type[Node]) -> Grade | None:
        """Checks one of your classes, and returns the report, unless it would show an undeserved pass."""
        grade = run_exercise(exercise, node)
        if grade is None:
            return None
        # The grader would award no points. Section 6 is meant to inherit the rest of Raft, so that does not count.
        if grade and (grade.shared or (grade.inherited and exercise is not exercises.raft)):
            show_verdict(f"Not yet: {grade._sharing_text if grade.shared else grade.doubt}")
            return None
        if not grade:
            return with_one_failure(exercise, node, grade)
        if exercise is exercises.disk and "committed" in node.durable:
            verdict = (
                "Right: this is safe, but you can save one attribute fewer.\n"
                "Which one can a restarted server learn from the leader?"
            )
        else:
            verdict = "Right: your class passes all parts"
        return with_verdict(verdict, grade)

    async def check_timeout(self, node: type[Node], grade: Grade | None) -> Grade | None:
        """Returns the report, unless the timeout has passed without depending on the latency."""
        try:
            if grade and await first_timeout(node, (0.001, 0.002)) >= await first_timeout(node, (0.2, 0.3)):
                show_verdict(
                    "Not yet: your timeout is no shorter on a fast network than on a slow one.\nUse self.latency"
                )
                return None
        except Exception as error:
            show_verdict(not_yet(error))
            return None
        return grade

    def reveal_timeout(self, cluster: Cluster) -> None:
        """Marks the prediction of the elections, and counts the terms."""
        won, terms = len(cluster.timeline.leadership()), max(peer.node.term for peer in cluster)
        result = {0: "none", 1: "one"}.get(won, "several")
        self.guess_timeout.reveal(result, measured=f"terms begun: {terms}. Elections won: {won}.")

    def reveal_commit(self, leader: LogRules) -> None:
        """Marks the prediction of the highest index that ``can_commit`` allows, and counts each entry's copies."""
        indexes = range(1, len(leader.log) + 1)
        copies = listed(sum(match >= index for match in leader.match.values()) for index in indexes)
        result = max(filter(leader.can_commit, indexes), default="none")
        self.guess_commit.reveal(result, measured=f"the entries are on {copies} servers.")

    def reveal_winner(self, cluster: Cluster, restarted: str) -> None:
        """Marks the prediction of the leader, and shows the values."""
        result = {None: "neither", restarted: "the restarted server"}.get(cluster.leader(), "the other server")
        values = listed(
            f"`{peer.id}` ({peer.node.role}) has the value {peer.node.value}" for peer in cluster if peer.alive
        )
        self.guess_winner.reveal(result, measured=f"{values}.")


def with_one_failure(exercise: Exercise, node: type[Node], grade: Grade) -> Grade:
    """Returns a failed grade that is displayed folded, followed by one failure. Its parts may show several bugs."""
    if failure := smallest_failure(exercise, node, grade):
        verdict = illustrated(describe_call(failure), call_picture(failure.call))
        return with_verdict(verdict, grade, is_folded=True)
    # A part that fails only in a small case has the cluster of a run that has passed.
    if in_runs := [part for part in grade.parts if part.cluster is not None and part._displayed().run]:
        part = min(in_runs, key=lambda part: len(part.timeline.peers))
        return with_verdict(f"Not yet: {harm_of(part)}", grade, plot=partial(plot_run, part), is_folded=True)
    if cases := [case for part in grade.parts for case in part._displayed().cases]:
        return with_verdict(describe_case(cases[0]), grade, is_folded=True)
    return with_verdict(SEE_TABLE, grade)


def harm_of(part: Part) -> str:
    return part._displayed().run.splitlines()[0]


def describe_call(failure: Failure) -> str:
    """Returns the wrong call, why it is wrong, and how its run ends."""
    call = failure.call
    values = [
        f"{name}={list_text(value) if isinstance(value, list) else repr(value)}"
        for name, value in call.arguments.items()
    ]
    outcome = f"{call.outcome}, but {call.reason}" if call.reason else call.outcome
    return (
        f"Not yet: {call.method}({', '.join(values)})\n"
        f"On {call.server}, this call {outcome}.\n"
        f"The run then fails: {harm_of(failure.part)}"
    )


def describe_case(case: CaseFacts | str) -> str:
    """Returns the verdict for a class that passes all runs, but fails in a state that none of them reaches."""
    if isinstance(case, str):
        return f"{SEPARATE_CASE}\n{case}"
    state = "; ".join(line.partition("  #")[0] for line in case.state)
    outcome = f"{case.call} {case.result_label} {case.result}; expected {case.expected}. {case.why}".rstrip()
    return f"{SEPARATE_CASE}\n{state}\n{outcome}"


def plot_run(part: Part) -> None:
    """Plots the run in which this part has failed. A taller figure would not fit on a laptop's screen."""
    import matplotlib.pyplot as plt

    has_drift = "drift" in set(part.timeline.faults()["verb"])
    print(f"The test “{part.name}” fails in this run.{DRIFT if has_drift else ''}")
    part.plot(ax=plt.subplots(figsize=(7.5, 2.25), layout="constrained")[1]).set_title("", loc="left")


async def first_timeout(node: type[Node], latency: tuple[float, float]) -> float:
    async with Cluster(5, node=node, latency=latency, seed=1, pace=inf) as trial:
        await trial.when().holds(lambda nodes: any(server.term for server in nodes))
        return trial.clock.now
