"""Tests that the values of a state machine in a stored run can still be read."""

from decimal import Decimal
from pathlib import Path

from groupkit import Timeline, replay
from groupkit.timeline.shown_values import TOO_LARGE
from tests.helpers import virtual


@virtual
async def test_stored_run_in_format_11_has_its_values_and_replays_without_shows():
    stored = Timeline.load(Path(__file__).parents[1] / "data" / "format-11" / "values.jsonl.gz")  # ``write_values.py``

    assert list(stored.states().query("peer == 'b'")["value"]) == [None, TOO_LARGE, {"ann": 2}, Decimal("-1.50")]
    assert list(stored.values("value").iloc[-1]) == [-1.5, -1.5, None]
    assert replay(stored).timeline.digest() == stored.digest()
