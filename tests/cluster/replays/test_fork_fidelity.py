"""Tests that a fork either equals its script with the same change, or has a caveat which says that it may not.

The expected result comes from a live run of the changed script.
"""

import asyncio
import pickle
from contextlib import suppress
from pathlib import Path
from random import Random

import pytest

from groupkit import Cluster, CommandError, ConsensusConfig, Counter, Rules, Timeline, fork, replay, textbook
from tests.cluster.replays.comparisons import finished, same
from tests.helpers import INC, virtual
from tests.seeds import seeds

END = 12.0
LASTING = ("kill", "freeze", "isolate")


def script(seed):
    """Returns the peers, and the lines of one or two tasks. Many calls, timeouts, faults and writes coincide."""
    random = Random(seed)
    peers, pauses = "abcde"[: random.choice([1, 3, 3, 5])], random.choice([[0.25, 0.5, 1.0], [0, 0.25, 0.5]])

    def lines():
        for _ in range(12):
            yield random.choice(["sleep", "sleep", "advance"]), random.choice(pauses)
            for _ in range(random.randrange(3)):
                yield "write", random.choice(peers), random.choice([None, 0.5, 1.0])
            peer = random.choice(peers)
            if random.random() < 0.15:
                yield (
                    "client",
                    random.choice([0.1, 0.25]),
                    random.choice([None, peer]),
                    INC(1),
                    random.choice([None, 0.5]),
                )
            if random.random() < 0.05:
                yield ("stop",)
            if random.random() < 0.3:
                fault = random.choice(["kill", "restart", "freeze", "thaw", "isolate"]), peer
                yield ("at", random.choice(pauses), *fault) if random.random() < 0.3 else fault

    return peers, [list(lines()) for _ in range(random.randint(1, 2))]


async def run_script(seed, node, skipped=()):
    """Runs a script without the lines ``skipped``. Returns its timeline, and each line's time, verb and arguments."""
    (peers, tasks), effects = script(seed), {}
    cluster = Cluster(list(peers), seed=seed, **({"node": node} if node else {"machine": Counter}))

    async def task(number):
        for place, (verb, *arguments) in enumerate(tasks[number]):
            if (number, place) in skipped:
                continue
            now = cluster.clock.now
            effects[number, place] = (now + arguments[0], *arguments[1:]) if verb == "at" else (now, verb, *arguments)
            if verb in ("sleep", "advance"):
                await getattr(cluster.clock, verb)(*arguments)
            elif verb == "write":
                peer, timeout = cluster[arguments[0]], arguments[1]
                (peer.request if node else peer.group.execute)(INC(1), timeout=timeout)
            elif verb == "stop":
                [client.stop() for client in cluster.clients[:1]]
            else:
                getattr(cluster, verb)(*arguments)

    await asyncio.gather(*map(task, range(len(tasks))))
    return await finished(cluster, END + 1), effects


def lines_of(row, faults, effects):
    """Returns the line that caused a fault, and the lines that repeated it while it lasted."""
    others = {(other.time, other.verb, other.peer) for other in faults if other is not row}
    is_only_fault = sum(other.verb in LASTING for other in faults) == 1 and row.verb in LASTING
    lines = []
    for line, (time, *call) in effects.items():
        is_meant = call == [row.verb, row.peer] or (is_only_fault and call[0] in LASTING)
        if is_meant and row.start <= time <= row.end and (time, *call) not in others:
            lines.append(line)
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(5), pytest.param(seeds(30, first=5), marks=pytest.mark.long)], ids=str)
@virtual
async def test_fork_without_a_fault_equals_a_script_of_concurrent_tasks_without_that_line(seeds):
    for seed in seeds:
        node = textbook.Raft if seed % 8 == 7 else None
        recording, effects = await run_script(seed, node)
        faults, moments = list(recording.faults().itertuples()), [effect[:2] for effect in effects.values()]
        rows = [row for row in faults if moments.count((row.time, row.verb)) == 1]
        for row in Random(seed).sample(rows, min(1, len(rows))):
            forked = await finished(fork(recording, without=[row]), END + 1)
            truth, _ = await run_script(seed, node, lines_of(row, faults, effects))
            assert forked.digest() == truth.digest() and not forked.caveat, (seed, forked.diff(truth))
            assert forked.commands().equals(truth.commands())
            same(await finished(replay(forked), END + 1), forked)


