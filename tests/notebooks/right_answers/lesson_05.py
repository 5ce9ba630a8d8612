"""Answers that the checks of lesson 5 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, "[False, True]}, 30", "[1, 0]}, range(100, 130)"),
    (0, 'cut("d", "c")', 'cut("c", "d")'),
    (0, "async with fork(run, 5, seed=seed) as other:", "for other in [fork(run, at=5.0, seed=seed)]:"),
]
SURVIVORS = {0: {}}
NEEDED_CELLS = {0: ["def story"]}
