"""Tests that invalid arguments are refused at the call, with an error that shows the value and suggests a fix.

The module also tests that commands and query results are copied, and the two consistency levels of queries.
"""

from __future__ import annotations

import datetime
import itertools
import math
import re
from dataclasses import dataclass, field
from typing import Any

import attrs
import pydantic
import pytest

from groupkit import (
    Cluster,
    ConsensusConfig,
    Counter,
    GroupKey,
    MemoryLog,
    Network,
    QueryError,
    StateMachine,
    UnknownPeer,
    run,
    run_sync,
)
from groupkit.cluster.network import run_of
from groupkit.plain import checked
from groupkit.raft.machine import OBSERVER
from tests.helpers import INC, led, virtual
from tests.stories.storm import Ledger


class Watching(Counter):
    leadership = OBSERVER


@pytest.mark.parametrize(
    ("peers", "error", "text"),
    [
        (0, ValueError, "a count from 1 to 100 or a list of names, not 0"),
        (101, ValueError, "not 101"), (-1, ValueError, "not -1"), (True, TypeError, "not True"),
        ("3", TypeError, "not '3'"), (3.0, TypeError, "not 3.0"), (None, TypeError, "needs peers or places"),
        ([], ValueError, "peers is empty"), (["a", "a"], ValueError, "the name 'a' appears more than once"),
        (["a", ""], ValueError, "a peer's name must have 1 to 40 printable characters and must not be blank, not ''"),
        (["a", "  "], ValueError, "not '  '"), (["a", "b\n"], ValueError, "printable"),
        (["x" * 41], ValueError, "1 to 40"),
        (["a", 3], TypeError, "a peer's name must be a string, not 3"),
        ([str(n) for n in range(101)], ValueError, "at most 100 peers, not 101"),
    ],
)  # fmt: skip
def test_cluster_refuses_an_invalid_peer_count_or_peer_names(peers: Any, error: type[Exception], text: str) -> None:
    with pytest.raises(error, match=text):
        Cluster(peers)


@pytest.mark.parametrize(
    ("options", "error", "text"),
    [
        ({"latency": -1}, ValueError, "latency is a finite number of seconds, 0 or more, not -1"),
        ({"latency": math.nan}, ValueError, "not nan"), ({"latency": (0.1, math.inf)}, ValueError, "not inf"),
        ({"latency": (0.2, 0.1)}, ValueError, "lower bound above its upper one: swap"),
        ({"latency": (1, 2, 3)}, ValueError, r"seconds or \(low, high\), not \(1, 2, 3\)"),
        ({"latency": "1"}, TypeError, "not '1'"), ({"latency": True}, TypeError, "not True"),
        ({"pace": 0}, ValueError, "to stop time, call pause"), ({"pace": -1}, ValueError, "not -1"),
        ({"pace": math.nan}, ValueError, "not nan"), ({"pace": "1"}, TypeError, "not '1'"),
        ({"pace": True}, TypeError, "True"), ({"pace": 10**400}, ValueError, "not 1000"),
        ({"seed": 1.5}, TypeError, "seed must be an integer, not 1.5"), ({"seed": "x"}, TypeError, "not 'x'"),
        ({"seed": True}, TypeError, "not True"),
        ({"machine": Counter()}, TypeError, "pass Counter without parentheses"),
        ({"machine": 3}, TypeError, "not 3"), ({"machine": int}, TypeError, "not <class 'int'>"),
        ({"machine": lambda: 3}, TypeError, "returned 3"),
        ({"machine": Watching}, ValueError, "all peers are observers"),
        ({"config": {"election_timeout": 1}}, TypeError, "config must be a ConsensusConfig, not {'election"),
        ({"config": ConsensusConfig(voters=("zoe",))}, ValueError, "contains 'zoe', which is not a peer .* a, b, c"),
        ({"quorum": "all"}, ValueError, "Quorum is one of 'members', 'bonded', not 'all'"),
        ({"rules": {"pre_vote": False}}, TypeError, "rules must be an instance of Rules"),
        ({"storage": "disk.db"}, TypeError, "must be a function that takes a peer's name .* not 'disk.db'"),
        ({"storage": MemoryLog}, TypeError, r"such as lambda name: MemoryLog\(\); <class .* does not fit: too many"),
        ({"storage": lambda name: 5}, TypeError, "for 'a', storage must be a function that takes .* not 5"),
        ({"storage": lambda name: MemoryLog}, TypeError, r"not the class MemoryLog: write MemoryLog\(\.\.\.\)"),
    ],
)  # fmt: skip
def test_invalid_cluster_options_are_refused(options: dict[str, Any], error: type[Exception], text: str) -> None:
    with pytest.raises(error, match=text):
        Cluster(3, **options)


