"""Tests ``Cluster.reload`` in scripts.

The expected runs come from a second cluster that gets the same calls without a reload, and that has had the fixed code
from the start, or has never received the failing command.
"""

import asyncio
import gc
import random
import signal
import weakref
from functools import partial

import pytest

import groupkit
from groupkit import (
    ApplyFailed,
    Cluster,
    ConsensusConfig,
    Counter,
    GroupTerminated,
    MemoryLog,
    Node,
    NodeFailed,
    QueryError,
    SafetyViolated,
    Timeline,
    fork,
    replay,
    textbook,
)
from groupkit.internal import progress
from tests.cluster.code_changes.shares import FATAL, FixedShares, Shares, after_a_failover, hit_the_bug, totals
from tests.helpers import virtual
from tests.seeds import seeds

pytestmark = pytest.mark.further


async def experiment(cluster, rng, command):
    """Makes one random call, and usually lets time pass. Some calls therefore share their moment."""
    peer, other = rng.sample([peer.id for peer in cluster], 2)
    match rng.randrange(9):
        case 0:
            cluster.kill(peer)
        case 1:
            cluster.recover()
        case 2:
            cluster.cut(peer, other)
        case 3:
            cluster.at(rng.uniform(0, 3), "isolate", peer)
        case 4:
            cluster.client(every=0.3, command=command)
        case 5:
            for client in cluster.clients[:1]:
                client.stop()
        case 6:
            cluster.clock.pause()
            await cluster.clock.step(rng.randint(1, 5))
            cluster.clock.resume()
        case _:
            is_raft = "protocol" not in cluster.timeline.meta
            (cluster[peer].group.execute if is_raft else cluster[peer].request)(command, timeout=0.5)
    if rng.random() < 0.7:
        await cluster.clock.advance(rng.choice([0.5, 1, rng.random()]))


@pytest.mark.further(main=3)
@pytest.mark.parametrize("protocol", ["members", "bonded", "nodes"])
@pytest.mark.parametrize("seed", seeds(5))
@virtual
async def test_reloads_with_unchanged_code_do_not_affect_the_run_and_say_nothing(seed, protocol, caplog):
    options = {"node": textbook.Raft} if protocol == "nodes" else {"machine": Shares, "quorum": protocol}
    digests = []
    for reloads in (False, True):
        cluster, rng = Cluster(3, seed=seed, **options), random.Random(seed)
        for number in range(20):
            await experiment(cluster, rng, 50)
            if reloads and number % 3 == 0:
                cluster.reload()
            digests.append(cluster.timeline.digest())
    assert digests[:20] == digests[20:] and caplog.messages == []


@pytest.mark.further(main=2)
@pytest.mark.parametrize("sender", ["execute", "execute_many", "feed", "client"])
@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_going_back_gives_the_run_in_which_the_command_was_never_sent(seed, sender):
    digests = []
    for has_bug in (False, True):
        cluster, rng = Cluster(5, machine=Shares, seed=seed), random.Random(seed)
        for _ in range(8):
            await experiment(cluster, rng, 50)
        await cluster.clock.advance(3)
        cluster.recover()
        await cluster.clock.advance(5)
        leader = cluster.leader()
        await cluster[leader].group.execute(50)
        cluster.kill(next(peer for peer in cluster if peer != leader))  # in the same moment as the failing command

        client = cluster.client(command=FATAL, peer=leader) if sender == "client" else None
        if has_bug:
            if client is None:
                getattr(cluster[leader].group, sender)([50, FATAL] if sender == "execute_many" else FATAL)
            while cluster[leader].alive:
                await asyncio.gather(cluster.clock.advance(1), return_exceptions=True)
            cluster.isolate(leader)
            cluster.reload()
        elif client is not None:
            client.stop()
        await cluster.clock.advance(3)
        digests.append(cluster.timeline.digest())
    assert digests[0] == digests[1] == replay(cluster.timeline).timeline.digest()