@pytest.mark.parametrize("early", [False, True], ids=["no event between two calls", "a sleep ends before a timeout"])
@virtual
async def test_fork_keeps_the_scripts_order_of_simultaneous_calls_and_timeouts(early):
    async def run(kill):
        cluster = Cluster(3, machine=Counter, seed=7)
        await cluster.clock.sleep(3)
        cluster.cut("a", "b"), cluster.cut("a", "c")
        if kill:
            cluster.kill("a")
        await cluster.clock.sleep(0.25)
        sleep = cluster.clock.sleep(0.5 * early)
        cluster["a"].group.execute(INC(1), timeout=0.5), cluster["a"].group.execute(INC(1))
        await sleep
        cluster["a"].group.execute(INC(2))
        return await finished(cluster, 4)

    recording = await run(True)
    same(await finished(fork(recording, without=recording.faults().iloc[-1]), 4), await run(False))


async def awaits(cluster, group):
    await group.execute(INC(1))


async def retries(cluster, group):
    try:
        await group.execute(INC(1))
    except CommandError:
        cluster["c"].group.execute(INC(1))


async def gathers(cluster, group):
    await asyncio.gather(group.execute(INC(1)), cluster.clock.sleep(0.01))


async def polls(cluster, group):
    write = group.execute(INC(1))
    await cluster.clock.sleep(0.1)
    if not write.done():
        group.execute(INC(1))


async def calls_back(cluster, group):
    group.execute(INC(1)).add_done_callback(lambda _: cluster.timeline.end < END and group.execute(INC(2)))


async def waits_for_leader(cluster, group):
    cluster[await cluster.when().leader_elected()].group.execute(INC(1))


async def blind(cluster, group):
    group.execute(INC(1))


def looks(look):
    async def write(cluster, group):
        if look(cluster, group):
            group.execute(INC(1))

    return write


LOOKS = [
    lambda cluster, group: cluster.leader() == "a",
    lambda cluster, group: cluster.status().leader == "a",
    lambda cluster, group: group.leader() == "a",
    lambda cluster, group: group.term() == 1,
    lambda cluster, group: cluster["a"].alive,
    lambda cluster, group: cluster["b"].node.leader == "a",
]


async def run_write_loop(write, fault, peer="b"):
    """Calls ``write`` in a loop from 3 s on, injects ``fault`` into the leader a at 4.1 s, and returns the timeline."""
    cluster = Cluster(3, machine=Counter, seed=7)
    await cluster.when().leader_elected()
    await cluster.clock.advance(3 - cluster.clock.now)

    async def loop():
        while cluster.clock.now < 8:
            with suppress(CommandError):
                await write(cluster, cluster[peer].group)
            await cluster.clock.sleep(0.25)

    task = asyncio.create_task(loop())
    await cluster.clock.sleep(1.1)
    if fault:
        getattr(cluster, fault)(cluster.leader())
    await cluster.clock.advance(END - cluster.clock.now)
    cluster.leader()
    timeline = cluster.timeline.until(END)
    task.cancel()
    await cluster.close()
    return timeline


def requests_since(run, time):
    return sum((rows["submitted"] >= time).sum() for rows in (run.commands(), run.queries()))


@pytest.mark.slow(ci=14)
@pytest.mark.parametrize(("fault", "peer"), [("kill", "b"), ("kill", "a"), ("freeze", "a")])
@pytest.mark.parametrize(
    "write", [blind, awaits, retries, gathers, polls, calls_back, waits_for_leader, *map(looks, LOOKS)]
)
@virtual
async def test_fork_matches_a_live_run_or_says_once_that_it_may_differ_if_the_script_awaited_the_cluster(
    write, fault, peer, caplog
):
    faulty, healthy = await run_write_loop(write, fault, peer), await run_write_loop(write, None, peer)
    removed, added = fork(faulty, without=faulty.faults()), fork(healthy, 4.1)
    assert not added.timeline.caveat
    getattr(added, fault)("a")
    for forked, truth in ((removed, healthy), (added, faulty)):
        await forked.clock.advance(END - forked.clock.now)
        assert forked.timeline.origin.count("cluster.client()") == bool(forked.timeline.caveat) == (write is not blind)
        assert forked.timeline.caveat or forked.timeline.digest() == truth.digest()

    # A fork that repeats fewer than ten requests keeps its caveat, but does not log it.
    counts = [requests_since(run, 4.1) for run in (faulty, healthy)]
    assert caplog.text.count("keep their old times") == (0 if write is blind else sum(count >= 10 for count in counts))


@pytest.mark.further
@virtual
async def test_forks_accuracy_caveat_and_time_of_its_last_recorded_call_survive_save_replay_and_fork(tmp_path):
    (await run_write_loop(awaits, "kill")).save(tmp_path / "run")
    recording = Timeline.load(tmp_path / "run")
    assert not any(one.timeline.caveat for one in (fork(recording, 3), fork(recording, 9, seed=1), replay(recording)))
    assert not fork(recording, 5, without="all").timeline.caveat and fork(recording, 5, seed=1).timeline.caveat
    (await finished(fork(recording, without=recording.faults()), END)).save(tmp_path / "fork")
    forked = Timeline.load(tmp_path / "fork")
    for timeline in (forked, replay(forked).timeline, fork(forked, 5).timeline):
        assert timeline.origin.count(forked.caveat) == 1 and "old times" in timeline._repr_html_()
        assert timeline.meta["calls_end"] == recording.commands().submitted.max()


