"""Guesses which settings a worker's run has to fill itself, because they could not be sent.

A module often fills a setting on its first use, together with *companions*, as in::

    def connect():
        global IS_OPEN, connection
        if not IS_OPEN:
            IS_OPEN, connection = True, sqlite3.connect(...)

The connection cannot be sent, but ``IS_OPEN`` can. With the main process's True, the worker would never connect, so the
flag must keep the worker's own value too.

This module only guesses, and changes nothing. ``adoption.py`` compares each guessed setting with the main process's
after the next run, and refuses the sweep if they differ.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from groupkit.edits.user_files import user_imports
from groupkit.experiments.sweep.workers.mentions import Mentions
from groupkit.experiments.sweep.workers.settings import Key
from groupkit.internal.bytecode import globals_read, globals_set

DEFAULTS: Final = ("__defaults__", "__kwdefaults__")  # Python accepts only a tuple or a dict there, and no placeholder.


class FirstUse(NamedTuple):
    """The settings that the next run may fill."""

    own: set[Key]  # These must have the worker's own values before the run. An unsent group is included whole.
    overwritten: set[Key]  # These keep the main process's values, but filling the others may overwrite them.


def guess_first_use(
    mentions: Mentions, unsent: Mapping[Key, list[Key]], sent: Mapping[Key, Any], modules: Iterable[str]
) -> FirstUse:
    """Returns what the code behind ``mentions`` may fill.

    ``unsent`` holds the group of each setting that could not be sent, and ``sent`` the values of the other settings.
    """
    mentioned = [key for key in unsent if key.attribute in DEFAULTS or mentions.needs(key.name)]
    filled = {member for key in mentioned for member in unsent[key]}

    guess = FirstUse(own=set(filled), overwritten=set())
    for key, is_read in _companions_of(filled, modules):
        if key in unsent:
            guess.own.update(unsent[key])
        elif key not in sent:
            continue
        elif is_read and not _is_count(sent[key]):
            guess.own.add(key)  # With the main process's value of a flag, the function would not fill the setting.
        elif not is_read and mentions.reads_without_assigning(key.attribute):
            guess.overwritten.add(key)  # That would not happen on one core, where the setting is already filled.
    return guess


class _Companion(NamedTuple):
    """A variable that a function assigns together with another one."""

    key: Key
    is_read: bool  # That function also reads it, as it would a flag or a counter.


def _companions_of(keys: set[Key], modules: Iterable[str]) -> Iterator[_Companion]:
    """Yields the other variables that are assigned by each function of ``modules`` that assigns one of ``keys``."""
    imports = user_imports()
    for module in modules:
        for function in imports[module].definitions.functions:
            assigned = {Key(module, name) for name in globals_set(function.__code__)}
            if assigned & keys:
                read = globals_read(function.__code__)
                yield from (_Companion(key, key.attribute in read) for key in sorted(assigned - keys))


def _is_count(value: Any) -> bool:
    """Whether ``value`` is a number that is unlikely to be a flag, such as a count of calls or the ID of a process."""
    return type(value) in (int, float) and value not in (0, 1)
