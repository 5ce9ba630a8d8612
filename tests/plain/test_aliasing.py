"""Tests ``cuts_ties``, which detects that a deep copy has separated attributes that shared memory.

The expected result comes from an experiment: the test writes to one attribute, and looks for the change in the other.
"""

from array import array
from copy import deepcopy

import numpy as np
import pytest

from groupkit.plain.aliasing import cuts_ties


@pytest.mark.parametrize("memory", [bytearray(4), array("B", bytes(4)), np.zeros(4, "B")])
@pytest.mark.parametrize("other", [lambda one: one, deepcopy, lambda one: np.frombuffer(one, "B")])
def test_aliasing_check_detects_exactly_when_a_deep_copy_separates_attributes_that_shared_memory(memory, other):
    def tied(attributes):
        attributes["one"][0] += 1
        return attributes["one"][0] == attributes["other"][0]

    attributes = {"one": (one := deepcopy(memory)), "other": other(one)}
    copies = deepcopy(attributes)
    assert cuts_ties(attributes, copies, None) == (tied(attributes) and not tied(copies))
