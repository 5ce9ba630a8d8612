"""Tests the recording of a state machine's ``shows``, and ``Timeline.values`` for machines and nodes."""

import collections
import gzip
import json
import random
from dataclasses import dataclass, field
from decimal import Decimal
from fractions import Fraction
from functools import partial

import pandas as pd
import pytest

from groupkit import Cluster, ConsensusConfig, Node, ReplayDiverged, StateMachine, Timeline, fork, replay
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.shown_values import TOO_LARGE, numbers_in
from tests.helpers import virtual
from tests.seeds import seeds
from tests.timeline.shown_machines import Bank, ShownBank, cause_random_fault, deposit, machine_that_shows, run_of


class Gossip(Node):
    shows = ("total", "balances")

    def __init__(self):
        self.balances = collections.Counter()

    @property
    def total(self):
        return Decimal(self.balances.total()) / 10

    def on_start(self):
        self.after(0.4, self.tick)

    def tick(self):
        self.after(0.4, self.tick)
        self.balances[str(self.id)] += 1
        self.broadcast("merge", balances=dict(self.balances))

    def on_merge(self, sender, balances):
        self.balances |= collections.Counter(balances)


def reloaded(timeline, folder):
    timeline.save(folder / "run.jsonl.gz")
    return Timeline.load(folder / "run.jsonl.gz")


def format_of(timeline, folder):
    timeline.save(folder / "run.jsonl.gz")
    with gzip.open(folder / "run.jsonl.gz") as file:
        return json.loads(file.readline())["version"]


@pytest.mark.further
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 0)) for seed in seeds(3)])
@pytest.mark.parametrize("is_raft", [True, False])
@virtual
async def test_values_equal_the_live_objects_under_random_faults(is_raft, seed, tmp_path):
    if is_raft:
        cluster = Cluster(3, machine=ShownBank, seed=seed, config=ConsensusConfig(snapshot_every=7))
        cluster.client(every=0.2, commands=[deposit(number) for number in range(20)])
    else:
        cluster = Cluster(3, node=Gossip, seed=seed)

    rng, down, applied = random.Random(seed), set(), collections.Counter()
    totals, balances = (pd.DataFrame(index=range(1, 41), columns=list("abc"), dtype=float) for _ in range(2))
    for second in totals.index:
        await cluster.clock.advance(0.5)
        cause_random_fault(cluster, down, rng)
        await cluster.clock.advance(0.5)
        for peer in set("abc") - down:
            live = cluster[peer].node
            if is_raft:
                if live.committed < applied[peer]:
                    continue  # It has restarted, and has not applied its log again.
                applied[peer], live = live.committed, live.machine
            totals.loc[second, peer] = float(live.total)
            balances.loc[second, peer] = float(live.balances.get("b", "nan"))

    assert totals.isna().any(axis=None) and totals.stack().nunique() > 3
    whole = cluster.timeline
    for timeline in whole, reloaded(whole, tmp_path), whole.between(rng.randrange(5, 30), 40):
        for expected, arguments in (totals, ["total"]), (balances, ["balances", "b"]):
            found = timeline.values(*arguments, every=1).loc[1:]
            assert found.to_numpy() == pytest.approx(expected.loc[timeline.start :].to_numpy(), nan_ok=True)


@virtual
async def test_restarted_peer_has_a_gap_until_it_has_applied_its_log_again():
    cluster = Cluster(3, machine=ShownBank)
    await cluster["a"].group.execute(("ann", 500))
    for verb in "isolate", "kill", "restart":
        await cluster.clock.advance(1)
        getattr(cluster, verb)("c")
    await cluster.clock.advance(1)
    assert cluster.timeline.last(0.5).values("total")["c"].isna().all()

    cluster.heal()
    await cluster.clock.advance(10)
    line = cluster.timeline.values("total")["c"].fillna(-1)
    assert list(line[line.diff() != 0]) == [0, 5, -1, 5]
    assert list(cluster.timeline.states().query("peer == 'c'")["total"]) == [0, 5, 0, 5]


@virtual
async def test_replay_with_shows_adds_the_values_and_changes_nothing_else(tmp_path):
    old = await run_of(Bank, ("ann", 150), ("bob", -25))
    new = replay(reloaded(old, tmp_path), machine=ShownBank).timeline

    assert list(new.values("total")["b"].unique()) == [0, 1.5, 1.25]
    assert new.digest() == old.digest()
    pd.testing.assert_frame_equal(new.events(), replay(old).timeline.events())
    assert whole_run(new)["says"] == whole_run(old)["says"]
    assert (format_of(old, tmp_path), format_of(new, tmp_path)) == (9, 11)


