"""Builds the table of the *State* tab.

The table has a row for each value that is not itself a dict or an object. Rows in which peers differ come first, and
then those that changed most recently. ``js/run/state_tables.js`` describes the JSON data.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from typing import Any, Final, NamedTuple

from groupkit_widgets.dashboard.states.copies import MISSING, Ordered, Record, State
from groupkit_widgets.dashboard.states.texts import Path, distinct, distinct_texts, path_text, text_of
from groupkit_widgets.dashboard.update_schema import JsonObject

MAX_ROWS: Final = 60
MAX_KEYS_IN_ORDER: Final = 12  # A larger dict is listed from its newest key backwards.
# Lengths of texts, in characters.
CELL_LENGTH, MIN_CELL_LENGTH, TOOLTIP_LENGTH = 44, 16, 400


class Row(NamedTuple):
    """The value at ``path`` in each of several states."""

    path: Path
    values: list[Any]

    @property
    def differs(self) -> bool:
        """Whether any two values differ."""
        return self.values.count(self.values[0]) < len(self.values)

    def has_container(self) -> bool:
        """Whether any value is a list, a set or a dict, whose text tends to be long."""
        return any(isinstance(value, list | frozenset | dict) for value in self.values)


def changed_paths(before: State, after: State, earlier: Sequence[Path]) -> tuple[Path, ...]:
    """Returns the paths that changed between two states, followed by the ``earlier`` ones, up to ``MAX_ROWS``."""
    changed = [row.path for row in islice(_leaves(Row((), [after, before]), only_differing=True), MAX_ROWS)]
    return tuple(dict.fromkeys([*changed, *earlier]))[:MAX_ROWS]


def table_as_json(states: Mapping[str, State], recent: Sequence[Path], *, with_rows: bool) -> JsonObject:
    """Compares the peers' states with the first one. ``recent`` lists the paths that changed, newest first."""
    variants = distinct(states.values())
    table = {
        "reference": next(iter(states)),
        "variants": {peer: variants.index(state) for peer, state in states.items()},
    }
    if with_rows:
        rows = _first_rows(variants, recent, MAX_ROWS + 1)
        has_one_attribute = len(set(chain(*variants))) == 1
        shown = [_row_as_json(row, has_one_attribute=has_one_attribute) for row in rows[:MAX_ROWS]]
        return {**table, "rows": shown, "more": len(rows) > MAX_ROWS}
    return table


def _first_rows(states: list[State], recent: Sequence[Path], count: int) -> list[Row]:
    whole = Row((), states)
    changed = [Row(path, [_value_at(state, path) for state in states]) for path in recent]
    differing = (row for part in [*changed, whole] for row in _leaves(part, only_differing=True))
    others = (row for part in [*changed, whole] for row in _leaves(part, only_differing=False))
    rows: dict[Path, Row] = {}
    for row in chain(differing, others):
        rows.setdefault(row.path, row)
        if len(rows) == count:
            break
    return list(rows.values())


def _value_at(state: Any, path: Path) -> Any:
    for key in path:
        state = state.get(key, MISSING) if isinstance(state, dict) else MISSING
    return state


def _leaves(row: Row, *, only_differing: bool) -> Iterator[Row]:
    """Yields the rows for the values in ``row``: one for each nested field, or else ``row`` itself."""
    present = [value for value in row.values if value is not MISSING]
    if not present or (only_differing and not row.differs):
        return
    dicts = [value if isinstance(value, dict) else {} for value in row.values]
    if row.path and not _fields_show_everything(present, is_missing_somewhere=len(present) < len(dicts)):
        yield row

    keys = list(dict.fromkeys(chain(*dicts)))
    if row.path and len(keys) > MAX_KEYS_IN_ORDER:
        keys.reverse()
    for key in keys:
        values = [one.get(key, MISSING) for one in dicts]
        if not only_differing or values.count(values[0]) < len(values):
            yield from _leaves(Row((*row.path, key), values), only_differing=only_differing)


def _fields_show_everything(values: list[Any], *, is_missing_somewhere: bool) -> bool:
    """Whether these values need no row besides those of their fields. An empty dict must not look like no dict."""
    if not all(isinstance(value, dict) for value in values):
        return False
    classes = {value.name if isinstance(value, Record) else type(value) for value in values}
    if len(classes) > 1 or (classes == {Ordered} and _differ_in_order(values)):
        return False
    return all(values) if is_missing_somewhere else any(values)


def _differ_in_order(mappings: list[Ordered]) -> bool:
    """Whether two of the mappings have their common keys in different orders."""
    pairs = combinations(distinct(map(list, mappings)), 2)
    return any(_common_keys(one, other) != _common_keys(other, one) for one, other in pairs)


def _common_keys(keys: list[Any], others: list[Any]) -> list[Any]:
    common = set(others)
    return [key for key in keys if key in common]


def _row_as_json(row: Row, *, has_one_attribute: bool) -> JsonObject:
    """If the states have only one attribute, as in ``KeyValue``, the name of a field does not repeat its name."""
    values = distinct(row.values)
    length = max(CELL_LENGTH // len(values), MIN_CELL_LENGTH) if row.has_container() else CELL_LENGTH
    return {
        "name": path_text(row.path[1:] if has_one_attribute and row.path[1:] else row.path),
        "cells": [values.index(value) for value in row.values],
        "texts": distinct_texts(values, length),
        "tips": ["missing" if value is MISSING else text_of(value, TOOLTIP_LENGTH) for value in values],
    }
