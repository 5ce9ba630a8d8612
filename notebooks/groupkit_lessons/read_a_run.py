"""The questions, checks and answers of lesson 4, *Read a run*."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from math import inf
from statistics import mode
from typing import Any, Final

import pandas as pd

from groupkit import Cluster, ConsensusConfig, Counter, Timeline
from groupkit_lessons.base import BaseLesson, Mystery, Predict, list_attempts, listed
from groupkit_lessons.checks import async_verdict_of, show_verdict, verdict_of

__all__ = ["Lesson"]


BadDay = Callable[[ConsensusConfig], Awaitable[Cluster]]

# Even good settings split the votes in up to one crash in twenty, so the target allows for twice as many.
CRASHES: Final = 200
MIN_FAILOVERS_IN_TIME: Final = 180
MAX_FAILOVER_SECONDS: Final = 0.75
TOO_SHORT: Final = "A message and its reply take about 0.03 s.\nIs the timeout long enough for them?"
TOO_LATE: Final = "The election timers expire too late.\nWhich settings control how long a follower waits?"
SPLIT_VOTES: Final = "Simultaneous candidates split the votes.\nIs the jitter large enough?"


class Lesson(BaseLesson):
    """The questions of lesson 4, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self.quick = ConsensusConfig(heartbeat_interval=0.2, election_timeout=0.8, election_timeout_jitter=0.4)
        self._attempts: dict[str, str] = {}  # a line for each combination of settings that was tried
        self.guess_outage = Predict(
            "For about how many seconds in total is the cluster unable to commit anything?",
            ["0", "1 or 2", "5", "11", "15"],
            why={
                "0": "A majority is always running, but it needs time to notice the crash.",
                "5": "The others do not wait for the crashed leader to come back.",
                "11": "The partition leaves three peers together, and they are a majority.",
                "15": "That is how long the faults last. For most of that time, a majority still has a leader.",
            },
            explain={
                "1 or 2": "The crash costs one election timeout. If one side has a majority, a partition only causes "
                "an outage if it separates the leader from the majority, and then only until the next election. **A "
                "fault is not the same as an outage.**",
            },
        )
        self.guess_winners = Predict(
            "Which peers can become the next leader?",
            ["a", "c", "d", "e"],
            multiple=True,
            why={
                "a": "It is a candidate already, but only `a` and `e` would vote for it.",
                "e": "It is a candidate already, but only `a` and `e` would vote for it.",
                "c": "Its log is up to date, so any of the others can vote for it.",
                "d": "Its log is up to date, and voters do not hold an earlier crash against it.",
            },
            explain={
                ("c", "d"): "`a` and `e` have missed the writes during the partition, and **a peer does not vote for "
                "a candidate whose log is behind its own.** This is why a lagging peer does not cause committed "
                "writes to be lost.",
            },
        )
        self.guess_jitter = Predict(
            "What happens to the total downtime with the new jitter?",
            ["it falls", "it hardly changes", "it rises, but at most doubles", "it more than doubles"],
            why={
                "it falls": "With less jitter, the first timer does expire sooner, but so do all the others. With "
                "more jitter, it expires later.",
            },
            explain=dict.fromkeys(
                ["it falls", "it hardly changes", "it rises, but at most doubles", "it more than doubles"],
                "The jitter is a trade-off. If it is too small, the timers expire almost simultaneously, so **the "
                "votes split**, and the cluster has to wait for another timeout. If it is too large, even the first "
                "timer expires late.",
            ),
        )

    def reveal_outage(self, timeline: Timeline) -> None:
        """Marks the prediction of the downtime, and lists the outages."""
        outages = timeline.outages()
        seconds = round(outages["duration"].sum())
        causes = listed((f"{row.duration:.2f} s ({row.why})" for row in outages.itertuples()), "no outage")
        self.guess_outage.reveal("1 or 2" if seconds in (1, 2) else seconds, measured=f"{causes}.")

    def reveal_winners(self, winners: Sequence[str | None]) -> None:
        """Marks the prediction of who can win. ``winners`` has the leader of each fork."""
        names = sorted({name for name in winners if name})
        wins = listed((f"`{name}` won {winners.count(name)}" for name in names), "nobody won any")
        self.guess_winners.reveal(names, measured=f"{wins} of the {len(winners)} forks.")

    def reveal_jitter(self, before: pd.DataFrame, after: pd.DataFrame) -> None:
        """Marks the prediction about the jitter. Pass the ``downtime()`` of both runs."""
        old, new = before["duration"].sum(), after["duration"].sum()
        if new > 1.05 * old:
            result = "it more than doubles" if new > 2 * old else "it rises, but at most doubles"
        else:
            result = "it falls" if new < 0.95 * old else "it hardly changes"
        failed = after.query("phase == 'failed_election'")["duration"].sum()
        measured = f"the downtime went from {old:.1f} s to {new:.1f} s, of which failed elections took {failed:.1f} s."
        self.guess_jitter.reveal(result, measured=measured)

    async def check_config(self, config: ConsensusConfig, bad_day: BadDay) -> None:
        """Plots the bad day's crash with these settings, and prints whether they reliably replace a leader in time."""
        show_verdict(await async_verdict_of(self._judge_config, config, bad_day))

    async def slow_day(self) -> Timeline:
        """Returns the recording of a day with a hidden fault."""
        async with Cluster(5, machine=Counter, config=self.quick, seed=3, pace=inf) as cluster:
            await cluster.when().leader_elected()
            for peer in cluster:
                cluster.client(every=0.5, peer=peer, timeout=2)
            await cluster.clock.sleep(17)
            cluster.set_latency((0.1, 0.2), "c")
            await cluster.clock.sleep(23)
            for client in cluster.clients:
                client.stop()
            await cluster.clock.sleep(1)
        return Mystery(cluster.recorder)

    def check_customer(self, slow_peer: object, since: object) -> None:
        """Prints whether you have found the customer who complains, and when the problem began."""
        show_verdict(verdict_of(judge_customer, slow_peer, since))

    def check_cause(self, day: Timeline, cause: object) -> None:
        """Prints whether you have found the hidden fault, and plots the run if you have."""
        show_verdict(verdict_of(judge_cause, day, cause))

    async def _judge_config(self, config: object, bad_day: BadDay) -> str:
        if not isinstance(config, ConsensusConfig):
            return "Not yet: the answer must be a ConsensusConfig"
        heartbeat, timeout, jitter = config.heartbeat_interval, config.election_timeout, config.election_timeout_jitter
        try:
            day = (await bad_day(config)).timeline
        except TimeoutError:
            return f"Not yet: no leader is elected.\n{await failover_problem(config, seed=0)}"
        outages = day.outages()
        crash = outages.query("reason == 'kill'").duration.sum()
        crashed_at = day.faults()["time"].min()
        day.plot(start=crashed_at - 1, end=crashed_at + max(2, crash + 1), figsize=(6, 3))
        if heartbeat > timeout / 2:
            return "Not yet: one late heartbeat could cause an election.\nSend heartbeats more often"

        problems = [problem for seed in range(CRASHES) if (problem := await failover_problem(config, seed))]
        in_time = CRASHES - len(problems)
        settings = f"heartbeat {heartbeat:g}, timeout {timeout:g}, jitter {jitter:g}"
        self._attempts[settings] = f"{settings}: {in_time} of {CRASHES}"
        result = f"{in_time} of {CRASHES} failovers take at most {MAX_FAILOVER_SECONDS} s"
        if in_time < MIN_FAILOVERS_IN_TIME:
            verdict = f"Not yet: {result}.\nYou need {MIN_FAILOVERS_IN_TIME}. {mode(problems)}"
        elif not outages.reason.isin(["kill", "partition"]).all():
            verdict = "Not yet: there are outages without a fault.\nThe timeout or its jitter is too short"
            self._attempts[settings] += ", new outages"
        else:
            verdict = f"Right: {result}"
        return f"{verdict}\n{list_attempts(self._attempts, settings)}"


