"""Tests ``stable_repr``, and the encoding of values as JSON.

Decoded values are compared with the originals, and texts with ``repr`` or with strings that are written by hand.
"""

from __future__ import annotations

import enum
import json
import math
import subprocess
import sys
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from groupkit.plain import Packed, PeerId, Shown, Stamp, decode, encode, stable_repr
from groupkit.raft.types import Index, Term


@dataclass(frozen=True)
class Put:
    key: str
    value: Any


class Colour(enum.Enum):
    RED = 1


SIMPLE = st.none() | st.booleans() | st.integers() | st.text(max_size=5) | st.binary(max_size=5) | st.floats()
PLAIN = st.recursive(
    SIMPLE,
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.lists(inner, max_size=3).map(tuple)
        | st.frozensets(SIMPLE, max_size=3)
        | st.dictionaries(st.text(max_size=3), inner, max_size=3)
    ),
    max_leaves=8,
)


@pytest.mark.slow
@given(PLAIN)
def test_plain_data_survives_a_round_trip_through_json(value: Any) -> None:
    through = decode(json.loads(json.dumps(encode(value), allow_nan=False)))
    assert type(through) is type(value)
    assert stable_repr(through) == stable_repr(value)


@pytest.mark.slow
@given(st.none() | st.booleans() | st.integers() | st.text() | st.binary() | st.floats())
def test_stable_repr_equals_repr_for_scalar_values(value: Any) -> None:
    assert stable_repr(value) == repr(value)


def test_user_defined_command_is_decoded_from_json_as_its_text_and_fields() -> None:
    put = Put("k", (1, frozenset({"b", "a"})))
    back = decode(json.loads(json.dumps(encode(put))))
    assert isinstance(back, Shown)
    assert repr(back) == stable_repr(put) == "Put(key='k', value=(1, frozenset({'a', 'b'})))"
    assert back.form is not None
    assert back.form["fields"]["key"] == "k"
    assert back.form["type"].endswith(":Put")
    assert encode(back) == encode(put)
    assert back == Shown(back.text)
    assert hash(back) == hash(Shown(back.text))


def test_peer_ids_indexes_and_numpy_scalars_are_shown_and_encoded_as_plain_values() -> None:
    assert stable_repr((PeerId("a"), Index(3), Term(2))) == "('a', 3, 2)"
    assert encode((PeerId("a"), Index(3))) == ["a", 3]
    assert stable_repr(Colour.RED) == "<Colour.RED: 1>"
    assert stable_repr((np.int64(3), np.float32(0.5))) == "(3, 0.5)" and encode((np.uint8(3), np.float64(0.5))) == [
        3,
        0.5,
    ]
    assert stable_repr(Fraction(1, 3)) == "Fraction(1, 3)"


def test_serialised_command_is_shown_and_encoded_as_its_original_value() -> None:
    packed = Packed({"k": {2, 1}})
    assert stable_repr(packed) == "{'k': {1, 2}}"
    assert decode(encode(packed)) == {"k": {1, 2}}


def test_term_tagged_with_its_leader_keeps_the_leader_after_a_round_trip_through_json() -> None:
    back = decode(json.loads(json.dumps(encode((Stamp(3, "a"),)))))
    assert back == (Stamp(3, "a"),)
    assert back != (Stamp(3, "b"),)
    assert stable_repr(back) == "(3@a,)"


def test_infinity_nan_and_ranges_are_encoded_although_json_has_no_such_values() -> None:
    assert encode(math.inf) == {"float": "inf"}
    assert math.isnan(decode(encode(math.nan)))
    for numbers in (range(3, 9), range(3, 9, 2), range(9, 3, -1)):
        assert decode(json.loads(json.dumps(encode(numbers)))) == numbers
    assert encode(range(3, 9)) == {"range": [3, 9]}
    assert stable_repr(set()) == "set()"
    assert stable_repr(frozenset()) == "frozenset()"


@pytest.mark.parametrize("data", [{"what": 1}, {"bytes": "zz"}, {"a": 1, "b": 2}, {"float": "x"}])
def test_decode_refuses_data_that_encode_cannot_have_produced(data: Any) -> None:
    with pytest.raises(ValueError):
        decode(data)


@pytest.mark.further
def test_stable_repr_of_sets_does_not_depend_on_pythonhashseed() -> None:
    code = "from groupkit.values import stable_repr; print(stable_repr((frozenset('abcdefgh'), {'x': {3, 'y', 2.5}})))"
    texts = {
        subprocess.run(
            [sys.executable, "-c", code],
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": "."},
            capture_output=True,
            check=True,
        ).stdout
        for seed in "012"
    }
    assert len(texts) == 1
