"""Tests client requests to ``Node`` protocols, from cells and from other nodes: keys, forwarding and the history.

The expected values follow from the code of the small protocols in this file.
"""

from __future__ import annotations

import asyncio

import pytest

from groupkit import Cluster, Node, NodeFailed, Offline, OutcomeUnknown, Refused
from tests.helpers import virtual


class Store(Node):
    """Peer a keeps a sum and applies each request only once. The other peers forward requests to it.

    The request "no" is refused, "fail" raises an exception, and "never" is not answered.
    """

    durable = ("value", "answers")

    def __init__(self):
        self.value = 0
        self.answers = {}
        self.asked = []

    def on_client_request(self, request, value):
        self.asked.append((request.client, request.key, value))
        if value == "no":
            self.refuse(request, {"why": "I was told to"})
        elif value == "fail":
            raise ValueError("as asked")
        elif self.id != "a":
            self.forward(request, "a")
        elif value != "never":
            self.after(0.1, self.add, request)

    def add(self, request):
        name = (request.client, request.key)
        if name not in self.answers:
            self.value += request.value
            self.answers[name] = self.value
        self.answer(request, self.answers[name])


@virtual
async def test_request_returns_the_response_or_raises_refused_outcome_unknown_or_offline() -> None:
    cluster = Cluster(3, node=Store)
    assert await cluster["a"].request(5) == 5 and cluster.clock.now == 0.1
    with pytest.raises(Refused, match=r"^a refused 'no': {'why': 'I was told to'}$") as refused:
        await cluster["a"].request("no")
    assert refused.value.reason == {"why": "I was told to"} and refused.value.commands == ("no",)
    with pytest.raises(OutcomeUnknown, match=r"^the request 'never' was not answered within 3 virtual seconds$"):
        await cluster["a"].request("never", timeout=3)
    waiting = cluster["a"].request(7)
    cluster.kill("a")
    with pytest.raises(
        OutcomeUnknown, match=r"^the request 7 was not answered: a was killed\. It may have taken effect$"
    ):
        await waiting
    with pytest.raises(Offline, match=r"^a is down, so 7 was not asked: restart it, or ask another peer$"):
        await cluster["a"].request(7)
    assert [(one.input, one.ret is None, one.output) for one in cluster.history()] == [
        (5, False, 5),
        ("never", True, None),
        (7, True, None),
    ]


@virtual
async def test_request_to_a_frozen_peer_is_answered_after_the_thaw() -> None:
    cluster = Cluster(1, node=Store)
    cluster.freeze("a")
    cluster.at(2, "thaw", "a")
    assert await cluster["a"].request(5) == 5 and cluster.clock.now == 2.1


@virtual
async def test_request_and_response_are_copied_and_a_request_must_be_plain_data() -> None:
    class Keeper(Node):
        def __init__(self):
            self.kept = []

        def on_client_request(self, request, value):
            self.kept = value
            self.answer(request, value)
            value.append("kept")

    cluster = Cluster(1, node=Keeper)
    value = [(1, 2)]
    answer = await cluster["a"].request(value)
    answer.append("mine")
    value.append("mine")
    assert cluster["a"].node.kept == [(1, 2), "kept"] and answer == [(1, 2), "mine"]
    with pytest.raises(TypeError, match=r"the request is not plain data but function"):
        cluster["a"].request(print_nothing)


def print_nothing() -> None: ...


@virtual
async def test_forwarded_request_is_one_operation_and_its_outcome_is_unknown_if_the_target_is_down() -> None:
    cluster = Cluster(3, node=Store)
    assert await asyncio.gather(cluster["b"].request(1), cluster["c"].request(2)) in ([1, 3], [3, 2])
    assert [one.client for one in cluster.history()] == ["client", "client"]
    cluster.kill("a")
    with pytest.raises(
        OutcomeUnknown, match=r"^the request 4 was not answered: a went down\. It may have taken effect$"
    ):
        await cluster["b"].request(4)


@virtual
async def test_forwarded_request_is_answered_even_if_the_forwarding_peer_is_killed() -> None:
    cluster = Cluster(2, node=Store)
    waiting = cluster["b"].request(4)
    cluster.kill("b")
    assert await waiting == 4


@virtual
async def test_retry_with_the_same_request_key_is_one_operation_in_the_history() -> None:
    cluster = Cluster(2, node=Store)
    with pytest.raises(OutcomeUnknown):
        await cluster["a"].request(5, key="k", timeout=0.05)
    assert await cluster["b"].request(5, key="k") == 5
    assert await cluster["a"].request(5, key=("other", 1)) == 10
    assert cluster["a"].node.value == 10
    with pytest.raises(TypeError, match=r"^the key of a request is text, a number or a tuple of them, not \[1\]$"):
        cluster["a"].request(5, key=[1])
    assert [(one.call, one.output) for one in cluster.history()] == [(0.0, 5), (pytest.approx(0.16, abs=0.01), 10)]


