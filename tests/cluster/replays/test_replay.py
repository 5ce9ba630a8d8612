"""Tests ``replay``, from a live timeline and from a file, and the errors for runs that cannot be replayed.

A replay is compared with the original run, usually by its digest.
"""

from __future__ import annotations

import enum
import itertools
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from functools import partial
from http import HTTPStatus
from pathlib import Path
from random import Random
from typing import Any, NamedTuple
from uuid import UUID

import pytest

from groupkit import (
    Cluster,
    ConsensusConfig,
    Counter,
    GroupKey,
    KeyValue,
    Network,
    Node,
    NodeFailed,
    OutcomeUnknown,
    ReplayDiverged,
    StateMachine,
    Timeline,
    replay,
)
from groupkit.plain import Shown
from groupkit.plain.rebuild_commands import revived
from tests.helpers import led, others, virtual


class Colour(enum.Enum):
    RED = 1
    BLUE = 2


@dataclass(frozen=True)
class Paint:
    what: str
    colours: frozenset[Colour]


class Wall(StateMachine):
    """A user's state machine, whose commands have user-defined types."""

    def __init__(self) -> None:
        self.painted: list[Any] = []

    def apply(self, command: Any, ctx: Any) -> None:
        self.painted.append(command)

    def query(self, query: Any) -> Any:
        return len(self.painted)


@virtual
async def test_replay_reproduces_a_run_with_commands_queries_timeouts_network_faults_and_a_leaving_peer(
    tmp_path: Path,
) -> None:
    cluster, leader = await led(5, machine=KeyValue, config=ConsensusConfig(snapshot_every=7))
    one, other, third, fourth = (cluster[name].group for name in others(cluster, leader))
    cluster.link(one.peer_id(), other.peer_id()).latency = (0.02, 0.03)
    await one.execute(KeyValue.Put("k", [1, {"a": {2}}]))
    await other.execute_many([KeyValue.Append("l", "x"), KeyValue.Delete("k")])
    await third.feed(KeyValue.Put("m", 1))
    await third.feed_many([KeyValue.Put("m", n) for n in range(9)])
    await one.query(KeyValue.Get("l"))
    await one.query(KeyValue.Items(), "weak")
    cluster.partition({one.peer_id()}, set(others(cluster, one.peer_id())))
    with pytest.raises(OutcomeUnknown):
        await one.execute(KeyValue.Put("lost", 1), timeout=0.7)
    cluster.at(0.5, "partition", {other.peer_id()})
    await cluster.clock.advance(1)
    cluster.heal()
    await fourth.leave()
    cluster.cut(one.peer_id(), other.peer_id(), one_way=True)
    await cluster.clock.advance(3)
    timeline = cluster.timeline
    verbs = {entry[2] for entry in timeline.recorder.inputs}
    assert {"submit", "query", "withdraw", "leave", "link", "partition", "at", "heal", "cut"} <= verbs
    timeline.save(tmp_path / "run.gz")
    for reported in (timeline, Timeline.load(tmp_path / "run.gz")):
        again = replay(reported)
        assert again.timeline.digest() == timeline.digest() and again.clock.now == cluster.clock.now
        assert again.clock.paused and again.recorder.inputs == timeline.recorder.inputs


@virtual
async def test_custom_machine_and_its_commands_are_replayed_from_a_file(tmp_path: Path) -> None:
    cluster, leader = await led(machine=Wall)
    for command in (
        Paint("door", frozenset({Colour.RED, Colour.BLUE})),
        [Colour.RED],
        {"k": (Paint("w", frozenset()),)},
    ):
        await cluster[leader].group.execute(command)
    cluster.timeline.save(tmp_path / "run.gz")
    loaded = Timeline.load(tmp_path / "run.gz")
    with pytest.raises(
        ValueError, match=r"machine 'Wall', which is not available: pass its class, as in replay\(\.\.\., m"
    ):
        replay(loaded)
    again = replay(loaded, machine=Wall)
    assert again.timeline.digest() == cluster.timeline.digest()
    assert again[leader].group._host.replica.machine.painted == cluster[leader].group._host.replica.machine.painted


class Pair(NamedTuple):
    left: Any
    right: Any


@dataclass(frozen=True)
class Box:
    content: Any


class Side(enum.Flag):
    IN = 1
    OUT = 2


LEAVES = [
    "x", 1 - 2j, bytearray(b"x"), Decimal("-1.50"), Fraction(-1, 3), UUID(int=7), Colour.RED, Side.IN | Side.OUT,
    HTTPStatus.OK, date(2020, 2, 29), time(1, fold=1), timedelta(-1, 5), datetime(2020, 1, 2, tzinfo=UTC),
    datetime(2020, 1, 2, tzinfo=timezone(timedelta(hours=-3), "West")),
]  # fmt: skip


