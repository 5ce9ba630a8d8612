"""The fixtures for hand-made runs."""

from tests.timeline.conftest import run, story

__all__ = ["run", "story"]
