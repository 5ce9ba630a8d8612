"""The payments with which lesson 16 tests a coordinator, in addition to the grader of ``two_phase_commit``.

The grader decides whether a coordinator is safe. The *scenarios* here cover what the lesson asks for beyond that: any
number of workers, a prompt abort, no exception after a restart, and recovery. Three more scenarios recognise common
bugs that the grader has found, so that the verdict can name the hint for them.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final, NamedTuple

from groupkit import Cluster, Node, NodeFailed, Timeline, exercises
from groupkit.exercises import Grade
from groupkit_lessons.checks import not_yet

LATENCY: Final = 0.1

Scenario = Callable[[Cluster], Awaitable[str | None]]  # returns a verdict if the coordinator fails


class Failure(NamedTuple):
    """A verdict that starts with "Not yet", and the run that has led to it, if there is one."""

    verdict: str
    run: Timeline | None


async def coordinator_failure(boss: type[Node], worker: type[Node], grade: Grade) -> Failure | None:
    """Returns what is wrong with an answer to the first task, whose grade is ``grade``, or None if it is right."""
    if not grade:
        common_bugs = [timer_after_commit, repeated_votes, late_votes_after_abort]
        return await first_failure(common_bugs, boss, worker, workers="abc") or failure_in(grade)
    if grade.doubt:  # The grader would award no points.
        return Failure(f"Not yet: {grade.doubt}", None)
    scenarios: list[Scenario] = [two_workers, no_vote, *(partial(votes_after_restart, no=no) for no in ([], ["a"]))]
    return await first_failure(scenarios, boss, worker)


async def restart_failure(boss: type[Node], worker: type[Node]) -> Failure | None:
    """Returns what is wrong with an answer to the second task, or None if it is right."""
    scenarios: list[Scenario] = [
        first_start,
        partial(recovery, when="before its decision", lost=["vote"]),
        partial(recovery, when="after its decision to commit", lost=["decided"]),
        partial(recovery, when="after its decision to abort", lost=["decided"], no=["a"]),
        partial(recovery, when="after it had timed out and aborted", lost=["vote", "decided"], seconds=1.5),
        partial(recovery, when="before its decision", lost=["vote"], down="b"),
        second_crash,
        restart_before_payment,
    ]
    failure = await first_failure(scenarios, boss, worker)
    return failure or failure_in(exercises.two_phase_commit.check(boss, worker))


def failure_in(grade: Grade) -> Failure | None:
    """Returns the first bug that the grader has found, if any."""
    for part in grade.parts:
        if not part.passed:
            finding, *_ = part.text.splitlines()
            return Failure(f"Not yet: {finding}", None if part.cluster is None else part.timeline)
    # The grader also doubts any subclass of the lesson's ``Coordinator``, but the second task asks for one.
    return Failure(f"Not yet: {grade._sharing_text}", None) if grade.shared else None


async def first_failure(
    scenarios: Iterable[Scenario], boss: type[Node], worker: type[Node], workers: str = "ab"
) -> Failure | None:
    """Plays each scenario on a new cluster with these workers, until one returns a verdict or a server raises."""
    peers = {"boss": boss, **dict.fromkeys(workers, worker)}
    for scenario in scenarios:
        async with Cluster(peers, latency=LATENCY, seed=1, pace=inf) as trial:
            try:
                verdict = await scenario(trial)
            except NodeFailed as error:
                verdict = not_yet(error)
            if verdict:
                return Failure(verdict, trial.timeline.until(trial.clock.now))
    return None


def lose(cluster: Cluster, kinds: Collection[str]) -> None:
    """Drops all messages of these kinds."""
    cluster.drop(lambda message: message.kind in kinds)


# -- the first task


async def timer_after_commit(trial: Cluster) -> str | None:
    with suppress(NodeFailed):  # The grader's report shows the error.
        trial["boss"].request([])
        await trial.clock.advance(0.5)
        has_committed = trial["a"].node.decision == "commit"
        await trial.clock.advance(1)
        if has_committed and any(peer.node.decision == "abort" for peer in trial):
            return (
                'Not yet: your coordinator decides "commit", but then the timer of Phase1\n'
                'expires, and its call of decide("abort") takes effect too. See hint 2.'
            )
    return None


async def repeated_votes(trial: Cluster) -> str | None:
    with suppress(NodeFailed):  # The grader's report shows the error.
        trial.link("c", "boss").latency = 0.8
        trial["boss"].request(["c"])
        await trial.clock.advance(1.5 * LATENCY)  # the votes are in flight
        for message in trial.in_flight():
            if delay := {"a": LATENCY, "b": 1.2 * LATENCY}.get(message.src):
                trial.duplicate_message(message, after=delay)
        await trial.clock.advance(LATENCY)  # two votes have arrived, but not their copies
        was_undecided = trial["boss"].node.decision is None
        await trial.clock.advance(LATENCY)
        if was_undecided and trial["boss"].node.decision == "commit":
            return (
                'Not yet: a "yes" arrives twice, and your coordinator then commits,\n'
                'although the "no" of c is still on its way. See hint 1.'
            )
    return None


async def late_votes_after_abort(trial: Cluster) -> str | None:
    with suppress(NodeFailed):  # The grader's report shows the error.
        for name in "abc":
            trial.link(name, "boss").latency = 1.3
        trial["boss"].request([])
        await trial.clock.advance(1.2)  # the timer has expired, and the votes are in flight
        has_aborted = trial["boss"].node.decision == "abort"
        trial.kill("boss")
        trial.restart("boss")
        await trial.clock.advance(1)
        if has_aborted and trial["boss"].node.decision == "commit":
            return (
                'Not yet: your coordinator times out and decides "abort". After a restart,\n'
                'late votes make it decide "commit". Which attributes are durable? See hints 3 and 4.'
            )
    return None


async def two_workers(trial: Cluster) -> str | None:
    trial["boss"].request([])
    await trial.clock.advance(5)
    if trial["boss"].node.decision == "commit":
        return None
    return 'Not yet: there are two workers, and both vote "yes", but your\ncoordinator does not commit. Use self.others'


async def no_vote(trial: Cluster) -> str | None:
    trial["boss"].request(["a"])
    await trial.clock.advance(0.5)
    if trial["boss"].node.decision == "abort":
        return None
    await trial.clock.advance(1)  # so that the diagram shows the wait
    return 'Not yet: after a "no", your coordinator waits for its timeout. Abort immediately'


async def votes_after_restart(trial: Cluster, no: list[str]) -> str | None:
    trial["boss"].request(no)
    await trial.clock.advance(1.5 * LATENCY)  # the votes are in flight
    trial.kill("boss")
    trial.restart("boss")
    try:
        await trial.clock.advance(5)
    except NodeFailed as error:
        return (
            "Not yet: your coordinator fails if the votes arrive just after a restart.\n"
            f"A crash resets what is not durable, such as self.request.\n{error}"
        )
    return None


# -- the second task


async def first_start(trial: Cluster) -> str | None:
    await trial.clock.advance(5)
    if any(peer.node.decision for peer in trial):
        return "Not yet: boss decided without a payment. on_start also runs at the first start"
    return None


async def restart_before_payment(trial: Cluster) -> str | None:
    trial.kill("boss")
    trial.restart("boss")
    trial["boss"].request([])
    await trial.clock.advance(60)
    if all(peer.node.decision == "commit" for peer in trial):
        return None
    return "Not yet: boss restarted before the payment. Nothing failed afterwards, so all should commit"


async def second_crash(trial: Cluster) -> str | None:
    trial["boss"].request([])
    await trial.clock.advance(0.4)
    for _ in range(2):
        trial.kill("boss")
        trial.restart("boss")
        await trial.clock.advance(1.5 * LATENCY)
    await trial.clock.advance(60)
    if all(peer.node.decision == "commit" for peer in trial):
        return None
    return "Not yet: boss decided to commit, and then crashed twice.\nIt must never forget or change its decision"


async def recovery(
    trial: Cluster, when: str, lost: list[str], no: Iterable[str] = (), seconds: float = 0.4, down: str | None = None
) -> str | None:
    """Loses the messages in ``lost`` for some seconds, and restarts the coordinator. Each worker must then decide."""
    lose(trial, lost)
    trial["boss"].request([*no])
    await trial.clock.advance(seconds)
    crashed, had_decided = trial.clock.now, trial["boss"].node.decision
    trial.kill("boss")
    trial.recover()
    if down:
        trial.kill(down)
    await trial.clock.advance(60)

    decisions = {str(peer.id): peer.node.decision for peer in trial if peer.id != down}
    if decisions["boss"] and set(decisions.values()) == {had_decided or decisions["boss"]}:
        return None
    goal = f"All should {had_decided}" if had_decided else "All should reach the same decision"
    lines = [f"Not yet: boss crashed {when}, and restarted. {goal}."]
    if down:
        lines.append(f"{down} has gone down, so it cannot vote. Does boss still have a timeout?")
    if not any(trial.timeline.messages().query("src == 'boss'")["sent"] >= crashed):
        lines.append("boss has sent nothing since its restart.")
        if had_decided:
            lines.append("Its decision is on disk, so decide() does nothing. Send it again.")
    elif decisions["a"] and not decisions["boss"]:
        lines.append("boss has sent a decision without storing it in self.decision.")
    return "\n".join(lines)