VERBS: list[tuple[str, tuple[Any, ...]]] = [
    ("kill", ("zoe",)), ("restart", ("zoe",)), ("freeze", ("zoe",)), ("thaw", ("zoe",)), ("isolate", ("zoe",)),
    ("cut", ("a", "zoe")), ("cut", ("zoe", "a")), ("partition", ({"a", "zoe"},)), ("heal", ("a", "zoe")),
    ("link", ("zoe", "a")), ("drift", ("zoe", 1.0)), ("timeout_now", ("zoe",)),
]  # fmt: skip


@pytest.mark.parametrize(("verb", "arguments"), VERBS)
def test_fault_methods_refuse_an_unknown_peer_when_called_or_scheduled(verb: str, arguments: tuple[Any, ...]) -> None:
    cluster = Cluster(3)
    with pytest.raises(UnknownPeer, match="there is no peer 'zoe' here; the peers are: a, b, c"):
        getattr(cluster, verb)(*arguments)
    if verb != "link":
        with pytest.raises(UnknownPeer, match="there is no peer 'zoe' here; the peers are: a, b, c"):
            cluster.at(1.0, verb, *arguments)
    assert not [row for row in cluster.recorder.rows if row[1] == "fault"], "refused before anything happened"


BAD: list[tuple[str, tuple[Any, ...], str]] = [
    ("cut", ("a", "a"), "'a' cannot be cut from itself: pass two different peers"),
    ("heal", ("a",), r"heal\('a'\) got only one peer: pass two peers, or none to heal all links"),
    ("heal", ("a", "a"), "'a' has no link to itself: pass two different peers"),
    ("partition", (), "a side of the partition is empty"), ("partition", ({"a"}, set()), "is empty"),
    ("partition", ({"a"}, {"a", "b"}), "'a' appears on two sides of the partition"),
    ("partition", ("ab", {"c"}), "each side of a partition must be a set of peers, such as"),
    ("drift", ("a", 0), "a finite rate above 0"), ("drift", ("a", -1), "not -1"), ("drift", ("a", math.nan), "not nan"),
    ("drift", ("a", math.inf), "not inf"), ("drift", ("a", "2"), "not '2'"), ("drift", ("a", True), "not True"),
    ("drop", (3,), "drop takes a predicate, a function of a message, not 3"), ("kill", (3,), "not 3"),
]  # fmt: skip


@pytest.mark.parametrize("names", ["b", "bb", "bc", "bcd"])
@virtual
async def test_partition_of_bare_names_suggests_how_to_separate_them(names: str) -> None:
    cluster = Cluster(5)
    with pytest.raises(TypeError) as caught:
        cluster.partition(*names)
    assert str(caught.value).endswith(f"not 'b': write partition({{{', '.join(map(repr, names))}}})")
    calls = re.findall(r"write (\w+\(.*?\))", "".join(getattr(caught.value, "__notes__", ())))
    assert len(calls) == {"bc": 2, "bcd": 1}.get(names, 0)
    for call in calls:
        cluster.heal()
        eval(f"cluster.{call}")
        links = run_of(cluster).world.link
        assert all(links(one, other).reasons for one, other in itertools.permutations(names, 2))
        assert not links("a", "e").reasons


@pytest.mark.parametrize(("verb", "arguments", "text"), BAD)
def test_fault_methods_refuse_invalid_arguments_when_called_or_scheduled(verb: str, arguments: Any, text: str) -> None:
    cluster = Cluster(3)
    with pytest.raises((ValueError, TypeError), match=text):
        getattr(cluster, verb)(*arguments)
    with pytest.raises((ValueError, TypeError), match=text):
        cluster.at(1.0, verb, *arguments)
    assert cluster.recorder.inputs == [] and not [row for row in cluster.recorder.rows if row[1] == "fault"]


