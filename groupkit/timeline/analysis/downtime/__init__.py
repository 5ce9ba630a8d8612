"""Works out where the time of an outage went, for ``Timeline.downtime`` and ``Timeline.explain``.

This package finds facts, and ``timeline/postmortem/`` turns them into sentences. Start with ``phases.py``.

- ``phases.py``: divides an outage into phases, such as the election timeout and the election.
- ``rounds.py``: the attempts to become the leader, and why each of them failed.
- ``votes.py``: what became of each vote request.
- ``heartbeats.py``: how long a leader without a majority kept sending heartbeats.
- ``timeouts.py``: which election timer the group was waiting for, and what delayed it.
- ``mechanisms.py``: the slow disks, slow links, packet loss and clock drift that affected a phase.
- ``blame.py``: which kinds of phase made an outage long, and which faults were responsible.
- ``operations.py``: the transfers, changes of the voters and wiped disks that shaped an outage.
- ``impact.py``: what clients experienced.
- ``evidence.py``: looks up the states, votes, messages and timers of an interval, without rereading the whole run.
- ``connectivity.py``: which voters could communicate at a point in time.
- ``view_builder.py``: keeps that knowledge up to date from one change to the next.
- ``fault_spans.py``: the size, start and end of each fault.
"""
