"""Deep storms of a state machine, ``storm(machine=..., deep=True)``, which apply many commands without a cluster.

An ordinary storm sends only a few dozen commands, which is too few to reach most states. A deep storm therefore
continues with two new instances of the user's class, and sends both the same commands. The *original* simply applies
them. Its *twin* is also *disturbed* in the ways that a real server is: for example, it restarts, or it lags behind and
catches up from a snapshot. A client must not be able to tell the two machines apart.

In this package, a *result* is what ``apply`` returns, and an *answer* is what ``query`` returns. The verdict is based
on results, answers and snapshots, never on attributes or source code. A cache, a metric or a logger is therefore
acceptable as long as it does not affect any of these.

Start with ``trials.py`` and ``check.py``.

- ``trials.py``: draws the *trials*. A trial is a list of steps for the two machines.
- ``workload.py``: gets the commands and queries from the user's functions.
- ``pair.py``: runs a trial once, and returns the differences.
- ``answers.py``: decides which answers count as equal.
- ``other_processes.py``: runs a trial in two processes with different hash seeds.
- ``verdict.py``: decides whether a difference is a failure, and finds its cause. Ordinary storms also use it to find
  causes.
- ``check.py``: runs all trials of a storm, and shrinks the first one that fails.
- ``texts.py``: the messages that describe a failure or a pass.
- ``cell.py``: generates the code that reproduces a failure.
"""
