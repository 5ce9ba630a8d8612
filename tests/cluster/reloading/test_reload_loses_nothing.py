"""Tests that a reload changes nothing but the code, and reports what it cannot keep.

The expected values come from a second cluster that gets the same generated calls without any reload.
"""

import contextlib
import math
import random

import pytest

import groupkit
from groupkit import Cluster, CommandError, ConsensusConfig, Node, fork, textbook
from groupkit.cluster.network import run_of
from groupkit.pictures.page.outage_data import outages_as_json
from tests.cluster.code_changes.shares import FATAL, FixedShares, Shares, after_a_failover
from tests.helpers import virtual
from tests.seeds import seeds

pytestmark = pytest.mark.further

FRAMES = ["events", "faults", "commands", "messages", "outages"]
PROTOCOLS = {"raft": {"machine": Shares}, "nodes": {"node": textbook.Raft}}


async def make_a_call(cluster, rng):
    """Makes one random call. Some calls depend on what the cluster has done, as a user's calls do."""
    peer, clock = cluster[rng.choice("abc")], cluster.clock
    write = peer.request if "protocol" in cluster.timeline.meta else peer.group.execute
    match rng.randrange(10):
        case 0:
            cluster.kill(cluster.leader() or peer)
        case 1:
            cluster.recover()
        case 2:
            cluster.at(rng.choice([0, 0.5, 1]), "isolate", peer)
        case 3 if not cluster.clients:
            cluster.client(every=0.5, command=50)
        case 4:
            clock.pause()
            await clock.step(rng.randint(1, 5))
            clock.resume()
        case 5:
            clock.pace = rng.choice([1, 2])
            run_of(cluster).world.record("stall", None, 0.5)  # as if a cell had blocked the event loop
            clock.pace = math.inf
        case 6 | 7:
            with contextlib.suppress(CommandError, TimeoutError):
                await write(20, timeout=3)
        case 8:
            write(10, timeout=0.5)
            await clock.advance(0.5)
        case _:
            await clock.advance(rng.choice([0, 1, 3]))


def facts_of(cluster):
    """Returns what a user can see of a run, and the calls and metadata from which later forks are made."""
    run = cluster.timeline
    facts = {name: getattr(run, name)().to_csv() for name in FRAMES}
    facts["headings"] = [incident["headline"] for incident in outages_as_json(run, 100)["incidents"]]
    facts["meta"] = {key: repr(value) for key, value in run.meta.items()}
    return facts | {"origin": run.origin, "caveat": run.caveat, "calls": list(run.recorder.inputs)}


def differences(expected, found):
    """Compares two lists of results of ``facts_of``, and returns the facts that differ."""
    pairs = zip(expected, found, strict=True)
    return {name: (one[name], other[name]) for one, other in pairs for name in one if one[name] != other[name]}


async def play(cluster, seed, calls, *, reloads):
    """Makes generated calls. With ``reloads``, about a third of them are followed by a reload."""
    rng, reload_rng = random.Random(seed), random.Random(-seed)
    for _ in range(calls):
        await make_a_call(cluster, rng)
        if reloads and reload_rng.random() < 0.35:
            cluster.reload()
        outages_as_json(cluster.timeline, 100)  # A live chart writes its headings as the run goes on.


@pytest.mark.further(main=2)
@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("seed", seeds(10))
@virtual
async def test_reloads_with_unchanged_code_change_neither_the_run_nor_its_later_forks(seed, protocol):
    outcomes = []
    for reloads in (False, True):
        cluster = Cluster(3, seed=seed, **PROTOCOLS[protocol])
        await play(cluster, seed, 15, reloads=reloads)
        later = fork(cluster.timeline, cluster.clock.now / 3, without="all")
        await later.clock.advance(cluster.clock.now)
        outcomes.append((facts_of(cluster), facts_of(later)))
    assert differences(*outcomes) == {}


