"""Tests that a storm fails, warns or has no verdict if it would otherwise pass without checking enough.

The tests also run correct code, which must cause no warning. They need no assertion for that, because pytest is
configured to turn warnings into errors.
"""

from __future__ import annotations

import pickle
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any, ClassVar
from uuid import uuid4

import pytest

from groupkit import (
    ApplyFailed,
    Cluster,
    ConsensusConfig,
    KeyValue,
    Node,
    QueryError,
    SqliteLog,
    StateMachine,
    check,
    run,
    storm,
    textbook,
)
from groupkit.__main__ import main
from groupkit.experiments.storm.replicas import why_not_comparable
from groupkit.experiments.storm.unchecked import only_writes
from groupkit.invariants import RAFT_SAFETY
from groupkit.nodes.node import Nodes
from tests.helpers import unwrapped
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

invariants = [check.Linearizable(check.KeyValueModel)]


def requests(random: Random) -> Any:
    return random.choice([("put", "x", random.randint(1, 99)), ("get", "x")])


class OneServer(Node):
    durable = ("value",)
    answered: tuple[str, ...] = ("put", "get")

    def __init__(self) -> None:
        self.value = None

    def on_client_request(self, request: Any, value: Any) -> None:
        if self.id == "a" and value[0] in self.answered:
            if value[0] == "put":
                self.value = value[2]
            self.answer(request, self.value)

    def verify(self) -> None:
        assert self.value != 0


class NoReads(OneServer):
    answered = ("put",)


class Mute(OneServer):
    answered = ()


def no_return(nodes: Any) -> None:
    _ = all(node.value for node in nodes)


def verified(nodes: Any) -> None:
    for node in nodes:
        node.verify()


@pytest.mark.parametrize(
    ("given", "text"),
    [
        ({"node": Mute}, "no request was answered: call self.answer"),
        ({"node": NoReads}, "no 'get' request was answered"),
        ({"requests": None}, "no request was answered: pass requests"),
        ({"requests": lambda random: ("put", "x", random.randint(1, 9))}, "no answer has shown the state"),
        ({"invariants": [no_return]}, "no_return seems unable to fail"),
        ({"invariants": ()}, "no invariant was checked"),
        ({"faults": ["full disk", "isolated leader"]}, "this storm had no faults: 'isolated leader', 'full disk'"),
    ],
)
def test_storm_has_no_verdict_if_it_has_checked_too_little(given: dict[str, Any], text: str) -> None:
    usual: dict[str, Any] = {"node": OneServer, "requests": requests, "invariants": invariants}
    assert_no_verdict(storm(0, **usual | given), text)


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [range(4), range(4, 30)], ids=str)
def test_fault_storm_checks_a_calm_run_if_its_faults_leave_all_requests_unanswered(seeds: range) -> None:
    found = [storm(seed, node=OneServer, peers=9, requests=requests, invariants=invariants) for seed in seeds]
    assert all(found) and not any("answered: 0 of" in unwrapped(one) for one in found)
    assert any(all(call.ret is None for call in one.cluster.history()) for one in found)


class Late(OneServer):
    """Answers only after the end of a short storm or a race."""

    def on_client_request(self, request: Any, value: Any) -> None:
        if self.now > 8:
            super().on_client_request(request, value)


class WrongLater(Late):
    def answer(self, request: Any, value: Any) -> None:
        super().answer(request, 1234)


@pytest.mark.parametrize("deep", [False, True])
def test_failure_in_the_calm_run_is_shrunk_and_names_the_original_call(deep: bool) -> None:
    given: dict[str, Any] = {"requests": requests, "invariants": invariants, "seconds": 3, "deep": deep}
    assert storm(0, node=Late, **given)
    found = storm(0, node=WrongLater, **given)
    assert found.harm.startswith("Linearizable violated") and found.shrunk().harm
    assert ", seconds=3, " in found.replay_line and len(found.smallest.actions) == 1
    last_kinds = [action.sent_values[0][0] for action in found.plan.requests[-6:]]
    assert deep or sorted(last_kinds) == ["get"] * 3 + ["put"] * 3  # one of each kind for each peer


def test_calm_run_sends_each_request_once() -> None:
    found = storm(
        0, node=WrongLater, requests=lambda random: ("get", random.random()), invariants=invariants, seconds=3
    )
    sent = [action.sent_values[0] for action in found.plan.requests]
    assert not found and len(set(sent)) == len(sent)


def test_races_without_any_response_have_no_verdict() -> None:
    assert_no_verdict(storm(0, node=Late, requests=requests, invariants=invariants, races=True), "in any race")
    assert storm(0, node=Late, requests=requests, invariants=[verified], races=True)  # It does not need the history.


