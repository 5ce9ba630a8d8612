"""The questions, checks and answers of lesson 15, *Real outages*."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from numbers import Real
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from ipywidgets import ToggleButtons

from groupkit import Cluster, CommandError, ConsensusConfig, Counter, Rules, Timeline
from groupkit.internal.wording import counted
from groupkit_lessons.base import BaseLesson, Mystery, Predict, listed, show_figures
from groupkit_lessons.checks import async_verdict_of, is_right, show_verdict, verdict_of
from groupkit_lessons.puzzle import Attempt, Puzzle, draw_svg

__all__ = ["Lesson"]

CARD_SUMMARY: Final = '<summary style="display: list-item; cursor: pointer">Explanation (it hints at the fix)</summary>'
NATS_SYNC_DELAY: Final = 120
LEAD_SECONDS: Final = 1.5  # for which the dashboard shows a healthy cluster before the incident
TAIL_SECONDS: Final = 20  # for which a run continues after its repair
MAX_STORY_SECONDS: Final = 300
OFFERED_CURES: Final = (
    *[("election_timeout", seconds) for seconds in (0.5, 2, 5, 10)],
    ("pre_vote", True),
    ("check_quorum", True),
    *[("sync_delay", seconds) for seconds in (0, 1, NATS_SYNC_DELAY)],
)

Story = Callable[[Cluster], Awaitable[object]]


class Incident(NamedTuple):
    """A failure that the lesson reproduces. Its times are seconds after the first leader was elected."""

    start: float
    faults: Sequence[tuple[Any, ...]]  # the arguments of ``Cluster.at``, in order of time
    sync_delay: float = 0

    @property
    def end(self) -> float:
        """When the recording and the playback end. The last fault is the repair, which can have effects of its own."""
        repair, *_ = self.faults[-1]
        return float(repair + TAIL_SECONDS)

    @property
    def settings(self) -> dict[str, float]:
        """The four settings with which the failure happened."""
        return {"election_timeout": 1, "pre_vote": False, "check_quorum": False, "sync_delay": self.sync_delay}


INCIDENTS: Final = MappingProxyType({
    "cloudflare": Incident(2, [(0, "drift", "c", 0.2), (2, "cut", "a", "b"), (32, "heal")]),
    "etcd": Incident(2, [*[(2, "slow_disk", peer, 4) for peer in "abc"], (62, "recover")]),
    "nats": Incident(150, [*[(150, "kill", peer) for peer in "abc"], (151, "recover")], NATS_SYNC_DELAY),
    "nats, leader only": Incident(150, [(150, "kill", "a"), (151, "recover")], NATS_SYNC_DELAY),
})  # fmt: skip


class Lesson(BaseLesson):
    """The questions of lesson 15, and the progress of one student."""

    def __init__(self) -> None:
        super().__init__()
        self._shown_case = ""  # the failure that ``play`` has last shown
        self.guess_failover = Predict(
            "With an election timeout of 5 s, how long does it take to elect a new leader, on average?",
            ["under 10 s", "10 to 30 s", "over 30 s"],
            why={
                "under 10 s": "That covers only the election timeout.",
                "10 to 30 s": "That is the time for a timeout and one or two slow elections.",
                "over 30 s": "It takes that long only if several elections fail.",
            },
            explain={
                "under 10 s": "The election itself is quick. Most of the outage is the wait for the first timer, which "
                "runs for 5 to 10 s. **A long timeout delays every failover,** so undo the workaround once you can.",
                **dict.fromkeys(
                    ["10 to 30 s", "over 30 s"],
                    "A follower first waits for its election timeout. An election then needs two disk writes in a "
                    "row: the candidate stores its vote, and then the voter does. With slow disks, the voter often "
                    "times out meanwhile, which causes a split vote. **The longer timeout is only a workaround.**",
                ),
            },
        )
        self.guess_leader = Predict(
            "How many acknowledged writes are lost?",
            ["none", "only the last few", "hundreds"],
            why={
                "only the last few": "A write is acknowledged only once a follower has it too.",
                "hundreds": "`a` forgets hundreds, but its short log cannot win an election.",
            },
            explain={
                "none": "The followers still have the writes in memory. A test like this one would miss the problem.",
            },
        )

    async def start(
        self, election_timeout: float = 1.0, pre_vote: bool = False, check_quorum: bool = False, sync_delay: float = 0
    ) -> Cluster:
        """Starts three peers with these settings, and waits until a leads."""
        settings = {"election_timeout": election_timeout, "pre_vote": pre_vote, "check_quorum": check_quorum}
        for name, value in (settings | {"sync_delay": sync_delay}).items():
            if problem := problem_with_setting(name, value):
                raise ValueError(problem)
        timers: dict[str, Any] = {"election_timeout": election_timeout, "election_timeout_jitter": election_timeout}
        config = ConsensusConfig(heartbeat_interval=0.1, **timers)
        rules = Rules(pre_vote=pre_vote, check_quorum=check_quorum)
        cluster = Cluster(3, machine=Counter, config=config, rules=rules, seed=7, pace=inf)
        await cluster.when().converged()  # a is the leader
        for peer in cluster if sync_delay else ():
            cluster.unsynced_disk(peer, sync_delay)
        return cluster

    async def record(self, case: str, **cure: Any) -> Timeline:
        """Returns the recording of a failure. Keyword arguments change its settings."""
        if case != self._shown_case:  # The text has moved on to another failure.
            self._replace_shown(None)
        async with await self._start_incident(case, cure) as cluster:
            await cluster.clock.advance(INCIDENTS[case].end)
        return Mystery(cluster.recorder)

    async def play(self, case: str, **cure: Any) -> Cluster:
        """Shows a failure in the dashboard, paused just before it begins. *Play* runs it to the end of its recording.

        Keyword arguments change its settings.
        """
        cluster = await self._start_incident(case, cure)
        clock, incident = cluster.clock, INCIDENTS[case]

        def stop() -> None:
            clock.pause(until="await")
            clock.autopause = True  # Any earlier, it would stop the clock during a calm part of the incident.

        cluster.at(incident.end, stop)
        await clock.advance(incident.start - LEAD_SECONDS)
        clock.pause(until="await")
        clock.pace = 1
        # The timeline holds the latest change, which before the power cut is the setting of the disks at the start.
        self.watch(cluster, show=("ring", "logs" if incident.sync_delay else "timeline"))
        self._shown_case = case
        return cluster

    async def _start_incident(self, case: str, cure: Mapping[str, Any]) -> Cluster:
        """Returns a cluster with a client, in which the faults of this case are scheduled."""
        if case not in INCIDENTS:
            raise ValueError(f"case must be one of {[*INCIDENTS]}, not {case!r}")
        incident = INCIDENTS[case]
        cluster = await self.start(**{"sync_delay": incident.sync_delay, **cure})
        cluster.client(every=0.2, peer="c", timeout=20)
        for fault in incident.faults:
            cluster.at(*fault)
        return cluster

    def plot_commits(self, run: Timeline) -> None:
        """Plots the commit index of each peer, and shades the outages."""
        outages = run.outages()
        # After Shift+Enter, JupyterLab may scroll the top of a taller figure off a laptop's screen.
        axes: Any = run.committed(resets=False).plot(subplots=True, sharey=True, figsize=(7, 2.8))
        axes[1].set_ylabel("commit index")
        for ax in axes:
            for outage in outages.itertuples():
                ax.axvspan(outage.start, outage.end, color="grey", alpha=0.25, linewidth=0)
        show_figures()  # Otherwise, the figure would come after any table that ends the cell.

    async def failover_time(self, crash_after: float, disk: float) -> float:
        """Returns how long the etcd cluster, with the solution's setting, takes to replace its leader."""
        async with await self.start(election_timeout=5) as cluster:
            cluster.client(every=0.2, peer="c", timeout=20)
            for peer in cluster:
                cluster.slow_disk(peer, disk)
            await cluster.clock.advance(crash_after)
            crash, changed = cluster.clock.now, cluster.when().leader_changed()
            cluster.kill("a")
            await changed
            return cluster.clock.now - crash

    def reveal_failover(self, times: Sequence[float]) -> None:
        """Marks the prediction of the average failover. Pass the seconds that each run took."""
        average = sum(times) / len(times)
        result = "under 10 s" if average < 10 else "10 to 30 s" if average <= 30 else "over 30 s"
        self.guess_failover.reveal(
            result, measured=f"it took {listed(map(round, times))} s, or {average:.1f} s on average."
        )

    def reveal_leader(self, run: Timeline) -> None:
        """Marks the prediction of the lost writes."""
        outcomes = run.commands()["outcome"]
        lost, kept = sum(outcomes == "reverted"), sum(outcomes == "committed")
        result = "none" if lost == 0 else "only the last few" if lost < 100 else "hundreds"
        self.guess_leader.reveal(result, measured=f"{lost} of {lost + kept} acknowledged writes were lost.")

    def check_cause(self, run: Timeline, **answers: object) -> None:
        """Prints whether your diagnosis is right. If it is, explains and plots the run."""
        verdict = verdict_of(judge_cause, run, answers)
        report = None
        if is_right(verdict):
            run.plot(figsize=(5, 3.8), closeups=False)  # This fits above the verdict, also beside the dashboard.
            card = run.explain()
            report = {"text/plain": repr(card), "text/html": f"<details>{CARD_SUMMARY}{card._repr_html_()}</details>"}
        show_verdict(verdict, report)

    async def choose_cure(self, case: str) -> None:
        """Shows a list of changes to one setting, beside a plot that compares the changed run with the original."""
        original = await self.record(case)
        cures = {f"{name}={value}": {name: value} for name, value in OFFERED_CURES}
        options = [(text, cure) for text, cure in cures.items() if not cure.items() <= INCIDENTS[case].settings.items()]
        control = ToggleButtons(options=[("no change", {}), *options])
        await Puzzle(control).show(partial(self._try_cure, case, original))

    async def _try_cure(self, case: str, original: Timeline, cure: Mapping[str, float]) -> Attempt:
        async with await self._start_incident(case, cure) as cluster:
            await cluster.clock.advance(INCIDENTS[case].end)
        runs = {"original": original, "changed": cluster.timeline} if cure else {"original": original}
        lines = [f"{name.title()}: {describe_harm(run)}." for name, run in runs.items()]
        for setting, value in cure.items():
            is_cured, reason = is_harmless(case, cluster.timeline), why_it_fails(case, setting, value)
            lines.append("✓ This fixes the failure." if is_cured else f"✗ {reason}")
        return Attempt("\n".join(lines), draw_svg(partial(draw_comparison, runs), figsize=(3.2, 2)))

    async def check_cure(self, case: str, cure: object) -> None:
        """Repeats a failure with one changed setting, and prints whether that has fixed it, or why it has not."""
        show_verdict(await async_verdict_of(self._judge_cure, case, cure))

    async def _judge_cure(self, case: str, cure: object) -> str:
        original = INCIDENTS[case].settings
        names = list(original)
        if cure is Ellipsis:
            return "Not written yet"
        if not isinstance(cure, dict) or not cure or set(cure) - set(names):
            return f"Not yet: cure must be a dict with one of the keys {names}"
        if len(cure) > 1:
            return f"Not yet: change only one setting, not {len(cure)}"
        ((setting, value),) = cure.items()
        if problem := problem_with_setting(setting, value):
            return f"Not yet: {problem}"
        if setting == "election_timeout" and not 0.5 <= value <= 10:
            return "Not yet: the timeout must be from 0.5 to 10 s, which is usual for real servers"
        if value == original[setting]:
            return f"Not yet: {setting} was already {original[setting]} during the failure, so this changes nothing"
        if (case, setting) == ("nats", "sync_delay") and 0 < value < 0.5:  # The run may be lucky.
            return "Not yet: with this delay, a power cut just after an acknowledgement loses that write"

        run = await self.record(case, **cure)
        if not is_harmless(case, run):
            return f"Not yet: {describe_harm(run)}.\n{why_it_fails(case, setting, value)}"
        if case == "etcd" and value < 4.1:
            return "Not yet: this run was lucky. A timer can still expire while the leader is silent"
        return f"Right: {describe_harm(run)}"

    async def check_loss(self, story: Story) -> None:
        """Shows your run in the dashboard, and prints whether one power cut has lost a committed write in it."""
        show_verdict(await async_verdict_of(self._judge_loss, story))

    async def _judge_loss(self, story: Story) -> str:
        cluster = await self._run_story(story, NATS_SYNC_DELAY)
        cluster.clock.pace, cluster.clock.autopause = 1, True
        self.watch(cluster, show=("ring", "logs"))
        power_cuts = len(cluster.timeline.faults().query("verb == 'kill'"))
        if power_cuts == 0:
            return "Not yet: no peer loses power. Use kill, and then restart"
        if power_cuts > 1:
            return f"Not yet: you may cut the power only once, not {power_cuts} times"
        if not count_lost(cluster.timeline):
            return (
                "Not yet: no committed write is lost.\n"
                "Two running peers that lack the write must elect a leader. It helps to cut off the third"
            )
        async with await self._run_story(story, sync_delay=0) as synced:
            if count_lost(synced.timeline):
                return "Not yet: your run loses the write even with fsync. Do not wipe a disk"
        return "Right: one power cut has lost a committed write"

    async def _run_story(self, story: Story, sync_delay: float) -> Cluster:
        """Runs the student's function on a new cluster, writes at the next leader, and then repairs all faults."""
        cluster = await self.start(sync_delay=sync_delay)
        # In a notebook, a write without a majority would wait for a click, but there is no dashboard yet.
        task = asyncio.ensure_future(story(cluster))
        limit: asyncio.Future[Any] = cluster.clock.sleep(MAX_STORY_SECONDS)
        await asyncio.wait([task, limit], return_when=asyncio.FIRST_COMPLETED)
        limit.cancel()
        if task.cancel():
            raise TimeoutError(
                f"your function is still waiting after {MAX_STORY_SECONDS} simulated seconds. "
                "A write needs a leader that can reach a majority"
            )
        task.result()
        await cluster.clock.advance(10)
        if leader := cluster.leader():  # Until a new leader commits an entry, a peer with the write could replace it.
            with suppress(CommandError):
                await cluster[leader].group.execute(Counter.Increment(1), timeout=1)
        cluster.recover()
        await cluster.clock.advance(10)
        return cluster


