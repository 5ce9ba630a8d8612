"""Recognises the classes that are handed out to students: starter code, and the examples in the lessons.

A class is recognised by its name and its *fingerprint*, which is a hash of its body. ``RELEASED`` stores fingerprints
from earlier releases, so the way they are computed must not change. The classes that a lesson imports from
``groupkit_lessons`` are recognised by their module instead.
"""

from __future__ import annotations

import ast
import hashlib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final

import groupkit
from groupkit.exercises.grading.file_formats import parses, read
from groupkit.lesson_files import PACKAGED

SCAFFOLDS: Final = ("Phase1", "Proposer")  # examples that a solution may inherit from
# The classes in all released versions of the lessons, since students may have copies of those. Newer classes are read
# from the notebooks.
RELEASED: Final = {
    ("Agreement", "ba85085755"), ("Alive", "9c0e1e75fb"), ("AlwaysYes", "d0c13906bb"), ("Answering", "55974e9755"),
    ("Anyone", "a3378db36e"), ("Asking", "b53fc7b966"), ("Bills", "7c101f4745"), ("Careful", "0351400bd6"),
    ("Careful", "85b9aef344"), ("Client", "58c3032135"), ("Client", "5c120d908f"), ("Confirming", "335c35bcfa"),
    ("Coordinator", "272d7ef06c"), ("Coordinator", "50ea5b0e9c"), ("Detector", "0ac2c14dd2"),
    ("Detector", "675fb0c48c"), ("Detector", "a0095db95e"), ("Detector", "fea41c6343"), ("Durable", "cb7f7d08f1"),
    ("Elected", "103f40509f"), ("Elected", "76795ea802"), ("FencedStore", "10b5978c01"), ("FencedStore", "27aa5775cd"),
    ("FencedStore", "a66f905274"), ("FirstOnly", "dbe14c4e54"), ("Forgetful", "c678c3fffb"), ("Hall", "a2a21ada7a"),
    ("Hall", "a40f24f9ab"), ("Keeper", "50e1d50ea3"), ("Keeper", "529ba7b3ca"), ("Keeper", "c75deeec20"),
    ("LogRules", "22a4811a39"), ("Lowest", "652f0ad18e"), ("Lowest", "829cdfbb23"), ("MyAppend", "9aa44becf7"),
    ("MyCommit", "277323ce0a"), ("MyCoordinator", "379854f77f"), ("MyCoordinator", "52c8a28e3e"),
    ("MyCoordinator", "ec8548c9a1"), ("MyDetector", "a3521f90e6"), ("MyDisk", "99e406a26d"), ("MyOffice", "53a8775c3e"),
    ("MyOffice", "d652205436"), ("MyOnce", "75c980f4e9"), ("MyPair", "62f0de7d7e"), ("MyPair", "693ed686d5"),
    ("MyPair", "762f712328"), ("MyPaxos", "08828925f4"), ("MyQuorum", "55623105e6"), ("MyRaft", "4f53cda18c"),
    ("MyRestartedCoordinator", "0965ffe8f1"), ("MyStore", "f7f2353ca8"), ("MyThrifty", "e33d4d9e40"),
    ("MyTimeout", "4abb986783"), ("MyVote", "f8f43f0499"), ("NoDisk", "99e406a26d"), ("Number", "13f4e5d199"),
    ("Number", "683256f5e8"), ("Number", "93c197ba7a"), ("Office", "66fd5aab71"), ("Office", "c8bc9a693a"),
    ("Once", "0013622465"), ("Once", "459f33250d"), ("Once", "de7c71dc7e"), ("Once", "f0213c90c1"),
    ("OneOffice", "84ad8c9fee"), ("OneServer", "42d9dacf15"), ("Orders", "a44698f0e0"), ("Pair", "3c0fa7c43d"),
    ("Pair", "442cf0bf6f"), ("Patient", "be5f4b0d2c"), ("Paxos", "625b57cbb9"), ("Phase1", "08b8c26aad"),
    ("Phase1", "4bd2e7ac98"), ("Phase1", "95e8d88225"), ("Phase1", "bd5f7afd54"), ("Proposer", "64ba7c667b"),
    ("Proposer", "8c7445bd4d"), ("Proposer", "a0f1454d29"), ("Proposer", "e3e56afab2"), ("Quick", "3eb6e5bd21"),
    ("Quick", "a65352017e"), ("Quick", "ea8227e907"), ("Quorum", "ee402738f7"), ("Quorum", "fc526ca979"),
    ("Server", "193120c62a"), ("Server", "341373971b"), ("Server", "8dc52a0091"), ("Shared", "2df8f01f2a"),
    ("Simple", "ae086a5726"), ("Store", "0260689856"), ("Store", "f0bc979f21"), ("Suspect", "128bc8bc84"),
    ("Thrifty", "dfe050ede8"), ("Unfaithful", "72efe365a7"), ("Voter", "17375104bd"), ("Willing", "f8258d9700"),
    ("Worker", "48cc37c50d"), ("Worker", "85ccc94a6b"), ("Worker", "8b4b559cfd"), ("WriteBack", "654900a452"),
    ("AskFirst", "9a0822bf88"),
}  # fmt: skip


def is_from_lessons(cls: type) -> bool:
    """Whether a class is defined in the package ``groupkit_lessons``."""
    return str(cls.__module__).startswith("groupkit_lessons.")


def is_packaged_answer(cls: type) -> bool:
    """Whether this is a class from ``groupkit_lessons`` that a solution must not inherit from."""
    return is_from_lessons(cls) and cls.__name__ not in SCAFFOLDS


def fingerprint(definition: ast.ClassDef) -> str:
    """Returns a short hash of a class's body, ignoring comments, docstrings and formatting."""
    return hashlib.sha256(ascii([*_syntax_of(definition.body)]).encode()).hexdigest()[:10]


def _syntax_of(node: Any) -> Iterator[Any]:
    """Yields the syntax tree as plain values. Unlike ``ast.dump``, this is the same across Python versions."""
    if isinstance(node, list):
        for child in node:
            yield from _syntax_of(child)
    elif isinstance(node, ast.Pass) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        return
    elif isinstance(node, ast.AST):
        yield type(node).__name__
        for name, value in ast.iter_fields(node):
            if parts := [*_syntax_of(value)]:
                yield name, parts
    elif node is not None:
        yield node


def classes_in(code: str) -> list[tuple[str, str]]:
    """Returns the name and the fingerprint of each class at the top level of this code."""
    body = ast.parse(code).body if parses(code) else []
    return [(statement.name, fingerprint(statement)) for statement in body if isinstance(statement, ast.ClassDef)]


@cache
def lesson_classes() -> frozenset[tuple[str, str]]:
    """Returns the name and the fingerprint of each class in the lessons of this release and of earlier ones."""
    package = Path(groupkit.__file__).resolve().parent
    root = package / PACKAGED if (package / PACKAGED).is_dir() else package.parent
    cells = [cell.text for path in root.glob("notebooks/*.ipynb") for cell in read(path)]
    return frozenset(RELEASED).union(*[classes_in(cell) for cell in cells if "class " in cell])
