"""Tests waiting on a cluster of ``Node`` classes: conditions, invariants, handler exceptions and leaders.

Most tests use a node that counts seconds, so the expected times can be read from the scenario.
"""

from __future__ import annotations

import asyncio
import math
import threading
import traceback
from typing import Any

import pytest

from groupkit import Cluster, Counter, Node, NodeFailed, SafetyViolated, UnknownPeer, run
from groupkit.textbook import Raft
from tests.helpers import virtual


class Count(Node):
    """Counts seconds, and broadcasts a message when the count reaches 3."""

    shows = ("seconds",)

    def __init__(self):
        self.seconds = 0

    def on_start(self):
        self.after(1, self.tick)

    def tick(self):
        self.seconds += 1
        self.after(1, self.tick)
        if self.seconds == 3:
            self.broadcast("three")

    def on_three(self, sender): ...


# -- conditions


@virtual
async def test_awaited_custom_condition_is_checked_immediately_and_after_each_event_or_fault() -> None:
    cluster = Cluster(3, node=Count)
    await cluster.when().holds(lambda nodes: nodes[0].seconds == 0 and len(nodes) == 3)
    assert cluster.clock.now == 0
    later = cluster.when().holds(lambda nodes: nodes["b"].seconds == 2)
    await cluster.when().holds(lambda nodes: [node.id for node in nodes if node.seconds == 3] == ["a"])
    assert cluster.clock.now == 3 and later.done()
    down = cluster.when().holds(lambda nodes: len(nodes) == 2)
    cluster.kill("c")
    assert down.done(), "a fault counts as an event"
    with pytest.raises(TimeoutError, match=r"^holds\(.*\) of the cluster: nothing within 5 virtual seconds"):
        await cluster.when().holds(lambda nodes: False, timeout=5)


@virtual
async def test_awaited_custom_condition_keeps_waiting_if_it_reads_a_dead_peer_but_raises_other_errors() -> None:
    cluster = Cluster(2, node=Count)
    cluster.kill("b")
    cluster.at(5, "restart", "b")
    await cluster.when().holds(lambda nodes: nodes["b"].seconds == 0 or nodes["b"].seconds > 0)
    assert cluster.clock.now == 5
    cluster.kill("a")
    cluster.at(5, "restart", "a")
    await cluster.when().holds(lambda nodes: nodes[1].id == "b")
    assert cluster.clock.now == 10
    with pytest.raises(UnknownPeer, match=r"^there is no peer 'boss' here; the peers are: a, b$"):
        await cluster.when().holds(lambda nodes: nodes["boss"].seconds)
    with pytest.raises(AttributeError, match=r"no attribute 'second'"):
        await cluster.when().holds(lambda nodes: nodes[0].second)


@virtual
async def test_waiting_for_a_custom_condition_rejects_a_predicate_that_sends_messages_or_is_async() -> None:
    cluster = Cluster(2, node=Count)
    with pytest.raises(RuntimeError, match=r"possible only in a handler of a: conditions and invariants only read"):
        await cluster.when().holds(lambda nodes: nodes[0].broadcast("three"))

    async def ready(nodes: Any) -> bool:
        return True

    with pytest.raises(TypeError, match=r"a plain function of the nodes: write def ready\(nodes\), without async"):
        cluster.when().holds(ready)


@virtual
async def test_custom_conditions_and_node_state_inspection_work_with_the_built_in_raft() -> None:
    cluster = Cluster(3, machine=Counter)
    await cluster.when().holds(lambda nodes: sum(node.role == "leader" for node in nodes) == 1)
    leader = await cluster.when().leader_elected()
    await cluster[leader].group.execute(Counter.Increment(3))
    await cluster.when().holds(lambda nodes: all(node.machine.value == 3 for node in nodes))
    node = cluster["a"].node
    assert node.log == [(node.term, Counter.Increment(3))] and (node.id, node.committed) == ("a", 1)
    assert node.leader == leader and node.machine.value == 3
    cluster.kill("a")
    with pytest.raises(TimeoutError):
        await cluster.when().holds(lambda nodes: nodes["a"].term, timeout=1)


