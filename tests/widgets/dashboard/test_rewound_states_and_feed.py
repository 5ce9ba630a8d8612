"""Tests the counts in the feed, and the state machine values that a rewound dashboard shows.

The expected values come from the recorded commands, and from views of the live cluster that are taken during the run.
"""

import random
from bisect import bisect_right

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, KeyValue, Rules, StateMachine, run
from groupkit.timeline.content.feed import whole_feed
from groupkit_widgets.dashboard import past_machines
from groupkit_widgets.dashboard.past_machines import machines_around
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import Page


def commits_in(lines):
    """Returns ``(first time, last time, count)`` for each line of the feed that reports commits."""
    writes = [(time, *more[0]) for time, _, _, _, _, *more in lines if more]
    return [(time, until or time, count) for time, summary, count, until in writes if summary.endswith("committed")]


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed, machine", [(0, Counter), (1, KeyValue)])
def test_commit_counts_and_time_ranges_in_the_dashboard_event_list_match_the_recording(seed, machine):
    async def main():
        rng, cluster = random.Random(seed), Cluster(3, machine=machine)
        writer = FrameWriter(cluster, says=True, messages=False)
        page = Page(writer.full(cluster))
        cluster.client(every=0.03)
        for second in range(36):
            await cluster.clock.advance(1)
            if second % 12 == 6:
                cluster.kill(leader := cluster.leader())
                cluster.at(1 + 4 * rng.random(), "restart", leader)
            page.take(writer.delta(cluster))
        done = sorted(time for time, kind, *more in cluster.recorder.rows if kind == "command" and "committed" in more)
        assert len(done) == (cluster.timeline.commands().outcome == "committed").sum() > 300
        for lines in (page.feed, writer.full(cluster)["says"], whole_feed(cluster.recorder.rows, [], 100)):
            found = commits_in(lines)
            assert sum(count for _, _, count in found) == len(done)
            for first, last, count in found:
                assert count == sum(first <= round(time, 6) <= last for time in done)
            assert sum(line[3][2:] == "was killed" for line in lines) == 3
        (_, kind, _, _, _, (_, _, until)), *rest = whole_feed(cluster.recorder.rows, [], 10)
        assert kind == "omitted" and sum(count for *_, count in commits_in(rest)) >= sum(time > until for time in done)

    run(main, seed=seed)


def states_at(cluster, time):
    steps = machines_around(cluster.recorder, time)["steps"]
    return {name: some[bisect_right(some, time, key=lambda step: step[0]) - 1][1] for name, some in steps.items()}


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "seed, machine, quorum", [(0, Counter, "members"), (1, KeyValue, "members"), (2, Counter, "bonded")]
)
def test_rewound_state_machine_values_match_those_polled_under_random_faults(seed, machine, quorum):
    async def main():
        cluster = Cluster(4, machine=machine, quorum=quorum, config=ConsensusConfig(snapshot_every=20))
        cluster.client(every=0.3, peer="a"), cluster.client(every=0.4, peer="d")
        cluster.random_faults(seed)
        views = []
        for _ in range(80):
            await cluster.clock.advance(0.5017)
            views.append(cluster.view())
        for view in views:
            past = states_at(cluster, view["now"])
            for name, peer in view["peers"].items():
                assert peer["role"] == "down" or past[name] == peer["machine"], (name, view["now"])

    run(main, seed=seed)


def test_rewinding_does_not_apply_commands_to_a_user_defined_state_machine():
    applied = []

    class Last(StateMachine):
        def apply(self, command, ctx):
            self.last = command
            applied.append(command)

        def query(self, query):
            return self.last

    async def main():
        cluster, times = Cluster(3, machine=Last), []
        for word in ("unseen", "seen", "newest"):
            await cluster["a"].group.execute(word)
            await cluster.clock.advance(1)
            times.append(cluster.clock.now - 0.5)
            if word == "seen":
                FrameWriter(cluster, says=False, messages=False).full(cluster)
        assert [states_at(cluster, time)["b"] for time in times[:2]] == [(("committed", "1"),), (("", "seen"),)]
        assert len(applied) == 9
        await cluster["b"].group.execute("just seen")  # This write replaces "newest" as the state.
        FrameWriter(cluster, says=False, messages=False).full(cluster)
        assert states_at(cluster, times[2])["b"] == (("committed", "3"),)

    run(main, seed=1)


