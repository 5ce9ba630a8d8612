"""Tests that a storm's report lists the events of a user's protocol in the order in which they were handled.

The expected order comes from a diary that the nodes themselves keep, in a global list.
"""

import re
from random import Random

import pytest

from groupkit import Node, storm
from groupkit.experiments.storm.actions import NewestMessage
from groupkit.experiments.storm.trace import trace_of_function
from tests.experiments.storm.report_events import event_lines
from tests.seeds import seeds

pytestmark = pytest.mark.further

DIARY = []


class Diarist(Node):
    """Reacts to each event with messages and timers. ``step`` is the position of its last event in the diary."""

    shows = durable = ("step",)

    def __init__(self):
        self.step = 0

    def on_start(self):
        self.send(self.id, "ping", number=self.peers.index(self.id))

    def note(self, trigger):
        DIARY.append(f"{self.now:.3f} {trigger}")
        self.step = len(DIARY)
        self.send(self.random.choice(self.peers), "ping", number=10 + self.step)
        self.after(0.01, getattr(self, f"alarm_{self.id}"))

    def on_ping(self, sender, number):
        self.note(f"{sender} -> {self.id} ping(number={number})")

    def on_client_request(self, request, value):
        self.note(f"client -> {self.id} request {value}")

    def alarm_a(self):
        self.note("a timer alarm_a")

    def alarm_b(self):
        self.note("b timer alarm_b")

    def alarm_c(self):
        self.note("c timer alarm_c")


def unfolded(lines):
    """Yields the lines with one line for each message to oneself, and one for each change that it has caused."""
    for line in lines:
        first, *others = line.split("; ")
        yield first
        if trigger := re.match(r"([\d.]+) (?:\w+ -> )?(\w)", first):
            time, peer = trigger.groups()
        for part in others:
            message = part.removeprefix(f"{peer} to itself: ")
            yield f"{peer} {part}" if message == part else f"{time} {peer} -> {peer} {message}"


@pytest.mark.parametrize("seed", seeds(12))
def test_each_change_is_listed_under_its_trigger_in_the_order_of_handling(seed):
    random = Random(seed)
    actions = [(random.choice([0.005, 0.01, 0.02]), "request", random.choice("abc"), n) for n in range(seed % 5)]
    actions += random.choice([[], [(0.001, "freeze", "b"), (0.025, "thaw", "b")], [(0.001, "slow_disk", "a", 0.015)]])
    last_step = random.randint(12, 22)
    DIARY.clear()

    lines = event_lines(Diarist, lambda nodes: all(node.step < last_step for node in nodes), actions)

    lines = [re.sub(r"\(sent at \S+ ", "", line) for line in unfolded(lines)]
    changes = {at: int(found[1]) for at, line in enumerate(lines) if (found := re.fullmatch(r". step = (\d+)", line))}
    assert [(step, lines[at - 1]) for at, step in changes.items()] == list(enumerate(DIARY, 1))
    assert sum("ping" in line for line in lines) == sum("ping" in entry for entry in DIARY)
    assert max(changes) == len(lines) - 1


class Poll(Node):
    shows = ("heard",)

    def __init__(self):
        self.heard = None

    def on_client_request(self, request, value):
        self.broadcast("ask")

    def on_ask(self, sender):
        self.heard = "late" if self.id == "d" else "yes"
        self.send(sender, "reply")

    def on_reply(self, sender):
        if sender == "c":
            self.heard = "enough"


def undecided(nodes):
    return nodes["a"].heard is None


def test_peers_share_identical_lines_and_the_list_ends_at_the_violation():
    assert event_lines(Poll, undecided, [(0.1, "request", "a", 1)], peers=4) == [
        "0.000 a, b, c, d heard = None",
        "0.100 client -> a request 1",
        "0.110 a -> b, c, d ask()",
        "b, c heard = 'yes'",
        "d heard = 'late'",
        "0.120 b -> a reply()",
        "0.120 c -> a reply()",
        "a heard = 'enough'",
    ]


def test_lost_and_late_events_are_marked_and_a_pending_duplicate_is_not_listed():
    actions = [(0.05, "kill", "b"), (0.05, "freeze", "a"), (0.06, "request", "a", 1), (0.1, "thaw", "a")]
    actions += [(0.105, "duplicate_message", NewestMessage("a", "c", "ask"), 0.5), (0.105, "isolate", "d")]
    lines = event_lines(Poll, undecided, actions, peers=4)
    assert [line for line in lines if "ask()" in line or "request" in line] == [
        "0.060 client -> a request 1",
        "0.100 client -> a (sent at 0.060) request 1",
        "0.105 a -> d (lost: link cut) ask()",
        "0.110 a -> b (lost: peer down) ask()",
        "0.110 a -> c ask()",
    ]


class Sums(Node):
    shows = durable = ("total",)

    def __init__(self):
        self.total = 0

    def on_start(self):
        self.total *= 10

    def on_client_request(self, request, value):
        self.total += value


def test_request_that_waits_for_the_disk_and_a_restart_are_listed_above_their_changes():
    actions = [(0.05, "slow_disk", "a", 0.1), (0.1, "request", "a", 1), (0.15, "request", "a", 2)]
    actions += [(0.5, "kill", "a"), (0.6, "restart", "a")]
    text = "\n".join(event_lines(Sums, lambda nodes: nodes["a"].total < 30, actions, peers=1))
    assert "0.200 client -> a (sent at 0.150) request 2\na total = 3\n" in text
    assert text.endswith("0.600 a restarted\na total = 30")


class Ticks(Node):
    has_rung = False

    def on_start(self):
        self.tick()
        self.tock()
        self.after(0.505, self.ring)

    def tick(self):
        self.after(0.01, self.tick)

    def tock(self):
        self.after(0.02, self.tock)

    def ring(self):
        self.has_rung = True


def test_repeated_timers_are_counted_and_the_timer_that_breaks_the_invariant_comes_last():
    assert event_lines(Ticks, lambda nodes: not nodes["a"].has_rung) == [
        "0.010 a, b, c timer tick (150 times in all, until 0.500)",
        "0.020 a, b, c timer tock (75 times in all, until 0.500)",
        "0.505 a timer ring",
    ]


def test_report_says_which_number_of_peers_belongs_to_the_shrunk_run():
    report = str(storm(0, node=Ticks, peers=3, invariants=[lambda nodes: not nodes[0].has_rung]))
    assert "on 1 peer instead of 3." in report and "settings: seed 0, 3 peers before shrinking" in report


@pytest.mark.parametrize("seed", seeds(5))
def test_long_list_with_repeated_items_is_shown_whole_in_a_trace(seed):
    random = Random(seed)
    writes = [("a", term) for term in range(8) for _ in range(random.choice([1, 1, 2, 40]))]

    def is_empty():
        return not writes

    assert eval(trace_of_function(is_empty).text.partition("writes = ")[2]) == writes
