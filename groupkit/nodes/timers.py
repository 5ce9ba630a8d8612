"""The timers that a user's node sets with ``Node.after``.

A timer goes through three steps. First, a handler calls ``set``. When that handler has finished, ``schedule_new`` adds
an event to the world's queue. Finally, that event calls ``NodeHost.fire``, which removes the timer and runs its method.

The following rules always hold:

- A timer's *key* identifies its method and arguments. A node has at most one timer for each key, so setting it again
  replaces it.
- A timer is valid only while that same object is in ``by_key``. If a timer is replaced, moved or cancelled, its
  event stays in the queue, but does nothing.
- The timers of one method are scheduled in the order of their arguments. A handler that iterates over a set therefore
  produces the same run in every Python process.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.arguments import seconds as check_seconds
from groupkit.nodes.adapter import Callback
from groupkit.nodes.class_checks import check_arguments, check_timer
from groupkit.nodes.messages import kept_copy
from groupkit.plain import plain_copy, stable_repr, without_address
from groupkit.plain.equality import exact_text, same_value

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

Arguments = tuple[Any, ...]
Keywords = dict[str, Any]
TimerKey = str | tuple[Any, ...]  # The method's name, or, if there are arguments, a tuple that starts with it.

SURELY_VALID_SECONDS: Final = 1e9  # A float between 0 and this value can skip the slower validation.


@dataclass(slots=True, eq=False)
class NodeTimer:
    """One timer. When it expires, ``function`` is called with the node, ``arguments`` and ``named``."""

    method: str  # The name of the function.
    function: Callable[..., Any]
    arguments: Arguments
    named: Keywords
    due: float  # The deadline, on the world's clock.
    longest: float  # The upper end of the range from which its duration was drawn, in seconds of the node's clock.


class Timers:
    """The timers of one node."""

    __slots__ = ("_checked_shapes", "_host", "by_key", "unscheduled")

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self.by_key: dict[TimerKey, NodeTimer] = {}  # A search (``explore``) replaces this dict before each event.
        self.unscheduled: list[TimerKey] = []  # The keys of the timers that the current handler has set.
        # Checking a signature is slow, so each *shape* of call is checked only once. A shape consists of the function,
        # the number of positional arguments, and the names of the keyword arguments.
        self._checked_shapes: set[tuple[object, ...]] = set()

    # -- setting and cancelling ----------------------------------------------------------------------------------------

    def set(self, seconds: Any, method: Any, arguments: Arguments, named: Keywords) -> TimerKey:
        """Checks the arguments of ``Node.after``, sets or replaces that timer, and returns its key."""
        if callable(seconds):
            raise TypeError("after(seconds, self.method, ...) takes the seconds first, then the method")

        key: TimerKey
        function: Callable[..., Any]
        if type(method) is Callback:  # This is how an adapter passes an arbitrary callable and its arguments.
            key = method.key_among(self.by_key)
            name, function = key[0], method
        else:
            name, function = self._check_method(method, arguments, named)
            key = name

        duration, longest = self._draw_duration(seconds)
        if arguments or named:
            arguments, named = copy_arguments(arguments, named)
            key = self._key_with_arguments(name, arguments, named)

        host = self._host
        due = host.world.now + duration / host.process.rate
        timer = NodeTimer(name, function, arguments, named, due, longest)
        self.by_key[key] = timer
        self.unscheduled.append(key)
        host.shared.loop_guard.add_to_chain(timer)
        return key

    def cancel(self, method: Any, arguments: Arguments, named: Keywords) -> None:
        """Removes the timer of ``method`` with these arguments, or all of its timers if there are no arguments."""
        name, _ = check_timer(self._host.node, method, "cancel(self.method, ...)")
        if arguments or named:
            self.by_key.pop(self._key_with_arguments(name, arguments, named), None)
        else:
            self.by_key = {key: timer for key, timer in self.by_key.items() if timer.method != name}

    def _check_method(self, method: Any, arguments: Arguments, named: Keywords) -> tuple[str, Callable[..., Any]]:
        """Returns the name and function of a node's ``method``. Raises an error if it cannot take these arguments."""
        node = self._host.node
        name, function = check_timer(node, method, "after(seconds, self.method, ...)")
        shape = (function, len(arguments), *named)
        if shape not in self._checked_shapes:
            check_arguments(node, name, method, arguments, named)
            self._checked_shapes.add(shape)
        return name, function

    def _draw_duration(self, seconds: Any) -> tuple[float, float]:
        """Returns the duration for a number or a range ``(low, high)``, together with the longest possible duration."""
        if type(seconds) is float and 0 <= seconds < SURELY_VALID_SECONDS:
            return seconds, seconds
        if not isinstance(seconds, (tuple, list)):
            duration = check_seconds(seconds, "after(seconds, ...)", zero=True)
            return duration, duration

        if len(seconds) != 2:
            raise ValueError(f"after(seconds, ...) takes a number or (low, high), not {seconds!r}")
        low = check_seconds(seconds[0], "after((low, high), ...)", zero=True)
        high = check_seconds(seconds[1], "after((low, high), ...)", zero=True)
        if low > high:
            raise ValueError(f"after({seconds!r}, ...) has its lower bound above its upper one: swap them")
        return low + (high - low) * self._host.random.random(), high

    # -- keys ----------------------------------------------------------------------------------------------------------

    def _key_with_arguments(self, name: str, arguments: Arguments, named: Keywords) -> TimerKey:
        """Returns the key for a method and its arguments. ``plain/equality.py`` defines when arguments are the same."""
        given = (arguments, sorted(named.items()))
        if _is_plain(given):
            return (name, *map(exact_text, given))
        return self._key_with_objects(name, given)

    def _key_with_objects(self, name: str, given: tuple[Arguments, list[tuple[str, Any]]]) -> TimerKey:
        """Returns the key for arguments that are not plain data. It consists of the name, their reprs and a number.

        ``given`` holds the positional arguments and the sorted keyword arguments. The reprs alone are not enough,
        because different objects can have the same repr. If an existing timer has the same objects, its key is reused.
        Otherwise, the key gets an unused number.
        """
        texts = (name, *map(stable_repr, given))
        prefix = tuple(map(without_address, texts))  # An address would differ from run to run.
        has_default_repr = any(" at 0x" in text for text in texts)

        for key, timer in self.by_key.items():
            if key[: len(prefix)] != prefix:
                continue
            stored = (timer.arguments, sorted(timer.named.items()))
            if has_default_repr and stored != given:  # Such objects may differ even if their attributes are equal.
                continue
            if same_value(stored, given, self._host.node):
                return key

        number = 1
        while (*prefix, number) in self.by_key:
            number += 1
        return (*prefix, number)

    # -- events in the world's queue -----------------------------------------------------------------------------------

    def schedule_new(self) -> None:
        """Puts the timers that the last handler has set into the world's queue."""
        host = self._host
        keys, self.unscheduled = self.unscheduled, []
        if host.shared.collect is not None:  # A search decides for itself when a timer expires.
            return
        if len(keys) > 1:
            keys = _in_repeatable_order(keys)

        for key in keys:
            timer = self.by_key.get(key)
            if timer is not None:  # The same handler may have cancelled it.
                timer.due = host.world.snap_time(timer.due)  # Merge times that differ only by a rounding error.
                host.world.at(timer.due, host.fire, key, timer)

    def postpone(self, seconds: float) -> None:
        """Postpones all timers by ``seconds``."""
        for key, timer in list(self.by_key.items()):
            self._move(key, timer.due + seconds)

    def change_rate(self, old_rate: float, new_rate: float) -> None:
        """Rescales the remaining time of each timer to the new rate of the peer's clock."""
        now = self._host.world.now
        for key, timer in list(self.by_key.items()):
            remaining = max(0.0, timer.due - now)  # The timer of a frozen peer may be overdue.
            self._move(key, now + remaining * old_rate / new_rate)

    def _move(self, key: TimerKey, due: float) -> None:
        """Moves a timer's deadline to ``due``. The timer is replaced by a new object, so its old event does nothing."""
        moved = replace(self.by_key[key], due=due)
        self.by_key[key] = moved
        self._host.world.at(due, self._host.fire, key, moved)


def copy_arguments(arguments: Arguments, named: Keywords) -> tuple[Arguments, Keywords]:
    """Copies the timer arguments that are plain data, so that later changes to them do not affect the timer."""
    copies = tuple(map(kept_copy, arguments))
    named_copies = {name: kept_copy(value) for name, value in named.items()}
    return copies, named_copies


def _in_repeatable_order(keys: list[TimerKey]) -> list[TimerKey]:
    """Returns the distinct keys, grouped by method in order of first use, and sorted within each method."""
    method_ranks: dict[str, int] = {}
    positions: dict[TimerKey, tuple[int, tuple[Any, ...]]] = {}
    for key in keys:
        parts = (key,) if isinstance(key, str) else key
        method_rank = method_ranks.setdefault(parts[0], len(method_ranks))
        positions[key] = (method_rank, parts)
    return sorted(positions, key=positions.__getitem__)


def _is_plain(value: Any) -> bool:
    try:
        plain_copy(value)
    except TypeError:
        return False
    return True