@virtual
async def test_fixed_machine_is_used_from_then_on_and_a_kept_timeline_stays(tmp_path, caplog):
    cluster = await after_a_failover()
    await hit_the_bug(cluster)
    kept, end = cluster.timeline, cluster.clock.now
    digest = kept.digest()
    cluster.reload(machine=FixedShares)
    assert caplog.messages[-1] == (
        f"The run went back from {end:.4g} s to 11 s, just before the failing command, and continues from there."
    )
    assert cluster.machine is FixedShares and cluster.timeline.origin == ""

    await cluster["a"].group.execute(FATAL)
    cluster.reload()
    await cluster["a"].group.execute(FATAL)
    assert (kept.digest(), kept.end) == (digest, end)

    cluster.timeline.save(tmp_path / "run.jsonl")
    again = replay(Timeline.load(tmp_path / "run.jsonl"), machine=FixedShares)
    assert again.timeline.digest() == cluster.timeline.digest()


class Doubled(Shares):
    def apply(self, people, ctx):
        return super().apply(people // 2, ctx)


class Rounded(Shares):
    def query(self, query):
        return round(self.total, -2)


@pytest.mark.parametrize(
    ("machine", "change"),
    [(Doubled, "At 5 s, “50” now returns 4 instead of 2."), (Rounded, "A message or a response first differs at 5 s.")],
)
@virtual
async def test_changed_past_is_reported_with_its_first_time(machine, change, caplog):
    cluster = Cluster(1, machine=Shares)
    await cluster.clock.advance(5)
    await cluster["a"].group.execute(50)
    await cluster["a"].group.query(None)
    cluster.reload(machine=machine)
    assert caplog.messages == [f"The past has changed. {change}"]
    assert totals(cluster) == {4 if machine is Doubled else 2}


@pytest.mark.parametrize("commands", [[50, 50, 50, FATAL], [FATAL]])
@pytest.mark.parametrize("machine", [None, Shares, FixedShares])
@virtual
async def test_only_a_client_that_would_send_the_command_to_the_same_code_is_stopped(commands, machine, caplog):
    cluster = await after_a_failover()
    (first,) = cluster.clients
    early, sender = cluster.client(command=50), cluster.client(commands=commands, peer=cluster.leader())
    with pytest.raises(ApplyFailed):
        await cluster.clock.advance(5)
    early.stop()
    late, brief = cluster.client(command=50), cluster.client(command=50)
    brief.stop()

    cluster.reload(machine=machine)
    is_fixed = machine is FixedShares
    assert ("client 3 was stopped" in caplog.messages[-1]) != is_fixed
    await cluster.clock.advance(5)
    assert cluster.clients == ([first, sender, late] if is_fixed else [first, late])
    assert not (early.running or brief.running) and all(peer.alive for peer in cluster)
    assert cluster.client(command=50).name == "client 6"


class Typo(Shares):
    def apply(self, people, ctx):
        return self.totl


class BadQuery(Shares):
    def query(self, query):
        return 1 / 0


class Picky(Shares):
    commands = str


class Interrupted(Shares):
    def apply(self, people, ctx):
        if ctx.index == 9:
            signal.raise_signal(signal.SIGINT)


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"machine": Typo}, AttributeError),
        ({"machine": BadQuery}, QueryError),
        ({"machine": Picky}, TypeError),
        ({"machine": Shares()}, TypeError),
        ({"node": textbook.Raft}, TypeError),
        ({"machine": Interrupted}, KeyboardInterrupt),
    ],
)
def test_failed_reload_leaves_the_cluster_as_it_was(options, error):
    async def main(reloads):
        cluster = await after_a_failover()
        cluster.client(reads=1, query="total")
        await cluster.clock.advance(1)
        write, timeline = cluster["a"].group.execute(50), cluster.timeline
        if reloads:
            with pytest.raises(error) as raised:
                cluster.reload(**options)
            assert error is KeyboardInterrupt or "the cluster is unchanged" in raised.value.__notes__[-1]
        await write
        await cluster.clock.advance(3)
        assert timeline.recorder is cluster.recorder
        return timeline.digest(), totals(cluster)

    assert asyncio.run(main(reloads=True)) == asyncio.run(main(reloads=False))


@virtual
async def test_exception_of_the_machine_is_raised_rather_than_that_of_a_later_call():
    cluster = await after_a_failover()
    cluster["a"].group.execute(7)
    with pytest.raises(AttributeError, match="totl"):
        cluster.reload(machine=type("PickyTypo", (Typo,), {"check_command": lambda self, people: people == 7 or None}))


@virtual
async def test_machines_that_are_in_use_are_refused():
    machine = Shares()
    cluster = Cluster(1, machine=lambda: machine)
    await cluster["a"].group.execute(50)
    with pytest.raises(ValueError, match="must create a new one"):
        cluster.reload()
    assert machine.total == 2