@pytest.mark.parametrize("bad", [-1, math.nan, math.inf, "1", True, None])
def test_durations_must_be_finite_non_negative_numbers(bad: Any) -> None:
    cluster = Cluster(3)
    calls: list[tuple[str, Any]] = [
        ("at", lambda: cluster.at(bad, "kill", "a")), ("advance", lambda: cluster.clock.advance(bad)),
        ("sleep", lambda: cluster.clock.sleep(bad)),
        ("latency", lambda: setattr(cluster.link("a", "b"), "latency", bad)),
    ]  # fmt: skip
    for what, call in calls:
        with pytest.raises((ValueError, TypeError), match=what) as caught:
            call()
        assert repr(bad) in str(caught.value)


def test_scheduling_a_fault_refuses_an_unknown_fault_name_or_a_missing_argument() -> None:
    cluster = Cluster(3)
    with pytest.raises(
        ValueError, match=r"at\(\.\.\.\) got the unknown verb 'explode'; the valid verbs are kill, restart, freeze"
    ):
        cluster.at(1, "explode", "a")
    with pytest.raises(TypeError, match=r"kill\(peer\): missing a required argument: 'peer'"):
        cluster.at(1, "kill")


# The calls that take a function. Each is tested with a function that has too many parameters, and with a list.
FUNCTIONS: dict[str, tuple[Any, str]] = {
    "at": (lambda c, f: c.at(1, f), "at(seconds, <lambda>) calls <lambda>(cluster, ...)"),
    "post": (lambda c, f: c.post(f), "post(function, ...) calls it with the arguments that follow"),
    "drop": (lambda c, f: c.drop(f), "drop takes a predicate, a function of a message"),
    "holds": (lambda c, f: c.when().holds(f), "holds takes a function of the nodes, such as lambda nodes: ..."),
    "invariants": (lambda c, f: Cluster(3, invariants=[f]), "an invariant must be a function of the nodes"),
    "machine": (lambda c, f: Cluster(3, machine=f), "machine must be a StateMachine class, or a function that"),
    "storage": (lambda c, f: Cluster(3, storage=f), "storage must be a function that takes a peer's name and"),
    "authorize": (lambda c, f: Network().peer("x").groups().authorize(f), "authorize takes a function of a PeerId"),
}


@pytest.mark.parametrize("name", FUNCTIONS)
def test_callback_with_the_wrong_signature_or_type_is_refused_at_the_call(name: str) -> None:
    call, what = FUNCTIONS[name]
    cluster = Cluster(3, machine=Counter)
    run_sync(cluster.clock.advance(0))
    with pytest.raises(TypeError) as caught:
        call(cluster, lambda x, y, z: True)
    text = str(caught.value)
    assert text.startswith(what) and "<lambda>> does not fit: missing a required argument: '" in text
    with pytest.raises(TypeError, match=r"takes? .*not \[1, 2\]$|must be a function of the nodes, not \[1, 2\]$"):
        call(cluster, [1, 2])
    assert [1, 2] not in cluster and [1, 2] not in cluster["a"].group.bonds()


@pytest.mark.further(main=7)
@pytest.mark.parametrize("name", ["loss", "duplicate", "reorder"])
@pytest.mark.parametrize("bad", [-0.1, 1.1, math.nan, "1", True, None])
def test_link_probabilities_outside_0_to_1_are_refused(name: str, bad: Any) -> None:
    link = Cluster(3).link("a", "b")
    with pytest.raises((ValueError, TypeError), match=f"{name} is a fraction from 0 to 1, not") as caught:
        setattr(link, name, bad)
    assert repr(bad) in str(caught.value)
    with pytest.raises(AttributeError, match="los"):
        link.los = 0.1  # type: ignore[attr-defined]
    with pytest.raises(ValueError, match="'a' has no link to itself"):
        Cluster(3).link("a", "a")


@dataclass
class Loose:
    n: int = 1


@dataclass(frozen=True)
class Deep:
    inner: Any = field(default_factory=list)


class Thing:
    def __repr__(self) -> str:
        return "<a thing>"


