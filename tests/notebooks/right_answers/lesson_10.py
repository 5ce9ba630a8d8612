"""Answers that the checks of lesson 10 must accept. ``test_checks.py`` describes the tables."""

STYLES = [
    (0, "    if theirs", "    return (theirs[-1], len(theirs)) >= (mine[-1], len(mine))\n    if theirs"),
    (0, "theirs[-1] > mine[-1]", "max(theirs) > max(mine)"),
    (0, "theirs[-1] > mine[-1]", "int(theirs.pop() > mine.pop())"),
    # Two logs with the same last term agree before its first entry, so it is enough to count that term's entries.
    (0, "len(theirs) >= len(mine)", "theirs.count(theirs[-1]) >= mine.count(mine[-1])"),
    (0, "len(theirs) >= len(mine)", "theirs >= mine"),  # One of the two logs is a prefix of the other.
    (2, '"a b d"', '"D, A, B"'),
    (2, '"a b d"', '"a, b and d"'),
    (2, '"a b d"', '"abd"'),
    (2, '"a b d"', '["a", "b", "d"]'),
]
NEEDED_CELLS = {2: ["question = Situation.random"]}
SURVIVORS = {0: {"theirs[-1] > mine[-1] -> theirs[-1] >= mine[-1]": "the terms differ there"}}
