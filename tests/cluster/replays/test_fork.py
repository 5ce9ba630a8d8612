"""Tests ``fork``.

A fork is compared with an independent result: its recording, a live run of the same script without the omitted fault,
or a cluster that was built with the changed settings.
"""

import gc
import pickle
import weakref
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random

import pytest

from groupkit import (
    Cluster,
    ConsensusConfig,
    Counter,
    GroupKey,
    Network,
    Node,
    ReplayDiverged,
    Rules,
    Timeline,
    fork,
    replay,
    run,
    storm,
    sweep,
    textbook,
)
from groupkit.cluster.network import run_of
from tests.cluster.replays.comparisons import finished, same
from tests.helpers import INC, led, others, virtual
from tests.seeds import seeds

PEERS = "abcde"
END = 30.0
MORE = [pytest.param(seeds(9, first=3), marks=pytest.mark.long)]
SEEDS = pytest.mark.parametrize("seeds", [range(3), *MORE], ids=str)
PROTOCOLS = pytest.mark.parametrize("node", [None, textbook.Raft], ids=["Raft", "nodes"])


def script(seed):
    """Returns the lines of a random script.

    The times are round, so calls, scheduled faults and timeouts often coincide. They are also exact in binary, because
    otherwise a rounding error could make a sleep end later in one of two runs.
    """
    random, lines = Random(seed), []
    for _ in range(40):
        a, b = random.sample(PEERS, 2)
        latency = random.choice([1 / 64, 1 / 8])
        fault = random.choice(
            [("kill", a), ("restart", a), ("restart", b), ("freeze", a), ("thaw", a), ("cut", a, b), ("isolate", a),
             ("partition", {a, b}), ("heal",), ("heal",), ("drift", a, 1.5), ("set_latency", latency)]
        )  # fmt: skip
        lines.append(("sleep", random.choice([0.25, 0.5, 1.0])))
        lines += [
            ("write", peer, random.choice([None, 0.5, 1.0])) for peer in random.sample(PEERS, random.randrange(3))
        ]
        if random.random() < 0.3:
            lines.append(("at", random.choice([0.25, 1.0]), *fault) if random.random() < 0.3 else fault)
    return lines


async def run_script(lines, seed, node=None, **options):
    async with Cluster(5, seed=seed, **({"node": node} if node else {"machine": Counter}), **options) as cluster:
        for verb, *arguments in lines:
            if verb == "sleep":
                await cluster.clock.sleep(*arguments)
            elif verb == "write":
                peer, timeout = arguments
                (partial(cluster[peer].request, 1) if node else partial(cluster[peer].group.execute, INC(1)))(
                    timeout=timeout
                )
            else:
                getattr(cluster, verb)(*arguments)
        return await finished(cluster, END + 15)


@pytest.mark.slow
@SEEDS
@PROTOCOLS
@virtual
async def test_unchanged_fork_reproduces_its_recording(seeds, node):
    for seed in seeds:
        recording = await run_script(script(seed), seed, node)
        same(await finished(fork(recording), recording.end), recording)
        for at in (0, Random(seed).uniform(0, END), Random(seed).choice(recording.recorder.inputs)[1]):
            same(await finished(fork(recording, at), recording.end), recording)


@pytest.mark.slow(ci=1)
@SEEDS
@pytest.mark.parametrize(
    "options", [{}, {"quorum": "bonded"}, {"node": textbook.Raft, "invariants": []}], ids=["Raft", "bonded", "nodes"]
)
def test_unchanged_fork_of_a_fault_storm_recording_equals_its_replay(seeds, options):
    async def main(recording, at):
        # A storm may end between two simultaneous events, so both runs continue a little longer.
        end = recording.end + 1
        same(await finished(fork(recording, at), end), await finished(replay(recording), end))

    for seed in seeds[::3]:
        recording = storm(seed, seconds=6, shrink=False, **options).cluster.timeline
        run(partial(main, recording, Random(seed).uniform(0, recording.end)))