@pytest.mark.further(main=3)
@pytest.mark.parametrize("change", [{"without": "all"}, {"seed": 5}, {"config": ConsensusConfig(election_timeout=5)}])
@pytest.mark.parametrize("seed", seeds(6))
@virtual
async def test_reloaded_fork_shows_what_it_would_have_shown_without_the_reloads(seed, change):
    original = await after_a_failover(seed=seed)
    await original.clock.settle()  # This ends an experiment, and a fork inherits that boundary.
    await play(original, seed, 8, reloads=False)
    run = original.timeline.until(original.clock.now)
    start = random.Random(seed).uniform(0, 6)

    outcomes = []
    for reloads in (False, True):
        other, seen = fork(run, start, **change), []
        for step in range(4):
            if reloads:
                other.reload()
            if step == 3:
                other.cut("a", "b")  # A call of the user's own ends the comparison with the original.
            await other.clock.advance((run.end - start) / 3.5)
            seen.append(facts_of(other))
        outcomes.append(seen)
    assert differences(*outcomes) == {}


@pytest.mark.parametrize("machine", [Shares, FixedShares])
@virtual
async def test_heading_of_a_fork_does_not_blame_only_the_fault_if_the_code_has_changed_too(machine):
    run = (await after_a_failover()).timeline
    other = fork(run, without=run.faults().iloc[0])
    other.reload(machine=machine)
    await other.clock.advance(5)
    heading = facts_of(other)["headings"][-1]["texts"][0]
    assert heading.startswith("Without the kill") and (", with your changes:" in heading) == (machine is FixedShares)


@virtual
async def test_fork_that_is_reloaded_just_after_a_call_skips_the_calls_that_have_become_impossible():
    original = await after_a_failover()
    original.add_peer("d")
    other = fork(original.timeline, 5)
    other.add_peer("d")
    other.reload()
    await other.clock.advance(10)
    assert "has become impossible" in other.timeline.origin


@virtual
async def test_pause_keeps_its_time_if_the_new_code_records_fewer_rows():
    class Talkative(Node):
        def on_client_request(self, request, value):
            print("one\ntwo\nthree")

    class Quiet(Node):
        def on_client_request(self, request, value):
            pass

    cluster = Cluster(1, node=Talkative)
    for _ in range(2):
        await cluster.clock.advance(1)
        cluster["a"].request(1)
        await cluster.clock.advance(0)
        cluster.clock.pause()
        cluster.clock.resume()
    cluster.reload(node=Quiet)
    times = [time for time, *_ in cluster.recorder.rows]
    assert times == sorted(times) and list(cluster.timeline.events().query("kind == 'pace'")["time"]) == [1, 1, 2, 2]


@virtual
async def test_going_back_keeps_the_earlier_changes_of_the_pace_and_records_the_current_one():
    cluster = Cluster(1, machine=Shares)
    await cluster.clock.advance(3)
    cluster.clock.pause()
    await cluster.clock.advance(1)
    cluster["a"].group.execute(FATAL).cancel()
    await cluster.clock.advance(1)
    cluster.clock.resume()
    cluster.clock.pace = 3
    cluster.reload()
    paces = cluster.timeline.events().query("kind == 'pace'")
    assert list(zip(paces["time"], paces["text"])) == [(3, "the pace is 0.0 now"), (4, "the pace is 3.0 now")]


@virtual
async def test_going_back_forgets_what_the_users_code_has_learned_since():
    cluster = await after_a_failover()
    leader = cluster[cluster.leader()].group
    await leader.execute(50)
    leader.execute(FATAL).cancel()
    await cluster.clock.advance(1)
    with pytest.raises(CommandError):
        await leader.execute(50)
    cluster.reload(machine=FixedShares)
    start = cluster.clock.now + 0.1
    await cluster.clock.advance(0.5)
    leader.execute(50).cancel()
    assert fork(cluster.timeline, start, seed=1).timeline.caveat == ""


def noop():
    pass


