"""Tests ``cluster.client()``, and that ``commands()`` and ``history()`` list the requests that failed.

Forks of runs with clients are tested in ``replays/``.
"""

from contextlib import suppress
from random import Random

import pytest

from groupkit import (
    ApplyFailed,
    Cluster,
    CommandError,
    ConsensusConfig,
    Counter,
    KeyValue,
    Node,
    NoOp,
    Register,
    StateMachine,
    Timeline,
    check,
    textbook,
)
from tests.helpers import INC, led, others, virtual


@pytest.mark.further(main=1)
@pytest.mark.parametrize("machine", [Counter, KeyValue, NoOp, Register])
@virtual
async def test_load_client_pauses_for_its_interval_after_each_committed_write_until_it_is_stopped(machine):
    cluster = Cluster(3, machine=machine)
    client, other = cluster.client(every=0.5), cluster.client(peer=cluster["c"])
    assert cluster.clients == [client, other] and (client.peer, other.peer) == ("a", "c")
    await cluster.clock.sleep(6)
    client.stop(), client.stop()
    await cluster.clock.sleep(2)
    writes = cluster.timeline.commands().query("origin == 'a'")
    assert set(writes.outcome) == {"committed"} and 5.4 < writes.submitted.max() < 6
    assert (writes.submitted.shift(-1) - writes.committed).dropna().tolist() == pytest.approx([0.5] * (len(writes) - 1))
    assert cluster.clients == [other] and not client.running and "stopped" in repr(client)
    with cluster.client() as third:
        assert third.running
    assert not third.running
    await cluster.close()
    other.stop()
    assert cluster.clients == []


@pytest.mark.further(main=3)
@pytest.mark.parametrize("fault", ["kill", "freeze", "isolate"])
@pytest.mark.parametrize("options", [{"machine": Register}, {"node": textbook.Raft}], ids=["Raft", "nodes"])
@virtual
async def test_client_switches_away_from_a_failed_peer_unless_it_is_pinned_to_it(fault, options):
    cluster = Cluster(3, seed=1, **options)
    client = cluster.client()
    await cluster.clock.sleep(4)
    failed = client.peer
    staying = cluster.client(peer=failed)
    getattr(cluster, fault)(failed)
    await cluster.clock.sleep(8)
    late = cluster.timeline.commands().query("submitted > 4.1")
    assert staying.peer == failed != client.peer and len(late.query("origin == @failed")) >= 2
    assert late.query("origin == @failed").latency.isna().all() and late.latency.count() > 10


@pytest.mark.parametrize("seed", [0, 1, *[pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 12)]])
@virtual
async def test_client_repeats_no_write_and_its_outcomes_match_the_log_under_random_faults(seed):
    cluster = Cluster(3, machine=Register, seed=seed)
    client = cluster.client(timeout=Random(seed).choice([0.02, 0.5, None]))
    cluster.random_faults(seed)
    await cluster.clock.sleep(30)
    client.stop(), cluster.recover()
    await cluster.clock.sleep(15)
    logged = [repr(command) for _, command in cluster[cluster.leader()].node.log if repr(command) != "BLANK"]
    writes = cluster.timeline.commands().set_index("command").outcome
    assert writes.index.is_unique and len(logged) == len(set(logged)) and "pending" not in set(writes)
    assert set(writes[writes == "committed"].index) <= set(logged)
    assert set(writes[logged]) <= {"committed", "unknown"}
    history = cluster.history(failed=True)
    assert [f"Register.Write(value={one.input[1]})" for one in history] == writes.index.tolist()


@virtual
async def test_default_client_timeout_depends_on_the_election_timeout():
    cluster = Cluster(3, config=ConsensusConfig(election_timeout=0.75, election_timeout_jitter=0.25))
    cluster.freeze("a")
    cluster.client()
    await cluster.clock.sleep(2)
    first, second = cluster.timeline.commands().head(2).itertuples()
    assert (first.reason, second.origin, second.submitted) == ("no_answer", "b", pytest.approx(1.5 + 0.2))
    assert first.waited == pytest.approx(1.5)


@virtual
async def test_client_avoids_a_peer_that_has_left_the_group_unless_it_is_pinned_to_it():
    cluster, leader = await led(3)
    gone = others(cluster, leader)[0]
    cluster.client(peer=gone), cluster.client()
    cluster[gone].group.leave()
    await cluster.clock.sleep(1)
    outcomes = cluster.timeline.commands().groupby("origin", observed=True).outcome.agg(set)
    assert outcomes.pop(gone) == {"offline"} and "committed" in outcomes.item()


class Bank(StateMachine):
    def apply(self, command, ctx):
        command.append("changed")


class Silent(Node):
    pass


class Even(Node):
    def on_client_request(self, request, value):
        if value % 2:
            self.refuse(request, "odd")
        elif value:
            self.answer(request, value)


@virtual
async def test_client_refuses_invalid_arguments_without_starting():
    counter, bank, mixed = Cluster(3, machine=Counter), Cluster(1, machine=Bank), Cluster({"a": Silent, "b": Even})
    for call, error, text in [
        (lambda: counter.client(0), ValueError, "every is a finite number of seconds, more than 0"),
        (lambda: counter.client(1e-9), ValueError, "every must be at least 0.000001 seconds"),
        (lambda: counter.client(timeout=-1), ValueError, "timeout is a finite number"),
        (lambda: counter.client(peer="z"), LookupError, "'z'"),
        (lambda: counter.client(command="x"), TypeError, "Counter does not take 'x'"),
        (lambda: bank.client(command=lambda: 1), TypeError, "start a separate client for each command"),
        (bank.client, TypeError, r"no example command for Bank: give one, client\(command=...\)"),
        (mixed.client, TypeError, "no example request for Even"),
        (lambda: mixed.client(peer="a", command=2), TypeError, "Silent takes no requests"),
    ]:
        with pytest.raises(error, match=text):
            call()
    assert not any(cluster.clients or cluster.recorder.inputs for cluster in (counter, bank, mixed))
    assert mixed.client(command=2).peer == "b"


