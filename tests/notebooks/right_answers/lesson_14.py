"""Answers that the checks of lesson 14 must accept. ``test_checks.py`` describes the tables."""

BOTH_AT_ONCE = "await group.change_voters(add=[spare], remove=[dead])"
STYLES = [
    (0, BOTH_AT_ONCE, "await group.add_voter(spare)\n    await group.remove_voter(dead)"),
    (0, BOTH_AT_ONCE, "await group.remove_voter(dead)\n    await group.add_voter(spare)"),
    (1, "cluster.leader() == peer", "cluster[peer].group.is_leader()"),
    (1, "other.id for other in cluster", "other.id for other in reversed([*cluster])"),
]
SURVIVORS = {
    0: {},
    1: {
        "cluster.leader() == peer -> True": "it hands over more often than needed",
        "cluster.leader() == peer -> cluster.leader() <= peer": "the same",
        "cluster.leader() == peer -> cluster.leader() >= peer": "the same",
    },
}
