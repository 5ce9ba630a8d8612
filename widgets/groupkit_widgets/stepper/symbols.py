"""Decides how a ``Stepper`` shows a peer: role, term and log as symbols (*signs*), and other attributes as text."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, TypeGuard

from groupkit.experiments.explore.manual.position import Position
from groupkit.experiments.explore.models.raft import RaftModel
from groupkit.timeline.short_texts import term_and_text


class PeerSigns(NamedTuple):
    """The data needed to draw one peer. The role, term and log use the same symbols as on the dashboard."""

    role: str
    term: int | None = None
    log: list[tuple[int, str]] | None = None  # The term and text of each entry.
    committed: int = 0
    values: Mapping[str, str] = {}  # The attributes that have no symbol, as text.
    commands: Sequence[object] = ()  # Those of the entries in ``log``.


def signs(position: Position, peer: str) -> PeerSigns:
    """Returns the data needed to draw a peer.

    An attribute is drawn as a symbol if it has the same name and structure as the corresponding attribute in Raft.
    """
    if peer in position.judge.space.down:
        return PeerSigns("down")
    model, state = position.judge.space.model, position.local_state(peer)
    node, values = model.view(state), model.attributes(state)
    role, term, log, committed = (getattr(node, name, None) for name in ("role", "term", "log", "committed"))
    with_sign: dict[str, Any] = {}
    commands = []
    if isinstance(role, str):
        with_sign["role"] = role
    if _is_count(term):
        with_sign["term"] = term
    # An empty list counts as a Raft log only if the node also has a term.
    if type(log) is list and all(map(_is_entry, log)) and (log or "term" in with_sign):
        with_sign["log"] = [term_and_text(entry) for entry in log]
        commands = [command for _, command, *_ in log]
        if _is_count(committed) and committed <= len(log):
            with_sign["committed"] = committed
    if isinstance(model, RaftModel):  # The built-in Raft's other attributes are names of peers.
        values = {name: "–" if text == "None" else text.strip("'") for name, text in values.items()}
    without_sign = {name: text for name, text in values.items() if name not in with_sign}
    return PeerSigns("", values=without_sign, commands=commands)._replace(**with_sign)


def _is_count(value: Any) -> TypeGuard[int]:
    return type(value) is int and value >= 0


def _is_entry(entry: Any) -> bool:
    """Whether this is a log entry of the form (term, command)."""
    return isinstance(entry, tuple | list) and len(entry) == 2 and _is_count(entry[0])
