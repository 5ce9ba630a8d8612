"""``CodeState``: tells whether the user has changed any of their code since a point in time."""

from __future__ import annotations

import sys
from typing import Any

from groupkit.edits.data_files import fingerprint
from groupkit.edits.user_files import saved_source, user_imports


class CodeState:
    """The notebook's variables and the user's files, as they are when this object is created."""

    def __init__(self) -> None:
        self._variables = _public_variables()
        self._sources = {name: saved_source(name) for name in user_imports()}
        self._data = {path: fingerprint(path) for one in user_imports().values() for path in one.files.data_files}

    def has_changed(self) -> bool:
        """Whether a variable was assigned or deleted, or a file was edited. This reads the files."""
        variables = _public_variables()
        return (
            variables.keys() != self._variables.keys()
            or any(variables[name] is not value for name, value in self._variables.items())
            or any(saved_source(name) != self._sources.get(name) for name in user_imports())
            or any(fingerprint(path) != earlier for path, earlier in self._data.items())
        )


def _public_variables() -> dict[str, Any]:
    """Omits names such as ``_`` and ``_i3``, which IPython assigns in each cell."""
    return {name: value for name, value in dict(vars(sys.modules["__main__"])).items() if not name.startswith("_")}
