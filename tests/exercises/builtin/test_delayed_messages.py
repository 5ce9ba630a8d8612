"""Tests the Raft graders with solutions that delay their messages with a timer.

A network may delay messages too, so the delay makes a solution neither right nor wrong, and the expected verdict is
that of the solution without the delay. The graders' runs pause the peers' clocks, which also holds back these messages.
This must not fail a correct solution, or let a wrong one pass.
"""

import pytest

from groupkit import exercises
from groupkit.textbook import Raft
from tests.exercises import mistakes
from tests.exercises.builtin.single_parts import only
from tests.exercises.solutions import append, raft

ANSWERS, REQUESTS = ("appended", "vote"), ("append_entries", "request_vote")
RAFT_PARTS = ("elections", "log", "disk")


def with_delayed_messages(solution, seconds, kinds=None):
    """Returns a subclass that delays messages of the given kinds (by default, all kinds) by ``seconds``."""

    class Late(solution):
        delayed = 0  # gives each message a timer of its own

        def send(self, to, kind, /, **fields):
            if kinds is None or kind in kinds:
                self.delayed += 1
                self.after(seconds, self.send_now, to if isinstance(to, str) else list(to), kind, fields, self.delayed)
            else:
                self.send_now(to, kind, fields)

        def send_now(self, to, kind, fields, number=0):
            super().send(to, kind, **fields)

    return Late


def failure_texts(grade):
    return [part.text for part in grade.parts if not part.passed]


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.001, 0.01])
@pytest.mark.parametrize("kinds", [ANSWERS[:1], ANSWERS, REQUESTS, None], ids=str)
@pytest.mark.parametrize("name", ["vote", "append", "commit", "disk", "raft"])
def test_textbook_raft_with_delayed_messages_fails_no_part_of_the_raft_exercises(name, kinds, seconds):
    assert failure_texts(getattr(exercises, name).check(with_delayed_messages(Raft, seconds, kinds))) == []


@pytest.mark.slow
@pytest.mark.parametrize("solution", [raft.Server, raft.Poller, raft.Stepwise])
@pytest.mark.parametrize("part", RAFT_PARTS)
def test_raft_with_custom_message_kinds_fails_no_part_if_its_messages_are_delayed(part, solution):
    assert failure_texts(only("raft", part).check(with_delayed_messages(solution, 0.002))) == []


@pytest.mark.slow
def test_raft_whose_acknowledgements_are_delayed_by_110_ms_passes_the_log_part():
    assert failure_texts(only("raft", "log").check(with_delayed_messages(raft.Server, 0.11, ["stored"]))) == []


@pytest.mark.slow
def test_append_solution_with_delayed_replies_gets_full_marks_and_no_repeated_feedback_lines():
    grade = exercises.append.check(with_delayed_messages(append.Slices, 0.001, ["appended"]))
    lines = str(grade).splitlines()
    assert grade.points() == 1 and len(set(lines)) == len(lines)


@pytest.mark.slow
def test_raft_that_ignores_the_command_0_fails_even_if_its_replies_are_delayed():
    class Forgets(Raft):
        def on_client_request(self, request, command):
            if command:
                super().on_client_request(request, command)

    (text,) = failure_texts(only("raft", "log").check(with_delayed_messages(Forgets, 0.001, ["appended"])))
    assert "did not answer a client of the command 0" in text


WRONG = [
    pytest.param(solution, part, id=solution.__name__)
    for part in RAFT_PARTS
    for name, (solution, *_), failing_part, _ in mistakes.ALL
    if (name, failing_part) == ("raft", part)
]


@pytest.mark.slow
@pytest.mark.parametrize("solution, usual_part", WRONG)
def test_wrong_raft_solution_fails_even_if_its_messages_are_delayed(solution, usual_part):
    """The delay may change which part finds the bug. The part that finds it without a delay is tried first."""
    delayed = with_delayed_messages(solution, 0.002)
    assert not all(only("raft", part).check(delayed) for part in dict.fromkeys([usual_part, *RAFT_PARTS]))


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.002, 0.05])
def test_5_4_2_grader_finds_the_figure_8_bug_if_only_acknowledgements_are_delayed(seconds):
    (text,) = failure_texts(
        only("raft", "log").check(with_delayed_messages(mistakes.CommitsOldTerms, seconds, ["stored"]))
    )
    assert "Figure 8" in text


class RepeatsItsPolls(Raft):
    """Stays a follower during a pre-vote, and asks again from a short timer until it wins or hears of a leader."""

    polls = None

    def start_election(self):
        self.role, self.leader, self.polls = "follower", None, {self.id}
        self.wait_for_leader()
        self.poll()

    def poll(self):
        if self.polls and self.leader is None:
            self.broadcast("poll", end=(self.term_at(len(self.log)), len(self.log)))
            self.after(0.05, self.poll)

    def on_poll(self, sender, end):
        self.send(sender, "polled", good=end >= (self.term_at(len(self.log)), len(self.log)))

    def on_polled(self, sender, good):
        if good and self.polls and self.leader is None:
            self.polls.add(sender)
            if 2 * len(self.polls) > len(self.peers):
                self.polls = None
                super().start_election()


@pytest.mark.slow
@pytest.mark.parametrize("part", RAFT_PARTS)
def test_9_6_raft_that_repeats_its_pre_vote_requests_passes_with_delayed_messages(part):
    assert failure_texts(only("raft", part).check(with_delayed_messages(RepeatsItsPolls, 0.002))) == []


@pytest.mark.slow
@pytest.mark.parametrize("drawn", [False, True], ids=["range", "number"])
@pytest.mark.parametrize(
    "shortest, delay", [(0.04, 0.001), (0.05, 0.002), (0.05, 0.01), (0.08, 0.002), (0.15, 0.05), (0.5, 0.09)]
)
@pytest.mark.parametrize("name", ["vote", "commit"])
def test_grader_distinguishes_a_delayed_reply_from_an_election_timeout_at_several_time_scales(
    name, shortest, delay, drawn
):
    class Scaled(Raft):
        heartbeat = shortest / 3

        def election_timeout(self):
            return self.random.uniform(shortest, 2 * shortest) if drawn else (shortest, 2 * shortest)

    assert failure_texts(getattr(exercises, name).check(with_delayed_messages(Scaled, delay, ANSWERS))) == []
