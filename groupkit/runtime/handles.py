"""Base classes of the objects that users hold of a running network, such as a group or the clock.

They raise helpful errors for a copy, for a name that does not exist, and for a wrong ``await``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, Self, SupportsIndex

from groupkit.internal.wrong_names import advice


class Handle:
    """A part of a running network, such as a group or the clock. It cannot be copied or pickled."""

    __slots__ = ()

    def __reduce_ex__(self, protocol: SupportsIndex) -> NoReturn:
        raise TypeError(
            f"a {type(self).__name__} cannot be copied or pickled: it lives on its event loop. The same seed and calls "
            "build an equal one; what it recorded, its timeline, can be pickled, or saved by timeline.save(path)"
        )


class HelpfulHandle(Handle):
    """A handle whose ``AttributeError`` names the right call, also for an assignment.

    Its ``__getattr__`` has a price: Python finds all attributes more slowly, and IPython without Jedi does not complete
    the result of a method. So it is only for objects that users mistake for each other, such as cluster and group.
    """

    __slots__ = ()
    _main: ClassVar[Sequence[str]] = ()  # what the error lists if no name is close; by default all names

    def _where(self, name: str) -> str:
        """Returns the call that does what ``name`` suggests, such as "cluster.clock.now"; "" if none is known."""
        return ""

    def _note_call(self) -> None:
        """Calls ``Pump.note_call``, so that a notebook shows the typo that ends a task in the background."""

    def _missing(self, name: str) -> AttributeError:
        text = f"{type(self).__name__!r} object has no attribute {name!r}"
        if name.startswith("_"):  # pickle, IPython and others ask for such names all the time
            return AttributeError(text, name=name, obj=self)
        self._note_call()
        if place := self._where(name):
            return AttributeError(f"{text}: it is {place}", name=name)
        return AttributeError(f"{text}. {advice(name, dir(self), self._main)}", name=name)

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if not isinstance(getattr(type(self), name, None), Misplaced)]

    if not TYPE_CHECKING:  # a type checker would accept every attribute

        def __getattr__(self, name: str) -> Any:
            if hasattr(type(self), name):  # a property has raised the error, which says more
                return object.__getattribute__(self, name)
            raise self._missing(name)

        def __setattr__(self, name: str, value: object) -> None:
            try:
                object.__setattr__(self, name, value)
            except AttributeError:
                if hasattr(type(self), name):  # it exists, and is read-only
                    raise
                raise self._missing(name) from None


class Misplaced:
    """A descriptor that refuses to get or set an attribute of another handle, such as ``cluster.pace``."""

    __slots__ = ("_name",)

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, handle: HelpfulHandle | None, owner: type | None = None) -> Self:
        if handle is None:
            return self
        raise handle._missing(self._name)

    def __set__(self, handle: HelpfulHandle, value: object) -> NoReturn:
        raise handle._missing(self._name)


class Conditions(Handle):
    """An object whose methods return futures, such as ``when()``. To await the object itself is an error."""

    __slots__ = ()

    if not TYPE_CHECKING:  # a type checker finds that mistake by itself

        def __await__(self) -> NoReturn:
            calls = ", ".join(f"{name}(...)" for name in dir(type(self)) if name[0] != "_" and name != "latest")
            raise TypeError(f"{self!r} cannot be awaited itself: await one of {calls}")