def count_lost(run: Timeline) -> int:
    """Counts the writes that were acknowledged and later lost."""
    return sum(run.commands()["outcome"] == "reverted")


def is_harmless(case: str, run: Timeline) -> bool:
    """Whether a run has met the goal of its case. No setting can prevent the outage of a power cut."""
    return not count_lost(run) and (case.startswith("nats") or run.outages().empty)


def describe_harm(run: Timeline) -> str:
    outages = run.outages()["duration"]
    return f"{counted(len(outages), 'outage')} ({outages.sum():.1f} s), {counted(count_lost(run), 'lost write')}"


def draw_comparison(runs: Mapping[str, Timeline], ax: Any) -> None:
    """Draws the commit index of c in each run, and the run's outages as bars below the curves."""
    highest = max(run.committed()["c"].max() for run in runs.values())
    for row, ((name, run), colour) in enumerate(zip(runs.items(), ["grey", "tab:blue"]), start=1):
        start = run.leadership()["start"].min()  # A longer timeout delays the first election, and with it the faults.
        committed, outages = run.committed(resets=False)["c"], run.outages()
        ax.step(committed.index - start, committed, where="post", color=colour, label=name)
        bars = [*zip(outages["start"] - start, outages["duration"])]
        ax.broken_barh(bars, (-0.12 * row * highest, 0.08 * highest), color=colour, linewidth=0)
    ax.set_yticks([-0.14 * highest, 0, highest], ["outages", "0", f"{highest:.0f}"])
    ax.set(xlabel="seconds", ylim=(-0.28 * highest, 1.05 * highest))
    ax.set_ylabel("commit index", labelpad=-25)
    ax.legend(loc="upper left", frameon=False, fontsize="small")