@virtual
async def test_handler_exception_fails_pending_and_later_requests_until_the_peer_restarts() -> None:
    cluster = Cluster(2, node=Store)
    waiting = cluster["a"].request(5)
    for value in ("fail", 6):
        with pytest.raises(NodeFailed, match=r"^a has stopped: Store.on_client_request raised ValueError: as asked$"):
            await cluster["a"].request(value)
    with pytest.raises(NodeFailed):
        await waiting
    await cluster.clock.advance(1)  # the requests have already raised the failure, so this call does not
    cluster.restart("a")
    assert await cluster["a"].request(6) == 6


# -- nodes as clients


class Client(Node):
    def __init__(self):
        self.replies = []

    def on_start(self):
        self.keys = [self.send_request("a", 1), self.send_request("b", 2, key="mine"), self.send_request("a", "no")]

    def on_answer(self, sender, key, result):
        self.replies.append((sender, key, result))

    def on_refusal(self, sender, key, reason):
        self.replies.append((sender, key, reason["why"]))


@virtual
async def test_node_that_calls_send_request_receives_responses_and_refusals() -> None:
    cluster = Cluster({"store": {"a": Store, "b": Store}, "clients": {"x": Client}})
    await cluster.clock.advance(1)
    node = cluster["x"].node
    assert node.keys[1] == "mine" and len(set(node.keys)) == 3
    assert sorted(reply[1:] for reply in node.replies) == sorted(
        [(node.keys[0], 1), ("mine", 3), (node.keys[2], "I was told to")]
    )
    assert {sender for sender, _, _ in node.replies} == {"a"}, "who answers is the sender, also of a forwarded request"
    assert cluster["a"].node.asked[0] == ("x", node.keys[0], 1)
    assert [(one.client, one.input, one.output) for one in cluster.history()] == [("x", 1, 1), ("x", 2, 3)]


@virtual
async def test_lost_send_request_is_not_retried_and_stays_pending_in_the_history() -> None:
    cluster = Cluster({"a": Store, "x": Client, "b": Store})
    cluster.cut("x", "a", one_way=True)
    await cluster.clock.advance(1)
    assert [reply[1] for reply in cluster["x"].node.replies] == ["mine"]
    assert [(one.input, one.ret is None) for one in cluster.history()] == [(1, True), (2, False), ("no", True)]


@virtual
async def test_unanswered_retry_of_a_refused_request_is_pending_in_the_history() -> None:
    """Duplicates of the refused request must not hide a later attempt with the same key."""

    class Picky(Node):
        def __init__(self):
            self.ready = False

        def on_start(self):
            self.after(1, self.open)

        def open(self):
            self.ready = True

        def on_client_request(self, request, value):
            if not self.ready:
                self.refuse(request, "not yet")

    class Stubborn(Node):
        def on_start(self):
            self.send_request("a", "x", key=1)
            self.after(2, self.on_start)

    cluster = Cluster({"a": Picky, "client": Stubborn})
    cluster.link("client", "a").duplicate = 1
    await cluster.clock.advance(1)
    assert not cluster.history(), "it was only refused"
    await cluster.clock.advance(2)
    assert [(one.client, one.ret) for one in cluster.history()] == [("client", None)]


class ReplacesItsLog(Node):
    durable = ("log",)

    def __init__(self):
        self.log = []

    def on_client_request(self, request, value):
        self.log = list(value)
        self.answer(request, None)


@virtual
async def test_durable_log_that_is_truncated_and_extended_in_one_handler_survives_a_restart() -> None:
    cluster = Cluster(1, node=ReplacesItsLog)
    await cluster["a"].request([1, 2])
    await cluster["a"].request([1, 3, 4])
    cluster.kill("a")
    cluster.restart("a")
    await cluster.when().holds(lambda nodes: nodes["a"].log == [1, 3, 4], timeout=1)


@virtual
async def test_a_node_that_changes_the_result_of_its_request_does_not_change_the_history():
    class Reader(Node):
        def on_start(self):
            self.send_request("a", "read")

        def on_client_request(self, request, value):
            self.answer(request, ["old"])

        def on_answer(self, sender, key, result):
            result.append("new")

    cluster = Cluster(2, node=Reader)
    await cluster.clock.advance(1)
    assert [operation.output for operation in cluster.history()] == [["old"], ["old"]]


@virtual
async def test_a_node_that_changes_the_value_of_a_request_does_not_change_the_history():
    class Taker(Node):
        def on_client_request(self, request, value):
            self.answer(request, request.value.pop())

    cluster = Cluster(1, node=Taker)
    assert await cluster["a"].request(["write", 1]) == 1
    assert [operation.input for operation in cluster.history()] == [["write", 1]]
