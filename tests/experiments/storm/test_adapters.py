"""Tests of storms over adapters, and of related checks for all nodes.

These cover idle nodes, unsimulated random numbers, ``faults="tcp"`` and message floods. Each protocol is written to
have or lack one behaviour, which determines the expected warning.
"""

import enum
import random
import runpy
from itertools import product

import pytest

from groupkit import Adapter, Node, storm, textbook
from groupkit.experiments.storm import flood
from groupkit.invariants import RAFT_SAFETY, committed_entries_equal, one_leader_a_term
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

QUICK = {"seconds": 1, "faults": ["slow"], "shrink": False}
Role = enum.Enum("Role", "FOLLOWER LEADER")


def protocol(base, sends=True, answers=True, leads=True, start=0.01, roles=("follower", "leader")):
    class Server(base):
        role, term = roles[0], 1

        def on_start(self):
            self.after(start, self.work)

        def work(self):
            self.role = roles[leads and self.id == "a"]
            self.send(self.others if sends else [], "hello")

        def on_hello(self, sender):
            pass

        def on_client_request(self, request, value):
            if answers and self.now > start:
                self.answer(request)

    return Server


@pytest.mark.parametrize(("entries", "count"), list(product([0, 1], repeat=2)))
def test_storm_has_no_verdict_if_a_wrapped_raft_answers_requests_but_exposes_no_committed_entry(entries, count):
    class Server(protocol(Adapter)):
        log, committed = property(lambda self: [(1, "x")] * entries), property(lambda self: count)

    said, _ = gaps_of(node=Server, invariants=RAFT_SAFETY)
    assert said == ([] if entries and count else ["no entry was checked, although requests were answered"])


def gaps_of(**arguments):
    """Returns what a storm says that it has not checked, and its result."""
    result = storm(0, **{"invariants": [one_leader_a_term], "requests": lambda random: 1, **QUICK, **arguments})
    assert result or result.unknown
    return [line.partition(":")[0] for line in result.harm.splitlines()], result


@pytest.mark.parametrize(("sends", "answers", "leads"), list(product([True, False], repeat=3)))
@pytest.mark.slow(ci=2)
def test_storm_has_no_verdict_for_an_idle_wrapped_library_but_logs_a_note_for_an_idle_node_subclass(
    sends, answers, leads, caplog
):
    texts = {"no message was sent": sends, "no request was answered": answers, "no peer became the leader": leads}
    expected = [text for text, happens in texts.items() if not happens]
    assert gaps_of(node=protocol(Adapter, sends, answers, leads))[0] == expected
    assert caplog.messages == []

    plain = protocol(Node, sends, answers, leads)
    for _ in range(2):
        said, result = gaps_of(node=plain)
        assert said == []
        assert ("groupkit.Adapter" in unwrapped(result)) is not sends
    assert caplog.messages == ([] if sends and answers else [result.note])
    assert (sends and answers) or result.note.startswith(f"Server: {expected[0]} in this storm")


@pytest.mark.parametrize(
    "arguments",
    [
        {"node": protocol(Adapter, start=8)},  # starts after the storm ends, but within the run without faults
        {"node": protocol(Adapter, roles=list(Role))},
        {"node": protocol(Adapter, leads=False), "invariants": [lambda nodes: len(nodes) < 9]},
        {"node": protocol(Adapter, answers=False), "requests": None},
        {"node": protocol(Adapter, sends=False), "peers": 1, "faults": ["drift"]},
    ],
)
@pytest.mark.slow(ci=1)
def test_storm_does_not_warn_about_a_wrapped_library_that_is_active_enough_to_be_checked(arguments):
    assert gaps_of(**arguments)[0] == []


@pytest.mark.parametrize("requests", [None, lambda random: 1])
def test_storm_suggests_a_sufficient_duration_for_a_wrapped_library_with_long_timeouts(requests):
    slow = protocol(Adapter, start=40)
    _, result = gaps_of(node=slow, requests=requests)
    assert result.harm.count("such as seconds=120") == 1
    assert gaps_of(node=slow, requests=requests, seconds=120)[0] == []


@pytest.mark.parametrize(("kept", "command"), [(True, "x"), (False, "x"), (True, object())])
@pytest.mark.slow(ci=1)
def test_storm_counts_entries_as_checked_even_if_a_restart_has_erased_them(kept, command):
    class Forgets(Adapter):
        durable = ("entries",) if kept else ()
        role, term = "leader", 1
        log = property(lambda self: [(1, command)] * self.entries)

        def __init__(self):
            self.entries = self.committed = 0

        def on_client_request(self, request, value):
            self.entries = self.committed = 1
            self.answer(request)

    options = {"peers": 1, "requests": lambda random: 1, "faults": ["restarts"], "seconds": 10}
    results = [storm(seed, node=Forgets, invariants=[committed_entries_equal], **options) for seed in range(10)]
    assert all(result and not result.doubt for result in results)
    assert any(result.cluster["a"].node.committed == 0 for result in results)


