"""The scenes of slow motion: which parts of a run are slowed down, and the captions that explain them.

- ``scene.py`` defines the interface that every kind of scene implements. Start here.
- ``director.py`` decides which scene is shown when, and ``budget.py`` limits how many are shown.
- ``remarks.py`` holds the notices, and the ending that stays in view after a scene.
- ``reading.py`` slows the clock so that there is time to read each caption.
- The scenes themselves are in ``countdown.py``, ``election.py``, ``victory.py``, ``write.py``, ``read.py``,
  ``handover.py``, ``voter_change.py``, ``repair.py`` and ``raft_repair.py``.
- ``step_down.py`` and ``refused_transfers.py`` detect the events that get only a notice.
- ``followed_write.py`` tracks a write across changes of leader, and ``write_ending.py`` describes its outcome.
- ``staleness.py`` determines whether the result of a read is stale.
- For a repair, ``comeback.py`` describes the cause, ``log_gap.py`` finds the differences between the logs, and
  ``repair_steps.py`` tracks the progress.
- ``opening.py`` describes the faults with which a replay begins.
- ``facts.py`` answers questions about the current state of the group.
- ``words.py`` defines ``Sentence``, and formats lists of peers and entries.
"""
