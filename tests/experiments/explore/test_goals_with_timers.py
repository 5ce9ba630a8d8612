"""Tests of ``explore(settled=...)`` with goals that depend on timers.

In a live cluster, a heartbeat can postpone a timeout forever, and the search must take that into account. For random
protocols, its verdict is compared with live clusters.
"""

from collections import Counter
from random import Random

import pytest

import groupkit
from groupkit import Cluster, Node, explore, textbook
from groupkit.experiments.explore.manual.stepping import Stepping
from tests.experiments.explore import course
from tests.seeds import seeds
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

PEERS, MOODS = "abc", range(3)
SECONDS = {"beat": 0.1, "timeout": 0.55, "late": 3.33}


class Beats(Node):
    """Heartbeats and timeouts defined by a random table, which maps each event to a new mood and the timers to set."""

    def __init__(self, table):
        self.table, self.mood = table, 0

    def on_start(self):
        for timer in self.table[self.id]:
            self.after(SECONDS[timer] * (1 + PEERS.index(self.id) / 7), self.react, timer)

    def on_beat(self, sender):
        self.react("heard")

    def react(self, event):
        self.mood, timers = self.table[self.id, event, self.mood]
        if event == "beat":
            self.broadcast("beat")
        for timer in timers:
            self.after(SECONDS[timer], self.react, timer)


def random_table(random):
    chances = {
        "beat": {"beat": 0.9},
        "heard": {"timeout": 0.7, "late": 0.3},
        "timeout": {"beat": 0.3, "timeout": 0.3},
        "late": {"timeout": 0.3},
    }
    table = {"a": ["beat"], "b": ["timeout", "late"], "c": ["timeout"]}
    for peer in PEERS:
        for event, timers in chances.items():
            for mood in MOODS:
                after = mood if event in ("beat", "heard") and random.random() < 0.85 else random.choice(MOODS)
                table[peer, event, mood] = after, [timer for timer in timers if random.random() < timers[timer]]
    return table


def comes_back(node, goal, seed):
    """Returns whether a live cluster still reaches the goal after it has run for 8 seconds."""

    async def main():
        cluster = Cluster(3, node=node)
        await cluster.clock.advance(8)
        try:
            await cluster.when().holds(goal, timeout=8)
        except TimeoutError:
            return False
        return True

    return groupkit.run(main, seed=seed)


def compare(seed):
    random = Random(seed)
    table, wanted = random_table(random), random.choice(MOODS)

    def goal(nodes):
        return wanted in (nodes["b"].mood, nodes["c"].mood)

    result = explore(lambda: Beats(table), settled=goal, timers=0, progress=False)
    live = {comes_back(lambda: Beats(table), goal, seed) for seed in range(2)}
    return result.verdict, live.pop() if len(live) == 1 else None


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(5), pytest.param(seeds(40, first=5), marks=pytest.mark.long)])
def test_explore_agrees_with_live_clusters_on_goals_of_random_timed_protocols(seeds):
    found = {seed: compare(seed) for seed in seeds}
    assert not {seed: one for seed, one in found.items() if one in [("holds", False), ("broken", True)]}
    counts = Counter(found.values())
    assert min(counts["holds", True], counts["broken", False]) > len(seeds) / 4


class NeverAgain(textbook.Raft):
    """Only the first heartbeats of a leader find out what a follower lacks."""

    def send_heartbeats(self):
        for server in self.others:
            self.replicate(server)
        self.after(self.heartbeat, self.beat)

    def beat(self):
        if self.role == "leader":
            self.broadcast("append_entries", term=self.term, prev_index=0, prev_term=0, entries=[], committed=0)
            self.after(self.heartbeat, self.beat)


def equal_logs(nodes):
    return all(node.log == nodes[0].log for node in nodes)


ONE_LOSS = {"settled": equal_logs, "requests": {"a": "x"}, "timers": 1, "losses": 1, "progress": False}


@pytest.mark.slow
def test_goal_is_unreachable_if_each_heartbeat_postpones_the_timeout_that_it_needs():
    assert explore(textbook.Raft, **ONE_LOSS)
    result = explore(NeverAgain, **ONE_LOSS)
    assert result.verdict == "broken" and sum("which is lost" in step for step in result.steps) == 1
    assert "put off each time: the timer start_election of b runs out" in result.why