def problem_with_setting(name: str, value: object) -> str:
    """Says why a value does not fit one of the four settings, or returns "" if it does."""
    if name in ("pre_vote", "check_quorum"):
        return "" if isinstance(value, bool) else f"{name} must be True or False, not {value!r}"
    if isinstance(value, bool) or not isinstance(value, Real):
        return f"{name} must be a number of seconds, such as 2, not {value!r}"
    return "" if 0 <= float(value) < inf else f"{name} must be finite and must not be negative, not {value!r}"


def judge_cause(run: Timeline, answers: Mapping[str, object]) -> str:
    tests: dict[str, tuple[Callable[[Any], bool], str, str]] = {
        "link": (
            lambda x: set(x) == {"a", "b"},
            "the broken link",
            "Which peer never answers the candidate of term 2?",
        ),
        "travel": (
            lambda x: 0.014 <= x <= 0.02,
            "the longest travel time in seconds",
            "Take the maximum of arrived minus sent",
        ),
        "silence": (
            lambda x: 3.9 <= x <= 4.2,
            "the leader's longest silence",
            "Keep only a's messages in term 1. Use diff()",
        ),
        "lost": (
            lambda x: x == count_lost(run),
            "the number of lost writes",
            "Count the reverted rows",
        ),
        "age": (
            lambda x: 119 <= x <= 121,
            "the age of the oldest lost write",
            "Compare the oldest lost write with the outage's start",
        ),
    }
    for name, answer in answers.items():
        many = name != "link" and hasattr(answer, "__len__")
        fits, meaning, hint = tests[name]
        if answer is Ellipsis:
            return "Not written yet"
        if many:
            return f"Not yet: `{name}` must be a single number, {meaning}"
        if not fits(answer):
            return f"Not yet: your value of `{name}` is not {meaning}.\n{hint}"
    return "Right. Compare your diagnosis with groupkit's explanation of the longest outage, above."


