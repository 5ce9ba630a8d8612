"""Answers that the checks of lesson 4 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, ".sum()", ".sum().round(1).to_dict()"),
    (0, ".sum()", ".sum().reset_index()"),
    (1, "election_timeout=0.2", "election_timeout=0.3"),
    (2, 'commands.query("waited > 0.2")["submitted"].min()', "18"),
    (2, '["waited"].mean().idxmax()', '["latency"].max().sort_values().index[-1]'),
    (2, 'cause = "slow messages"', 'slow_peer, since, cause = "C", 18.4, "Slow messages"'),
]
NEEDED_CELLS = {0: ["bad_cluster = ", "copy = fork(", "stuck = "], 2: ["lesson.second_day()"]}
