"""Tests that a storm's report is accurate, and that shrinking preserves the failure that it describes.

The report is compared with the DataFrames of the run's timeline, and with values that the code under test has seen.
"""

import inspect
import os
import re
from functools import cache
from random import Random

import pytest

from groupkit import Cluster, Node, storm
from groupkit.experiments.storm import report as storm_report
from groupkit.experiments.storm import shrink
from groupkit.experiments.storm.events import changing_rows
from groupkit.experiments.storm.evidence import LAST_EVENTS, last_arrivals, last_events
from groupkit.experiments.storm.report import with_variable
from groupkit.experiments.storm.trace import location_of
from tests.helpers import virtual

pytestmark = pytest.mark.further


class Gossip(Node):
    """Keeps many messages in flight, and fails after three seconds."""

    def on_start(self):
        self.received = 0
        self.tick()

    def tick(self):
        self.broadcast("word", sent=self.now)
        self.after(0.1 + self.random.random() / 10, self.tick)

    def on_word(self, sender, sent):
        self.received += 1
        self.broadcast("echo", sent=self.now)
        assert self.now < 3

    def on_echo(self, sender, sent):
        pass


@cache
def failed(seed):
    found = storm(seed, node=Gossip, peers=4, seconds=4, faults=["crash", "partition"], shrink=False)
    assert not found
    return found


def test_storm_report_lists_only_messages_that_have_arrived():
    on_their_way = 0
    for found in map(failed, range(6)):
        messages = found.cluster.timeline.messages()
        arrived = {(f"{row.arrived:.3f}", row.src, row.dst) for row in messages.dropna(subset="arrived").itertuples()}
        lines = re.findall(r"([\d.]+)  ([\w, ]+) -> ([\w, ]+?)  +(?:word|echo)", str(found))
        shown = [(time, src, dst) for time, srcs, dsts in lines for src in srcs.split(", ") for dst in dsts.split(", ")]
        assert shown and set(shown) <= arrived
        assert max(float(event.split()[0]) for event in found.events) <= found.time + 1e-4
        on_their_way += (messages.fate == "on its way").sum()
    assert on_their_way


def test_storm_report_lists_each_peer_and_marks_those_that_are_down():
    down = 0
    for found in map(failed, range(6)):
        state = str(found).partition("the state at the end:\n")[2].partition("\n\n")[0]
        named = ", ".join(re.findall(r"^  (\S.*?)  ", state, re.MULTILINE)).split(", ")
        assert sorted(named) == [peer.id if peer.alive else f"{peer.id} (down)" for peer in found.cluster]
        down += sum(not peer.alive for peer in found.cluster if peer.id not in found.harm.split())
    assert down


@pytest.mark.parametrize("word", ["password", "passwd", "secret", "api_key", "apikey"])
def test_storm_report_masks_a_secret_attribute_in_any_letter_case(word):
    names = [form for base in (word, f"db_{word}_2") for form in (base, base.upper(), base.title())]

    class Holder(Node):
        def on_start(self):
            vars(self).update(dict.fromkeys(names, "2retnuh"[::-1]), port=5432)

    report = str(storm(0, node=Holder, peers=1, seconds=1, invariants=[lambda nodes: len(nodes) > 1], shrink=False))
    assert "port = 5432" in report and "hunter2" not in report
    assert all(f" {name} = ***" in report for name in names)


class TwoMistakes(Node):
    """Fails at one line if it has received at least four requests, and otherwise at the next line."""

    def on_start(self):
        self.requests = 0
        self.after(2.5, self.look)

    def on_client_request(self, request, value):
        self.requests += 1
        self.answer(request, value)

    def look(self):
        assert self.requests < 4
        assert self.requests > 99


@pytest.mark.parametrize("seed", range(3))
def test_shrinking_keeps_the_line_at_which_the_users_code_fails(seed):
    given = {"node": TwoMistakes, "peers": 1, "seconds": 2, "faults": [], "requests": lambda random: 1}
    first, shrunk = storm(seed, **given, shrink=False), storm(seed, **given)
    marked = [re.findall(r"^ *> *\d+ +(.*)", str(found), re.MULTILINE) for found in (first, shrunk)]
    assert marked == [["assert self.requests < 4"]] * 2
    assert len(shrunk.smallest.actions) == 4 < len(first.plan.actions)


def report_of(left, right):
    """Returns the traceback section of the report for a handler that asserts ``left == right``."""

    class Comparing(Node):
        def on_start(self):
            self.after(0.1, self.compare)

        def compare(self):
            ours, theirs, module, function = left, right, re, len
            assert module and function
            assert ours == theirs

    found = storm(0, node=Comparing, peers=1, seconds=1, faults=[], shrink=False)
    return found.trace.text


