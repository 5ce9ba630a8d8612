"""Tests that the report of a long run keeps the requests that its verdict names, and the removals of log entries.

The expected lines follow from the generated actions, or from the report's own table of requests.
"""

import re
from random import Random

import pytest

from groupkit import Node, Register, Rules, check, storm
from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.events import Event, Subject, Weight, event_table, machine_events, raft_events
from groupkit.experiments.storm.named_requests import named_subjects
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play
from groupkit.sim.recorder import Recorder
from tests.seeds import seeds

END = 30.0  # when a stale read is answered


class Forgetful(Node):
    """Changes its term all the time. It stores nothing, and a reads None at the ``END``."""

    def __init__(self):
        self.role, self.term, self.leader, self.log = "follower", 0, None, []

    def on_start(self):
        self.term += 1
        self.after(0.11, self.on_start)

    def on_client_request(self, request, value):
        match value:
            case ("put", "log", entry):
                self.log = [(1, entry)]
                self.answer(request)
            case ("put", *_):
                self.after(0.25, self.answer, request)
            case ("get", "x") if self.id == "a":
                self.after(END - self.now, self.answer, request)
            case ("ask", command):
                self.refuse(request)
                self.send_request("a", command)

    def on_answer(self, sender, key, value):
        pass


def events_of(result):
    (section,) = [part for part in str(result).split("\n\n") if re.match("selected (events|commands)", part)]
    assert len(section.splitlines()) <= 80
    return " ".join(section.split())


def events_after(actions):
    invariants = (check.Linearizable(check.KeyValueModel),)
    plan = NodePlan(0, 2, Forgetful, (0.01, 0.01), (), in_time_order(actions), END + 1, invariants, None)
    return events_of(play(plan))


def draw_times(random, count):
    return sorted(halves / 2 for halves in random.sample(range(1, 40), count))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
def test_named_requests_and_removals_are_kept_ahead_of_later_changes_of_term(seed):
    random = Random(seed)
    written, read = draw_times(random, 2)
    changes = [time + 0.1 for time in draw_times(random, random.randint(2, 9))]
    text = events_after(
        [
            *[(written, "request", "a", ("put", key, 1)) for key in "wxy"],
            *[(read, "request", peer, ("get", "x")) for peer in "ab"],
            *[(time, "request", "b", ("put", "log", f"e{number}")) for number, time in enumerate(changes)],
        ]
    )
    assert f"{written:.3f} client -> a request ('put', 'x', 1)" in text
    assert f"{written + 0.25:.3f} a -> client request ('put', 'x', 1) returned None" in text
    assert f"{read:.3f} client -> a request ('get', 'x')" in text
    assert f"{END:.3f} a -> client request ('get', 'x') returned None" in text
    assert all(f"replaced entry 1 (term 1: 'e{number}')" in text for number in range(len(changes) - 1))
    # The other requests of the same instants are not kept.
    assert "'w'" not in text and "'y'" not in text and text.count("'get'") == 2


def test_named_requests_of_a_client_that_is_a_node_are_kept():
    commands = {1.0: ("put", "y", 1), 2.0: ("put", "x", 1), 3.0: ("get", "x")}
    text = events_after([(time, "request", "b", ("ask", command)) for time, command in commands.items()])
    assert re.findall(r"(\S+) b -> a client_request", text) == ["2.010", "3.010"]
    assert re.findall(r"(\S+) a -> b answer", text) == ["2.270", "30.010"]


@pytest.mark.further
def test_named_requests_of_the_built_in_raft_are_kept():
    result = storm(10, rules=Rules().without("read_index", "check_quorum"), shrink=False)
    row = r"\d+ +(\w+) +([\d.]+) +([\d.]+) "
    writer, written, acknowledged = re.search(rf"{row}.* conflicts with", str(result)).groups()
    reader, asked, answered = re.search(rf"> +{row}", str(result)).groups()
    text = events_of(result)
    assert f"{written} {writer} received KeyValue." in text and f"{acknowledged} {writer} acknowledged" in text
    assert f"{asked} {reader} received the strong query" in text and f"{answered} {reader} query(" in text


def table_of(events, named=(), at_end=False):
    """Lays out ``events``, followed by more changes of role than fit."""
    elections = [Event(1000 + number, ["a"], lambda: "candidate", changes_role=True) for number in range(300)]
    lines = event_table([*events, *elections], "events", space=10, at_end=at_end, is_complete=True, named=named)
    assert len(lines) <= 80
    return "\n".join(lines)


def test_applied_command_of_a_named_request_is_kept():
    entries = tuple((1, Register.Write(number), None) for number in range(100))
    rows = [(0.0, "log", "a", 1, entries, 1, 100), (1.0, "committed", "a", 100)]
    rows += [(1.0, "command", "a", 7, "committed", (1, 3, 2))]
    text = table_of(machine_events(rows, Recorder(float), with_apps=False), [Subject("request", 7)])
    assert [int(index) for index in re.findall(r"#(\d+)", text) if int(index) < 50] == [3, 4]


