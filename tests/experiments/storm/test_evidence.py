"""The evidence in a storm's report, which is compared with the recording and with what the nodes have counted."""

import re

import pytest

from groupkit import Node, check, storm
from groupkit.experiments.storm import evidence
from groupkit.experiments.storm.actions import as_actions
from groupkit.experiments.storm.plan import NodePlan
from groupkit.experiments.storm.play import Storm, play
from groupkit.experiments.storm.report import report
from tests.data.write_storms import STORMS
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


class Relay(Node):
    """Passes a countdown back and forth, and fails when it reaches zero."""

    def on_client_request(self, request, value):
        self.send("b", "ping", left=value)

    def on_ping(self, sender, left):
        assert left
        self.send(sender, "ping", left=left - 1)


def report_of_relay(*actions):
    plan = NodePlan(0, 2, Relay, (0.01, 0.01), (), as_actions(actions), 1.0, (), settled=None)
    return report(play(plan))


def test_storm_report_lists_every_event_of_a_run_with_sixty_events():
    text = report_of_relay((0.1, "request", "a", 57))
    assert re.findall(r"ping\(left=(\d+)\)", text)[-58:] == [str(left) for left in range(57, -1, -1)]
    assert "omitted" not in text and "sent at" not in text


@pytest.mark.parametrize(("pings", "max_lines"), [(120, 110), (400, 45)])
def test_storm_report_omits_events_from_a_long_run(pings, max_lines):
    text = report_of_relay((0.1, "request", "a", pings)).partition("as a script")[0]
    assert "omitted" in text and max_lines / 2 < len(text.splitlines()) < max_lines


def test_storm_report_shows_when_a_delayed_message_was_sent():
    text = unwrapped(report_of_relay((0.05, "set_latency", 0.5), (0.1, "request", "a", 0)))
    assert "0.600 a -> b (sent at 0.100) ping(left=0)" in text


@pytest.mark.parametrize("name", [name for name in STORMS if name not in ("violation", "replicas", "unknown")])
def test_shrunk_storm_failure_reports_the_same_events_and_states_when_it_is_run_again(name):
    result = storm(**STORMS[name])
    shown, again = result.shown, result.shrunk()
    assert type(shown) is Storm
    assert (shown.events, shown.states, shown.details.tables) == (again.events, again.states, again.details.tables)


def test_storm_builds_event_tables_only_for_the_first_run_and_the_shrunk_run(monkeypatch):
    tables, event_table = [], evidence.event_table
    monkeypatch.setattr(
        evidence, "event_table", lambda *given, **named: tables.append(1) or event_table(*given, **named)
    )
    assert storm(**STORMS["invariant"]).shown is not None and len(tables) == 2


class Picky(Node):
    """Answers the request 1, refuses the request 2, and ignores the request 3."""

    def on_client_request(self, request, value):
        if value == 1:
            self.answer(request, "ok")
        elif value == 2:
            self.refuse(request, "busy")


def test_storm_report_counts_refused_requests_and_those_to_a_dead_peer_separately():
    requests = [(0.1 + n / 100, "request", "a", value) for n, value in enumerate([1, 1, 2, 2, 2, 3])]
    actions = as_actions([*requests, (0.5, "kill", "b"), (0.6, "request", "b", 1)])
    result = play(NodePlan(0, 2, Picky, (0.01, 0.01), (), actions, 1.0, (), settled=None))
    assert "Requests answered: 2 of 3 (not counting 4 refused or sent to a dead peer)" in unwrapped(result)


class FirstValues(Node):
    def __init__(self):
        self.chosen = {}

    def on_client_request(self, request, value):
        _, key, proposed = value
        self.answer(request, self.chosen.setdefault(key, proposed))


class WriteOnce:
    init = None

    def key(self, input):
        return input[1]

    def step(self, state, input, output):
        state = input[2] if state is None else state
        return output == state, state


class UncheckedWriteOnce(WriteOnce):
    def step(self, state, input, output):
        return True, input[2]


@pytest.mark.parametrize(("model", "needs_reads"), [(WriteOnce, False), (UncheckedWriteOnce, True)])
def test_storm_does_not_suggest_reads_if_the_response_to_a_write_depends_on_the_state(model, needs_reads):
    def requests(random):
        return ("propose", random.randrange(60), random.randrange(999))

    invariants = [check.Linearizable(model)]
    results = [
        storm(seed, node=FirstValues, peers=1, requests=requests, invariants=invariants, faults=[], seconds=1)
        for seed in range(12)
    ]
    keys = [[operation.input[1] for operation in result.cluster.history()] for result in results]
    assert any(len(set(used)) == len(used) for used in keys)  # Only such a run has no response that shows a write.
    assert all(("add reads" in result.harm) == needs_reads for result in results)