@virtual
async def test_fixed_snapshot_is_used_for_the_whole_run():
    class Unsaveable(Shares):
        def snapshot(self):
            if self.total:
                raise OSError
            return vars(self)

    cluster = Cluster(1, machine=Unsaveable, config=ConsensusConfig(snapshot_every=1))
    await asyncio.gather(cluster["a"].group.execute(50), cluster.clock.advance(5), return_exceptions=True)
    with pytest.raises(OSError):
        cluster.reload()
    cluster.reload(machine=Shares)
    assert cluster["a"].alive and totals(cluster) == {2} and cluster.clock.now == 5


async def app(group):
    await group.when().online()


@pytest.mark.parametrize("obstacle", ["apps", "drop rule", "scheduled drop rule", "storage=", "record=False", "rows"])
@virtual
async def test_refusal_names_its_reason_and_leaves_the_cluster_running(obstacle):
    storage = (lambda name: MemoryLog()) if obstacle == "storage=" else None
    cluster = Cluster(3, machine=Counter, storage=storage, record=obstacle != "record=False")
    cluster.client()
    await cluster.clock.advance(5)
    match obstacle:
        case "apps":
            cluster.on_each_peer(app)
        case "drop rule":
            cluster.drop(lambda message: False).remove()
        case "scheduled drop rule":
            cluster.at(99, "drop", lambda message: False)
        case "rows":
            cluster.recorder.keep_rows = 20
            cluster.recorder.trim()
    advice = "close it, and make a new cluster" if storage else "make a new cluster"
    with pytest.raises(ValueError, match=f"because .*{obstacle.removeprefix('scheduled ')}.*: {advice}"):
        cluster.reload()
    await cluster["a"].group.execute(Counter.Increment(1))


@virtual
async def test_reload_is_refused_inside_a_scheduled_function_and_after_close():
    cluster = Cluster(1)
    cluster.at(1, cluster.reload)
    with pytest.raises(RuntimeError, match="cannot be scheduled"):
        await cluster.clock.advance(2)
    await cluster.close()
    with pytest.raises(GroupTerminated, match="closed"):
        cluster.reload()


class Relay(Node):
    copies = 1

    def __init__(self):
        self.heard = []

    def on_client_request(self, request, value):
        self.request = request
        for _ in range(self.copies):
            self.send("b", "note", value=value)

    def on_note(self, sender, value):
        self.heard.append(value)
        if self.copies > 1:
            self.send(sender, "thanks")

    def on_thanks(self, sender):
        if self.request is not None:
            self.answer(self.request, "done")
        self.request = None


class LoudRelay(Relay):
    copies = 3


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_nodes_that_send_other_messages_give_the_run_that_they_would_have_had_from_the_start(seed, caplog):
    clusters = [Cluster(2, node=node, seed=seed) for node in (Relay, LoudRelay)]
    for cluster in clusters:
        for value in range(5):
            cluster["a"].request(value, timeout=0.5)  # Only a ``LoudRelay`` answers in time.
            await cluster.clock.advance(1)
        cluster["a"].request(5)
        await cluster.clock.advance(0.2)
    edited, expected = clusters
    edited.reload(node=LoudRelay)
    assert caplog.messages == ["The past has changed. A message or a response first differs at 0 s."]
    assert edited["b"].node.heard == expected["b"].node.heard and len(edited["b"].node.heard) == 18
    assert not edited.timeline.diff(expected.timeline)
    assert [call[2] for call in edited.recorder.inputs].count("give_up") == 0

    with pytest.raises(NodeFailed, match="on_note"):
        edited.reload(node=type("Broken", (Relay,), {"on_note": lambda self, sender, value: 1 / 0}))


@virtual
async def test_call_that_has_become_impossible_is_reported(caplog):
    cluster = Cluster(2, node=LoudRelay)
    cluster["a"].request(1)
    await cluster.clock.advance(1)
    cluster["a"].request(2)
    cluster.drop_message(cluster.in_flight()[-1])
    cluster.reload(node=Relay)
    assert "has become impossible" in caplog.text and cluster.timeline.origin == ""


@virtual
async def test_fork_keeps_its_origin_and_its_later_calls():
    original = await after_a_failover()
    digests = set()
    for reloads in (False, True):
        other = fork(original.timeline, 2, seed=5)
        if reloads:
            other.reload()
            gc.collect()
        await other.clock.advance(9)
        digests.add((other.timeline.digest(), other.timeline.origin.partition(".")[0]))
    assert len(digests) == 1


