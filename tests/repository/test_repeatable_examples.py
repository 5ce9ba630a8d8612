"""Tests that the examples which Hypothesis generates do not depend on the modules that other tests have imported."""

import subprocess
import sys

import pytest

from tests.repository import tree

PRINT_EXAMPLES = """
import tests.conftest
from hypothesis import given, strategies

def generate():
    examples = []

    @given(strategies.integers(), strategies.text())
    def collect(number, text):
        examples.append((number, text))

    collect()
    return examples

before = generate()
import groupkit.raft.protocol
print(generate() == before)
"""


@pytest.mark.slow
def test_generated_examples_are_the_same_after_more_modules_have_been_imported():
    command = [sys.executable, "-c", PRINT_EXAMPLES]
    done = subprocess.run(command, cwd=tree.ROOT, capture_output=True, text=True, timeout=120)
    assert done.stdout == "True\n", done.stderr
