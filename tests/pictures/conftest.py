"""Makes the ``run`` and ``story`` fixtures available to the tests in this folder."""

from tests.timeline.conftest import run, story

__all__ = ["run", "story"]
