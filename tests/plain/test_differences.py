"""Tests ``first_difference``, which finds where two large values differ and shows both values at that point.

The tests change one part of a generated value, so they know the expected path.
"""

from collections import deque
from random import Random

from groupkit.plain.differences import first_difference
from groupkit.raft.fingerprints import same


class Box:
    def __init__(self, **parts):
        vars(self).update(parts)


def nested(seed, leaf):
    """Returns a long random value that contains ``leaf``, and the Python expression that accesses the leaf."""
    random, value, path = Random(seed), leaf, ""
    for _ in range(random.randint(1, 5)):
        before = [random.choice(["x" * 90, Box(name="y" * 90)]) for _ in range(random.randint(1, 3))]
        kind = random.choice([list, tuple, deque, dict, Box])
        if kind is dict:
            value, step = {"first": before, 7: value}, "[7]"
        elif kind is Box:
            value, step = Box(first=before, inner=value), ".inner"
        else:
            value, step = kind([*before, value, "last"]), f"[{len(before)}]"
        path = step + path
    return value, path


def test_first_difference_returns_the_path_to_the_changed_leaf_and_both_values():
    for seed in range(100):
        (ours, path), (theirs, _) = nested(seed, 1), nested(seed, 2)
        assert first_difference(ours, theirs, same) == (path, "1", "2"), seed


def test_first_difference_shows_long_strings_from_shortly_before_the_differing_character():
    for seed in range(100):
        random = Random(seed)
        start = "".join(random.choices(random.choice(["ab", "\0", "a\n\u200b"]), k=random.randint(0, 300)))
        ours, theirs = start + "X" + "z" * 90, start + "Y" + "z" * 90
        if seed % 2:
            ours, theirs = ours.encode(), theirs.encode()

        path, our_text, their_text = first_difference(ours, theirs, same)
        assert "X" in our_text and "Y" in their_text, seed
        assert repr(eval(f"ours{path}")).startswith(our_text.removesuffix("…")), seed


def test_first_difference_reports_a_missing_list_item_and_differing_set_elements():
    many = list(range(100))
    assert first_difference(many, many[:-1], same) == ("[99]", "99", "missing")
    assert first_difference({*many, "a"}, {*many, "b"}, same)[1:] == ("{'a'}", "{'b'}")


def test_first_difference_does_not_follow_a_cyclic_reference_back_to_a_parent():
    def tree(value):
        root = Box(padding="x" * 90)
        root.child = Box(parent=root, padding="x" * 90, value=value)
        return root

    assert first_difference(tree(1), tree(2), same) == (".child.value", "1", "2")


def test_first_difference_returns_none_if_the_values_are_equal_or_the_comparison_raises():
    assert first_difference([], [], same) is None
    assert first_difference([1] * 99, [2] * 99, lambda one, other: 1 / 0) is None
