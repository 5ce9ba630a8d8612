"""Answers that the checks of lesson 4 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, 'commands.query("waited > 0.2")["submitted"].min()', "18"),
    (0, '["waited"].mean().idxmax()', '["latency"].max().sort_values().index[-1].upper()'),
    (1, 'cause = "slow messages"', 'cause = "Slow messages"'),
    (2, "election_timeout=0.2", "election_timeout=0.3"),
]
NEEDED_CELLS = {0: ["lesson.slow_day()"], 1: ["lesson.slow_day()"]}
