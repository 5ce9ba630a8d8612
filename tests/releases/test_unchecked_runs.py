"""Tests that runs stored with a missing or wrong check of 0.11.0 or 0.12.0 replay unchanged, unlike new runs.

``write_unchecked.py`` and ``write_compared.py`` in ``tests/data`` contain the scripts that produced the runs.
"""

import json

import pytest

from groupkit import Timeline, replay
from tests.data import write_compared
from tests.data.write_unchecked import FOLDER, SCRIPTS, facts_of, played, repeated
from tests.helpers import virtual


@pytest.mark.further(main=1)
@pytest.mark.parametrize("script", SCRIPTS)
@virtual
async def test_correctness_check_that_0_11_skipped_applies_to_new_runs_but_not_to_its_recordings(script):
    stored = json.loads((FOLDER / "facts.json").read_text(encoding="utf-8"))[script.__name__]
    assert await repeated(script) == stored
    assert facts_of(await played(script)) != stored["replay"]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("script", write_compared.SCRIPTS)
@virtual
async def test_replay_of_a_0_12_run_keeps_its_safety_verdict_although_a_new_run_gets_the_opposite(script):
    stored = Timeline.load(write_compared.FOLDER / f"{script.__name__}.jsonl.gz")
    old, new = replay(stored, **write_compared.SCRIPTS[script]), await write_compared.played(script)
    assert old.timeline.digest() == stored.digest() and bool(old.violations) != bool(new.violations)
