"""Tests the ways in which the linearizability checker compares values.

Every pair of some small values is compared. The expected results come from Python's ``==`` and ``repr``.
"""

from itertools import product
from types import SimpleNamespace

from groupkit.history.values import alike, alike_token, exact, same, token

SIMPLE = [0, 1, True, None, "1"]
SHAPES = [lambda x: x, lambda x: [x], lambda x: (x,), lambda x: [x, 0], lambda x: {"a": x}, lambda x: {"b": x}]
VALUES = [outer(inner(x)) for outer, inner, x in product(SHAPES[1:], SHAPES[:5:2], SIMPLE)] + SIMPLE


def tuples_to_lists(value):
    """Returns the value with all of its tuples replaced by lists."""
    if isinstance(value, dict):
        return {name: tuples_to_lists(part) for name, part in value.items()}
    return list(map(tuples_to_lists, value)) if isinstance(value, list | tuple) else value


def forms_of(value):
    """Returns the value with everything that is derived from it, which would be slow to compute for each pair."""
    as_lists = tuples_to_lists(value)
    return SimpleNamespace(
        value=value,
        text=repr(value),
        as_lists=as_lists,
        text_as_lists=repr(as_lists),
        token=token(value),
        exact=exact(value),
        alike_token=alike_token(token(value)),
    )


def test_value_comparisons_of_the_history_checker_agree_with_python_equality_and_repr():
    copies = [eval(repr(value)) for value in VALUES]
    for left, right in product(map(forms_of, VALUES), map(forms_of, copies)):
        equal = left.text == right.text
        assert same(left.value, right.value) == (left.token == right.token) == (left.exact == right.exact) == equal
        assert alike(left.value, right.value, False) == (left.text_as_lists == right.text_as_lists)
        is_alike = left.as_lists == right.as_lists
        assert alike(left.value, right.value, True) == (left.alike_token == right.alike_token) == is_alike


def test_history_checker_compares_objects_without_an_eq_method_by_identity():
    class Lease:
        pass

    one, other = Lease(), Lease()
    for shape in SHAPES:
        assert exact(shape(one)) == exact(shape(one)) != exact(shape(other)) and token(shape(one)) is None