def test_explore_confirms_goals_of_the_built_in_raft_in_a_live_cluster():
    assert explore(peers=2, **ONE_LOSS)
    result = explore(peers=2, timers=1, settled=lambda nodes: nodes["a"].term > 1, progress=False)
    assert result.verdict == "gave up" and "while timers take their time" in result.why


class Watches(Node):
    """a sends heartbeats, and b leads after its timeout."""

    leads, period, timeout, listens, step, count = False, 0.05, 0.2, True, 0, 0

    def on_start(self):
        self.beat() if self.id == "a" else self.after(self.timeout, self.lead)

    def beat(self):
        self.count += self.step
        self.send("b", "beat")
        self.after(self.period, self.beat)

    def on_beat(self, sender):
        if self.listens:
            self.on_start()

    def lead(self):
        self.leads = True


class Ticks(Watches):
    """Peer b counts ticks, as etcd does, so no timer is ever reset before it expires."""

    def on_beat(self, sender):
        self.count = 0

    def lead(self):
        self.count += 1
        self.leads = self.count >= 3
        self.on_start()


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize(
    ("base", "changes", "verdict"),
    [
        (Watches, {}, "broken"),
        (Watches, {"period": 60, "timeout": 3600}, "broken"),
        (Watches, {"period": 0.3}, "holds"),
        (Watches, {"timeout": (0.04, 9)}, "holds"),
        (Watches, {"listens": False, "timeout": 86_400}, "holds"),
        (Watches, {"listens": False, "timeout": 10, "step": 1}, "holds"),
        (Watches, {"step": 1}, "gave up"),
        (Ticks, {}, "broken"),
    ],
)
def test_goal_verdict_depends_on_whether_heartbeats_postpone_the_timeout(base, changes, verdict):
    result = explore(type("Changed", (base,), changes), 2, settled=course.a_leader, timers=1, most_states=1_000)
    assert result.verdict == verdict, result


def by_a_timer(base):
    class Starts(base):
        def on_start(self):
            self.after(1, self.want)

        def want(self):
            if self.stamp is None:
                self.stamp = self.clock = self.clock + 1
                self.oks = set()
                self.broadcast("want", stamp=self.stamp)

    return Starts


@pytest.mark.parametrize("limits", [{}, {"timers": 0}, {"timers": 1}])
def test_explore_finds_a_deadlock_beyond_the_timer_limit(limits):
    result = explore(by_a_timer(course.RicartDeadlock), settled=course.nobody_waits, **limits)
    assert result.why == "nobody_waits can no longer be reached: a, b and c wait, and nothing more can happen"


def test_explore_gives_up_if_no_timer_expired_unless_timers_is_zero():
    for checks in ({"settled": course.nobody_waits}, {"invariants": [course.exclusive], "requests": {"a": 1}}):
        assert_no_verdict(explore(by_a_timer(course.Ricart), **checks), "no timer expired.*timers=1 to allow one")
        assert explore(by_a_timer(course.Ricart), timers=0, **checks)


@pytest.mark.slow
def test_stepping_detects_a_timeout_that_is_postponed_forever():
    assert "put off each time" in Stepping(Watches, 2, settled=course.a_leader, timers=1).violation
    assert not Stepping(type("Slow", (Watches,), {"period": 0.3}), 2, settled=course.a_leader, timers=1).violation


class Gambler(groupkit.Node):
    """Wins after sixteen heads in a row, which is rare but always possible."""

    def __init__(self):
        self.heads = 0

    def on_start(self):
        self.after(0.1, self.toss)

    def toss(self):
        self.heads = self.heads + 1 if self.random.choice([True, False]) else 0
        if self.heads < 16:
            self.after(0.1, self.toss)


def test_goal_that_needs_a_lucky_random_draw_is_not_reported_as_unreachable():
    result = explore(Gambler, peers=1, settled=lambda nodes: nodes["a"].heads == 16, timers=0, progress=False)
    assert result.verdict != "broken", str(result)
