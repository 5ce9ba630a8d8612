"""Gives each clock its own record of the latest time that the ``uuid`` module has seen.

``uuid7`` and ``uuid6`` never go back behind that time. With a single record, the UUIDs of a new run would therefore
continue from the virtual time at which the previous run has ended.

``uuid1`` does not follow the simulated clock where Python asks the operating system for its value.
"""

from __future__ import annotations

import uuid
from typing import Any, Final

Record = dict[str, Any]  # The values of the variables in ``uuid``, while another record is in use.

# If a version of Python renames these variables, nothing is replaced.
VARIABLES: Final = [name for name in vars(uuid) if name.startswith("_last_")]
REAL_CLOCK: Final[Record] = {}
_in_use = REAL_CLOCK


def new_record() -> Record:
    """Returns the record of a clock for which no UUID has been created yet."""
    return dict.fromkeys(VARIABLES, 0)


def use(record: Record) -> None:
    """Makes ``uuid`` continue from ``record``."""
    global _in_use
    if record is not _in_use:
        _in_use.update({name: vars(uuid)[name] for name in VARIABLES})
        vars(uuid).update(record)
        _in_use = record
