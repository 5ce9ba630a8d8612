"""A class for each kind of warning, so that ``warnings.filterwarnings(category=...)`` can select one kind.

``groupkit.check`` imports nothing from here; its warnings are in ``check/doubts.py``.
"""

import warnings

from groupkit.internal.bases import GroupkitWarning


def warn_without_raising(text: str, category: type[Warning]) -> None:
    """Gives a warning. Where warnings are errors it is only shown, since the caller must go on."""
    try:
        warnings.warn(text, category, stacklevel=2)
    except category as warning:
        warnings.showwarning(warning, category, __file__, 0)


class AppFailureWarning(RuntimeWarning, GroupkitWarning):
    """A script ended before an app had read the exception of one of its tasks."""


class AppReplacedWarning(RuntimeWarning, GroupkitWarning):
    """A new app has stopped another one of the same name."""


class CompatibilityWarning(RuntimeWarning, GroupkitWarning):
    """A hint, a picture or an adaptation does not work with this version of Python or of a library."""


class ConfigWarning(UserWarning, GroupkitWarning):
    """A setting is allowed, but is probably meant in another unit."""


class ExploreWarning(RuntimeWarning, GroupkitWarning):
    """A search left something untried, or began with logs that cannot arise, so its result may say little."""


class InvariantWarning(RuntimeWarning, GroupkitWarning):
    """An invariant seems unable to fail."""


class MachineWarning(RuntimeWarning, GroupkitWarning):
    """A state machine may not work as before after a restart."""


class NodeWarning(RuntimeWarning, GroupkitWarning):
    """A ``Node`` class seems to have a mistake, such as a missing ``self``, or lacks what ``outages()`` needs."""


class NotAwaitedWarning(RuntimeWarning, GroupkitWarning):
    """A future was used in the place of its answer, without ``await``. It is always true, and so is its ``result``."""


class OldDiskWarning(UserWarning, GroupkitWarning):
    """A disk of an earlier version opens, but that version may have read it differently.

    ``Register.CompareAndSet`` takes a tuple for an equal list, and in 0.5.0 it did not. So a disk of that version can
    open with another value. The warning names the entry. Write the right value again.
    """


class OversightWarning(UserWarning, GroupkitWarning):
    """A test passed, but it never looked at something that went wrong.

    Examples are a violation, a machine's exception, a failed storm, and a forgotten ``await``. With the mark ``seeds``,
    the exception of a task that the test never awaits also gives a warning, and its failed ``assert`` fails the test.
    That does not cover the futures of ``execute``, or tests that another plugin runs, such as anyio.
    """


class PredicateWarning(RuntimeWarning, GroupkitWarning):
    """The function given to ``drop`` or ``authorize`` raised an exception."""


class ReadingWarning(UserWarning, GroupkitWarning):
    """The logs of a ``Situation`` can be read in more than one way. The text has the call for each reading."""


class RepeatabilityWarning(RuntimeWarning, GroupkitWarning):
    """Simulated code uses the real clock, real random numbers or real input, so its run may not repeat."""


class StormWarning(RuntimeWarning, GroupkitWarning):
    """A storm held, but that may say little.

    There is no warning in these cases:

    - Snapshots are checked only if ``machine=`` is a class, or a ``partial`` of one. So do not give a lambda.
    - An attribute that a snapshot forgets, or that all machines share, is not reported if no result depends on it,
      because it could be a cache. Check it with an invariant.
    - An invariant that is an object, or a method of one, is copied for each run. So it does not see what apps do to the
      original. Check that object in the function that ``setup`` returns.
    - A killed app runs its ``finally`` blocks, and may release a lock that a real crash would leave taken. Start it
      with ``cleanup=False``.
    - If only a library loops over a set of strings, the report has no hash seed. Set ``PYTHONHASHSEED`` yourself.
    - Calls of the real clock are not noticed under a profiler, or in a rare branch of an invariant.
    - Nor is a clock that compiled code calls: ``partial(datetime.now, UTC)``, pydantic's
      ``default_factory=datetime.now``, ``defaultdict(datetime.now)``, numpy and pandas. Give a function of your own,
      such as ``lambda: time.time()``.
    """


class SweepWarning(UserWarning, GroupkitWarning):
    """A sweep was interrupted, lost some of its workers, or all of its runs ended in an error.

    A plot of a sweep gives it if runs with an error have a value, and ``errors=`` does not say whether they count.
    """
