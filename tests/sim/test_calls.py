"""Tests that recorded calls are decoded into the arguments with which they were made."""

from groupkit import Cluster, Counter, textbook
from groupkit.sim import calls
from tests.helpers import virtual


def details_of(cluster):
    return [call.details for call in calls.calls_in(cluster.recorder.inputs) if call.verb != "wake"]


@virtual
async def test_calls_to_raft_have_their_arguments_by_name_even_if_the_peer_is_down():
    cluster, command, query = Cluster(3, machine=Counter), Counter.Increment(2), Counter.Value()
    cluster.client(peer="b", rate=2, reads=0.5, commands=[command]).stop()
    cluster.add_peer("x")
    cluster.at(2, "cut", "a", "b")
    cluster.link("a", "c").loss = 0.5
    cluster.kill("c")
    cluster["a"].group.execute(command, timeout=3).cancel()
    cluster["a"].group.transfer_leadership("b").cancel()
    cluster["c"].group.query(query, "weak").exception()

    client, stop, added, scheduled, link, kill, write, transfer, read = details_of(cluster)
    assert (client.peer, client.rate, client.reads, client.commands) == ("b", 2, 0.5, (command,))
    assert (stop.number, added.name, added.place, kill) == (client.number, "x", None, None)
    assert (scheduled.delay, scheduled.fault.target, scheduled.fault.ends) == (2, "a", ("a", "b"))
    assert (link.source, link.destination, link.setting, link.value) == ("a", "c", "loss", 0.5)
    assert (write.peer, write.method, list(write.commands), write.timeout) == ("a", "execute", [command], 3)
    assert (transfer.peer, transfer.target, transfer.timeout) == ("a", "b", None)
    assert (read.peer, read.query, read.consistency) == ("c", query, "weak")
    assert list(calls.offline_queries(cluster.recorder.inputs)) == [(0, read)]
    assert [call.as_input() for call in calls.calls_in(cluster.recorder.inputs)] == cluster.recorder.inputs


@virtual
async def test_request_to_a_node_has_its_key_timeout_and_client():
    cluster = Cluster(3, node=textbook.Raft)
    for options in {}, {"timeout": 2}, {"key": 7, "client": "ann"}:
        cluster["a"].request(5, **options).cancel()
    found = [(request.value, request.key, request.timeout, request.client) for request in details_of(cluster)]
    assert found == [(5, None, None, None), (5, None, 2, None), (5, 7, None, "ann")]


def test_damaged_call_has_no_details():
    assert calls.decoded("query", ("a",)) is calls.decoded("offline", ()) is calls.decoded("at", (1,)) is None


def test_replacing_a_field_adds_no_omitted_argument():
    assert calls.replaced("offline", ("query", "a", 1, "strong"), consistency="weak") == ("query", "a", 1, "weak")