@virtual
async def test_node_attribute_of_a_peer_is_a_read_only_copy_with_working_methods_and_properties() -> None:
    class Shelf(Count):
        limit = 5

        def __init__(self):
            super().__init__()
            self.books = [1]

        @property
        def full(self):
            return len(self.books) >= self.limit

        def room(self, more):
            return self.limit - len(self.books) - more

        def add(self):
            self.books = [*self.books, 2]

    cluster = Cluster(1, node=Shelf)
    node = cluster["a"].node
    node.books.append(2)
    assert cluster["a"].node.books == [1] and node.limit == 5 and not node.full and node.room(1) == 2
    with pytest.raises(
        AttributeError, match=r"^this is a copy of <Shelf a>, taken when you asked: setting books would"
    ):
        node.books = []
    with pytest.raises(AttributeError, match=r"setting books would do nothing"):
        node.add()
    with pytest.raises(AttributeError, match=r"^<Shelf a> has no shelves: this is a copy of its attributes$"):
        node.shelves
    assert repr(node).startswith("<<Shelf a>: id='a', ") and "books=[1, 2]" in repr(node)


# -- invariants


def below_three(nodes):
    return all(node.seconds < 3 for node in nodes)


@pytest.mark.further
@virtual
async def test_violation_of_a_node_invariant_has_its_time_text_timeline_and_events() -> None:
    cluster = Cluster(2, node=Count, invariants=[below_three])
    await cluster.clock.advance(10)
    (violation,) = cluster.violations
    assert (violation.property, violation.time) == ("below_three", 3.0)
    assert violation.text == "below_three does not hold"
    assert str(violation) == "below_three violated at 3.000 s: below_three does not hold"
    assert violation.timeline.end == 3.0
    assert "below_three violated" in [text.get_text() for text in violation.plot().texts]
    assert [(event.time, event.peer, event.text) for event in violation.events[-3:]] == [
        (2.0, "a", "a has seconds=2"),
        (2.0, "b", "b has seconds=2"),
        (3.0, "a", "a has seconds=3"),
    ]


@virtual
async def test_invariants_can_keep_state_raise_assertion_error_and_take_messages_or_history() -> None:
    class Memory:
        """An invariant that remembers: seconds never go back."""

        def __init__(self):
            self.most = 0

        def __call__(self, nodes):
            newest = max(node.seconds for node in nodes)
            if newest < self.most:
                raise AssertionError(f"{newest} after {self.most}")
            self.most = newest

    seen = []

    def no_message_from_b(nodes, messages):
        seen.extend((one.src, one.dst, one.kind, one.fields) for one in messages)
        return not any(one.src == "b" for one in messages)

    def nobody_asks(nodes, history):
        return not history

    class Answering(Count):
        def on_client_request(self, request, value):
            self.answer(request)

    checks = [Memory(), no_message_from_b, nobody_asks]
    cluster = Cluster(2, node=Answering, invariants=checks)
    await cluster.clock.advance(3.5)
    cluster["a"].request(5)
    cluster.kill("a")
    cluster.kill("b")  # invariants are not checked while all peers are down
    cluster.restart("a")
    found = [(violation.property, violation.text) for violation in cluster.violations]
    assert found == [
        ("no_message_from_b", "no_message_from_b does not hold"),
        ("nobody_asks", "nobody_asks does not hold"),
        ("Memory", "Memory does not hold: 0 after 3"),
    ]
    assert seen[0] == ("a", "b", "three", {})


@virtual
async def test_invariant_that_reads_the_state_of_a_killed_peer_raises_but_reports_no_violation() -> None:
    cluster = Cluster(2, node=Count, invariants=[lambda nodes: nodes["b"].seconds == 0])
    cluster.kill("b")
    with pytest.raises(RuntimeError, match='"b" in nodes'):
        await cluster.clock.advance(3)
    assert not cluster.violations