def row_of_each_line(lines, recording):
    """Returns (line number, row of ``faults()``) for each fault that is the only one of its verb at its time."""
    faults, now, moments = recording.faults(), 0.0, {}
    for place, (verb, *arguments) in enumerate(lines):
        if verb == "sleep":
            now += arguments[0]
        elif verb != "write":
            moments.setdefault((now + arguments[0], arguments[1]) if verb == "at" else (now, verb), []).append(place)
    return [
        (moments[row.time, row.verb][0], row) for row in faults.itertuples() if len(moments[row.time, row.verb]) == 1
    ]


def repetitions(lines, place, row, faults):
    """Returns the numbers of the lines that repeat the fault of line ``place`` while it lasts."""
    now, calls = 0.0, {}
    for number, (verb, *arguments) in enumerate(lines):
        if verb == "sleep":
            now += arguments[0]
        calls[number] = (now + arguments[0], arguments[1:]) if verb == "at" else (now, [verb, *arguments])
    _, call = calls[place]
    alike = faults[(faults.verb == row.verb) & (faults.peer.isna() | (faults.peer == row.peer))]
    end = row.end
    if row.verb in ("drift", "set_latency"):  # a setting lasts until it gets another value
        end = min(alike.time[alike.time > row.time], default=END + 15)
    again = [number for number, (time, other) in calls.items() if other == call and row.time <= time <= end]
    return [number for number in again if calls[number][0] not in set(alike.time)]


@pytest.mark.slow(ci=1)
@SEEDS
@PROTOCOLS
@virtual
async def test_fork_that_omits_a_fault_equals_a_fresh_run_of_the_script_without_that_fault(seeds, node):
    for seed in seeds:
        lines = script(seed)
        recording = await run_script(lines, seed, node)
        pairs = row_of_each_line(lines, recording)
        chosen = dict(Random(seed).sample(pairs, min(len(pairs), 1 + seed % 2)))
        left_out = set(chosen)
        for place, row in chosen.items():
            left_out.update(repetitions(lines, place, row, recording.faults()))
        shorter = [line for place, line in enumerate(lines) if place not in left_out]
        other = fork(recording, without=recording.faults().loc[[row.Index for row in chosen.values()]])
        assert other.clock.paused and other.clock.now == min(row.time for row in chosen.values())
        same(await finished(other, recording.end), await run_script(shorter, seed, node))


