"""Checks whether a history of calls is linearizable.

>>> write = check.Operation("a", 0.0, 1.0, ("write", 1))
>>> stale = check.Operation("b", 2.0, 3.0, ("read",), None)  # the write had returned before
>>> print(check.linearizable([write, stale], check.RegisterModel()))
Not linearizable: 2 operations, RegisterModel...

Start reading at ``checker.py``. Of the rest of groupkit, this package needs only ``history/``, which has ``Operation``.

- ``checker.py``: ``linearizable``, and the invariant ``Linearizable``
- ``models.py``: the ``Model`` protocol and the ready-made models
- ``search/``: the algorithm, which searches for an order of the operations
- ``failing_prefix.py``: finds the shortest prefix of a history that fails, and a start value that explains it
- ``witness.py``: continues a check while the history grows
- ``result.py``, ``picture.py``, ``bar_label.py``: the result as text, HTML and a plot; ``plot_history``
- ``doubts.py``: warnings about a verdict that says little
- ``formats/``: ``read_history``, for the files of Jepsen and for tables
- ``monitor.py``: the memory limit and progress reports
- ``__main__.py``: the command ``groupkit check``
"""

from groupkit.check.checker import Linearizable, linearizable
from groupkit.check.doubts import HistoryWarning, ModelWarning
from groupkit.check.formats import read_history
from groupkit.check.models import IMPOSSIBLE, CounterModel, KeyValueModel, Model, Operation, RegisterModel
from groupkit.check.picture import plot_history
from groupkit.check.result import LinearizabilityResult, Undecided

__all__ = [
    "linearizable",
    "Linearizable",
    "read_history",
    "plot_history",
    "Operation",
    "RegisterModel",
    "KeyValueModel",
    "CounterModel",
    "Model",
    "IMPOSSIBLE",
    "LinearizabilityResult",
    "Undecided",
    "HistoryWarning",
    "ModelWarning",
]


def __dir__() -> list[str]:
    return [*__all__, *(name for name in globals() if name.startswith("__"))]