@pytest.mark.further(main=4)
@pytest.mark.parametrize(
    ("command", "text"),
    [
        (Thing(), "the command is not plain data but Thing, <a thing>"),
        (lambda: 1, "not plain data but function"), (Counter.Increment, "not plain data but type"),
        ([1, Thing()], r"the command\[1\] is not plain data"), ({"k": {"x": Thing()}}, r"the command\['k'\]\['x'\]"),
        ({Thing(): 1}, "a key of the command is not plain"), (Deep(Thing()), r"the command\.inner is not plain"),
        (Loose(), "a dataclass that is not frozen, Loose: write @dataclass"),
        ((1, Loose()), r"the command\[1\] is a dataclass"),
        (open, "not plain data"), (object(), "not plain data but object"), (iter([]), "not plain data"),
    ],
)  # fmt: skip
def test_commands_that_are_not_plain_data_are_refused_at_the_call(command: Any, text: str) -> None:
    @virtual
    async def go() -> None:
        cluster, _ = await led()
        group = cluster["a"].group
        for call in (group.execute, group.feed, lambda c: group.execute_many([1, c])):
            with pytest.raises(TypeError, match=text):
                call(command)
        with pytest.raises(TypeError, match=text.replace("the command", "the query")):
            group.query(command)
        assert group.log_position() == 0

    go()


@virtual
async def test_mutable_commands_and_query_results_are_copied_between_callers_and_peers() -> None:
    class Scribbler(Ledger):
        signature = "Scribbler"

        def apply(self, command: Any, ctx: Any) -> None:
            super().apply(command, ctx)
            if isinstance(command, list):
                command.append("scribbled")

        def query(self, query: Any) -> Any:
            return self.lines

    cluster, leader = await led(machine=Scribbler)
    mine = ["x", {"y": [1]}]
    await cluster[leader].group.execute(mine)
    mine[1]["y"].append(2)  # type: ignore[index]
    await cluster.when().converged()
    books = [peer.group._host.replica.machine.lines for peer in cluster]
    assert all(book == [["x", {"y": [1]}, "scribbled"]] for book in books)
    assert len({id(book[0]) for book in books}) == 3
    for level in ("weak", "strong"):
        answer = (await cluster[leader].group.query("all", level)).result
        answer[0].append("by the caller")
        answer.clear()
        assert await cluster[leader].group.query("all", level) == [["x", {"y": [1]}, "scribbled"]]
    frozen = Deep((1, 2))
    await cluster[leader].group.execute(frozen)
    assert books[0][-1] is frozen, "what cannot change is shared"


@virtual
async def test_weak_and_strong_queries_return_results_or_explain_their_failure() -> None:
    cluster, leader = await led()
    follower = next(p.group for p in cluster if p.id != leader)
    await cluster[leader].group.execute_many([INC()] * 3)
    assert await follower.query(Counter.Value(), "strong") == 3
    result = await follower.query(Counter.Value())
    assert (result.result, result.at_position.index, result == 3, repr(result)[:14]) == (3, 3, True, "QueryResult(3,")
    cluster.isolate(follower)
    await cluster[leader].group.execute(INC())
    assert await follower.query(Counter.Value(), "weak") == 3, "its own machine, in any role, however old"
    with pytest.raises(QueryError, match="was not answered within 1 virtual seconds"):
        await follower.query(Counter.Value(), "strong", timeout=1)
    with pytest.raises(QueryError, match="found no leader to confirm it"):
        await follower.query(Counter.Value())
    for level in ("weak", "strong"):
        with pytest.raises(QueryError, match=f"{leader}: the machine raised TypeError.*has no query 'huh'"):
            await cluster[leader].group.query("huh", level)
    with pytest.raises(ValueError, match="Consistency is one of 'weak', 'strong', not 'sure'"):
        follower.query("x", "sure")
    cluster.kill(follower)
    with pytest.raises(QueryError, match=r"is down, it cannot answer .*: restart it or ask another peer"):
        await follower.query(Counter.Value(), "weak")


@virtual
async def test_a_former_leader_never_answers_a_strong_query_with_old_data() -> None:
    cluster, leader = await led(5)
    former = cluster[leader].group
    cluster.isolate(leader)
    old = former.query(Counter.Value())
    new = cluster[await cluster.when().leader_changed()].group
    await new.execute(INC(5))
    cluster.heal()
    assert await old == 5


@virtual
async def test_query_result_that_cannot_be_copied_raises_query_error() -> None:
    class Odd(Ledger):
        signature = "Odd"

        def query(self, query: Any) -> Any:
            return (n for n in range(3))

    cluster, leader = await led(machine=Odd)
    for level in ("weak", "strong"):
        with pytest.raises(QueryError, match="generator"):
            await cluster[leader].group.query("x", level)
    assert await cluster[leader].group.execute("still alive") == 1


