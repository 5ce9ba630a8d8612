"""Makes a worker produce the rows that the sweep's own process would produce, or refuse the sweep.

The *main process* is the one that has called ``sweep``. A worker imports the user's modules itself, so it may have
another version of a file. It also lacks what the program has changed since the import, as in ``config.LEASE = 5``.

A *setting* is a variable of one of the user's modules, an attribute of one of its classes, or a default argument or
closure variable of one of its functions. Settings that share an object form a *group*, which is sent in one pickle and
so keeps sharing that object. The worker compares each group with its own by content. If they differ, it rebinds all
names of the group. It never modifies an object, because other names may refer to that object too.

Start with ``shipment.py`` and ``worker_sweep.py``.

- ``shipment.py``: collects, in the main process, what the workers need to know.
- ``worker_sweep.py``: sets up a worker once for each sweep, and checks its runs.
- ``versions.py``: compares the versions of the user's files.
- ``settings.py``: finds the settings of modules.
- ``digests.py``: computes a digest of each setting, and finds the groups.
- ``pickles.py``: pickles values so that they refer to the worker's own modules.
- ``adoption.py``: replaces the worker's settings, and handles those that could not be sent.
- ``first_use.py``: guesses which of the settings that could not be sent a run has to fill itself.
- ``mentions.py``: finds the variables that a scenario mentions.
- ``placeholder.py``: notices whether a run uses a setting that could not be sent.
- ``generators.py``: notices runs that draw the same random numbers.
- ``dask_random.py``: keeps Dask's own threads from drawing a run's random numbers.

Worker processes import this package, so it must not import pandas or tqdm.
"""

from groupkit.internal.bases import GroupkitError


class SweepRefused(GroupkitError):
    """A worker cannot produce the rows of the main process. ``sweep`` raises its message as a ``RuntimeError``."""