def any_command(random: Random, levels: int) -> Any:
    if not levels:
        return random.choice(LEAVES)
    one, other = (any_command(random, random.randrange(levels)) for _ in range(2))
    return random.choice([Pair(one, other), Box(one), (one, other), [one], {"k": one}])


@virtual
async def test_replay_restores_commands_of_standard_library_and_nested_types(tmp_path: Path) -> None:
    commands = [*LEAVES, *(any_command(Random(seed), 3) for seed in range(60))]
    cluster, leader = await led(machine=Wall)
    for command in commands:
        await cluster[leader].group.execute(command)
    cluster.timeline.save(tmp_path / "run.gz")
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run.gz")):
        painted = replay(timeline, machine=Wall)[leader].node.machine.painted
        assert painted == commands and repr(painted) == repr(commands)


def test_stored_text_of_a_command_is_parsed_and_never_executed() -> None:
    form = {"type": f"{__name__}:Pair"}  # without fields, as 0.3.0 wrote it
    assert revived(Shown("Pair(left=Decimal('2'), right=[1])", form), Wall) == Pair(Decimal(2), [1])
    for text in ("print(1)", "Decimal(len('x'))", "Decimal(1).sqrt()", "bytearray(9)", "Fraction('1e9')", "("):
        with pytest.raises(ValueError, match="which is not here"):
            revived(Shown(text, form), Wall)


@virtual
async def test_replay_names_a_command_type_that_cannot_be_imported(tmp_path: Path) -> None:
    @dataclass(frozen=True)
    class Local:
        n: int

    cluster, leader = await led(machine=Wall)
    await cluster[leader].group.execute(Local(1))
    cluster.timeline.save(tmp_path / "run.gz")
    with pytest.raises(
        ValueError, match=r"a command .*Local\(n=1\) of type '.*Local', which is not here: define or import"
    ):
        replay(Timeline.load(tmp_path / "run.gz"), machine=Wall)


@virtual
async def test_replay_of_a_nondeterministic_machine_raises_replay_diverged() -> None:
    numbers = itertools.count()

    class Moody(Counter):
        signature = "Moody"

        def query(self, query: Any) -> Any:
            return next(numbers)

    cluster, leader = await led(machine=Moody)
    await cluster[leader].group.query(Counter.Value())
    with pytest.raises(
        ReplayDiverged, match=rf"diverges from the recording: from .* s on the first run has '{leader} answered 0'"
    ):
        replay(cluster.timeline)
    try:
        replay(cluster.timeline)
    except ReplayDiverged as found:
        assert found.difference.time == cluster.clock.now and "another version of groupkit" in str(found)


@virtual
async def test_an_impossible_replay_is_refused_with_a_hint() -> None:
    cluster, _ = await led()
    for until in (cluster.clock.now + 0.001, 99):
        with pytest.raises(
            ValueError, match=f"until={until:g} s is after the end of the recording, .* advance the clock$"
        ):
            replay(cluster.timeline, until=until)
    rule = cluster.drop(lambda message: False)
    with pytest.raises(ValueError, match="this run had a drop rule, whose predicate is code"):
        replay(cluster.timeline)
    rule.remove()
    before = Timeline(cluster.recorder)
    before.recorder.inputs[:] = [(0, 0.0, "dance", "a")]
    with pytest.raises(
        ValueError, match="input 'dance', which this version of groupkit does not support: use the version that wrote"
    ):
        replay(before)
    network = Network(seed=1)
    group = network.peer("a").groups().with_key(GroupKey.from_secret("k")).join()
    with pytest.raises(ValueError, match=r"was not created by Cluster\(\.\.\.\), whose peers all join at the start"):
        replay(group.timeline)


@virtual
async def test_run_that_started_from_a_non_empty_disk_cannot_be_replayed(tmp_path: Path) -> None:
    from groupkit import SqliteLog

    def disk(name: str) -> SqliteLog:
        return SqliteLog(tmp_path / f"{name}.db")

    first, leader = await led(machine=Counter, seed=3, storage=disk)
    await first[leader].group.execute(Counter.Increment(1))
    assert replay(first.timeline).timeline.digest() == first.timeline.digest()
    await first.close()
    second = Cluster(3, machine=Counter, seed=3, storage=disk)
    await second.when().leader_elected()
    with pytest.raises(ValueError, match="this run cannot be replayed"):
        replay(second.timeline)
    await second.close()


