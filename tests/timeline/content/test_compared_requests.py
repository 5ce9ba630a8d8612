"""Tests that the heading of a fork names the user's request that has ended differently.

The runs are generated. The expected request comes from the ``commands()`` and ``queries()`` DataFrames of both runs.
"""

import random
import re

import pytest

from groupkit import Cluster, Counter, Node, Timeline, fork
from tests.helpers import virtual
from tests.locks import Acquire, Locks, Release, heading_lines, label_of, live_headline, lock_service, unawaited
from tests.seeds import seeds

pytestmark = pytest.mark.further
WORDS = {
    "committed": "committed",
    "lost": "discarded",
    "reverted": "acknowledged but lost",
    "unknown": "left with an unknown outcome",
    "offline": "left unsent",
    "pending": "left waiting",
}
NUMBERS = r"(No outage|[\d.]+ m?s of outage)[^“”]*"
PERIOD = r"Compared with the original from [\d.]+ s to [\d.]+ s(, including the outage since [\d.]+ s)?\."


async def run_with_own_writes(seed):
    """Returns a run with one fault, and with writes on both sides of it. Some have the same command and time."""
    rng = random.Random(f"writes {seed}")
    cluster, leader, others = await lock_service(seed, has_client=seed % 4 != 0)
    owners = iter(["carol", "dave", "erin", "fay"])
    if seed % 5 == 1:  # This write is in flight when the fault begins.
        unawaited(cluster[leader].group.execute(Acquire("tape", next(owners))))

    faults = [
        lambda: cluster.partition({leader, others[0]}),
        lambda: cluster.isolate(leader),
        lambda: cluster.kill(leader),
        lambda: cluster.kill(others[0]),
    ]
    rng.choice(faults)()
    for _ in range(rng.randint(1, 3)):
        group = cluster[rng.choice([leader, leader, *others[:3]])].group
        command = Acquire(rng.choice(["tape", "db"]), next(owners))
        for _ in range(rng.choice([1, 1, 1, 2])):
            unawaited(group.execute(command, timeout=rng.choice([None, None, 1.0])))
        await cluster.clock.advance(rng.choice([0.25, 1.5, 3]))
    await cluster.clock.advance(3)
    if seed % 6:
        cluster.recover()
    await cluster.clock.advance(4)
    return cluster.timeline


def own_writes(timeline):
    rows = timeline.commands(results=True).query("client == ''")
    return list(rows.sort_values("submitted", kind="stable").itertuples())


def check_heading(run, other, *, has_results=True):
    first, second = heading_lines(other)
    pairs = list(zip(own_writes(other.timeline), own_writes(run)))
    other_fates = [(new, old) for new, old in pairs if new.outcome not in ("pending", old.outcome)]
    committed = [(new, old) for new, old in pairs if new.outcome == old.outcome == "committed"]
    other_results = [(new, old) for new, old in committed if has_results and new.result != old.result]

    if other_fates:
        new, old = other_fates[0]
        expected = f"“{label_of(new.command)}” was {WORDS[new.outcome]} instead of {WORDS[old.outcome]}"
        if other.timeline.outages()["open"].any() or other.violations:
            assert f"{expected}. Compared with" in second and "” was " not in first
        else:
            assert first.endswith(f": {expected}") and re.fullmatch(NUMBERS + PERIOD, second)
    elif other_results:
        new, old = other_results[0]
        assert second.startswith(f"“{label_of(new.command)}” returned {new.result!r} instead of {old.result!r}. ")
        assert "” was " not in first
    else:
        assert not re.search("” (was|returned) [^.]* instead of", f"{first}. {second}")


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(24))
@virtual
async def test_heading_names_the_first_write_with_another_fate_or_result(seed, tmp_path):
    run = source = await run_with_own_writes(seed)
    if seed % 8 == 7:  # A file keeps no results of writes.
        run.save(tmp_path / "run.jsonl")
        source = Timeline.load(tmp_path / "run.jsonl")
    other = fork(source, without=source.faults(), machine=Locks)
    for time in (6.011, 6.5, 8.5, run.end):
        await other.clock.advance(time - other.clock.now)
        check_heading(run, other, has_results=source is run)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(6))
