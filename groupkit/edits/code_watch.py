"""``CodeWatch``: says quickly whether running code would be mixed with newer code, so that its cluster has to stop.

A cluster asks before each turn of its clock and each call, so that no event runs after a change, even within the same
cell. ``used_names.py`` and ``used_modules.py`` are too slow for that. So this module keeps their answer until one of
the few variables on which it depends is assigned.
"""

from __future__ import annotations

import weakref
from collections.abc import Collection
from typing import Any, Final

from groupkit.edits.used_modules import UsedModule
from groupkit.edits.used_names import UsedNames

notebook_watches: Final[weakref.WeakSet[CodeWatch]] = weakref.WeakSet()  # those of a notebook's clusters


class CodeWatch:
    """Watches the user's ``modules``, and in a notebook the ``names``, on which the code of one cluster depends."""

    def __init__(self, names: UsedNames | None, modules: Collection[UsedModule]) -> None:
        self.names = names
        self._modules = modules  # A lazy import can add to them.
        self._change = ""
        self._deciding: list[tuple[dict[str, Any], str, Any]] = []  # Each variable's globals, name and value.
        self._look_again()

    def change(self) -> str:
        """Returns a clause such as "Status was defined again" if the code may no longer run, or else ""."""
        for variables, name, value in self._deciding:
            if variables.get(name) is not value:
                self._look_again()
                break
        return self._change

    def on_cell_boundary(self) -> None:
        """Accepts the new values that are meant for the running code. Call this when a cell begins or ends."""
        if self.names is not None:
            self.names.accept_new_values()
        self._look_again()

    def add_commands(self, kinds: Collection[type]) -> None:
        """Also watches what the methods of these classes of commands use."""
        if self.names is not None:
            self.names.add_commands(kinds)
            self._look_again()

    def _look_again(self) -> None:
        files = [module.file_name for module in self._modules if module.is_imported_again()]
        if files:
            self._change = f"{files[0]} was imported again"
        else:
            self._change = "" if self.names is None else self.names.change()

        deciding = [(module.variables, "__spec__") for module in self._modules]
        if self.names is not None:
            deciding += [(self.names.variables, name) for name in self.names.deciding_names()]
        self._deciding = [(variables, name, variables.get(name)) for variables, name in deciding]
        if not files and any(module.may_be_patched for module in self._modules):
            # No single variable shows that ``%autoreload`` has acted, so this entry never matches.
            self._deciding.append(({}, "", NotImplemented))


def on_cell_boundary() -> None:
    """Tells the ``CodeWatch`` of each cluster that a cell begins or ends."""
    for watch in list(notebook_watches):
        watch.on_cell_boundary()
