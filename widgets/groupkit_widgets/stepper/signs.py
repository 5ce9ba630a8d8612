"""A peer of a ``Stepper`` in the signs of all pictures: role, term, log cells, and its other attributes as text."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple, TypeGuard

from groupkit.experiments.explore.manual.position import Position
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.timeline.sentences import entry_of


class Signs(NamedTuple):
    """``log`` has (term, text) of each entry. ``values`` has the attributes for which there is no sign."""

    role: str
    term: int | None = None
    log: list[tuple[int, str]] | None = None
    committed: int = 0
    values: Mapping[str, str] = {}


def signs(position: Position, peer: str) -> Signs:
    """An attribute becomes a sign if it has the name and the shape that it has in Raft."""
    if peer in position.judge.space.down:
        return Signs("down")
    model, state = position.judge.space.model, position.own(peer)
    node, values = model.view(state), model.attributes(state)
    role, term, log, committed = (getattr(node, name, None) for name in ("role", "term", "log", "committed"))
    found: dict[str, Any] = {}
    if isinstance(role, str):
        found["role"] = role
    if _is_count(term):
        found["term"] = term
    if type(log) is list and all(map(_is_entry, log)) and (log or "term" in found):
        found["log"] = [entry_of(entry) for entry in log]
        if _is_count(committed) and committed <= len(log):
            found["committed"] = committed
    if isinstance(model, RaftModel):  # what is left are names of peers
        values = {name: "–" if text == "None" else text.strip("'") for name, text in values.items()}
    return Signs("", values={name: text for name, text in values.items() if name not in found})._replace(**found)


def _is_count(value: Any) -> TypeGuard[int]:
    return type(value) is int and value >= 0


def _is_entry(entry: Any) -> bool:
    return isinstance(entry, tuple | list) and len(entry) == 2 and _is_count(entry[0])
