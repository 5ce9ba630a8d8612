"""Tests the public value types, such as ``Index``, ``Term``, ``Cursor``, ``IndexRange`` and ``GroupKey``.

The numeric types are compared with plain ints, tuples and ranges.
"""

from __future__ import annotations

import copy
import pickle
from typing import Any

import pandas as pd
import pytest
from hypothesis import given
from hypothesis import strategies as st

from groupkit import Consistency, Cursor, GroupId, GroupKey, Index, IndexRange, PeerId, Quorum, Term
from groupkit.internal.arguments import LARGEST, choice

COUNTS = st.integers(0, LARGEST)


@pytest.mark.parametrize("kind", [Index, Term])
@given(a=COUNTS, b=COUNTS)
def test_index_and_term_behave_like_plain_ints(kind: Any, a: int, b: int) -> None:
    one, other = kind(a), kind(b)
    assert (one == other, one < other, hash(one), int(one)) == (a == b, a < b, hash(a), a)
    assert one.distance(other) == abs(a - b) == other.distance(one)
    assert one.next() == min(a + 1, LARGEST) and one.prev() == max(a - 1, 0)
    assert one.is_zero() is (a == 0)
    assert type(one.next()) is type(one.prev()) is kind
    assert pickle.loads(pickle.dumps(one)) == one and type(copy.deepcopy(one)) is kind
    assert (str(one), f"{one:,}", repr(one)) == (str(a), f"{a:,}", f"{kind.__name__}({a})")


@pytest.mark.parametrize("kind", [Index, Term])
@pytest.mark.parametrize("bad", [-1, 2**64, True, False, 1.0, "1", None])
def test_index_and_term_refuse_invalid_values_and_show_them_in_the_error(kind: Any, bad: Any) -> None:
    error = ValueError if type(bad) is int else TypeError
    with pytest.raises(error, match=kind.__name__) as caught:
        kind(bad)
    assert repr(bad) in str(caught.value)


def test_log_index_and_term_types_have_zero_and_one_constructors_and_indexes_saturate_at_their_limits() -> None:
    assert (Index.zero(), Index.one(), Term.zero(), Term.one()) == (0, 1, 0, 1)
    assert Index.zero().prev() == 0 and Index(LARGEST).next() == LARGEST


@given(COUNTS, COUNTS, COUNTS, COUNTS)
def test_cursors_are_ordered_by_term_then_index(t1: int, i1: int, t2: int, i2: int) -> None:
    one, other = Cursor(t1, i1), Cursor(t2, i2)
    assert (one < other) is ((t1, i1) < (t2, i2))
    assert (one >= other) is ((t1, i1) >= (t2, i2))
    assert (one == other) is ((t1, i1) == (t2, i2))
    assert (one == i2, one < i2, one >= i2) == (i1 == i2, i1 < i2, i1 >= i2)
    assert pickle.loads(pickle.dumps(one)) == one


def test_log_cursor_of_term_and_index_is_immutable_hashable_and_converts_to_its_index() -> None:
    cursor = Cursor(2, 5)
    with pytest.raises(AttributeError, match="frozen"):
        cursor.index = 3  # type: ignore[misc]
    with pytest.raises(AttributeError, match="frozen"):
        del cursor.term
    assert (repr(cursor), int(cursor), cursor != "x") == ("Cursor(term=2, index=5)", 5, True)
    assert len({Cursor(2, 5), Cursor(2, 5)}) == 1


@given(st.integers(0, 50), st.integers(0, 50))
def test_index_range_includes_both_ends_and_cannot_be_empty(a: int, b: int) -> None:
    if b < a:
        with pytest.raises(ValueError, match="is empty"):
            IndexRange(a, b)
        return
    span = IndexRange(a, b)
    assert list(span) == list(range(a, b + 1)) and len(span) == b - a + 1
    assert (span.start, span.end) == (a, b) and a in span and b in span and b + 1 not in span
    assert all(type(i) is Index for i in span)
    assert span == IndexRange(a, b) and len({span, IndexRange(a, b)}) == 1
    with pytest.raises(AttributeError, match="frozen"):
        span.start = 3  # type: ignore[misc]


def test_indexes_and_terms_become_plain_ints_in_pandas() -> None:
    frame = pd.DataFrame({"index": [Index(1), Index(2)], "term": [Term(3), Term(4)]})
    assert [str(kind) for kind in frame.dtypes] == ["int64", "int64"]
    assert frame["index"].sum() == 3


def test_peer_ids_act_as_strings_and_group_ids_can_be_shortened() -> None:
    assert PeerId("a") == "a" and repr(PeerId("a")) == "PeerId('a')" and sorted([PeerId("b"), "a"]) == ["a", "b"]
    assert GroupId("ab" * 32).short() == "ababababab"


def test_group_key_compares_by_its_secret_and_hides_it_in_its_repr() -> None:
    key = GroupKey.from_secret("swordfish")
    assert repr(key) == str(key) == "GroupKey(…)"
    assert b"swordfish" not in pickle.dumps(key)  # A pickle contains all attributes of the key.
    assert key == GroupKey.from_secret("swordfish") != GroupKey.from_secret("other")
    assert GroupKey.random() != GroupKey.random()
    assert len({key, GroupKey.from_secret("swordfish")}) == 1


@pytest.mark.parametrize(("bad", "error"), [("", ValueError), (3, TypeError), (b"x", TypeError), (None, TypeError)])
def test_group_key_from_secret_requires_a_non_empty_string(bad: Any, error: type[Exception]) -> None:
    with pytest.raises(error, match="from_secret"):
        GroupKey.from_secret(bad)


def test_enum_arguments_also_accept_strings() -> None:
    assert choice(Consistency, "weak") is Consistency.WEAK
    assert choice(Quorum, "BONDED") is Quorum.BONDED
    assert choice(Quorum, Quorum.MEMBERS) is Quorum.MEMBERS
    with pytest.raises(ValueError, match="Consistency is one of 'weak', 'strong', not 'strongish'"):
        choice(Consistency, "strongish")


def test_reading_results_from_an_index_range_that_has_none_raises_and_suggests_execute_many() -> None:
    with pytest.raises(LookupError, match="execute_many"):
        _ = IndexRange(1, 2).results