class Till(StateMachine):
    def __init__(self, total=100):
        self.total = total

    def apply(self, command, ctx):
        self.total += command


class ShownTill(Till):
    shows = ("total",)


class TillThatSetsShows(Till):
    def __init__(self):
        super().__init__()
        self.shows = ("total",)


@pytest.mark.parametrize(
    "machine",
    [
        ShownTill,
        partial(ShownTill, total=100),
        lambda: ShownTill(100),
        partial(lambda n: ShownTill(n), 100),
        TillThatSetsShows,
    ],
    ids=["class", "partial", "function", "partial of a function", "set in the constructor"],
)
@pytest.mark.further
@virtual
async def test_any_factory_can_add_shows_in_a_replay_or_a_fork(machine, tmp_path):
    cluster = Cluster(3, machine=partial(Till, 100), config=ConsensusConfig(snapshot_every=2))
    for _ in range(5):
        await cluster["a"].group.execute(1)
    cluster.kill("b")
    cluster.restart("b")
    await cluster.clock.advance(3)
    old = cluster.timeline

    new = replay(old, machine=machine).timeline
    assert new.digest() == old.digest()
    forked = fork(old, machine=machine).timeline
    assert forked.origin.count("with the code of ShownTill") + forked.origin.count("TillThatSetsShows") == 1
    from_file = fork(reloaded(new, tmp_path), at=old.end - 0.5, machine=machine).timeline
    for timeline in (new, forked, from_file, fork(forked).timeline):
        assert list(timeline.values("total").iloc[-1]) == [105] * 3
    assert fork(old, at=1, config=ConsensusConfig(), machine=machine).timeline.values("total")["a"].iloc[0] == 100


@virtual
async def test_fork_keeps_the_machine_as_it_was_passed_unless_the_past_needs_another_signature():
    old = await run_of(Till, 1)
    assert fork(old, at=0, machine=ShownTill).machine is ShownTill
    factory = partial(Till, 100)
    assert fork(old, machine=factory).machine is factory
    for other in (lambda: type("Other", (Till,), {})(), machine_that_shows("last")):
        with pytest.raises(ReplayDiverged):
            fork(old, machine=other)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("value", [Decimal("-0.10"), Fraction(-1, 3), {"ann": [Decimal(2)]}, 2**70 + 1, True, "42"])
@virtual
async def test_values_keep_their_types_in_a_saved_excerpt(value, tmp_path):
    timeline = reloaded((await run_of(machine_that_shows("last"), value)).last(0.1), tmp_path)

    assert repr(timeline.states()["last"].tolist()) == repr([value] * 3)
    expected = float(value) if isinstance(value, Decimal | Fraction) else value
    assert repr(timeline.values("last")["a"].tolist()[-1]) == repr(expected)


@pytest.mark.parametrize("slots", [False, True])
@virtual
async def test_shows_can_be_the_machines_own_data(slots, tmp_path, caplog):
    @dataclass(slots=slots)
    class Theatre(StateMachine):
        shows: list
        seats: dict = field(default_factory=dict)

        def apply(self, command, ctx):
            self.shows.append(command)

    timeline = await run_of(lambda: Theatre(["Hamlet", "Cats"]), "seats")
    assert timeline.states().empty and format_of(timeline, tmp_path) == 9 and not caplog.messages


@pytest.mark.parametrize(
    ("names", "members", "text"),
    [
        (["prize"], {"price": 0}, "lists 'prize', which is not an attribute. Did you mean 'price'?"),
        ("price, bids", {"price": 0, "bids": 0}, "Did you mean ('price', 'bids')?"),
        (["mean"], {"mean": property(lambda self: self.last / 0)}, "`Machine.mean` raised ZeroDivisionError"),
        (["mean"], {"mean": lambda self: 1}, "add `@property`"),
    ],
)
@virtual
async def test_problem_with_shows_is_logged_once_and_stops_no_peer(names, members, text, caplog):
    timeline = await run_of(machine_that_shows(names, **members), 1, 2)
    (message,) = caplog.messages
    assert text in message and timeline.faults().empty


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("largest", "too_large"), [([0] * 100, [0] * 101), ({1: [0] * 99}, {1: [0] * 100}), ("x" * 1000, "x" * 1001)]
)
@virtual
async def test_large_value_is_a_placeholder_until_it_shrinks(largest, too_large, caplog, tmp_path):
    timeline = reloaded(await run_of(machine_that_shows({"last"}), largest, too_large, too_large, 1), tmp_path)

    assert list(timeline.states().query("peer == 'a'")["last"]) == [largest, TOO_LARGE, 1]
    (message,) = caplog.messages
    assert "more than 100 items" in message
    timeline.values("last", key=1)
    assert "has gaps where it was too large" in caplog.messages[-1]


