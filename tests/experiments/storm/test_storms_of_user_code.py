"""Tests of storms over custom protocols and state machines.

Correct implementations, including those in the manual, must pass. Variants with a deliberate bug must fail, and in
several tests the generated cell or script must reproduce the failure.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

import pytest

from groupkit import ApplyFailed, Cluster, KeyValue, Node, NodeFailed, StateMachine, run, storm
from groupkit.check import KeyValueModel, Linearizable, RegisterModel, linearizable
from groupkit.textbook import Raft
from tests.experiments.storm.generated_cells import in_a_cell

DOCS = Path(__file__).parents[3] / "docs"


class OneLeaderATerm:
    """Election Safety (Raft 5.2)."""

    def __init__(self) -> None:
        self.leaders: dict[int, str] = {}

    def __call__(self, nodes: Any) -> bool:
        return all(self.leaders.setdefault(node.term, node.id) == node.id for node in nodes if node.role == "leader")


class SameCommits:
    """State Machine Safety (Raft 5.4.3)."""

    def __init__(self) -> None:
        self.log: list[Any] = []

    def __call__(self, nodes: Any) -> None:
        for node in nodes:
            both = min(node.committed, len(self.log))
            assert not both or node.log[both - 1] == self.log[both - 1], f"{node.id} committed another entry at {both}"
            self.log += node.log[len(self.log) : node.committed]


def settled(nodes: Any) -> bool:
    """All nodes follow the same leader, and contain its log."""
    leader = nodes[0].leader
    return leader is not None and all(
        node.leader == leader and node.log[: len(nodes[leader].log)] == nodes[leader].log for node in nodes
    )


class Register(Raft):
    """A single replicated value."""

    def __init__(self) -> None:
        super().__init__()
        self.value: Any = None

    def apply(self, index: int, command: Any) -> Any:
        if command[0] == "write":
            self.value = command[1]
        return self.value if command[0] == "read" else None


def reads_and_writes(random: Random) -> Any:
    return ("write", random.randrange(100)) if random.random() < 0.5 else ("read",)


def raft_storm(seed: int, node: Any, **options: Any) -> Any:
    return storm(
        seed, node=node, peers=3 + 2 * (seed % 2), invariants=[OneLeaderATerm(), SameCommits()],
        requests=reads_and_writes, settled=settled, **options,
    )  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, *(pytest.param(first, marks=pytest.mark.long) for first in range(4, 60, 4))])
def test_textbook_raft_passes_storms_with_linearizable_histories(first: int) -> None:
    answered = 0
    for seed in range(first, first + 4):
        found = raft_storm(seed, Register)
        assert found, str(found)
        history = found.cluster.history()
        verdict = linearizable(history, RegisterModel())
        assert verdict.linearizable, f"{found}\n{verdict}"  # one storm may get no response, so we count them
        answered += sum(operation.ret is not None for operation in history)
    assert answered > 8


@pytest.mark.slow
@pytest.mark.usefixtures("no_hash_seed_search")
@pytest.mark.parametrize(("first", "seconds"), [(26, 1), (0, None)], ids=["known seed", "search"])
def test_storm_finds_and_shrinks_a_vote_that_is_not_durable(first: int, seconds: float | None) -> None:
    class Forgetful(Raft):
        durable = ("term", "log")

    storms = (raft_storm(seed, Forgetful, seconds=seconds, shrink=False) for seed in range(first, 60))
    found = next(found for found in storms if not found)
    assert "OneLeaderATerm violated at" in found.harm
    found = raft_storm(found.plan.seed, Forgetful, seconds=seconds)
    assert len(found.smallest.actions) < len(found.plan.actions) / 4
    assert f"groupkit.storm({found.plan.seed}, peers=" in str(found)
    assert "node=Forgetful, " in found.replay_line and found.replay_line.endswith(
        "requests=reads_and_writes, settled=settled, invariants=[OneLeaderATerm(), SameCommits()])"
    )
    violations, _ = in_a_cell(found, globals(), Forgetful=Forgetful)
    assert violations[0].property == "OneLeaderATerm"


async def figure_8(node: Any) -> Any:
    """Raft 5.4.2: an entry of an old term reaches a majority, and is overwritten by the leader of a later one."""
    async with Cluster(5, node=node, seed=1, invariants=[SameCommits()]) as cluster:
        when, names = cluster.when, {str(peer.id) for peer in cluster}
        first = str(await when().leader_elected())
        second = min(names - {first})
        cluster.partition([first, second])
        cluster[first].request("old")  # type: ignore[attr-defined]
        await when().holds(lambda nodes: len(nodes[second].log) == 1)
        cluster.kill(first)
        await when().holds(lambda nodes: any(node.role == "leader" and node.id != first for node in nodes))
        other = next(str(peer.id) for peer in cluster if peer.alive and peer.node.role == "leader")
        cluster.isolate(other)
        cluster[other].request("new")  # type: ignore[attr-defined]
        cluster.kill(other)
        cluster.heal()
        cluster.restart(first)
        await when().holds(lambda nodes: all(len(node.log) == 1 for node in nodes))
        await cluster.clock.advance(0.2)
        cluster.kill(first)
        cluster.kill(second)
        cluster.restart(other)
        await when().holds(lambda nodes: nodes[other].role == "leader")
        await cluster[other].request("newer")  # type: ignore[attr-defined]
        return cluster.violations


def test_committing_entries_of_old_terms_by_counting_replicas_violates_safety() -> None:
    class Counting(Raft):
        def can_commit(self, index: int) -> bool:
            return 2 * sum(self.match[server] >= index for server in self.peers) > len(self.peers)

    assert run(figure_8, Raft) == []
    (violation,) = run(figure_8, Counting)
    assert "committed another entry at 1" in violation.text


@pytest.fixture(scope="module")
def documented() -> dict[str, Any]:
    """The classes of docs/protocols.md."""
    found: dict[str, Any] = {"__name__": "__main__"}
    for block in re.findall(r"```python\n(.*?)```", (DOCS / "protocols.md").read_text(encoding="utf-8"), re.DOTALL):
        if "class " in block and "explore" not in block:
            exec(re.split(r"^cluster = |^try:", block, flags=re.MULTILINE)[0], found)  # without the run
    return found


def word(random: Random) -> str:
    return random.choice(["x", "y", "z"])


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(10), range(10, 40)], ids=str)
def test_paxos_from_the_manual_keeps_agreement_in_storms(documented: dict[str, Any], seeds: range) -> None:
    Paxos, agreement = documented["Paxos"], documented["agreement"]
    chosen = 0
    for seed in seeds:
        found = storm(seed, node=Paxos, peers=3, invariants=[agreement], requests=word)
        assert found, str(found)
        chosen += any(peer.node.chosen for peer in found.cluster or ())
    assert chosen > len(seeds) / 2


def coordinator_and_workers(documented: dict[str, Any]) -> dict[str, Any]:
    return {"boss": documented["Coordinator"], "a": documented["Worker"], "b": documented["Worker"]}


def atomic(nodes: Any) -> bool:
    """No worker commits while another one aborts."""
    return not {"commit", "abort"} <= {node.state for node in nodes if hasattr(node, "state")}


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(10), range(10, 40)], ids=str)
def test_two_phase_commit_from_the_manual_is_atomic(documented: dict[str, Any], seeds: range) -> None:
    for seed in seeds:
        found = storm(seed, peers=coordinator_and_workers(documented), invariants=[atomic], requests=word)
        assert found, str(found)


@pytest.mark.slow
def test_two_phase_commit_from_the_manual_can_block(documented: dict[str, Any]) -> None:
    peers = coordinator_and_workers(documented)

    def decided(nodes: Any) -> bool:
        return all(nodes[name].state in ("commit", "abort") for name in "ab")

    storms = (storm(seed, peers=peers, requests=word, settled=decided, shrink=False) for seed in range(40))
    blocked = next(found for found in storms if not found)
    assert blocked.harm == "decided did not become true within 60 virtual seconds after the last fault"
    small = storm(blocked.plan.seed, peers=peers, requests=word, settled=decided)
    assert small.smallest is not None and any(action[1] == "request" for action in small.smallest.actions)
    assert "Cluster({'boss': Coordinator, 'a': Worker, 'b': Worker}, seed=" in small.cell
    with pytest.raises(TimeoutError):
        in_a_cell(small, globals(), **documented, decided=decided)


class Echo(Node):
    def on_client_request(self, request: Any, value: Any) -> None:
        print("never seen")
        self.broadcast("echo", value=value)

    def on_echo(self, sender: str, value: Any) -> None:
        if value == 7:
            raise ZeroDivisionError("planted")


@pytest.mark.slow
def test_exception_in_a_handler_fails_the_storm_and_its_script(capsys: pytest.CaptureFixture[str]) -> None:
    found = storm(1, node=Echo, requests=lambda random: random.randrange(10), faults=["crash"])
    assert "raised ZeroDivisionError: planted" in found.harm and found.smallest is not None
    assert [action[3] for action in found.smallest.actions] == [7]
    assert (
        ".request(7)" in found.cell
        and "requests=lambda random: random.randrange(10), faults=['crash'])" in found.replay_line
    )
    assert capsys.readouterr().out == "", "hundreds of runs would print"
    with pytest.raises(NodeFailed, match="planted"):
        exec(found.script, {"__name__": "__main__"})


@pytest.mark.slow
def test_storm_of_a_custom_protocol_is_deterministic_for_the_same_seed() -> None:
    one, other = raft_storm(4, Register), raft_storm(4, Register)
    assert one.cluster.timeline.digest() == other.cluster.timeline.digest() and str(one) == str(other)


@pytest.mark.slow
def test_storm_draws_only_the_requested_kinds_of_fault() -> None:
    for options in ({"node": Raft, "invariants": []}, {}, {"machine": Bank, "commands": transfers}):
        assert set(storm(4, faults=("crash", "loss"), **options).plan.kinds) <= {"crash", "loss"}
        calm = storm(4, faults=(), **options)
        assert calm.plan.kinds == () and calm.replay_line.endswith(", faults=[])")


@dataclass(frozen=True)
class Transfer:
    src: str
    dst: str
    amount: int


class Bank(StateMachine):
    commands = Transfer

    def __init__(self) -> None:
        self.accounts = {"ann": 100, "bob": 100}

    def apply(self, command: Any, ctx: Any) -> None:
        if self.accounts[command.src] >= command.amount:
            self.accounts[command.src] -= command.amount
            self.accounts[command.dst] += command.amount


def transfers(random: Random) -> Transfer:
    src, dst = random.sample(["ann", "bob"], 2)
    return Transfer(src, dst, random.randint(1, 150))


def nothing_is_lost(nodes: Any) -> bool:
    return all(sum(node.machine.accounts.values()) == 200 for node in nodes)


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(3), pytest.param(range(3, 30), marks=pytest.mark.long)])
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_correct_bank_machine_keeps_its_total_balance_in_storms(quorum: str, seeds: range) -> None:
    for seed in seeds:
        found = storm(seed, machine=Bank, commands=transfers, invariants=[nothing_is_lost], quorum=quorum)
        assert found, str(found)


@pytest.mark.slow
@pytest.mark.usefixtures("brief_shrinking")
def test_storm_finds_a_snapshot_that_omits_part_of_the_state() -> None:
    class Charging(Bank):
        """Each third transfer costs 1. Its snapshot has only the accounts."""

        def __init__(self) -> None:
            super().__init__()
            self.count = 0

        def apply(self, command: Any, ctx: Any) -> None:
            self.count += 1
            self.accounts["ann"] -= self.count % 3 == 0
            super().apply(command, ctx)

        def snapshot(self) -> Any:
            return dict(self.accounts)

        def restore(self, data: Any) -> None:
            self.accounts, self.count = data, 0

    storms = (storm(seed, machine=Charging, commands=transfers, shrink=False) for seed in range(40))
    assert "after a restart: snapshot() and restore() must keep all state" in next(storms).harm
    found = next(found for found in storms if not found and not found.compared)  # inside the group
    found = storm(found.plan.seed, machine=Charging, commands=transfers)
    assert "Machines Equal violated" in found.harm and "machine=Charging, commands=transfers)" in found.replay_line
    assert in_a_cell(found, globals(), Charging=Charging)[0][0].property == "Machines Equal"


class Unlucky(Bank):
    """Its ``apply`` raises an error for large amounts."""

    def apply(self, command: Any, ctx: Any) -> None:
        if command.amount > 140:
            raise ValueError("too much")
        super().apply(command, ctx)


@pytest.mark.slow
def test_exception_in_apply_fails_the_storm_and_its_script() -> None:
    storms = (storm(seed, machine=Unlucky, commands=transfers, peers=3, seconds=3, shrink=False) for seed in range(20))
    found = next(found for found in storms if not found)
    assert re.search(r"\w has stopped: its Unlucky raised ValueError\('too much'\) when it applied", found.harm)
    assert "was killed: its machine raised ValueError('too much')" in found.events[-1]
    found = storm(found.plan.seed, machine=Unlucky, commands=transfers, peers=3, seconds=3)
    assert len(found.smallest.actions) <= 1 and "as a script:\n" in str(found)
    with pytest.raises(ApplyFailed, match="too much"):
        exec(found.script, {"__name__": "__main__"})


class Overdrawn:
    """An invariant that is an object."""

    def __call__(self, nodes: Any) -> bool:
        return all(min(node.machine.accounts.values()) >= 60 for node in nodes)


@pytest.mark.slow
def test_storm_script_imports_the_users_classes_and_prints_the_violation(capsys: pytest.CaptureFixture[str]) -> None:
    found = storm(1, machine=Bank, commands=transfers, invariants=[Overdrawn()], faults=["crash"], peers=3, seconds=2)
    *_, home = [line for line in found.script.splitlines() if line.startswith("from ")]
    assert home.endswith("test_storms_of_user_code import Bank, Overdrawn, Transfer")
    exec(found.script, {"__name__": "__main__"})
    assert capsys.readouterr().out.startswith("[<Overdrawn violated at")
    assert (passed := storm(1, seconds=1)) and passed.script == passed.cell == ""


class Store(Node):
    """Two servers that both answer reads, and copy writes to each other. Copies can be lost."""

    def __init__(self) -> None:
        self.data: dict[str, Any] = {}

    def on_client_request(self, request: Any, value: Any) -> None:
        if value[0] == "put":
            self.data[value[1]] = value[2]
            self.broadcast("copy", key=value[1], new=value[2])
        self.answer(request, self.data.get(value[1]))

    def on_copy(self, sender: str, key: str, new: Any) -> None:
        self.data[key] = new


def puts_and_gets(random: Random) -> Any:
    return ("put", "x", random.randrange(100)) if random.random() < 0.5 else ("get", "x")


def test_storm_finds_and_shrinks_a_history_that_is_not_linearizable() -> None:
    options = {"node": Store, "peers": 2, "requests": puts_and_gets, "faults": ["loss"]}
    found = storm(1, invariants=[Linearizable(KeyValueModel)], **options)
    assert re.match(r"Linearizable violated at \S+ s: .*: client: get 'x' -> \S+ \(called", found.harm)
    assert found.smallest is not None and len(found.smallest.actions) <= 3
    assert "from groupkit.check import Linearizable, KeyValueModel\n" in found.cell
    violations, _ = in_a_cell(found, globals())
    assert violations[0].property == "Linearizable"


def test_a_weak_read_of_old_data_violates_linearizability() -> None:
    class Counted(KeyValueModel):
        steps = 0

        def step(self, state: Any, input: Any, output: Any) -> Any:
            Counted.steps += 1
            return super().step(state, input, output)

    async def main() -> list[str]:
        async with Cluster(3, machine=KeyValue, invariants=[Linearizable(Counted)]) as cluster:
            leader = str(await cluster.when().leader_elected())
            cluster.isolate(follower := next(str(peer.id) for peer in cluster if peer.id != leader))
            await cluster[leader].group.execute(KeyValue.Put("x", 1))
            before = Counted.steps
            await cluster.clock.advance(1)
            assert before == Counted.steps > 0, "nothing was answered meanwhile"
            await cluster[follower].group.query(KeyValue.Get("x"), "weak")
            await cluster.clock.advance(1)
            return [violation.property for violation in cluster.violations]

    assert run(main) == ["Linearizable"]


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (
            {"node": Echo, "commands": word},
            r"commands=.*word.* applies only to the built-in Raft: omit it when you test your own protocol",
        ),
        ({"requests": word}, r"requests=.*word.* applies only to your own protocols: pass node="),
        (
            {"machine": Bank},
            r"pass both .*, or neither \(got machine=.*Bank.* and commands=None\)\. commands\(random\) must return",
        ),
        (
            {"node": Echo, "requests": "x"},
            r"requests must be a function that takes a random.Random and returns a value, not 'x'",
        ),
        ({"node": Echo, "settled": True}, r"settled must be a function that takes the nodes, not True"),
        (
            {"node": Node, "requests": word},
            r"no peer accepts requests: define on_client_request\(self, request, value\)",
        ),
        ({"node": Echo, "invariants": atomic}, r"write invariants=\[atomic\]"),
    ],
)
def test_storm_rejects_invalid_or_incompatible_arguments(arguments: dict[str, Any], text: str) -> None:
    with pytest.raises(TypeError, match=text):
        storm(1, **arguments)


def test_storm_rejects_an_unknown_kind_of_fault() -> None:
    with pytest.raises(ValueError, match="unknown kind of fault 'rain'; choose from restarts, crash, freeze, "):
        storm(1, node=Echo, faults="rain")


def test_storm_propagates_an_exception_from_the_settled_condition() -> None:
    with pytest.raises(AttributeError, match="'Echo' object has no attribute 'sttled'"):
        storm(1, node=Echo, settled=lambda nodes: nodes[0].sttled)


def test_storm_accepts_key_value_commands_with_keys_of_mixed_types() -> None:
    def put(random: Random) -> KeyValue.Put:
        return KeyValue.Put(random.choice([1, "x"]), 1)

    assert storm(3, peers=1, seconds=5, faults=[], machine=KeyValue, commands=put, shrink=False)
