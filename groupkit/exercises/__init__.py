"""Exercises whose solutions are checked: a part of Raft, all of it, two-phase commit, Paxos.

    >>> class Mine(exercises.vote.Start):  # a Raft without this method; exercises.vote shows the task
    ...     def grants_vote(self, candidate, term, last_index, last_term):
    ...         return term == self.term and self.vote in (None, candidate)
    >>> exercises.vote.check(Mine)
    <vote: 2 of 4 parts passed; failed: ...>

``groupkit exercises raft solution.py`` grades a file. ``Exercise`` makes an exercise of your own.

**Which class of a file is graded.** The grader takes the last definition of the template's class (``Mine``, ``MyVote``,
...) that the student has changed. If the student has not changed that class, it takes the only class that fits the
task, or the only one that the file passes to ``check``. An untouched template gets 0 points. A file is not graded if:

- the class is unclear, or another attempt in the file would get more points;
- the file has only a lesson's examples, or classes that inherit the answer from ``textbook.Raft`` (for ``raft``, any of
  its methods);
- the peers of the solution change a global variable or an attribute of their class;
- the solution cannot be loaded, or needs a missing module;
- the solution fails, and depends on code that the grader leaves out: a magic such as ``%run``, a statement with
  ``await`` or an experiment, or the block ``if __name__ == "__main__"``;
- the class that ``--class`` names is still the template, and the file has another attempt.

A solution may stand in a ``%%writefile`` cell. Magics, ``await`` and ``time.sleep`` in other cells do no harm. The
grader skips up to four statements that take more than 3 seconds and define nothing, such as an endless loop. The grade
names them.

**The small states** on which rules are tried:

- ``vote``: logs of up to three entries and three terms, nine pasts of the voter, requests of earlier and later terms.
- ``append``: such logs, with each message of each leader, old ones too.
- ``commit``: such logs with three to five servers, one entry with six or seven, and each set of answers.
- ``acceptor``: each sequence of up to five messages and crashes, with three ballots and two values.

States with up to two entries, and sequences of up to four events, are tried again with other values: numbers across 9
and 10, large and far apart; the commands 0 and ""; one proposer for all ballots. No command is None.

``disk`` allows ``committed`` beside the attributes that are needed, and no other attribute of ``textbook.Raft``.
``applied`` is right only together with a state machine on the disk. The small states of Raft also apply in ``raft``, if
the class inherits from ``textbook.Raft``. Any other class that is right in all of them gets the other values, too.

A class that replaces further methods of ``Raft`` fails a case if it does something unsafe, or if these methods make no
difference. If it differs in another way, its rule is tried with the textbook's methods. If the rule is right, the grade
only shows the case under "Not reached". If it is wrong, the class is not graded.

**Whole protocols** are tested by runs. Two-phase commit gets each fault at each step of a transaction, and each message
twice. In Paxos and Raft the peers take turns: one proposes or leads, and its messages reach only some of the others.
Peers restart between the turns, and old messages arrive late. A seed changes only the commands of the clients.

A run whose scenario never occurs is "Not reached". That costs no points, but one run of each part must reach its
scenario. Many runs miss theirs if a Paxos answers from timers, or if a Raft repeats its pre-votes from a short timer.
Mistakes can then keep full marks.

**Safe differences from the papers** pass:

- A voter may refuse a repeated request, and a leader may commit an old entry that all servers have.
- A leader may learn a newer term one message later.
- A Paxos of four peers may take three promises and two acceptances, since these always share a peer.
- A restarted coordinator need not finish its two-phase commit. Its exception at a late vote counts as another crash.
- A Raft that refuses a command which is then committed gets only a warning.

**The file of** ``--json`` has ``exercise``, ``passed``, ``score`` (from 0 to 1), ``file``, ``classes``, ``notes`` (with
groupkit's warnings) and ``parts``. Each part has ``name``, ``passed`` and ``text``. ``taken`` names the methods that
are inherited, called or copied from the textbook, except for copies of one line. A file that is not graded has the
``score`` null, and ``error`` says why.

**A whole class** is graded by ``groupkit exercises class``. Files get their original names back, so a solution can
import helper modules. The exit status is 0 when the tables are written, even if some students have no grade.
"""

# An *exercise* has *parts* (``Section``), each worth an equal share of the points. A part has *runs*: functions that
# put the student's class through faults and requests. Each run gets a new ``Trial``, through which it starts clusters.
#
#   exercise.py         ``Exercise`` and ``Section``: the task, and how ``check`` goes through the runs. Start here.
#   trial.py            ``Trial``: what a run can do
#   small_cases.py      tries a rule on all small states of one node
#   limit.py            stops a run that would never end
#   repeatable.py       finds solutions whose runs differ
#   parameters.py       lets students name the parameters of their methods as they like
#   error_texts.py      turns an exception into the text of a mistake
#   empty_or_copied.py  finds methods that are not written yet, or copied from the textbook
#   grade.py            ``Grade`` and ``Part``: the result of a check
#   builtin/            groupkit's own exercises: their tasks and their runs
#   grading/            grades one file that a student has handed in
#   classroom/          grades the files of a whole class, and writes the tables
#   __main__.py         the command line

from groupkit.exercises.builtin.paxos.acceptor import acceptor
from groupkit.exercises.builtin.paxos.exercise import paxos
from groupkit.exercises.builtin.raft.exercises import append, commit, disk, raft, timeout, vote
from groupkit.exercises.builtin.two_phase_commit.exercise import two_phase_commit
from groupkit.exercises.exercise import Exercise, Section
from groupkit.exercises.grade import Grade, NotGraded, Part
from groupkit.exercises.trial import Mistake, NotReached, Trial
from groupkit.internal.wrong_names import public_names

__all__ = [
    "vote", "timeout", "append", "commit", "disk", "two_phase_commit", "acceptor", "paxos", "raft", "Exercise",
    "Grade", "Part", "Section", "Trial", "Mistake", "NotReached", "NotGraded",
]  # fmt: skip


def __dir__() -> list[str]:
    return public_names(globals())
