"""Checks whether a history of client operations is linearizable.

A *history* is a list of ``Operation`` objects, each with the time of its call and of its return. It is *linearizable*
if every operation appears to have taken effect at a single instant between these two times. A *model* defines which
results are correct. In this example, a read returns None although a write has already completed:

>>> from groupkit import check
>>> write = check.Operation("a", 0.0, 1.0, ("write", 1))
>>> stale = check.Operation("b", 2.0, 3.0, ("read",), None)  # starts after the write has returned
>>> print(check.linearizable([write, stale], check.RegisterModel()))
Not linearizable: 2 operations, RegisterModel...

Use ``linearizable`` to check a history, and ``read_history`` to load one from a table or a Jepsen log.
``plot_history`` draws a history. To check a running cluster, a storm or a search, add ``Linearizable(model)`` to its
invariants.

The built-in models are ``RegisterModel``, ``KeyValueModel`` and ``CounterModel``. To write your own, see ``Model``.
"""

# Apart from a few helpers in ``internal/``, this package depends only on ``history/``, which defines ``Operation``.
#
#   checker.py         the function ``linearizable`` and the invariant ``Linearizable``. Start here.
#   models.py          the ``Model`` protocol and the built-in models
#   ambiguity.py       rejects a file with transactions, or with a slip in a key or a value
#   search/            the algorithm that searches for a valid order of the operations
#   failing_prefix.py  finds the shortest prefix that is not linearizable, and the outputs that would be correct
#   conflict.py        finds the requests that contradict the failed response
#   failed_calls.py    leaves out the calls that are logged as failed, and finds one whose value was read
#   file_doubts.py     what the reader could not rule out in a file, such as rounded times
#   rounding.py        the loosest and the strictest reading of rounded times
#   witness.py         checks a growing history incrementally
#   result.py          ``LinearizabilityResult`` and its HTML
#   report.py          the printed report
#   masking.py         hides passwords in reports and plots
#   picture.py         the plot of a result, and ``plot_history``
#   svg.py             renders that plot as SVG
#   label_layout.py    positions its rows and labels
#   bar_label.py       labels that matplotlib draws only if their bars are large enough
#   clock_text.py      formats times of day and dates
#   clock_axis.py      the ticks of a plot with such times
#   history_warnings.py          warnings about histories that pass the check but prove little
#   formats/           ``read_history``, which reads Jepsen histories and tables
#   result_words.py    the words that report success or failure, such as "ok"
#   monitor.py         the memory limit and progress reports
#   __main__.py        the ``groupkit check`` command

from groupkit.check.checker import Linearizable, linearizable
from groupkit.check.formats import read_history
from groupkit.check.history_warnings import HistoryWarning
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
]


def __dir__() -> list[str]:
    return [*__all__, *(name for name in globals() if name.startswith("__"))]
