"""Tests the API of ``Node``: its attributes, messages, timers and durable state, and the effects of faults.

Most tests define a small protocol, and the expected values follow from its code.
"""

from __future__ import annotations

import cProfile
import math
from typing import Any

import pytest

from groupkit import Cluster, Node, run
from groupkit.textbook import Raft
from tests.helpers import virtual


class Heartbeat(Node):
    """Each peer sends a heartbeat twice a second, and suspects any peer that has been silent for 1.5 s."""

    shows = ("suspects",)

    def __init__(self):
        self.suspects = set()

    def on_start(self):
        self.beat()
        for peer in self.others:
            self.after(1.5, self.suspect, peer)

    def beat(self):
        self.broadcast("alive", count=1)
        self.after(0.5, self.beat)

    def on_alive(self, sender, count):
        self.suspects.discard(sender)
        self.after(1.5, self.suspect, sender)  # starts this timer again

    def suspect(self, peer):
        self.suspects.add(peer)


class Quiet(Node):
    """A base class that records messages and timers in ``seen``. A request names a method to call."""

    durable = ("saved",)

    def __init__(self):
        self.saved = None
        self.seen = []

    def on_client_request(self, request, value):
        verb, *arguments = value
        self.answer(request, getattr(self, verb)(*arguments))

    def on_note(self, sender, **fields):
        self.seen.append((sender, fields))

    def on_more(self, sender):
        self.seen.append((sender, "more"))

    def ring(self, *what):
        self.seen.append(("ring", self.now, *what))


@virtual
async def test_heartbeat_protocol_suspects_a_killed_peer_until_it_restarts() -> None:
    cluster = Cluster(3, node=Heartbeat, seed=1)
    cluster.kill("b")
    await cluster.when().holds(lambda nodes: all("b" in node.suspects for node in nodes))
    assert 1.4 < cluster.clock.now < 1.6
    cluster.restart("b")
    await cluster.when().holds(lambda nodes: not any(node.suspects for node in nodes), timeout=5)
    states = cluster.timeline.states()
    assert list(states) == ["time", "peer", "suspects"]
    assert [set(found) for found in states[states["peer"] == "a"]["suspects"]] == [set(), {"b"}, set()]


# -- the attributes and methods that Node provides


@virtual
async def test_node_knows_its_id_peers_groups_and_latency_even_in_init() -> None:
    class Speaker(Node):
        def __init__(self):
            self.early = (self.id, self.peers, self.others, self.random.random(), self.latency, self.now)

    store = dict.fromkeys("cab", Speaker)
    cluster = Cluster({"store": store, "clients": {"x": Speaker}}, latency=(0.001, 0.002))
    node = cluster["b"].node
    assert (node.id, node.peers, node.others) == ("b", ("a", "b", "c"), ("a", "c"))
    assert node.peers == {"a", "b", "c"} == node.peers and {"c", "a"} == node.others != {"a"}
    assert node.groups["clients"] == ("x",) and node.groups["store"] == node.peers
    assert node.latency == (0.001, 0.002)
    assert node.early[:3] == ("b", node.peers, node.others) and node.early[4:] == ((0.001, 0.002), 0.0)
    assert cluster["x"].node.others == ()


@virtual
async def test_local_clock_of_a_custom_node_follows_clock_drift_and_keeps_running_during_a_crash() -> None:
    cluster = Cluster(2, node=Quiet)
    cluster.drift("a", 2)
    await cluster.clock.advance(1)
    cluster.kill("a")
    await cluster.clock.advance(1)
    cluster.restart("a")
    cluster.drift("a", 0.5)
    await cluster.clock.advance(1)
    assert cluster["a"].node.now == pytest.approx(4.5)
    assert cluster["b"].node.now == pytest.approx(3)


@virtual
async def test_random_generator_of_a_custom_node_is_seeded_per_peer_and_can_choose_from_sets() -> None:
    class Dice(Node):
        def __init__(self):
            names = {"eve", "bob", "ann", "tom"}
            self.drawn = [self.random.choice(names), self.random.sample(names, 2), self.random.shuffle(names)]
            row = sorted(names)
            self.random.shuffle(row)
            self.row = row

    one, other = (Cluster(2, node=Dice, seed=5) for _ in range(2))
    assert one["a"].node.drawn == other["a"].node.drawn != one["b"].node.drawn
    assert sorted(one["a"].node.drawn[2]) == sorted(one["a"].node.row) == ["ann", "bob", "eve", "tom"]
    first = one["a"].node.row
    one.kill("a")
    one.restart("a")
    assert first == other["a"].node.row and one["a"].node.drawn != other["a"].node.drawn


