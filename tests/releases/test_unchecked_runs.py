"""Stored runs in which 0.11.0 skipped a check replay and fork as they were. See ``tests/data/write_unchecked.py``."""

import json

import pytest

from tests.data.write_unchecked import FOLDER, SCRIPTS, facts_of, played, repeated
from tests.helpers import virtual


@pytest.mark.parametrize("script", SCRIPTS)
@virtual
async def test_only_a_new_run_has_the_correction(script):
    stored = json.loads((FOLDER / "facts.json").read_text(encoding="utf-8"))[script.__name__]
    assert await repeated(script) == stored
    assert facts_of(await played(script)) != stored["replay"]
