"""Tests a stored run in format 12, which ``tests/data/write_places.py`` has written."""

from pathlib import Path

from groupkit import Timeline, replay
from tests.helpers import virtual


@virtual
async def test_stored_run_whose_calls_name_places_opens_and_replays():
    stored = Timeline.load(Path(__file__).parents[1] / "data" / "format-12" / "places.jsonl.gz")
    assert stored.faults()[["verb", "place", "start", "end"]].values.tolist() == [
        ["isolate", "east", 3, 4],
        ["isolate", "eu", 3, 8],
        ["heal", "east", 4, 4],
        ["cut", "east", 5, 7],
        ["partition", "west", 6, 8],
        ["heal", "east", 7, 7],
    ]
    assert replay(stored).timeline.digest() == stored.digest()
