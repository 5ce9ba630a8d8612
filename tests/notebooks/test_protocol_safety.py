"""Tests what lessons 6 to 10 say about their protocols, under the fault model of lesson 6.

The clients are those of lesson 6: two nodes that use the same request keys, and retry. A storm's own clients rarely
overlap, so they would miss these bugs. Safety is tested with searches that reorder messages, and with storms. A wrong
variant of the protocol must fail the same test.
"""

from functools import cache

import pytest

from groupkit import Cluster, explore, storm
from groupkit.check import Linearizable, linearizable
from tests.helpers import virtual
from tests.notebooks.definitions import definitions

pytestmark = pytest.mark.further

lesson = cache(definitions)
READ, ADD = ("read",), ("add", 1)
SEEDS = range(20)
FIRST_SEEDS, OTHER_SEEDS = SEEDS[:4], SEEDS[4:]


def client(servers, calls, retries=True, last=150, pause=(0.01, 0.1)):
    """Returns a subclass of lesson 6's client that cycles through ``servers`` and ``calls``, up to the key ``last``.

    The default pauses are short, so that the requests of two clients overlap.
    """

    class Client(lesson(6)["Client"]):
        durable = ("done", "tries")
        tries = 0

        def on_start(self):
            key = (self.done if retries else self.tries) + 1
            if key <= last:
                self.send_request(servers[self.tries % len(servers)], calls[(key - 1) % len(calls)], key)
                self.tries += 1
                self.after(pause, self.on_start)

        def on_refusal(self, sender, key, reason):
            pass

    return Client


def group(node, names, **clients):
    return {"servers": dict.fromkeys(names, node), "clients": clients}


def linearizability_invariants():
    return [Linearizable(lesson(8)["OneServer"])]


def search(peers, **limits):
    invariants = linearizability_invariants()
    return explore(peers=peers, invariants=invariants, ordered=False, progress=False, seconds=600, **limits)


def survives_storms(peers, seeds=SEEDS):
    return all(
        storm(seed, peers=peers, seconds=5, invariants=linearizability_invariants(), shrink=False) for seed in seeds
    )


def with_seeds(cases):
    """Appends the seeds of the storms to each case, whose last value says whether the protocol is correct.

    A wrong protocol must fail with any one seed. A correct one must pass with all of them, so its case is split in two,
    and CI needs to run only the first seeds.
    """
    return [(*case, seeds) for case in cases for seeds in ([FIRST_SEEDS, OTHER_SEEDS] if case[-1] else [SEEDS])]


def verdict(is_right):
    return "holds" if is_right else "broken"


# -- lesson 6


@pytest.mark.slow
@pytest.mark.parametrize("name, is_right", [("Once", True), ("Durable", False)])
def test_lesson_06_server_is_linearizable_under_retries_only_if_it_stores_its_responses(name, is_right):
    once = client(["server"], [ADD], last=2, pause=1)
    peers = {"server": lesson(6)[name], "ann": once, "bob": once}
    assert search(peers, timers=2, crashes=1).verdict == verdict(is_right)


@pytest.mark.slow
@pytest.mark.parametrize("name, is_right, seeds", with_seeds([("Once", True), ("Durable", False)]))
def test_lesson_06_server_passes_storms_only_if_it_stores_its_responses(name, is_right, seeds):
    peers = {"server": lesson(6)[name], "ann": lesson(6)["Client"], "bob": lesson(6)["Client"]}
    assert survives_storms(peers, seeds) == is_right


# -- lesson 7


def pair(name, goes_alone):
    """Returns a pair of lesson 7, or a wrong variant of ``MyPair``. Only servers in ``goes_alone`` continue alone."""
    careful = lesson(7)["MyPair"]

    class WithoutVersions(careful):
        def on_copy(self, sender, version, state):
            self.version = 0
            super().on_copy(sender, version, state)

    class WithoutAnswers(careful):
        def on_copy(self, sender, version, state):
            value, _ = state
            super().on_copy(sender, version, (value, self.answers))

    class Variant({**lesson(7), "WithoutVersions": WithoutVersions, "WithoutAnswers": WithoutAnswers}[name]):
        def go_alone(self):
            if self.id in goes_alone:
                super().go_alone()

    return Variant


def without_heartbeats(node):
    """Removes heartbeats and refusals. They only enlarge a search, in which a timer can expire at any time anyway."""

    class Quiet(node):
        def beat(self):
            pass

        def on_client_request(self, request, call):
            if self.role == "primary":
                super().on_client_request(request, call)

    return Quiet


PAIRS = [
    ("MyPair", "b", True),  # a failover loses no confirmed write
    ("Quick", "b", False),
    ("WithoutVersions", "b", False),
    ("WithoutAnswers", "b", False),
    ("MyPair", "a", True),  # It is safe if only one server may continue alone.
    ("Patient", "b", True),
    ("MyPair", "ab", False),  # split brain
]


