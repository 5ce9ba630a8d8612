"""Tests what a storm's report keeps of a long run and of long values, and which timings it states.

The runs and values are generated, so the expected lines follow from what was generated rather than from the recording.
"""

import asyncio
import re
from dataclasses import replace
from itertools import pairwise
from random import Random

import pytest

from benchmarks.known_mistakes.isr import IgnoresProposedIsr, storm_arguments
from groupkit import Node, Rules, run, storm
from groupkit.experiments.storm.actions import in_time_order
from groupkit.experiments.storm.events import SEE_OMITTED, Event, Weight, event_table
from groupkit.experiments.storm.explain import with_shrunk
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import play
from tests.repository.cells import run_cell
from tests.seeds import seeds

SECRET = "correct-horse-battery"


def section(result, heading):
    """Returns the lines of a section of the report, without its first line."""
    (found,) = [part for part in str(result).split("\n\n") if re.match(heading, part)]
    return found.splitlines()[1:]


def unwrapped(lines):
    return " ".join(" ".join(lines).split())


# -- Events


class Busy(Node):
    """Counts the ticks of the other peer, and sets any attribute on request."""

    durable = ("role", "term", "mode", "ticks")
    shows = ("mode", "ticks")

    def __init__(self):
        self.role, self.term, self.leader = "follower", 0, None
        self.mode, self.ticks = "start", 0

    def on_start(self):
        self.broadcast("tick")
        self.after(0.04, self.on_start)

    def on_tick(self, sender):
        self.ticks += 1

    def on_client_request(self, request, value):
        setattr(self, *value)


def ends_early(nodes):
    return nodes[0].now < 9


def busy_run(actions):
    return play(NodePlan(0, 2, Busy, (0.01, 0.01), (), in_time_order(actions), 10.0, (ends_early,), None))


def draw_story(random, kinds):
    """Returns an action of each of the ``kinds`` at random times, and the text that the report must have for each."""
    times = sorted(random.sample(range(100, 8000, 7), len(kinds)))
    actions, texts = [], []
    for number, (milliseconds, kind) in enumerate(zip(times, random.sample(kinds, len(kinds))), 1):
        call, text = {
            "fault": (("drift", "b", 1 + number / 1000), f"clock rate set to {1 + number / 1000:g} "),
            "term": (("request", random.choice("ab"), ("term", number)), f"without a leader in term {number} "),
            "mode": (("request", random.choice("ab"), ("mode", f"m{number}")), f"mode = 'm{number}' "),
        }[kind]
        actions.append((milliseconds / 1000, *call))
        texts.append(text)
    return actions, texts


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
def test_report_of_a_long_run_keeps_faults_terms_and_rare_changes_but_not_a_counter(seed):
    actions, texts = draw_story(Random(seed), ["fault"] * 10 + ["term", "mode"] * 6)
    lines = section(busy_run(actions), "selected events")
    assert [text for text in texts if text not in f"{unwrapped(lines)} "] == []
    assert unwrapped(lines).count("ticks =") < 15 and lines.count(SEE_OMITTED) == 1


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(3))
def test_report_prefers_the_newest_faults_and_terms_if_the_story_exceeds_eighty_lines(seed):
    actions, texts = draw_story(Random(seed), ["fault", "term"] * 40 + ["mode"] * 10)
    lines = section(busy_run(actions), "selected events")
    is_shown = [text in f"{unwrapped(lines)} " for text in texts if not text.startswith("mode")]
    assert 75 < len(lines) < 80
    assert is_shown == sorted(is_shown) and sum(is_shown) > 30


def test_short_run_that_fails_in_the_final_checks_gets_neither_more_events_nor_a_hint():
    events = [
        Event(1.0, ["a"], lambda: "leader", Weight.MILESTONE, changes_role=True),
        Event(2.0, ["b"], lambda: "follower", changes_role=True),
    ]
    lines = event_table(events, "events", space=10, at_end=True, is_complete=True)
    assert lines == ["selected events (1 omitted):", "  1.000  a  leader"]


