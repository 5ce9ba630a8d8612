"""Reduces an exercise to one of its parts, and provides a two-phase commit that always aborts."""

from __future__ import annotations

from copy import copy

from groupkit import Node, exercises


def only(name: str, part: str):
    """Returns a copy of the exercise that has only this part, which is quicker to check."""
    exercise = copy(getattr(exercises, name))
    exercise._parts = [one for one in exercise._parts if one.name == part]
    exercise._advice = exercise._remarks = ()
    return exercise


class AlwaysAborts(Node):
    durable = ("decision",)

    def __init__(self):
        self.decision = None

    def on_client_request(self, request, value):
        self.decision = "abort"
        self.answer(request, "abort")