@virtual
async def test_strict_cluster_of_nodes_raises_safety_violated_from_a_wait() -> None:
    cluster = Cluster(2, node=Count, invariants=[below_three], strict=True)
    with pytest.raises(SafetyViolated, match=r"below_three") as caught:
        await cluster.when().holds(lambda nodes: False)
    assert cluster.clock.now == 3 and caught.value.violation == cluster.violations[0]
    at_once = Cluster(2, node=Count, invariants=[lambda nodes: False], strict=True)
    with pytest.raises(SafetyViolated):
        await at_once.clock.advance(1)


def test_cluster_raises_immediately_for_invalid_invariants() -> None:
    for wrong, text in (
        (below_three, r"^invariants must be a list of functions: write invariants=\[below_three\]$"),
        ([5], r"^an invariant must be a function of the nodes, not 5$"),
        ([lambda nodes: nodes[0].second], r"no attribute 'second'"),
    ):
        with pytest.raises((TypeError, AttributeError), match=text):
            Cluster(2, node=Count, invariants=wrong)


# -- an exception in a handler


class Fragile(Count):
    def tick(self):
        super().tick()
        if self.seconds == 2 and self.id == "b":
            self.broadcast("three")
            [][5]


@virtual
async def test_handler_exception_kills_the_peer_and_raises_node_failed_in_every_pending_wait() -> None:
    cluster = Cluster(3, node=Fragile)
    waits = [
        cluster.clock.advance(9),
        cluster.clock.sleep(9),
        cluster.when().holds(lambda nodes: nodes["a"].seconds == 9),
    ]
    found = await asyncio.gather(*waits, return_exceptions=True)
    for error in found:
        assert isinstance(error, NodeFailed) and (error.peer, error.handler) == ("b", "tick")
        assert str(error) == "b has stopped: Fragile.tick raised IndexError: list index out of range"
        last = traceback.extract_tb(error.__cause__.__traceback__)
        assert [frame.line for frame in last] == ["[][5]"], "the traceback begins in the user's class"
    assert cluster.clock.now == 2 and not cluster["b"].alive and not cluster.in_flight(), "what it sent has not left"
    await cluster.clock.advance(1)
    assert cluster["a"].node.seconds == 3
    fed = cluster.timeline.events()
    assert "b was killed: tick raised IndexError: list index out of range" in set(fed["text"])


@virtual
async def test_handler_exception_while_nothing_waits_is_raised_by_the_next_await() -> None:
    class Broken(Node):
        def on_start(self):
            self.x = 1 / 0

    cluster = Cluster(3, node=Broken)
    with pytest.raises(NodeFailed, match=r"^a has stopped: Broken.on_start raised ZeroDivisionError"):
        # All peers are down, so the condition is already true.
        await cluster.when().holds(lambda nodes: all(node.x for node in nodes))
    assert not any(peer.alive for peer in cluster)
    await cluster.clock.advance(1)


@virtual
async def test_exception_in_node_init_after_a_restart_raises_node_failed() -> None:
    class Once(Node):
        made = ()

        def __init__(self):
            self.place = ["first"][len(type(self).made)]
            type(self).made += (self.id,)

    cluster = Cluster(1, node=Once)
    cluster.kill("a")
    cluster.restart("a")
    with pytest.raises(NodeFailed, match=r"^a has stopped: Once.__init__ raised IndexError"):
        await cluster.clock.advance(1)
    assert cluster["a"].node.place == "first" and not cluster["a"].alive


# -- waits that cannot end


