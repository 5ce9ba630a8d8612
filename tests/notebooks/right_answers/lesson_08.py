"""Answers that the checks of lesson 8 must accept. ``test_checks.py`` describes the tables."""

WRITES = '0, 4, ("write", 1)),\n    Op("bob", 3, 5'
STYLES = [
    (0, WRITES, '0, 2, ("write", 1)), Op("bob", 1, 5'),
    (0, WRITES, '0, 2, ("write", 1)), Op("bob", 3, 7'),
    (0, "0, 4", "0, None"),
]
