"""Finds similar names, and formats names, signatures and examples for a note."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterable
from difflib import get_close_matches
from typing import Final

from groupkit.cluster.handle_access import NO_PEER
from groupkit.cluster.notebook.advice.inference import Inferred
from groupkit.internal.wrong_names import MIN_SIMILARITY
from groupkit.runtime.futures import Wait

MAX_SUGGESTIONS: Final = 3
MIN_WORD_LENGTH: Final = 4  # Shorter words, such as "get" and "is", say nothing about what a name means.
MIN_LONG_NAME_LENGTH: Final = 7  # A shorter name without one of its letters is often another word.


def misspellings(wrong: str, names: Iterable[str]) -> list[str]:
    """Returns the names that are spelt almost like ``wrong``, ignoring case. The closest comes first."""
    by_lower_case = {name.lower(): name for name in names}
    if wrong.lower() in by_lower_case:
        return [by_lower_case[wrong.lower()]]
    closest = get_close_matches(wrong.lower(), by_lower_case, MAX_SUGGESTIONS, MIN_SIMILARITY)
    return [by_lower_case[name] for name in closest]


def is_typing_slip(wrong: str, right: str) -> bool:
    """Whether ``wrong`` is ``right`` with a slip that rarely produces another word. Case is ignored.

    The slips are two swapped letters ("Clutser"), a doubled letter ("Clusster"), and a letter that is missing from the
    inside of a long name ("Clster").
    """
    wrong, right = wrong.lower(), right.lower()
    slips = {right}
    for position, letter in enumerate(right):
        before, after = right[:position], right[position + 1 :]
        slips |= {before + after[:1] + letter + after[1:], before + letter * 2 + after}
        if before and after and len(right) >= MIN_LONG_NAME_LENGTH:
            slips.add(before + after)
    return wrong in slips


def similar(wrong: str, names: list[str]) -> list[str]:
    """Returns the ``misspellings`` or, if there are none, the names that contain one of the words in ``wrong``.

    A guessed name such as ``get_leader`` is not spelt like the right one, but usually shares a word with it.
    """
    words = [word.lower() for word in re.findall("[A-Z]?[a-z]+", wrong) if len(word) >= MIN_WORD_LENGTH]
    related = [name for name in names if any(word in name.lower() for word in words)]
    return misspellings(wrong, names) or get_close_matches(wrong, related, MAX_SUGGESTIONS, cutoff=0)


def as_code(parts: Iterable[str], separator: str = ", ") -> str:
    """Joins ``parts``, each between backticks."""
    return separator.join(f"`{part}`" for part in parts)


def did_you_mean(options: Iterable[str]) -> str:
    """Returns a question that offers ``options``, or "" if there are none."""
    text = as_code(options, " or ")
    return text and f"Did you mean {text}?"


def lines(*parts: str) -> str:
    """Joins the parts that are not empty."""
    return "\n".join(filter(None, parts))


def shortest_use(source: str, subject: Inferred) -> str:
    """Returns ``source``, followed by the required parameters if it is a function, as in ``cluster.cut(a, b)``."""
    if not subject.is_function:
        return source
    required = [
        one for one in subject.signature().parameters.values() if one.default is one.empty or one.default is NO_PEER
    ]
    return (
        f"{source}({', '.join(_parameter(one.replace(default=one.empty)) for one in required if one.name != 'more')})"
    )


def full_use(source: str, subject: Inferred) -> str:
    """Returns ``shortest_use``, with ``await`` if the call returns a future."""
    return ("await " if subject.result().kind is Wait else "") + shortest_use(source, subject)


def usage(source: str, function: Inferred) -> str:
    """Returns a sentence that lists all parameters of ``function``, which the user has written as ``source``."""
    parameters = ", ".join(map(_parameter, function.signature().parameters.values()))
    return f"Usage: `{source}({parameters})`" if parameters else f"`{source}()` takes no arguments."


def _parameter(parameter: inspect.Parameter) -> str:
    if parameter.default is parameter.empty and parameter.kind is not parameter.KEYWORD_ONLY:
        return str(parameter.replace(annotation=parameter.empty))
    is_informative = type(parameter.default) in (bool, int, float, str)
    return f"{parameter.name}={repr(parameter.default) if is_informative else '...'}"


def description(function: Inferred, parameter: str) -> str:
    """Returns what the docstring of ``function`` says about ``parameter``, in up to two sentences, or ""."""
    entry = re.search(
        rf"^(?:\w+, )*{parameter}(?:, \w+)* : .*\n((?: +.+\n?)+)", inspect.getdoc(function.value) or "", re.M
    )
    if entry is None:
        return ""
    sentences = re.split(r"(?<=\.) (?=[A-Z`])", " ".join(entry[1].replace("``", "`").split()))
    return f"`{parameter}=`: {' '.join(sentences[:2])}"


def example(function: Inferred, containing: str = "") -> str:
    """Returns a sentence with the first one-line call of ``function`` in its docstring, or "" if there is none."""
    for line in re.findall(r">>> (?:\w+ = )?(.*)", function.value.__doc__ or ""):
        code = line.partition("  #")[0]
        is_call = re.fullmatch(rf"(await )?(\S+\.)?{function.value.__name__}\(.*\)", code)
        if is_call and containing in code and code.count("(") == code.count(")"):
            return f"Example: `{code}`"
    return ""