def test_await_on_idle_nodes_raises_a_deadlock_error_unless_a_fault_timeout_or_task_is_pending() -> None:
    class Silent(Node):
        def on_client_request(self, request, value): ...

    async def main() -> None:
        cluster = Cluster(2, node=Silent)
        why = "no message is in flight, no timer is set, and no fault is scheduled after 0.000 s"
        with pytest.raises(RuntimeError) as caught:
            await cluster["a"].request(5)
        assert str(caught.value) == f"request(5) to a cannot end, since nothing more can happen: {why}"
        with pytest.raises(RuntimeError, match=r"cannot end, since nothing more can happen"):
            await cluster.when().holds(lambda nodes: False)
        cluster.at(5, "kill", "a")
        await cluster.when().holds(lambda nodes: len(nodes) == 1)
        with pytest.raises(TimeoutError):
            await cluster.when().holds(lambda nodes: False, timeout=1)

        async def act_later() -> None:
            await asyncio.sleep(0.01)
            cluster.kill("b")

        other = asyncio.create_task(act_later())
        await cluster.when().holds(lambda nodes: len(nodes) == 0)
        await other

    run(main)


def test_await_on_idle_nodes_keeps_waiting_only_for_threads_started_after_the_cluster() -> None:
    class Silent(Node): ...

    stop = threading.Event()
    older = threading.Thread(target=stop.wait, daemon=True)
    older.start()

    async def main() -> None:
        cluster = Cluster(2, node=Silent)
        with pytest.raises(RuntimeError, match="nothing more can happen"):  # the thread does not know the cluster
            await asyncio.gather(cluster.when().holds(lambda nodes: False), cluster.when().holds(lambda nodes: False))

        async def kill_later() -> None:
            await asyncio.to_thread(stop.wait, 0.05)
            cluster.kill("a")

        task = asyncio.create_task(kill_later())
        await cluster.when().holds(lambda nodes: len(nodes) == 1)
        await task
        younger = threading.Thread(target=lambda: cluster.post("kill", "b"))
        younger.start()
        await cluster.when().holds(lambda nodes: len(nodes) == 0)

    try:
        run(main)
    finally:
        stop.set()
        older.join()


# -- leaders


@virtual
async def test_leader_and_its_waits_work_for_nodes_with_role_term_and_leader_attributes() -> None:
    cluster = Cluster({"store": dict.fromkeys("abc", Raft), "clients": {"x": Count}}, seed=2)
    assert cluster.leader() is None
    leader = await cluster.when().leader_elected()
    assert cluster.leader() == leader == cluster[leader].node.leader
    changed = cluster.when().leader_changed()
    cluster.kill(leader)
    successor = await changed
    survivors = {"a", "b", "c"} - {leader}
    assert successor in survivors
    await cluster.when().converged()
    assert {cluster[name].node.leader for name in survivors} == {successor}


@pytest.mark.parametrize("call", ["leader", "leader_elected", "leader_changed", "converged"])
def test_leader_and_its_waits_raise_type_error_that_lists_missing_node_attributes(call: str) -> None:
    class Led(Count):
        def __init__(self):
            self.role, self.seconds = "leader", 0

    cluster = Cluster({"a": Count, "b": Led}, pace=math.inf)
    names = "role, term, leader" + ", committed" * (call == "converged")
    missing = names.removeprefix("role, ")
    with pytest.raises(TypeError) as caught:
        getattr(cluster if call == "leader" else cluster.when(), call)()
    assert str(caught.value) == (
        f"{call}() needs nodes with the attributes {names}, but Count has no {names} and Led has no {missing}. To wait "
        "for something else, use cluster.when().holds(condition)"
    )


def test_cluster_of_custom_nodes_rejects_built_in_raft_attributes_and_unknown_peer_names() -> None:
    cluster = Cluster(2, node=Count, pace=math.inf)
    for ask in (lambda: cluster["a"].group, lambda: cluster["a"].groups(), lambda: cluster.quorum):
        with pytest.raises(TypeError, match=r"groupkit's own Raft"):
            ask()
    with pytest.raises(UnknownPeer, match=r"^there is no peer 'z' here; the peers are: a, b$"):
        cluster.peer("z")


@virtual
async def test_property_on_the_copy_of_a_custom_node_can_call_a_private_class_method() -> None:
    class Hall(Node):
        SEATS = 5

        @classmethod
        def _seats(cls) -> int:
            return cls.SEATS

        @property
        def free(self) -> int:
            return self._seats() - len(self.peers)

    assert Cluster(3, node=Hall)["a"].node.free == 2
