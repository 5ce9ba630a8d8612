"""Loads the ``itertools`` objects in snapshots from Python 3.13 and earlier, so that ``restore`` can convert them.

Such a pickle calls the class, and then passes the iterator's position to ``__setstate__``, which Python 3.14 has
removed. Each function here takes the same arguments and position, and returns an iterator over the remaining items.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final


class _StoredIterator:
    """Takes the place of an ``itertools`` object. Like that object, it cannot be stored in a new snapshot."""

    def __init__(self, name: str, *arguments: Any) -> None:
        self._name, self._arguments = name, arguments
        self._items: Iterator[Any] = getattr(itertools, name)(*arguments)  # A pickle may contain no position.

    def __setstate__(self, position: Any) -> None:
        self._items = _REMAINING_ITEMS[self._name](position, *self._arguments)

    def __reduce__(self) -> Any:
        raise TypeError(f"cannot pickle 'itertools.{self._name}' object")

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        return next(self._items)


def _accumulate(total: Any, items: Iterator[Any], function: Any) -> Iterator[Any]:
    return itertools.islice(itertools.accumulate(items, function, initial=total), 1, None)


def _chain(position: tuple[Iterator[Any], ...]) -> Iterator[Any]:
    later_iterables, *current = position
    return itertools.chain(*current, itertools.chain.from_iterable(later_iterables))


def _cycle(position: tuple[list[Any], bool], items: Iterator[Any]) -> Iterator[Any]:
    saved, has_saved_all = position
    for item in items:
        if not has_saved_all:
            saved.append(item)
        yield item
    yield from itertools.cycle(saved)


def _islice(
    consumed: int, items: Iterator[Any], next_index: int, stop: int | None = None, step: int = 1
) -> Iterator[Any]:
    return itertools.islice(items, next_index - consumed, None if stop is None else stop - consumed, step)


def _dropwhile(has_started: bool, test: Any, items: Iterator[Any]) -> Iterator[Any]:
    return items if has_started else itertools.dropwhile(test, items)


def _takewhile(has_stopped: bool, test: Any, items: Iterator[Any]) -> Iterator[Any]:
    return iter(()) if has_stopped else itertools.takewhile(test, items)


def _zip_longest(fill_value: Any, *iterators: Iterator[Any]) -> Iterator[Any]:
    return itertools.zip_longest(*iterators, fillvalue=fill_value)


def _product(indices: tuple[int, ...], *pools: tuple[Any, ...]) -> Iterator[Any]:
    all_indices = itertools.product(*[range(len(pool)) for pool in pools])
    return _after(indices, all_indices, itertools.product(*pools))


def _selections(select: Any, indices: tuple[int, ...], pool: tuple[Any, ...], length: int) -> Iterator[Any]:
    return _after(indices[:length], select(range(len(pool)), length), select(pool, length))


def _permutations(position: tuple[Any, Any], pool: tuple[Any, ...], length: int) -> Iterator[Any]:
    indices, _ = position
    return _selections(itertools.permutations, indices, pool, length)


def _after(last: tuple[int, ...], all_indices: Iterator[tuple[int, ...]], items: Iterator[Any]) -> Iterator[Any]:
    """Returns the items that follow the one with the indices ``last``."""
    return (item for indices, item in zip(all_indices, items) if indices > last)


_REMAINING_ITEMS: Final[dict[str, Callable[..., Iterator[Any]]]] = {
    "accumulate": _accumulate,
    "chain": _chain,
    "combinations": partial(_selections, itertools.combinations),
    "combinations_with_replacement": partial(_selections, itertools.combinations_with_replacement),
    "cycle": _cycle,
    "dropwhile": _dropwhile,
    "islice": _islice,
    "permutations": _permutations,
    "product": _product,
    "takewhile": _takewhile,
    "zip_longest": _zip_longest,
}
# What to call in place of each class, by the module and the name under which a pickle refers to it.
OLD_ITERATORS: Final = {("itertools", name): partial(_StoredIterator, name) for name in _REMAINING_ITEMS}
