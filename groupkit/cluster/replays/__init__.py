"""Runs a recorded cluster again, unchanged or with changes. Start with ``replay.py``.

- ``replay.py``: ``replay`` builds the cluster again, and compares its run with the recording.
- ``fork.py``: ``fork`` does the same with other calls, random numbers or rules.
- ``fork_plan.py``: where a fork starts, which calls it repeats, and how it differs from its original.
- ``fork_description.py``: writes the origin and the metadata of a new fork.
- ``playback.py``: makes the recorded calls between the events, for replays and forks.
- ``old_calls.py``: makes the calls of earlier versions as those did.
- ``omissions.py``: finds the calls that ``fork(without=...)`` leaves out.
- ``origin.py``: the sentences that say how a fork differs from its recording, and where it may be wrong.
"""