def draw():
    return random.random()


@pytest.mark.parametrize("holds", [True, False])
@pytest.mark.slow(ci=1)
def test_every_storm_report_names_a_helper_that_uses_unsimulated_random_numbers(holds, caplog):
    class Draws(protocol(Node)):
        def on_hello(self, sender):
            self.drawn = draw()

    def invariant(nodes):
        return holds or not hasattr(nodes[0], "drawn")

    line = f"Draws: draw in {__name__} uses random.random(), which is not simulated"
    for seed in range(4):
        assert line in unwrapped(storm(seed, node=Draws, invariants=[invariant], **QUICK))
    assert len(caplog.messages) == 1


# -- failures


class Core:
    def __init__(self, name):
        self.term, self.entries = 3, [(1, "same" * 20)] * 40 + [(2, name)]


class Diverges(Adapter):
    durable = ("core.term",)
    role, term, committed = "follower", 3, 0
    log = property(lambda self: self.core.entries)

    def __init__(self):
        self.core = Core(self.id)
        self.after(0.5, setattr, self, "committed", 41)


def test_storm_report_shows_properties_dotted_durable_paths_and_differing_log_entries():
    result = storm(0, node=Diverges, invariants=RAFT_SAFETY, **QUICK)
    assert {"  core.term = 3", "  log[40:] = [(2, 'a')]", "  log[40:] = [(2, 'b')]"} <= set(result.states)
    assert any(line.startswith("  log = [(1, 'same") for line in result.states)


@pytest.mark.slow
def test_storm_failure_of_a_wrapped_library_is_reproduced_by_its_script_and_in_another_process(tmp_path, capsys):
    result = storm(0, node=Diverges, invariants=RAFT_SAFETY, seconds=2)
    assert storm(0, node=Diverges, invariants=RAFT_SAFETY, seconds=2, hash_seed=77).harm == result.harm
    (tmp_path / "script.py").write_text(result.script, encoding="utf-8")
    runpy.run_path(str(tmp_path / "script.py"), run_name="__main__")
    assert "committed_entries_equal" in capsys.readouterr().out


# -- tcp


class NeedsOrder(Node):
    durable = ("sent", "last")

    def __init__(self):
        self.sent, self.last = 0, dict.fromkeys(self.others, 0)

    def on_start(self):
        self.sent += 1
        self.broadcast("number", number=self.sent)
        self.after(0.05, self.on_start)

    def on_number(self, sender, number):
        assert number > self.last[sender]
        self.last[sender] = number


@pytest.mark.slow
@pytest.mark.parametrize("deep", [False, True])
def test_tcp_faults_preserve_message_order_and_include_partitions_freezes_drift_and_restarts(deep):
    options = {"node": NeedsOrder, "invariants": [], "shrink": False, "deep": deep, "seconds": None if deep else 3}
    tcp = [storm(seed, faults="tcp", **options) for seed in range(6 if deep else 15)]
    assert all(tcp)
    assert not all(storm(seed, **options) for seed in range(15))
    assert {kind for result in tcp for kind in result.plan.kinds} >= {"partition", "freeze", "drift", "restarts"}


def test_tcp_faults_combine_with_other_faults_and_appear_in_the_call_that_reproduces_the_storm():
    result = storm(1, node=textbook.Raft, seconds=1, invariants=[], faults=iter(["slow disk", "tcp"]))
    assert "faults=['tcp', 'slow disk']" in result.replay_line
    assert result.note == ""
    with pytest.raises(ValueError, match=r"unknown kind of fault 'udp'; .*, tcp"):
        storm(0, faults="udp")


# -- floods


@pytest.mark.parametrize("deep", [False, True])
@pytest.mark.slow(ci=1)
def test_message_flood_is_logged_and_then_ends_the_storm_without_a_verdict(deep, monkeypatch, caplog):
    class Echo(Node):
        def on_start(self):
            self.broadcast("echo")
            self.broadcast("hello")

        def on_hello(self, sender):
            pass

        def on_echo(self, sender):
            self.broadcast("echo")

    monkeypatch.setattr(flood, "MANY_MESSAGES", 500)
    monkeypatch.setattr(flood, "MAX_MESSAGES", 3000)
    result = storm(0, node=Echo, invariants=[], faults=["drift"], deep=deep)
    assert caplog.messages == ["Echo: 500 messages are on their way, mostly 'echo'. Does each cause more?"]
    assert result.unknown
    assert "a flood has ended the storm: 3,000 messages are on their way, mostly 'echo'" in unwrapped(result)


def test_many_pending_timers_do_not_count_as_a_message_flood(monkeypatch, caplog):
    class Waits(protocol(Node)):
        def on_hello(self, sender):
            for _ in range(300):
                self.after(100, self.work)
            self.send(sender, "bye")

        def on_bye(self, sender):
            pass

    monkeypatch.setattr(flood, "MANY_MESSAGES", 500)
    assert storm(0, node=Waits, invariants=[], **QUICK)
    assert caplog.messages == []
