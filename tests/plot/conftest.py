"""Makes the timeline tests' fixtures for hand-written runs available to the plot tests."""

from tests.timeline.conftest import run, story

__all__ = ["run", "story"]
