"""Tests what a storm's report says about overwritten entries, restarts, heartbeats and messages to oneself."""

import re
from collections import Counter
from random import Random

import pytest

from groupkit import Node
from groupkit.experiments.storm.events import Event, raft_events
from groupkit.experiments.storm.repeats import without_repeats
from tests.experiments.storm.report_events import event_lines
from tests.seeds import seeds


class Ends(Node):
    """Sets the attributes that a client sends."""

    has_ended = False

    def on_client_request(self, request, value):
        vars(self).update(value)


def is_running(nodes):
    return not any(one.has_ended for one in nodes)


def lines_of(node, actions, peers=1):
    end = (0.99, "request", "a", {"has_ended": True})
    return event_lines(node, is_running, [*actions, end], peers)


class Logs(Ends):
    def __init__(self):
        self.log = []


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(8))
def test_report_names_the_entries_that_were_replaced_or_removed(seed):
    random = Random(seed)
    kept = [(1, "k")] * random.randint(0, 3)
    old = [(1, random.randrange(99)) for _ in range(random.randint(1, 2))]
    new = [(random.randint(1, 2), random.randrange(100, 199)) for _ in range(seed % 3)]

    def text(entries):
        which = f"entry {len(kept) + 1}" if len(entries) == 1 else f"entries {len(kept) + 1}–{len(kept) + 2}"
        return f"{which} ({', '.join(f'term {term}: {command}' for term, command in entries)})"

    lines = lines_of(Logs, [(0.1, "request", "a", {"log": kept + old}), (0.2, "request", "a", {"log": kept + new})])
    assert lines[1].startswith("a appended")
    assert lines[3] == (f"a replaced {text(old)} with {text(new)}" if new else f"a removed {text(old)}")


def test_log_that_the_built_in_raft_reads_from_its_disk_is_compared_with_its_earlier_log():
    x, y = (1, "x", None), (1, "y", None)
    rows = [(0.0, "log", "a", 1, log, 1, len(log)) for log in [(x, y), (x, y), (x,), (x, y)]]
    assert [event.describe() for event in raft_events(rows, None)[1:]] == [
        "kept its log up to entry 2",
        "removed entry 2 (term 1: 'y')",
        "appended entry 2 (term 1: 'y')",
    ]


def test_entries_that_a_snapshot_has_replaced_are_not_removed_again_by_a_wipe():
    rows = [(0.0, "log", "a", 1, [(1, "x", None)], 1, 1), (1.0, "log", "a", 6, (), 2, 5), (1.0, "applied", "a", 5)]
    assert raft_events([*rows, (2.0, "log", "a", 1, (), 0, 0)], None)[-1].describe() == "a's log is empty now"


class Forgets(Logs):
    durable = ("saved",)

    def __init__(self):
        super().__init__()
        self.saved = self.rebuilt = self.volatile = self.unchanged = 0
        self.lock = object()

    def on_start(self):
        self.rebuilt = self.saved


@pytest.mark.parametrize(
    ("values", "faults", "expected"),
    [
        ({"saved": 1, "rebuilt": 1, "volatile": [2]}, [], "a lost volatile = [2]"),
        ({"saved": 1, "rebuilt": 1}, [(0.05, "unsynced_disk", "a", 5)], "a lost saved = 1, rebuilt = 1"),
        ({"password": "hunter2", "volatile": "hunter2"}, [], "a lost volatile = '***', password = ***"),
        ({"log": [(1, "x")]}, [], "a removed entry 1 (term 1: 'x')"),
        ({"log": ["x"]}, [], "a lost log = ['x']; log = []"),
    ],
)
def test_report_lists_what_a_restart_has_lost(values, faults, expected):
    lines = lines_of(Forgets, [*faults, (0.1, "request", "a", values), (0.2, "kill", "a"), (0.3, "restart", "a")])
    assert lines[lines.index("0.300 a restarted") + 1] == expected


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
def test_heartbeats_are_counted_separately_before_and_after_an_unusual_message(seed):
    random, handled = Random(seed), [Counter()]
    interval, delay = random.uniform(0.03, 0.06), random.uniform(0.3, 0.6)

    class Beats(Ends):
        def on_start(self):
            if self.id == "a":
                self.after(interval, self.beat)
                self.after(delay, self.announce)

        def beat(self):
            self.send(self.peers if seed % 2 else self.others, "alive")
            self.after(interval, self.beat)

        def announce(self):
            self.send("b", "news")

        def on_alive(self, sender):
            handled[-1][self.id] += 1

        def on_news(self, sender):
            handled.append(Counter())

    lines = lines_of(Beats, [], peers=2)
    counts = [re.findall(r"a -> b alive\(\) \((\d+) times", part) for part in "\n".join(lines).split("news()")]
    assert counts == [[str(part["b"])] for part in handled] and len(lines) == 7


def test_equal_messages_that_no_timer_repeats_are_listed_separately():
    class Repeats(Ends):
        def on_start(self):
            for _ in range(3 * (self.id == "a")):
                self.send("b", "vote")

        def on_vote(self, sender):
            pass

    assert lines_of(Repeats, [], peers=2)[:-1] == ["0.010 a -> b vote()"] * 3


@pytest.mark.parametrize("prints", [False, True])
def test_message_to_oneself_is_folded_into_its_cause_unless_an_event_lies_between(prints):
    class Counts(Ends):
        def on_start(self):
            self.after(0.1, self.begin)

        def begin(self):
            self.send(self.id, "count", n=1)
            if prints:
                print("sent")

        def on_count(self, sender, n):
            if n < 4:
                self.send(self.id, "count", n=n + 1)

    middle = "count(n=1); a to itself: count(n=2); a to itself: count(n=3)"
    folded = [f"0.100 a timer begin; a to itself: {middle}", "0.100 a -> a count(n=4)"]
    apart = ["0.100 a timer begin", "0.100 a printed: sent", f"0.100 a -> a {middle}; a to itself: count(n=4)"]
    assert lines_of(Counts, [])[:-1] == (apart if prints else folded)


def test_message_to_oneself_names_its_peer_and_not_the_sender_of_its_cause():
    class Relays(Ends):
        def on_start(self):
            if self.id == "a":
                self.send("b", "promise")

        def on_promise(self, sender):
            self.send(self.id, "accept")

        def on_accept(self, sender):
            pass

    assert lines_of(Relays, [], peers=2)[:-1] == ["0.010 a -> b promise(); b to itself: accept()"]


def test_equal_requests_between_repeated_timers_are_not_merged():
    def events_at(time):
        yield Event(time, ["a"], lambda: "timer tick", timer="tick")
        yield Event(time, ["client"], lambda: "request 1", receivers=["a"])

    events = [event for time in range(5) for event in events_at(time)]
    assert list(without_repeats(events)) == events


def test_repeated_timers_that_change_the_state_are_not_merged():
    events = [Event(time, ["a"], lambda: "timer tick", changes=[lambda: "leader"], timer="tick") for time in range(5)]
    assert list(without_repeats(events)) == events


def test_timer_that_sends_a_message_to_its_own_peer_only_twice_is_listed_twice():
    events = [Event(time, ["a"], lambda: "timer retry", timer="retry", folded_messages=1) for time in range(2)]
    assert list(without_repeats(events)) == events
