"""Answers that the checks of lesson 4 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, "election_timeout=0.2", "election_timeout=0.3"),
    (1, 'commands.query("waited > 0.2")["submitted"].min()', "18"),
    (1, '["waited"].mean().idxmax()', '["latency"].max().sort_values().index[-1]'),
    (1, 'cause = "slow messages"', 'slow_peer, since, cause = "C", 18.4, "Slow messages"'),
]
NEEDED_CELLS = {1: ["await second_day()"]}
