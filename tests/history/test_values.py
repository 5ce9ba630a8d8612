"""Tests the ways in which the linearizability checker compares values.

Every pair of some small values is compared. The expected results come from Python's ``==`` and ``repr``.
"""

from itertools import product

from groupkit.history.values import alike, alike_token, exact, same, token

SIMPLE = [0, 1, True, None, "1"]
SHAPES = [lambda x: x, lambda x: [x], lambda x: (x,), lambda x: [x, 0], lambda x: {"a": x}, lambda x: {"b": x}]
VALUES = [outer(inner(x)) for outer, inner, x in product(SHAPES[1:], SHAPES[:5:2], SIMPLE)] + SIMPLE


def tuples_to_lists(value):
    """Returns the value with all of its tuples replaced by lists."""
    if isinstance(value, dict):
        return {name: tuples_to_lists(part) for name, part in value.items()}
    return list(map(tuples_to_lists, value)) if isinstance(value, list | tuple) else value


def test_value_comparisons_of_the_history_checker_agree_with_python_equality_and_repr():
    for left, right in product(VALUES, [eval(repr(value)) for value in VALUES]):
        equal = repr(left) == repr(right)
        assert same(left, right) == (token(left) == token(right)) == (exact(left) == exact(right)) == equal
        assert alike(left, right, False) == (repr(tuples_to_lists(left)) == repr(tuples_to_lists(right)))
        is_alike = tuples_to_lists(left) == tuples_to_lists(right)
        assert alike(left, right, True) == (alike_token(token(left)) == alike_token(token(right))) == is_alike


def test_history_checker_compares_objects_without_an_eq_method_by_identity():
    class Lease:
        pass

    one, other = Lease(), Lease()
    for shape in SHAPES:
        assert exact(shape(one)) == exact(shape(one)) != exact(shape(other)) and token(shape(one)) is None
