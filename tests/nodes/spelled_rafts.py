"""Variants of ``textbook.Raft`` that represent roles and log entries in other common ways.

All variants send the same messages at the same times.
"""

import inspect
from collections import namedtuple
from dataclasses import dataclass
from enum import Enum, IntEnum
from functools import cache

from groupkit import textbook

WORDS = ("follower", "candidate", "leader")
ROLES = {  # the source code that replaces each role's string
    "text": [repr(word) for word in WORDS],
    "capitals": [repr(word.upper()) for word in WORDS],
    "enum": [f"Role.{word.upper()}" for word in WORDS],
    "int enum": [f"IntRole.{word.upper()}" for word in WORDS],
    "constants": [word.upper() for word in WORDS],
}
Role = Enum("Role", "FOLLOWER CANDIDATE LEADER")
IntRole = IntEnum("IntRole", "FOLLOWER CANDIDATE LEADER")
Indexed = namedtuple("Indexed", "index term command")


@dataclass(frozen=True)
class Entry:
    term: int
    command: object


ENTRIES = {  # the source code that creates an entry, reads its term, and reads its command
    "pair": ("(self.term, command)", "{}[0]", "{}[1]"),
    "dict": ("dict(term=self.term, command=command)", "{}['term']", "{}['command']"),
    "dataclass": ("Entry(self.term, command)", "{}.term", "{}.command"),
    "indexed": ("Indexed(len(self.log) + 1, self.term, command)", "{}.term", "{}.command"),
}


@cache
def spelled(roles="text", entries="pair"):
    """Returns a class like ``textbook.Raft``, which does not inherit from it."""
    make, term, command = ENTRIES[entries]
    last = "self.log[self.applied - 1]"
    changes = {
        **{f'"{word}"': new for word, new in zip(WORDS, ROLES[roles], strict=True)},
        "(self.term, command)": make,
        "self.log[index - 1][0]": term.format("self.log[index - 1]"),
        "entry[0]": term.format("entry"),
        f"= {last}": f"= {term.format(last)}, {command.format(last)}",
    }
    source = inspect.getsource(textbook.Raft)
    for old, new in changes.items():
        assert old in source
        source = source.replace(old, new)
    names = {**vars(textbook), **globals()}
    if roles == "constants":
        names.update(FOLLOWER=0, CANDIDATE=1, LEADER=2)
    exec(source, names)
    return names["Raft"]