@virtual
async def test_large_container_of_a_node_is_recorded_whole_with_one_hint(caplog):
    class Hoarder(Node):
        shows = ("items",)

        def on_start(self):
            self.items = [0] * 1999
            self.after(1, self.grow)

        def grow(self):
            self.items.append(1)
            self.after(1, self.grow)

    cluster = Cluster(2, node=Hoarder)
    await cluster.clock.advance(1.5)
    assert not caplog.messages
    await cluster.clock.advance(2)
    (message,) = caplog.messages
    assert "`Hoarder.items` has more than 2,000 items" in message
    assert cluster.timeline.values("items", key=2001)["a"].iloc[-1] == 1


@virtual
async def test_unknown_names_and_keys_are_explained(caplog):
    timeline = await run_of(ShownBank, ("ann", 1))
    with pytest.raises(ValueError, match="The recorded attributes are 'total', 'balances'"):
        timeline.values("sum")
    with pytest.raises(ValueError, match="pass 'balances' and key='ann'"):
        timeline.values("balances[ann]")
    with pytest.raises(TypeError, match=r"one attribute in shows, not \['total'\]"):
        timeline.values(["total"])
    with pytest.raises(TypeError, match="one key of the dict balances"):
        timeline.values("balances", key=["ann"])
    with pytest.raises(ValueError, match=r"write shows = \('total',\) in the class of your state machine"):
        (await run_of(Bank)).values("total")

    assert timeline.values("balances", key="anne").isna().all(axis=None)
    timeline.values("total", 0.5)
    assert caplog.messages == [
        "`balances` has not had the key 'anne', only 'ann'.",
        "`total` is a number, so it has no key 0.5. For an interval, pass `every=`.",
    ]


@pytest.mark.further
@virtual
async def test_numbers_can_be_written_to_parquet_and_read_back(tmp_path):
    frame = (await run_of(ShownBank, ("ann", 150))).values("balances", key="ann")
    frame.to_parquet(tmp_path / "values.parquet")
    pd.testing.assert_frame_equal(pd.read_parquet(tmp_path / "values.parquet"), frame)


@virtual
async def test_property_that_fails_before_the_first_command_is_none_without_a_hint(caplog):
    timeline = await run_of(machine_that_shows("copy", copy=property(lambda self: self.last)), {"ann": 1})
    assert list(timeline.states().query("peer == 'a'")["copy"]) == [None, {"ann": 1}] and not caplog.messages

    timeline.values("copy", key=0)
    assert caplog.messages == ["`copy` has not had the key 0, only 'ann'."]


@virtual
async def test_replay_keeps_a_signature_that_the_subclass_sets():
    class Upgraded(ShownBank):
        signature = "version 2"

    with pytest.raises(ReplayDiverged):
        replay(await run_of(Bank), machine=Upgraded)


@virtual
async def test_recorded_containers_are_copies_and_other_objects_are_text():
    @dataclass
    class Queue:
        jobs: list

    class Jobs(StateMachine):
        shows = ("recent", "queue")

        def __init__(self):
            self.recent, self.queue = collections.deque(), Queue([])

        def apply(self, command, ctx):
            self.recent.append(command)
            self.queue.jobs += [0] * command

    states = (await run_of(Jobs, 1, 100)).states().query("peer == 'a'")
    assert list(states["recent"]) == [[], [1], [1, 100]]
    assert states["queue"].iloc[1].endswith("Queue(jobs=[0])") and states["queue"].iloc[2] == TOO_LARGE


def test_only_finite_numbers_and_those_in_small_dicts_are_drawn():
    values = {"on": True, "text": "42", "nan": float("nan"), "huge": 10**400, "large": dict.fromkeys(range(9), 1)}
    values |= {"debt": Decimal("-1.5"), "small": {"ann": 2, "bob": None}}
    assert numbers_in(values.items()) == {"debt": -1.5, "small[ann]": 2}
