"""Base classes for *handles*: the objects through which users access a running network, such as a group or the clock.

These classes raise helpful errors when a user copies a handle, uses an attribute that does not exist, or awaits an
object that is not a future.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, Self, SupportsIndex

from groupkit.internal.given_advice import Advice, with_advice
from groupkit.internal.wrong_names import suggestion


class Handle:
    """An object that gives access to part of a running network, such as a group. It cannot be copied or pickled."""

    __slots__ = ()

    def __reduce_ex__(self, protocol: SupportsIndex) -> NoReturn:
        raise TypeError(
            f"a {type(self).__name__} cannot be copied or pickled: it lives on its event loop. The same seed and calls "
            "build an equal one; what it recorded, its timeline, can be pickled, or saved by timeline.save(path)"
        )


class HelpfulHandle(Handle):
    """A handle that suggests the correct call when a user gets or sets an attribute that does not exist.

    Defining ``__getattr__`` has a cost: every attribute lookup becomes slower, and IPython without Jedi cannot offer
    completions for the result of a method. So use this class only for objects that users confuse with one another, such
    as a cluster and a group.
    """

    __slots__ = ()
    _main: ClassVar[Sequence[str]] = ()  # The names that the error lists if there is no close match. Empty means all.

    def _where(self, name: str) -> str:
        """Returns the call that the user probably meant by ``name``, such as "cluster.clock.now", or "" if unknown."""
        return ""

    def _note_call(self) -> None:
        """Subclasses call ``Pump.note_call`` here, so that a notebook shows a typo that crashes a background task."""

    def _missing(self, name: str) -> AttributeError:
        text = f"{type(self).__name__!r} object has no attribute {name!r}"
        if name.startswith("_"):  # pickle, IPython and other libraries often probe for such names.
            return AttributeError(text, name=name, obj=self)
        self._note_call()
        if place := self._where(name):
            return with_advice(AttributeError(f"{text}: it is {place}", name=name), Advice.CORRECT_CALL)
        hint, advice = suggestion(name, dir(self), self._main)
        return with_advice(AttributeError(f"{text}. {hint}", name=name), advice)

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if not isinstance(getattr(type(self), name, None), Misplaced)]

    if not TYPE_CHECKING:  # If it saw ``__getattr__``, a type checker would accept any attribute.

        def __getattr__(self, name: str) -> Any:
            if hasattr(type(self), name):  # A property raised the error, and its own message is more informative.
                return object.__getattribute__(self, name)
            raise self._missing(name)

        def __setattr__(self, name: str, value: object) -> None:
            try:
                object.__setattr__(self, name, value)
            except AttributeError:
                if hasattr(type(self), name):  # The attribute exists, but is read-only.
                    raise
                raise self._missing(name) from None


class Misplaced:
    """A descriptor for an attribute that users look for on the wrong handle, such as ``cluster.pace``.

    Getting or setting the attribute raises the handle's helpful ``AttributeError``.
    """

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
    """An object whose methods return futures, such as the result of ``when()``. Awaiting it directly is an error."""

    __slots__ = ()

    if not TYPE_CHECKING:  # Without ``__await__``, a type checker reports this bug itself.

        def __await__(self) -> NoReturn:
            calls = ", ".join(f"{name}(...)" for name in dir(type(self)) if name[0] != "_" and name != "latest")
            raise TypeError(f"{self!r} cannot be awaited itself: await one of {calls}")
