"""Tests that the Raft grader fails a candidate that ignores the leader of its own term, and then deposes it (5.2).

The wrong solutions are correct ones with this bug added. Delaying messages neither adds nor removes a bug.
"""

import pytest

from groupkit import textbook
from groupkit.exercises.builtin.raft.written_runs import loser_times_out
from tests.exercises.builtin.delays import flushing, handling_late, sending_late
from tests.exercises.builtin.single_parts import only
from tests.exercises.solutions import raft
from tests.exercises.styles import Raft, made

pytestmark = pytest.mark.further

APPENDS = ("append_entries", "append")
STYLES = ("", "slow", "no-op nacks", "heartbeats one-entry")
DELAYED = {
    "handles appends late": handling_late(textbook.Raft, 0.005, APPENDS),
    "handles appends much later": handling_late(textbook.Raft, (0.02, 0.06), APPENDS),
    "sends late": sending_late(textbook.Raft, 0.01),
}
WITHOUT_PRE_VOTE = {
    "textbook": textbook.Raft,
    "server": raft.Server,
    **{f"style {style}": made(Raft, style) for style in STYLES},
    **DELAYED,
}
CORRECT = {
    **WITHOUT_PRE_VOTE,
    "stepwise": raft.Stepwise,
    "poller": raft.Poller,
    "pre-vote": made(Raft, "pre-vote"),
    "flushes": flushing(textbook.Raft, 0.01),
}


def ignoring_the_winner(solution):
    class Mine(solution):
        def receive(self, sender, kind, /, **fields):
            if not (kind in APPENDS and self.role == "candidate" and fields["term"] == self.term):
                super().receive(sender, kind, **fields)

    return Mine


def elections(solution):
    (part,) = only("raft", "elections", loser_times_out).check(solution).parts
    return part


@pytest.mark.parametrize("name", CORRECT)
def test_5_2_candidate_that_follows_the_leader_of_its_term_passes(name):
    part = elections(CORRECT[name])
    assert part.passed, part.text


@pytest.mark.parametrize("name", WITHOUT_PRE_VOTE)
def test_5_2_candidate_that_ignores_the_leader_of_its_term_and_deposes_it_fails(name):
    part = elections(ignoring_the_winner(WITHOUT_PRE_VOTE[name]))
    assert not part.passed and "stayed a candidate although" in " ".join(part.text.split())
