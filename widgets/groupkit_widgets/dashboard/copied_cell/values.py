"""Writes the user's values for a copied cell, and provides the names that their source needs.

People show the cell to others, so a password is replaced by a placeholder. They also run it in their notebook, so an
import must not overwrite one of their variables.
"""

from __future__ import annotations

import ast
import re
import sys
from collections.abc import Collection, Iterator, Sequence
from functools import reduce
from typing import Any, Final, NamedTuple

from groupkit import PeerId
from groupkit.codegen.preamble import STRING, Preamble
from groupkit.codegen.source_writer import SourceWriter, written
from groupkit.internal.secrets import HIDDEN, except_in_names, hide, masked, secret_strings
from groupkit.plain import class_name
from groupkit_widgets.dashboard.notebook_names import free_name, imported_as, renamed

PLACEHOLDER: Final = repr(HIDDEN)


class Code(NamedTuple):
    """Python source, and the values that are written in it."""

    text: str
    values: Sequence[Any] = ()


def source_of(value: Any) -> str:
    """Returns the source of a value, with the placeholder instead of each part whose name suggests a password."""
    text = written(value)
    without_secrets = masked(text)
    if without_secrets == text:
        return text
    quoted = re.sub(f"({STRING})|{re.escape(HIDDEN)}", lambda match: match[1] or PLACEHOLDER, without_secrets)
    try:
        ast.parse(quoted)
    except SyntaxError:  # Masking works on text, and can cut through an expression such as a lambda.
        return PLACEHOLDER
    return quoted


def missing_in(values: Sequence[Any]) -> Iterator[str]:
    """Yields a description of each way in which the source of these values fails to recreate them."""
    writer = SourceWriter()
    texts = [writer.write(value) for value in values]
    if any(masked(text) != text for text in texts):
        yield f"the values that look like passwords. Replace each {PLACEHOLDER} below."
    if kinds := sorted({type(value).__name__ for value in writer.unwritten}):
        yield f"the values that cannot be written as Python ({', '.join(kinds)}). Replace each ... below."
    if earlier := sorted({class_name(one) for one in writer.definitions if _current(one) not in (one, None)}):
        yield f"the earlier code of {', '.join(earlier)}. The copy uses the latest definition."


def _current(definition: Any) -> Any:
    """Returns what the name of a class or a function now refers to in its module, or None."""
    parts = class_name(definition).split(".")
    return reduce(lambda owner, part: getattr(owner, part, None), parts, sys.modules.get(definition.__module__))


def with_imports(code: Code, peers: Collection[str]) -> str:
    """Returns the source of ``code`` after the imports and definitions that its values need.

    A password that ``source_of`` has hidden in one value is also hidden in all other strings, except those that are the
    names of ``peers``.
    """
    # ``SourceWriter`` writes a peer's ID without reporting its class.
    preamble = Preamble([*code.values, *([PeerId] if "PeerId(" in code.text else [])])
    opening = [line for line in preamble.lines([]) if not line.startswith("# fill in")]  # That line shows the value.
    text = "\n".join([*opening, "from groupkit_widgets import Dashboard", "", preamble.adapted(code.text)])

    secrets = except_in_names(secret_strings([*opening, *map(written, code.values)]), peers)
    if secrets:
        text = re.sub(STRING, lambda literal: hide(literal[0], secrets), text)
    return _with_free_names(text)


def _with_free_names(text: str) -> str:
    """Gives an alias to each imported name that the notebook uses for something else."""
    lines = text.split("\n")
    aliases: dict[str, str] = {}
    for statement in reversed(ast.parse(text).body):
        match statement:
            case ast.ImportFrom(module=str(module), names=names):
                imported = {one.name: free_name(one.name, getattr(sys.modules[module], one.name)) for one in names}
                listed = ", ".join(imported_as(name, imported[name]) for name in sorted(imported))
                lines[statement.lineno - 1 : statement.end_lineno] = [f"from {module} import {listed}"]
                aliases |= imported
    return renamed("\n".join(lines), aliases)