def is_modest(nodes):
    return all(node.machine.total < 100 for node in nodes)


@pytest.mark.parametrize("strict", [True, False])
@virtual
async def test_new_violation_is_reported_or_raised_and_the_invariants_stay(strict, caplog):
    cluster = await after_a_failover(strict=strict, invariants=[is_modest])
    if not strict:
        cluster.reload(machine=Doubled)
        cluster.reload()
        assert caplog.text.count("is_modest is now violated") == len(cluster.violations) == 1
        return

    with pytest.raises(SafetyViolated):
        cluster.reload(machine=Doubled)
    cluster.reload()
    with pytest.raises(SafetyViolated):
        await cluster.clock.advance(20)


def test_reload_does_not_hide_a_violation_that_a_script_has_not_seen():
    async def main():
        async with Cluster(3, strict=True, invariants=[lambda nodes: len(nodes) == 3]) as cluster:
            cluster.kill("a")
            cluster.reload()

    with pytest.raises(SafetyViolated):
        asyncio.run(main())


@virtual
async def test_ended_tasks_and_scheduled_functions_are_reported_but_scheduled_faults_stay(caplog):
    cluster = await after_a_failover()
    cluster.at(1, "kill", "a")
    cluster.reload()
    assert caplog.messages == []

    async def display(latest):
        while True:
            await latest.changed()

    cluster.clock.pause()
    cluster.at(2, "recover")
    for waiting in (partial(cluster.clock.sleep, 9), lambda: display(cluster.when().latest())):
        task = asyncio.ensure_future(asyncio.gather(waiting()))
        await asyncio.sleep(0)
        cluster.reload()
        with pytest.raises(GroupTerminated, match="reload"):
            await task
    assert ["Tasks" in text for text in caplog.messages] == [True, True]
    assert ["Functions" in text for text in caplog.messages] == [True, False]
    await cluster.clock.advance(5)
    assert not cluster["a"].alive


@virtual
async def test_earlier_run_is_freed_although_the_user_keeps_all_handles():
    machines = weakref.WeakSet()

    def make():
        machine = Shares()
        machines.add(machine)
        return machine

    cluster = await after_a_failover(machine=make)
    stopped = cluster.client(command=50)
    stopped.stop()
    group = cluster["a"].group
    handles = [cluster.clock, cluster.when(), cluster.link("a", "b"), stopped, *cluster.clients, group.when().log()]
    await hit_the_bug(cluster)
    handles += [cluster.add_peer(), cluster["d"].group]

    earlier = [weakref.ref(one) for one in (cluster.recorder, *machines)]
    cluster.reload()
    await cluster.clock.advance(1)
    gc.collect()
    assert [ref() for ref in earlier] == [None] * 5


def test_repetition_reports_its_progress_and_does_not_print_again(capsys):
    class Talkative(Shares):
        def apply(self, people, ctx):
            print("applied")

    async def main():
        cluster = Cluster(1, machine=Talkative)
        await cluster["a"].group.execute(50)
        await cluster.clock.advance(5)
        await cluster["a"].group.execute(50)
        with progress.reported_to(lambda stage, share: stages.add(stage)):
            cluster.reload()
        await cluster["a"].group.execute(50)

    stages = set()
    groupkit.run(main)
    assert "playing" in stages and capsys.readouterr().out == "applied\n" * 3


def test_cluster_can_be_reloaded_before_an_event_loop_runs():
    cluster = Cluster(3, machine=Shares)
    cluster.kill("a")
    cluster.reload(machine=FixedShares)
    assert groupkit.run_sync(cluster["b"].group.execute(FATAL)).result == 100


@virtual
async def test_client_continues_if_the_same_class_is_passed_with_other_arguments():
    class Floored(Shares):
        def __init__(self, floor):
            self.total, self.floor = 0, floor

        def apply(self, people, ctx):
            return super().apply(max(people, self.floor), ctx)

    cluster = Cluster(1, machine=partial(Floored, 0))
    client = cluster.client(command=FATAL)
    with pytest.raises(ApplyFailed):
        await cluster.clock.advance(5)
    cluster.reload(machine=partial(Floored, 1))
    await cluster.clock.advance(5)
    assert client.running and totals(cluster) != {0}