class Votes(Node):
    """A user's protocol with durable state, printed output, timers, requests and a handler that can fail."""

    durable, shows = ("count",), ("count", "voters")

    def __init__(self) -> None:
        self.count = 0
        self.voters: set[str] = set()
        self.request: Any = None

    def on_start(self) -> None:
        print(f"{self.id} begins with {self.count}")

    def on_client_request(self, request: Any, value: Any) -> None:
        self.request = request
        self.broadcast("vote", about=value)
        self.after((0.5, 1.0), self.end)

    def on_vote(self, sender: str, about: Any) -> None:
        self.voters.add(sender)
        self.count += len(about)
        if "trouble" in about:
            raise ValueError("no trouble here")

    def end(self) -> None:
        self.answer(self.request, self.count)


class Remembers:
    """A stateful invariant: the highest count never decreases."""

    def __init__(self) -> None:
        self.most = 0

    def __call__(self, nodes: Any) -> bool:
        before, self.most = self.most, max(self.most, *[node.count for node in nodes])
        return before <= max(node.count for node in nodes)


async def eventful_cluster(**options: Any) -> Any:
    """Returns a cluster after requests, a timeout, faults, a violated invariant and a failed handler."""
    cluster: Any = Cluster(seed=4, invariants=[Remembers()], **options)
    given = [Paint("door", frozenset({Colour.RED})), {"k": (1, None)}]
    assert await cluster["a"].request(given) == 0
    given.append("changed later")
    with pytest.raises(OutcomeUnknown, match=r"was not answered within 0\.1 virtual seconds"):
        await cluster["a"].request((1, 2), timeout=0.1, key="mine")
    await cluster.clock.advance(1)
    cluster.kill("a")
    cluster.drift("b", 1.5)
    cluster.at(0.3, "restart", "a", True)
    cluster.link("a", "b").loss = 0.5
    await cluster.clock.advance(1)
    with pytest.raises(NodeFailed, match="raised ValueError: no trouble here"):
        await cluster["a"].request(["trouble"])
    cluster.kill("b")
    cluster.kill("c")
    await cluster.clock.advance(1)
    return cluster


@virtual
async def test_custom_protocol_is_replayed_from_a_live_timeline_and_from_a_file(tmp_path: Path) -> None:
    cluster = await eventful_cluster(peers=3, node=Votes)
    timeline = cluster.timeline
    assert len(cluster.violations) == 1
    for again in (replay(timeline), replay(timeline)):  # a stateful invariant starts afresh in each replay
        assert again.timeline.digest() == timeline.digest() and again.violations == cluster.violations
        assert again.history() == cluster.history() and again.recorder.inputs == timeline.recorder.inputs
    timeline.save(tmp_path / "run.gz")
    loaded = Timeline.load(tmp_path / "run.gz")
    assert loaded.digest() == timeline.digest() and loaded.events().equals(timeline.events())
    with pytest.raises(ValueError, match=r"protocol 'Votes', which is not available: pass its class, .*node=\.\.\."):
        replay(loaded)
    again = replay(loaded, node=Votes)
    assert again.violations == [], "a file has no invariants"
    again = replay(loaded, node=Votes, invariants=[Remembers()])
    assert again.timeline.digest() == timeline.digest()
    await again.clock.advance(1)
    await cluster.clock.advance(1)
    assert not again.timeline.diff(timeline), "it goes on as the recorded run does"


