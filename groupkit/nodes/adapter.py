"""``Adapter``: a node around an implementation that was not written for groupkit.

``host.py`` runs it like any node. ``folder.py`` has its files, and ``cluster/protocols/surroundings.py`` its clock.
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
    """A ``Node`` that runs an implementation which you already have. docs/existing-code.md has examples.

    - In ``__init__`` and in handlers, ``time`` and ``random`` are this peer's, also inside installed packages.
    - The fields of a message may be any objects that can be pickled.
    - Timers take any callable, and ``__init__`` may set them.
    - ``durable`` and ``shows`` take paths, such as ``"core.term"``. The files in ``self.folder`` are durable, too.

    ``time.monotonic()`` shows ``self.now``, and ``time.time()`` begins at 1,700,000,000 in every run. Each reading is
    at least a microsecond later than the last. ``time.sleep`` raises an error, since no time passes in a handler.

    Threads, asyncio, sockets, ``numpy.random`` and compiled code stay real. So do ``time`` and ``random`` in
    properties, and in the arguments of a factory such as ``lambda: Server(Core())``. ``explore`` and ``Stepper`` refuse
    an adapter.

    If you patch a library, do it in ``__init__``. Sweeps and ``storm(hash_seed=...)`` use new processes, which lack the
    patches of your script, notebook or test.

    Examples
    --------
    >>> import time
    >>> class Alarm(Adapter):
    ...     def on_start(self): self.after(2, lambda: print(time.monotonic()))
    >>> await Cluster(1, node=Alarm).clock.advance(3)
    2.0
    """

    @given
    def folder(self) -> Path:
        """A folder whose files survive a crash, and suffer the faults of the disk. Each start has another path."""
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
        """Sets or restarts a timer as ``Node.after`` does, for any callable. ``partial(method)`` sets a second one.

        A negative delay means now, as in asyncio. It returns no handle: stop the timer with ``self.cancel(method)``.
        """
        if is_number(seconds) and seconds < 0:
            seconds = 0.0
        if iscoroutinefunction(method):
            raise TypeError(f"{short_repr(method)} is async, but asyncio is not simulated: give a plain function")
        if callable(method) and getattr(method, "__self__", None) is not self:
            method, arguments, named = Callback(method, (arguments, named)), (), {}
        super().after(seconds, method, *arguments, **named)

    def cancel(self, method: Callable[..., Any], /, *arguments: Any, **named: Any) -> None:
        """Stops timers as ``Node.cancel`` does, of any callable."""
        if not callable(method) or getattr(method, "__self__", None) is self:
            return super().cancel(method, *arguments, **named)
        for key, timer in list(self._host.timers.by_key.items()):
            is_its_timer = isinstance(timer.function, Callback) and timer.function.function == method
            if is_its_timer and (not (arguments or named) or timer.function == Callback(method, (arguments, named))):
                del self._host.timers.by_key[key]

    if not TYPE_CHECKING:  # or type checkers would accept every name

        def __getattr__(self, name):
            """Reads a path of ``durable`` or ``shows``, such as "core.term"."""
            if "." not in name:
                return object.__getattribute__(self, name)  # raises the first error again, as that of a property
            try:
                return attrgetter(name)(self)
            except AttributeError as error:
                raise AttributeError(f"self.{name} no longer exists ({error}): name a path that stays") from None


@dataclass
class Callback:
    """The function of an adapter's timer, unless that is a method of the adapter. The arguments are not copied."""

    function: Callable[..., Any]
    arguments: tuple[tuple[Any, ...], dict[str, Any]]

    def __call__(self, node: Node) -> None:
        arguments, named = self.arguments
        self.function(*arguments, **named)

    def key_among(self, timers: dict[Any, Any]) -> Any:
        """Returns the key of an equal timer, or else an unused one: the name of the timer, and a number."""
        function = getattr(self.function, "func", self.function)  # of a ``partial``
        name = f"after({class_name(function if hasattr(function, '__qualname__') else type(function))})"
        equal = (key for key, timer in timers.items() if timer.function == self)
        return next(equal, None) or next((name, number) for number in count() if (name, number) not in timers)


def owner_of(node: Node, path: str) -> tuple[Any, str]:
    """Returns the object that has the last attribute of ``path``, and the name of that attribute."""
    before, _, name = path.rpartition(".")
    return attrgetter(before)(node) if before else node, name


def declared_state(node: Node, paths: Iterable[str]) -> dict[str, Any]:
    """Returns the values of an adapter's own properties and of its ``paths``; of another node, none."""
    classes = [cls for cls in reversed(type(node).__mro__) if cls not in Adapter.__mro__]
    properties = [name for cls in classes for name, value in vars(cls).items() if isinstance(value, property)]
    state = {}
    for name in (*properties, *paths) if isinstance(node, Adapter) else ():
        with suppress(Exception):  # a failed handler may have left anything
            state[name] = getattr(node, name)
    return state
