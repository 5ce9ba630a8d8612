"""A timer that sends messages a little later makes no Raft right or wrong, since a network may delay them as well.

But the runs stop clocks. So such a Raft must neither be blamed for that, nor pass runs that could not judge it.
"""

import pytest

from groupkit import exercises
from groupkit.textbook import Raft
from tests.exercises import mistakes
from tests.exercises.builtin.single_parts import only
from tests.exercises.solutions import append, raft

ANSWERS, REQUESTS = ("appended", "vote"), ("append_entries", "request_vote")


def late(solution, seconds, kinds=None):
    """The solution, but messages of these kinds (default: all) leave so many seconds later."""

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


def accusations(grade):
    return [part.text for part in grade.parts if not part.passed]


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.001, 0.01])
@pytest.mark.parametrize("kinds", [ANSWERS[:1], ANSWERS, REQUESTS, None], ids=str)
@pytest.mark.parametrize("name", ["vote", "append", "commit", "disk", "raft"])
def test_a_late_textbook_is_accused_of_nothing(name, kinds, seconds):
    assert accusations(getattr(exercises, name).check(late(Raft, seconds, kinds))) == []


@pytest.mark.slow
@pytest.mark.parametrize("solution", [raft.Server, raft.Poller, raft.Stepwise])
def test_a_late_raft_with_messages_of_its_own_is_accused_of_nothing(solution):
    assert accusations(exercises.raft.check(late(solution, 0.002))) == []


@pytest.mark.slow
def test_answers_that_wait_for_a_long_timer_come_when_the_clocks_run_again():
    assert accusations(only("raft", "log").check(late(raft.Server, 0.11, ["stored"]))) == []


@pytest.mark.slow
def test_late_answers_keep_full_marks_and_the_grade_says_each_thing_once():
    grade = exercises.append.check(late(append.Slices, 0.001, ["appended"]))
    lines = str(grade).splitlines()
    assert grade.points() == 1 and len(set(lines)) == len(lines)


@pytest.mark.slow
def test_a_leader_that_forgets_the_command_0_still_fails():
    class Forgets(Raft):
        def on_client_request(self, request, command):
            if command:
                super().on_client_request(request, command)

    (text,) = accusations(only("raft", "log").check(late(Forgets, 0.001, ["appended"])))
    assert "did not answer a client of the command 0" in text


WRONG = [solution for name, (solution, *_), *_ in mistakes.ALL if name == "raft"]


@pytest.mark.slow
@pytest.mark.parametrize("solution", WRONG, ids=[solution.__name__ for solution in WRONG])
def test_a_wrong_raft_does_not_pass_by_being_late(solution):
    assert not exercises.raft.check(late(solution, 0.002))


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.002, 0.05])
def test_5_4_2_figure_8_is_found_if_only_the_acknowledgements_are_late(seconds):
    (text,) = accusations(only("raft", "log").check(late(mistakes.CommitsOldTerms, seconds, ["stored"])))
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
def test_9_6_a_follower_that_repeats_its_requests_is_not_blamed_for_a_flood():
    assert accusations(exercises.raft.check(late(RepeatsItsPolls, 0.002))) == []


@pytest.mark.slow
@pytest.mark.parametrize("drawn", [False, True], ids=["range", "number"])
@pytest.mark.parametrize(
    "shortest, delay", [(0.04, 0.001), (0.05, 0.002), (0.05, 0.01), (0.08, 0.002), (0.15, 0.05), (0.5, 0.09)]
)
@pytest.mark.parametrize("name", ["vote", "commit"])
def test_a_late_answer_is_told_from_an_election_timeout_at_any_scale(name, shortest, delay, drawn):
    class Scaled(Raft):
        heartbeat = shortest / 3

        def election_timeout(self):
            return self.random.uniform(shortest, 2 * shortest) if drawn else (shortest, 2 * shortest)

    assert accusations(getattr(exercises, name).check(late(Scaled, delay, ANSWERS))) == []