@virtual
async def test_replay_accepts_a_node_that_prints_more_but_not_one_that_behaves_differently(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    class Loud(Votes):
        def on_vote(self, sender: str, about: Any) -> None:
            print("a vote of", sender)
            super().on_vote(sender, about)

    class Other(Votes):
        def on_vote(self, sender: str, about: Any) -> None:
            self.count -= 1

    cluster = await eventful_cluster(peers=3, node=Votes)
    assert cluster.violations
    capsys.readouterr()
    replay(cluster.timeline, node=Loud)
    assert "a vote of a" in capsys.readouterr().out
    with pytest.raises(ReplayDiverged, match=r"the first run has .b has count=2, .* the second .b has count=-1, "):
        replay(cluster.timeline, node=Other)


@virtual
async def test_replay_of_a_run_with_several_protocols_takes_the_same_dict_of_nodes(tmp_path: Path) -> None:
    peers = {"asking": {"a": Votes}, "voting": {"b": Votes, "c": lambda: Votes()}}
    cluster: Any = Cluster(peers, seed=2)
    await cluster["b"].request("x")
    cluster.timeline.save(tmp_path / "run.gz")
    loaded = Timeline.load(tmp_path / "run.gz")
    for again in (replay(cluster.timeline), replay(loaded, node=peers)):
        assert again.timeline.digest() == cluster.timeline.digest()
    with pytest.raises(ValueError, match=r"the recording has the peers a, b, c, but node= has a, b"):
        replay(loaded, node={"a": Votes, "b": Votes})
    with pytest.raises(TypeError, match=r"this run used .*Votes, which has no state machine: omit machine="):
        replay(loaded, machine=Counter)
    raft, _ = await led()
    with pytest.raises(TypeError, match="this run used groupkit's own Raft: omit node="):
        replay(raft.timeline, node=Votes)


@virtual
async def test_invariants_of_built_in_raft_are_checked_in_a_live_replay_but_not_from_a_file(tmp_path: Path) -> None:
    def quiet(nodes: Any) -> bool:
        return all(node.term == 0 for node in nodes)

    cluster, _ = await led(invariants=[quiet])
    assert [violation.property for violation in cluster.violations] == ["quiet"]
    cluster.timeline.save(tmp_path / "run.gz")
    loaded = Timeline.load(tmp_path / "run.gz")
    assert loaded.digest() == cluster.timeline.digest() == replay(cluster.timeline).timeline.digest()
    assert replay(loaded).violations == []


@virtual
async def test_run_with_an_added_voter_is_replayed_in_full_and_up_to_before_the_peer_joined() -> None:
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        leader = await cluster.when().leader_elected()
        await cluster[leader].group.execute(Counter.Increment(1))
        await cluster.clock.advance(1)
        before = cluster.clock.now
        await cluster.clock.advance(1)
        await cluster[leader].group.add_voter(cluster.add_peer("d"))
        await cluster["d"].group.transfer_leadership("d")
        again = replay(cluster.timeline)
        assert again.timeline.digest() == cluster.timeline.digest() and again.leader() == "d"
        first = cluster.timeline.until(before)
        assert first.meta["peers"] == ["a", "b", "c"] == [peer.id for peer in replay(first)]


@virtual
async def test_a_saved_run_without_a_machine_is_replayed(tmp_path: Path) -> None:
    cluster = Cluster(3)
    await cluster["a"].group.execute("anything")
    cluster.timeline.save(tmp_path / "run.json")
    assert replay(Timeline.load(tmp_path / "run.json")).timeline.digest() == cluster.timeline.digest()


@dataclass(frozen=True)
class Ticket:
    number: int = field(init=False, repr=False, default_factory=itertools.count().__next__)


@virtual
async def test_replay_from_a_file_keeps_a_command_field_that_came_from_a_default_factory(tmp_path: Path) -> None:
    cluster, leader = await led(machine=Wall)
    await cluster[leader].group.execute(ticket := Ticket())
    cluster.timeline.save(tmp_path / "run.gz")
    assert replay(Timeline.load(tmp_path / "run.gz"), machine=Wall)[leader].node.machine.painted == [ticket]


@virtual
async def test_replay_from_a_file_finds_command_types_if_the_machine_is_a_partial(tmp_path: Path) -> None:
    cluster, leader = await led(machine=partial(Wall))
    await cluster[leader].group.execute(Box(1))
    cluster.timeline.save(tmp_path / "run.gz")
    assert replay(Timeline.load(tmp_path / "run.gz"), machine=partial(Wall))[leader].node.machine.painted == [Box(1)]


@virtual
async def test_replay_until_a_time_includes_the_calls_at_that_time_despite_rounding() -> None:
    cluster = Cluster(3)
    for _ in range(3):
        await cluster.clock.sleep(0.1)  # the sum is 0.30000000000000004
    cluster.kill("a")
    await cluster.clock.sleep(1)
    assert not replay(cluster.timeline, until=0.3)["a"].alive
    assert replay(cluster.timeline, until=0.3 - 1e-9)["a"].alive


@dataclass(frozen=True)
class Cents:
    amount: int

    def __post_init__(self) -> None:
        object.__setattr__(self, "amount", self.amount * 100)


@virtual
async def test_replay_from_a_file_does_not_run_a_commands_post_init_again(tmp_path: Path) -> None:
    cluster, leader = await led(machine=Wall)
    await cluster[leader].group.execute(Cents(2))
    cluster.timeline.save(tmp_path / "run.gz")
    (command,) = replay(Timeline.load(tmp_path / "run.gz"), machine=Wall)[leader].node.machine.painted
    assert command.amount == 200
