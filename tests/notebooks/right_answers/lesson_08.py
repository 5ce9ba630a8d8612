"""Answers that the checks of lesson 8 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, '"A": True, "B": False', '"A": 1, "B": 0'),
    (1, '0, 5, ("write", 1)), Op("bob", 4', '0, 3, ("write", 1)), Op("bob", 2'),
    (1, "0, 5", "0, None"),
]