@virtual
async def test_write_that_is_pending_in_the_fork_has_no_fate_yet(seed):
    cluster, leader, others = await lock_service(seed)
    for peer, owner in [(leader, "carol"), (others[1], "dave")]:
        await cluster.clock.advance(0.5)
        unawaited(cluster[peer].group.execute(Acquire("tape", owner)))
        await cluster.clock.advance(5)
    run = cluster.timeline
    other = fork(run, 6.25)
    other.partition({leader, others[0]})
    other.at(7, "heal")
    for time in (7, 10, 13, run.end):
        await other.clock.advance(time - other.clock.now)
        check_heading(run, other)
    assert "“Acquire tape carol” was discarded instead of committed" in heading_lines(other)[0]


@virtual
async def test_acknowledged_write_that_is_lost_has_that_fate():
    cluster, leader, (behind, wiped, *others) = await lock_service(1, has_client=False)
    cluster.partition({behind, others[0]})
    await cluster[leader].group.execute(Acquire("tape", "carol"))
    await cluster.clock.advance(1)
    cluster.kill(leader, wiped, others[1])
    cluster.restart(wiped, wipe=True)
    cluster.heal()
    await cluster.clock.advance(8)
    cluster.recover()
    await cluster.clock.advance(5)
    run = cluster.timeline
    assert cluster.violations and list(run.commands()["outcome"]) == ["reverted"]

    safe = fork(run, 6, without="all")
    await safe.clock.advance(run.end - 6)
    first, second = heading_lines(safe)
    assert first.endswith(": “Acquire tape carol” was committed instead of acknowledged but lost")
    assert "In the original, 1 acknowledged write was lost" in second

    same = fork(run, 6)
    await same.clock.advance(run.end - 6)
    check_heading(run, same)


async def heading_without_partition(cluster):
    """Heals the partition that began at 6 s, and returns the heading of a fork without it."""
    await cluster.clock.advance(5)
    cluster.heal()
    await cluster.clock.advance(3)
    run = cluster.timeline
    other = fork(run, without=run.faults().iloc[0])
    await other.clock.advance(run.end - 6)
    return other


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_read_with_another_result_is_preferred_to_an_earlier_write(seed):
    cluster, leader, others = await lock_service(seed)
    cluster.partition({leader, others[0]})
    await cluster.clock.advance(5)
    await cluster[others[1]].group.execute(Acquire("tape", "dave"))
    await cluster.clock.advance(0.5)
    await cluster[leader].group.query("tape", consistency="weak")
    other = await heading_without_partition(cluster)

    (new,), (old,) = own_writes(other.timeline), own_writes(cluster.timeline)
    assert new.result != old.result
    assert heading_lines(other)[1].startswith("Read “tape” returned 'dave' instead of None. Compared with")


@virtual
async def test_weak_read_that_is_the_first_call_of_the_fork_is_compared():
    cluster = Cluster(5, machine=Counter, seed=7)
    cluster.client(every=0.2, peer="d")
    await cluster.clock.advance(6)
    cluster.partition({"a"})
    await cluster.clock.advance(2)
    stale = await cluster["a"].group.query(Counter.Value(), consistency="weak")
    other = await heading_without_partition(cluster)
    said = re.match(r"Read “Value” returned (\d+) instead of (\d+)\.", heading_lines(other)[1])
    assert int(said[1]) > int(said[2]) == stale.result


@virtual
async def test_read_at_a_peer_that_was_down_has_another_fate():
    cluster, _, others = await lock_service(1)
    cluster.kill(others[0])
    await cluster.clock.advance(1)
    unawaited(cluster[others[0]].group.query("tape"))
    other = await heading_without_partition(cluster)
    assert heading_lines(other)[0].endswith(": read “tape” was answered instead of left unsent")


@virtual
async def test_peer_is_named_if_the_same_command_was_sent_to_both_sides():
    cluster = Cluster(5, machine=Counter, seed=7)
    await cluster.clock.advance(6)
    cluster.partition({"d", "a"})
    for peer in "bd":
        unawaited(cluster[peer].group.execute(Counter.Increment(1)))
    other = await heading_without_partition(cluster)
    assert heading_lines(other)[0] == "Without the partition: “+1” at d was committed instead of discarded"