@pytest.mark.parametrize("kind", [dict, list, set])
def test_storm_report_marks_the_failing_line_and_shows_where_long_values_differ(kind):
    place = Random(kind.__name__).randrange(30)
    one, other = [1000 + number for number in range(30)], [1000 + number for number in range(30)]
    other[place] = 7
    text = report_of(*(dict(enumerate(values)) if kind is dict else kind(values) for values in (one, other)))
    assert re.findall(r"^> *\d+ +(.*)", text, re.MULTILINE) == ["assert ours == theirs"]
    assert not {"self", "re", "module", "function", "len"} & set(re.findall(r"^    (\w+) = ", text, re.M))
    if kind is set:
        assert f"only in ours: {{{one[place]}}}; only in theirs: {{7}}" in text
    else:
        assert re.findall(r"ours\[.*", text) == [f"ours[{place}] is {one[place]}, but theirs[{place}] is 7"]
    assert "That led to" not in text


@pytest.mark.parametrize("value", [5, "text", [1, "x"], None, {"a": 1}])
def test_storm_report_shows_plain_values_by_repr_and_objects_by_their_attributes(value):
    class Box:
        def __init__(self):
            self.content = value

    text = report_of(value, Box())
    assert f"    ours = {value!r}\n" in text and f"    theirs = Box with {{'content': {value!r}}}" in text


def test_storm_report_omits_exactly_the_link_settings_that_change_nothing():
    random, usual = Random(0), {"latency": (0.01, 0.02), "loss": 0.0}
    values = {"latency": [usual["latency"], (0.1, 0.2)], "loss": [0.0, 0.5]}
    links, rows, expected = {name: dict(usual) for name in "bcdefgh"}, [], []
    for time in range(60):
        name, setting = random.choice(list(links)), random.choice(list(usual))
        rows.append((time, "fault", "a", "link", (name, setting, value := random.choice(values[setting]))))
        expected += rows[-1:] * (links[name][setting] != value)
        links[name][setting] = value
    assert list(changing_rows(rows, usual["latency"])) == expected


class Forgets(Node):
    """Sets ``done`` when it receives a request, and loses it in a crash."""

    done = False

    def on_client_request(self, request, value):
        self.done = True
        self.answer(request, value)


def test_shrinking_keeps_the_fault_without_which_the_nodes_settle():
    given = {"node": Forgets, "peers": 1, "seconds": 4, "faults": ["crash"], "requests": lambda random: 1}
    seed = next(seed for seed in range(50) if not storm(seed, **given, settled=all_done, shrink=False))
    verbs = {action.verb for action in storm(seed, **given, settled=all_done).smallest.actions}
    assert "request" in verbs and len(verbs) > 1


def test_shrinking_keeps_a_request_if_the_nodes_never_settle():
    given = {"node": Forgets, "peers": 1, "seconds": 2, "faults": [], "requests": lambda random: 1}
    assert [action.verb for action in storm(0, **given, settled=lambda nodes: False).smallest.actions] == ["request"]


def all_done(nodes):
    return all(node.done for node in nodes)


class Crowded(Node):
    """Fails after a second if the cluster has at least ``enough`` peers."""

    enough = 2

    def on_start(self):
        self.after(1, self.look)

    def look(self):
        assert len(self.peers) < self.enough


@pytest.mark.parametrize("enough", [2, 3])
def test_shrunk_storm_keeps_the_peers_that_its_failure_needs_and_its_generated_cell_runs_long_enough(
    enough, monkeypatch
):
    monkeypatch.setattr(Crowded, "enough", enough)
    found = storm(0, node=Crowded, peers=4, seconds=2, faults=[], invariants=[])
    assert found.smallest.peers == enough and f" on {enough} peers instead of 4." in str(found)
    assert sum(map(float, re.findall(r"advance\(([\d.]+)\)", found.cell))) >= 1


def test_shrinking_stops_at_its_work_limit_and_reports_that(monkeypatch):
    monkeypatch.setattr(shrink, "MIN_WORK", 1)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 0)
    found = storm(0, node=Crowded, peers=5, seconds=2, faults=[], invariants=[])
    assert found.smallest.peers == 4 and "shrinking reached its limit" in str(found)


@pytest.mark.parametrize("shrunk", [False, True])
def test_storm_report_says_whether_its_run_was_shrunk_and_has_no_empty_section(shrunk):
    found = storm(0, node=Crowded, peers=3, seconds=2, faults=[], invariants=[], shrink=shrunk)
    report = str(found).partition("as a script:")[0]
    assert ("This run was shrunk" in report) == shrunk
    assert "\n\n\n" not in report and "the state at the end" not in report  # these nodes have no attributes