@pytest.mark.further
@virtual
async def test_fork_with_a_new_seed_of_a_run_saved_by_an_old_release_says_it_may_differ_from_a_live_run():
    recording = Timeline.load(Path(__file__).parents[2] / "data" / "0.4.0" / "faults.jsonl.gz")
    assert fork(recording, 1, seed=1).timeline.caveat and not fork(recording, 1).timeline.caveat


@virtual
async def test_fork_reruns_a_recorded_load_client_and_needs_no_caveat_about_differing_from_a_live_run(caplog):
    cluster = Cluster(3, machine=Counter, seed=7)
    client = cluster.client()
    cluster.kill(await cluster.when().leader_elected())
    await cluster.clock.sleep(5)
    cluster.leader(), client.stop()
    other = fork(cluster.timeline, without=cluster.timeline.faults())
    (recorded,), own = other.clients, other.client()
    await other.clock.advance(6)
    assert other.timeline.origin == "A fork at 2.33 s, without the kill of a at 2.33 s." and not caplog.text
    assert other.clients == [own] and not recorded.running


@pytest.mark.further
@virtual
async def test_fork_of_a_fork_that_has_not_run_yet_keeps_the_recorded_calls_after_the_fork_point(tmp_path):
    recording = await run_write_loop(blind, "kill")
    for options in ({"at": 3.5}, {"without": recording.faults()}, {"at": 3.5, "seed": 1}):
        fresh = fork(recording, **options)
        fresh.timeline.save(tmp_path / "fork")
        kept = [fresh.timeline, Timeline.load(tmp_path / "fork"), pickle.loads(pickle.dumps(fresh.timeline))]
        again = [fork(timeline, at) for timeline, at in zip(kept, [None, None, 1])]
        truth = await finished(fresh, END)
        for other in again:
            same(await finished(other, END), truth)
    assert (await finished(fork(fork(recording, 3.5).timeline, without="all"), END)).faults().empty


@pytest.mark.further
@virtual
async def test_fork_description_lists_its_omitted_faults_and_changed_settings(caplog):
    cluster = Cluster(3, seed=7, config=ConsensusConfig(heartbeat_interval=0.25), rules=Rules().without("pre_vote"))
    for _ in range(2):
        await cluster.clock.sleep(5)
        cluster.kill(cluster.leader())
    run = await finished(cluster, END)
    first, second = run.faults().itertuples()
    assert fork(run, without=run.faults().query("verb == 'crash'")).timeline.origin == (
        "A fork at 12 s. No fault is left out, since without= has no row. The verbs of this run are 'kill'."
    )
    assert "The verbs of this run are 'kill'" in caplog.text
    assert (await finished(fork(run, without=[first]), END)).origin.endswith(
        f"The kill of {second.peer} at 10 s hit the leader in the recording, but no longer does."
    )
    assert (await finished(fork(run, 9, without=[second]), END)).origin.count("leader") == 0

    slow = fork(run, config=ConsensusConfig(election_timeout=3.0), rules=Rules()).timeline
    assert slow.origin.startswith("A fork at 0 s, with pre_vote=True and ")
    assert "election_timeout=3.0" in slow.origin and "heartbeat_interval=" in slow.origin
    quick = fork(slow, config=ConsensusConfig(election_timeout=1.0, heartbeat_interval=0.25))
    assert quick.timeline.origin == "A fork at 0 s, with pre_vote=True and election_timeout=1.0 from the start."
    assert "replay" not in fork(replay(run, until=1).timeline).timeline.origin


@virtual
async def test_fork_description_says_that_faults_injected_after_a_wait_keep_their_recorded_times():
    cluster = Cluster(3, seed=7)
    cluster.kill(leader := await cluster.when().leader_elected())
    await cluster.when().leader_changed()
    cluster.restart(leader)
    faults = cluster.timeline.faults()
    assert "Later calls keep their old times" in fork(cluster.timeline, without=faults.iloc[0]).timeline.origin
    assert "old times" not in fork(cluster.timeline, without=faults.iloc[1]).timeline.origin


@pytest.mark.further
@virtual
async def test_timeline_save_writes_html_for_an_html_name_and_refuses_png(tmp_path):
    timeline = await finished(Cluster(1), 1)
    timeline.save(tmp_path / "run.html")
    assert (tmp_path / "run.html").read_text(encoding="utf-8").lower().startswith("<!doctype html")
    with pytest.raises(ValueError, match=r"save\(\) cannot write a .png file: use timeline.plot\(\).figure.savefig"):
        timeline.save(tmp_path / "run.png")
