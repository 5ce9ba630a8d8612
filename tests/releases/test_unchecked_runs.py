"""Stored runs in which 0.11.0 or 0.12.0 skipped a check replay as they were. ``tests/data/`` has their scripts."""

import json

import pytest

from groupkit import Timeline, replay
from tests.data import write_compared
from tests.data.write_unchecked import FOLDER, SCRIPTS, facts_of, played, repeated
from tests.helpers import virtual


@pytest.mark.parametrize("script", SCRIPTS)
@virtual
async def test_only_a_new_run_has_the_correction(script):
    stored = json.loads((FOLDER / "facts.json").read_text(encoding="utf-8"))[script.__name__]
    assert await repeated(script) == stored
    assert facts_of(await played(script)) != stored["replay"]


@pytest.mark.parametrize("script", write_compared.SCRIPTS)
@virtual
async def test_a_run_of_0_12_keeps_its_verdict(script):
    stored = Timeline.load(write_compared.FOLDER / f"{script.__name__}.jsonl.gz")
    old, new = replay(stored, **write_compared.SCRIPTS[script]), await write_compared.played(script)
    assert old.timeline.digest() == stored.digest() and bool(old.violations) != bool(new.violations)