def why_it_fails(case: str, setting: str, value: float) -> str:
    """Explains why a case still fails after this change of one setting."""
    match case, setting:
        case "cloudflare", "check_quorum":
            return (
                "c now ignores the vote requests of b, but b still raises its term with each attempt.\n"
                "Once the link is repaired, that higher term reaches a and forces it to step down."
            )
        case "cloudflare", "sync_delay":
            return "The disks are not the problem: b still times out, and its higher term forces a to step down."
        case "cloudflare", "election_timeout":
            return "b still times out while the link is broken, and its higher term forces a to step down."
        case "etcd", "election_timeout":
            return "A follower's timer still expires while a is silent, waiting for its disk."
        case "etcd", "pre_vote":
            return "The leader really is silent while it waits for its disk, so a pre-vote succeeds."
        case "etcd", "check_quorum":
            return (
                "The followers still time out while a waits for its disk.\n"
                "Now a also steps down by itself, because it has not heard from a majority."
            )
        case "etcd", "sync_delay":
            return (
                "In our simulation, a disk write takes 4 s with any sync_delay, so the followers still time out.\n"
                "On a real server, delaying fsync can hide a slow disk, but a power cut could lose acknowledged writes."
            )
        case "nats", "sync_delay":
            return f"The writes of the last {value:g} s before the power cut were acknowledged, but not yet synced."
        case "nats", _:
            return "This setting only affects who leads. No leader can restore writes that all three peers have lost."
    return ""