@virtual
async def test_send_accepts_one_or_several_receivers_and_broadcast_reaches_all_others() -> None:
    class Sender(Quiet):
        def on_start(self):
            if self.id == "a":
                self.send("c", "note", to="x", kind=1, self_=2)
                self.send({"c", "b"}, "note", text="two")
                self.broadcast("more")

    cluster = Cluster(4, node=Sender)
    await cluster.clock.advance(1)
    assert cluster["c"].node.seen == [("a", {"to": "x", "kind": 1, "self_": 2}), ("a", {"text": "two"}), ("a", "more")]
    assert cluster["d"].node.seen == [("a", "more")] and cluster["a"].node.seen == []


@virtual
async def test_messages_from_one_handler_are_sent_in_order_of_receiver_name() -> None:
    class Sender(Quiet):
        def on_start(self):
            if self.id == "b":
                for peer in ("d", "a", "c", "a"):
                    self.send(peer, "note", to=peer)

    cluster = Cluster(4, node=Sender)
    assert [message.dst for message in sorted(cluster.in_flight(), key=lambda one: one.number)] == ["a", "a", "c", "d"]


@virtual
async def test_each_receiver_gets_its_own_copy_of_a_message_with_the_same_types() -> None:
    sent = {"list": [1], "tuple": (1, [2]), "set": {3}, "dict": {4: [5]}, "names": ("x",)}

    class Sender(Quiet):
        def on_start(self):
            if self.id == "a":
                self.value = sent
                self.send(self.peers, "note", value=self.value)
                self.value["list"].append("later")

        def on_note(self, sender, value):
            self.value = value
            value["list"].append(self.id)

    cluster = Cluster(3, node=Sender)
    await cluster.clock.advance(1)
    assert [cluster[peer].node.value["list"] for peer in "abc"] == [[1, "a"], [1, "b"], [1, "c"]]
    assert cluster["b"].node.value["tuple"] == (1, [2]) and cluster["b"].node.value["set"] == {3}


@virtual
async def test_message_to_self_is_handled_right_after_the_handler_without_time_passing() -> None:
    class Echo(Node):
        def __init__(self):
            self.steps = []

        def on_start(self):
            self.send(self.id, "go", left=3000)
            self.steps.append("start")

        def on_go(self, sender, left):
            if left:
                self.send(self.id, "go", left=left - 1)
            self.steps.append((sender, left, self.now))

    cluster = Cluster(1, node=Echo)
    steps = cluster["a"].node.steps
    assert steps[:2] == ["start", ("a", 3000, 0.0)] and steps[-1] == ("a", 0, 0.0)
    assert not cluster.in_flight()


@virtual
async def test_overridden_send_and_receive_intercept_broadcast_messages() -> None:
    class Clocked(Quiet):
        def __init__(self):
            super().__init__()
            self.clock = 0
            self.calls = []

        def send(self, to, kind, **fields):
            self.clock += 1
            self.calls.append((to, kind))
            super().send(to, kind, clock=self.clock, **fields)

        def receive(self, sender, kind, clock, **fields):
            self.clock = max(self.clock, clock) + 1
            super().receive(sender, kind, **fields)

        def on_start(self):
            if self.id == "a":
                self.broadcast("more")

    cluster = Cluster(3, node=Clocked)
    await cluster.clock.advance(1)
    assert cluster["a"].node.calls == [({"b", "c"}, "more")] and cluster["b"].node.clock == 2
    assert cluster["b"].node.seen == [("a", "more")]


@virtual
async def test_print_in_a_handler_goes_to_stdout_and_to_the_timeline_events(capsys: pytest.CaptureFixture[str]) -> None:
    class Talker(Node):
        def on_start(self):
            self.after(1, self.say)

        def say(self):
            print("hello from", self.id)

    cluster = Cluster(2, node=Talker)
    await cluster.clock.advance(2)
    assert capsys.readouterr().out == "hello from a\nhello from b\n"
    events = cluster.timeline.events()
    printed = events[events["kind"] == "print"]
    assert printed[["time", "peer", "text"]].to_numpy().tolist() == [
        [1.0, "a", "a prints: hello from a"],
        [1.0, "b", "b prints: hello from b"],
    ]