@pytest.mark.parametrize("at_end", [False, True])
def test_removal_in_the_built_in_raft_is_kept_but_not_the_log_of_a_restart(at_end):
    first, old, new = (1, "first", None), (1, "old", None), (2, "new", None)
    rows = [(time, "log", "a", 1, (first, old), 1, 2) for time in (1.0, 2.0)] + [(3.0, "log", "a", 2, (new,), 2, 2)]
    events = raft_events(rows, None)
    for text in (table_of(events, at_end=at_end), *event_table(events, "", space=9, at_end=True, is_complete=True)[1:]):
        assert "replaced entry 2" in text and "kept its log" not in text


def test_many_named_requests_and_removals_leave_space_for_the_failed_request_and_the_last_faults():
    subjects = [Subject("request", number) for number in range(100)]
    events = [Event(n, ["a"], lambda n=n: f"request {n}.", subject=subject) for n, subject in enumerate(subjects)]
    events += [Event(100 + n, ["a"], lambda n=n: f"fault {n}.", Weight.FAULT) for n in range(100)]
    events += [Event(200 + n, ["a"], lambda n=n: f"removal {n}.", removes_entries=True) for n in range(100)]
    text = table_of(events, subjects)
    assert "request 0." in text and "request 50." in text and "request 99." not in text
    assert text.count("fault 9") == text.count("removal 9") == 8


def test_older_removals_compete_with_the_changes_of_role_by_their_time():
    events = [Event(n, ["a"], lambda n=n: f"removal {n}.", removes_entries=True) for n in range(20)]
    events += [Event(20 + n, ["a"], lambda: "heartbeat") for n in range(300)]
    lines = event_table(events, "events", space=10, at_end=False, is_complete=True)
    assert "\n".join(lines).count("removal") == 20


def named_numbers(rows, read):
    """Returns the numbers of the requests in ``rows`` that belong to ``read``, which returns an unwritten value."""
    recorder = Recorder(float)
    recorder.rows += rows
    result = check.linearizable([read], check.RegisterModel)
    return [subject.number for subject in named_subjects(result, recorder)]


def test_first_and_answered_try_of_a_retried_request_are_named():
    rows = [(float(number), "call", "a", number, "submitted", (1, (("read",),))) for number in (1, 2, 3)]
    rows += [(4.0, "call", "a", 3, "answered", "7")]
    assert named_numbers(rows, check.Operation("client", 1.0, 4.0, ("read",), 7)) == [1, 3]


def test_of_two_queries_that_are_answered_together_only_the_one_with_the_right_start_is_named():
    rows = [(float(number), "query", "a", number, "strong", Register.Read()) for number in (1, 2)]
    rows += [(4.0, "answer", "a", number, 7) for number in (1, 2)]
    assert named_numbers(rows, check.Operation("a", 2.0, 4.0 + 1e-9, ("read",), 7)) == [2]


class Restless(Node):
    """Changes its role all the time. It breaks the invariant long after it has received ``needed`` requests."""

    shows = ("term",)
    needed = 1

    def __init__(self):
        self.role, self.term, self.leader, self.received, self.is_broken = "follower", 0, None, 0, False

    def on_start(self):
        self.term += 1
        self.broadcast("hello", term=self.term)
        self.after(0.02, self.on_start)

    def on_hello(self, sender, term):
        pass

    def on_client_request(self, request, value):
        self.received += 1
        if self.received == self.needed:
            self.after(4, self.go_wrong)

    def go_wrong(self):
        self.is_broken = True


class NeedsEight(Restless):
    needed = 8


class AsksOnce(Node):
    def on_start(self):
        self.send_request("a", "tea", key=1)

    def on_hello(self, sender, term):
        pass

    def on_answer(self, sender, key, value):
        pass


def is_intact(nodes):
    return not any(getattr(node, "is_broken", False) for node in nodes)


@pytest.mark.further
@pytest.mark.parametrize(
    ("node", "shrink", "kept"), [(Restless, True, 1), (NeedsEight, True, 6), (NeedsEight, False, 0)]
)
def test_shrunk_report_keeps_the_requests_that_the_violation_needs(node, shrink, kept):
    options = {"peers": 1, "seconds": 2, "faults": [], "invariants": [is_intact], "shrink": shrink}
    result = storm(1, node=node, requests=lambda random: "tea", **options)
    assert len(re.findall(r"client( \d+)? +-> a +request 'tea'", str(result))) == kept and "omitted" in str(result)


@pytest.mark.further
def test_report_keeps_the_only_request_of_a_client_that_is_a_node():
    result = storm(1, peers={"a": Restless, "x": AsksOnce}, faults=[], invariants=[is_intact])
    assert "x -> a client_request(client='x', key=1, value='tea'" in events_of(result)
