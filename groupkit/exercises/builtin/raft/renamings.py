"""The renamings under which the small states of Raft's rules are tried again.

A *small state* is a short log with a term and a message, on which a student's rule is called. The *specification* of a
rule is the function in ``small_states.py`` that says which results are right for such a state.

Small states have the numbers 0 to 5 and the commands "x" and "y". That hides whole kinds of mistakes: ``is`` works for
small numbers, one digit sorts as text does, and ``if command:`` is always true. A renaming gives the same states other
terms, indexes and commands, in the same order.

A specification is applied to the renamed state, which a real cluster can have. So a renaming cannot fail a right rule.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from groupkit.exercises.builtin.raft.properties import Entry
from groupkit.exercises.small_cases import LAST_SHARED_NUMBER

Log = tuple[Entry, ...]


class TermIndexRenaming(NamedTuple):
    """Other terms, indexes and commands for the small states.

    A log has no gaps. So it begins with ``indexes[0]`` entries that all servers share, and an entry is repeated until
    the log has reached its new index.

    With ``indexes=(2, 3, 5)`` and ``first_term=8``, the log "1x 2y" becomes "8x 8x 9x 10y 10y": two shared entries,
    then the old index 1 at index 3, and the old index 2 at the indexes 4 and 5.
    """

    hint: str = ""  # the student reads it if the rule passes all earlier renamings, and fails this one
    # What the indexes 0, 1, 2 and so on become. No log is longer than ``length``. So with ``length=2``, a fourth number
    # appears only as the last index in a vote request, and may be as large as ten million.
    indexes: tuple[int, ...] = (0, 1, 2)
    first_term: int = 0  # the term of the shared entries
    term_gap: int = 1
    commands: tuple[Any, Any] = ("x", "y")  # of one type, since a right rule may compare entries with <
    # Two entries and two terms show a mistake about a value, and take a twentieth of the time.
    length: int = 2  # of the longest log
    terms: int = 2  # the highest term of an entry, before it is renamed

    def term(self, term: int) -> int:
        """Returns the new number of a term."""
        return self.first_term + self.term_gap * term

    def entries(self, entries: Log, prev_index: int) -> Log:
        """Returns the renamed entries that follow this index."""
        renamed: Log = ()
        for index, (term, command) in enumerate(entries, prev_index + 1):
            entry = self.term(term), self.commands["xy".index(command)]
            renamed += (entry,) * (self.indexes[index] - self.indexes[index - 1])
        return renamed

    def log(self, log: Log) -> Log:
        """Returns the renamed log."""
        return ((self.first_term, self.commands[0]),) * self.indexes[0] + self.entries(log, 0)


UNCHANGED: Final = TermIndexRenaming(indexes=(0, 1, 2, 3), length=3, terms=3)
# The simplest first, since the first wrong case is the one that the student reads.
RENAMINGS: Final = (
    UNCHANGED,
    TermIndexRenaming(
        "The command 0 is a command like any other, though `if command:` takes it for false.", commands=(0, 1)
    ),
    TermIndexRenaming("The empty text is a command like any other.", commands=("", "y")),
    TermIndexRenaming(
        "With one digit your rule is right. Do you compare numbers as text, or join two numbers into one?",
        indexes=(8, 9, 10),
        first_term=8,
    ),
    TermIndexRenaming(
        "With short logs your rule is right. An index can be any number.", indexes=(0, 1, 12, 10_000_000)
    ),
    TermIndexRenaming(
        "With small numbers your rule is right. Do you compare with `is` instead of ==, or assume a highest number?",
        indexes=(LAST_SHARED_NUMBER, LAST_SHARED_NUMBER + 1, LAST_SHARED_NUMBER + 2),
        first_term=1000,
        term_gap=100,
        commands=("xx", "yy"),  # Python has only one object for each single letter
    ),
)
