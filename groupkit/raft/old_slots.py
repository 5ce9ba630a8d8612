"""The former names of the slots of ``Raft``, ``Log`` and ``Progress``, for loading old pickles.

A pickled search (``Exploration``) contains these objects. If you rename one of their slots, add it here. The keys are
the names that 0.16.0 and earlier used.
"""

from typing import Final

RENAMED_RAFT_SLOTS: Final = {
    "agrees": "caught_up",
    "asked": "queued_voter_changes",
    "awaited": "in_doubt_index",
    "before": "outgoing_voters",
    "changes": "log_changes",
    "cut_log": "log_truncated",
    "declined": "refused_requests",
    "fresh": "in_lease",
    "granted": "votes_granted",
    "handed_over": "timeout_now_sent",
    "install": "pending_snapshot",
    "lowest": "rollback_index",
    "news": "dirty",
    "notes": "recorder_events",
    "out": "outbox",
    "peers": "connected_peers",
    "placed": "forward_replies",
    "pre": "in_pre_vote",
    "reads": "confirmed_reads",
    "refused": "votes_refused",
    "refused_forward": "rejected_forward_serial",
    "round": "heartbeat_round",
    "steps": "batch_ends",
    "uncommitted_voters": "uncommitted_voters_index",
}
RENAMED_LOG_SLOTS: Final = {
    "_latest": "_sessions",
    "_latest_at": "_sessions_index",
    "base": "snapshot_index",
    "base_term": "snapshot_term",
    "last": "last_index",
    "past": "compacted_terms",
    "pruned": "compacted_sessions",
    "sets": "voter_history",
}
RENAMED_PROGRESS_SLOTS: Final = {
    "counts": "counts_for_quorum",
    "in_flight": "in_flight_index",
}