@virtual
async def test_event_list_merges_commits_with_exact_counts_names_only_a_shared_command_and_splits_at_faults():
    rng, cluster, sent = random.Random(0), Cluster(1, machine=Counter), []
    await cluster.when().leader_elected()
    for part, amounts in enumerate([[1], [1, 2], [3], [1, 2]]):
        cluster.drift("a", 1 + (part + 1) / 100)
        sent.append([])
        for _ in range(30):
            batch = rng.choices(amounts, k=rng.randint(1, 3) if part == 2 else 1)
            await cluster["a"].group.execute_many([Counter.Increment(amount) for amount in batch])
            await cluster.clock.advance(0.01)
            sent[-1] += batch
    parts = []
    for _, kind, _, text, _, *more in whole_feed(cluster.recorder.rows, [], 30):
        if kind == "fault":
            parts.append([])
        elif commits_in([(0, kind, [], text, 0, *more)]):
            parts[-1].append((text, more[0][1]))
    assert [sum(count for _, count in lines) for lines in parts] == [len(amounts) for amounts in sent]
    assert [len(lines) for lines in parts[:3]] == [1, 1, 1]
    assert parts[0][0][0].startswith("+1 is committed") and parts[1][0][0] == "commands are committed"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("quorum, split_at", [("members", 4), ("bonded", 0)])
@virtual
async def test_rewound_state_machine_values_are_correct_in_the_reported_interval_after_logs_diverge(
    quorum, split_at, monkeypatch
):
    monkeypatch.setattr(past_machines, "STEPS_EACH_SIDE", 3)
    cluster, views = Cluster(4, machine=KeyValue, quorum=quorum, seed=1), []
    for name in "abcd":
        cluster.client(every=0.7, peer=name, timeout=1, command=KeyValue.Put("x", name) if name < "c" else None)
    for step in range(40):
        if step == 2 * split_at:
            cluster.partition({cluster.leader()} if split_at else {"a", "b"})
        await cluster.clock.advance(0.5017)
        views.append(cluster.view())
    for asked in views[::3]:
        answer = machines_around(cluster.recorder, asked["now"])
        for view in (view for view in views if answer["from"] <= view["now"] <= answer["to"]):
            for name, peer in view["peers"].items():
                *_, (_, state) = (step for step in answer["steps"][name] if step[0] <= view["now"])
                assert state == peer["machine"], (name, view["now"])


@virtual
async def test_5_2_rewind_shows_no_state_that_a_peer_never_had_after_two_leaders_in_one_term():
    cluster = Cluster(3, machine=Counter, seed=1, rules=Rules().without("one_vote_a_term"))
    cluster.cut("a", "b")
    cluster.timeout_now("a"), cluster.timeout_now("b")
    await cluster.clock.advance(0.1)
    assert cluster.violations
    views = []
    for name, amount in (("a", 1), ("b", 100)):
        cluster[name].group.feed(Counter.Increment(amount))
        await cluster.clock.advance(0.1)
        views.append(cluster.view())
    assert views[-1]["peers"]["b"]["machine"] == (("", "100"),)  # Peer a has +1 at the same index and term.
    for view in views:
        for name, state in states_at(cluster, view["now"]).items():
            peer = view["peers"][name]
            assert state in (peer["machine"], (("committed", str(peer["committed"])),))


@virtual
async def test_updates_report_a_stopped_client_exactly_once():
    cluster = Cluster(3, machine=Counter, seed=1)
    writer, client = FrameWriter(cluster, says=False, messages=False), cluster.client()
    writer.full(cluster)
    stops = []
    for second in range(4):
        await cluster.clock.advance(1)
        if second == 1:
            client.stop()
        stops += writer.delta(cluster)["stops"]
    assert [time for _, time in stops] == [2]