@pytest.mark.slow
@pytest.mark.parametrize("name, goes_alone, is_right", PAIRS)
def test_lesson_07_model_checking_finds_violations_in_exactly_the_unsafe_primary_backup_variants(
    name, goes_alone, is_right
):
    adds = client("ab", [ADD], last=2, pause=1)
    peers = group(without_heartbeats(pair(name, goes_alone)), "ab", ann=adds, bob=adds)
    assert search(peers, timers=3 if len(goes_alone) == 2 else 2, duplicates=1).verdict == verdict(is_right)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, goes_alone, is_right, seeds", with_seeds([case for case in PAIRS if "WithoutVersions" not in case])
)
def test_lesson_07_fault_storms_find_violations_in_exactly_the_unsafe_primary_backup_variants(
    name, goes_alone, is_right, seeds
):
    """``WithoutVersions`` is omitted: only the search swaps the last two copies before a failover."""
    adds = client("aab", [ADD])
    assert survives_storms(group(pair(name, goes_alone), "ab", ann=adds, bob=adds), seeds) == is_right


@pytest.mark.parametrize("dead", "ab")
@pytest.mark.parametrize("name, goes_on", [("MyPair", True), ("Patient", False)])
@virtual
async def test_lesson_07_primary_backup_continues_after_one_crash_only_if_a_server_may_act_alone(name, goes_on, dead):
    adds = client("ab", [ADD], last=3, pause=1)
    for moment in (0.05, 0.15, 0.25, 0.35):  # The request, copy, confirmation or response is in flight.
        async with Cluster(group(lesson(7)[name], "ab", ann=adds, bob=adds), latency=0.1) as cluster:
            cluster.at(moment, "kill", dead)
            await cluster.clock.advance(10)
            assert (cluster["ann"].node.done == cluster["bob"].node.done == 3) == goes_on
            if goes_on:
                assert linearizable(cluster.history(), lesson(8)["OneServer"])


@virtual
async def test_lesson_07_primary_backup_with_failover_loses_a_confirmed_write_after_a_second_crash():
    cluster = Cluster(2, node=lesson(7)["MyPair"])
    cluster.kill("b")
    await cluster.clock.advance(2)
    cluster.restart("b")
    assert await cluster["a"].request(("write", 7)) == "ok"
    await cluster.clock.advance(2)
    cluster.kill("a")
    await cluster.clock.advance(2)
    assert await cluster["b"].request(READ) == 0


# -- lesson 8


@pytest.mark.parametrize("ordered", [True, False])
def test_lesson_08_reads_at_the_backup_are_linearizable_only_if_messages_keep_their_order(ordered):
    calls = [("a", ADD), ("a", ADD), ("b", READ)]
    result = explore(lesson(8)["Shared"], 2, requests=calls, invariants=linearizability_invariants(), ordered=ordered)
    assert result.verdict == verdict(ordered)


# -- lesson 9


def each_call_once(node):
    """Returns a subclass that ignores duplicated requests, because lesson 9 assumes that each one arrives only once."""

    class Once(node):
        durable = ("copy", "seen")
        seen = ()

        def on_client_request(self, request, call):
            if (request.client, request.key) not in self.seen:
                self.seen += ((request.client, request.key),)
                super().on_client_request(request, call)

    return Once


def with_bare_keys(node):
    """Returns a wrong variant that confuses the requests of two clients if they have the same key."""

    class BareKeys(node):
        def on_client_request(self, request, call):
            self.request, self.key, self.call = request, request.key, call
            self.got, self.stored = {}, set()
            self.send(self.peers, "get", key=self.key)

    return BareKeys