@pytest.mark.further
def test_code_of_a_long_report_gives_access_to_the_omitted_events():
    result, names = busy_run([]), {}
    assert "c.timeline.events() and .messages()" in section(result, "last events|selected events")[0]
    run(run_cell, result.cell.replace("advance(60)", "advance(0)"), "cell", names)
    assert len(names["c"].timeline.messages()) > 400 and len(names["c"].timeline.events()) > 400


@pytest.mark.further
def test_report_of_a_long_run_of_the_built_in_raft_keeps_the_latest_changes_of_role():
    result = storm(13, rules=Rules(matched_before_ack=False), shrink=False)
    lines = section(result, "selected events")
    assert len(lines) < 80 and any("follower of" in line for line in lines[: len(lines) // 2])


@pytest.mark.slow
def test_report_of_a_lost_write_in_the_isr_protocol_shows_each_leader_and_the_change_of_the_isr():
    result = storm(0, **storm_arguments(IgnoresProposedIsr), deep=True, shrink=False)
    last_terms = sorted({peer.node.term for peer in result.cluster if peer.id != "zk"})
    text = unwrapped(section(result, "selected events"))
    assert f"leader in term {last_terms[-1]}" in text and f"leader in term {last_terms[-1] - 1}" in text
    assert "isr = " in text


# -- Long values


def report_of_values(values, invariant=lambda nodes: False):
    class Holder(Node):
        def __init__(self):
            self.log = values[self.peers.index(self.id)]

    return play(NodePlan(0, len(values), Holder, (0.01, 0.01), (), (), 1.0, (invariant,), None))


def differences(values):
    text = unwrapped(section(report_of_values(values), "the state"))
    return text.partition("where the shortened values first differ: ")[2]


def draw_log(random):
    commands = ["a, b", "it's [", ("put", "x", 1), {"k": [1, 2]}, None, 'say "]"', "\\"]
    return [(1, random.choice(commands)) for _ in range(random.randint(40, 80))]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(8))
def test_report_shows_the_first_conflicting_entries_of_long_logs(seed):
    random = Random(seed)
    log = draw_log(random)
    ours, theirs = [(2, "ours")], [(3, "theirs"), (3, None)]
    assert differences([log + ours, log + theirs]) == f"a log[{len(log)}:] = {ours} b log[{len(log)}:] = {theirs}"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", seeds(4))
def test_log_that_lags_behind_does_not_hide_a_conflict_between_two_others(seed):
    random = Random(seed)
    log = draw_log(random)
    later = [*log, *draw_log(random)]
    text = differences(random.sample([log, [*later, "ours"], [*later, "theirs"]], 3))
    assert f"log[{len(later)}:] = ['ours']" in text and f"log[{len(later)}:] = ['theirs']" in text
    assert f"log[{len(log) - 1}:] = {log[-1:]}" in text


class Entry:
    def __repr__(self):
        return "put x, 1"


class Journal:
    def __init__(self, entries):
        self.entries = entries


@pytest.mark.parametrize(
    ("make", "start"),
    [
        (lambda last: {**dict.fromkeys(range(80), 0), "last": last}, "a log = …"),
        (lambda last: "-" * 400 + last + "-" * 400, "a log = …"),
        (lambda last: [Entry()] * 40 + [last], "a log = …"),
        (lambda last: Journal([0] * 120 + [last]), "a log = …"),
        (lambda last: [0, "-" * 400 + last], "a log[1:] = […-"),
        (lambda last: (0,) * 120 + (last,), "a log[120:] = ('ours')"),
    ],
    ids=["dict", "string", "items with commas", "object without a repr", "long item", "tuple"],
)
def test_report_shows_where_any_long_value_differs_and_gives_an_index_only_if_it_is_certain(make, start):
    text = differences([make("ours"), make("theirs")])
    assert text.startswith(start) and "ours" in text and "theirs" in text and len(text) < 230


@pytest.mark.parametrize(
    "values",
    [[[0] * 120, [0] * 120], [[1] + [0] * 120, [2] + [0] * 120], [[1], [2]]],
    ids=["equal", "differ early", "short"],
)
def test_report_adds_no_excerpts_unless_values_are_cut_off_before_they_differ(values):
    assert differences(values) == ""


@pytest.mark.further(main=2)
@pytest.mark.parametrize("padding", range(0, 60, 6))
def test_excerpt_shows_no_part_of_a_secret_whose_name_lies_outside_it(padding):
    def log(last):
        return [*range(120), {"password": SECRET * 3, "note": "." * padding + last}]

    def compare(nodes):
        mine, known = nodes[0].log, nodes[1].log
        assert mine[:999] == known[:999]

    result = report_of_values([log("ours"), log("theirs")], compare)
    for heading in ("the state", "where"):
        text = unwrapped(section(result, heading))
        assert "ours" in text and "theirs" in text
        assert not any(SECRET[start : start + 4] in text for start in range(len(SECRET) - 3))


def test_values_that_differ_only_in_a_secret_get_no_excerpt():
    assert differences([[0] * 120 + [{"password": password}] for password in ("first", "second")]) == ""


def test_excerpt_shows_a_whole_value_that_only_its_secret_made_long():
    values = [{"password": SECRET * 20, "port": port} for port in (80, 443)]
    assert differences(values) == "b log = {'password': ***, 'port': 443} a log = {'password': ***, 'port': 80}"


def test_attribute_with_a_secret_name_gets_no_excerpt():
    class Keeper(Node):
        def __init__(self):
            self.secret_digits = [*range(120), self.peers.index(self.id)]

    result = play(NodePlan(0, 2, Keeper, (0.01, 0.01), (), (), 1.0, (lambda nodes: False,), None))
    assert unwrapped(section(result, "the state")) == "a secret_digits = *** b secret_digits = ***"


def test_traceback_shows_where_two_long_variables_differ():
    def compare(nodes):
        mine, known = nodes[0].log, nodes[1].log
        assert mine[:999] == known[:999]

    text = unwrapped(section(report_of_values([[*range(120), "ours"], [*range(120), "theirs"]], compare), "where"))
    assert "mine[120:] = ['ours'] known[120:] = ['theirs']" in text


# -- Settings


@pytest.mark.parametrize(
    ("latency", "expected"),
    [
        (0.01, "settings: seed 0, 2 peers, latency 10 ms; 0 actions"),
        (0.02, "timings after shrinking: latency 20 ms settings: seed 0, 2 peers; 0 actions"),
    ],
)
def test_report_has_a_line_of_timings_only_if_shrinking_changed_them(latency, expected):
    original = report_of_values([1, 2])
    shrunk = play(replace(original.plan, latency=(latency, latency)))
    text = unwrapped(section(with_shrunk(original, shrunk), "again"))
    assert expected in text and text.count("latency") == 1


def unfenced_job(cluster):
    terms = []

    @cluster.on_leader
    async def job(group):
        term = group.term()
        while True:
            await asyncio.sleep(0.5)
            terms.append(term)

    return lambda: all(earlier <= later for earlier, later in pairwise(terms))


@pytest.mark.further
@pytest.mark.usefixtures("no_hash_seed_search")
def test_report_states_the_timings_of_the_shrunk_run_instead_of_the_original_ones():
    result = storm(0, setup=unfenced_job)
    assert result.plan.config.election_timeout == 0.2 and result.smallest.config.election_timeout == 2
    text = unwrapped(section(result, "again"))
    assert "timings after shrinking: latency 10–15 ms, heartbeat 0.5 s, election timeout 2–2.5 s settings: " in text
    assert text.count("election timeout") == text.count("latency") == 1
    assert SEE_OMITTED not in str(result)  # the run is short

    unshrunk = unwrapped(section(storm(0, setup=unfenced_job, shrink=False), "again"))
    assert "election timeout 0.2–0.25 s" in unshrunk and "shrinking" not in unshrunk