@pytest.mark.parametrize("is_cut_off", [False, True])
@virtual
async def test_request_with_several_commands(is_cut_off):
    cluster, leader, others = await lock_service(1)
    cluster.partition({leader, others[0]})
    await cluster.clock.advance(0.1 if is_cut_off else 4)
    group = cluster[leader if is_cut_off else others[1]].group
    unawaited(group.execute_many([Release("tape"), Acquire("tape", "carol")]))
    other = await heading_without_partition(cluster)

    first, second = heading_lines(other)
    if is_cut_off:
        assert first == "Without the partition: a write of 2 commands was committed instead of discarded"
    else:
        (new,), (old,) = own_writes(other.timeline), own_writes(cluster.timeline)
        assert second.startswith(f"“Acquire tape carol” returned {new.result[1]} instead of {old.result[1]}. ")


@virtual
async def test_request_that_the_user_adds_to_the_fork_is_not_compared():
    cluster, leader, _ = await lock_service(1, has_client=False)
    unawaited(cluster[leader].group.execute(Acquire("tape", "carol")))
    await cluster.clock.advance(2)
    other = fork(cluster.timeline, 6)
    unawaited(other[leader].group.execute(Acquire("tape", "dave")))
    await other.clock.advance(2)
    assert heading_lines(other)[1].startswith("“Acquire tape carol” returned None instead of 1. ")


@pytest.mark.parametrize("count", [199, 201])
@virtual
async def test_no_request_is_named_if_the_first_ones_may_have_been_forgotten(count):
    cluster, leader, others = await lock_service(1, has_client=False)
    cluster.partition({leader, others[0]})
    for number in range(count):
        unawaited(cluster[leader].group.execute(Acquire("tape", f"owner{number}")))
    first, _ = heading_lines(await heading_without_partition(cluster))
    assert re.findall("“(.*)”", first) == (["Acquire tape owner0"] if count == 199 else [])


class Tally(Node):
    """Answers each request with the number of requests that it has received since it started."""

    count = 0

    def on_client_request(self, request, value):
        self.count += 1
        self.answer(request, f"ticket {self.count}")


@virtual
async def test_response_of_a_node_is_compared():
    cluster = Cluster(1, node=Tally, seed=1)
    await cluster["a"].request("first")
    await cluster.clock.advance(1)
    cluster.kill("a")
    cluster.restart("a")
    await cluster["a"].request("second")
    await cluster.clock.advance(1)
    other = fork(cluster.timeline, without="all")
    await other.clock.advance(1)
    assert heading_lines(other)[1].startswith("“second” returned 'ticket 2' instead of 'ticket 1'. ")


@virtual
async def test_users_text_is_kept_but_shortened_to_one_line():
    cluster, leader, others = await lock_service(1)
    cluster.partition({leader, others[0]})
    unawaited(cluster[leader].group.execute(Acquire("<b>{0}$x$\n", "c" * 5000)))
    texts = live_headline(await heading_without_partition(cluster))["texts"]
    assert texts[0] == "Without the partition: “Acquire <b>{0}$x$” was committed instead of discarded"
    assert texts[1] == texts[0].removeprefix("Without the partition: ") and len(texts[-1]) < 50


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(12))
@virtual
async def test_committed_instead_names_only_the_write_that_took_the_place_of_the_discarded_entry(seed):
    cluster, leader, others = await lock_service(seed, has_client=False)
    if seed % 3 == 0:  # The next leader inherits an uncommitted entry, and therefore appends a blank one.
        unawaited(cluster[leader].group.execute(Acquire("db", "bo")))
        await cluster.clock.advance(0.018)
    cluster.partition({leader, others[0]})
    unawaited(cluster[leader].group.execute(Acquire("tape", "carol")))
    await cluster.clock.settle()
    if seed % 2:  # A client makes one write before the user does.
        client = cluster.client(every=30, peer=others[1], commands=[Release("printer")])
        await cluster.clock.advance(0.5)
        client.stop()
    await cluster[others[2]].group.execute(Acquire("tape", "dave"))
    await cluster.clock.settle()
    cluster.heal()
    await cluster.clock.settle()

    entries = cluster.timeline.entries()
    discarded = entries.query("outcome == 'discarded'")["index"]
    later = entries[(entries["outcome"] == "committed") & (entries["index"] >= discarded.min())]
    successor = next(label_of(text) for text in later.sort_values("index")["command"] if text != "BLANK")
    is_named = len(discarded) == 1 and successor == "Acquire tape dave"
    assert re.findall(r"“(.*)” at \w was committed instead", heading_lines(cluster)[1]) == [successor] * is_named