@virtual
async def test_role_term_and_log_of_unusual_types_are_recorded_as_plain_values() -> None:
    class Odd(Node):
        def __init__(self):
            self.role, self.term, self.leader = 5, "first", None
            self.log, self.committed = [], False

        def on_start(self):
            self.after(1, self.add)

        def add(self):
            self.log.append("text")

    cluster = Cluster(1, node=Odd)
    await cluster.clock.advance(2)
    row = cluster.timeline.states().iloc[-1]
    assert [row[name] for name in ("role", "term", "committed", "log")] == [5, "first", False, ["text"]]
    assert cluster.recorder.rows[0] == (0.0, "state", "a", "peer", None, None)


# -- timers


@virtual
async def test_setting_a_timer_again_with_the_same_arguments_replaces_the_earlier_timer() -> None:
    class Timers(Quiet):
        def on_start(self):
            self.after(1, self.ring, "a")
            self.after(1, self.ring, "b", {"x"})
            self.after(2, self.ring, "a")
            self.after(3, self.named, what="c")
            self.after(9, self.named, what="c")
            self.cancel(self.named, what="c")

        def named(self, what):
            self.seen.append(what)

    cluster = Cluster(1, node=Timers)
    await cluster.clock.advance(10)
    assert cluster["a"].node.seen == [("ring", 1.0, "b", {"x"}), ("ring", 2.0, "a")]


@virtual
async def test_cancelling_a_node_timer_without_arguments_stops_all_timers_of_that_method() -> None:
    class Timers(Quiet):
        def on_start(self):
            self.after(1, self.ring)
            self.after(1, self.ring, "a")
            self.after(1, self.ring, "b")
            self.after(1, self.other)
            self.cancel(self.ring)

        def other(self):
            self.seen.append("other")

    cluster = Cluster(1, node=Timers)
    await cluster.clock.advance(10)
    assert cluster["a"].node.seen == ["other"]


@virtual
async def test_timer_with_a_range_fires_after_a_random_delay_within_that_range() -> None:
    class Timers(Quiet):
        def on_start(self):
            for n in range(50):
                self.after((1, 2), self.ring, n)

    cluster = Cluster(1, node=Timers)
    await cluster.clock.advance(3)
    times = [seen[1] for seen in cluster["a"].node.seen]
    assert len(set(times)) == 50 and 1 <= min(times) < 1.2 and 1.8 < max(times) <= 2


@virtual
async def test_node_timers_accept_client_requests_as_arguments_and_private_or_inherited_methods() -> None:
    class Child(Quiet):
        def on_start(self):
            self.after(1, self.__hidden)
            self.after(2, super().ring, "parent")

        def __hidden(self):
            self.seen.append("hidden")

        def ring(self, *what):
            self.seen.append("child")

        def on_client_request(self, request, value):
            self.after(value, self.late, request)

        def late(self, request):
            self.answer(request, "late")

    cluster = Cluster(1, node=Child)
    assert await cluster["a"].request(5) == "late" and cluster.clock.now == 5
    assert cluster["a"].node.seen == ["hidden", ("ring", 2.0, "parent")]


@virtual
async def test_clock_drift_affects_node_timers_that_are_already_running() -> None:
    class Timers(Quiet):
        def on_start(self):
            self.after(4, self.ring)

    cluster = Cluster(3, node=Timers)
    await cluster.clock.advance(2)
    cluster.drift("a", 2)  # 2 of 4 s are left, and take 1 s
    cluster.drift("b", 0.5)
    await cluster.clock.advance(1.1)
    assert cluster["a"].node.seen == [("ring", 4.0)] and not cluster["b"].node.seen
    await cluster.clock.advance(3)
    assert cluster["b"].node.seen == [("ring", 4.0)] == cluster["c"].node.seen


# -- crash and restart


