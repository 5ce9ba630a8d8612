"""``cuts_ties`` against a trial: after a deep copy, does a write to one attribute still show in the other?"""

from array import array
from copy import deepcopy

import numpy as np
import pytest

from groupkit.plain.aliasing import cuts_ties


@pytest.mark.parametrize("memory", [bytearray(4), array("B", bytes(4)), np.zeros(4, "B")])
@pytest.mark.parametrize("other", [lambda one: one, deepcopy, lambda one: np.frombuffer(one, "B")])
def test_a_copy_cuts_a_tie_exactly_if_a_write_no_longer_shows_in_both(memory, other):
    def tied(attributes):
        attributes["one"][0] += 1
        return attributes["one"][0] == attributes["other"][0]

    attributes = {"one": (one := deepcopy(memory)), "other": other(one)}
    copies = deepcopy(attributes)
    assert cuts_ties(attributes, copies, None) == (tied(attributes) and not tied(copies))
