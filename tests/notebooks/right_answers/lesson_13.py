"""Answers that the checks of lesson 13 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, "term < self.highest", "self.writes and term < self.writes[-1][1]"),
    (0, "super().write(peer, term)", "self.writes.append((peer, term))"),
]
SURVIVORS = {0: {"print(f'fenced: term {term} is over') -> pass": "it refuses in silence"}}