@virtual
async def test_restart_creates_a_new_node_and_restores_only_its_durable_attributes() -> None:
    class Lives(Node):
        durable = ("count", "others_then", "journal")

        def __init__(self):
            self.count, self.memory, self.others_then, self.journal = 0, "new", None, []

        def on_start(self):
            self.count += 1
            self.started_with = (self.count, self.memory)
            self.others_then = self.others
            self.journal.append([self.count])
            self.after(5, self.forget)

        def forget(self):
            self.memory = "old"
            self.journal[0].append("changed in place")

    cluster = Cluster(2, node=Lives)
    await cluster.clock.advance(6)
    assert cluster["a"].node.memory == "old"
    cluster.kill("a")
    await cluster.clock.advance(60)
    assert not cluster["a"].alive and cluster["a"].node.count == 1
    cluster.restart("a")
    node = cluster["a"].node
    assert node.started_with == (2, "new") and node.journal == [[1, "changed in place"], [2]]
    assert node.others_then == {"b"}, "names compare equal to sets after a restart, too"
    cluster.kill("a")
    cluster.restart("a", wipe=True)
    assert cluster["a"].node.journal == [[1]]


@virtual
async def test_crash_cancels_node_timers_and_messages_to_the_dead_peer_are_lost() -> None:
    class Lives(Quiet):
        def on_start(self):
            if self.now == 0:
                self.after(3, self.ring)
                self.after(2, self.broadcast, "more")

    cluster = Cluster(2, node=Lives)
    await cluster.clock.advance(1)
    cluster.kill("a")
    await cluster.clock.advance(1.5)
    cluster.restart("a")
    await cluster.clock.advance(5)
    assert cluster["a"].node.seen == [] and cluster["b"].node.seen == [("ring", 3.0)]
    assert cluster.recorder.fates and {fate for fate, _ in cluster.recorder.fates.values()} == {"down"}


@virtual
async def test_durable_attribute_list_of_a_node_subclass_replaces_the_inherited_list() -> None:
    class Child(Quiet):
        durable = "seen"

    class More(Quiet):
        durable = [*Quiet.durable, "seen"]

    for cls, kept in ((Quiet, (1, [])), (Child, (None, [2])), (More, (1, [2]))):

        class Both(cls):
            def on_start(self):
                if self.now == 0:
                    self.saved, self.seen = 1, [2]

        cluster = Cluster(1, node=Both)
        await cluster.clock.advance(1)
        cluster.kill("a")
        cluster.restart("a")
        assert (cluster["a"].node.saved, cluster["a"].node.seen) == kept


@virtual
async def test_frozen_node_handles_its_messages_and_timers_after_it_thaws() -> None:
    class Timers(Quiet):
        def on_start(self):
            self.after(1, self.ring)
            if self.id == "b":
                self.after(1, self.broadcast, "more")

    cluster = Cluster(2, node=Timers)
    cluster.freeze("a")
    await cluster.clock.advance(2)
    assert cluster["a"].node.seen == [] and cluster["a"].frozen and cluster["a"].alive
    cluster.drift("a", 3)  # its timer has already expired
    cluster.thaw("a")
    await cluster.clock.advance(1)
    assert sorted(cluster["a"].node.seen) == [("b", "more"), ("ring", 2.0)]


# -- links


@virtual
async def test_cutting_a_link_drops_messages_in_flight_even_if_the_link_is_healed_immediately() -> None:
    class Sender(Quiet):
        def on_start(self):
            if self.id == "a":
                self.broadcast("more")

    cluster = Cluster(3, node=Sender)
    cluster.cut("a", "b")
    assert [message.dst for message in cluster.in_flight()] == ["c"]
    cluster.heal()
    await cluster.clock.advance(1)
    assert not cluster["b"].node.seen and cluster["c"].node.seen
    assert [fate for fate, _ in cluster.recorder.fates.values()] == ["cut"]


@pytest.mark.parametrize("reorder", [0.0, 1.0])
def test_link_between_nodes_preserves_message_order_unless_reorder_is_set(reorder: float) -> None:
    class Sender(Quiet):
        def on_start(self):
            if self.id == "a":
                self.after(0.5, self.go)

        def go(self):
            for number in range(30):
                self.send("b", "note", number=number)

    async def main() -> list[int]:
        cluster = Cluster(2, node=Sender)
        cluster.link("a", "b").reorder = reorder
        await cluster.clock.advance(2)
        return [fields["number"] for _, fields in cluster["b"].node.seen]

    found = run(main)
    assert sorted(found) == list(range(30)) and (found == list(range(30))) == (not reorder)


