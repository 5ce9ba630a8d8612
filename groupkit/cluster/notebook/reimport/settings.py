"""Protects what a cell has set in a registry, as in ``registry.FEE = 100``.

The user has not edited the registry, and so does not expect a reload to reset its variables.
"""

from __future__ import annotations

import sys
from typing import Any

from groupkit.cluster.notebook.reimport.registries import code_in
from groupkit.cluster.notebook.sources import literal_settings
from groupkit.cluster.notebook.user_files import user_imports
from groupkit.plain.user_code import is_library, module_of
from groupkit.raft.fingerprints import same


def has_changed_literal(name: str) -> bool:
    """Whether a variable of this module differs from the literal in its file. Empty containers are not compared."""
    variables = vars(sys.modules[name])
    for variable, literal in literal_settings(user_imports()[name].source).items():
        is_filled_by_contributors = literal in ([], {}, ())
        if not is_filled_by_contributors and not same(variables.get(variable), literal):
            return True
    return False


def restore_settings(registry: str, earlier_variables: dict[str, Any]) -> None:
    """Gives a registry that has run again its earlier data, apart from containers that its contributors have filled."""
    variables = vars(sys.modules[registry])
    for name, earlier in earlier_variables.items():
        new = variables.get(name)
        if name.startswith("__") or new is earlier or _holds_users_code(earlier, registry):
            continue
        if isinstance(new, list | dict | set) and type(new) is type(earlier):
            _fill_if_empty(new, earlier)  # Other modules may have imported the new container, so it is not replaced.
        elif not same(new, earlier):
            variables[name] = earlier


def _fill_if_empty(container: list[Any] | dict[Any, Any] | set[Any], items: Any) -> None:
    if container:
        return
    if isinstance(container, list):
        container.extend(items)
    else:
        container.update(items)


def _holds_users_code(value: Any, registry: str) -> bool:
    return not all(is_library(module_of(definition)) for definition in code_in([value], registry))
