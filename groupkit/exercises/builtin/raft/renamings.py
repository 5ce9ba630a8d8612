"""Alternative terms, indexes and commands with which the small states of Raft's rules are tested again.

A *small state* consists of a short log, a term and a message, and is used as the input for a student's rule. The rule's
*specification* is the function in ``small_states.py`` that decides which results are correct in such a state.

Small states use only single-digit numbers and the commands "x" and "y", which hides whole classes of bugs: ``is``
behaves like ``==`` for small numbers, single digits sort correctly as strings, and ``if command:`` is always true. A
*renaming* replaces the terms, indexes and commands in a state with other values, while preserving their order.

The specification is applied to the renamed state, and that state can occur in a real cluster. A renaming therefore
cannot make a correct rule fail.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from groupkit.exercises.builtin.raft.properties import Entry
from groupkit.exercises.small_cases import LAST_SHARED_NUMBER

Log = tuple[Entry, ...]


class TermIndexRenaming(NamedTuple):
    """A mapping from the terms, indexes and commands in the small states to other values.

    A log cannot have gaps. A renamed log therefore starts with ``indexes[0]`` entries that all servers share, and each
    original entry is repeated until the log reaches that entry's new index.

    For example, with ``indexes=(2, 3, 5)`` and ``first_term=8``, the log "1x 2y" (each entry is a term and a command)
    becomes "8x 8x 9x 10y 10y". It has two shared entries, then the first original entry at index 3, and the second at
    indexes 4 and 5.
    """

    hint: str = ""  # shown to the student if the rule passes all earlier renamings but fails this one
    # The new values of the indexes 0, 1, 2 and so on. Original logs have at most ``length`` entries. With ``length=2``,
    # a fourth value is therefore used only as the last index in a vote request, so it can be as large as ten million.
    indexes: tuple[int, ...] = (0, 1, 2)
    first_term: int = 0  # the term of the shared entries
    term_gap: int = 1
    commands: tuple[Any, Any] = ("x", "y")  # both of the same type, because a correct rule may compare entries with <
    # Two entries and two terms are enough to expose a bug that depends on a value, and take a twentieth of the time.
    length: int = 2  # the maximum length of a log, before it is renamed
    terms: int = 2  # the highest term of an entry, before it is renamed

    def term(self, term: int) -> int:
        """Returns the new number of a term."""
        return self.first_term + self.term_gap * term

    def entries(self, entries: Log, prev_index: int) -> Log:
        """Returns the renamed version of ``entries``, which follow the original index ``prev_index``."""
        renamed: Log = ()
        for index, (term, command) in enumerate(entries, prev_index + 1):
            entry = self.term(term), self.commands["xy".index(command)]
            renamed += (entry,) * (self.indexes[index] - self.indexes[index - 1])
        return renamed

    def log(self, log: Log) -> Log:
        """Returns the renamed log."""
        return ((self.first_term, self.commands[0]),) * self.indexes[0] + self.entries(log, 0)


UNCHANGED: Final = TermIndexRenaming(indexes=(0, 1, 2, 3), length=3, terms=3)
# The simplest renamings come first, because the student is shown the first failing case.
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
        commands=("xx", "yy"),  # Python caches single-letter strings, which would hide the use of `is`
    ),
)