@pytest.mark.further(main=6)
@pytest.mark.parametrize("sender", ["cell", "client"])
@pytest.mark.parametrize("is_scheduled_first", [True, False])
@pytest.mark.parametrize("delay", [0.5, 1, 1.5, 4, 30])
@virtual
async def test_scheduled_recover_that_going_back_has_undone_runs_at_its_time(delay, is_scheduled_first, sender, caplog):
    cluster = Cluster(3, machine=Shares, seed=7)
    await cluster.clock.advance(5)
    cluster.isolate("c")
    if is_scheduled_first:
        cluster.at(delay, "recover")
    await cluster.clock.advance(1)
    if sender == "cell":
        cluster["a"].group.execute(FATAL).cancel()
    else:
        cluster.client(command=FATAL, peer="a")
    if not is_scheduled_first:
        cluster.at(delay, "recover")
    with contextlib.suppress(groupkit.ApplyFailed):
        await cluster.clock.advance(1)
    with contextlib.suppress(groupkit.ApplyFailed):
        await cluster.clock.advance(10)  # The user fixes the bug.

    caplog.clear()
    cluster.reload(machine=FixedShares)
    await cluster.clock.advance(40)
    heals = set(cluster.timeline.faults().query("verb == 'heal'")["time"])
    if delay == 30:
        assert heals == set() and "are cancelled" in caplog.text
    elif is_scheduled_first or sender == "client":  # A client sends its command only once time passes.
        due = 5 + delay if is_scheduled_first else 6 + delay
        assert heals == {due} and "Schedule" not in caplog.text
        assert (f"at {due:g} s is scheduled again" in caplog.text) == (due > 6)
    else:
        assert heals == set() and f"`recover` at {6 + delay:g} s" in caplog.text


@virtual
async def test_scheduled_recover_survives_a_second_bug_and_an_earlier_reload():
    cluster = Cluster(3, machine=Shares, seed=7)
    await cluster.clock.advance(5)
    cluster.isolate("c")
    cluster.at(5, cluster.recover)
    for _ in range(2):
        await cluster.clock.advance(1)
        cluster["a"].group.execute(FATAL).cancel()
        await cluster.clock.advance(10)
        cluster.reload()
    await cluster.clock.advance(10)
    assert set(cluster.timeline.faults().query("verb == 'heal'")["time"]) == {10}


@pytest.mark.parametrize("count", [1, 2, 3, 40])
@virtual
async def test_only_the_functions_that_going_back_has_undone_are_reported(count, caplog):
    cluster = Cluster(3, machine=Shares, seed=7)
    cluster.at(1, cluster.add_peer)
    for number in range(count):
        cluster.at(7 + number / 10, noop)
    await cluster.clock.advance(5)
    cluster.at(1, cluster["a"].group.execute, FATAL)
    with contextlib.suppress(groupkit.ApplyFailed):
        await cluster.clock.advance(2)
    await cluster.clock.advance(10)

    cluster.reload(machine=FixedShares)
    report = caplog.messages[-1].splitlines()[-1]
    assert "`execute` at 6 s" in report and "`noop` at 7 s" in report and "add_peer" not in report
    assert ("more" in report) == (count > 2) == (f"and {count - 2} more" in report)
    caplog.clear()
    cluster.reload()
    assert caplog.messages == []


def test_row_of_a_sweep_whose_scenario_reloads_can_be_rerun():
    async def scenario(seed):
        cluster = Cluster(3, seed=seed)
        await cluster.clock.advance(3)
        cluster.reload()
        await cluster.clock.advance(1)
        return {"leader": cluster.leader()}

    rows = groupkit.sweep(scenario, {}, seeds=1, progress=False)
    assert groupkit.rerun(rows.iloc[0]).end == 4


@pytest.mark.parametrize("delays", [[], [1], [30], [1, 1], [1, 30]])
@virtual
async def test_note_names_a_cancelled_recover_only_if_one_was_still_scheduled(delays, caplog):
    cluster = Cluster(3, machine=Shares)
    cluster.at(30, lambda: None)
    for delay in delays:
        cluster.at(delay, "recover")
    await cluster.clock.advance(5)
    cluster.reload()
    assert "are cancelled" in caplog.text and ("recover" in caplog.text) == (30 in delays)


@virtual
async def test_failed_reload_of_a_script_names_the_command_in_a_note_on_its_error(caplog):
    class Fussy(Shares):
        def apply(self, people, ctx):
            return {}[people] if people == 20 else super().apply(people, ctx)

    cluster = Cluster(3, machine=Shares)
    for people in (10, 20, 25):
        await cluster["a"].group.execute(people)
    with pytest.raises(KeyError) as raised:
        cluster.reload(machine=Fussy)
    message, last = raised.value.__notes__
    assert not caplog.messages
    assert message.startswith("The new code failed at ") and message.endswith(" s, on “20”.")
    assert last == "reload() could not repeat the run with this code, so the cluster is unchanged."