def test_storm_events_list_the_last_messages_and_why_any_were_lost():
    missed = 0
    for found in map(failed, range(6)):
        messages = found.cluster.timeline.messages()
        fates = {(row.src, row.dst, row.fate) for row in messages.itertuples()}
        events = "\n".join(found.events)
        lost = re.findall(r" from (\w) misses (\w): (.*)$", events, re.MULTILINE)
        assert set(lost) <= fates and len(lost) + events.count(" arrives at ") == LAST_EVENTS
        assert f"{found.time:.4f} s  word(" in events  # the message in whose handler it has failed
        missed += len(lost)
    assert missed


@pytest.mark.parametrize("peers", [{"node": TwoMistakes, "peers": 1}, {"peers": {"a": TwoMistakes}}])
def test_report_of_a_violation_shows_the_requests_and_the_location_of_the_node_class(peers):
    def few(nodes):
        assert nodes["a"].requests < 2, "counted\ntoo many"

    found = storm(0, **peers, seconds=2, faults=[], requests=lambda random: 7, invariants=[few])
    report = str(found).partition("as a script:")[0]
    assert report.count("client -> a  request 7") == 2 and "shrunk to 2 actions." in report
    assert f'test_report_accuracy.py", line {inspect.getsourcelines(TwoMistakes)[1]})' in report
    assert "self.requests += 1" not in report
    assert report.count("\nagain: ") == 1 and "_host" not in report


def test_storm_report_with_a_traceback_shows_events_but_no_other_source_code():
    report = str(storm(0, node=Crowded, peers=2, seconds=2, faults=[], shrink=False))
    assert "events:" in report and "def on_start" not in report


def test_storm_report_of_a_failed_final_check_omits_events_after_the_faults_ended():
    class Ticking(Node):
        def on_start(self):
            self.broadcast("tick")
            self.after(1, self.on_start)

        def on_tick(self, sender):
            self.last = self.now

    def setup(cluster):
        @cluster.on_each_peer
        async def app(group):
            print("begun")

        return lambda: False

    found = storm(0, node=Ticking, peers=2, seconds=1, faults=[], setup=setup, shrink=False)
    assert "printed: begun" in str(found) and "tick()" not in str(found)
    assert found.events and max(float(event.split()[0]) for event in found.events) <= 1


@pytest.mark.parametrize("hash_seed", [None, 0, 5])
def test_printed_command_sets_the_hash_seed_in_the_syntax_of_the_platform(hash_seed):
    command = with_variable("pytest", hash_seed)
    assert re.findall(r"PYTHONHASHSEED=(\w+)", command) == ([] if hash_seed is None else [str(hash_seed)])
    assert command.startswith("set ") == (os.name == "nt" and hash_seed is not None)


class Counts(Node):
    """Fails with a multi-line message that contains the number of requests it has received."""

    def on_start(self):
        self.requests = 0
        self.after(1.5, self.look)

    def on_client_request(self, request, value):
        self.requests += 1

    def look(self):
        raise ValueError(f"{self.requests} requests\n\n{'why'.upper()}")


@cache
def counted():
    return storm(0, node=Counts, peers=1, seconds=1, faults=[], requests=Random.random)


def test_storm_report_shows_the_error_and_state_of_the_shrunk_run_only_once():
    text = str(counted()).partition("as a script:")[0]
    assert len(counted().plan.actions) > 1 and "shrunk to 0 actions." in text
    assert set(re.findall(r"(\d+) requests", text)) == set(re.findall(r"requests = (\d+)", text)) == {"0"}
    assert text.count("WHY") == 1


def test_storm_report_has_no_trailing_spaces_and_omits_a_missing_replay_line():
    lines = storm_report.report(counted()).partition("\nas a script:")[0].split("\n")
    assert all(line == line.rstrip() for line in lines)
    assert lines[0].startswith("FAILED: ") and not any(line.startswith("again") for line in lines)


def test_storm_report_locates_a_class_without_a_source_file_by_its_first_method(monkeypatch):
    monkeypatch.setattr(Counts, "__module__", "builtins")  # as for a class in a notebook, the module has no file
    line = Counts.on_start.__code__.co_firstlineno
    assert re.fullmatch(rf'Counts.on_start \(File ".*test_report_accuracy.py", line {line}\)', location_of(Counts))


@pytest.mark.parametrize("at_end", [False, True])
def test_storm_report_lists_the_last_events_unless_the_failure_was_found_only_at_the_end(at_end):
    rows = [(float(time), "state", "a", "candidate", time, None) for time in range(20)]
    times = [float(event.split()[0]) for event in last_events(rows, at_end)]
    assert times == ([] if at_end else [*range(20 - LAST_EVENTS, 20)])


@virtual
async def test_storm_reports_list_of_recent_messages_includes_those_lost_at_time_zero():
    cluster = Cluster(2, node=Gossip, seed=0)
    await cluster.clock.advance(0)
    cluster.isolate("a")
    for seconds in (0, 0.05):
        await cluster.clock.advance(seconds)
        assert [(time, "misses" in text) for time, text in last_arrivals(cluster)] == [(0, True)] * 2