@virtual
async def test_network_message_and_random_faults_work_on_a_cluster_of_nodes() -> None:
    cluster = Cluster(4, node=Heartbeat, seed=3)
    cluster.link("a", "b").loss = 1
    cluster.link("b", "a").latency = 0.3
    cluster.link("c", "a").duplicate = 1
    rule = cluster.drop(lambda message: message.kind == "alive" and message.payload["count"] and message.src == "d")
    await cluster.when().holds(lambda nodes: nodes["b"].suspects == {"a", "d"} and nodes["a"].suspects == {"d"})
    rule.remove()
    cluster.partition({"a", "b"}, {"c", "d"})
    await cluster.when().holds(lambda nodes: nodes["c"].suspects == {"a", "b"})
    cluster.heal()
    cluster.link("a", "b").loss = 0
    cluster.isolate("c")
    cluster.at(1, "heal")
    await cluster.when().holds(lambda nodes: not any(node.suspects for node in nodes), timeout=10)
    message = cluster.in_flight()[0] if cluster.in_flight() else None
    while message is None:
        await cluster.clock.advance(0.005)
        message = next(iter(cluster.in_flight()), None)
    cluster.delay_message(message, 1)
    cluster.duplicate_message(message)
    cluster.drop_message(message)
    cluster.set_latency(0.001)
    cluster.random_faults(3)
    await cluster.clock.advance(20)
    cluster.end_random_faults()
    await cluster.when().holds(lambda nodes: len(nodes) == 4 and not any(node.suspects for node in nodes), timeout=10)


@pytest.mark.parametrize("verb", ["timeout_now", "align_timers", "spread_timers", "fail_disk"])
def test_raft_only_faults_raise_type_error_on_a_cluster_of_nodes(verb: str) -> None:
    cluster = Cluster(3, node=Heartbeat, pace=math.inf)
    arguments: tuple[Any, ...] = () if verb.endswith("timers") else ("a",)
    for call in (getattr(cluster, verb), lambda *more: cluster.at(1, verb, *more)):
        with pytest.raises(
            TypeError, match=rf"{verb} .*Raft.*, but this cluster runs Heartbeat, which is a Node class"
        ):
            call(*arguments)


# -- creating a cluster


def test_cluster_accepts_a_factory_function_as_node() -> None:
    class Paxos(Node):
        def __init__(self, quorum):
            self.quorum = quorum

    assert Cluster(["x", "y"], node=lambda: Paxos(quorum=2))["y"].node.quorum == 2


@virtual
async def test_cluster_of_nodes_honours_the_pace_record_and_latency_options() -> None:
    cluster = Cluster(2, node=Heartbeat, record=False, latency=0.2, pace=7.0)
    assert cluster.clock.pace == 7 and cluster.link("a", "b").latency == (0.2, 0.2)
    await cluster.clock.advance(3)
    with pytest.raises(LookupError, match=r"record"):
        cluster.timeline


# -- performance, measured in function calls because seconds would depend on the computer


def call_count(profile: cProfile.Profile) -> int:
    return sum(entry.callcount for entry in profile.getstats())


@pytest.mark.further
def test_node_message_costs_fewer_than_60_function_calls() -> None:
    class Ping(Node):
        def on_start(self):
            self.broadcast("ping", count=1)

        def on_ping(self, sender, count):
            self.send(sender, "ping", count=count + 1)

    async def main() -> float:
        cluster = Cluster(5, node=Ping)
        with cProfile.Profile() as profile:
            await cluster.clock.advance(1)
        return call_count(profile) / len(cluster.recorder.sent)

    assert 1 < run(main) < 60


@pytest.mark.slow
def test_cost_of_a_textbook_raft_request_stays_flat_as_the_log_grows() -> None:
    async def main() -> float:
        cluster = Cluster(5, node=Raft, seed=1)
        leader = await cluster.when().leader_elected()

        async def request(count: int) -> None:
            for number in range(count):
                await cluster[leader].request(("set", number % 50, "x"))

        with cProfile.Profile() as first:
            await request(50)
        await request(400)
        with cProfile.Profile() as last:
            await request(50)
        return call_count(last) / call_count(first)

    assert run(main) < 1.5