@pytest.mark.parametrize(
    "checks", [[], [verified], [lambda nodes, history: bool(check.linearizable(history, check.KeyValueModel))]]
)
def test_storm_does_not_warn_about_valid_or_explicitly_empty_invariants(checks: Any) -> None:
    assert storm(0, node=OneServer, requests=requests, invariants=checks)


@pytest.mark.slow
@pytest.mark.usefixtures("no_worker_processes")
def test_storm_command_fails_if_no_read_is_answered(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["storm", f"{__file__}:NoReads", "--seeds", "1"]) == 2
    assert "error: no 'get' request was answered" in capsys.readouterr().err


def test_storm_has_no_verdict_if_a_state_machine_checked_for_linearizability_gets_only_writes() -> None:
    given: dict[str, Any] = {"machine": KeyValue, "invariants": invariants, "peers": 1, "seconds": 2}
    assert_no_verdict(
        storm(0, commands=lambda random: KeyValue.Put("x", "1"), **given), "no answer has shown the state"
    )
    assert storm(0, commands=lambda random: KeyValue.Put("x", "1"), queries=lambda random: KeyValue.Get("x"), **given)


def test_storm_does_not_warn_if_a_seed_happens_to_generate_no_read() -> None:
    def seldom(random: Random) -> Any:
        return ("get", "x") if random.random() < 0.03 else ("put", "x", 1)

    found = [storm(seed, node=OneServer, peers=1, requests=seldom, invariants=invariants) for seed in range(8)]
    assert any(all(call.input[0] == "put" for call in one.cluster.history()) for one in found)


class Watcher(Node):
    def __init__(self) -> None:
        self.log, self.committed = ["started"], 1

    def on_request_vote(self, sender: str, **fields: Any) -> None:
        pass

    on_append_entries = on_request_vote


def test_default_raft_invariants_apply_to_a_cluster_that_includes_a_non_raft_node() -> None:
    class Usurper(textbook.Raft):
        def on_start(self) -> None:
            self.role = "leader"

    peers = {"a": textbook.Raft, "b": textbook.Raft, "w": Watcher}
    assert storm(1, peers=peers, faults=["crash"], seconds=4)
    assert "both lead" in storm(1, peers=peers | {"a": Usurper, "b": Usurper}, shrink=False).harm
    watcher = SimpleNamespace(id="w", log=["started"], committed=1)
    for invariant in RAFT_SAFETY:
        invariant(Nodes([watcher], down=["a", "b"]))
    with pytest.raises(AttributeError, match="role"):
        RAFT_SAFETY[0](Nodes([watcher]))


class Tickets(StateMachine):
    def __init__(self) -> None:
        self.sold = 0

    def apply(self, command: Any, ctx: Any) -> Any:
        self.sold += 1
        return self.sold

    def query(self, query: Any) -> Any:
        return self.sold


class RandomResult(Tickets):
    def apply(self, command: Any, ctx: Any) -> Any:
        return uuid4()


class Forgets(Tickets):
    def snapshot(self) -> Any:
        return {"sold": 0}


class ForgetsQuietly(Forgets):
    def apply(self, command: Any, ctx: Any) -> None:
        self.sold += 1


class Shared(StateMachine):
    SEEN: ClassVar[list[Any]] = [None]  # A cluster takes this for a constant.

    def apply(self, command: Any, ctx: Any) -> None:
        self.SEEN.append(command)


class Cached(Tickets):
    SQUARES: ClassVar[dict[int, int]] = {0: 0}

    def apply(self, command: Any, ctx: Any) -> Any:
        self.last = super().apply(command, ctx)
        return self.SQUARES.setdefault(self.last, self.last**2)

    def snapshot(self) -> Any:
        return {"sold": self.sold}


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize(
    ("machine", "text"), [(RandomResult, "must not use random numbers"), (Forgets, "returns 2, but 1 after a restart")]
)
def test_storm_fails_if_results_are_random_or_change_after_a_restart(
    machine: Any, text: str, capsys: pytest.CaptureFixture[str]
) -> None:
    found = storm(0, machine=machine, commands=requests, peers=3)
    assert not found and text in found.shrunk().harm
    exec(pickle.loads(pickle.dumps(found)).script, {})
    assert text in capsys.readouterr().out


@pytest.mark.parametrize(
    ("machine", "text"), [(Shared, "all peers share Shared.SEEN"), (ForgetsQuietly, "reads sold, which a restart")]
)
def test_storm_has_no_verdict_for_machine_state_that_snapshots_do_not_include(machine: Any, text: str) -> None:
    assert_no_verdict(storm(0, machine=machine, commands=requests, peers=3), text)


