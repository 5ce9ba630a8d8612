"""``Adapter``, a node that wraps an implementation that was not written for groupkit.

``host.py`` runs an adapter like any other node. ``folder.py`` manages its files, and
``cluster/protocols/time_and_random.py`` simulates its clock.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from inspect import iscoroutinefunction
from itertools import count
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

from groupkit.internal.arguments import is_number
from groupkit.nodes.node import Node, given
from groupkit.plain import class_name, short_repr


class Adapter(Node):
    """A ``Node`` that runs an existing implementation of a protocol. See docs/existing-code.md for examples.

    An adapter differs from an ordinary node in these ways:

    - In ``__init__`` and in handlers, the ``time`` and ``random`` modules use this peer's simulated clock and random
      numbers, even inside installed packages.
    - The fields of a message can be any objects that can be pickled.
    - Timers accept any callable, and you can set them in ``__init__``.
    - ``durable`` and ``shows`` accept dotted paths, such as ``"core.term"``. The files in ``self.folder`` are also
      durable.

    ``time.monotonic()`` follows ``self.now``, and ``time.time()`` starts at 1,700,000,000 in every run. Each reading is
    at least a microsecond later than the previous one. ``time.sleep`` raises an error, because no time passes during a
    handler.

    Threads, asyncio, sockets, ``numpy.random`` and compiled code are not simulated. Nor are ``time`` and ``random``
    while groupkit reads your properties, or while the arguments in a factory such as ``lambda: Server(Core())`` are
    evaluated. ``explore`` and ``Stepper`` do not accept adapters.

    If you need to patch a library, do it in ``__init__``. Sweeps and ``storm(hash_seed=...)`` can run in new
    processes, which may not have the patches that your script, notebook or test has applied.

    Examples
    --------
    >>> import time
    >>> from groupkit import Adapter, Cluster
    >>> class Alarm(Adapter):
    ...     def on_start(self): self.after(2, lambda: print(time.monotonic()))
    >>> await Cluster(1, node=Alarm).clock.advance(3)
    2.0
    """

    @given
    def folder(self) -> Path:
        """A folder whose files survive a crash and are subject to disk faults. Its path changes at each restart."""
        return self._host.folder.path

    def send(self, to: str | Iterable[str], kind: str, /, *unnamed: Any, **fields: Any) -> None:
        """Sends a message as ``Node.send`` does, but its fields may be any objects that can be pickled."""
        if unnamed or not isinstance(kind, str):
            raise TypeError(
                "send takes a word as the kind, and then named fields: write "
                "self.send(to, type(message).__name__, message=message)"
            )
        super().send(to, kind, **fields)

    def after(
        self, seconds: float | tuple[float, float], method: Callable[..., Any], /, *arguments: Any, **named: Any
    ) -> None:
        """Sets or restarts a timer as ``Node.after`` does, but accepts any callable.

        To set a second timer for the same callable and arguments, wrap the callable in ``functools.partial``. As in
        asyncio, a negative delay is treated as zero. No handle is returned, so use ``self.cancel(method)`` to cancel
        the timer.
        """
        if is_number(seconds) and seconds < 0:
            seconds = 0.0
        if iscoroutinefunction(method):
            raise TypeError(f"{short_repr(method)} is async, but asyncio is not simulated: give a plain function")
        if callable(method) and getattr(method, "__self__", None) is not self:
            method, arguments, named = Callback(method, (arguments, named)), (), {}
        super().after(seconds, method, *arguments, **named)

    def cancel(self, method: Callable[..., Any], /, *arguments: Any, **named: Any) -> None:
        """Cancels timers as ``Node.cancel`` does, but accepts any callable."""
        if not callable(method) or getattr(method, "__self__", None) is self:
            return super().cancel(method, *arguments, **named)
        for key, timer in list(self._host.timers.by_key.items()):
            is_its_timer = isinstance(timer.function, Callback) and timer.function.function == method
            if is_its_timer and (not (arguments or named) or timer.function == Callback(method, (arguments, named))):
                del self._host.timers.by_key[key]

    if not TYPE_CHECKING:  # otherwise, type checkers would accept any attribute name

        def __getattr__(self, name):
            """Resolves a dotted path from ``durable`` or ``shows``, such as "core.term"."""
            if "." not in name:
                return object.__getattribute__(self, name)  # raises the original error again, e.g. from a property
            try:
                return attrgetter(name)(self)
            except AttributeError as error:
                raise AttributeError(f"self.{name} no longer exists ({error}): name a path that stays") from None


@dataclass
class Callback:
    """Wraps the callable of an adapter's timer, unless it is a method of the adapter. The arguments are not copied."""

    function: Callable[..., Any]
    arguments: tuple[tuple[Any, ...], dict[str, Any]]

    def __call__(self, node: Node) -> None:
        arguments, named = self.arguments
        self.function(*arguments, **named)

    def key_among(self, timers: dict[Any, Any]) -> Any:
        """Returns the key of an equal timer if there is one, or else an unused key of the form (name, number)."""
        function = getattr(self.function, "func", self.function)  # unwrap a ``partial``
        name = f"after({class_name(function if hasattr(function, '__qualname__') else type(function))})"
        equal = (key for key, timer in timers.items() if timer.function == self)
        return next(equal, None) or next((name, number) for number in count() if (name, number) not in timers)


def owner_of(node: Node, path: str) -> tuple[Any, str]:
    """Returns the object that owns the last attribute in the dotted ``path``, and the name of that attribute."""
    before, _, name = path.rpartition(".")
    return attrgetter(before)(node) if before else node, name


def declared_state(node: Node, paths: Iterable[str]) -> dict[str, Any]:
    """Returns the values of an adapter's own properties and of ``paths``. For any other node, the result is empty."""
    classes = [cls for cls in reversed(type(node).__mro__) if cls not in Adapter.__mro__]
    properties = [name for cls in classes for name, value in vars(cls).items() if isinstance(value, property)]
    state = {}
    for name in (*properties, *paths) if isinstance(node, Adapter) else ():
        with suppress(Exception):  # a failed handler may have left the node in any state
            state[name] = getattr(node, name)
    return state
