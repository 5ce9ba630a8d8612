"""Tests that runs saved by 0.15.0 still replay if groupkit raised an error inside a node's handler.

The text of such an error is part of the recording, so rewording it would make these runs diverge.
"""

from pathlib import Path

import pytest

from groupkit import Timeline, replay
from tests.data.write_errors import BUGS, node_class
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data" / "errors-0.15.0"


@pytest.mark.further(main=2)
@pytest.mark.parametrize("name", BUGS)
@virtual
async def test_stored_run_with_a_groupkit_error_in_a_handler_replays_with_the_same_text(name):
    stored = Timeline.load(DATA / f"{name}.jsonl.gz")
    errors = [text for text in stored.events().text if "raised" in text]
    assert errors

    cluster = replay(stored, node=node_class(BUGS[name]))
    assert [text for text in cluster.timeline.events().text if "raised" in text] == errors
    cluster.close()
