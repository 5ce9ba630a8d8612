"""Base classes of the objects that users hold of a running network, such as a group or the clock.

They raise helpful errors for a copy, for an attribute that belongs to another object, and for a wrong ``await``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn, Self, SupportsIndex


class Handle:
    """A part of a running network, such as a group or the clock. It cannot be copied or pickled."""

    __slots__ = ()

    def __reduce_ex__(self, protocol: SupportsIndex) -> NoReturn:
        raise TypeError(
            f"a {type(self).__name__} cannot be copied or pickled: it lives on its event loop. The same seed and calls "
            "build an equal one; what it recorded, its timeline, can be pickled, or saved by timeline.save(path)"
        )


class HelpfulHandle(Handle):
    """A handle whose ``AttributeError`` names the place of an attribute that belongs to another handle.

    With a ``__getattr__``, Python finds all attributes of an object more slowly: not for objects that are used often.
    """

    __slots__ = ()

    def _where(self, name: str) -> str:
        """Returns where the public attribute ``name`` is, such as "cluster.clock.now"; "" if this is not known."""
        raise NotImplementedError

    def _missing(self, name: str) -> AttributeError:
        place = "" if name.startswith("_") else self._where(name)
        text = f"{type(self).__name__!r} object has no attribute {name!r}" + (f": it is {place}" if place else "")
        return AttributeError(text, name=name, obj=self)

    if not TYPE_CHECKING:  # a type checker would accept every attribute

        def __getattr__(self, name: str) -> Any:
            raise self._missing(name)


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
