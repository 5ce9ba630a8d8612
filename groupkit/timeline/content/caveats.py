"""Decides how a fork's caveat is displayed: as a warning, or as a calm remark.

A fork repeats the user's requests at their recorded times, and ``Recording.caveat`` says that this can distort its
counts. A few requests, such as those that a user makes by hand, are easy to follow one by one, however, so their
caveat is *mild*. This affects only what is displayed and logged. Like the rests, it is not saved with the recording, so
a fork that is loaded from a file shows the warning.
"""

from __future__ import annotations

from typing import Final

from groupkit.timeline.content.experiments import experiments_of
from groupkit.timeline.recording import Recording

MILD_CAVEAT: Final = "Your requests keep their recorded times."


def has_warning(run: Recording) -> bool:
    """Whether the user should be warned that this fork repeats many requests at their recorded times."""
    return bool(run.caveat) and not experiments_of(run.recorder).has_few_requests


def mild_caveat(run: Recording) -> str:
    """Returns the sentence that is displayed instead of a warning, or "" if the run has no mild caveat."""
    return MILD_CAVEAT if run.caveat and not has_warning(run) else ""


def displayed_origin(run: Recording) -> str:
    """Returns ``run.origin``, in which a mild caveat is worded calmly."""
    return run.origin.replace(run.caveat, MILD_CAVEAT) if mild_caveat(run) else run.origin
