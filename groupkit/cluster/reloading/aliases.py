"""Refuses a reload if recorded commands need an alias that the user has removed.

After ``Add`` has been renamed to ``Plus``, each later reload needs ``Add = Plus`` if the class is in a file, or if the
command is mutable, because its pickle holds only the name of the class. So that the error can name both classes, each
reload remembers the aliases. ``UnusedCommands`` uses them too, to notice an alias that now refers to another class.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

from groupkit.plain.class_versions import aliases_of, instances_in
from groupkit.plain.pickles import Packed

if TYPE_CHECKING:
    from groupkit.cluster.run import Run

_new_names: Final[WeakKeyDictionary[Run, dict[str, str]]] = WeakKeyDictionary()  # The name of each alias's class.


def remember_aliases(old: Run, new: Run) -> None:
    """Notes the aliases that the classes of commands have now, and those that they had in earlier reloads.

    A variable counts as an alias only if it was once the name of such a class, unlike ``Chosen`` in ``Chosen = Add``.
    """
    recorded = recorded_names(old)
    current = {alias: kind.__qualname__ for kind in _held(new) for alias in aliases_of(kind) if alias in recorded}
    earlier = {alias: current.get(name, name) for alias, name in _new_names.get(old, {}).items()}
    _new_names[new] = earlier | current


def recorded_names(run: Run) -> dict[str, str]:
    """Maps each name under which commands were recorded to the name of the class that they have in ``run``."""
    return _new_names.get(run, {}) | {kind.__qualname__: kind.__qualname__ for kind in _held(run)}


def _held(run: Run) -> Iterable[type]:
    return () if run.command_classes is None else run.command_classes.held


def missing_alias(run: Run, alias: str) -> ValueError | None:
    """Returns the error for a name that recorded commands lack, or None if no reload has seen it as an alias."""
    name = _new_names.get(run, {}).get(alias)
    if name is None:
        return None
    return ValueError(
        f"{alias} was renamed to {name}, but recorded commands still need the alias: write `{alias} = {name}` after "
        f"the definition of {name}, or make a new cluster"
    )


def check_stored_names(run: Run, commands: Iterable[Any]) -> None:
    """Raises ``ValueError`` if one of these recorded ``commands`` of ``run`` names a class that no longer exists."""
    for command in dict.fromkeys(value for value in instances_in(commands) if type(value) is Packed):
        try:
            command.open()
        except AttributeError as error:
            unknown = ValueError(
                f"the class of a recorded command is missing ({error}): if you have renamed it, keep its earlier name "
                "as an alias, or make a new cluster"
            )
            raise missing_alias(run, error.name or "") or unknown from None
