"""Writes the line of text that says how a group differs from standard Raft: its quorum and its disabled rules."""

from __future__ import annotations

from typing import Any, Final

from groupkit.timeline.recording import rules_off

BONDED: Final = "a majority of the connected peers is enough"

WITHOUT_RULE: Final = {  # For each field of ``Rules``: what happens when that rule is disabled.
    "votes_persisted": "a restart forgets term and vote",
    "one_vote_a_term": "a peer may vote twice in a term",
    "log_up_to_date": "a peer with an old log can be elected",
    "own_term_commit": "a majority commits entries of old terms",
    "log_matching": "followers do not check the previous entry",
    "conflicts_removed": "followers keep conflicting entries",
    "matched_before_ack": "followers acknowledge unchecked entries",
    "commit_bounded": "followers commit unchecked entries",
    "higher_term_steps_down": "a leader ignores a higher term",
    "stale_ignored": "messages of old terms count",
    "pre_vote": "every election timeout starts a new term",
    "check_quorum": "so a leader without a majority keeps leading",
    "read_index": "a former leader may answer reads",
    "applied_once": "a command that is sent twice is applied twice",
    "timers_randomised": "all election timeouts are equal",
    "one_change_at_a_time": "membership changes may overlap",
    "own_term_before_change": "a new leader changes voters immediately",
    "joint_consensus": "several voters change in one step",
    "newcomers_catch_up": "a new peer is a voter immediately",
}
MAX_EXPLAINED_RULES: Final = 2  # If more rules are disabled, they are listed without explanations, to save space.


def settings_line(meta: dict[str, Any], explained: bool = True) -> str:
    """Returns a text such as ``rules off: stale_ignored (messages of old terms count)``, or "" for standard Raft."""
    parts, off = [], list(rules_off(meta))
    if meta.get("quorum") == "bonded":
        parts.append(f"bonded quorum ({BONDED})" if explained else "bonded quorum")
    if explained and len(off) <= MAX_EXPLAINED_RULES:
        off = [f"{rule} ({WITHOUT_RULE[rule]})" if rule in WITHOUT_RULE else rule for rule in off]
    if off:
        parts.append(f"rules off: {', '.join(off)}")
    return ", ".join(parts)
