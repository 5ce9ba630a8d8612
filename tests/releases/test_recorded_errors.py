"""An error inside a node's handler is recorded with its text, so rewording it makes stored runs diverge."""

from pathlib import Path

import pytest

from groupkit import Timeline, replay
from tests.data.write_errors import BUGS, node_class
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data" / "errors-0.15.0"


@pytest.mark.parametrize("name", BUGS)
@virtual
async def test_a_stored_run_with_an_error_of_groupkit_still_replays(name):
    stored = Timeline.load(DATA / f"{name}.jsonl.gz")
    errors = [text for text in stored.events().text if "raised" in text]
    assert errors

    cluster = replay(stored, node=node_class(BUGS[name]))
    assert [text for text in cluster.timeline.events().text if "raised" in text] == errors
    cluster.close()
