"""Exercises whose solutions are checked: a part of Raft, all of it, two-phase commit, Paxos.

    >>> class Mine(exercises.vote.Start):  # a Raft without this method; exercises.vote shows the task
    ...     def grants_vote(self, candidate, term, last_index, last_term):
    ...         return term == self.term and self.vote in (None, candidate)
    >>> exercises.vote.check(Mine)
    <vote: 2 of 4 parts passed; failed: ...>

``groupkit exercises raft solution.py`` grades a file. ``Exercise`` makes an exercise of your own.
"""

from groupkit.exercises.builtin.paxos.exercise import paxos
from groupkit.exercises.builtin.raft.exercises import append, commit, disk, raft, timeout, vote
from groupkit.exercises.builtin.two_phase_commit.exercise import two_phase_commit
from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.grade import Grade, NotGraded, Part
from groupkit.exercises.trial import Mistake, NotReached, Trial

__all__ = [
    "vote", "timeout", "append", "commit", "disk", "two_phase_commit", "paxos", "raft", "Exercise", "Grade", "Part",
    "Section", "Trial", "Mistake", "NotReached", "NotGraded",
]  # fmt: skip
