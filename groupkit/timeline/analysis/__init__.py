"""Derives facts from the rows of a run. Frames, plots and pictures show them.

Most classes here are *readers*: ``take(row)`` applies the next row, and the attributes have the result so far.
Start with ``state.py``.

- ``state.py``: the state of all peers at one time, and their indexes over time.
- ``links.py``, ``faults.py``: the links at one time; each fault from its start to its end.
- ``periods.py``: who led, who was down, and how each election ended. ``leaderships.py`` and ``elections.py`` are its
  parts, and ``period_log.py`` stores the periods.
- ``spans.py``: roles, voters, bonds and submitted commands, for their frames.
- ``reads.py``: each query and its outcome, for its frame.
- ``entries.py``: what became of each log entry, and which peer discarded it when.
- ``writes.py``, ``losses.py``: the entries of each write; the acknowledged writes that are lost, and why.
- ``divergence.py``, ``branches.py``: the peers that hold another history than the group; its line over time.
- ``derived_rows.py``: puts discards, losses and divergences among the rows, for all other readers.
- ``growth.py``: a quick check that a run has none of these.
- ``statuses.py``: the status of each peer over time, with what it had committed before a restart.
- ``committed_log.py``: the committed entries, and which commands of a lost call are among them.
- ``steps.py``: a step line, the form of an index over time.
- ``timers.py``, ``ballots.py``: election timers; the votes that reached a candidate.
- ``majority.py``: when the group lost and regained its majority.
- ``outages.py``: the outages of the group and of clients. ``unavailability.py`` and ``silence.py`` find those of the
  group, ``attempts.py`` those of clients, and ``outage_causes.py`` words their causes.
- ``terms.py``: when each term began, and whether it had a leader.
- ``causes.py``: the rows that led to a violation.
- ``incremental.py``: keeps readers up to date with a growing run. ``present.py`` is such a reader, for still pictures.
- ``past.py``: what the state no longer shows: a violation, an earlier leader, a removed voter.
- ``excerpts.py``: a part of a run, for ``Timeline.until``, ``last`` and ``between``.
- ``stored_outages.py``: the outages that such a part takes from the whole run.
"""