@pytest.mark.slow
@SEEDS
@pytest.mark.parametrize(
    "other",
    [{"rules": Rules().without("pre_vote")}, {"config": ConsensusConfig(election_timeout=1.0)}],
    ids=["rules", "config"],
)
@virtual
async def test_a_fork_with_other_settings_equals_a_cluster_built_with_them(seeds, other):
    for seed in seeds[::2]:
        recording = await run_script(script(seed), seed)
        forked = fork(recording, [None, 7.5][seed % 4 // 2], **other)
        same(await finished(forked, recording.end), await run_script(script(seed), seed, **other))


@pytest.mark.slow
@SEEDS
@PROTOCOLS
@virtual
async def test_a_fork_can_be_saved_replayed_and_forked(seeds, node, tmp_path):
    for seed in seeds[::3]:
        recording = await run_script([("random_faults", seed), *script(seed)], seed, node)
        later = recording.faults().query("time > 10 and verb in ('kill', 'isolate')").head(2)
        forked = await finished(fork(recording, 9, seed=1, without=later), END)
        assert forked.diff(recording).time >= 9 and not forked.until(8.99).diff(recording.until(8.99))
        assert later.merge(forked.faults(), on=["time", "verb", "peer"]).empty
        forked.save(tmp_path / "fork")
        for kept in (Timeline.load(tmp_path / "fork"), pickle.loads(pickle.dumps(forked))):
            same(await finished(replay(kept, node=node), END), forked)
            same(await finished(fork(kept, 5, node=node), END), forked)
            assert kept.origin.startswith("A fork at 9 s, without the ") and "with seed 1." in kept.origin


class Coin(Node):
    def __init__(self):
        self.side = None

    def on_start(self):
        self.after(2.0, self.toss)

    def toss(self):
        self.side = self.random.choice(["heads", "tails"])


def test_a_new_seed_changes_only_random_draws_after_the_fork_point():
    recording = run(lambda: finished(Cluster(1, node=Coin), 3))

    async def future(seed, at):
        async with fork(recording, at, seed=seed) as one:
            await one.clock.advance(3 - at)
            return {"side": one["a"].node.side}

    sides = sweep(future, {"at": [1.999, 2.001]}, 40, progress=False).groupby("at")["side"]
    assert sides.nunique().tolist() == [2, 1] and 10 < sides.value_counts()[1.999, "heads"] < 30


@virtual
async def test_fork_starts_just_before_the_omitted_fault_even_among_simultaneous_calls():
    cluster = Cluster(3, machine=Counter)
    leader = await cluster.when().leader_elected()
    cluster[leader].group.execute(INC(1))
    cluster.kill(leader)
    cluster.freeze(others(cluster, leader)[0])
    other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[0])
    assert other.leader() == leader and len(other.timeline.commands()) == 1 and other.timeline.faults().empty
    await other.clock.advance(0)
    assert other.timeline.faults()["verb"].tolist() == ["freeze"]


@virtual
async def test_fork_omits_only_the_selected_one_of_similar_simultaneous_faults():
    cluster, _ = await led(3)
    for call in (("cut", "a", "b"), ("cut", "a", "c"), ("kill", "a"), ("kill", "a"), ("restart", "a")):
        getattr(cluster, call[0])(*call[1:])
    faults = cluster.timeline.faults()
    other = fork(cluster.timeline, without=faults.iloc[[1, 2]])
    await other.clock.advance(0)
    assert other.timeline.faults()[["verb", "args"]].values.tolist() == [["cut", "'b'"]]


@virtual
async def test_fork_without_all_faults_keeps_earlier_faults_and_omits_later_ones():
    cluster, leader = await led(5)
    cluster.random_faults(3)
    cluster.at(100, "kill", leader)
    for _ in range(20):
        await cluster.clock.sleep(0.5)
        cluster[leader].group.execute(INC(1))
    lasting = cluster.timeline.faults().query("verb == 'kill'").iloc[0]
    other = fork(cluster.timeline, lasting.time + 0.1, without="all")
    await other.clock.advance(110)
    assert other.timeline.faults().query("time > @lasting.time")["verb"].tolist() == ["end_random_faults"]
    assert not other[lasting.peer].alive
    same(replay(other.timeline).timeline, other.timeline)


@virtual
async def test_requests_to_a_dead_peer_succeed_in_a_fork_without_the_kill():
    cluster, leader = await led(3)
    down = others(cluster, leader)[0]
    cluster.kill(down)
    await cluster.clock.sleep(1)
    group = cluster[down].group
    group.execute(INC(5)), group.query(Counter.Value()), group.transfer_leadership(down)
    other = fork(cluster.timeline, without=cluster.timeline.faults())
    await other.clock.advance(5)
    assert other[down].node.machine.value == 5 and other.leader() == down and len(other.history()) == 2


@virtual
async def test_fork_reports_recorded_calls_that_have_become_impossible(caplog):
    cluster, leader = await led(3)
    await cluster.clock.sleep(1)
    cluster.add_peer("new")
    cluster.kill("new")
    cluster[leader].group.execute(INC(1))
    await cluster.clock.sleep(0.001)
    cluster.drop_message(next(message for message in cluster.in_flight() if message.kind == "append"))
    other = fork(cluster.timeline, without=cluster.timeline.faults().query("verb == 'add_peer'"))
    other.kill(leader)
    await other.clock.advance(1)
    for text in (other.timeline.origin, caplog.text):
        assert "cluster.kill('new') has become impossible at " in text and "there is no peer 'new'" in text
        assert f"Recorded calls to {leader} fail at " in text and "that message was not sent in this run" in text


@virtual
async def test_fork_drops_the_same_message_even_if_its_number_has_changed():
    cluster, leader = await led(3)
    cluster.at(5, "kill", leader)
    cluster[leader].group.execute(INC(1))
    await cluster.clock.sleep(0.001)
    cluster.drop_message(message := max(cluster.in_flight(), key=lambda message: message.number))
    await cluster.clock.sleep(6)
    other = await finished(fork(cluster.timeline, without=cluster.timeline.faults().iloc[-1]), 10)
    (dropped,) = other.messages().query("fate == 'dropped'").itertuples()
    assert (dropped.sent, dropped.dst, dropped.number) == (message.sent, message.dst, message.number - 1)


@pytest.mark.further
@virtual
async def test_forks_and_replays_say_that_application_tasks_do_not_run_again():
    cluster = Cluster(3, machine=Counter)

    @cluster.on_leader
    async def job(group):
        while True:
            await group.execute(INC(1))
            await cluster.clock.sleep(1)

    recording = await finished(cluster, 10)
    assert recording.origin == replay(recording).timeline.origin == ""
    for again, said in (
        (fork(recording, 5), "come until 10 s"),
        (replay(recording, until=5), "calls of the recording"),
    ):
        for shown in (again._repr_html_(), again.timeline._repr_html_(), repr(again)):
            assert "Apps do not run again (job)" in shown and said in shown
    same(await finished(fork(recording, 5), 10), recording)


@pytest.mark.further
@virtual
async def test_wait_in_a_fork_is_fulfilled_by_a_recorded_fault_that_is_still_to_come():
    cluster, leader = await led(3)
    await cluster.clock.sleep(1000)
    cluster.kill(leader)
    other = fork(cluster.timeline, 5)
    other.clock.resume()
    assert await other.when().leader_changed() != leader


class Fails(Node):
    def on_client_request(self, request, value):
        if value == "bad":
            raise ValueError("bad")


@virtual
async def test_fork_refuses_invalid_arguments():
    cluster = Cluster(2, node=Fails)
    await cluster.clock.sleep(1)
    cluster.freeze("b")
    with suppress(Exception):
        await cluster["a"].request("bad")
    with suppress(Exception):
        await cluster.clock.sleep(0)
    await cluster.clock.sleep(1)
    recording, faults = cluster.timeline, cluster.timeline.faults()
    network = Network()
    network.peer("a").groups().with_key(GroupKey.from_secret("x")).join()
    for call, error, text in [
        (lambda: fork(cluster), TypeError, "fork takes a Timeline"),
        (lambda: fork(network.timeline), ValueError, "not created by Cluster"),
        (lambda: fork(recording, 3), ValueError, "at=3 s is after the end of the recording, 2 s"),
        (
            lambda: fork(recording, 1.5, without=faults.iloc[0]),
            ValueError,
            "later than a fault that you want to leave out",
        ),
        (lambda: fork(recording, without="freeze"), TypeError, 'must be "all" or rows of timeline.faults'),
        (lambda: fork(recording, without=faults.assign(time=0.5)), ValueError, "has no matching freeze at 0.5 s"),
        (lambda: fork(recording, without=faults.iloc[1]), ValueError, "the kill of a at 1 s cannot be left out"),
        (lambda: fork(recording, seed="x"), TypeError, "seed must be an integer"),
        (lambda: fork(recording, rules=Rules()), TypeError, "rules applies only to groupkit's own Raft"),
        (lambda: fork(recording, node=textbook.Raft), ReplayDiverged, "diverges from the recording"),
    ]:
        with pytest.raises(error, match=text):
            call()


@virtual
async def test_fork_refuses_to_omit_only_a_recorded_event_loop_stall_but_accepts_it_among_other_faults():
    cluster = Cluster(3, seed=7)
    leader = await cluster.when().leader_elected()
    run_of(cluster).world.record("stall", None, 0.5)  # recorded as the pump would; a real stall would block the test
    cluster.kill(leader)
    faults = cluster.timeline.faults(stalls=True)
    with pytest.raises(ValueError, match=r"the stall at .* cannot be left out.*query\("):
        fork(cluster.timeline, without=faults.iloc[0])
    other = fork(cluster.timeline, without=faults)
    await other.clock.advance(10)
    assert other.leader() == leader


@pytest.mark.further
@virtual
async def test_every_fork_is_compared_with_its_recording_up_to_the_fork_point_and_can_be_garbage_collected(monkeypatch):
    from groupkit.cluster.replays import fork as module

    recording, compared = await run_script(script(1), 1), []
    monkeypatch.setattr(module, "_compare_quickly", lambda *arguments: compared.append(arguments[-1]) or [])
    forgotten = [weakref.ref(fork(recording, at, seed=seed)) for at in (20, 10) for seed in range(3)]
    gc.collect()
    assert compared == pytest.approx([20] * 3 + [10] * 3) and not any(ref() for ref in forgotten)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("release", ["2d80049", "0.4.0"])
@virtual
async def test_runs_of_earlier_releases_can_be_forked(release):
    recording = Timeline.load(Path(__file__).parents[2] / "data" / release / "faults.jsonl.gz")
    end = recording.end + 1
    same(await finished(fork(recording, 1), end), await finished(replay(recording), end))
    assert "lacks the timeouts of its clients" in (await finished(fork(recording, 1, seed=1), end)).origin


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(8))
@virtual
async def test_timers_show_which_peer_starts_an_election_first(seed):
    cluster, leader = await led(5, seed=seed)
    await cluster.clock.sleep(1)
    cluster.kill(leader)
    crash = cluster.clock.now
    await cluster.when().leader_changed()
    timers, elections = cluster.timeline.timers(), cluster.timeline.elections()
    stood = elections[elections["pre"]]
    assert sorted(zip(timers.query("ran_out").due, timers.query("ran_out").peer)) == sorted(
        zip(stood.start, stood.peer)
    )
    last = timers[(timers.time < crash + 0.1) & (timers.peer != leader)].groupby("peer", observed=True).tail(1)
    assert last.sort_values("due").peer.iloc[0] == stood[stood.start > crash].peer.iloc[0]
    config = cluster[leader].group.config()
    assert timers.timeout.between(
        config.election_timeout, config.election_timeout + config.election_timeout_jitter
    ).all()
    assert Cluster(1, node=Coin).timeline.timers().dtypes.astype(str).equals(timers.dtypes.astype(str))


