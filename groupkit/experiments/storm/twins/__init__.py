"""Deep storms for state machines, ``storm(machine=..., deep=True)``: many more commands, without a cluster.

A storm has a few dozen commands, too few to reach most states. So a deep one goes on with two new machines of the
user's class. Both get the same commands. The *original* only applies them. Its *twin* is also *disturbed*, as a real
server is: it restarts, or lags and catches up from a snapshot. A client must not be able to tell the two apart.

A *result* is what ``apply`` returns, and an *answer* is what ``query`` returns. The verdict rests on these and on
snapshots, never on attributes or source code. So a cache, a metric or a logger is right unless a client can see it.

Start with ``trials.py`` and ``check.py``.

- ``trials.py``: a *trial* is a list of steps for the two machines. This file draws them.
- ``workload.py``: gets the commands and queries from the user's functions.
- ``pair.py``: plays a trial once, and returns the differences. ``answers.py`` says which answers count as equal.
- ``other_processes.py``: the same in two processes with different hash seeds.
- ``verdict.py``: which difference is a failure, and what has caused it. Ordinary storms ask it for causes, too.
- ``check.py``: plays all trials of a storm, and shrinks the one that fails.
- ``texts.py``: the words for a failure and for a pass. ``cell.py``: the code that repeats a failure.
"""