QUORUMS = {
    "MyQuorum": lambda: lesson(9)["MyQuorum"],
    "Quorum": lambda: lesson(9)["Quorum"],
    "bare keys": lambda: with_bare_keys(lesson(9)["MyQuorum"]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name, is_right", [("MyQuorum", True), ("bare keys", False)])
def test_lesson_09_quorum_servers_must_distinguish_two_clients_that_use_the_same_request_key(name, is_right):
    ann, bob = client("a", [("write", 7)], last=1, pause=1), client("a", [READ], last=1, pause=1)
    assert search(group(QUORUMS[name](), "abc", ann=ann, bob=bob), timers=0).verdict == verdict(is_right)


@pytest.mark.slow
@pytest.mark.parametrize("name, is_right", [("MyQuorum", True), ("Quorum", False)])
def test_lesson_09_consecutive_quorum_reads_are_linearizable_only_with_write_back(name, is_right):
    class Server(QUORUMS[name]()):
        def on_client_request(self, request, call):
            if call == READ:
                return super().on_client_request(request, call)
            self.copy = (1, 7)  # The write has reached only this server. A whole write makes the search too large.

    class Reader(client("bc", [READ], last=2, pause=1)):
        def on_answer(self, sender, key, result):
            super().on_answer(sender, key, result)
            self.on_start()

    peers = group(Server, "abc", ann=client("a", [("write", 7)], last=1, pause=1), bob=Reader)
    assert search(peers, timers=0).verdict == verdict(is_right)


def writer_and_reader(retries):
    writes = [call for value in range(1, 76) for call in (("write", value), READ)]
    return {"ann": client("abc", writes, retries), "bob": client("abcb", [READ, READ, READ, ("write", 0)], retries)}


@pytest.mark.slow
@pytest.mark.parametrize("name, is_right, seeds", with_seeds([("MyQuorum", True), ("bare keys", False)]))
def test_lesson_09_write_back_quorum_passes_storms_unless_it_confuses_request_keys(name, is_right, seeds):
    """``Quorum`` is omitted. Its bug needs two reads during one write, which only the search finds."""
    peers = group(each_call_once(QUORUMS[name]()), "abc", **writer_and_reader(retries=False))
    assert survives_storms(peers, seeds) == is_right


@pytest.mark.slow
def test_lesson_09_write_back_quorum_is_not_linearizable_if_clients_retry_writes():
    assert not survives_storms(group(lesson(9)["MyQuorum"], "abc", **writer_and_reader(retries=True)))


@pytest.mark.parametrize("dead", "abc")
@virtual
async def test_lesson_09_quorum_reads_and_writes_succeed_with_any_one_server_down(dead):
    cluster = Cluster(3, node=lesson(9)["MyQuorum"])
    cluster.kill(dead)
    writer, reader = [peer for peer in cluster if peer.alive]
    assert await writer.request(("write", 7)) == "ok"
    assert await reader.request(READ) == 7


@virtual
async def test_lesson_09_quorum_of_one_returns_a_stale_value_during_a_partition():
    cluster = Cluster(3, node=type("Anyone", (lesson(9)["MyQuorum"],), {"R": 1, "W": 1}))
    cluster.partition({"a", "b"}, {"c"})
    assert await cluster["a"].request(("write", 7)) == "ok"
    assert await cluster["c"].request(READ) == 0


@pytest.mark.slow
@pytest.mark.parametrize("size", [2, 3])
def test_lesson_09_concurrent_increments_are_not_linearizable_even_with_a_quorum_of_all_servers(size):
    node = type("Sized", (lesson(9)["MyQuorum"],), {"R": size, "W": size})
    assert search(dict.fromkeys("abc", node), requests=[("a", ADD), ("b", ADD)]).verdict == "broken"


@pytest.mark.slow
@pytest.mark.parametrize("has_slots, seeds", with_seeds([(True,), (False,)]))
def test_lesson_09_quorum_counter_is_linearizable_only_with_a_slot_for_each_server(has_slots, seeds):
    class Slots(lesson(9)["MyQuorum"]):
        def __init__(self):
            self.copy, self.key = dict.fromkeys("abc", 0), None

        def merge(self, copy):
            self.copy = {slot: max(count, copy[slot]) for slot, count in self.copy.items()}

        def on_put(self, sender, key, copy):
            self.merge(copy)
            self.send(sender, "stored", key=key)

        def on_reply(self, sender, key, copy):
            if key == self.key and len(self.got) < self.R:
                self.got[sender] = copy
                self.merge(copy)
                if len(self.got) == self.R:
                    self.copy[self.id if has_slots else "a"] += self.call == ADD
                    self.result = sum(self.copy.values()) if self.call == READ else "ok"
                    self.finish_read(self.copy)

    class Visitors:
        init = 0

        def step(self, count, call, answer):
            return (answer == count, count) if call == READ else (True, count + 1)

    ann, bob = client("abc", [ADD, READ], retries=False), client("bc", [ADD, ADD, READ], retries=False)
    task = {"peers": group(each_call_once(Slots), "abc", ann=ann, bob=bob), "invariants": [Linearizable(Visitors)]}
    assert all(storm(seed, **task, seconds=5, shrink=False) for seed in seeds) == has_slots


# -- lesson 10


@pytest.mark.slow
@pytest.mark.parametrize("timers", [1, 2])
def test_lesson_10_simplified_leader_protocol_is_linearizable_only_until_the_second_election(timers):
    class Client(lesson(6)["Client"]):
        def on_start(self):  # without retries, as lesson 10 says
            self.send_request("a", ADD, key=1)

        def on_refusal(self, sender, key, reason):
            pass

    peers = group(lesson(10)["Elected"], "abc", ann=Client, bob=Client)
    assert search(peers, timers=timers, requests=[("c", ADD)]).verdict == verdict(timers == 1)
