"""Tests that a request which reuses a key is a new operation in the history, unless it is a retry.

The expected history is what the client itself sent and received.
"""

from itertools import permutations
from random import Random
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Node, check
from tests.helpers import virtual


class Store(Node):
    """A register. If ``once`` is true, it responds to a known key from its cache."""

    def __init__(self, once=False):
        self.once, self.value, self.answers = once, None, {}

    def on_client_request(self, request, call):
        if not (self.once and request in self.answers):
            if call[0] == "write":
                self.value = call[1]
            self.answers[request] = self.value if call[0] == "read" else None
        self.answer(request, self.answers[request])


class Proxy(Node):
    """A node that acts as a client. It sends the requests that it receives, and returns the first response."""

    def on_client_request(self, request, calls):
        self.request = request
        for key, call in calls:
            self.send_request("s", call, key=key)

    def on_answer(self, sender, key, result):
        self.answer(self.request, result)


async def ask(cluster, by_node, key, call):
    return await (cluster["x"].request([(key, call)]) if by_node else cluster["s"].request(call, key=key))


def history_of(cluster, by_node):
    return [one for one in cluster.history() if one.client == ("x" if by_node else "client")]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("by_node", [False, True])
@pytest.mark.parametrize("once", [False, True])
@virtual
async def test_client_history_matches_the_responses_even_if_the_client_reuses_its_idempotency_keys(by_node, once):
    for seed in range(8):
        random, seen = Random(seed), []
        cluster = Cluster({"s": lambda: Store(once), "x": Proxy})
        for life in range(random.randint(2, 3)):
            calls = [("write", life), *random.choices([("read",), ("write", 9)], k=2), ("read",)]
            for key, call in enumerate(calls):
                answers = [await ask(cluster, by_node, key, call) for _ in range(random.randint(1, 2))]
                seen.append((call, answers[0]))
        assert [(one.input, one.output) for one in history_of(cluster, by_node)] == seen
        assert once or check.linearizable(history_of(cluster, by_node), check.RegisterModel)


@virtual
async def test_different_pending_requests_with_the_same_key_each_get_their_own_response():
    cluster = Cluster({"s": Store, "x": Proxy})
    await cluster["x"].request([(1, ("write", 5)), (1, ("read",)), (1, ("write", 6))])
    await cluster.clock.advance(1)
    assert [(one.output, one.ret is not None) for one in history_of(cluster, True)] == [
        (None, True),
        (5, True),
        (None, True),
    ]


@virtual
async def test_retried_request_that_differs_only_in_its_attempt_label_is_one_operation_in_the_history():
    class Slow(Node):
        def __init__(self):
            self.total, self.results = 0, {}

        def on_client_request(self, request, call):
            if request not in self.results:
                self.total = self.results[request] = self.total + 1
            if call != ("add", "first try"):
                self.answer(request, self.results[request])

    model = SimpleNamespace(init=lambda: 0, step=lambda total, call, result: (result in (None, total + 1), total + 1))
    cluster = Cluster(1, node=Slow, invariants=[check.Linearizable(model)])
    first = cluster["a"].request(("add", "first try"), key="k")
    assert await cluster["a"].request(("add",)) == 2
    await cluster.clock.advance(1)
    assert await cluster["a"].request(("add", "second try"), key="k") == 1
    assert await cluster["a"].request(("add",), key="other") == 3
    assert await cluster["a"].request(("add", "once more"), key="other") == 3
    assert len(cluster.history()) == 3 and not cluster.violations and first.cancel()
    await cluster["a"].request(("add", "a new request"), key="k")
    assert len(cluster.history()) == 4 and cluster.violations


@virtual
async def test_pending_increment_resent_with_the_same_key_and_a_higher_number_is_one_operation_in_the_history():
    cluster = Cluster({"s": Store, "x": Proxy})
    await cluster["x"].request([(1, ("inc", 1)), (1, ("inc", 2))])
    assert len(history_of(cluster, True)) == 1


@virtual
async def test_earlier_request_resent_with_a_higher_attempt_count_is_not_a_new_operation_in_the_history():
    cluster = Cluster({"s": lambda: Store(once=True)})
    for key, tries in (1, 1), (2, 1), (1, 2):
        await cluster["s"].request(("add", {"try": tries}), key=key)
    assert len(cluster.history()) == 2


STORE_CALLS = ("get", "x"), ("put", "x", 1), ("append", "x", "a"), ("delete", "x"), ("cas", "x", 1, 2)


@pytest.mark.further
@pytest.mark.parametrize("by_node", [False, True])
@virtual
async def test_different_requests_with_one_idempotency_key_are_two_operations_unless_they_look_like_a_retry(by_node):
    retries = [(("append", "item", 1), ("append", "item", 2)), (("cas", 1, 2, 1), ("cas", 1, 2, 2))]
    for pair in [*permutations(STORE_CALLS, 2), *retries]:
        cluster = Cluster({"s": lambda: Store(once=True), "x": Proxy})
        for call in pair:
            await ask(cluster, by_node, "key", call)
        assert len(history_of(cluster, by_node)) == (1 if pair in retries else 2), pair
