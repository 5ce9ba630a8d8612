"""Tests that stored runs which were affected by a bug in 0.10.0 still replay and fork unchanged.

``tests/data/write_corrected.py`` wrote the runs and the expected values in ``facts.json``.
"""

import gzip
import json
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, QueryError, Timeline, replay
from groupkit.pictures.page.json_data import whole_run
from tests.data.write_corrected import SCRIPTS, facts_of, played
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data"


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    "path", sorted(DATA.glob("corrected-*/*.gz")), ids=lambda path: f"{path.parent.name}-{path.name}"
)
@virtual
async def test_run_recorded_with_a_since_fixed_bug_still_replays_and_forks_unchanged(path):
    timeline = Timeline.load(path)
    facts = json.loads((path.parent / "facts.json").read_text(encoding="utf-8"))[path.name.split(".")[0]]
    assert replay(replay(timeline).timeline).timeline.digest() == timeline.digest()
    links = [[], *(row[3] for row in whole_run(timeline.last(1))["rows"] if row[1] == "wires")][-1]
    cut = [[a, b] for a, b, why, *_ in links if why]
    for fault in facts["faults"]:
        if fault[0] == "link":  # A link's setting had no duration when the facts were stored. These are never undone.
            fault[2:] = [pytest.approx(timeline.end), True]
    assert {**await facts_of(timeline), "cut": cut} == facts


@pytest.mark.further
@pytest.mark.parametrize("script", SCRIPTS)
@virtual
async def test_scenario_affected_by_a_0_10_bug_runs_differently_now_and_uses_file_format_10_only_if_needed(
    script, tmp_path
):
    timeline = (await played(script)).timeline
    assert timeline.diff(Timeline.load(DATA / "corrected-0.10.0" / f"{script.__name__}.jsonl.gz"))
    timeline.save(tmp_path / "run")
    header = json.loads(gzip.decompress((tmp_path / "run").read_bytes()).splitlines()[0])
    assert header["version"] == (10 if script.__name__ in ("late_query", "random_cuts") else 9)


@virtual
async def test_run_with_a_timed_query_on_a_dead_peer_is_saved_in_file_format_10(tmp_path):
    cluster = Cluster(3, machine=Counter, seed=1)
    cluster.kill("a")
    with pytest.raises(QueryError):
        await cluster["a"].group.query(Counter.Value(), timeout=1)
    cluster.timeline.save(tmp_path / "run")
    assert json.loads(gzip.decompress((tmp_path / "run").read_bytes()).splitlines()[0])["version"] == 10
