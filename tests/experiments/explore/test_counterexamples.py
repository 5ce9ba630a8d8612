"""Tests that a counterexample shows the clients' requests and responses, in its text and in its figure.

The step numbers are compared with the history of the live cluster that replays the counterexample. Other tests check
that the verdict "holds" reports what the search has not covered.
"""

import re
from random import Random

import pytest
from matplotlib.figure import Figure

from groupkit import Node, Stepping, check, explore
from tests.helpers import unwrapped
from tests.verdicts import assert_no_verdict

pytestmark = pytest.mark.further

LINEARIZABLE = [check.Linearizable(check.RegisterModel(0))]


class Lazy(Node):
    """Responds to a write before it is replicated, and to a read after a round trip to another peer."""

    def __init__(self):
        self.value, self.reads = 0, []

    def on_client_request(self, request, call):
        if call[0] == "read":
            self.reads.append(request)
            self.send(self.others[0], "ping")
        else:
            self.value = call[1]
            self.answer(request, "ok")
            self.broadcast("copy", value=call[1])

    def on_ping(self, sender):
        self.send(sender, "pong")

    def on_pong(self, sender):
        self.answer(self.reads.pop(0), self.value)

    def on_copy(self, sender, value):
        self.value = value


def search(requests, **limits):
    return explore(Lazy, 2, requests=requests, invariants=LINEARIZABLE, progress=False, ordered=False, **limits)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", range(6))
def test_counterexample_shows_requests_and_responses_in_the_same_steps_as_a_live_run(seed):
    random = Random(seed)
    writer, reader = random.sample("ab", 2)
    requests = [(writer, ("write", 7)), (reader, ("read",)), (random.choice("ab"), ("write", random.randrange(1, 5)))]
    random.shuffle(requests)
    result = search(requests)
    _, *numbered = re.split(r"(?m)^ +(\d+)\. ", repr(result).partition("\n\n")[0])
    lines = dict(zip(numbered[::2], map(unwrapped, numbered[1::2])))
    steps = {
        call: (round(call.call / 0.0125), round(call.ret / 0.0125)) for call in result.cluster.history() if call.ret
    }
    for call, (called, answered) in steps.items():
        assert f"request {call.input!r}" in lines[str(called)]
        response = f"-> client response {call.output!r}" + ("" if called == answered else f" (to step {called})")
        assert response in lines[str(answered)]
    last = max(steps, key=lambda call: call.ret)
    assert "{} (called in step {}, answered in step {})".format(last.summary(), *steps[last]) in result.why
    assert f"The request in step {steps[last][0]} (read) returned {last.output!r}; expected " in repr(result)
    assert [int(step) for step, line in lines.items() if " > " in line] == [steps[last][1]]
    assert sum("response" in line for line in lines.values()) == len(steps) == result._repr_html_().count(" answers ")
    assert not any("answers" in step for step in result.steps)


def test_stepping_reports_the_same_linearizability_violation_as_explore():
    requests = [("a", ("write", 7)), ("b", ("read",))]
    result, stepping = search(requests), Stepping(Lazy, 2, requests=requests, invariants=LINEARIZABLE, ordered=False)
    for step in result.steps:
        stepping.take(step)
    assert result.why in repr(stepping)


def test_counterexample_plot_shows_requests_responses_and_a_message_in_flight():
    ax = search([("a", ("write", 7)), ("b", ("read",))]).plot(ax=Figure().subplots())
    places = {text.get_text(): text.xy for text in ax.texts}
    assert -0.5 < places["write 7"][1] < 0 and 0.5 < places["read"][1] < 1
    assert 0 < places["'ok'"][1] < 0.5 and places["0"][1] > 1
    assert 0 < places["copy"][1] < 0.5
    assert {"client request", "response", "still in flight"} <= {text.get_text() for text in ax.get_legend().texts}


def test_explore_states_the_assumption_that_a_crash_loses_no_message():
    def assumed(crashes):
        return unwrapped(
            explore(Lazy, 2, requests={"a": ("write", 1)}, invariants=[lambda nodes: len(nodes) > 0], crashes=crashes)
        )

    assert re.search("assumed: a crash .* loses no message.* losses=", assumed(1)) and "a crash" not in assumed(0)


def test_explore_gives_up_if_the_clients_only_write():
    assert_no_verdict(search({"a": ("write", 1), "b": ("write", 2)}), "no response reveals the state")
    assert search([("a", ("write", 1)), ("a", ("read",))])


def test_explore_note_about_timers_mentions_lost_messages():
    class Impatient(Node):
        alone = False

        def on_start(self):
            self.after(0.1, self.beat)
            self.after(1.0, self.go_alone)

        def beat(self):
            pass

        def go_alone(self):
            self.alone = True

    (note,) = explore(Impatient, 1, invariants=[lambda nodes: not nodes[0].alone], timers=1).notes
    assert "lost messages can have the same effect" in note and "only if" not in note


class Tickets(Node):
    """Takes a number immediately, but responds after a round trip, so overlapping requests can get equal numbers."""

    def __init__(self):
        self.count, self.waiting = 0, []

    def on_client_request(self, request, call):
        self.count += call[1]
        self.waiting.append((request, self.count))
        self.send(self.others[0], "ping")

    def on_ping(self, sender):
        self.send(sender, "pong")

    def on_pong(self, sender):
        self.answer(*self.waiting.pop(0))


@pytest.mark.parametrize("seed", range(16))
def test_violation_blames_the_request_whose_response_breaks_linearizability(seed):
    random = Random(seed)
    requests = [(peer, ("inc", random.choice((1, 1, 2)))) for peer in "abc"]
    play = Stepping(Tickets, requests=requests, invariants=[check.Linearizable(check.CounterModel())])
    while not play.violation:
        play.take(random.choice([step for step in play.choices if "client" in step] or play.choices))
    peer = play.steps[-1].partition(":")[0][-1]
    called = next(number for number, step in enumerate(play.steps, 1) if f"asks {peer}" in step)
    assert f"(called in step {called}, answered in step {len(play.steps)})" in play.violation


def test_explore_blames_the_later_of_two_equal_responses():
    class Reserved(Tickets):
        def on_ping(self, sender):  # only overlapping calls miss each other
            self.count += 1
            super().on_ping(sender)

    requests = {"a": ("inc", 1), "b": ("inc", 1)}
    result = explore(Reserved, 2, requests=requests, invariants=[check.Linearizable(check.CounterModel())])
    assert len(result.steps) == 6 and "answered in step 6)" in result.why