@virtual
async def test_diff_finds_the_first_effect_of_a_rule_that_a_fork_has_changed():
    recording = await finished(Cluster(3), 5)
    other = await finished(fork(recording, rules=Rules().without("pre_vote")), 5)
    assert other.origin == 'A fork at 0 s, with Rules().without("pre_vote") from the start.'
    assert recording.diff(other).time == recording.elections().start.min() > 0


@virtual
async def test_a_run_that_was_closed_while_a_command_waited_can_be_replayed():
    cluster = Cluster(3, machine=Counter)
    cluster["a"].group.execute(INC(1))
    recording = await finished(cluster, 0.1)
    same(await finished(replay(recording), 0.1), recording)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [None, 3])
@pytest.mark.parametrize("all_later", [False, True])
@virtual
async def test_omitted_random_fault_stays_omitted_in_a_fork_of_the_fork(seed, all_later):
    cluster = Cluster(3, seed=7)
    cluster.random_faults(seed=1)
    recording = await finished(cluster, 1)
    fault = recording.faults().iloc[1]
    first = await finished(fork(recording, fault.time, without="all" if all_later else fault, seed=seed), 1)
    second = await finished(fork(first, rules=Rules().without("pre_vote")), 1)
    assert list(second.faults().verb) == ["random_faults", *["end_random_faults"] * all_later]
    same(await finished(replay(second), 1), second)
