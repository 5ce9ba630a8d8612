"""Tests of behaviour that ``explore`` could overlook, such as the order of a set or the state while a peer is down.

For each protocol, the search must find the violation, reject the protocol, or report what it has not tried.
"""

from functools import partial
from typing import NamedTuple

import numpy as np
import pytest

from groupkit import Node, Stepping, explore
from tests.helpers import unwrapped
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

search = partial(explore, progress=False)


class Collects(Node):
    """Peer a receives two values, in one message or in two, and chooses one as soon as it has both."""

    def __init__(self, choose, together, clears):
        self.choose, self.together, self.clears = choose, together, clears
        self.votes, self.value = set(), None

    def on_start(self):
        if self.together and self.id == "b":
            self.send("a", "vote", values=["b", "c"])
        elif not self.together and self.id != "a":
            self.send("a", "vote", values=[self.id])

    def on_vote(self, sender, values):
        self.votes.update(values)
        if len(self.votes) == 2:
            self.value = self.choose(self.votes)
            if self.clears:
                self.votes = set()


def last_of(votes):
    *_, last = votes
    return last


@pytest.mark.parametrize(("together", "clears"), [(False, False), (False, True), (True, False)])
def test_explore_rejects_dependence_on_the_order_of_a_set_filled_in_the_same_event(together, clears):
    for forbidden in "bc":
        checks = [lambda nodes, forbidden=forbidden: nodes["a"].value != forbidden]
        for choose in (last_of, partial(max, key=len)):
            with pytest.raises(TypeError, match="Collects depends on the order of a set"):
                search(partial(Collects, choose, together, clears), invariants=checks)
        assert bool(search(partial(Collects, min, together, clears), invariants=checks)) == (forbidden == "c")


def test_explore_gives_up_if_a_handler_uses_numpy_random():
    class Draws(Node):
        def on_client_request(self, request, value):
            np.random.random()

    assert_no_verdict(search(Draws, requests={"a": "go"}), r"the module numpy\.random was used")


def test_explore_gives_up_if_a_node_reuses_a_request_key():
    class Forgets(Node):
        def on_start(self):
            self.calls = [("read",), ("write", 1)] if self.id == "a" else []
            self.on_answer(None, None, None)

        def on_answer(self, sender, key, result):
            if self.calls:
                self.send_request("b", self.calls.pop(), key=1)

        def on_client_request(self, request, call):
            self.answer(request, None)

    assert_no_verdict(
        search(Forgets, 2, invariants=[lambda nodes, history: len(history) < 2]),
        "the key of an earlier one counts as a retry",
    )


class Greets(Node):
    def on_start(self):
        if self.id == "a":
            self.send("b", "hello")

    def on_hello(self, sender):
        pass


def test_explore_checks_invariants_on_each_set_of_in_flight_messages_while_a_peer_is_down():
    def busy_without_c(nodes, messages):
        return "c" in nodes or len(messages) > 0

    result = search(Greets, invariants=[busy_without_c], down=1, settled=lambda nodes: True)
    assert (result.verdict, len(result.steps)) == ("broken", 2)


def test_explore_gives_working_advice_if_an_invariant_fails_only_because_a_peer_is_down():
    def all_there(nodes):
        return [node.id for node in nodes] == ["a", "b", "c"]

    result = search(Greets, invariants=[all_there], down=1, settled=lambda nodes: True)
    assert "a is missing from nodes" in unwrapped(result) and "if len(nodes) < 3: return True" in unwrapped(result)
    assert search(
        Greets, invariants=[lambda nodes: len(nodes) < 3 or all_there(nodes)], down=1, settled=lambda nodes: True
    )
    assert "is missing from nodes" not in unwrapped(search(Greets, down=1, settled=all_there))


def test_stepping_restores_the_state_of_an_invariant_that_raises_an_exception():
    class Setter(Node):
        value = 0

        def on_client_request(self, request, value):
            self.value = value

    class Rising:
        last = 0

        def __call__(self, nodes):
            before, self.last = self.last, nodes["a"].value
            return self.last >= before

    play = Stepping(Setter, 1, requests=[("a", None), ("a", 1)], invariants=[Rising()])
    with pytest.raises(TypeError):
        play.take("a client asks a for None")
    play.take("a client asks a for 1")
    assert (len(play.steps), play.violation) == (1, "")


@pytest.mark.parametrize("store", [list, lambda votes: {"all": [[vote] for vote in votes]}])
def test_explore_tries_one_order_of_a_list_built_from_a_set_and_says_so(store):
    assumed = "Collects stores a list in the order of a set, and only one order was tried"
    result = search(partial(Collects, store, False, False), invariants=[lambda nodes: len(nodes["a"].votes) < 3])
    assert result and f"assumed: {assumed}" in unwrapped(result)
    assert not search(partial(Collects, store, False, False), invariants=[lambda nodes: not nodes["a"].value])
    assert assumed not in unwrapped(search(partial(Collects, sorted, False, False)))


@pytest.mark.parametrize("store", [tuple, "".join, lambda votes: list(votes)[:1], lambda votes: [*votes, *votes][1:]])
def test_explore_rejects_other_values_that_depend_on_the_order_of_a_set(store):
    with pytest.raises(TypeError, match="Collects depends on the order of a set"):
        search(partial(Collects, store, False, False))


def test_explore_rejects_sending_a_list_built_from_a_set():
    class Sends(Collects):
        def on_vote(self, sender, values):
            super().on_vote(sender, values)
            if self.value:
                self.send("b", "all", values=self.value)

        def on_all(self, sender, values):
            pass

    with pytest.raises(TypeError, match="Sends depends on the order of a set"):
        search(partial(Sends, list, False, False))


class Ballot(NamedTuple):
    number: int
    peer: str


NO_BALLOT = Ballot(0, "")


def test_global_named_tuple_keeps_its_identity_in_explore():
    class Acceptor(Node):
        def __init__(self):
            self.promised, self.was_first = NO_BALLOT, False

        def on_client_request(self, request, value):
            self.was_first = self.promised is NO_BALLOT

    assert not search(Acceptor, requests={"a": 1}, invariants=[lambda nodes: not nodes["a"].was_first])


def test_explore_accepts_one_named_tuple_in_two_durable_attributes():
    class Acceptor(Node):
        durable = ("promised", "accepted")

        def __init__(self):
            self.promised = self.accepted = self.seen = None

        def on_client_request(self, request, value):
            self.send(self.peers, "accept", ballot=Ballot(1, self.id))

        def on_accept(self, sender, ballot):
            self.promised = self.accepted = ballot
            self.seen = {"a", "b"}

    assert search(Acceptor, requests={"a": 1}, crashes=1)
