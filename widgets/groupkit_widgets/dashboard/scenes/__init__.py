"""The scenes of slow motion: which parts of a run are slowed, and the sentences that explain them.

- ``scene.py``: what each kind of scene has to say about itself. Start here.
- ``director.py``: which scene is shown when. ``budget.py`` limits how many are. ``remarks.py`` keeps the notices, and
  the words that stay after a scene.
- The kinds of scenes: ``countdown.py``, ``election.py``, ``victory.py``, ``write.py``, ``read.py``, ``handover.py``,
  ``voter_change.py``, ``step_down.py``, and ``repair.py`` with ``raft_repair.py``.
- ``repair_steps.py`` finds how far a repair is, and ``staleness.py`` whether the answer to a read is stale.
- ``comeback.py`` words the cause of a repair, and ``log_gap.py`` finds what has to be repaired.
- ``facts.py``: questions about the group as it is now. ``words.py``: sentences, and lists of peers and entries.
"""
