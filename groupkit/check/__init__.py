"""Checks whether a history of calls is linearizable.

>>> write = check.Operation("a", 0.0, 1.0, ("write", 1))
>>> stale = check.Operation("b", 2.0, 3.0, ("read",), None)  # the write had returned before
>>> print(check.linearizable([write, stale], check.RegisterModel()))
Not linearizable: 2 operations, RegisterModel...
"""

from groupkit.check.checker import Linearizable, linearizable
from groupkit.check.doubts import HistoryWarning, ModelWarning
from groupkit.check.formats import read_history
from groupkit.check.models import CounterModel, KeyValueModel, Model, Operation, RegisterModel
from groupkit.check.result import LinearizabilityResult, Undecided

__all__ = [
    "linearizable",
    "Linearizable",
    "read_history",
    "Operation",
    "RegisterModel",
    "KeyValueModel",
    "CounterModel",
    "Model",
    "LinearizabilityResult",
    "Undecided",
    "HistoryWarning",
    "ModelWarning",
]