@pytest.mark.parametrize("settings", [(), [], {"limit": 3}], ids=repr)
def test_snapshots_are_checked_if_the_machine_comes_from_a_function(settings: Any) -> None:
    given: dict[str, Any] = {"commands": requests, "peers": 1, "seconds": 2, "faults": [], "shrink": False}
    assert storm(0, machine=lambda: Tickets() if len(settings) < 9 else None, **given)
    found = storm(0, machine=lambda: Forgets() if len(settings) < 9 else None, **given)
    assert "returns 2, but 1 after a restart" in found.harm and not found.unknown


def test_storm_has_no_verdict_if_it_cannot_compare_snapshots() -> None:
    class Numbered(Tickets):
        def __init__(self) -> None:
            self.sold = next(numbers)

    class CannotRestore(Tickets):
        def restore(self, data: Any) -> None:
            raise NotImplementedError

    given: dict[str, Any] = {"commands": requests, "peers": 1, "seconds": 2, "faults": []}
    numbers = iter(range(99))
    assert_no_verdict(storm(0, machine=lambda: Numbered(), **given), "does not return new, equal machines")
    only = Tickets()
    assert "does not return new" in why_not_comparable(lambda: only)
    assert "raised StopIteration" in why_not_comparable(iter([Tickets()]).__next__)
    assert_no_verdict(storm(0, machine=CannotRestore, **given), "cannot continue from a snapshot")


def test_storm_does_not_warn_about_a_cache_outside_the_snapshot() -> None:
    assert storm(0, machine=Cached, commands=requests, peers=3)


def test_error_explains_an_attribute_that_is_missing_from_an_old_snapshot(tmp_path: Path) -> None:
    class Old(StateMachine):
        signature = "Tickets"

        def apply(self, command: Any, ctx: Any) -> None:
            pass

    class Mended(Tickets):
        signature = "Tickets"

        def restore(self, data: Any) -> None:
            vars(self).update(data)

    async def use(machine: Any, verb: str) -> Any:
        config, path = ConsensusConfig(snapshot_every=1), tmp_path / "a.db"
        async with Cluster(1, machine=machine, config=config, storage=lambda peer: SqliteLog(path)) as cluster:
            return (await getattr(cluster["a"].group, verb)(1)).result

    run(use, Old, "execute")
    for verb, error in (("query", QueryError), ("execute", ApplyFailed)):
        with pytest.raises(error, match=r"__init__ sets sold, but restore.* older code.*vars\(self\).update"):
            run(use, Tickets, verb)
    assert run(use, Mended, "query") == 1


def test_error_names_the_attribute_that_an_old_snapshot_has_instead_of_a_renamed_one(tmp_path: Path) -> None:
    class Old(StateMachine):
        signature = "Tickets"

        def apply(self, command: Any, ctx: Any) -> None:
            self.issued = 7

    class Converted(Tickets):
        signature = "Tickets"

        def restore(self, data: Any) -> None:
            self.sold = data.get("issued", data.get("sold"))

    async def use(machine: Any, verb: str) -> Any:
        config, path = ConsensusConfig(snapshot_every=1), tmp_path / "a.db"
        async with Cluster(1, machine=machine, config=config, storage=lambda peer: SqliteLog(path)) as cluster:
            return (await getattr(cluster["a"].group, verb)(1)).result

    run(use, Old, "execute")
    with pytest.raises(QueryError, match=r"__init__ sets sold, .* has issued instead.* converts the older") as raised:
        run(use, Tickets, "query")
    assert "vars(self).update" not in str(raised.value), "that advice would lose the value"
    assert run(use, Converted, "query") == 7


def with_a_check(cluster: Cluster) -> Any:
    @cluster.on_each_peer
    async def app(group: Any) -> None:
        pass

    return lambda: cluster["a"].alive


@pytest.mark.parametrize("check_by", [{"settled": lambda nodes: True}, {"setup": with_a_check}])
def test_a_storm_without_invariants_gets_no_warning_if_it_has_another_check(check_by: dict[str, Any]) -> None:
    assert storm(0, node=OneServer, requests=requests, peers=1, seconds=1, faults=[], **check_by)


def test_check_for_a_write_only_workload_is_skipped_if_the_recording_was_trimmed() -> None:
    given: dict[str, Any] = {"machine": KeyValue, "invariants": invariants, "peers": 1, "seconds": 2}
    found = storm(0, commands=lambda random: KeyValue.Put("x", "1"), **given)
    assert only_writes(found.plan, found.cluster, None)
    found.cluster.recorder.keep_rows = len(found.cluster.recorder.rows) - 1
    found.cluster.recorder.trim()
    assert not only_writes(found.plan, found.cluster, None)
