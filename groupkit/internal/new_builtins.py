"""The built-in types that are new in Python 3.15, under names that also exist on Pyodide's 3.14.

``frozendict`` is not a subclass of ``dict``, so code that looks inside a user's dict must test for ``DICTS``.
"""

from __future__ import annotations

import builtins
from typing import Any, Final


class Absent:
    """Takes the place of a type that this version of Python lacks. It has no instances."""


FROZENDICT: Final[Any] = getattr(builtins, "frozendict", Absent)
SENTINEL: Final[Any] = getattr(builtins, "sentinel", Absent)
DICTS: Final[tuple[type[dict[Any, Any]], type[dict[Any, Any]]]] = (dict, FROZENDICT)