@virtual
async def test_requests_to_a_killed_peer_appear_in_commands_and_history(tmp_path):
    cluster, leader = await led(3)
    for number in range(16):
        if number == 8:
            cluster.kill(leader)
        with suppress(CommandError):
            await cluster[leader].group.execute(INC(number))
    cluster.timeline.save(tmp_path / "run")
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run")):
        assert timeline.commands().outcome.tolist() == ["committed"] * 8 + ["offline"] * 8
        assert timeline.commands().why.iloc[-1] == f"{leader} is down"
    cluster[leader].group.query(Counter.Value())
    history = cluster.history(failed=True)
    assert [one.input for one in history] == [*[("inc", number) for number in range(16)], ("value",)]
    assert [one.output for one in history[8:]] == ["offline"] * 9 and history[:8] == cluster.history()
    assert check.linearizable(history, check.CounterModel)


@virtual
async def test_apply_error_caused_by_a_client_is_raised_in_the_waiting_code():
    cluster = Cluster(3, machine=Bank)
    cluster.client(command=1)
    with pytest.raises(ApplyFailed, match="AttributeError"):
        await cluster.clock.sleep(10)


@virtual
async def test_commands_dataframe_lists_each_request_to_a_custom_node_with_its_outcome():
    cluster = Cluster(2, node=Even)
    cluster.kill("b")
    for peer, value, timeout in [("a", 2, None), ("a", 1, None), ("b", 2, None), ("a", 0, 0.5), ("a", 0, None)]:
        cluster[peer].request(value, timeout)
    await cluster.clock.sleep(1)
    writes = cluster.timeline.commands()
    assert writes.outcome.tolist() == ["answered", "refused", "offline", "unknown", "pending"]
    assert writes.why[1] == "the node refused it: 'odd'" and writes.latency.count() == 1
    assert writes.waited.tolist() == [0, 0, 0, 0.5, 1]
    assert sorted(str(one.output) for one in cluster.history(failed=True)) == [
        "2",
        "None",
        "None",
        "offline",
        "refused",
    ]


@pytest.mark.slow
@virtual
async def test_timeline_last_keeps_the_commands_that_were_pending_at_its_start(tmp_path):
    cluster = Cluster(3, machine=Counter, seed=3)
    cluster.client(), cluster.client(0.1, "c", timeout=10)
    cluster.random_faults(3)
    await cluster.clock.sleep(20)
    whole, straddling = cluster.timeline.commands().query("ident > 0").set_index("ident"), 0
    for seconds in range(1, 20, 3):
        cluster.timeline.last(seconds).save(tmp_path / "end")
        part = Timeline.load(tmp_path / "end").commands().query("ident > 0").set_index("ident")
        assert part.equals(whole.loc[part.index]) and set(whole.query("committed > 20 - @seconds").index) <= {
            *part.index
        }
        straddling += (part.submitted < 20 - seconds).sum()
    assert straddling > 1


@pytest.mark.further(main=2)
@pytest.mark.parametrize("down", ["", "b", "c", "bd"])
@virtual
async def test_a_client_whose_writes_fail_tries_the_peers_that_are_up_in_turn(down):
    cluster = Cluster(5, machine=Counter)
    for peer in "abcde":
        (cluster.kill if peer in down else cluster.freeze)(peer)
    cluster.client(every=0.1, timeout=0.1)
    await cluster.clock.sleep(2)
    up = [peer for peer in "abcde" if peer not in down]
    assert cluster.timeline.commands().origin.tolist()[:9] == (up * 3)[:9]


@virtual
async def test_row_of_a_committed_command_has_no_missing_values_with_or_without_a_client():
    cluster = Cluster(3, machine=Counter)
    await cluster["a"].group.execute(INC())
    cluster.client(every=10)
    await cluster.clock.sleep(1)
    assert cluster.timeline.commands().dropna().client.tolist() == ["", "client 1"]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_history_with_failed_requests_lists_each_request_to_a_node_once(seed):
    cluster = Cluster(3, node=textbook.Raft, seed=seed)
    cluster.client(rate=10, timeout=0.3)
    for _ in range(3):  # an isolated leader accepts requests, and refuses them once they are overwritten
        leader = await cluster.when().leader_elected()
        cluster.isolate(leader)
        cluster[leader].request(f"at {cluster.clock.now}", timeout=0.2)
        await cluster.clock.sleep(3)
        cluster.heal()
        await cluster.clock.sleep(1)
    history, asked = cluster.history(failed=True), cluster.timeline.commands()
    assert sorted(repr(one.input) for one in history) == sorted(asked.command)
    assert any(one.output == "refused" and one.ret is None for one in history)


@virtual
async def test_refused_request_between_nodes_appears_only_in_the_history_with_failed_requests():
    class Asks(Node):
        def on_start(self):
            self.send_request(self.others[0], f"from {self.id}")

        def on_client_request(self, request, value):
            self.refuse(request, "no")

        def on_refusal(self, sender, key, value):
            pass

    cluster = Cluster(2, node=Asks)
    await cluster.clock.sleep(1)
    failed = {(one.client, one.input, one.output) for one in cluster.history(failed=True)}
    assert not cluster.history() and failed == {("a", "from a", "refused"), ("b", "from b", "refused")}
