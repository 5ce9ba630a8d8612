"""Answers that the checks of lesson 5 must accept. ``test_checks.py`` describes the tables."""

CUTS = '[("b", "c"), ("b", "e"), ("c", "e")]'
STYLES = [
    (0, CUTS, '{"cb", "bc", "be", "ec"}'),
    (0, CUTS, '[("d", peer) for peer in "ace"]'),
]
NEEDED_CELLS = {0: ["def story"]}