async def failover_problem(config: ConsensusConfig, seed: int) -> str:
    """Crashes the leader of a new cluster. Says why no majority follows a new one soon enough, or else returns ""."""
    async with Cluster(5, config=config, seed=seed, pace=inf) as cluster:
        cluster.timeout_now("a")
        try:
            leader = await cluster.when().leader_elected(timeout=MAX_FAILOVER_SECONDS)
            # Spread the crashes evenly over the time between two heartbeats.
            await cluster.clock.advance(config.heartbeat_interval * (1 + seed / CRASHES))
            cluster.kill(leader)
            await cluster.when().leader_elected(timeout=MAX_FAILOVER_SECONDS)
        except TimeoutError:
            if config.election_timeout < 0.05:
                return TOO_SHORT
            terms = cluster.timeline.elections().query("not pre")["term"]
            return SPLIT_VOTES if terms.duplicated().any() else TOO_LATE
    return ""


def judge_customer(slow_peer: object, since: Any) -> str:
    if slow_peer is Ellipsis:
        return "Not yet: start with slow_peer"
    if not isinstance(slow_peer, str):
        return 'Not yet: slow_peer must be one name, such as "a".\nidxmax() returns the label of the largest value'
    if slow_peer.strip().lower() != "c":
        return f"Not yet: it is not {slow_peer}. Compare the mean wait at each origin"
    if not pd.api.types.is_number(since):
        return "Not yet: the peer is right, but since must be one number, in seconds"
    if not 17 <= since <= 19:  # type: ignore[operator]
        return "Not yet: the peer is right. When was its first slow write submitted?"
    return "Right: the customer of c has been waiting longer since about 18 s"


def judge_cause(day: Timeline, cause: object) -> str:
    if cause is Ellipsis:
        return "Not written yet"
    match str(cause).strip().lower():
        case "peer down":
            return "Not yet: look at status().alive. Was any peer ever down?"
        case "lost messages":
            return "Not yet: count the values of fate. Was any message lost?"
        case "slow messages":
            day.plot(figsize=(6, 3.5))
            return "Right: the messages to and from c became slow"
    return 'Not yet: cause must be "peer down", "lost messages" or "slow messages"'