def test_group_builder_refuses_missing_or_invalid_settings_with_a_hint() -> None:
    network = Network()
    builder = network.peer("alice").groups()
    with pytest.raises(ValueError, match="a group needs a key: call with_key"):
        builder.join()
    for call, text in [
        (lambda: builder.with_key("secret"), "with_key takes a GroupKey"),  # type: ignore[arg-type]
        (lambda: builder.with_state_machine(Counter), r"write Counter\(\), with parentheses"),  # type: ignore[arg-type]
        (lambda: builder.with_state_machine(3), "takes a StateMachine, not 3"),  # type: ignore[arg-type]
        (lambda: builder.with_consensus_config(3), "takes a ConsensusConfig, not 3"),  # type: ignore[arg-type]
        (lambda: builder.with_log_storage(3), "takes a MemoryLog"),  # type: ignore[arg-type]
        (lambda: builder.with_log_storage(MemoryLog), r"write MemoryLog\(\.\.\.\), with"),  # type: ignore[arg-type]
        (lambda: builder.authorize(3), "a function of a PeerId, not 3"),  # type: ignore[arg-type]
    ]:
        with pytest.raises(TypeError, match=text):
            call()
    machine, key = Counter(), GroupKey.from_secret("k")
    group = builder.with_key(key).with_state_machine(machine).join()
    assert builder.join() is group, "joining twice gives the same handle"
    with pytest.raises(ValueError, match="this Counter already belongs to alice: each group member needs its own"):
        network.peer("bob").groups().with_key(key).with_state_machine(machine).join()
    with pytest.raises(ValueError, match="quorum 'members' requires a list of voters"):
        config = ConsensusConfig(quorum="members")
        network.peer("bob").groups().with_key(key).with_consensus_config(config).join()


def test_state_machine_without_apply_or_query_raises_not_implemented_error() -> None:
    with pytest.raises(NotImplementedError, match=r"StateMachine needs a method apply\(self, command, ctx\)"):
        StateMachine().apply("x", None)  # type: ignore[arg-type]
    with pytest.raises(NotImplementedError, match=r"needs a method query\(self, query\)"):
        StateMachine().query("x")


def test_run_and_run_sync_refuse_arguments_of_the_wrong_kind_with_a_hint() -> None:
    async def main() -> int:
        return 3

    assert run(main) == 3
    with pytest.raises(TypeError, match=r"omit the parentheses: run\(main\), not run\(main\(\)\)"):
        run(main())  # type: ignore[arg-type]
    with pytest.raises(TypeError, match="run takes a function defined with 'async def', not 3"):
        run(3)  # type: ignore[arg-type]
    with pytest.raises(TypeError, match="run_sync takes an awaitable, not 3"):
        run_sync(3)  # type: ignore[arg-type]


def test_run_passes_its_arguments_to_the_function() -> None:
    async def main(count: int, name: str) -> tuple[int, str]:
        async with Cluster(count) as cluster:
            return len(cluster), name

    assert run(main, 3, "x", seed=4) == (3, "x")


class Order(pydantic.BaseModel):
    item: str
    due: datetime.date


@attrs.frozen
class Refund:
    item: str


@pytest.mark.parametrize("value", [Order(item="tea", due="2026-01-02"), Refund("tea")], ids=["pydantic", "attrs"])
@virtual
async def test_decorators_suggested_for_a_pydantic_or_attrs_command_work_with_commands(value):
    with pytest.raises(TypeError, match=r"the command\[0\] is not plain data") as refused:
        checked([value])
    suggested = re.findall(r"@(\S+)", str(refused.value))
    assert len(suggested) == (2 if isinstance(value, Order) else 1)
    for decorator in suggested:

        @eval(decorator, {"dataclass": dataclass, "pydantic": pydantic})
        class Buy:
            item: str

        class Shop(StateMachine):
            commands = (Buy,)

            def apply(self, command, ctx):
                return command.item

        assert (await Cluster(1, machine=Shop)["a"].group.execute(Buy("tea"))).result == "tea"


@virtual
async def test_isolate_accepts_a_list_of_one_peer_and_suggests_partition_for_several():
    cluster = Cluster(3)
    with pytest.raises(TypeError, match=r"isolate takes one peer, not \['a', 'b'\].* partition\(\['a', 'b'\]\)"):
        cluster.isolate(["a", "b"])
    cluster.isolate(["c"])
    assert cluster.timeline.faults()[["verb", "peer"]].to_numpy().tolist() == [["isolate", "c"]]
