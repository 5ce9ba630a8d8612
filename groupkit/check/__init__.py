"""Checks whether a history of client operations is linearizable.

A *history* is a list of ``Operation`` objects, each with the time of its call and of its return. It is *linearizable*
if every operation appears to have taken effect at a single instant between these two times. A *model* defines which
results are correct. In this example, a read returns None although a write has already completed:

>>> write = check.Operation("a", 0.0, 1.0, ("write", 1))
>>> stale = check.Operation("b", 2.0, 3.0, ("read",), None)  # starts after the write has returned
>>> print(check.linearizable([write, stale], check.RegisterModel()))
Not linearizable: 2 operations, RegisterModel...

To read the source, start with ``checker.py``. Apart from a few helpers in ``internal/``, this package depends only on
groupkit's ``history/`` package, which defines ``Operation``.

- ``checker.py``: the function ``linearizable`` and the invariant ``Linearizable``
- ``models.py``: the ``Model`` protocol and the built-in models
- ``search/``: the algorithm that searches for a valid order of the operations
- ``failing_prefix.py``: finds the shortest prefix that is not linearizable, and an initial value that would explain it
- ``witness.py``: checks a growing history incrementally
- ``result.py``, ``picture.py``, ``bar_label.py``: the result as text, as HTML and as a plot, and ``plot_history``
- ``doubts.py``: warnings about histories that pass the check but prove little
- ``formats/``: ``read_history``, which reads Jepsen histories and tables
- ``monitor.py``: the memory limit and progress reports
- ``__main__.py``: the ``groupkit check`` command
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
