"""Reduces an exercise to one of its parts, and provides a two-phase commit that always aborts."""

from __future__ import annotations

from copy import copy

from groupkit import Node, exercises


def only(name: str, part: str, run=None):
    """Returns a copy of the exercise that has only this part, or only one of its runs, which is quicker to check."""
    exercise = copy(getattr(exercises, name))
    exercise._parts = [one for one in exercise._parts if one.name == part]
    assert exercise._parts, f"{name} has no part {part!r}"
    if run:
        assert run in exercise._parts[0].runs
        exercise._parts = [exercise._parts[0]._replace(runs=[run])]
    exercise._advice = exercise._remarks = ()
    return exercise


class AlwaysAborts(Node):
    durable = ("decision",)

    def __init__(self):
        self.decision = None

    def on_client_request(self, request, value):
        self.decision = "abort"
        self.answer(request, "abort")
