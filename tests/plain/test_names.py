"""Tests the operators of ``Names``, the type of ``self.others``, against those of Python's sets."""

from operator import and_, or_, sub
from random import Random

import pytest

from groupkit.plain.names import Names
from tests.seeds import seeds


@pytest.mark.parametrize("operator", [sub, and_, or_])
@pytest.mark.parametrize("seed", seeds(3))
def test_operators_agree_with_sets_and_keep_the_order_of_the_names(seed, operator):
    random = Random(seed)
    for kind in (set, frozenset, list, Names, dict.fromkeys):
        names, other = Names(random.sample("abcdefg", 4)), random.sample("abcdefg", random.randint(0, 6))
        result = operator(names, kind(other))
        order = [*names, *sorted(other)]
        assert type(result) is Names and list(result) == sorted(operator(set(names), set(other)), key=order.index)

        reflected = operator(set(other), names)
        assert type(reflected) is set and reflected == operator(set(other), set(names))


@pytest.mark.parametrize("operator", [sub, and_, or_])
def test_single_name_is_refused_instead_of_being_split_into_letters(operator):
    with pytest.raises(TypeError):
        operator(Names(["a", "boss"]), "boss")
    with pytest.raises(TypeError):
        operator("boss", Names(["a", "boss"]))
